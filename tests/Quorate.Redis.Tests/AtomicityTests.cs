using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Whatever reaches one of Quorate's own limits has no effect, on every replica.</summary>
public sealed class AtomicityTests
{
    private const string Aborted = "-EXECABORT Transaction discarded because of: ";
    private const string TooLarge = "-ERR the reply is too large: ask for a part of it; nothing of it has happened";
    private const string TooLargeToUndo =
        "-ERR the changes are too large to be undone: send them in smaller parts; nothing of it has happened";

    // Nine of these are more than one reply may hold.
    private static readonly string Large = new('x', 15 * 1024 * 1024);

    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData("SETBIT bits 200000000 1", FeatureLevel.AtomicRedis)]
    [InlineData("BITFIELD bits SET u8 200000000 1", FeatureLevel.AtomicRedis)]
    [InlineData("SETRANGE text 20000000 x", FeatureLevel.AtomicRedis)]
    [InlineData("SRANDMEMBER set -2000000")]
    [InlineData("EVAL while(1)do(type)(0)end 0")]
    [InlineData("EVAL return(string.rep('x',2^30)) 0")]
    [InlineData("EVAL redis.pcall('setbit','bits',200000000,1) 0", FeatureLevel.AtomicRedis)]
    [InlineData("EVAL redis.call('setbit','bits',200000000,1)redis.pcall('get','bits') 0")]
    [Trait("Category", "Long")]
    public void A_transaction_that_reaches_a_limit_leaves_nothing_behind(
        string command, int level = FeatureLevel.Newest)
    {
        _redis.Level = level;
        _redis.Apply(ChangeJournal.Command(isTold: true));
        _redis.Do("MSET from 10 to 0");
        _redis.Do(["RPUSH", "list", .. Enumerable.Range(0, 500).Select(static i => $"element{i}")]);
        string before = StateOf(_redis);
        _redis.Heard.Lines.Clear();

        string reply = _redis.Transaction(
            "DECRBY from 10", "LTRIM list 100 200", "DEL list", "SET ends 1 PX 5", "PUBLISH news hello", "SWAPDB 0 1",
            "CONFIG SET maxmemory 1gb", "ACL SETUSER other on", "EVAL redis.call('set','script',1) 0", "SELECT 1",
            "FLUSHALL", command, "INCRBY to 10");

        Assert.StartsWith(Aborted, reply, StringComparison.Ordinal);
        Assert.Equal(0, _redis.Database);
        Assert.Empty(_redis.Heard.Lines);
        Assert.Equal(before, StateOf(_redis));
        Assert.Equal("*2 $2 10 $1 0", _redis.Do("MGET from to"));
        Assert.Equal(":3", _redis.Do("DBSIZE"));
    }

    // The first deletions use up what the undo log copies, so it defers all later ones.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Slow")]
    public void Deferred_deletions_are_invisible_and_can_be_undone(int seed)
    {
        StructuresHarness singly = new();
        var random = new Random(seed);
        string[] forms =
        [
            "DEL s#", "SET s# v#", "GET s#", "LTRIM l # -#", "LPUSH l #", "RPUSH l #", "LRANGE l 0 -1", "RPOP l 3",
            "ZADD z # m#", "ZREM z m#", "ZREMRANGEBYRANK z # #", "ZREVRANGE z 0 -1", "HDEL h f#", "HSET h f# #",
            "HGET h f#", "XTRIM x MAXLEN 2##", "XREVRANGE x + - COUNT 400", "DBSIZE",
        ];
        string[] commands =
        [
            "DEL big0 big1 big2 big3",
            .. Enumerable.Range(0, 200).Select(_ => string.Concat(
                forms[random.Next(forms.Length)].Select(c => c == '#' ? (char)('1' + random.Next(9)) : c))),
        ];
        foreach (StructuresHarness redis in (StructuresHarness[])[_redis, singly])
        {
            for (int i = 0; i < 4; i++) { SetWhole(redis, $"big{i}", Large[..3_000_000]); }
            for (int i = 1; i <= 400; i++)
            {
                redis.Transaction(
                    $"SET s{i} v", $"RPUSH l {i}", $"ZADD z {i} m{i}", $"HSET h f{i} v", $"XADD x {i}-1 f v");
            }
        }

        string before = StateOf(_redis);
        string aborted = _redis.Transaction([.. commands, "SETBIT b 200000000 1", "GET b"]);
        Assert.StartsWith(Aborted, aborted, StringComparison.Ordinal);
        Assert.Equal(before, StateOf(_redis));

        string replies = string.Join(' ', commands.Select(command => singly.Do(command)));
        Assert.Equal($"*{commands.Length} {replies}", _redis.Transaction(commands));
        Assert.All(
            (string[])["LRANGE l 0 -1", "ZRANGE z 0 -1", "HLEN h", "XRANGE x - +", "MGET s1 s2 s3 s4 big3", "DBSIZE"],
            read => Assert.Equal(singly.Do(read), _redis.Do(read)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void A_transaction_deletes_more_than_it_may_hold_in_memory()
    {
        string[] keys = [.. Enumerable.Range(0, 10).Select(static i => $"k{i}")];
        foreach (string key in keys) { SetWhole(_redis, key, Large); }
        Assert.Equal("*2 :10 :0", _redis.Transaction($"DEL {string.Join(' ', keys)}", "EXISTS k9"));
        Assert.Equal(":0", _redis.Do("DBSIZE"));
    }

    [Fact]
    public void Line_breaks_that_are_trimmed_from_errors_count_against_the_limit_of_a_reply()
    {
        const string Script =
            "local e = {err = 'x' .. string.rep('\\n', 1e6)} local t = {} for i = 1, 1e5 do t[i] = e end return t";
        _redis.Level = FeatureLevel.AtomicRedis;
        Assert.Equal(TooLarge, _redis.Do("EVAL", Script, "0"));
    }

    [Theory]
    [InlineData("LPUSH a x", "-WRONGTYPE")]
    [InlineData("SETBIT bits 5000000000 1", "-ERR bit offset")]
    [InlineData("SETRANGE text 600000000 x", "-ERR string exceeds")]
    [InlineData("EVAL error('mine') 0", "-ERR")]
    public void An_error_that_redis_has_too_does_not_undo_a_transaction(string command, string error)
    {
        string reply = _redis.Transaction("INCR a", command, "INCR a");
        Assert.StartsWith($"*3 :1 {error}", reply, StringComparison.Ordinal);
        Assert.EndsWith(" :2", reply, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(FeatureLevel.AtomicRedis, Aborted, "*2 $2 10 $1 0")]
    [InlineData(FeatureLevel.Splits, "*42 :0", "*2 $1 0 $1 0")]
    [Trait("Category", "Long")]
    public void A_transaction_that_costs_too_much_is_undone_unless_its_entry_is_older(
        int level, string reply, string accounts)
    {
        _redis.Level = level;
        _redis.Do("MSET from 10 to 0");
        _redis.Do("SET", "large", Large);
        string[] commands = ["DECRBY from 10", .. Enumerable.Repeat("GETRANGE large 0 0", 40), "INCRBY to 10"];
        Assert.StartsWith(reply, _redis.Transaction(commands), StringComparison.Ordinal);
        Assert.Equal(accounts, _redis.Do("MGET from to"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void A_list_that_does_not_fit_into_the_reply_stays_on_every_replica(bool isAwaited)
    {
        for (int i = 0; i < 9; i++) { _redis.Do("RPUSH", "list", Large); }
        _redis.Do("CONFIG SET command-memory-limit 1gb");
        _redis.IsAwaited = isAwaited;
        Assert.StartsWith(Aborted, _redis.Transaction("LRANGE list 0 -1", "DEL list"), StringComparison.Ordinal);
        string[] pops = [.. Enumerable.Repeat("LPOP list", 9)];
        Assert.StartsWith(Aborted, _redis.Transaction(pops), StringComparison.Ordinal);
        Assert.Equal(TooLarge, _redis.Do("LPOP list 9"));
        Assert.Equal(TooLarge, _redis.Do("BLMPOP 0 1 list RIGHT COUNT 9"));
        Assert.Equal(TooLarge, _redis.Do("EVAL", "redis.pcall('lrange','list',0,-1) redis.call('del','list')", "0"));
        Assert.Equal(":9", _redis.Do("LLEN list"));
    }

    [Theory]
    [InlineData("SADD key", "SPOP key 9", "SCARD key", ":9")]
    [InlineData("ZADD key 1", "ZPOPMIN key 9", "ZCARD key", ":9", TooLargeToUndo)] // Members are part of row keys.
    [InlineData("XADD key * field", "XREADGROUP GROUP g c STREAMS key >", "XPENDING key g", "*4 :0 $-1 $-1 *-1")]
    [Trait("Category", "Long")]
    public void A_command_does_not_take_what_it_cannot_return(
        string add, string take, string count, string expected, string error = TooLarge)
    {
        for (int i = 0; i < 9; i++) { _redis.Do([.. add.Split(' '), $"{i}{Large}"]); }
        _redis.Do("XGROUP CREATE key g 0"); // Refused unless the key is a stream.
        _redis.Heard.Lines.Clear();
        Assert.StartsWith("-ERR the command needs more than", _redis.Do(take), StringComparison.Ordinal);
        _redis.Level = FeatureLevel.AtomicRedis;
        Assert.Equal(error, _redis.Do(take));
        Assert.Equal(expected, _redis.Do(count));
        Assert.Empty(_redis.Heard.Lines);
    }

    [Theory]
    [InlineData("local s = string.rep('x', 2^24) return {s, s, s, s, s, s, s, s, s}", true)]
    [InlineData("local s = string.rep('x', 2^24) return {s, s, s, s, s, s, s, s, s}", false)]
    [InlineData("local t = {} t[1] = t t[2] = t return t", false)]
    [InlineData("local s = string.rep('x', 2^23) pcall(redis.call, 'mset', 'b', s, 'c', s)", true)]
    [InlineData("coroutine.resume(coroutine.create(function() redis.call('srandmember', 's', -2e6) end))", true)]
    [Trait("Category", "Slow")]
    public void A_script_cannot_go_on_or_return_past_a_limit(string script, bool isAwaited)
    {
        _redis.Do("SET a 1");
        _redis.IsAwaited = isAwaited;
        string reply = _redis.Do("EVAL", $"redis.call('del', 'a') {script}", "0");
        Assert.EndsWith("; nothing of it has happened", reply, StringComparison.Ordinal);
        Assert.Equal("$1 1", _redis.Do("GET a"));
    }

    [Theory]
    [InlineData(FeatureLevel.AtomicRedis, 3)]
    [InlineData(FeatureLevel.BoundedRedis, 1)]
    [Trait("Category", "Slow")]
    public void A_pipeline_is_split_before_its_replies_reach_the_limit(int level, int done)
    {
        _redis.Level = level;
        var batch = new CommandBatch();
        for (int i = 0; i < 9; i++)
        {
            _redis.Do("RPUSH", "list", Large);
            var pop = new Arguments();
            pop.Set([[.. "LPOP"u8], [.. "list"u8]]);
            batch.Add(pop);
        }

        byte[] reply = _redis.Apply(batch);
        Assert.Equal(CommandBatch.Part, reply[0]);
        Assert.Equal(done, BinaryPrimitives.ReadInt32LittleEndian(reply.AsSpan(^4)));
        Assert.Equal($":{9 - done}", _redis.Do("LLEN list"));
    }

    [Fact]
    public void A_keyspace_that_fills_up_runs_a_transaction_or_script_entirely_or_not_at_all()
    {
        const string Script = "redis.call('setrange', 'large', 15000, 'x') return redis.call('incr', 'count')";
        _redis.Do("CONFIG SET maxmemory 10000");
        Assert.Equal("*2 :15001 :1", _redis.Transaction("SETRANGE large 15000 x", "INCR count"));
        Assert.StartsWith(Aborted + "OOM", _redis.Transaction("DEL count", "SET other 1"), StringComparison.Ordinal);
        Assert.StartsWith("-OOM", _redis.Do("EVAL", Script, "0"), StringComparison.Ordinal);
        Assert.Equal("*1 :1", _redis.Transaction("DEL large"));
        Assert.Equal(":2", _redis.Do("EVAL", Script, "0"));
    }

    [Fact]
    public void A_cache_evicts_after_a_transaction_and_not_within_it()
    {
        _redis.Do("CONFIG SET maxmemory 10000 maxmemory-policy allkeys-random");
        string[] writes = [.. Enumerable.Range(0, 50).Select(static i => $"SETRANGE k{i} 1000 x")];
        Assert.EndsWith(" :50", _redis.Transaction([.. writes, "DBSIZE"]), StringComparison.Ordinal);
        Assert.False(MemoryLimit.Read(_redis.Store)!.IsExceeded);
    }

    // Stores a string in one row, so that the undo log has to copy or defer it.
    private static void SetWhole(StructuresHarness redis, string key, string value)
    {
        redis.Level = FeatureLevel.ChunkedStrings - 1;
        redis.Do("SET", key, value);
        redis.Level = FeatureLevel.Newest;
    }

    private static string StateOf(StructuresHarness redis)
    {
        var text = new StringBuilder();
        foreach ((byte[] key, byte[] value) in redis.Store.Records)
        {
            text.Append(Convert.ToHexString(key)).Append('=').AppendLine(Convert.ToHexString(SHA256.HashData(value)));
        }

        return text.ToString();
    }
}
