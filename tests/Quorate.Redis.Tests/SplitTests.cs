using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>The state of a group becomes that of two.</summary>
public sealed class SplitTests
{
    internal const int Slot = 7000;

    // Goal: each key is in the half that has its slot, with its end, and both halves know how many they have, whatever was written while that was counted. What is flushed or ends in one
    // half leaves the rows of the other alone.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Slow")]
    public void Both_halves_have_their_keys_and_know_how_many(ulong seed)
    {
        var random = new Prng(seed);
        var whole = new StructuresHarness(new SlotRange(0, SlotRange.Count - 1));
        Write(whole, random, 400);
        Assert.Equal("$1 l", whole.Do("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 7 end)"));
        Assert.False(whole.Machine.IsReadyToSplit(Slot));
        Prepare(whole);
        Write(whole, random, 200);
        whole.Restart();
        whole.Tick();
        Write(whole, random, 200);
        (int Key, string Value)[] before = [.. Enumerable.Range(0, 300).Select(key => (key, whole.Do($"GET k{key}")))];
        int[] counted = [CountOf(whole, 0), CountOf(whole, 1)];

        StructuresHarness upper = Split(whole);
        foreach ((int key, string value) in before)
        {
            (StructuresHarness owner, StructuresHarness other) = SlotOf(key) >= Slot ? (upper, whole) : (whole, upper);
            Assert.Equal((key, value), (key, owner.Do($"GET k{key}")));
            Assert.StartsWith("-TRYAGAIN", other.Do($"GET k{key}"), StringComparison.Ordinal);
            Assert.Equal(":7", owner.Do("FCALL", "f", "1", $"k{key}"));
        }

        foreach (int database in new[] { 0, 1 }) { Assert.Equal(counted[database], CountOf(whole, database) + CountOf(upper, database)); }

        int kept = Above(whole);
        Assert.NotEqual(0, kept);
        whole.Do("FLUSHALL");
        whole.Clock += 1_000_000;
        whole.Tick();
        Assert.Equal(kept, Above(whole));
    }

    [Fact]
    public void Documents_and_filters_follow_their_slot()
    {
        var whole = new StructuresHarness(new SlotRange(0, SlotRange.Count - 1));
        Steps.Run(whole, "JSON.SET {a}j $ [1] => +OK", "BF.ADD {a}f x => :1", "BF.ADD {b}f y => :1");
        Prepare(whole);
        whole.Tick();
        Steps.Run(Split(whole), "JSON.GET {a}j => $3 [1]", "BF.MADD {a}f x y => *2 :0 :1");
        Steps.Run(whole, "BF.MEXISTS {b}f x y => *2 :0 :1");
    }

    [Fact]
    public void An_absent_key_stays_watched_in_the_half_that_gets_its_slot()
    {
        var whole = new StructuresHarness(new SlotRange(0, SlotRange.Count - 1));
        int[] keys = [.. Enumerable.Range(0, 20)];
        foreach (int key in keys) { whole.Do($"WATCH k{key}"); }
        LogIndex[] watched = [.. keys.Select(key => whole.ChangeOf($"k{key}"))];
        Prepare(whole);
        whole.Tick();
        StructuresHarness upper = Split(whole);
        foreach (int key in keys)
        {
            StructuresHarness owner = SlotOf(key) >= Slot ? upper : whole;
            Assert.Equal("*2 +OK :1", owner.TransactionIf($"k{key}", watched[key], $"SET k{key} 1", $"DEL k{key}"));
            owner.Do($"WATCH k{key}");
            Assert.Equal("*-1", owner.TransactionIf($"k{key}", watched[key], $"SET k{key} 1"));
        }
    }

    // Goal: no step reads so much that the node would stand still for it.
    [Fact]
    public void Long_values_are_counted_in_more_steps()
    {
        var whole = new StructuresHarness(new SlotRange(0, SlotRange.Count - 1));
        string value = new('x', DetachedValue.MaxInlineBytes); // The count does not read the row of a longer value.
        for (int key = 0; key < 2_500; key++) { whole.Do("SET", $"k{key}", value); }
        Prepare(whole);
        int steps = 0;
        for (; !whole.Machine.IsReadyToSplit(Slot); steps++)
        {
            whole.Machine.ApplyTimer(new LogIndex(200_000), whole.Clock, whole.Store);
            whole.Machine.FlushBufferedWrites(whole.Store);
        }

        Assert.InRange(steps, 2, 10);
    }

    // Goal: counting many keys takes steps, and what changes between two of them is counted once.
    [Fact]
    [Trait("Category", "Slow")]
    public void Many_keys_are_counted_in_steps()
    {
        var random = new Prng(1);
        var whole = new StructuresHarness(new SlotRange(0, SlotRange.Count - 1));
        for (int key = 0; key < 20_000; key++) { whole.Do(key % 5 == 0 ? $"SET k{key} 1 PX 900000" : $"SET k{key} 1"); }
        Prepare(whole);
        int steps = 0;
        for (; !whole.Machine.IsReadyToSplit(Slot); steps++)
        {
            whole.Machine.ApplyTimer(new LogIndex(200_000), whole.Clock, whole.Store);
            whole.Machine.FlushBufferedWrites(whole.Store);
            for (int i = 0; i < 500; i++) { whole.Do(random.Chance(1, 2) ? $"DEL k{random.Below(25_000)}" : $"SET k{random.Below(25_000)} 2"); }
        }

        Assert.Equal(2, steps); // 10,000 of some 11,500 at once.
        int all = CountOf(whole, 0);
        StructuresHarness upper = Split(whole);
        Assert.Equal(all, CountOf(whole, 0) + CountOf(upper, 0));
    }

    // Goal: a cache is not split, since neither half would know how much it holds. Who has given up its limit is none any more, and may become one again.
    [Fact]
    public void A_cache_stays_whole()
    {
        var random = new Prng(1);
        var whole = new StructuresHarness(new SlotRange(0, SlotRange.Count - 1));
        Assert.True(whole.Machine.IsSplittable(whole.Store));
        Assert.Equal("+OK", whole.Do("CONFIG SET maxmemory 100mb maxmemory-policy allkeys-lru"));
        Write(whole, random, 100);
        Assert.False(whole.Machine.IsSplittable(whole.Store));
        Assert.Equal("+OK", whole.Do("CONFIG SET maxmemory 0"));
        Assert.False(whole.Machine.IsSplittable(whole.Store)); // The policy would be lost.
        Assert.Equal("+OK", whole.Do("CONFIG SET maxmemory-policy noeviction"));
        Assert.True(whole.Machine.IsSplittable(whole.Store));
        Prepare(whole);
        whole.Tick();
        StructuresHarness upper = Split(whole);
        foreach (StructuresHarness half in new[] { whole, upper })
        {
            long bytes = half.Store.Records.Where(row => row.Key[0] == 2 && (half == upper || !IsAbove(whole, row.Key))).Sum(static row => row.Key.Length + row.Value.Length);
            Assert.Null(MemoryLimit.Read(half.Store));
            Assert.Equal("+OK", half.Do("CONFIG SET maxmemory 100mb"));
            Assert.Equal(bytes, MemoryLimit.Read(half.Store)!.Used);
        }
    }

    // Goal: what a group has given away, and keeps for a while, is in the new group's dump alone; both halves can be restored.
    [Fact]
    public void Each_key_is_in_one_dump()
    {
        var whole = new StructuresHarness(new SlotRange(0, SlotRange.Count - 1));
        for (int key = 0; key < 300; key++) { whole.Do($"SET k{key} {key}"); }
        Prepare(whole);
        whole.Tick();
        StructuresHarness upper = Split(whole);
        Assert.NotEqual(0, Above(whole));
        StructuresHarness[] restored = [Restored(whole, new(0, 2, new(0, Slot - 1))), Restored(upper, new(1, 2, new(Slot, SlotRange.Count - 1)))];
        Assert.Equal(0, Above(restored[0]));
        Assert.Equal(300, restored.Sum(static half => CountOf(half, 0)));
        for (int key = 100; key < 300; key++) { Assert.Equal($"$3 {key}", restored[SlotOf(key) < Slot ? 0 : 1].Do($"GET k{key}")); }
    }

    internal static StructuresHarness Restored(StructuresHarness group, DumpGroup place)
    {
        var restored = new StructuresHarness(place.Slots);
        using IDumpRecords records = RedisKind.Machine.Dumps.Records(group.OpenView(), new DumpHeader(Cluster: 1, Since: 0, Revision: 1, Compacted: 1, "test") { Machine = RedisKind.Machine.Id, Group = place });
        while (records.MoveNext()) { restored.Store.Put(records.Key, records.Value); }
        restored.Restart();
        return restored;
    }

    // Goal: who takes a group to have other slots than it has gets nothing done, and is told so.
    [Fact]
    public void Who_believes_in_other_slots_is_told_before_anything_is_done()
    {
        var redis = new StructuresHarness(SlotRange.Part(0, 2));
        var batch = new CommandBatch { LastSlot = SlotRange.Part(0, 4).Last };
        var words = new Arguments();
        words.Set("SET"u8.ToArray(), "bar"u8.ToArray(), "1"u8.ToArray());
        batch.Add(words);
        Assert.Equal(new byte[] { CommandBatch.Part, 0, 0, 0, 0 }, redis.Apply(batch));
        Assert.Equal("$-1", redis.Do("GET bar"));
        batch.LastSlot = SlotRange.Part(0, 2).Last;
        Assert.Equal("+OK", StructuresHarness.Text(redis.Apply(batch).AsSpan(1)));
    }

    private static void Write(StructuresHarness redis, Prng random, int steps)
    {
        for (int i = 0; i < steps; i++)
        {
            string key = $"k{random.Below(300)}";
            redis.Do(random.Below(12) switch
            {
                0 => $"SETRANGE {key} 20000 x",
                < 6 => $"SET {key} {i}",
                < 8 => $"SET {key} {i} PX {random.Between(1, 900_000)}",
                8 => $"DEL {key}",
                9 => $"MOVE {key} 1",
                10 => $"PERSIST {key}",
                _ when random.Chance(1, 60) => "FLUSHDB",
                _ => $"APPEND {key} x",
            });
        }
    }

    internal static void Prepare(StructuresHarness redis)
    {
        var stamp = HybridTime.FromUnixMilliseconds(redis.UnixTime);
        redis.Machine.PrepareSplit(Slot, new CommittedCommand(new(100_000), stamp, [1], redis.Clock), redis.Store);
        redis.Machine.FlushBufferedWrites(redis.Store);
    }

    // What the host does with the files, by rows.
    internal static StructuresHarness Split(StructuresHarness whole)
    {
        Assert.True(whole.Machine.IsReadyToSplit(Slot));
        var upper = new StructuresHarness(new SlotRange(Slot, SlotRange.Count - 1)) { Clock = whole.Clock };
        foreach ((byte[] key, byte[] value) in whole.Store.Records.Where(row => IsAbove(whole, row.Key)).ToArray()) { upper.Store.Put(key, value); }
        foreach ((byte[] key, byte[] value) in whole.Machine.Split(Slot, whole.Store)) { upper.Store.Put(key, value); }
        whole.Restart();
        upper.Restart();
        return upper;
    }

    private static int Above(StructuresHarness redis) => redis.Store.Records.Count(row => IsAbove(redis, row.Key));

    private static bool IsAbove(StructuresHarness redis, byte[] row) => row[0] == 2 && row.AsSpan().SequenceCompareTo(redis.Machine.SlotStartKey(Slot).Span) >= 0;

    // As the group knows it, and as it is.
    private static int CountOf(StructuresHarness redis, int database)
    {
        redis.Do($"SELECT {database}");
        int count = Number(redis.Do("DBSIZE"));
        Assert.Equal(count, Number(redis.Do("KEYS *").Split(' ')[0]));
        redis.Do("SELECT 0");
        return count;
    }

    private static int SlotOf(int key) => KeySlot.Of(Encoding.ASCII.GetBytes($"k{key}"));

    private static int Number(string reply) => int.Parse(reply[1..], CultureInfo.InvariantCulture);
}
