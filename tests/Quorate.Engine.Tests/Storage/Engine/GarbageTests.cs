using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Quorate.Storage.Engine;
using Xunit;
using static Quorate.Engine.Tests.Storage.Engine.EngineWorld;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>The space of deleted rows returns although nothing else is written, and with little room.</summary>
public sealed class GarbageTests : IDisposable
{
    private const int Rows = 2000;
    private const int ValueBytes = 1000;

    private static readonly EngineOptions Small = new()
    {
        MemTableBytes = 128 * 1024,
        FileBytes = 128 * 1024,
        Level1Bytes = 512 * 1024,
        ManifestBytes = 4096,
    };

    private readonly SimDisk _disk = new();
    private readonly Prng _random = new(1);
    private StorageEngine _engine;

    public GarbageTests() => _engine = Open(isBulk: false);

    public void Dispose() => _engine.Dispose();

    // The rows of ten streams are written in turns, so that every file has some of each. Three streams are deleted.
    // The room suffices for one file, and for no merge.
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Deleted_rows_leave_a_full_disk(bool isBulk, bool deletesRanges)
    {
        _engine.Dispose();
        _engine = Open(isBulk);
        Fill();
        long before = _disk.UsedBytes();
        _disk.QuotaBytes = before + (2 * Small.FileBytes);
        for (int i = 0; i < Rows; i++)
        {
            if (i % 10 is 1 or 4 or 7 && !deletesRanges) { _engine.Delete(Key(i)); }
            if (i is 1 or 4 or 7 && deletesRanges) { _engine.DeleteRange(Key(i), Key(i + 1)); }
        }

        Publish();
        Look(isShortOfSpace: true);
        Assert.InRange(_engine.DiskBytes + _engine.UnflushedBytes, 0, Rows * ValueBytes * 78 / 100);
        Assert.InRange(_disk.UsedBytes() - _disk.ReadAll("shard/MANIFEST").Length, 0, Rows * ValueBytes * 78 / 100);
        for (int i = 0; i < Rows; i++) { Assert.Equal(i % 10 is not (1 or 4 or 7), _engine.TryGet(Key(i), out _)); }
    }

    [Fact]
    public void Garbage_that_was_never_flushed_leaves_the_reported_size()
    {
        for (int i = 0; i < 100; i++) { _engine.Put(Key(i), Value()); }
        for (int i = 0; i < 100; i++) { _engine.Delete(Key(i)); }
        Publish();
        Look();
        Assert.InRange(_engine.DiskBytes + _engine.UnflushedBytes, 0, ValueBytes);
    }

    [Fact]
    public void Garbage_of_an_earlier_run_is_found()
    {
        Fill();
        for (int i = 0; i < Rows; i++) { _engine.Delete(Key(i)); }
        Flush();
        _engine.Dispose();
        _engine = Open(isBulk: false);
        Look();
        Assert.InRange(_engine.DiskBytes, 0, Rows * ValueBytes / 100);
    }

    // The oldest file keeps the range of the middle one alive, and the purge moves that range above the newest file.
    [Fact]
    public void A_purge_in_level_0_hides_no_newer_row()
    {
        _engine.Put("0"u8, [1]);
        _engine.Put("9"u8, [1]);
        Flush();
        _engine.DeleteRange("1"u8, "5"u8);
        for (int i = 7; i < 500; i += 10) { _engine.Put(Key(i), Value()); }
        Flush();
        _engine.Put("2"u8, [2]);
        for (int i = 7; i < 500; i += 10) { _engine.Delete(Key(i)); }
        Flush();
        Look();
        Assert.InRange(_engine.DiskBytes, 0, 2 * ValueBytes);
        Assert.True(_engine.TryGet("2"u8, out _));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Overwritten_values_leave_the_disk(bool isBulk)
    {
        _engine.Dispose();
        _engine = Open(isBulk);
        Fill();
        _engine.RequestFullCompaction();
        Look();
        Look();
        for (int i = 0; i < Rows / 2; i++) { _engine.Put(Key(i), "done"u8); }
        Publish();
        Look();
        Assert.InRange(_engine.DiskBytes, Rows * ValueBytes / 2, Rows * ValueBytes * 6 / 10);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void A_single_overwritten_value_among_small_rows_leaves_the_disk()
    {
        byte[] large = new byte[Rows * ValueBytes];
        _random.Fill(large);
        _engine.Put(Key(0), large);
        for (int i = 1; i < 10 * Rows; i++) { _engine.Put(Key(i), "small"u8); }
        Publish();
        Look();
        Look();
        _engine.Put(Key(0), "done"u8);
        Publish();
        for (int i = 0; i < 16; i++) { Look(); }
        Assert.InRange(_engine.DiskBytes, 0, large.Length / 4);
    }

    [Fact]
    public void A_few_deletions_cause_no_write()
    {
        Fill();
        Look();
        long written = _engine.FlushedBytes + _engine.CompactedBytes;
        for (int i = 0; i < Rows; i += 401) { _engine.Delete(Key(i)); }
        Publish();
        Look();
        Assert.Equal(written, _engine.FlushedBytes + _engine.CompactedBytes);
    }

    // One revision deletes all keys, so the count of compacted revisions says nothing about the bytes.
    [Fact]
    public void Versions_that_a_filter_drops_leave_the_disk()
    {
        IStateMachine machine = Catalog.KeyValue.Create();
        _engine.Dispose();
        _engine = StorageEngine.Open(_disk, "keys", Small, new(
            machine.FilterPrefixLength, machine.CreateCompactionFilter, machine.SortsNewestFirst,
            machine.WriteSequenceOf));
        var kv = new KeyValueHarness(machine, _engine);
        for (int i = 0; i < Rows; i++)
        {
            kv.Do(KeyValueHarness.Put($"k{i}", Text(Value())));
            Publish();
        }

        kv.Do(KeyValueHarness.Delete("k", "l"));
        Publish();
        Look();
        Assert.True(_engine.DiskBytes > Rows * ValueBytes);
        kv.Do(new KvCommand.Compact(machine.Revision, Physical: false));
        Publish();
        _engine.CheckForGarbage(filterDropsMore: true, isShortOfSpace: false);
        Look();
        Assert.InRange(_engine.DiskBytes + _engine.UnflushedBytes, 0, Rows * ValueBytes / 10);
    }

    // Property: purges change no answer, whenever they run or fail, and after a crash. Level 0 stays large, because
    // a purge there changes the order of the files.
    [Fact]
    [Trait("Category", "Slow")]
    public void Purges_change_no_answer()
    {
        for (ulong seed = 1; seed <= 60; seed++)
        {
            var random = new Prng(seed);
            EngineOptions options = EnginePropertyTests.RandomOptions(random);
            using var world = new EngineWorld(
                seed % 2 == 0 ? options : options with { Level0Files = 8, Level1Bytes = 50_000 });
            for (int step = 0; step < 400; step++)
            {
                string? wrong = EngineStep.Random(random).RunOn(world);
                if (random.Chance(1, 8)) { world.Engine.CheckForGarbage(true, isShortOfSpace: random.Chance(2, 3)); }
                if (random.Chance(1, 30)) { world.Settle(); }
                if (random.Chance(1, 10)) { wrong ??= world.Scan("", ""); }
                Assert.True(wrong is null, $"seed {seed}, step {step}: {wrong}");
            }
        }
    }

    private static byte[] Key(int number) => Bytes($"{number % 10}/{number / 10:D5}");

    private StorageEngine Open(bool isBulk) => StorageEngine.Open(
        _disk, "shard", Small, new(static key => key.Length, static _ => null, IsBulk: _ => isBulk));

    private byte[] Value()
    {
        byte[] value = new byte[ValueBytes];
        _random.Fill(value);
        return value;
    }

    private void Fill()
    {
        for (int i = 0; i < Rows; i++)
        {
            _engine.Put(Key(i), Value());
            Publish();
        }
    }

    private void Publish()
    {
        _engine.Publish(new(_engine.Applied.Index.Next, new(1)));
        RunJobs();
    }

    private void Flush()
    {
        Publish();
        _engine.RequestFlush();
        while (_engine.NextFlushJob() is { } job) { Run(job); }
    }

    // The first look may find the engine busy, and then leaves more garbage than the second.
    private void Look(bool isShortOfSpace = false)
    {
        for (int i = 0; i < 2; i++)
        {
            _engine.CheckForGarbage(filterDropsMore: false, isShortOfSpace);
            RunJobs();
        }
    }

    // As a replica does, it takes all jobs that may overlap before it runs one. A job without room never ends.
    private void RunJobs()
    {
        for (int failures = 0; failures < 20;)
        {
            var jobs = new List<EngineJob>();
            while (_engine.NextJob() is { } job) { jobs.Add(job); }
            if (jobs.Count == 0) { return; }
            failures += jobs.Count(job => !Run(job));
        }
    }

    private bool Run(EngineJob job)
    {
        bool failed = false;
        try { job.Run(); }
        catch (DiskException e) when (e.Fault == DiskFault.Full) { failed = true; }
        _engine.Complete(job, failed);
        return !failed;
    }
}
