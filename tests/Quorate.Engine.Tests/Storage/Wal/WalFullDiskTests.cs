using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Storage.Wal;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Wal;

/// <summary>A log opens on a disk without a free byte, as often as it is asked to, and keeps its promises.</summary>
public class WalFullDiskTests
{
    // The segments grow from 16 KiB, so they differ in length as those of a real member do.
    private static readonly WalOptions Growing = new() { SegmentBytes = 1024 * 1024, MaxSegmentsBehind = 3 };

    private readonly SimDisk _disk = new();
    private readonly WalModel _model = new();

    private IFileSystem Files => field ??= FilesOf(_disk);

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void A_log_opens_again_and_again_and_takes_writes(bool hasSpare, bool stopsCleanly)
    {
        WriteAheadLog log = Open();
        for (int i = 0; i < 70; i++) { Append(log); }
        if (hasSpare) { log.PrepareNext(); }
        for (int life = 0; life < 12; life++)
        {
            if (stopsCleanly) { log.Dispose(); }
            _disk.ExitProcess();
            _disk.QuotaBytes = _disk.UsedBytes();
            log = Open();
            Append(log);
        }

        _disk.Crash();
        Assert.Equal(_model.Text(), WalModel.Text(WriteAheadLog.Read(Files, "wal")));
    }

    [Fact]
    public void A_short_segment_is_used_where_an_ordinary_one_does_not_fit()
    {
        WriteAheadLog log = Open();
        for (int i = 0; i < 70; i++) { Append(log); }
        _disk.QuotaBytes = _disk.UsedBytes() + (48 * 1024);
        while (_disk.QuotaBytes - _disk.UsedBytes() >= 16 * 1024) { Append(log); }
        _disk.Crash();
        Assert.Equal(_model.Text(), WalModel.Text(WriteAheadLog.Read(Files, "wal")));
    }

    [Fact]
    public void An_idle_shard_does_not_hold_old_segments_on_a_full_disk()
    {
        WriteAheadLog log = Open();
        var batch = new WalBatch();
        _model.Entry(batch, 2, 1, 1, [7]);
        log.Write(batch);
        for (int i = 0; i < 70; i++) { Append(log); }
        batch.Clear();
        _model.Release(batch, 1, _model.Last(1), 1);
        log.Write(batch);
        log.Sync();
        _disk.QuotaBytes = _disk.UsedBytes();

        Assert.Throws<DiskException>(log.PrepareNext);
        log.PrepareNext();
        Assert.Equal(1, log.SegmentCount);
        Assert.True(_disk.UsedBytes() < _disk.QuotaBytes);
        _disk.Crash();
        Assert.Equal(_model.Text(), WalModel.Text(WriteAheadLog.Read(Files, "wal")));
    }

    // New batches of the same length end where the dropped ones began. A second power cut comes at each change.
    [Fact]
    public void Batches_behind_a_torn_one_stay_dropped()
    {
        int torn = 0;
        for (ulong seed = 0; seed < 200; seed++)
        {
            var disk = new SimDisk();
            IFileSystem files = FilesOf(disk);
            WriteAheadLog log = WriteAheadLog.Open(files, "wal", Growing, out _);
            for (ulong index = 1; index <= 6; index++) { log.Write(Entry(index, term: 1)); }
            disk.Crash(new Prng(seed), SimCrash.Mixed);
            disk.QuotaBytes = disk.UsedBytes();
            disk.CrashAtChange = disk.Changes + 1 + (long)(seed % 12);
            try { WriteAheadLog.Open(files, "wal", Growing, out _); }
            catch (SimCrashException) { disk.Crash(new Prng(seed), SimCrash.Mixed); }
            disk.CrashAtChange = null;
            disk.ExitProcess();
            torn += seed % 12 < 4 && WriteAheadLog.Read(files, "wal").TornBytes > 0 ? 1 : 0;

            log = WriteAheadLog.Open(files, "wal", Growing, out WalRecovery recovery);
            int kept = recovery.Shards.Sum(shard => shard.Entries.Length);
            log.Write(Entry((ulong)kept + 1, term: 2));
            log.Sync();
            disk.Crash();
            Assert.Equal(
                [.. Enumerable.Repeat(1UL, kept), 2UL],
                WriteAheadLog.Read(files, "wal").Shards.Single().Entries.Select(entry => entry.Term.Value));
        }

        Assert.True(torn > 10, $"only {torn} torn tails");
    }

    // After a failed sync the batch is readable, and no sync will write it. A log that continued behind it would be
    // damaged by the next power cut.
    [Fact]
    public void A_log_does_not_continue_behind_bytes_that_are_only_in_the_cache()
    {
        WriteAheadLog log = Open();
        Append(log);
        log.Write(Entry(2, term: 1));
        _disk.Fault = io => io.Kind == SimIoKind.Sync ? DiskFault.Failed : null;
        Assert.Throws<DiskException>(log.Sync);
        _disk.Fault = null;
        _disk.ExitProcess();
        _disk.QuotaBytes = _disk.UsedBytes();

        Assert.Throws<DiskException>(() => WriteAheadLog.Open(Files, "wal", Growing, out _));
        Append(Open());
        _disk.Crash();
        Assert.Equal(_model.Text(), WalModel.Text(WriteAheadLog.Read(Files, "wal")));
    }

    private protected virtual IFileSystem FilesOf(SimDisk disk) => disk;

    private static WalBatch Entry(ulong index, ulong term)
    {
        var batch = new WalBatch();
        batch.AddEntry(ShardId.First, new LogEntry(new(index), new(term), EntryKind.Command, new byte[] { 1, 2, 3 }));
        return batch;
    }

    private WriteAheadLog Open()
    {
        WriteAheadLog log = WriteAheadLog.Open(Files, "wal", Growing, out WalRecovery recovery);
        Assert.Equal(_model.Text(), WalModel.Text(recovery));
        return log;
    }

    private void Append(WriteAheadLog log)
    {
        var batch = new WalBatch();
        _model.Entry(batch, 1, _model.Last(1) + 1, 1, [1, 2, 3]);
        log.Write(batch);
        log.Sync();
    }
}

/// <summary>The same with encrypted batches.</summary>
public sealed class EncryptedWalFullDiskTests : WalFullDiskTests
{
    private protected override IFileSystem FilesOf(SimDisk disk) => EncryptedDisk.Of(disk);
}
