using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>
/// The routes of a sharded keyspace. The keys b, c, d and a lie in the four shards, in this order, and f lies in b's
/// shard. A bar separates the commands of a pipeline, and the routes of its batches.
/// </summary>
public sealed class RouteTests
{
    private const string ConfinedScript = "EVAL return(redis.call('get',KEYS[1])) 1 a";
    private const string LeavingScript = "EVAL return(redis.call('get',ARGV[1])) 1 a b";

    private readonly SpreadNode _node = new(4);
    private readonly RedisKeyspace _keyspace;

    public RouteTests() => _keyspace = new(_node, new ShardListeners(), "cache", RedisKind.Machine.Id);

    [Theory]
    [InlineData("GET a", "OneShard")]
    [InlineData("SET b 1|SET f 2", "OneShard")]
    [InlineData("MGET {a}1 {a}2", "OneShard")]
    [InlineData("CONFIG GET timeout", "OneShard")]
    [InlineData("MGET a b", "CrossSlot")]
    [InlineData("MGET b f", "CrossSlot")]
    [InlineData("MSET a 1 b 2", "CrossSlot")]
    [InlineData("RENAME a b", "CrossSlot")]
    [InlineData("BLPOP a b 0", "CrossSlot")]
    [InlineData("SWAPDB 0 1", "CrossSlot")]
    [InlineData("GET a|GET b", "InOrder")]
    [InlineData("DBSIZE", "AllShards")]
    [InlineData("FLUSHDB", "AllShards")]
    [InlineData("SCAN 0", "Scatter")]
    [InlineData("CONFIG SET maxmemory 1gb", "Scatter")]
    [InlineData("MGET a b|GET c|MGET c d", "InOrder")]
    [InlineData("GET c|MGET a b|DBSIZE", "InOrder")]
    [InlineData(ConfinedScript + "|SET b 1", "InOrder")]
    [InlineData(LeavingScript + "|SET a 1", "OneShard")]
    [InlineData(LeavingScript + "|SET b 1", "InOrder")]
    [InlineData("SET b 1|" + LeavingScript, "InOrder")]
    public void An_ordinary_client_is_atomic_across_slots(string pipeline, string routes) =>
        Assert.Equal(routes, RoutesOf(new(_keyspace), pipeline));

    [Theory]
    [InlineData("", "SET a 1", "OneShard")]
    [InlineData("", "MGET a b", "CrossSlot")]
    [InlineData("", "MSET a 1 b 2", "CrossSlot")]
    [InlineData("", "MSET {a}1 1 {a}2 2|SET b 1", "Scatter")]
    [InlineData("", "SET a 1|SET b 1|DEL a b|DEL c d|SET a 2|SET b 2", "InOrder")]
    [InlineData("CLUSTER SLOTS", "EXISTS a b", "CrossSlot")]
    [InlineData("", "RENAME a b", "Scatter")] // It gets CROSSSLOT there.
    [InlineData("CLUSTER SLOTS", "GET b", "OneShard")]
    [InlineData("CLUSTER SLOTS", "GET a", "Redirect")]
    [InlineData("CLUSTER SLOTS", "GET b|GET c", "Redirect")]
    [InlineData("CLUSTER SLOTS|READONLY", "GET a", "OneShard")]
    [InlineData("CLUSTER SLOTS|READONLY", "GET a|GET b", "Scatter")]
    [InlineData("CLUSTER SLOTS|READONLY", "SET a 1", "Redirect")]
    public async Task A_cluster_client_is_redirected_once_it_has_the_map(string before, string pipeline, string routes)
    {
        var client = new RespClient(_keyspace, isCluster: true);
        if (before.Length > 0) { await client.DoTogether(before.Split('|')); }
        _node[3].HasLeader = false; // This member leads every shard but that of a.
        Assert.Equal(routes, RoutesOf(client, pipeline));
    }

    [Fact]
    public async Task A_command_of_another_master_never_joins_the_draft_of_its_neighbours()
    {
        var client = new RespClient(_keyspace, isCluster: true);
        await client.Do("CLUSTER SLOTS");
        _node[3].HasLeader = false;
        foreach (Arguments words in "MSET b 1 c 1|SET a 1|SET b 2".Split('|').Select(RespClient.Words))
        {
            Assert.True(client.Session.Batch.TryAdd(CommandTable.Resolve(words)!, words, isRead: false));
        }

        RedisSession session = client.Session;
        List<PipelineUnit> units = session.Runner.Router.Divide(_keyspace.Sharded!, session.Batch.Commands);
        Assert.Equal([true, false, true], units.Select(static unit => unit.MayDraft));
    }

    [Theory]
    [InlineData("MSET a 1 b 2", "CrossSlot")]
    [InlineData("DEL a b", "CrossSlot")]
    [InlineData("UNLINK a b", "CrossSlot")]
    [InlineData("MGET a b", "CrossSlot")]
    [InlineData("RENAME a b", "CrossSlot")]
    public async Task A_cache_runs_commands_across_slots_atomically(string pipeline, string routes)
    {
        var client = new RespClient(_keyspace);
        Assert.Equal("+OK", await client.Do("CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru"));
        Assert.Equal(routes, RoutesOf(client, pipeline));
    }

    [Fact]
    public async Task A_cache_scatters_its_writes_until_the_upgrade_is_complete()
    {
        _node.Level = FeatureLevel.DraftEvictions - 1;
        var client = new RespClient(_keyspace);
        Assert.Equal("+OK", await client.Do("CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru"));
        Assert.Equal("Scatter", RoutesOf(client, "MSET a 1 b 2"));
    }

    [Theory]
    [InlineData(10, "GET a", "OneShard")]
    [InlineData(10, "MGET a b", "Scatter")]
    [InlineData(10, "RENAME a b", "Scatter")]
    [InlineData(17, "MGET a b", "Scatter")]
    [InlineData(17, "RENAME a {a}2", "OneShard")]
    [InlineData(17, "SET a 1|RENAME a b|SET a 2", "InOrder")]
    [InlineData(17, "RENAME a b", "EarlierCrossSlot")]
    [InlineData(17, "BLPOP a b 0", "Scatter")]
    [InlineData(17, LeavingScript + "|SET b 1", "InOrder")]
    [InlineData(25, "MGET a b", "CrossSlot")]
    [InlineData(25, "RENAME a b", "CrossSlot")]
    public void Each_released_level_keeps_its_routes(int level, string pipeline, string routes)
    {
        _node.Level = level;
        Assert.Equal(routes, RoutesOf(new(_keyspace), pipeline));
    }

    private string RoutesOf(RespClient client, string pipeline)
    {
        Assert.True(_keyspace.TryFind(out _, out string objection), objection);
        Keyspace sharded = _keyspace.Sharded!;
        (BatchRunner runner, PendingBatch batch) = (client.Session.Runner, client.Session.Batch);
        var routes = new List<Route>();
        foreach (Arguments words in pipeline.Split('|').Select(RespClient.Words))
        {
            CommandSpec spec = CommandTable.Resolve(words)!;
            while (!batch.TryAdd(spec, words, spec.IsReadOnly)) { EndBatch(); }
        }

        EndBatch();
        return string.Join('|', routes);

        void EndBatch()
        {
            routes.Add(runner.Router.Choose(sharded, batch.Commands, batch.IsWriting, out _));
            runner.Forget();
        }
    }
}
