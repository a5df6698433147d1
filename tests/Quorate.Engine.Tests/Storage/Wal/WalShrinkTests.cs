using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Wal;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Wal;

/// <summary>A quiet log returns its space, and keeps its promises.</summary>
public sealed class WalShrinkTests
{
    private static readonly WalOptions Options = new() { SegmentBytes = 256 * 1024, MaxSegmentsBehind = 8 };

    [Fact]
    public void A_log_shrinks_only_after_a_quiet_period()
    {
        (SimDisk disk, WalModel model, WriteAheadLog log) = Fill();
        log.CheckForShrinking();
        Assert.False(log.TryShrink());
        Assert.True(disk.UsedBytes() > 4 * Options.SegmentBytes);
        Shrink(log);
        Assert.Equal(2 * 16 * 1024, disk.UsedBytes());
        log.CheckForShrinking();
        Assert.False(log.TryShrink());
        disk.Crash();
        Assert.Equal(model.Text(), WalModel.Text(WriteAheadLog.Read(disk, "wal")));
    }

    [Fact]
    public void Writes_leave_the_short_segments_of_a_young_log_to_a_job()
    {
        var disk = new SimDisk();
        using WriteAheadLog log = WriteAheadLog.Open(disk, "wal", Options, out _);
        var batch = new WalBatch();
        var model = new WalModel();
        log.StartJob = static job => job.Run();
        for (ulong index = 1; index <= 300; index++)
        {
            batch.Clear();
            model.Entry(batch, 1, index, 1, new byte[5000]);
            batch.AddRelease(new(1), new(new(index), new(1)));
            int files = disk.List("wal").Count;
            log.Write(batch);
            log.Sync();
            Assert.Equal(files, disk.List("wal").Count);
            log.PrepareNext();
        }

        Assert.All(disk.List("wal"), name => Assert.Equal(Options.SegmentBytes, LengthOf(name)));

        long LengthOf(string name)
        {
            using IFile file = disk.Open($"wal/{name}", OpenMode.Read);
            return file.Length;
        }
    }

    [Fact]
    public void A_log_shrinks_on_a_disk_without_a_free_byte()
    {
        (SimDisk disk, _, WriteAheadLog log) = Fill();
        disk.QuotaBytes = disk.UsedBytes();
        for (int period = 0; period < 3; period++) { Shrink(log); }
        Assert.Equal(2 * 16 * 1024, disk.UsedBytes());
    }

    [Fact]
    public void A_power_cut_in_any_change_of_a_shrink_loses_nothing()
    {
        for (ulong cut = 1; ; cut++)
        {
            (SimDisk disk, WalModel model, WriteAheadLog log) = Fill();
            log.CheckForShrinking();
            disk.CrashAtChange = disk.Changes + (long)cut;
            try
            {
                Shrink(log);
                Assert.True(cut > 10, $"only {cut} changes");
                return;
            }
            catch (SimCrashException)
            {
                disk.Crash(new(cut), SimCrash.Mixed);
                WriteAheadLog.Open(disk, "wal", Options, out WalRecovery recovery).Dispose();
                Assert.Equal(model.Text(), WalModel.Text(recovery));
            }
        }
    }

    private static void Shrink(WriteAheadLog log)
    {
        log.CheckForShrinking();
        for (int steps = 0; log.TryShrink(); steps++) { Assert.True(steps < 100); }
        log.PrepareNext();
    }

    // One entry of an idle shard holds all segments that a busy shard has filled and released.
    private static (SimDisk Disk, WalModel Model, WriteAheadLog Log) Fill()
    {
        (SimDisk disk, WalModel model, WalBatch batch) = (new(), new(), new());
        WriteAheadLog log = WriteAheadLog.Open(disk, "wal", Options, out _);
        model.Entry(batch, 2, 1, 1, [7]);
        for (ulong i = 1; i <= 100; i++)
        {
            model.Entry(batch, 1, i, 1, new byte[10_000]);
            model.Release(batch, 1, i, 1);
            log.Write(batch);
            log.Sync();
            batch.Clear();
        }

        log.PrepareNext();
        return (disk, model, log);
    }
}
