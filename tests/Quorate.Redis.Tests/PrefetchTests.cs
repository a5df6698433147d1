using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Before a batch is applied, the machine asks the disk for the records of its keys.</summary>
public sealed class PrefetchTests
{
    [Theory]
    [InlineData("SET a 1", 1)]
    [InlineData("MSET a 1 b 2 c 3", 3)]
    [InlineData("DEL a b", 2)]
    [InlineData("INCR first", 1)]
    [InlineData("HSET a b c", 1)]
    [InlineData("RPOPLPUSH a b", 2)]
    [InlineData("PUBLISH a b", 0)]
    public void A_command_prefetches_the_records_that_it_reads(string line, int keys)
    {
        StructuresHarness redis = Started();
        redis.Do(line);
        Assert.Equal(keys, redis.Store.Prefetches!.Count);
        Assert.Empty(KeysRead(redis).Except(redis.Store.Prefetches));
    }

    [Fact]
    public void A_transaction_prefetches_in_its_database_and_shard()
    {
        StructuresHarness redis = Started(new SlotRange(0, 16000));
        (redis.Database, redis.TellsUser) = (3, true);
        redis.Transaction("SET {a}1 x", "INCR {a}2", "SADD {a}3 y z");
        Assert.Equal(3, redis.Store.Prefetches!.Count);
        Assert.Equal(KeysRead(redis), redis.Store.Prefetches);
    }

    [Fact]
    public void A_key_that_was_just_written_is_prefetched_only_after_a_restart()
    {
        StructuresHarness redis = Started();
        redis.Do("SET first 2");
        Assert.Empty(redis.Store.Prefetches!);
        redis.Restart();
        redis.Do("SET first 3");
        Assert.Equal([Assert.Single(redis.Store.Prefetches!)], KeysRead(redis));
    }

    [Fact]
    public void A_large_command_prefetches_only_its_first_keys()
    {
        StructuresHarness redis = Started();
        redis.Do(["DEL", .. Enumerable.Range(0, 1000).Select(static i => $"key{i}")]);
        Assert.Equal(KeysRead(redis).Take(256), redis.Store.Prefetches!);
    }

    private static StructuresHarness Started(SlotRange slots = default)
    {
        var redis = new StructuresHarness(slots);
        redis.Do("SET first 1");
        (redis.Store.Lookups, redis.Store.Prefetches) = ([], []);
        return redis;
    }

    // The row of a key begins with 02, its slot and the letter k.
    private static IEnumerable<string> KeysRead(StructuresHarness redis) =>
        redis.Store.Lookups!.Where(static row => row is ['0', '2', _, _, _, _, '6', 'B', ..]).Distinct();
}
