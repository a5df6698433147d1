using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>A group of a keyspace that has several: its rows lie slot by slot, and it takes no key of another group.</summary>
public sealed class SpreadTests
{
    private static readonly SlotRange All = new(0, SlotRange.Count - 1);
    private static readonly SlotRange Half = SlotRange.Part(0, 2); // bar: 5061. Not foo: 12182.

    [Theory]
    [InlineData(FeatureLevel.Newest)]
    [InlineData(0)] // An entry's level can fall after an election.
    public void A_script_that_needs_another_slot_is_undone_and_left_to_the_door(int level)
    {
        var redis = new StructuresHarness(All) { Level = level };
        var batch = new CommandBatch { MayCrossSlots = true };
        batch.Add(StructuresHarness.Words(["SET", "bar", "1"]));
        batch.Add(StructuresHarness.Words(["EVAL", "redis.call('incr', 'bar') redis.call('incr', 'foo')", "1", "bar"]));
        byte[] reply = redis.Apply(batch);
        Assert.Equal((1, true), (CommandBatch.CountIn(reply, out _), CommandBatch.CrossesSlotsIn(reply)));
        Assert.Equal("$1 1", redis.Do("GET bar"));
    }

    // Goal: whether keys have slots changes no answer. Method: the same random commands to a group of all slots and to one without; keys end, databases are flushed, both start anew.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Answers_are_those_of_a_keyspace_with_one_group(ulong seed)
    {
        var random = new Prng(seed);
        var plain = new StructuresHarness();
        var spread = new StructuresHarness(All);
        for (int step = 0; step < 3000; step++)
        {
            string key = $"k{random.Below(150)}";
            string command = random.Below(24) switch
            {
                < 5 => $"SET {key} {step}",
                < 7 => $"SET {key} {step} PX {random.Between(1, 5000)}",
                < 9 => $"RPUSH {key} {new string('x', random.Below(300))} {step}",
                < 11 => $"HSET {key} f{random.Below(60)} {new string('y', 1 + random.Below(50))}",
                < 13 => $"ZADD {key} {random.Below(100)} m{random.Below(100)}",
                13 => $"DEL {key}",
                14 => $"RENAME {{{key}}} {{{key}}}2",
                15 => $"COPY {key} {key} DB 1 REPLACE",
                16 => $"MOVE {key} 2",
                17 => $"PEXPIRE {key} {random.Between(1, 3000)}",
                18 when random.Chance(1, 20) => "FLUSHDB",
                18 => $"SELECT {random.Below(3)}",
                19 => $"LRANGE {key} 0 -1",
                20 => $"HGETALL {key}",
                21 => $"ZRANGE {key} 0 -1 WITHSCORES",
                22 => "DBSIZE",
                _ => $"GET {key}",
            };
            Assert.Equal((step, command, plain.Do(command)), (step, command, spread.Do(command)));
            if (random.Chance(1, 10))
            {
                plain.Clock = spread.Clock += random.Between(1, 500);
                plain.Tick();
                spread.Tick();
            }

            if (!random.Chance(1, 200)) { continue; }
            plain.Restart();
            spread.Restart();
            Assert.Equal(KeysOf(plain), KeysOf(spread));
            Assert.Equal(KeysOf(spread), Scanned(spread));
        }

        // Databases that were flushed go by timers, row by row.
        plain.Clock = spread.Clock += 10_000;
        plain.Tick();
        spread.Tick();
        foreach (int database in new[] { 0, 1, 2 }) { Assert.Equal("+OK +OK", $"{plain.Do($"SELECT {database}")} {spread.Do($"SELECT {database}")}"); }
        Assert.Equal(plain.Store.Records.Count(), spread.Store.Records.Count());
    }

    [Fact]
    public void Keys_of_other_groups_are_refused_before_anything_is_done()
    {
        var redis = new StructuresHarness(Half);
        Steps.Run(
            redis,
            "SET bar 1 => +OK",
            "SET foo 1 => -TRYAGAIN another group has the slot of these keys; nothing was done",
            "GET foo => -TRYAGAIN another group has the slot of these keys; nothing was done",
            $"RENAME bar baz => -{CommandSlot.Crossed}", // Both are here, by chance.
            "RENAME bar {bar}2 => +OK",
            "SORT {bar}2 BY w_* => -" + CommandSlot.Crossed,
            "EXISTS {bar}2 {bar}3 => :1");
        Assert.Equal("-" + CommandSlot.Crossed, redis.Transaction("SET bar 2", "SET foo 2"));
        Assert.StartsWith("-TRYAGAIN", redis.Transaction("PUBLISH news x", "SET foo 2"), StringComparison.Ordinal);
        Assert.DoesNotContain("published news x", redis.Heard.Lines);
        Assert.StartsWith("*2 +OK -ERR 'dbsize' is about all groups", redis.Transaction("SET bar 3", "DBSIZE"), StringComparison.Ordinal);
        Assert.Equal("$1 3", redis.Do("GET bar"));
    }

    [Theory]
    [InlineData("redis.call('set', KEYS[1], 'x') redis.call('set', 'foo', 'x')")]
    [InlineData("redis.call('set', KEYS[1], 'x') redis.pcall('get', 'baz')")]
    public void A_script_that_leaves_its_slot_is_undone(string script)
    {
        var redis = new StructuresHarness(Half);
        Assert.StartsWith("-CROSSSLOT a script may only use keys", redis.Do("EVAL", script, "1", "bar"), StringComparison.Ordinal);
        Assert.Equal("$-1", redis.Do("GET bar"));
        Assert.Equal("$1 x", redis.Do("EVAL", "redis.call('set', KEYS[1], 'x') redis.call('set', '{bar}2', 'x') return redis.call('get', '{bar}2')", "1", "bar"));
    }

    // Goal: who asks a transaction's or a script's group for slots of another one is refused, and ends no member.
    [Fact]
    public void Slots_of_other_groups_are_not_looked_at()
    {
        var redis = new StructuresHarness(SlotRange.Part(1, 2)); // foo: 12182.
        Assert.Contains("'cluster|countkeysinslot' is about all groups", redis.Transaction("SET foo 1", "CLUSTER COUNTKEYSINSLOT 0"), StringComparison.Ordinal);
        Assert.Contains("'cluster|getkeysinslot' is about all groups", redis.Do("EVAL", "return redis.call('cluster', 'getkeysinslot', '0', '1')", "1", "foo"), StringComparison.Ordinal);
        Steps.Run(redis, "CLUSTER COUNTKEYSINSLOT 0 => :0", "CLUSTER COUNTKEYSINSLOT 12182 => :1");
    }

    // Goal: a group without users judges by what comes along, scripts too.
    [Fact]
    public void Rights_come_with_the_command()
    {
        var first = new StructuresHarness(Half);
        first.Do("ACL", "SETUSER", "app", "on", ">secret", "~bar*", "+@all", "-@dangerous");
        first.Login("app");
        var other = new StructuresHarness(Half) { User = first.User, TellsUser = true };
        Steps.Run(
            other,
            "SET bar 1 => +OK",
            "SET baz 1 => -NOPERM this user has no permissions to access one of the keys used as arguments",
            "FLUSHDB => -NOPERM this user has no permissions to run the 'flushdb' command");
        Assert.Contains("can't access at least one of the keys", other.Do("EVAL", "return redis.call('get', 'a{bar}')", "1", "bar"), StringComparison.Ordinal);
        other.User = AccessUser.Open;
        Assert.Equal("+OK", other.Do("SET baz 1"));
    }

    private static string[] KeysOf(StructuresHarness redis) => [.. redis.Do("KEYS *").Split(' ').Where(static word => word[0] == 'k' || word[0] == '{').Order(StringComparer.Ordinal)];

    private static string[] Scanned(StructuresHarness redis)
    {
        var keys = new List<string>();
        string cursor = "0";
        do
        {
            string[] page = redis.Do($"SCAN {cursor} COUNT 7").Split(' ');
            cursor = page[2];
            keys.AddRange(page.Skip(4).Where(static word => word[0] is 'k' or '{'));
        }
        while (cursor != "0");
        return [.. keys.Order(StringComparer.Ordinal)];
    }
}
