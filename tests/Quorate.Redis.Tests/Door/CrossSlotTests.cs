using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Commands across slots. The keys b, c, d and a lie in the four shards, in this order.</summary>
public sealed class CrossSlotTests
{
    private const string Crossed = "-" + CommandSlot.Crossed;
    private const string WrongType = "WRONGTYPE Operation against a key holding the wrong kind of value";

    private readonly SpreadNode _node = new(4);
    private readonly RedisKeyspace _keyspace;
    private readonly RespClient _client;

    public CrossSlotTests()
    {
        _keyspace = new(_node, new ShardListeners(), "cache", RedisKind.Machine.Id) { SplitPatience = TimeSpan.Zero };
        _client = new(_keyspace);
    }

    [Fact]
    public async Task A_transaction_answers_in_the_order_of_its_commands()
    {
        Assert.Equal(
            $"*10 +OK :2 -{WrongType} *3 $1 2 $-1 $1 2 +OK +OK +PONG +OK :0 :1",
            await Exec("MSET a 1 b 2", "INCR a", "LPUSH b x", "MGET a c b", "SELECT 3", "SET d 4", "PING", "UNWATCH",
                "PUBLISH news x", "DEL a b d"));
        Assert.Equal(":0 +OK :2", await _client.DoTogether("DBSIZE", "SELECT 0", "DBSIZE"));
    }

    [Theory]
    [InlineData("1 a", "server", "redis_version:")]
    [InlineData("2 a b", "server", "redis_version:")]
    [InlineData("1 a", "keyspace", "the script runs in one shard")]
    [InlineData("2 a b", "memory", "sees only its own keys")]
    public async Task A_script_gets_the_sections_of_INFO_that_it_can_know(string keys, string section, string text) =>
        Assert.Contains(
            text, await _client.Do($"EVAL return(redis.call('info','{section}')) {keys}"), StringComparison.Ordinal);

    [Theory]
    [InlineData("SET c 1", "SET d 1")]
    [InlineData("SET c 1", "RENAME c d")]
    public async Task A_change_of_any_watched_key_aborts_all_of_it(string first, string second)
    {
        var other = new RespClient(_keyspace);
        await other.Do("SET a 1");
        foreach (string[] change in (string[][])[["SET a 1"], ["MULTI", "SET b 1", "RENAME b {a}2", "EXEC"]])
        {
            Assert.Equal("+OK", await _client.Do("WATCH a b"));
            await other.DoTogether(change);
            Assert.Equal(("*-1", ":0"), (await Exec(first, second), await _client.Do("EXISTS c d")));
        }

        await _client.Do("WATCH a b");
        Assert.Equal("*2 +OK +OK", await Exec(first, second));
    }

    [Fact]
    public async Task Values_and_their_TTLs_are_carried_between_shards_with_different_clocks()
    {
        for (int shard = 0; shard < 4; shard++)
        {
            _node[shard].Pass((4 - shard) * 1_000_000);
            _node[shard].Started -= TimeSpan.FromSeconds((4 - shard) * 1000); // The date is the same everywhere.
        }

        await _client.DoTogether("SET a 1 PX 9000", "RPUSH c x y", "PEXPIRE c 3000");
        Assert.Equal("+OK $1 x", await _client.DoTogether("RENAME a b", "LMOVE c d LEFT LEFT"));
        Assert.Equal(":-2 :9000 :3000 :-1", await _client.DoTogether("PTTL a", "PTTL b", "PTTL c", "PTTL d"));
        _node[0].Pass(9100);
        Assert.Equal(":0", await _client.Do("EXISTS b"));
    }

    [Theory]
    [InlineData(FeatureLevel.CrossSlotEffects - 1)]
    [InlineData(FeatureLevel.CrossSlotEffects)]
    public async Task A_command_runs_again_if_a_key_changes_before_its_commit(int level)
    {
        _node.Level = level;
        await _client.Do("DEL b");
        await _client.Do("RPUSH a 1");
        var other = new RespClient(_keyspace);
        Task<string>? pushed = null;
        _node[0].BeforeProposal = _ =>
        {
            _node[0].BeforeProposal = null;
            pushed = other.Do("LPUSH a 0");
        };
        Assert.Equal("$1 0", await _client.Do("LMOVE a b LEFT LEFT"));
        Assert.Equal(
            (":2", "*1 $1 1 *1 $1 0"), (await pushed!, await _client.DoTogether("LRANGE a 0 9", "LRANGE b 0 9")));
    }

    [Theory]
    [InlineData(FeatureLevel.CrossSlotEffects - 1)]
    [InlineData(FeatureLevel.CrossSlotEffects)]
    public async Task Scripts_and_functions_use_keys_of_several_slots_with_their_users_rights(int level)
    {
        _node.Level = level;
        const string Move = "redis.call('decr',KEYS[1]);return(redis.call('incr',KEYS[2]))";
        string hash = (await _client.Do($"SCRIPT LOAD {Move}")).Split(' ')[1];
        await _client.Session.TakeAsync(Words(
            "FUNCTION", "LOAD", $"#!lua name=l\nredis.register_function('move', function(KEYS) {Move} end)"));
        Assert.Equal(
            "$1 l :1 :2 :3",
            await _client.DoTogether($"EVAL {Move} 2 a b", $"EVALSHA {hash} 2 a b", "FCALL move 2 a b"));
        await _client.DoTogether("ACL SETUSER app on >secret ~a ~b +@all -incr", "AUTH app secret");
        Assert.StartsWith("-NOPERM", await _client.Do("COPY c a"), StringComparison.Ordinal);
        Assert.Contains("can't run this command", await _client.Do($"EVAL {Move} 2 a b"), StringComparison.Ordinal);
        Assert.Contains(
            "can't access", await _client.Do("EVAL return(redis.call('get','c')) 2 a b"), StringComparison.Ordinal);
        Assert.Equal("*2 $2 -4 $1 3", await _client.Do("MGET a b"));
    }

    [Fact]
    public async Task A_transaction_finds_a_script_that_was_sent_with_EVAL()
    {
        string hash = RedisPart.HashOfScript("return(redis.call('incr',KEYS[1]))"u8);
        Assert.Equal("*2 :1 :1", await Exec("EVAL return(redis.call('incr',KEYS[1])) 1 a", $"EVALSHA {hash} 1 b"));
        Assert.Equal("*2 :2 :2", await Exec("INCR a", $"EVALSHA {hash} 2 b c"));
        Assert.Equal("*3 :1 :2 :3", await Exec("INCR d", $"EVALSHA {hash} 1 d", $"EVALSHA {hash} 1 d"));

        // A user who may not send EVAL can still call a loaded script.
        await _client.Do("SCRIPT LOAD return(redis.call('incr',KEYS[1]))");
        await _client.DoTogether("ACL SETUSER app on >secret ~* +@all -eval", "AUTH app secret");
        Assert.Equal(":3", await _client.Do($"EVALSHA {hash} 2 b c"));
        await _client.DoTogether("SCRIPT FLUSH", "ACL SETUSER app +eval");
        Assert.StartsWith("-NOSCRIPT", await _client.Do($"EVALSHA {hash} 2 b c"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_script_is_copied_once_however_often_a_transaction_calls_it()
    {
        (var scripts, var queued) = (new RecentScripts(), new CommandBatch());
        Arguments eval = Words("EVAL", new string(' ', 100_000), "0");
        scripts.Note(CommandTable.Resolve(eval)!, eval);
        Arguments call = Words("EVALSHA", RedisPart.HashOfScript(eval[1]), "0");
        for (int i = 0; i < 1000; i++) { queued.Add(call); }

        long before = GC.GetAllocatedBytesForCurrentThread();
        CommandBatch expanded = scripts.ExpandFirstCalls(queued, _client.Session.Access.Caller);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 5_000_000);
        Assert.InRange(expanded.Length - queued.Length, 99_000, 101_000);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task What_is_too_large_is_refused_and_changes_nothing()
    {
        string value = new('x', 11_000_000);
        await _client.DoTogether($"SET a {value}", $"SET c {value}");
        Assert.Equal(
            "-EXECABORT Transaction discarded because of: ERR a command across slots can write 20 MiB; split it, or "
            + "give its keys one hash tag",
            await Exec("BITOP NOT b a", "BITOP NOT d c"));
        Assert.Equal("+OK :2", await _client.DoTogether("RENAME a b", "EXISTS b c d"));
    }

    [Fact]
    public async Task During_an_upgrade_the_limits_of_the_earlier_release_apply()
    {
        _node.Level = FeatureLevel.CrossSlotEffects - 1;
        string half = new('x', 600_000);
        await _client.DoTogether($"SET a {half}", $"SET b {half}", "RPUSH c 1");
        Assert.Equal("-" + ScratchMachine.TooLarge, await _client.Do("BITOP OR d a b"));
        Assert.Equal(Crossed, await _client.Do("BLMOVE c d LEFT LEFT 0"));
        Assert.Contains(
            "limited to 4 MiB", await Exec([.. Enumerable.Range(0, 8).Select(i => $"SET k{i} {half}")]),
            StringComparison.Ordinal);
        Assert.Equal(":3 :1", await _client.DoTogether("DBSIZE", "COPY a d"));
        Assert.StartsWith(
            "*1000 :1 ", await Exec([.. Enumerable.Range(0, 1000).Select(static i => $"INCR k{i}")]),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("COPY a b")]
    [InlineData("MULTI|INCR b|GET a|EXEC")]
    public async Task Large_values_are_in_the_memory_budget_before_the_commit(string lines)
    {
        await _client.Do($"SET a {new string('x', 600_000)}");
        MemoryShare memory = _client.Session.Output.Client.Replies;
        var held = new List<long>();
        _node[0].BeforeProposal = _node[3].BeforeProposal = command =>
        {
            if (TransactionCommand.Decode(command.Span) is TransactionCommand.Decide) { held.Add(memory.Bytes); }
        };
        Assert.Contains(":1", await _client.DoTogether(lines.Split('|')), StringComparison.Ordinal);
        Assert.InRange(Assert.Single(held), 600_000, 32 << 20);
        Assert.Equal(0, memory.Bytes);
    }

    [Fact]
    public async Task Replies_that_are_too_large_together_are_refused_before_the_commit()
    {
        string value = new('x', 1_000_000);
        await _client.DoTogether($"SET a {value}", $"SET c {value}", $"SET d {value}");
        Assert.StartsWith(
            "-EXECABORT Transaction discarded because of: ERR ",
            await Exec(["INCR b", .. Enumerable.Repeat("MGET a c d", 20)]), StringComparison.Ordinal);
        Assert.Equal(":3", await _client.Do("DEL a b c d"));
    }

    [Fact]
    public async Task Slots_stay_apart_until_all_members_support_transactions()
    {
        _node.Level = FeatureLevel.Transactions - 1;
        Assert.Equal($"{Crossed} {Crossed}", await _client.DoTogether("MSETNX a 1 b 2", "WATCH a b"));
        Assert.Equal($"+OK +QUEUED {Crossed}", await _client.DoTogether("MULTI", "SET a 1", "SET b 1"));
    }

    [Fact]
    public async Task A_lost_reply_of_the_coordinator_is_recovered()
    {
        _node[3].BeforeProposal = command =>
            _node[3].LosesOutcomes = TransactionCommand.Decode(command.Span) is TransactionCommand.Decide;
        Assert.Equal("*2 :1 :1", await Exec("INCR a", "INCR b"));

        // During an upgrade the shards compute the replies, and the commit record keeps none of this size. An error
        // would be taken for a refusal.
        _node.Level = FeatureLevel.CrossSlotEffects - 1;
        await _client.Do($"SET {{a}}big {new string('x', 100_000)}");
        await _client.DoTogether("MULTI", "GET {a}big", "INCR b");
        await _client.Session.TakeAsync(RespClient.Words("EXEC"));
        Assert.True(_client.Session.IsClosing);
        Assert.Equal("$1 2", await new RespClient(_keyspace).Do("GET b"));
    }

    // The clock skips a timeout as short as that of BLPOP, so a pop that overlooks the lock returns at once.
    [Theory]
    [InlineData("GET a", "$1 5")]
    [InlineData("INCR {a}2|INCR a|INCR {a}2", ":1 :6 :2")]
    [InlineData("INCR b|INCR a|GET a|INCR c", ":1 :6 $1 6 :1")]
    [InlineData("MGET b a", "*2 $-1 $1 5")]
    [InlineData("MULTI|INCR {a}2|INCR a|EXEC", "+OK +QUEUED +QUEUED *2 :1 :6")]
    [InlineData("WATCH a|MULTI|INCR a|EXEC", "+OK +OK +QUEUED *1 :6")]
    [InlineData("BLPOP {a}list 0.01", "*2 $7 {a}list $1 x")]
    public async Task Commands_wait_for_a_prepared_transaction_on_any_member(string lines, string replies)
    {
        foreach (bool isAway in new[] { false, true })
        {
            await _client.Do("FLUSHALL");
            var node = new PartNode(_node, _keyspace) { Away = { new(isAway ? 5UL : 3UL) } };
            var client = new RespClient(new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id));
            var part = new RedisPart(SlotRange.Count - 1);
            part.Steps.Add(new PartStep.Command(0, RespClient.Words("SET a 5")));
            part.Steps.Add(new PartStep.Command(0, RespClient.Words("RPUSH {a}list x")));
            (AttemptId attempt, ShardId shard) = (new(1, 1), new(5));
            CancellationToken stop = TestContext.Current.CancellationToken;
            TransactionReply vote = await _node.SendAsync(
                shard, new TransactionCommand.Prepare(attempt, 1, default, part.Encode()), stop);
            Task<string> answered = client.DoTogether(lines.Split('|'));
            await _node.SendAsync(shard, new TransactionCommand.Settle([new(attempt, vote.PreparedIn)]), stop);
            Assert.Equal(replies, await answered);
        }
    }

    [Fact]
    public async Task The_planner_commits_commands_and_conditions_in_JSON()
    {
        await _client.DoTogether("HSET a state new", "SET c text");
        const string Condition =
            """[{"read":["HMGET","a","state","x"],"equals":["new",null]},{"read":["TYPE","c"],"equals":"string"}]""";
        const string Operations =
            """[["HSET","a","state","paid"],["SET","b",{"base64":"/w=="}],["MGET","b","{b}2"]]""";
        Assert.Equal("""[0,"OK",[{"base64":"/w=="},null]]""", await Commit(Condition, Operations));
        Assert.Equal(nameof(TransactionStatus.ConditionFailed), await Commit(Condition, Operations));
    }

    [Theory]
    [InlineData("""[["SET","a",2],["SET","b",2],["INCR","c"]]""")]
    [InlineData("""[["SET","{c}a",2],["INCR","c"],["SET","a",2],["SET","b",2]]""")]
    [InlineData("""[["SET","a",2],["EVAL","redis.call('SET',KEYS[1],2) return redis.error_reply('no')",1,"b"]]""")]
    public async Task An_error_of_a_command_aborts_the_whole_request(string operations)
    {
        await _client.Do("SET c text");
        Assert.Equal(nameof(TransactionStatus.Invalid), await Commit("[]", operations));
        Assert.Equal("[null,null,null]", await Commit("[]", """[["GET","a"],["GET","b"],["GET","{c}a"]]"""));
    }

    [Theory]
    [InlineData("""["GET","a"]""", "1", true)]
    [InlineData("""["GET","a"]""", "2", false)]
    [InlineData("""["GET","b"]""", "1.5", true)]
    [InlineData("""["STRLEN","b"]""", "3", true)]
    [InlineData("""["MGET","a","{a}2"]""", "[1,null]", true)]
    public async Task A_number_in_a_condition_stands_for_its_text(string read, string expected, bool holds)
    {
        await _client.Do("MSET a 1 b 1.5");
        Assert.Equal(
            holds ? "[]" : nameof(TransactionStatus.ConditionFailed),
            await Commit($$"""[{"read":{{read}},"equals":{{expected}}}]""", "[]"));
    }

    [Theory]
    [InlineData("[]", """[["MGET","a","b"]]""", "different hash slots")]
    [InlineData("[]", """[["BLPOP","a",0]]""", "cannot block")]
    [InlineData("[]", """[["FLUSHALL"]]""", "not about keys")]
    [InlineData("[]", """[["GET"]]""", "wrong number of arguments")]
    [InlineData("""[{"read":["INCR","a"],"equals":1}]""", "[]", "may write")]
    [InlineData("""[{"read":["GET","a"]}]""", "[]", "has the form")]
    [InlineData("""[{"read":["GET",true],"equals":1}]""", "[]", "must be a Unicode string")]
    public async Task The_planner_says_why_it_refuses_a_request(string conditions, string operations, string reason) =>
        Assert.Contains(
            reason, (await Assert.ThrowsAsync<PartRefusedException>(() => Commit(conditions, operations))).Message,
            StringComparison.Ordinal);

    [Fact]
    public async Task The_planner_requires_the_login_and_the_rights_of_a_user()
    {
        await _client.DoTogether("ACL SETUSER app on >secret ~a +@all", "CONFIG SET requirepass other");
        const string Set = """[["SET","a",1]]""";
        Assert.Equal("""["OK"]""", await Commit("[]", Set, ("app", "secret")));
        (string, (string, string)?)[] refused =
            [(Set, null), (Set, ("app", "wrong")), ("""[["GET","d"]]""", ("app", "secret"))];
        foreach ((string operations, (string, string)? login) in refused)
        {
            PartRefusedException refusal =
                await Assert.ThrowsAsync<PartRefusedException>(() => Commit("[]", operations, login));
            Assert.Equal(TransactionStatus.Denied, refusal.Status);
        }
    }

    private static Arguments Words(params string[] parts)
    {
        var words = new Arguments();
        words.Set([.. parts.Select(System.Text.Encoding.ASCII.GetBytes)]);
        return words;
    }

    private static ImmutableArray<JsonElement> Items(string json) => [.. JsonElement.Parse(json).EnumerateArray()];

    private async Task<string> Exec(params string[] lines)
    {
        await _client.DoTogether(["MULTI", .. lines]);
        return await _client.Do("EXEC");
    }

    private async Task<string> Commit(string conditions, string operations, (string, string)? login = null)
    {
        Keyspace keyspace = _node.Keyspaces.Find("cache")!;
        ReadResult read = await _node.ReadAsync(keyspace.Shard, ReadLevel.Local, TestContext.Current.CancellationToken);
        using IReadView view = read.View!;
        var planner = new RedisPartPlanner();
        var request = new PartRequest(keyspace, Items(conditions), Items(operations)) { ProtocolLogin = login };
        ImmutableArray<ShardPlan> plans = planner.Plan(view, request);
        TransactionOutcome outcome =
            await _keyspace.Driver.RunAsync(
                new(() => new(new TransactionPlan([.. plans.Select(static one => one.Part)]))));
        return outcome.Status != TransactionStatus.Done ? outcome.Status.ToString() : new JsonArray(
        [
            .. plans.Zip(outcome.Results)
                .SelectMany(one => one.First.Operations.Zip(planner.ResultsOf(one.Second.Bytes)))
                .OrderBy(static one => one.First).Select(static one => one.Second),
        ]).ToJsonString();
    }
}
