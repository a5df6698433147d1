using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Connections to a node that lacks some groups of their keyspace: other members do what is asked of these.</summary>
public sealed class AwayGroupTests
{
    private readonly SpreadNode _all = new(4); // a: the last group, b: the first, c: the second, d: the third.
    private readonly RedisKeyspace _other;
    private readonly PartNode _node;
    private readonly RedisKeyspace _keyspace;

    public AwayGroupTests()
    {
        _other = new(_all, new ShardListeners(), "cache", RedisKind.Machine.Id);
        _node = new(_all, _other) { Away = { new(3), new(5) } };
        _keyspace = new(_node, new ShardListeners(), "cache", RedisKind.Machine.Id);
    }

    // Goal: whoever holds the keys, clients are answered the same. Method: the same commands with groups here and elsewhere.
    [Fact]
    public async Task Answers_are_those_of_a_node_that_has_all_groups()
    {
        string[][] lines =
        [
            ["MSET a 1 b 2 c 3 d 4"], ["GET a"], ["MGET a b c d none"], ["INCR a"], ["SET a x", "GET a", "INCR b", "INCR a", "APPEND a y", "GET a"], ["EXISTS a b c", "DEL c", "DBSIZE"],
            ["RPUSH {a}l 1 2 3", "LRANGE {a}l 0 -1", "BLPOP {a}l 0", "BLPOP {a}none 0.01"], ["RENAME a {a}2"], ["RENAME a b"], ["SET c 1 PX 100000", "PTTL none", "PERSIST c"],
            ["MULTI", "SET a 5", "INCR a", "EXEC"], ["EVAL return(redis.call('get',KEYS[1])) 1 a"], ["SELECT 1", "SET a 7", "GET a", "SELECT 0", "GET a"],
            ["XADD {a}s 1-1 f v", "XREAD STREAMS {a}s 0", "XREAD BLOCK 10 STREAMS {a}s $"], ["HSET {c}h f v", "HGETALL {c}h", "GET {c}h"], ["WATCH a", "UNWATCH"], ["INFO keyspace"],
        ];
        var there = new RespClient(new RedisKeyspace(new SpreadNode(4), new ShardListeners(), "cache", RedisKind.Machine.Id));
        var here = new RespClient(_keyspace);
        foreach (string[] line in lines) { Assert.Equal((line[0], await there.DoTogether(line)), (line[0], await here.DoTogether(line))); }
        Assert.Equal<ulong>([3, 5], _node.Asked.Select(static question => question.Shard.Value).Distinct().Order());
    }

    // Goal: what only reads costs no entry of the log there, and may be asked again if nobody answers; a write may not.
    [Fact]
    public async Task Reads_are_answered_from_views()
    {
        var client = new RespClient(_keyspace);
        await client.Do("SET a 1");
        int proposals = _all[3].Proposals;
        _node.Asked.Clear();
        Assert.Equal("$1 1 :1 $1 1", await client.DoTogether("GET a", "EXISTS a", "GET a"));
        Assert.True(Assert.Single(_node.Asked).IsRetryable);
        Assert.Equal(proposals, _all[3].Proposals);
        Assert.Equal(":2", await client.Do("INCR a"));
        Assert.False(_node.Asked[^1].IsRetryable);

        // More than is sent at once.
        string value = new('v', 3_000_000);
        await client.Do($"SET {{a}}1 {value}");
        await client.Do($"SET {{a}}2 {value}");
        Assert.Equal($"$3000000 {value} $3000000 {value} $3000000 {value} $1 2", await client.DoTogether("GET {a}1", "GET {a}2", "GET {a}1", "GET a"));
    }

    [Fact]
    public async Task A_watched_key_that_others_change_ends_the_transaction()
    {
        (RespClient here, RespClient there) = (new(_keyspace), new(_other));
        await here.Do("SET a 1");
        Assert.Equal("+OK", await here.Do("WATCH a"));
        Assert.Equal(":2", await there.Do("INCR a"));
        Assert.Equal("+OK +QUEUED *-1", await here.DoTogether("MULTI", "INCR a", "EXEC"));
        Assert.Equal("+OK +OK +QUEUED *1 :3", await here.DoTogether("WATCH a", "MULTI", "INCR a", "EXEC"));
    }

    // Goal: while members are upgraded, keys are watched at those of the release before too, and by them. Method: its question ends with its words, and it reads no further.
    [Fact]
    public async Task Members_of_the_release_before_are_understood()
    {
        await new RespClient(_keyspace).DoTogether("SET a 1", "WATCH a");
        ReadOnlyMemory<byte> asked = _node.Asked[^1].Body;
        int length = LengthOfWords(asked, out Arguments words);
        Assert.Equal((2, "a"), (words.Count, System.Text.Encoding.ASCII.GetString(words[1])));
        ProposeResult now = await _other.AnswerAsync(new(5), asked, TestContext.Current.CancellationToken);
        ProposeResult before = await _other.AnswerAsync(new(5), asked[..length], TestContext.Current.CancellationToken);
        Assert.Equal((RequestOutcome.Done, 2), (before.Outcome, before.Reply.Length)); // One key, changed by an entry.
        Assert.Equal(now.Reply.ToArray(), before.Reply.ToArray());
    }

    // Question u8 | database u8 | words.
    private static int LengthOfWords(ReadOnlyMemory<byte> question, out Arguments words)
    {
        var reader = new ByteReader(question.Span);
        reader.Raw(2);
        words = new Arguments();
        Assert.True(words.TryRead(question, ref reader));
        return reader.Offset;
    }

    // Goal: who waits for a key stands in the queue of the node that has it, and gets what comes there.
    [Fact]
    public async Task Whoever_waits_for_a_key_is_served()
    {
        (RespClient here, RespClient there) = (new(_keyspace), new(_other));
        Task<string> popped = here.Do("BLPOP a 0");
        await Eventually.TrueAsync(() => _other.Blocked.HasAny);
        Assert.False(_keyspace.Blocked.HasAny);
        Assert.Equal(":1", await there.Do("RPUSH a x"));
        _other.Changed(0, "a"u8, EventKind.List, "rpush"u8); // As the machine tells its node.
        Assert.Equal("*2 $1 a $1 x", await popped);

        Task<string> read = here.Do("XREAD BLOCK 0 STREAMS {a}s $");
        await Eventually.TrueAsync(() => _other.Blocked.HasAny);
        await there.Do("XADD {a}s 5-1 f v");
        _other.Changed(0, "{a}s"u8, EventKind.Stream, "xadd"u8);
        Assert.Equal("*1 *2 $4 {a}s *1 *2 $3 5-1 *2 $1 f $1 v", await read);
        Assert.False(_other.Blocked.HasAny);
    }

    // Goal: who wants what comes from now on is refused while nobody can tell what there is. Else each look would begin with what has come by then, and he would wait for ever.
    [Fact]
    public async Task Nobody_waits_for_entries_behind_one_that_is_not_known()
    {
        var client = new RespClient(_keyspace);
        await client.Do("XADD {a}s 1-1 f v");
        _all[3].LinearizableOutcome = RequestOutcome.NoLeader;
        _all[3].BeforeRead = () => _all[3].LinearizableOutcome = RequestOutcome.Done; // From the second read on.
        Assert.StartsWith("-NOREPLICAS ", await client.Do("XREAD BLOCK 0 STREAMS {a}s $").WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    // Goal: who waits for a moment alone does not wait for ever if that is over before another member lets him wait.
    [Fact]
    public async Task A_time_that_is_over_is_not_for_ever()
    {
        _all[3].BeforeRead = () => _all.Clock.Pass(TimeSpan.FromMilliseconds(20));
        Assert.Equal("*-1", await new RespClient(_keyspace).Do("XREAD BLOCK 1 STREAMS {a}s $").WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken));
    }

    // Goal: who waits for a key, or keeps it, when its group leaves this node, is not left waiting.
    [Fact]
    public async Task A_group_leaves_while_a_client_waits()
    {
        (RespClient here, RespClient there) = (new(_keyspace), new(_other));
        Task<string> popped = here.Do("BLPOP d 0"); // Its group is here.
        await Eventually.TrueAsync(() => _keyspace.Blocked.HasAny);
        _keyspace.LookForLeft();
        _node.Away.Add(new(4));
        _keyspace.LookForLeft();
        await Eventually.TrueAsync(() => _other.Blocked.HasAny);
        await there.Do("RPUSH d x");
        _other.Changed(0, "d"u8, EventKind.List, "rpush"u8);
        Assert.Equal("*2 $1 d $1 x", await popped);
    }

    // Goal: whose connection goes on at another member waits there for what is left of his time, however often that happens.
    [Theory]
    [InlineData("BLPOP d 1000", "^\\*3 \\$5 BLPOP \\$1 d \\$\\d \\d{1,3}(\\.\\d+)? $")]
    [InlineData("XREAD BLOCK 1000000 STREAMS d 0", "^\\*6 \\$5 XREAD \\$5 BLOCK \\$\\d \\d{1,6} \\$7 STREAMS \\$1 d \\$1 0 $")]
    [InlineData("BLPOP d 0", "^\\*3 \\$5 BLPOP \\$1 d \\$1 0 $")]
    public async Task Who_waits_takes_the_rest_of_his_time_along(string command, string sentOn)
    {
        var client = new RespClient(_keyspace);
        Task waiting = client.Session.TakeAsync(RespClient.Words(command)).AsTask();
        await Eventually.TrueAsync(() => _keyspace.Blocked.HasAny);
        _all.Clock.Pass(TimeSpan.FromMilliseconds(20));
        _node.SendsClientsOn = true;
        _node.Away.Add(new(2));
        _keyspace.LookForLeft();
        await waiting.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        string told = Encoding.Latin1.GetString(client.Session.TellNext([])!.WrittenMemory.Span);
        Assert.Matches(sentOn, told[told.IndexOf('*', StringComparison.Ordinal)..].Replace("\r\n", " ", StringComparison.Ordinal));
    }

    // Goal: where he waits at another member, that one sends him on, and does not let him wait where nobody hears of the key any more.
    [Fact]
    public async Task A_group_leaves_the_member_where_others_let_their_clients_wait()
    {
        var holder = new PartNode(_all, _other) { HasOthersDo = true };
        var held = new RedisKeyspace(holder, new ShardListeners(), "cache", RedisKind.Machine.Id);
        var asking = new PartNode(_all, held) { Away = { new(5) } };
        Task<string> popped = new RespClient(new RedisKeyspace(asking, new ShardListeners(), "cache", RedisKind.Machine.Id)).Do("BLPOP a 0");
        await Eventually.TrueAsync(() => held.Blocked.HasAny);
        held.LookForLeft();
        holder.Away.Add(new(5));
        held.LookForLeft();
        Assert.StartsWith("-LOADING ", await popped.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken), StringComparison.Ordinal); // There is no third member to ask.
    }

    // Goal: a client's own cache keeps nothing of which this node would not hear that it has changed.
    [Fact]
    public async Task Keys_of_other_members_are_not_kept_in_a_clients_cache()
    {
        var client = new RespClient(_keyspace);
        await client.Do("MSET a 1 b 2");
        client.Session.Protocol = 3;
        Assert.Equal("+OK", await client.Do("CLIENT TRACKING ON"));
        Assert.Equal("$1 1 >2 $10 invalidate *1 $1 a", await client.Do("GET a"));
        Assert.Equal("$1 2", await client.Do("GET b"));
        Assert.Equal("+OK +OK", await client.DoTogether("CLIENT TRACKING OFF", "CLIENT TRACKING ON BCAST"));
        Assert.Equal("$1 1 $1 2 >2 $10 invalidate *1 $1 a", await client.DoTogether("GET a", "GET b"));
    }

    [Fact]
    public async Task Whoever_waits_for_a_key_hears_that_the_keyspace_is_deleted()
    {
        Task<string> popped = new RespClient(_keyspace).Do("BLPOP d 0");
        await Eventually.TrueAsync(() => _keyspace.Blocked.HasAny);
        _all.Delete();
        _keyspace.LookForLeft();
        Assert.StartsWith(
            "-ERR the keyspace 'cache' does not exist",
            await popped.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken),
            StringComparison.Ordinal);
    }

    // Goal: a user's rights go with what he asks, to whichever member.
    [Fact]
    public async Task Rights_count_wherever_a_group_is()
    {
        (RespClient owner, RespClient late) = (new(_keyspace), new(_keyspace));
        await owner.Do("MSET a 1 {a}2 2");
        await owner.Do("ACL SETUSER app on >secret ~a +@all");
        Assert.Equal("+OK", await late.Do("AUTH app secret"));
        Assert.Equal("$1 1", await late.Do("GET a"));
        Assert.Equal("-NOPERM this user has no permissions to access one of the keys used as arguments", await late.Do("GET {a}2"));
        Assert.Equal("-NOPERM this user has no permissions to access one of the keys used as arguments", await late.Do("BLPOP {a}2 0"));
    }

    // The members share their machines but hear of no change, like a member whose replica of the first shard lags.
    [Theory]
    [InlineData("ACL SETUSER app resetkeys", "-NOPERM", "GET a")]
    [InlineData("ACL SETUSER app resetkeys", "-NOPERM", "SET a 2")]
    [InlineData("ACL SETUSER app resetkeys", "-NOPERM", "SET c 2")]
    [InlineData("ACL SETUSER app resetkeys", "-NOPERM", "MSET a 2 c 2")]
    [InlineData("ACL DELUSER app", "-NOAUTH", "SET a 2")]
    public async Task A_revocation_applies_at_a_member_that_has_not_heard_of_it(
        string change, string error, string line)
    {
        (RespClient owner, RespClient app) = (new(_other), new(_keyspace));
        await owner.DoTogether("MSET a 1 c 1", "ACL SETUSER app on >secret ~* +@all");
        Assert.Equal("+OK $1 1", await app.DoTogether("AUTH app secret", "GET a"));
        await owner.Do(change);
        Assert.StartsWith(error, await app.Do(line), StringComparison.Ordinal);
        Assert.Equal("*2 $1 1 $1 1", await owner.Do("MGET a c"));
    }

    [Fact]
    public async Task A_client_that_waits_at_another_member_pops_nothing_after_a_revocation()
    {
        (RespClient owner, RespClient app) = (new(_other), new(_keyspace));
        await owner.DoTogether("DEL a", "ACL SETUSER app on >secret ~* +@all");
        Assert.Equal("+OK", await app.Do("AUTH app secret"));
        Task<string> popped = app.Do("BLPOP a 0");
        await Eventually.TrueAsync(() => _other.Blocked.HasAny);
        await owner.Do("ACL SETUSER app resetkeys");
        Assert.Equal(":1", await owner.Do("RPUSH a x"));
        _other.Changed(0, "a"u8, EventKind.List, "rpush"u8);
        Assert.StartsWith("-NOPERM", await popped, StringComparison.Ordinal);
        Assert.Equal(":1", await owner.Do("LLEN a"));
    }

    [Fact]
    public async Task Clients_of_a_cluster_are_told_how_many_keys_a_slot_has()
    {
        var client = new RespClient(_keyspace, isCluster: true);
        await client.Do("SET a 1");
        Assert.Equal(":1 *1 $1 a", await client.DoTogether("CLUSTER COUNTKEYSINSLOT 15495", "CLUSTER GETKEYSINSLOT 15495 10"));
    }
}
