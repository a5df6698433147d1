using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>How much is written to shards, as whoever plans remembers it.</summary>
public sealed class ReportedWriteRatesTests
{
    private static readonly ShardId Shard = new(2);

    // Goal: while members are restarted one after the other, and have forgotten how much is written, a shard counts what it did; then, or at once if it is more, what they tell.
    [Fact]
    public void Who_was_restarted_does_not_look_idle()
    {
        var paces = new ReportedWriteRates();
        Assert.Equal(8 << 20, Told(8 << 20, minute: 0));
        for (int minute = 1; minute < 10; minute++) { Assert.Equal(8 << 20, Told(0, minute)); }
        Assert.Equal(16 << 20, Told(16 << 20, minute: 9));
        Assert.Equal(16 << 20, Told(1 << 20, minute: 18));
        Assert.Equal(1 << 20, Told(1 << 20, minute: 19));
        paces.RemoveExpired(19 * 60_000);
        Assert.Equal(1 << 20, Told(0, minute: 20));
        paces.RemoveExpired(29 * 60_000);
        Assert.Equal(0, Told(0, minute: 20));

        long Told(long pace, int minute) => Assert.Single(paces.WithRetainedRate(new NodeLoad(0, 0, 0, [new(Shard, 1_000, true) { WriteRate = pace }]), minute * 60_000L).Shards).WriteRate;
    }
}
