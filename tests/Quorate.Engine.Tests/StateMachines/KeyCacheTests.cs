using Quorate.Core;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Engine.Tests.StateMachines;

public sealed class KeyCacheTests
{
    // Property: what it knows of a key is what was noted last, however many keys fight for its places; and never a key with a lease.
    [Theory]
    [InlineData(0)]
    [InlineData(200_000)]
    [InlineData(10_000_000)]
    [Trait("Category", "Long")]
    public void It_knows_the_newest_or_nothing(int bytes)
    {
        var random = new Prng(9);
        var memory = new KeyCacheMemory(bytes, secret: 7);
        var cache = new KeyCache(memory);
        var model = new Dictionary<int, (long, long, long Lease)>();
        int known = 0;
        for (long step = 1; step < 400_000; step++)
        {
            int key = random.Below(step < 100_000 ? 500 : 40_000);
            byte[] prefix = KeyOf(key);
            if (random.Chance(1, 2))
            {
                long lease = random.Chance(1, 9) ? step : 0;
                cache.Set(prefix, step, step % 7, lease);
                model[key] = (step, step % 7, lease);
            }
            else if (cache.TryGet(prefix, out long createRevision, out long version))
            {
                known++;
                Assert.Equal(model[key], (createRevision, version, 0));
            }
        }

        Assert.True(known > 40_000, $"found {known}: the cache is of no use");
        cache.Clear();
        Assert.Equal(bytes, memory.Left);
        Assert.DoesNotContain(model.Keys, key => cache.TryGet(KeyOf(key), out _, out _));
    }

    [Fact]
    public void After_a_restore_it_keeps_the_revisions_of_the_first_and_of_the_current_epoch()
    {
        long first = new HistoryEpoch(1_800_000_000_000).FirstId;
        var cache = new KeyCache(new KeyCacheMemory(200_000, secret: 7));
        cache.Set(KeyOf(1), 1L << 43, version: 1, lease: 0);
        cache.ContinueAt(first);
        Assert.False(cache.TryGet(KeyOf(1), out _, out _));
        (long Revision, bool IsKept)[] cases =
            [(7, true), (first, true), (first - 1, false), (first + (1L << 43) - 1, true), (first + (1L << 43), false)];
        foreach ((long revision, bool isKept) in cases)
        {
            cache.Set(KeyOf(1), revision, version: 1, lease: 0);
            Assert.Equal(isKept, cache.TryGet(KeyOf(1), out long found, out _));
            Assert.Equal(isKept ? revision : 0, found);
        }
    }

    [Fact]
    public void Other_keyspaces_leave_the_reserve()
    {
        const int SegmentBytes = 32 * 1024;
        var memory = new KeyCacheMemory(8 * SegmentBytes, secret: 7);
        var other = new KeyCache(memory.Leaving(3 * SegmentBytes));
        var own = new KeyCache(memory);
        for (int key = 0; key < 30_000; key++) { other.Set(KeyOf(key), 1, version: 1, lease: 0); }
        Assert.Equal(3 * SegmentBytes, memory.Left);
        for (int key = 0; key < 30_000; key++) { own.Set(KeyOf(key), 1, version: 1, lease: 0); }
        Assert.Equal(0, memory.Left);
        other.Clear();
        Assert.Equal(5 * SegmentBytes, memory.Left);
    }

    // Goal: each miss costs a lookup in the files, so nearly all keys that are written repeatedly must be found.
    [Fact]
    public void It_finds_nearly_all_keys_of_a_hot_set()
    {
        var random = new Prng(3);
        var cache = new KeyCache(new KeyCacheMemory(10_000_000, secret: 7));
        int misses = 0;
        for (int step = 0; step < 400_000; step++)
        {
            byte[] key = KeyOf(random.Below(23_000));
            if (!cache.TryGet(key, out _, out _) && step >= 300_000) { misses++; }
            cache.Set(key, step, version: 1, lease: 0);
        }

        Assert.InRange(misses, 0, 1000);
    }

    // Goal: keys that are written once, as when a store is filled, do not take memory that nobody will need.
    [Fact]
    public void It_does_not_grow_for_keys_that_nobody_asks_for()
    {
        var memory = new KeyCacheMemory(40_000_000, secret: 7);
        var cache = new KeyCache(memory);
        for (int key = 0; key < 400_000; key++)
        {
            Assert.False(cache.TryGet(KeyOf(key), out _, out _));
            cache.Set(KeyOf(key), key + 2, 1, 0);
        }

        Assert.InRange(memory.Left, 37_000_000, 38_000_000);
    }

    // Goal: with memory for them, most of a million keys that are written again and again are known, and they take no more than 40 bytes each.
    [Fact]
    [Trait("Category", "Long")]
    public void It_grows_with_the_keys()
    {
        const int Keys = 1_000_000;
        var memory = new KeyCacheMemory(40 * Keys, secret: 7);
        var cache = new KeyCache(memory);
        Write(cache, Keys, times: 3);

        int known = 0;
        for (int key = 0; key < Keys; key++)
        {
            if (!cache.TryGet(KeyOf(key), out long createRevision, out long version)) { continue; }
            known++;
            Assert.Equal((key + 2, 1), (createRevision, version));
        }

        Assert.InRange(known, Keys * 80 / 100, Keys);
        Assert.InRange(memory.Left, 0, 40 * Keys);
    }

    // Goal: where the memory is used up, as many keys are known as it has places for, less some that are full by chance.
    [Fact]
    [Trait("Category", "Long")]
    public void It_keeps_within_its_memory()
    {
        const int Keys = 1_000_000;
        var memory = new KeyCacheMemory(4 * 1024 * 1024, secret: 7);
        var cache = new KeyCache(memory);
        Write(cache, Keys, times: 1);

        Assert.InRange(memory.Left, 0, 64 * 1024);
        Assert.InRange(Enumerable.Range(0, Keys).Count(key => cache.TryGet(KeyOf(key), out _, out _)), 240_000, 262_144);
    }

    // Goal: what does not fit its bits is not known, rather than wrong.
    [Theory]
    [InlineData((1L << 44) - 1, (1L << 20) - 1, true)]
    [InlineData(1L << 44, 1, false)]
    [InlineData(2, 1L << 20, false)]
    [InlineData(0, 0, true)]
    public void What_it_cannot_hold_it_does_not_know(long createRevision, long version, bool isKept)
    {
        var cache = new KeyCache(new(1_000_000, secret: 7));
        cache.Set("key"u8, 2, 1, 0);
        cache.Set("key"u8, createRevision, version, 0);

        Assert.Equal(isKept, cache.TryGet("key"u8, out long foundRevision, out long foundVersion));
        Assert.Equal(isKept ? (createRevision, version) : (0, 0), (foundRevision, foundVersion));
    }

    // Each key once, then so many times as many of them by chance.
    private static void Write(KeyCache cache, int keys, int times)
    {
        var random = new Prng(3);
        for (int i = 0; i < (times + 1) * keys; i++)
        {
            int key = i < keys ? i : random.Below(keys);
            cache.TryGet(KeyOf(key), out _, out _);
            cache.Set(KeyOf(key), key + 2, 1, 0);
        }
    }

    private static byte[] KeyOf(int number) => [.. BitConverter.GetBytes(number), .. new byte[number % 300]];
}
