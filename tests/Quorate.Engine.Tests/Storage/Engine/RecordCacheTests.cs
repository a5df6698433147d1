using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Engine.Tests.Storage.Engine;

/// <summary>What deleted ranges take from the cache of single records. That it keeps to what was written, the test of the engine's model shows too.</summary>
public sealed class RecordCacheTests
{
    // Goal: every shard deletes the records of its oldest entries all the time; what clients read stays.
    [Fact]
    public void A_deleted_range_leaves_records_of_other_kinds()
    {
        var cache = new RecordCache(RecordCache.MinBytes, sequence: 1);
        foreach (string key in (string[])["kind1", "kine1"]) { cache.Add(HashOf(key), 2, EngineWorld.Bytes(key), "value"u8); }
        Assert.Equal((true, true), (IsThere("kind1", 2), IsThere("kine1", 2)));
        cache.InvalidateRange("kind0"u8, "kind9"u8, sequence: 3);
        Assert.Equal((false, true), (IsThere("kind1", 3), IsThere("kine1", 3)));
        cache.InvalidateRange("kind0"u8, "kine9"u8, sequence: 4);
        Assert.False(IsThere("kine1", 4));

        bool IsThere(string key, ulong sequence) => cache.TryGet(HashOf(key), sequence, EngineWorld.Bytes(key), new(), out _);
        static ulong HashOf(string key) => RecordCache.HashOf(EngineWorld.Bytes(key));
    }

    // Property: views that look everything up again and again see each range that was deleted before them, and none that was deleted later.
    [Fact]
    public void Views_see_deleted_ranges_when_they_should()
    {
        var random = new Prng(9);
        using var world = new EngineWorld(new EngineOptions());
        world.Engine.ResizeRecordCache(1 << 16);
        for (int round = 0; round < 400; round++)
        {
            for (int i = 0; i < 5; i++) { world.Put(Key(random), $"{round}"); }
            if (random.Chance(1, 2)) { world.DeleteRange(Key(random), Key(random)); }
            world.Publish();
            world.OpenView();
            Assert.Null(world.ReadViews("kind1"));
            world.CloseView(random.Below(8));
        }
    }

    [Fact]
    public void A_cache_that_misses_most_lookups_skips_a_size()
    {
        const int Count = 3000; // Their records take 3 MiB.
        var blocks = new BlockCache(64 * 1024 * 1024);
        var keys = new EngineKeys(static key => key.Length, static _ => null);
        using var engine = StorageEngine.Open(new SimDisk(), "shard", new EngineOptions(), keys, blocks);
        for (int i = 0; i < Count; i++) { engine.Put(EngineWorld.Bytes($"{i}"), new byte[1000]); }
        engine.Publish(new(new(1), new(1)));
        engine.RequestFlush();
        while (engine.NextJob() is { } job)
        {
            job.Run();
            engine.Complete(job, failed: false);
        }

        ReadAll();
        engine.TuneRecordCache(); // 1 MiB.
        ReadAll();
        ReadAll();
        engine.TuneRecordCache();
        Assert.NotEqual(0, ReadAll());
        Assert.Equal(0, ReadAll());

        // Returns the number of blocks that were searched.
        long ReadAll()
        {
            long before = blocks.Hits + blocks.Misses;
            using IReadView view = engine.OpenReadView();
            for (int i = 0; i < Count; i++) { Assert.True(view.TryGet(EngineWorld.Bytes($"{i}"), out _)); }
            return blocks.Hits + blocks.Misses - before;
        }
    }

    [Fact]
    public void Lost_records_of_rewritten_keys_do_not_ask_for_more_memory()
    {
        var cache = new RecordCache(RecordCache.MinBytes, sequence: 1);
        byte[] value = new byte[108];
        byte[][] keys = [.. Enumerable.Range(0, 5500).Select(static i => EngineWorld.Bytes($"{i}"))];
        foreach (byte[] key in keys) { cache.Add(RecordCache.HashOf(key), sequence: 1, key, value); }
        foreach (byte[] key in keys) { cache.Invalidate(RecordCache.HashOf(key), sequence: 2); }

        // The records fill two thirds of the ring, so the new ones overwrite those of the first keys.
        for (int i = keys.Length - 1; i >= 0; i--)
        {
            Assert.False(cache.TryGet(RecordCache.HashOf(keys[i]), sequence: 2, keys[i], new(), out _));
            cache.Add(RecordCache.HashOf(keys[i]), sequence: 2, keys[i], value);
        }

        Assert.Equal((keys.Length, 0, 2 * keys.Length), cache.GetAndResetCounts());
    }

    private static string Key(Prng random) => $"kin{(char)('a' + random.Below(3))}{random.Below(10)}";
}
