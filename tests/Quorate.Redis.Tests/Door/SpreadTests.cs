using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Connections to a keyspace whose keys are spread over several groups.</summary>
public sealed class SpreadTests
{
    private const string Crossed = "-" + CommandSlot.Crossed;

    private readonly SpreadNode _node = new(4);
    private readonly RedisKeyspace _keyspace;

    public SpreadTests() => _keyspace = new(_node, new ShardListeners(), "cache", RedisKind.Machine.Id) { SplitPatience = TimeSpan.Zero };

    // Goal: what can be parted without losing its meaning works as with one group; all else is refused, and nothing of it is done. (a: 15495, b: 3300, c: 7365, d: 11298: a group each.)
    [Fact]
    public async Task Commands_for_several_groups_work_or_are_refused_as_a_whole()
    {
        var client = new RespClient(_keyspace);
        (string Line, string Reply)[] steps =
        [
            ("MSET a 1 b 2 c 3 d 4", "+OK"),
            ("MGET a b none c d a", "*6 $1 1 $1 2 $-1 $1 3 $1 4 $1 1"),
            ("MSET a 1 b", "-ERR wrong number of arguments for 'mset' command"),
            ("EXISTS a b a none", ":3"),
            ("DBSIZE", ":4"),
            ("DEL a none b", ":2"),
            ("UNLINK a c", ":1"),
            ("KEYS *", "*1 $1 d"),
            ("RANDOMKEY", "$1 d"),
            ("MSETNX a 1 d 2", ":0"),
            ("RENAME d a", "+OK"),
            ("RENAME a d", "+OK"),
            ("RENAME d {d}2", "+OK"),
            ("SINTERSTORE a b c", ":0"),
            ("BLPOP a b 0.001", "*-1"),
            ("SWAPDB 0 1", "+OK"),
            ("DBSIZE", ":0"),
            ("SWAPDB 0 1", "+OK"),
            ("EXISTS a", ":0"),
            ("SELECT 1", "+OK"),
            ("MSET a 1 b 2", "+OK"),
            ("FLUSHDB", "+OK"),
            ("DBSIZE", ":0"),
            ("SELECT 0", "+OK"),
            ("MGET {d}2 a", "*2 $1 4 $-1"),
        ];
        foreach ((string line, string reply) in steps) { Assert.Equal((line, reply), (line, await client.Do(line))); }
    }

    [Fact]
    public async Task Documents_of_several_shards_are_read_whatever_their_size()
    {
        var client = new RespClient(_keyspace);
        string large = new('x', 500_000);
        foreach (char key in "abc") { await client.Do($"JSON.SET {key} $ [{(int)key},\"{large}\"]"); }
        Assert.Equal("*4 $2 97 $-1 $2 98 $2 99", await client.Do("JSON.MGET a none b c [0]"));
        Assert.Equal("+OK +QUEUED *1 *2 $2 99 $2 97", await client.DoTogether("MULTI", "JSON.MGET c a [0]", "EXEC"));
        Assert.Matches("^-ERR invalid JSON path", await client.Do("JSON.MGET a b ["));
        string keys = string.Join(' ', Enumerable.Range(0, 100));
        _node.Level = FeatureLevel.RedisClusterPortDrafts - 1;
        Assert.Matches(
            "^-ERR the path is too long",
            await new RespClient(_keyspace, isCluster: true).Do($"JSON.MGET {keys} {large[..60_000]}"));
    }

    // Goal: replies come in the order of the commands, whatever groups they are for, and each command sees all before it that is about its keys.
    [Fact]
    public async Task A_pipeline_is_answered_in_order()
    {
        var client = new RespClient(_keyspace);
        Assert.Equal(
            "+OK :1 :2 *2 $1 x $1 2 -ERR value is not an integer or out of range :3 $1 x :2 +PONG",
            await client.DoTogether("SET a x", "INCR b", "INCR b", "MGET a b", "INCR a", "INCR b", "GET a", "DBSIZE", "PING"));
        Assert.Equal(string.Join(' ', Enumerable.Repeat("$1 x $1 3 $-1", 100)), await client.DoTogether([.. Enumerable.Range(0, 300).Select(static i => $"GET {"abc"[i % 3]}")]));
    }

    // Goal: a cache with several groups holds what it may in all, each its part, and says so. Other settings are the first group's.
    [Fact]
    public async Task Groups_of_a_cache_share_its_limit()
    {
        var client = new RespClient(_keyspace);
        Assert.Equal("+OK", await client.Do("CONFIG SET maxmemory 80000 maxmemory-policy allkeys-random slowlog-max-len 7"));
        Assert.Equal("*2 $9 maxmemory $5 80000", await client.Do("CONFIG GET maxmemory"));
        Assert.Equal("*2 $15 slowlog-max-len $1 7", await client.Do("CONFIG GET slowlog-max-len"));
        for (int i = 0; i < 2000; i++) { Assert.Equal("+OK", await client.Do($"SET key{i} {new string('v', 100)}")); }
        long[] used = [.. await Task.WhenAll(Enumerable.Range(0, 4).Select(UsedBy))];
        Assert.All(used, static bytes => Assert.InRange(bytes, 10_000, 20_200));
        Assert.Contains($"used_memory:{used.Sum()} ", await client.Do("INFO memory"), StringComparison.Ordinal);
        Assert.Contains("maxmemory:80000 ", await client.Do("INFO memory"), StringComparison.Ordinal);
    }

    // Goal: if one group holds too much to become a cache, the others let no key go either: the client was told that nothing has happened.
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_limit_that_one_group_refuses_is_none()
    {
        var client = new RespClient(_keyspace);
        for (int i = 0; i < 11; i++) { await client.Do($"SADD {{a}}s {string.Join(' ', Enumerable.Range(10_000 * i, 10_000))}"); }
        await client.Do("MSET b 1 c 2 d 3");
        Assert.StartsWith("-ERR CONFIG SET failed", await client.Do("CONFIG SET maxmemory 1000 maxmemory-policy allkeys-random"), StringComparison.Ordinal);
        Assert.Equal("+OK +OK +OK", await client.DoTogether("SET b 1", "SET c 2", "SET d 3"));
        Assert.Equal("*3 $1 1 $1 2 $1 3", await client.Do("MGET b c d"));
    }

    // Goal: a large answer is not gathered whole before it is sent, and every part of it comes.
    [Fact]
    [Trait("Category", "Long")]
    public async Task Large_answers_of_several_groups_are_whole()
    {
        var client = new RespClient(_keyspace);
        string value = new('v', 900_000);
        string[] keys = [.. Enumerable.Range(0, 30).Select(static i => $"key{i}")];
        foreach (string key in keys) { await client.Do($"SET {key} {value}"); }
        string one = $"$900000 {value}";
        Assert.Equal(string.Join(' ', keys.Select(_ => one)), await client.DoTogether([.. keys.Select(static key => $"GET {key}")]));
        Assert.Equal($"*30 {string.Join(' ', keys.Select(_ => one))}", await client.Do($"MGET {string.Join(' ', keys)}"));
    }

    [Fact]
    public async Task A_scan_goes_through_all_groups()
    {
        var client = new RespClient(_keyspace);
        string[] keys = [.. Enumerable.Range(0, 300).Select(static i => $"key{i}").Order(StringComparer.Ordinal)];
        await client.DoTogether([.. keys.Select(static key => $"SET {key} 1")]);
        var found = new List<string>();
        string cursor = "0";
        do
        {
            string[] page = (await client.Do($"SCAN {cursor} COUNT 20")).Split(' ');
            cursor = page[2];
            found.AddRange(page.Skip(4).Where(static word => word[0] == 'k'));
        }
        while (cursor != "0");
        Assert.Equal(keys, found.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Transactions_and_scripts_keep_to_one_slot()
    {
        var client = new RespClient(_keyspace, isCluster: true);
        (string Line, string Reply)[] steps =
        [
            ("MULTI", "+OK"),
            ("SET {a}1 1", "+QUEUED"),
            ("SET b 1", Crossed),
            ("EXEC", "-EXECABORT Transaction discarded because of previous errors."),
            ("MULTI", "+OK"),
            ("DBSIZE", "-ERR 'dbsize' is about all groups of this keyspace: send it alone, not in a transaction or a script"),
            ("DISCARD", "+OK"),
            ("WATCH a b", Crossed),
            ("WATCH b", "+OK"),
            ("MULTI", "+OK"),
            ("SET a 1", "+QUEUED"),
            ("EXEC", Crossed),
            ("WATCH {a}1", "+OK"),
            ("MULTI", "+OK"),
            ("INCR {a}1", "+QUEUED"),
            ("INCR {a}2", "+QUEUED"),
            ("PING", "+QUEUED"),
            ("EXEC", "*3 :1 :1 +PONG"),
            ("WATCH {a}1", "+OK"),
            ("INCR {a}1", ":2"),
            ("MULTI", "+OK"),
            ("INCR {a}1", "+QUEUED"),
            ("EXEC", "*-1"),
            ("EVAL return(KEYS[1]) 2 a b", Crossed),
            ("MSETNX a 1 b 2", Crossed),
            ("RENAME d a", Crossed),
            ("SCRIPT LOAD return(redis.call('incr',KEYS[1]))", "$40 5b27b2bb5ca4a8ee1fb0a5a3b9f5a2c4a6a0c8b5"),
        ];
        foreach ((string line, string reply) in steps[..^1]) { Assert.Equal((line, reply), (line, await client.Do(line))); }

        // One that was loaded is known wherever its keys are.
        string hash = (await client.Do(steps[^1].Line)).Split(' ')[1];
        foreach (string key in new[] { "e", "f", "g", "h" }) { Assert.Equal(":1", await client.Do($"EVALSHA {hash} 1 {key}")); }

        // One that came by EVAL is known to the group of its keys alone.
        Assert.Equal("+OK", await client.Do("SCRIPT FLUSH"));
        Assert.Equal(":1", await client.Do("EVAL return(redis.call('incr',KEYS[1])) 1 b"));
        Assert.Equal("*1 :0", await client.Do($"SCRIPT EXISTS {hash}"));
        await client.Do(steps[^1].Line);
        Assert.Equal("*1 :1", await client.Do($"SCRIPT EXISTS {hash}"));
    }

    // Goal: the first group knows the users; the others do for a user what he may do, and nothing for who has to say first who he is.
    [Fact]
    public async Task Users_have_their_rights_in_all_groups()
    {
        var owner = new RespClient(_keyspace);
        var other = new RedisKeyspace(_node, new(), "cache", RedisKind.Machine.Id); // It learns of no change.
        var late = new RespClient(other);
        Assert.Equal("+OK", await owner.Do("MSET a 1 b 2"));
        Assert.Equal("+OK", await owner.Do("ACL SETUSER app on >secret ~a* +@all"));
        Assert.Equal("+OK", await owner.Do("CONFIG SET requirepass strong"));
        Assert.Equal("-NOAUTH Authentication required.", await late.Do("GET a"));
        Assert.Equal("+OK", await late.Do("AUTH app secret"));
        Assert.Equal("$1 1", await late.Do("GET a"));
        Assert.Equal("-NOPERM this user has no permissions to access one of the keys used as arguments", await late.Do("GET b"));
        Assert.Equal("-NOPERM this user has no permissions to access one of the keys used as arguments", await late.Do("DEL a b"));
        Assert.Equal("*2 $1 1 $1 2", await owner.Do("MGET a b"));
    }

    // Goal: a shard without a leader refuses only its own commands. One with an unknown outcome gets no reply.
    [Fact]
    public async Task A_group_that_fails_fails_alone()
    {
        var client = new RespClient(_keyspace);
        await client.Do("MSET a 1 b 2");
        _node[3].Outcome = RequestOutcome.NoLeader; // a's.
        Assert.Equal("+OK", await client.Do("CONFIG SET slowlog-max-len 7")); // The first group's alone.
        _node[3].Outcome = RequestOutcome.Done;
        _node[0].Outcome = RequestOutcome.NoLeader; // b's.
        Assert.Equal("+OK -NOREPLICAS Not enough good replicas to write. -NOREPLICAS Not enough good replicas to write. $1 5", await client.DoTogether("SET a 5", "SET b 5", "INCR b", "GET a"));
        Assert.Equal("-NOREPLICAS Not enough good replicas to write.", await client.Do("MGET a b"));
        _node[0].Outcome = RequestOutcome.Unknown;
        await client.Session.TakeAsync(RespClient.Words("SET a 6"));
        await client.Session.TakeAsync(RespClient.Words("SET b 6"));
        await client.Session.FinishAsync();
        Assert.True(client.Session.IsClosing);
        Assert.Equal("+OK\r\n".Length, client.Session.Output.Waiting);
    }

    // Goal: a group to which nothing was written yet refuses keys of others too. (Its state does not say which it has.)
    [Fact]
    public async Task A_wrong_idea_of_the_map_shows_nothing_that_is_not_so()
    {
        Assert.Equal("+OK", await new RespClient(_keyspace).Do("SET a 1"));
        _node.TakesGroupsForEachOther = true;
        Assert.Equal("-TRYAGAIN another group has the slot of these keys; nothing was done", await new RespClient(_keyspace).Do("GET a"));
    }

    private async Task<long> UsedBy(int group)
    {
        using IReadView view = (await _node[group].ReadAsync(FakeNode.Shard, ReadLevel.Local, TestContext.Current.CancellationToken)).View!;
        return MemoryLimit.Read(view)!.Used;
    }

    // Goal: who has asked for the map is sent to the master; others are served.
    [Fact]
    public async Task A_client_that_knows_the_map_is_redirected_to_the_master()
    {
        var client = new RespClient(_keyspace, isCluster: true);
        var place = new ByteWriter();
        foreach ((ulong node, int port) in new[] { (_node.Node.Value, 7000), (0xB2UL, 7001) })
        {
            place.Clear();
            ServingNodes.Write(place, new(node), "10.0.0.1", port);
            await _node.ProposeAsync(new(2), place.ToArray(), TestContext.Current.CancellationToken);
        }

        _node[2].OtherLeader = _node[3].OtherLeader = new(0xB2);
        _node[0].Facts = [new(_node.Node, false, true, true, false), new(new(0xB2), false, true, true, true)];
        Assert.Equal("+OK", await client.Do("SET a 1"));
        string slots = await client.Do("CLUSTER SLOTS");
        Assert.StartsWith("*4 *3 :0 :4095 *4 $8 10.0.0.1 :7000", slots, StringComparison.Ordinal);
        Assert.Contains("*3 :12288 :16383 *4 $8 10.0.0.1 :7001", slots, StringComparison.Ordinal);
        Assert.Equal("-MOVED 15495 10.0.0.1:7001 +OK", await client.DoTogether("SET a 2", "SET b 2"));
        Assert.Equal("*2 $1 1 $1 2", await client.Do("MGET a b"));
        Assert.Matches(
            "00b2[0-9a-f]* 10.0.0.1:7001@17001 master - 0 0 1 connected 8192-12287 12288-16383",
            await client.Do("CLUSTER NODES"));

        // A cluster client asks each master for its keys. The key b is in the first shard, and a in the last.
        Assert.Equal(":1 *1 $1 b", await client.DoTogether("DBSIZE", "KEYS *"));
        Assert.Matches("db0:keys=1,", await client.Do("INFO keyspace"));
        Assert.Equal(":2", await new RespClient(_keyspace).Do("DBSIZE"));
        Assert.Equal("*2 $1 0 *1 $1 b", await client.Do("SCAN 0"));
    }

    [Fact]
    public async Task A_page_of_SCAN_continues_in_the_next_shards_until_it_is_full()
    {
        var client = new RespClient(_keyspace);
        await client.Do("MSET a 1 b 2 c 3");
        Assert.Equal("*2 $1 0 *3 $1 b $1 c $1 a", await client.Do("SCAN 0"));
        Assert.Equal("*2 $1 0 *1 $1 a", await client.Do("SCAN 0 MATCH a COUNT 100"));
        Assert.Equal($"*2 $16 {CommandSlot.CursorAt(8192)} *2 $1 b $1 c", await client.Do("SCAN 0 COUNT 2"));
        Assert.Equal("*2 $1 0 *3 $1 b $1 c $1 a :1", await client.DoTogether("SCAN 0", "DEL a"));

        // A shard that fails ends the page, and the client gets its error with the next one.
        _node[2].Outcome = RequestOutcome.NoLeader;
        Assert.Equal($"*2 $16 {CommandSlot.CursorAt(8192)} *2 $1 b $1 c", await client.Do("SCAN 0"));
        Assert.StartsWith("-", await client.Do($"SCAN {CommandSlot.CursorAt(8192)}"), StringComparison.Ordinal);
    }
}
