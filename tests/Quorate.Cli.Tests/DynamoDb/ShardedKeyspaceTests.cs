using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;

namespace Quorate.Cli.Tests.DynamoDb;

/// <summary>Sharded keyspaces on whole servers.</summary>
[Trait("Category", "Long")]
public sealed class ShardedKeyspaceTests
{
    private const string Table = "'TableName':'list'";
    private const string Index = $"{Table},'IndexName':'bys'";
    private const string Add = "'UpdateExpression':'ADD n :n','ExpressionAttributeValues':{':n':{'N':'1'}}";
    private const string Missing = "'ConditionExpression':'attribute_not_exists(p)'";
    private const int Count = 25;

    private const string Definition = $$$"""
        { {{{Table}}},{{{DynamoDbSample.Schema}}},'GlobalSecondaryIndexes':[{'IndexName':'bys',
        'KeySchema':[{'AttributeName':'s','KeyType':'HASH'}],'Projection':{'ProjectionType':'ALL'}}]}
        """;

    private readonly DynamoDbSample _kind = new();

    // Shards have one replica, so each member reaches some of them through the others.
    [Fact]
    public async Task Items_indexes_and_tokens_survive_a_split_and_a_restore()
    {
        await using var cluster = new KindCluster([_kind], "a", "b", "c") { Shards = 4 };
        await cluster.CreateAsync(replicas: 1);
        using KindConnection a = cluster.Connect(_kind, "a"), b = cluster.Connect(_kind, "b");
        await a.AskUntilServedAsync("CreateTable", Definition);
        await b.DemandAsync("TransactWriteItems", AddToAll("first"));
        await AssertAllAsync(a, "1");

        await Eventually.HoldsAsync(() => cluster.RunAsync(
            $"shard split {cluster.NodeOf("a").Keyspaces.Find(_kind.Name)!.Groups[1].Shard.Value}"));
        await a.DemandAsync("TransactWriteItems", AddToAll("first"));
        await a.DemandAsync("TransactWriteItems", AddToAll("second"));
        RawTableResponse canceled = await a.AskUntilServedAsync("TransactWriteItems", AddToAll("third", $",{Missing}"));
        Assert.Equal(
            Enumerable.Repeat("ConditionalCheckFailed", Count),
            canceled.Json["CancellationReasons"]!.AsArray().Select(static reason => $"{reason!["Code"]}"));
        await AssertAllAsync(b, "2");

        await Eventually.HoldsAsync(() => cluster.RunAsync($"backup --keyspace dynamodb --to {cluster.PathOf("all")}"));
        await a.AskUntilServedAsync("DeleteTable", $"{{{Table}}}");
        Assert.Equal("ResourceNotFoundException", (await b.AskUntilServedAsync("GetItem", $"{{{Key(0)}}}")).Code);
        await cluster.RunAsync("keyspace delete dynamodb --yes");
        await cluster.RunAsync($"restore {cluster.PathOf("all")} --keyspace dynamodb");
        await a.DemandAsync("TransactWriteItems", AddToAll("fourth"));
        await AssertAllAsync(a, "3");
    }

    [Fact]
    public async Task An_index_key_of_several_attributes_survives_a_restore()
    {
        const string Wide = $$$"""
            { {{{Table}}},'BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':'p','KeyType':'HASH'}],
            'AttributeDefinitions':[{'AttributeName':'p','AttributeType':'S'},{'AttributeName':'a','AttributeType':'N'},
            {'AttributeName':'b','AttributeType':'N'},{'AttributeName':'c','AttributeType':'N'}],
            'GlobalSecondaryIndexes':[{'IndexName':'bys','Projection':{'ProjectionType':'ALL'},'KeySchema':[
            {'AttributeName':'a','KeyType':'HASH'},{'AttributeName':'b','KeyType':'HASH'},
            {'AttributeName':'c','KeyType':'RANGE'},{'AttributeName':'p','KeyType':'RANGE'}]}]}
            """;
        const string Query = $$$"""
            { {{{Index}}},'KeyConditionExpression':'a = :n AND b = :n AND c < :c',
            'ExpressionAttributeValues':{':n':{'N':'1'},':c':{'N':'3'}} }
            """;
        await using var cluster = new KindCluster([_kind], "a") { Shards = 3 };
        await cluster.CreateAsync();
        using KindConnection a = cluster.Connect(_kind, "a");
        await a.AskUntilServedAsync("CreateTable", Wide);
        await a.DemandAsync("TransactWriteItems", $"{{'TransactItems':[{Each(Put)}]}}");
        string place = cluster.PathOf("all");
        await Eventually.HoldsAsync(() => cluster.RunAsync($"backup --keyspace dynamodb --to {place}"));
        await cluster.RunAsync("keyspace delete dynamodb --yes");
        await cluster.RunAsync($"restore {place} --keyspace dynamodb");

        await Eventually.HoldsAsync(async () => Assert.Equal(
            ["p1", "p13", "p7", "p19"],
            (await a.DemandAsync("Query", Query))["Items"]!.AsArray().Select(static item => $"{item!["p"]!["S"]}")));

        static string Put(int i) => $"{{'Put':{{{Table},'Item':{{'p':{{'S':'p{i}'}},'a':{{'N':'{i % 2}'}},"
            + $"'b':{{'N':'{i % 3}'}},'c':{{'N':'{i / 15}'}}}}}}}}";
    }

    [Fact]
    public async Task An_unavailable_shard_stops_no_other_and_catches_up()
    {
        await using var cluster = new KindCluster([_kind], "a", "b", "c") { Shards = 4 };
        await cluster.CreateAsync(replicas: 1);
        using KindConnection a = cluster.Connect(_kind, "a");
        await a.AskUntilServedAsync("CreateTable", Definition);
        await AwaitStatusAsync("list", "ACTIVE");
        Keyspace map = cluster.NodeOf("a").Keyspaces.Find(_kind.Name)!;

        // The cluster may begin with two shards on one member, and does not rebalance so small a difference.
        await cluster.PlaceAsync([.. map.PlacedShards.Zip(["a", "b", "c"])]);

        TableDefinition table = await DefinitionAsync(cluster);
        ShardId lost = map.PlacedShards.Last();
        int unreachable = First(isItemLost: true, isIndexLost: false);
        int healthy = First(isItemLost: false, isIndexLost: false);
        int delayed = First(isItemLost: false, isIndexLost: true);
        await cluster.StopAsync("c");

        await a.DemandAsync("UpdateItem", $"{{{Key(delayed)},{Add}}}");
        await a.DemandAsync("UpdateItem", $"{{{Key(healthy)},{Add}}}");
        await AwaitIndexAsync(healthy);
        string keys = $"{{{Names(unreachable)}}},{{{Names(healthy)}}}";
        JsonNode read = await a.DemandAsync("BatchGetItem", $"{{'RequestItems':{{'list':{{'Keys':[{keys}]}}}}}}");
        Assert.Equal($"p{healthy}=1", Describe(Assert.Single(read["Responses"]!["list"]!.AsArray())));
        Assert.Single(read["UnprocessedKeys"]!["list"]!["Keys"]!.AsArray());
        await a.AskUntilServedAsync("CreateTable", $"{{'TableName':'late',{DynamoDbSample.Schema}}}");
        await AwaitStatusAsync("late", "CREATING");

        await cluster.StartAsync(["c"]);
        await AwaitStatusAsync("late", "ACTIVE");
        await AwaitIndexAsync(delayed);

        ShardId ShardOf(string key) => map.ShardOf(table.SlotOf(TableHarness.S(key)));

        // Both written items are in the first shard, so their index changes share its outbox.
        int First(bool isItemLost, bool isIndexLost) => Enumerable.Range(0, 10_000).First(i =>
            ShardOf($"p{i}") == (isItemLost ? lost : map.Shard)
            && ShardOf($"s{i}") == (isIndexLost ? lost : map.PlacedShards.First(one => one != lost)));

        Task AwaitStatusAsync(string name, string status) => Eventually.HoldsAsync(async () => Assert.Equal(
            status, $"{(await a.DemandAsync("DescribeTable", $"{{'TableName':'{name}'}}"))["Table"]!["TableStatus"]}"));

        Task AwaitIndexAsync(int i) => Eventually.HoldsAsync(async () =>
        {
            string key = $"'KeyConditionExpression':'s = :s','ExpressionAttributeValues':{{':s':{{'S':'s{i}'}}}}";
            Assert.Equal(1, (int)(await a.DemandAsync("Query", $"{{{Index},{key}}}"))["Count"]!);
        });
    }

    [Fact]
    public async Task A_restore_adopts_the_newest_copy_of_the_catalogue()
    {
        await using var cluster = new KindCluster([_kind], "a") { Shards = 3 };
        await cluster.CreateAsync();
        using KindConnection a = cluster.Connect(_kind, "a");
        await a.AskUntilServedAsync("CreateTable", Definition);

        // The backup reads the last shard as if the table had been replaced after it read the first.
        TableDefinition newer = await DefinitionAsync(cluster) with { Id = 100, Version = 101, Indexes = [] };
        ShardId last = cluster.NodeOf("a").Keyspaces.Find(_kind.Name)!.Shards.Last();
        await cluster.NodeOf("a").ProposeAsync(last, new CopyCatalogue(0, [newer], 101, [(100, 101)]).ToBytes());
        string place = cluster.PathOf("all");
        await cluster.RunAsync($"backup --keyspace dynamodb --to {place}", "keyspace delete dynamodb --yes");
        await cluster.RunAsync($"restore {place} --keyspace dynamodb");

        await Eventually.HoldsAsync(() => a.DemandAsync("TransactWriteItems", AddToAll("first")));
        Assert.Equal(newer.Id, (await DefinitionAsync(cluster)).Id);
    }

    [Fact]
    public async Task A_table_takes_part_in_a_transaction_across_keyspaces()
    {
        await using var cluster = new KindCluster([_kind], "a") { Shards = 3 };
        await cluster.CreateAsync();
        using KindConnection a = cluster.Connect(_kind, "a");
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        await a.AskUntilServedAsync("CreateTable", Definition);
        string add = $"'then':[{Each(i => $"['update',{{{Key(i)},{Add}}}]")}]";
        string guarded = $"'if':[{{{Key(99)},{Missing}}},{{{Key(3)},{Missing}}}],{add}";
        string get = $"'then':[['get',{{{Key(3)}}}],['get',{{{Key(99)}}}]]";

        await PostAsync(200, guarded, "['put','k','first']");
        Assert.Equal(1, (int)(await PostAsync(409, guarded, "['put','k','second']"))["failed"]![0]!["condition"]!);
        await PostAsync(400, $"'then':[['delete',{{{Key(3)},{Missing}}}]]");
        await PostAsync(400, $"'then':[['update',{{{Key(3)},'UpdateExpression':'SET n = absent'}}]]");
        await PostAsync(400, $"'then':[['get',{{{Table},'Key':{{}}}}]]");
        await PostAsync(400, @"'then':[['get',{'TableName':'\ud800','Key':{}}]]");
        await AssertAllAsync(a, "1");

        string[] setup =
        [
            "user add root:r", "role add root", "user grant-role root root", "user add reader:r", "role add reader",
            "role grant-permission reader read list", "user grant-role reader reader", "auth enable",
        ];
        await cluster.RunAsync([.. setup.Select(static command => $"{command} --keyspace dynamodb")]);
        await PostAsync(401, get);
        await PostAsync(403, $"'user':'reader','password':'r',{add}");
        JsonNode parts = (await PostAsync(200, $"'user':'reader','password':'r',{get}"))["parts"]!;
        Assert.Equal("first", $"{parts[0]!["results"]![0]!["value"]}");
        Assert.Equal(["1", ""], parts[1]!["results"]!.AsArray().Select(static item => $"{item?["n"]!["N"]}"));

        async Task<JsonNode> PostAsync(int status, string part, string etcd = "['get','k']")
        {
            string json = $"{{'parts':[{{'keyspace':'default','then':[{etcd}]}},{{'keyspace':'dynamodb',{part}}}]}}";
            using var body = new StringContent(json.Replace('\'', '"'), null, "application/json");
            using HttpResponseMessage response =
                await http.PostAsync(new Uri($"{cluster.ClientUrl("a")}/v1/transactions"), body);
            string answer = await response.Content.ReadAsStringAsync();
            Assert.True((int)response.StatusCode == status, answer);
            return JsonNode.Parse(answer)!;
        }
    }

    [Fact]
    public async Task Large_batches_are_divided_and_end_at_the_limit()
    {
        await using var cluster = new KindCluster([_kind], "a") { Shards = 3 };
        await cluster.CreateAsync();
        using KindConnection a = cluster.Connect(_kind, "a");
        await a.AskUntilServedAsync("CreateTable", $"{{{Table},{DynamoDbSample.Schema}}}");
        string value = $"'v':{{'S':'{new string('x', 400_000)}'}}";
        foreach (int first in (int[])[0, Count])
        {
            string puts = Each(i => $"{{'PutRequest':{{'Item':{{{Names(first + i)},{value}}}}}}}");
            await Eventually.HoldsAsync(async () => Assert.Null(
                (await a.DemandAsync("BatchWriteItem", $"{{'RequestItems':{{'list':[{puts}]}}}}"))
                ["UnprocessedItems"]!["list"]));
        }

        string keys = Each(i => $"{{{Names(i)}}},{{{Names(Count + i)}}}");
        JsonNode read = await a.DemandAsync(
            "BatchGetItem", $"{{'RequestItems':{{'list':{{'Keys':[{keys}],'ProjectionExpression':'p'}}}}}}");

        Assert.Equal(41, read["Responses"]!["list"]!.AsArray().Count);
        Assert.Equal(9, read["UnprocessedKeys"]!["list"]!["Keys"]!.AsArray().Count);
        Assert.Equal("ValidationException", (await a.AskUntilServedAsync("TransactGetItems", GetAll())).Code);
        Assert.Matches("outbox_bytes{keyspace=\"dynamodb\",shard=\"\\d+\"} 0", await cluster.MetricsAsync("a"));
    }

    private static string Names(int i) => $"'p':{{'S':'p{i}'}},'s':{{'S':'s{i}'}}";

    private static string Key(int i) => $"{Table},'Key':{{{Names(i)}}}";

    private static string Each(Func<int, string> entry) => string.Join(',', Enumerable.Range(0, Count).Select(entry));

    private static string AddToAll(string token, string more = "") =>
        $"{{'ClientRequestToken':'{token}','TransactItems':[{Each(i => $"{{'Update':{{{Key(i)},{Add}{more}}}}}")}]}}";

    private static string GetAll() => $"{{'TransactItems':[{Each(static i => $"{{'Get':{{{Key(i)}}}}}")}]}}";

    private static string Describe(JsonNode? item) => $"{item!["p"]!["S"]}={item["n"]!["N"]}";

    private static async Task AssertAllAsync(KindConnection connection, string number)
    {
        string[] expected = Each(i => $"p{i}={number}").Split(',');
        JsonNode read = await connection.DemandAsync("TransactGetItems", GetAll());
        Assert.Equal(expected, read["Responses"]!.AsArray().Select(static one => Describe(one!["Item"])));
        await AssertScanAsync(Table);
        await Eventually.HoldsAsync(() => AssertScanAsync(Index));

        async Task AssertScanAsync(string source)
        {
            var items = new List<string>();
            for (string? start = "null"; start is not null;)
            {
                JsonNode page =
                    await connection.DemandAsync("Scan", $"{{{source},'Limit':7,'ExclusiveStartKey':{start}}}");
                Assert.Equal(Math.Min(7, Count - items.Count), (int)page["Count"]!);
                items.AddRange(page["Items"]!.AsArray().Select(Describe));
                start = page["LastEvaluatedKey"]?.ToJsonString();
            }

            Assert.Equal(expected.Order(StringComparer.Ordinal), items.Order(StringComparer.Ordinal));
        }
    }

    private async Task<TableDefinition> DefinitionAsync(KindCluster cluster)
    {
        ShardId first = cluster.NodeOf("a").Keyspaces.Find(_kind.Name)!.Shard;
        using IReadView view = (await cluster.NodeOf("a").ReadAsync(first, ReadLevel.Local)).View!;
        return TableQueries.Find(view, "list")!;
    }
}
