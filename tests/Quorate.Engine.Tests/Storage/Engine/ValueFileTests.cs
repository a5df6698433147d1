using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>
/// Values that are kept out of merges: what they cost, when their space comes back, how they are read, and what damage does. That answers stay right through jobs and crashes, the tests
/// of the engine's model show, in which every other key is bulk.
/// </summary>
public sealed class ValueFileTests
{
    private const int RowBytes = 1000;

    private static readonly EngineOptions Small = new()
    {
        MemTableBytes = 64 * 1024,
        BlockBytes = 256,
        FileBytes = 8 * 1024,
        Level0Files = 2,
        Level1Bytes = 16 * 1024,
        BulkBytes = 100,
    };

    // Keys are a stream and a number; the streams' rows are bulk, other keys are not.
    private static readonly EngineKeys Keys = new(static key => Math.Min(3, key.Length), static _ => null, IsBulk: static key => key[0] == (byte)'s');

    // Goal: rows of many streams, which merges bring together again and again, are written once, at the flush.
    [Fact]
    public void A_bulk_value_is_written_once()
    {
        var disk = new SimDisk();
        using StorageEngine engine = Filled(disk, streams: 40, rows: 50);
        Assert.InRange(engine.FlushedBytes, 40 * 50 * RowBytes, 40 * 50 * RowBytes * 11 / 10);
        Assert.InRange(engine.CompactedBytes, 1, engine.FlushedBytes / 4);
        Assert.Equal(40 * 50, ReadAll(engine));
    }

    [Fact]
    public void A_large_value_bypasses_the_write_buffer()
    {
        var disk = new SimDisk();
        disk.CreateDirectory("values");
        List<int> writes = [];
        disk.Fault = io =>
        {
            if (io.Kind == SimIoKind.Write) { writes.Add(io.Bytes); }
            return null;
        };
        using var writer = new ValueWriter(disk, "values", number: 1);
        int[] lengths = [1000, 1000, 200_000, 1000];
        ValuePointer[] places = [.. lengths.Select(length => writer.Add(Enumerable.Repeat((byte)7, length).ToArray()))];
        writer.Finish();
        Assert.Equal((3, 200_000), (writes.Count, writes[1]));
        byte[] file = disk.ReadAll(Assert.Single(disk.Files()));
        foreach ((ValuePointer place, int length) in places.Zip(lengths))
        {
            ReadOnlySpan<byte> stored = file.AsSpan((int)place.Offset, ValueFormat.PrefixBytes + length);
            Assert.Null(ValueFormat.CheckValue(stored, number: 1, place.Offset));
        }
    }

    [Fact]
    public void A_value_in_two_parts_is_joined_only_in_the_memtable()
    {
        using StorageEngine engine = Filled(new SimDisk(), streams: 1, rows: 1);
        byte[] tail = new byte[50_000];
        new Random(1).NextBytes(tail);
        Assert.InRange(Allocated.By(() => ((IStoreWriter)engine).Put("key"u8, "head"u8, tail)), 0, 1000);
        Assert.True(engine.TryGet("key"u8, out ReadOnlySpan<byte> value));
        Assert.Equal([.. "head"u8, .. tail], value.ToArray());
    }

    [Fact]
    public void A_header_that_the_disk_refuses_to_read_twice_is_damaged()
    {
        var disk = new SimDisk();
        Filled(disk, streams: 2, rows: 10).Dispose();
        string path = disk.Files().First(static name => name.EndsWith(".val", StringComparison.Ordinal));
        string directory = path[..path.LastIndexOf('/')];
        int refusals = 1;
        disk.Fault = io => io.Kind == SimIoKind.Read && io.Path == path && refusals-- > 0 ? DiskFault.Failed : null;
        Assert.Throws<DiskException>(() => StorageEngine.Open(disk, directory, Small, Keys));
        refusals = int.MaxValue;
        var damage = Assert.Throws<CorruptFileException>(() => StorageEngine.Open(disk, directory, Small, Keys));
        Assert.Equal(path, damage.FilePath);
    }

    [Theory]
    [InlineData(ValueErasure.Large)]
    [InlineData(ValueErasure.All)]
    public void Only_a_defragmentation_erases_a_single_deleted_value(ValueErasure erasure)
    {
        var disk = new SimDisk();
        using StorageEngine engine = Filled(disk, streams: 10, rows: 20);
        engine.Delete(Key(3, 3));
        Publish(engine);
        engine.RequestFullCompaction(erasure);
        Settle(engine);
        bool isOnDisk = Values(disk).Any(path => disk.ReadAll(path).AsSpan().IndexOf(Row(3, 3)) >= 0);
        Assert.Equal((erasure != ValueErasure.All, 199), (isOnDisk, ReadAll(engine)));
    }

    // Most values die, so the engine wants to copy the others, of which one is damaged.
    [Fact]
    public void Jobs_leave_a_damaged_value_file_alone_after_one_failure()
    {
        var disk = new SimDisk();
        using StorageEngine engine = Filled(disk, streams: 10, rows: 20);
        string path = Values(disk).First(one => disk.ReadAll(one).AsSpan().IndexOf(Row(0, 0)) >= 0);
        disk.FlipBit(path, disk.ReadAll(path).AsSpan().IndexOf(Row(0, 0)) * 8L);
        engine.DeleteRange("s01"u8, "s10"u8);
        Publish(engine);
        engine.RequestFullCompaction();
        int failures = 0;
        for (int i = 0; engine.NextJob() is { } job; i++)
        {
            Assert.True(i < 1000, $"the engine has work for ever: {job.Name}");
            Exception? failure = Record.Exception(job.Run);
            engine.Complete(job, failed: failure is not null);
            if (failure is null) { continue; }
            Assert.True(engine.TryExcludeCorruptFile(Assert.IsType<CorruptFileException>(failure)));
            engine.CheckForGarbage(filterDropsMore: false, isShortOfSpace: false);
            failures++;
        }

        Assert.Equal(1, failures);
        Assert.InRange(ValueBytes(disk), disk.ReadAll(path).Length, disk.ReadAll(path).Length + (60 * RowBytes));
        Assert.Throws<CorruptFileException>(() => engine.TryGet(Key(0, 0), out _));
        for (int row = 1; row < 20; row++) { Assert.True(engine.TryGet(Key(0, row), out _)); }
    }

    // Goal: what a deleted range had in value files goes as soon as no view holds it, and nothing else does.
    [Fact]
    public void A_deleted_range_gives_its_space_back()
    {
        var disk = new SimDisk();
        using StorageEngine engine = Filled(disk, streams: 10, rows: 100);
        long before = ValueBytes(disk);
        IReadView view = engine.OpenReadView();
        engine.DeleteRange("s02"u8, "s10"u8);
        Publish(engine);
        engine.RequestFullCompaction();
        Settle(engine);
        Assert.Equal(200, ReadAll(engine));
        Assert.InRange(ValueBytes(disk), before, long.MaxValue);
        Assert.InRange(engine.ObsoleteBytes, before / 2, long.MaxValue);
        Assert.Equal(1000, ReadAll(view));
        view.Dispose();
        Settle(engine);
        Assert.InRange(ValueBytes(disk), 200 * RowBytes, 200 * RowBytes * 22 / 10);
        Assert.Equal(0, engine.ObsoleteBytes);
        Assert.Equal(200, ReadAll(engine));
        engine.DeleteRange("s"u8, "t"u8);
        Publish(engine);
        engine.RequestFullCompaction();
        Settle(engine);
        Assert.Equal(0, ValueBytes(disk));
    }

    // Goal: however keys are overwritten, value files take at most twice what they are there for once merges have met all that was overwritten.
    [Fact]
    public void Value_files_are_never_more_than_half_dead()
    {
        var random = new Prng(3);
        var disk = new SimDisk();
        using StorageEngine engine = StorageEngine.Open(disk, "s", Small, Keys);
        var lengths = new SortedDictionary<int, int>();
        for (int round = 0; round < 60; round++)
        {
            for (int i = 0; i < 30; i++)
            {
                // Some keys are overwritten all the time, others hardly ever: those would keep every file.
                int key = random.Chance(1, 20) ? random.Below(400) : random.Below(40);
                int length = (int)random.Between(100, 900);
                engine.Put(Key(key % 10, key), new byte[length]);
                lengths[key] = length;
            }

            Publish(engine);
            engine.RequestFullCompaction();
            Settle(engine);
            long alive = lengths.Values.Sum(static length => length + 8L);
            long files = Values(disk).Sum(path => disk.ReadAll(path).Length - 24L);
            Assert.InRange(files, alive, 2 * alive);
        }
    }

    // Goal: a shard that is flushed after each few rows, for the sake of the log, does not end up with a file for each flush.
    [Fact]
    public void Small_flushes_leave_few_value_files()
    {
        var disk = new SimDisk();
        using StorageEngine engine = StorageEngine.Open(disk, "s", Small, Keys);
        for (int row = 0; row < 300; row++)
        {
            engine.Put(Key(row % 7, row), new byte[200]);
            Publish(engine);
            engine.RequestFlush();
            Settle(engine);
        }

        Assert.InRange(Values(disk).Length, 1, 300 * 200 / (Small.FileBytes / 4) * 2);
        Assert.InRange(engine.CompactedBytes, 1, 10 * engine.FlushedBytes);
    }

    // Goal: streams that forget their oldest rows as they grow keep the disk as it is, with no other help than merges by size.
    [Fact]
    [Trait("Category", "Slow")]
    public void Streams_that_forget_their_oldest_rows_keep_their_size()
    {
        const int Streams = 20, Kept = 200, Bytes = 1000;
        var disk = new SimDisk();
        using StorageEngine engine = StorageEngine.Open(disk, "s", Small, Keys);
        long most = 0;
        for (int row = 0; row < 2000; row++)
        {
            for (int stream = 0; stream < Streams; stream++)
            {
                engine.Put(Key(stream, row), new byte[Bytes]);
                if (row > Kept && row % 20 == stream) { engine.DeleteRange(Key(stream, 0), Key(stream, row - Kept)); }
            }

            Publish(engine);
            Settle(engine);
            most = Math.Max(most, engine.DiskBytes);
        }

        Assert.InRange(most, Streams * Kept * Bytes, Streams * Kept * Bytes * 2);
        Assert.InRange(engine.CompactedBytes, 1, engine.FlushedBytes);
    }

    // Goal: who walks keys reads no values; who reads a stream in order gets many with each read; the cache is left to others.
    [Fact]
    public void Values_are_read_when_they_are_asked_for_and_many_at_once()
    {
        var disk = new SimDisk();
        var cache = new BlockCache(1 << 20);
        using StorageEngine engine = Filled(disk, streams: 2, rows: 200, cache);
        int reads = 0;
        disk.Fault = io =>
        {
            if (io.Kind == SimIoKind.Read && io.Path.EndsWith(".val", StringComparison.Ordinal)) { reads++; }
            return null;
        };
        using ICursor cursor = engine.OpenCursor("s01"u8, "s02"u8);
        int keys = 0;
        for (bool more = cursor.SeekFirst(); more; more = cursor.Next()) { keys++; }
        Assert.Equal((200, 0), (keys, reads));
        long cached = cache.Bytes;
        for (bool more = cursor.SeekFirst(); more; more = cursor.Next()) { Assert.Equal(RowBytes, cursor.Value.Length); }
        Assert.InRange(reads, Values(disk).Length, 200 / 8);
        reads = 0;
        Assert.True(engine.TryGetFirst("s01"u8, Key(1, 77), out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value));
        Assert.Equal((1, RowBytes), (reads, value.Length));
        Assert.True(key.SequenceEqual(Key(1, 77)));
        Assert.True(engine.TryGet(Key(1, 78), out value));
        Assert.Equal((2, RowBytes), (reads, value.Length));
        Assert.Equal(cached, cache.Bytes);
    }

    // Goal: a flipped bit anywhere in a value file is told, whoever meets it: a reader, a scrub, the receiver of a checkpoint.
    [Fact]
    [Trait("Category", "Slow")]
    public void Every_flipped_bit_of_a_value_file_is_found()
    {
        var disk = new SimDisk();
        byte[] manifest;
        using (StorageEngine engine = Filled(disk, streams: 2, rows: 3))
        {
            manifest = disk.ReadAll("s/MANIFEST");
            string path = Values(disk).Single();
            for (long bit = 0; bit < disk.ReadAll(path).Length * 8L; bit += 13)
            {
                disk.FlipBit(path, bit);
                Assert.Equal(path, Assert.Throws<CorruptFileException>(() => Scrub(engine, (int)(bit % 3000) + 1)).FilePath);
                Assert.Equal(path, Assert.Throws<CorruptFileException>(() => Reopened(disk)).FilePath);
                Assert.Equal(path, Assert.Throws<CorruptFileException>(() => StorageEngine.InstallCheckpoint(disk, "s", manifest)).FilePath);
                Assert.NotEmpty(ValueInspector.Inspect(disk, path).Damage);
                disk.FlipBit(path, bit);
            }

            Scrub(engine, 1);
            ValueFileReport report = ValueInspector.Inspect(disk, path);
            Assert.Equal((6, 6L * RowBytes), (report.Values, report.ValueBytes));
            Assert.Empty(report.Damage);

            // On its way, or in the system's cache, a bit may turn without harm.
            disk.FlipCachedBit(path, 5000);
            Assert.Equal(6, ReadAll(engine));
        }

        Assert.Equal(6, Reopened(disk));
    }

    [Theory]
    [InlineData("missing")]
    [InlineData("shorter")]
    [InlineData("longer")]
    [InlineData("another")]
    public void Value_files_that_are_not_what_tables_say_are_damage(string defect)
    {
        var disk = new SimDisk();
        Filled(disk, streams: 2, rows: 100).Dispose();
        string[] paths = Values(disk);
        byte[] bytes = disk.ReadAll(paths[0]);
        switch (defect)
        {
            case "missing": disk.Delete(paths[0]); break;
            case "shorter": disk.Put(paths[0], bytes.AsSpan(0, bytes.Length - 1)); break;
            case "longer": disk.Put(paths[0], [.. bytes, 0]); break;
            default: disk.Put(paths[0], [.. disk.ReadAll(paths[1]).AsSpan(0, 24), .. bytes.AsSpan(24)]); break;
        }

        Assert.Equal(paths[0], Assert.Throws<CorruptFileException>(() => Reopened(disk)).FilePath);
        Assert.Equal(paths.Length - (defect == "missing" ? 1 : 0), Values(disk).Length); // Nothing else was touched.
    }

    // Goal: two engines made of one by links share value files, and each gives back what is the other's.
    [Fact]
    public void Halves_of_an_engine_part_with_the_values_of_the_other()
    {
        var disk = new SimDisk();
        using (StorageEngine engine = Filled(disk, streams: 10, rows: 100))
        {
            using EngineCheckpoint checkpoint = engine.OpenCheckpoint();
            checkpoint.LinkTo("halves/1", upper: "s02"u8);
            checkpoint.LinkTo("halves/2", lower: "s02"u8);
        }

        disk.DeleteDirectory("s");
        using var below = StorageEngine.Open(disk, "halves/1", Small, Keys);
        using var above = StorageEngine.Open(disk, "halves/2", Small, Keys);
        Assert.Equal((200, 800), (ReadAll(below), ReadAll(above)));
        below.RequestFullCompaction();
        Settle(below);
        Assert.InRange(below.DiskBytes, 200 * RowBytes, 200 * RowBytes * 23 / 10);
        Assert.Equal((200, 800), (ReadAll(below), ReadAll(above)));
    }

    private static StorageEngine Filled(SimDisk disk, int streams, int rows, BlockCache? cache = null)
    {
        StorageEngine engine = StorageEngine.Open(disk, "s", Small, Keys, cache);
        for (int row = 0; row < rows; row++)
        {
            for (int stream = 0; stream < streams; stream++)
            {
                engine.Put(Key(stream, row), Row(stream, row));
                engine.Put(EngineWorld.Bytes($"end{stream:00}"), EngineWorld.Bytes($"{row}"));
            }

            Publish(engine);
            Settle(engine);
        }

        engine.RequestFlush();
        Settle(engine);
        return engine;
    }

    private static byte[] Key(int stream, int row) => EngineWorld.Bytes($"s{stream:00}{row:0000}");

    private static byte[] Row(int stream, int row)
    {
        byte[] value = new byte[RowBytes];
        new Prng((ulong)((stream * 10_000) + row)).Fill(value);
        return value;
    }

    // How many rows there are, each as it was written, whichever way it is read.
    private static int ReadAll(IStoreReader store)
    {
        int rows = 0;
        using ICursor cursor = store.OpenCursor("s"u8, "t"u8);
        for (bool more = cursor.SeekFirst(); more; more = cursor.Next(), rows++)
        {
            string key = EngineWorld.Text(cursor.Key);
            byte[] expected = Row(int.Parse(key.AsSpan(1, 2), null), int.Parse(key.AsSpan(3), null));
            Assert.True(cursor.Value.SequenceEqual(expected), key);
            Assert.True(store.TryGet(cursor.Key, out ReadOnlySpan<byte> value) && value.SequenceEqual(expected), key);
        }

        int back = 0;
        for (bool more = cursor.SeekLast(); more; more = cursor.Previous(), back++) { Assert.Equal(RowBytes, cursor.Value.Length); }
        Assert.Equal(rows, back);
        return rows;
    }

    private static int Reopened(SimDisk disk)
    {
        using var engine = StorageEngine.Open(disk, "s", Small, Keys);
        return ReadAll(engine);
    }

    private static void Scrub(StorageEngine engine, int part)
    {
        engine.BeginScrub();
        while (engine.NextScrub(part) is { } job)
        {
            bool failed = true;
            try
            {
                job.Run();
                failed = false;
            }
            finally
            {
                engine.Complete(job, failed);
            }
        }
    }

    private static void Publish(StorageEngine engine) => engine.Publish(new(engine.Applied.Index + 1, new(1)));

    private static void Settle(StorageEngine engine)
    {
        for (int i = 0; engine.NextJob() is { } job; i++)
        {
            Assert.True(i < 10_000, $"the engine has work for ever: {job.Name}");
            job.Run();
            engine.Complete(job, failed: false);
        }
    }

    private static string[] Values(SimDisk disk) =>
        [.. disk.List("s").Where(static name => name.EndsWith(".val", StringComparison.Ordinal)).Select(static name => $"s/{name}")];

    private static long ValueBytes(SimDisk disk) => Values(disk).Sum(path => (long)disk.ReadAll(path).Length);
}
