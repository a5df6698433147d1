using System.Diagnostics;
using Quorate.Node.Files;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class DiskWaitsTests
{
    private static readonly long Millisecond = Stopwatch.Frequency / 1000;
    private static readonly long Fast = Stopwatch.Frequency / 300_000;
    private static readonly long Slow = Stopwatch.Frequency / 20_000;

    private readonly ReadLatencyMonitor _waits = new();

    // Goal: one slow read among many is the scheduler's doing; many mean the disk.
    [Fact]
    public void A_few_slow_reads_are_no_disk()
    {
        for (int i = 0; i < 10_000; i++) { _waits.RecordRead(i, i % 12 == 0 ? Slow : Fast); }
        Assert.False(_waits.ReadsOftenWait);
        for (int i = 0; i < 1000; i++) { _waits.RecordRead(i, i % 2 == 0 ? Slow : Fast); }
        Assert.True(_waits.ReadsOftenWait);
    }

    // Goal: that reads are fast because they were named does not end the naming; that the disk is not needed any more does.
    [Fact]
    public void Reads_that_were_named_do_not_tell()
    {
        for (int i = 0; i < 1000; i++) { _waits.RecordRead(i, Slow); }
        long now = 0;
        int leftOut = 0;
        for (int i = 0; i < 10_000; i++)
        {
            bool isNamed = _waits.MayPrefetch(i, now += Millisecond);
            _waits.RecordRead(i, isNamed ? Fast : Slow);
            leftOut += isNamed ? 0 : 1;
        }

        Assert.True(_waits.ReadsOftenWait);
        Assert.InRange(leftOut, 190, 210);
        for (int i = 0; i < 1000; i++)
        {
            _ = _waits.MayPrefetch(i, now += Millisecond);
            _waits.RecordRead(i, Fast);
        }

        Assert.False(_waits.ReadsOftenWait);
    }
}
