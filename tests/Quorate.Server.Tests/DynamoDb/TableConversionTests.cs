using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Simulation;
using Quorate.Fixtures;
using Quorate.Simulation;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Server.Tests.DynamoDb;

/// <summary>What clients see when a keyspace with one shard becomes a sharded one.</summary>
public sealed class TableConversionTests
{
    private const string Table = "'TableName':'list'";
    private const int Count = 24;
    private const long LagMicros = 5_000_000;

    private const string Definition = $$$"""
        { {{{Table}}},{{{DynamoDbSample.Schema}}},
        'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_IMAGE'},'GlobalSecondaryIndexes':[
        {'IndexName':'bys','KeySchema':[{'AttributeName':'s','KeyType':'HASH'}],'Projection':{'ProjectionType':'ALL'}}]}
        """;

    private static readonly DynamoDbSample Kind = new();

    [Fact]
    public Task Pages_tokens_indexes_and_stream_positions_stay_valid() => RunAsync(async (cluster, a, stream) =>
    {
        string[] sources = [Table, $"{Table},'IndexName':'bys'"];
        List<JsonNode> pages = [];
        foreach (string source in sources) { pages.Add(await AskAsync(a, "Scan", $"{source},'Limit':10")); }
        string parent = $"{Assert.Single(await ShardsAsync(a, stream))!["ShardId"]}";
        JsonNode begun = await AskAsync(a, "GetRecords", $"{await StartOfAsync(a, stream, parent)},'Limit':10");

        await GrowAsync(cluster, shards: 3);

        await AskAsync(a, "TransactWriteItems", AddToAll("first"));
        RawTableResponse reused = await a.AskAsync("TransactWriteItems", $"{{{AddToAll("first", amount: 5)}}}");
        Assert.Equal("IdempotentParameterMismatchException", reused.Code);
        foreach ((string source, JsonNode page) in sources.Zip(pages))
        {
            string start = $"'ExclusiveStartKey':{page["LastEvaluatedKey"]!.ToJsonString()}";
            AssertAll("1", [.. page["Items"]!.AsArray(), .. await ScanAsync(a, $"{source},{start}")]);
        }

        await AskAsync(a, "TransactWriteItems", AddToAll("second"));
        foreach (string source in sources) { AssertAll("2", await ScanAsync(a, source)); }
        JsonNode rest = await AskAsync(a, "GetRecords", $"'ShardIterator':'{begun["NextShardIterator"]}'");
        AssertAll("1", [.. ImagesIn(begun), .. ImagesIn(rest)]);
        Assert.Null(rest["NextShardIterator"]);
        List<JsonNode?> images = [];
        foreach (JsonNode? child in await ShardsAsync(a, $"{stream},'ExclusiveStartShardId':'{parent}'"))
        {
            string iterator = await StartOfAsync(a, stream, $"{child!["ShardId"]}");
            images.AddRange(ImagesIn(await AskAsync(a, "GetRecords", iterator)));
        }

        AssertAll("2", images);
    });

    [Fact]
    public Task Items_expire_and_are_counted_in_both_shards() => RunAsync(async (cluster, a, _) =>
    {
        long soon = Eventually.Clock.GetUtcNow().ToUnixTimeSeconds() + 10;
        await AskAsync(a, "TransactWriteItems", AddToAll("second", soon));
        await AskAsync(
            a, "UpdateTimeToLive", Table + ",'TimeToLiveSpecification':{'Enabled':true,'AttributeName':'n'}");

        Task growing = GrowAsync(cluster, shards: 2);
        while (!growing.IsCompleted) { Assert.Equal(Count, await CountAsync()); }
        await growing;

        await Eventually.TrueAsync(async () => await CountAsync() == 0);

        async Task<int> CountAsync() => (int)(await AskAsync(a, "DescribeTable", Table))["Table"]!["ItemCount"]!;
    });

    [Fact]
    public Task A_member_with_an_old_map_runs_each_transaction_once() => WithOldMapAsync(async (old, current, _) =>
    {
        await AskAsync(current, "TransactWriteItems", AddToAll("second"));
        await AskAsync(old, "TransactWriteItems", AddToAll("first"));
        await AskAsync(old, "TransactWriteItems", AddToAll("second"));
        AssertAll("2", await ScanAsync(old, Table));
    });

    [Fact]
    public Task A_member_with_an_old_map_lists_both_children_of_a_stream_shard() =>
        WithOldMapAsync(async (old, _, stream) => Assert.Equal(3, (await ShardsAsync(old, stream)).Count));

    [Fact]
    public Task A_member_with_an_old_map_reads_the_new_stream_shard() => WithOldMapAsync(async (old, current, stream) =>
        await StartOfAsync(old, stream, $"{(await ShardsAsync(current, stream))[^1]!["ShardId"]}"));

    [Fact]
    public Task A_member_with_an_old_map_deletes_a_table_in_all_shards() => RunAsync(async (cluster, a, _) =>
    {
        foreach (SimTableServer server in ServersOf(cluster)) { server.HoldMap(LagMicros); }
        await GrowAsync(cluster, shards: 2);

        await AskAsync(a, "DeleteTable", Table);

        ISimState state = cluster.Simulator;
        Assert.Null(state.Read(Kind.Name, SlotRange.Count - 1, static view => TableQueries.Find(view, "list")));
    });

    // The test gets a connection to member a, and the stream of a table in which each item has the number 1.
    private static Task RunAsync(Func<SimKindCluster, KindConnection, string, Task> test) => SimKindCluster.RunAsync(
        [Kind], shards: 1,
        async cluster =>
        {
            using KindConnection a = cluster.Connect(Kind, "a");
            JsonNode created = await a.DemandAsync("CreateTable", Definition);
            await AskAsync(a, "TransactWriteItems", AddToAll("first"));
            await test(cluster, a, $"'StreamArn':'{created["TableDescription"]!["LatestStreamArn"]}'");
        },
        static options => options with { Layout = [options.Layout[0] with { Replicas = 0 }], Transactions = true });

    private static Task WithOldMapAsync(Func<KindConnection, KindConnection, string, Task> test) =>
        RunAsync(async (cluster, a, stream) =>
        {
            using KindConnection b = cluster.Connect(Kind, "b");
            long end = cluster.Simulator.Now + LagMicros;
            ServersOf(cluster)[0].HoldMap(LagMicros);
            await GrowAsync(cluster, shards: 2);
            Assert.True(cluster.Simulator.Now < end, "The split has outlasted the old map.");
            await test(a, b, stream);
        });

    private static ImmutableArray<SimTableServer> ServersOf(SimKindCluster cluster) =>
        cluster.Simulator.TablesOf(cluster.ShardOf(Kind)).Servers;

    private static Task GrowAsync(SimKindCluster cluster, int shards)
    {
        var grow = new KvCommand.KeyspaceGrow(Kind.Name, shards);
        cluster.Simulator.LeaderOf(ShardId.Cluster)!.Do(core => SimCluster.Propose(core, grow, static _ => { }));
        return Eventually.TrueAsync(() =>
            cluster.Simulator.Nodes.All(node => node.Core!.Keyspaces.Find(Kind.Name)!.Groups.Length == shards));
    }

    // A request is sent once, because it must not fail.
    private static async Task<JsonNode> AskAsync(KindConnection client, string operation, string members)
    {
        RawTableResponse response = await client.AskAsync(operation, $"{{{members}}}");
        Assert.True(response.Status == 200, $"{operation}: {response.Json}");
        return response.Json;
    }

    private static async Task<JsonArray> ScanAsync(KindConnection client, string members) =>
        (await AskAsync(client, "Scan", members))["Items"]!.AsArray();

    private static async Task<JsonArray> ShardsAsync(KindConnection client, string members) =>
        (await AskAsync(client, "DescribeStream", members))["StreamDescription"]!["Shards"]!.AsArray();

    private static async Task<string> StartOfAsync(KindConnection client, string stream, string shard)
    {
        string members = $"{stream},'ShardId':'{shard}','ShardIteratorType':'TRIM_HORIZON'";
        return $"'ShardIterator':'{(await AskAsync(client, "GetShardIterator", members))["ShardIterator"]}'";
    }

    private static IEnumerable<JsonNode?> ImagesIn(JsonNode page) =>
        page["Records"]!.AsArray().Select(static record => record!["dynamodb"]!["NewImage"]);

    private static string AddToAll(string token, long amount = 1)
    {
        IEnumerable<string> updates = Enumerable.Range(0, Count).Select(i => $$$$"""
            {'Update':{ {{{{Table}}}},'Key':{'p':{'S':'p{{{{i}}}}'},'s':{'S':'s{{{{i}}}}'}},
            'ExpressionAttributeValues':{':n':{'N':'{{{{amount}}}}'}},'UpdateExpression':'ADD n :n'}}
            """);
        return $"'ClientRequestToken':'{token}','TransactItems':[{string.Join(',', updates)}]";
    }

    private static void AssertAll(string number, IEnumerable<JsonNode?> items) => Assert.Equal(
        Enumerable.Range(0, Count).Select(i => $"p{i}={number}").Order(StringComparer.Ordinal),
        items.Select(static item => $"{item!["p"]!["S"]}={item["n"]!["N"]}").Order(StringComparer.Ordinal));
}
