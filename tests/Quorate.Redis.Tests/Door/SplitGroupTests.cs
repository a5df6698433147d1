using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Connections to a keyspace of which a group was split, at a node that has not heard of it.</summary>
public sealed class SplitGroupTests
{
    // Goal: whatever a client asks first, he is answered as if nothing had been split, also if his node lacks the new group. Method: a new door for each line, which knows the old map alone. (b: the
    // old group, c: the new one, d and a: others.)
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Clients_hear_nothing_of_a_split(bool isAway)
    {
        string[][] lines =
        [
            ["MSET a 1 b 2 c 3 d 4"], ["GET c"], ["MGET a b c d none"], ["SET c 5"], ["DBSIZE"], ["INCR c", "INCR b", "GET c", "INCR a", "GET b"], ["SCAN 0 COUNT 1000"], ["EXISTS c b"],
            ["WATCH c", "MULTI", "INCR c", "EXEC"], ["MULTI", "GET c", "EXEC"], ["EVAL return(redis.call('get',KEYS[1])) 1 c"], ["RPUSH {c}l 1 2 3"], ["BLPOP {c}l 0", "LLEN {c}l"],
            ["BLPOP {c}none 0.01"], ["XADD {c}s 1-1 f v"], ["XREAD BLOCK 10 STREAMS {c}s $"], ["XREAD BLOCK 10 STREAMS {c}s 0"], ["SCRIPT LOAD return(1)"], ["DEL a b c d"],
        ];
        var all = new SpreadNode(4) { IsSplitting = true };
        var node = new PartNode(all, new RedisKeyspace(all, new ShardListeners(), "cache", RedisKind.Machine.Id));
        if (isAway) { node.Away.Add(new(3)); }
        var whole = new RespClient(new RedisKeyspace(new SpreadNode(4), new ShardListeners(), "cache", RedisKind.Machine.Id));
        foreach (string[] line in lines)
        {
            var client = new RespClient(new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id));
            Assert.Equal((line[0], await whole.DoTogether(line)), (line[0], await client.DoTogether(line)));
        }

        Assert.Equal(isAway, node.Asked.Count > 0);
    }

    // Goal: clients keep what they have in caches of their own while a group is being split, however long that takes.
    [Fact]
    public async Task A_split_empties_no_caches_while_it_goes_on()
    {
        var all = new SpreadNode(4) { IsSplitting = true };
        var node = new PartNode(all, new RedisKeyspace(all, new ShardListeners(), "cache", RedisKind.Machine.Id));
        node.Away.Add(new(3)); // The new group is nowhere yet.
        var keyspace = new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id);
        var client = new RespClient(keyspace);
        await client.Do("SET a 1");
        client.Session.Protocol = 3;
        Assert.Equal("+OK", await client.Do("CLIENT TRACKING ON"));
        Assert.Equal("$1 1", await client.Do("GET a"));
        for (int second = 0; second < 3; second++)
        {
            keyspace.LookForLeft();
            Assert.Equal("+PONG", await client.Do("PING"));
        }
    }
}
