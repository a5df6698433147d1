using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

public sealed class BlockCacheTests
{
    private const int Keys = 4000;

    // Goal: what a view found stays as it was found until the view is disposed, though the cache has given its memory to other blocks
    // since; also beyond the number of blocks that a view holds.
    [Fact]
    public void A_views_values_outlive_their_blocks_place_in_the_cache()
    {
        var cache = new BlockCache(1 << 15);
        using StorageEngine engine = Filled(cache);
        using IReadView view = engine.OpenReadView();
        Assert.True(view.TryGet(Key(0), out ReadOnlySpan<byte> first));
        for (int i = 0; i < 100; i++) { Assert.True(view.TryGet(Key(i * 30), out _)); }
        Assert.True(view.TryGet(Key(3500), out ReadOnlySpan<byte> late));
        ReadEverything(engine);
        Assert.True(first.SequenceEqual(Value(0)), "the first value has changed");
        Assert.True(late.SequenceEqual(Value(3500)), "the late value has changed");
    }

    // Goal: a cursor's value stays while the cursor stands on it, whatever others read.
    [Fact]
    public void A_cursors_value_outlives_its_blocks_place_in_the_cache()
    {
        using StorageEngine engine = Filled(new BlockCache(1 << 15));
        using ICursor cursor = engine.OpenCursor(default, default);
        Assert.True(cursor.SeekFirst());
        ReadOnlySpan<byte> value = cursor.Value;
        ReadEverything(engine);
        Assert.True(value.SequenceEqual(Value(0)), "the value has changed");
        Assert.True(cursor.Next());
        Assert.True(cursor.Value.SequenceEqual(Value(1)), "the next value is another");
    }

    [Fact]
    public void A_cache_that_yields_keeps_a_quarter_and_can_grow_again()
    {
        const int Size = 1 << 17;
        var cache = new BlockCache(Size);
        using StorageEngine engine = Filled(cache);
        ReadEverything(engine);
        cache.ShrinkBy(Size);
        Assert.InRange(cache.Bytes, 1, Size / 4);
        ReadEverything(engine);
        Assert.InRange(cache.Bytes, 1, Size / 4);
        cache.ShrinkBy(0);
        ReadEverything(engine);
        Assert.InRange(cache.Bytes, Size / 2, Size);
    }

    [Fact]
    public void Cached_blocks_of_the_default_size_take_little_more_memory_than_their_file()
    {
        var cache = new BlockCache(1 << 24);
        using StorageEngine engine = Filled(cache, blockBytes: new EngineOptions().BlockBytes);
        ReadEverything(engine);
        Assert.InRange(cache.Bytes, Keys * 120L, engine.DiskBytes * 110 / 100);
    }

    [Fact]
    public void A_freed_block_keeps_its_memory_for_a_slightly_shorter_one()
    {
        var pool = new BlockPool();
        Block longer = pool.Rent(4400);
        int capacity = longer.Capacity;
        longer.Release();
        Block shorter = pool.Rent(4100);
        Assert.Same(longer, shorter);
        Assert.Equal((4100, capacity), (shorter.Length, shorter.Capacity));
        shorter.Release();
    }

    // Goal: a scan of twice what the cache holds does not drive out the blocks that are asked for again and again.
    [Fact]
    public void A_scan_does_not_drive_out_what_is_used()
    {
        var cache = new BlockCache(512 * 1024); // 256 blocks of one KiB and a little: each takes two.
        using StorageEngine engine = Filled(cache);
        for (int round = 0; round < 4; round++) { ReadUsed(engine); }
        using (ICursor cursor = engine.OpenCursor(default, default))
        {
            int count = 0;
            for (bool more = cursor.SeekFirst(); more; more = cursor.Next()) { count++; }
            Assert.Equal(Keys, count);
        }

        long before = cache.Misses;
        ReadUsed(engine);
        Assert.InRange(cache.Misses - before, 0, 4); // Of 31; the parts of the cache are not all equally full.
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reads_of_another_engine_evict_everything_but_the_reserve(bool hasReserve)
    {
        var cache = new BlockCache(512 * 1024);
        using StorageEngine quiet = Filled(cache, hasReserve);
        using StorageEngine busy = Filled(cache);
        Assert.True(quiet.TryGet(Key(0), out _));
        quiet.Publish(quiet.Applied); // Until then, the engine's reader holds the block.
        for (int round = 0; round < 4; round++) { ReadEverything(busy); }
        long before = cache.Misses;
        Assert.True(quiet.TryGet(Key(1), out _));
        Assert.Equal(hasReserve, cache.Misses == before);
    }

    [Fact]
    public void Blocks_beyond_the_reserve_are_evicted()
    {
        var cache = new BlockCache(512 * 1024);
        using StorageEngine system = Filled(cache, hasReserve: true);
        using StorageEngine other = Filled(cache);
        ReadEverything(system);
        for (int round = 0; round < 4; round++) { ReadUsed(other); }
        long before = cache.Misses;
        ReadUsed(other);
        Assert.Equal(before, cache.Misses);
    }

    [Fact]
    public void The_blocks_of_a_compacted_table_leave_the_cache_with_its_last_reader()
    {
        var cache = new BlockCache(1 << 24);
        using StorageEngine other = Filled(cache);
        ReadEverything(other);
        long oneTable = cache.Bytes;
        using StorageEngine compacted = Filled(cache);
        ReadEverything(compacted);
        using (IReadView view = compacted.OpenReadView())
        {
            compacted.RequestCompactAll();
            RunJobs(compacted);
            Assert.Equal(2 * oneTable, cache.Bytes);
            Assert.True(view.TryGet(Key(0), out _));
        }

        RunJobs(compacted);
        Assert.Equal(oneTable, cache.Bytes);
        long before = cache.Misses;
        ReadEverything(other);
        Assert.Equal(before, cache.Misses);
    }

    // Goal: evictions from the beginning, middle and end of a file's list keep that list complete.
    [Fact]
    public void Dropping_a_file_removes_exactly_its_blocks_from_a_full_cache()
    {
        const int BlockBytes = 1024;
        const int Offsets = 200;
        var cache = new BlockCache(256 * BlockBytes);
        var random = new Random(1);
        ulong[] files = [cache.NewFileId(false), cache.NewFileId(false), cache.NewFileId(false), cache.NewFileId(true)];
        int CountOf(ulong file) => Enumerable.Range(0, Offsets).Count(offset => cache.Contains(file, offset));
        for (int round = 0; round < 40; round++)
        {
            for (int i = 0; i < 500; i++)
            {
                var block = new Block(BlockBytes);
                cache.Add(files[random.Next(files.Length)], random.Next(Offsets), block, isLowPriority: i % 2 == 0);
                block.Release();
            }

            ulong dropped = files[round % files.Length];
            int others = files.Where(file => file != dropped).Sum(CountOf);
            Assert.NotEqual(0, CountOf(dropped));
            cache.DropFile(dropped);
            Assert.Equal(0, CountOf(dropped));
            Assert.Equal(others, files.Sum(CountOf));
            Assert.Equal((long)others * BlockBytes, cache.Bytes);
        }
    }

    // Goal: neither a hit nor a miss leaves work for the collector.
    [Theory]
    [InlineData(0)]
    [InlineData(1 << 16)]
    [InlineData(1 << 24)]
    public void Reads_allocate_no_blocks_on_the_heap(int cacheBytes)
    {
        using StorageEngine engine = Filled(new BlockCache(cacheBytes));
        ReadEverything(engine);
        long before = GC.GetAllocatedBytesForCurrentThread();
        ReadEverything(engine);
        long perRead = (GC.GetAllocatedBytesForCurrentThread() - before) / Keys;
        Assert.InRange(perRead, 0, 256); // A view and its like; a block has more than a thousand bytes.
    }

    private static void ReadEverything(StorageEngine engine)
    {
        Span<byte> key = stackalloc byte[8];
        for (int i = 0; i < Keys; i++)
        {
            WriteKey(i, key);
            using IReadView view = engine.OpenReadView();
            Assert.True(view.TryGet(key, out ReadOnlySpan<byte> value));
            Assert.True(value[0] == unchecked((byte)i) && value[^1] == unchecked((byte)(i >> 8)));
        }
    }

    private static void ReadUsed(StorageEngine engine)
    {
        for (int i = 0; i < Keys; i += 130) { Assert.True(engine.TryGet(Key(i), out _)); }
        engine.Publish(engine.Applied);
    }

    // One table of 4,000 values of 120 bytes in blocks of a KiB by default.
    private static StorageEngine Filled(BlockCache cache, bool hasReserve = false, int blockBytes = 1024)
    {
        EngineKeys keys = EngineWorld.Keys with { HasCacheReserve = hasReserve };
        var engine = StorageEngine.Open(
            new SimDisk(), "s", new EngineOptions { BlockBytes = blockBytes, MemTableBytes = 16 << 20 }, keys, cache);
        for (int i = 0; i < Keys; i++) { engine.Put(Key(i), Value(i)); }
        engine.Publish(new(new(1), new(1)));
        engine.RequestFlush();
        RunJobs(engine);
        return engine;
    }

    private static void RunJobs(StorageEngine engine)
    {
        while (engine.NextJob() is { } job)
        {
            job.Run();
            engine.Complete(job, failed: false);
        }
    }

    private static byte[] Key(int i)
    {
        byte[] key = new byte[8];
        WriteKey(i, key);
        return key;
    }

    private static void WriteKey(int i, Span<byte> key)
    {
        "k0000000"u8.CopyTo(key);
        for (int at = 7; at > 0; at--)
        {
            key[at] = (byte)('0' + (i % 10));
            i /= 10;
        }
    }

    private static byte[] Value(int i)
    {
        byte[] value = new byte[120];
        value.AsSpan().Fill(unchecked((byte)i));
        value[^1] = unchecked((byte)(i >> 8));
        return value;
    }
}
