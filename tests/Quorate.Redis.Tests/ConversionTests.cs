using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>The machine of an unsharded keyspace moves its rows to their slots, and is then split.</summary>
public sealed class ConversionTests
{
    private const int Keys = 12;

    private static readonly string Long = new('x', 300);

    private readonly StructuresHarness _redis = new(budgets: new() { MovedRows = 6, TimerRows = 2 });

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 12)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "Slow")]
    public void Commands_get_the_replies_of_a_keyspace_that_is_not_converted(int seed)
    {
        (var random, var plain) = (new Prng((ulong)seed), new StructuresHarness());
        Run(400, mayFlush: false);
        while (_redis.Machine.ConvertedPercent < 100)
        {
            Step();
            Run(8, mayFlush: true);
            if (random.Chance(1, 10)) { _redis.Restart(); }
            if (random.Chance(1, 5)) { Pass(100, plain, _redis); }
        }

        Assert.All(_redis.Store.Records, row => Assert.True(DumpedRows.IsWellFormed(row.Key, row.Value)));
        SplitTests.Prepare(_redis);
        Run(100, mayFlush: false);
        Pass(1, plain, _redis);
        Assert.Equal(DataRows(plain), DataRows(_redis));
        Assert.DoesNotContain(_redis.Store.Records, row => SlotMover.IsRow(row.Key));
        StructuresHarness upper = Split();
        foreach (int milliseconds in new[] { 0, 100_000 })
        {
            Pass(milliseconds, plain, _redis, upper);
            for (int database = 0; database < 2; database++)
            {
                plain.Database = _redis.Database = upper.Database = database;
                Assert.Equal(Count(plain), Count(_redis) + Count(upper));
                foreach (string key in Enumerable.Range(0, Keys).Select(static key => $"k{key}"))
                {
                    Assert.Equal(plain.Do($"DUMP {key}"), OwnerOf(key, upper).Do($"DUMP {key}"));
                }
            }
        }

        void Run(int commands, bool mayFlush)
        {
            for (int i = 0; i < commands; i++)
            {
                string line = AnyCommand(random, mayFlush);
                Assert.Equal((line, plain.Do(line)), (line, _redis.Do(line)));
            }
        }

        static long Count(StructuresHarness shard) => shard.OpenReader().CountOf(shard.Database).Keys;
    }

    [Fact]
    public void A_large_list_moves_in_small_steps_although_it_grows_faster()
    {
        Push("a", 200);
        int steps = 0;
        for (; _redis.Machine.ConvertedPercent < 100 && steps < 100; steps++)
        {
            Step();
            Push("a", 10);
        }

        Assert.InRange(steps, 30, 40);
        string elements = _redis.Do("LRANGE a 0 -1");
        Assert.Equal(elements, Split().Do("LRANGE a 0 -1"));
    }

    [Fact]
    public void A_stopped_conversion_frees_its_half_copied_collection()
    {
        Push("a", 200);
        int rows = DataRows(_redis);
        for (int i = 0; i < 5; i++)
        {
            Step();
            Pass(599_000, _redis);
        }

        Assert.True(DataRows(_redis) > rows + 20);
        _redis.Restart();
        Pass(1000, _redis);
        Assert.Equal("+OK", _redis.Do($"LSET a 0 changed{Long}"));
        Assert.Equal(rows, DataRows(_redis));
        string elements = _redis.Do("LRANGE a 0 -1");
        Assert.Equal(elements, Split().Do("LRANGE a 0 -1"));
    }

    [Theory]
    [InlineData("XDEL a 1-1")]
    [InlineData("XTRIM a MAXLEN 40")]
    [InlineData("XACK a g 1-1")]
    [InlineData("XCLAIM a g other 0 1-1")]
    [InlineData("XGROUP DESTROY a g")]
    [InlineData("RENAME a d")]
    [InlineData("DEL a")]
    public void A_half_copied_stream_takes_a_change(string change)
    {
        var plain = new StructuresHarness();
        foreach (StructuresHarness redis in new[] { plain, _redis })
        {
            for (int i = 1; i <= 100; i++) { redis.Do($"XADD a {i}-1 f {Long}"); }
            redis.Transaction("XGROUP CREATE a g 0", "XREADGROUP GROUP g c COUNT 2 STREAMS a >");
        }

        for (int i = 0; i < 5; i++) { Step(); }
        Assert.True(DataRows(_redis) > DataRows(plain) + 10);
        Assert.Equal(plain.Do(change), _redis.Do(change));
        StructuresHarness upper = Split();
        Assert.Equal(DataRows(plain), DataRows(upper));
        Assert.Equal((plain.Do("DUMP a"), plain.Do("DUMP d")), (upper.Do("DUMP a"), upper.Do("DUMP d")));
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(100, false)]
    public void The_split_waits_only_for_a_large_collection_that_was_renamed(int count, bool canSplit)
    {
        Push("b", count);
        string elements = _redis.Do("LRANGE b 0 -1");
        Prepare();
        _redis.Do("RENAME b a");
        _redis.Restart();
        Assert.Equal(
            (100, canSplit), (_redis.Machine.ConvertedPercent, _redis.Machine.IsReadyToSplit(SplitTests.Slot)));
        Assert.Equal(elements, Split().Do("LRANGE a 0 -1"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    public void A_scan_finds_every_key_whether_it_is_slower_or_faster(int count)
    {
        HashSet<string> missing = [.. Enumerable.Range(0, 200).Select(static key => $"k{key}")];
        foreach (string key in missing) { _redis.Do($"SET {key} 1"); }
        string cursor = "0";
        do
        {
            Step();
            string[] page = _redis.Read($"SCAN {cursor} COUNT {count}").Split(' ');
            missing.ExceptWith(page);
            cursor = page[2];
        }
        while (cursor != "0");

        Assert.Empty(missing);
    }

    [Fact]
    public void A_locked_collection_moves_after_its_transaction()
    {
        Push("a", 5);
        var driver = new PartDriver(_redis);
        TransactionReply vote = driver.Prepare("RPUSH a last", "SET d 1");
        for (int i = 0; i < 10; i++) { Step(); }
        Assert.InRange(_redis.Machine.ConvertedPercent, 50, 99);
        driver.Commit(vote);
        Steps.Run(Split(), "LINDEX a 5 => $4 last", "GET d => $1 1");
        Assert.Equal(TransactionStatus.Moved, driver.Prepare("SET b 1").Status);
    }

    [Fact]
    public void A_cache_is_not_converted_and_a_converting_keyspace_does_not_become_one()
    {
        Steps.Run(_redis, "SET a 1 => +OK", "CONFIG SET maxmemory 1mb => +OK");
        Step();
        Assert.Equal(0, _redis.Machine.ConvertedPercent);
        _redis.Do("CONFIG SET maxmemory 0");
        Step();
        Assert.Equal($"-{MemoryLimit.GrowingError}", _redis.Do("CONFIG SET maxmemory 1mb"));
        Assert.Equal("+OK", _redis.Do("CONFIG SET maxmemory-policy noeviction"));
        Assert.Equal("$1 1", Split().Do("GET a"));
    }

    private static string AnyCommand(Prng random, bool mayFlush)
    {
        (string key, string other) = ($"k{random.Below(Keys)}", $"k{random.Below(Keys)}");
        string[] items = [.. Enumerable.Range(0, 6).Select(_ => $"{random.Below(30)}{Long}")];
        (string all, int time) = (string.Join(' ', items), 1 + random.Below(5000));
        string[] lines = random.Below(20) switch
        {
            0 when mayFlush && random.Chance(1, 10) => ["FLUSHDB", "FLUSHDB", "FLUSHALL", "SWAPDB 0 1"],
            < 3 =>
            [
                $"RENAME {key} {other}", $"COPY {key} {other}", $"MOVE {key} 1", $"DEL {key}", $"PEXPIRE {key} {time}",
                $"SELECT {random.Below(2)}", "DBSIZE",
            ],
            _ =>
            [
                $"RPUSH {key} {all}", $"LPOP {key}", $"LTRIM {key} 2 -2", $"SADD {key} {all}", $"SREM {key} {all}",
                $"HSET {key} {all}", $"HPEXPIRE {key} {time} FIELDS 6 {all}", $"SETRANGE {key} {20 * time} x",
                $"ZADD {key} {time} {string.Join(" 1 ", items)}", $"ZPOPMIN {key}", $"XADD {key} MAXLEN 9 * {all}",
                $"XGROUP CREATE {key} g 0", $"XREADGROUP GROUP g c STREAMS {key} >", $"DUMP {key}", $"PTTL {key}",
            ],
        };
        return lines[random.Below(lines.Length)];
    }

    private static int DataRows(StructuresHarness redis) => redis.Store.Records.Count(static row => row.Key[0] == 2);

    private static void Pass(int milliseconds, params StructuresHarness[] shards)
    {
        foreach (StructuresHarness shard in shards)
        {
            shard.Clock += milliseconds;
            shard.Tick();
        }
    }

    private StructuresHarness OwnerOf(string key, StructuresHarness upper) =>
        KeySlot.Of(Encoding.ASCII.GetBytes(key)) < SplitTests.Slot ? _redis : upper;

    private void Push(string key, int count) =>
        _redis.Do(["RPUSH", key, .. Enumerable.Range(0, count).Select(static i => $"{i}{Long}")]);

    private void Step()
    {
        var stamp = HybridTime.FromUnixMilliseconds(_redis.UnixTime);
        _redis.Machine.ConvertRows(new(new(100_000), stamp, [1], _redis.Clock), _redis.Store);
        _redis.Machine.FlushBufferedWrites(_redis.Store);
    }

    private void Prepare()
    {
        while (_redis.Machine.ConvertedPercent < 100) { Step(); }
        SplitTests.Prepare(_redis);
        _redis.Tick();
    }

    // A converted shard takes a batch that names no slots only if it needs no user.
    private StructuresHarness Split()
    {
        Prepare();
        StructuresHarness upper = SplitTests.Split(_redis);
        _redis.TellsUser = upper.TellsUser = true;
        return upper;
    }
}
