using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Server.Tests.Costs;

/// <summary>
/// A table with five items, a global index, a stream and TTL. A unit has another table, and 10 items in a third
/// table. It also puts two more items into the first table and deletes them.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="kind">The kind of its keyspace.</param>
/// <param name="isCopied">True if the keyspace has several shards or sites, each with a copy of the catalogue.</param>
internal sealed class DynamoDbLoad(SimKindCluster cluster, KindSample kind, bool isCopied) : CostLoad(cluster, kind)
{
    private const string Own = "'TableName':'own'";
    private const string Partition = "'KeyConditionExpression':'p = :p','ExpressionAttributeValues':{':p':{'S':'0'}}";

    private const string Large = "'TableName':'other-0'";

    private const string Neighbor = """
        'KeyConditionExpression':'p = :p AND s < :p','ExpressionAttributeValues':{':p':{'S':'big'}}
        """;

    private const string Index = """
        'GlobalSecondaryIndexes':[{'IndexName':'sorted','Projection':{'ProjectionType':'ALL'},
        'KeySchema':[{'AttributeName':'s','KeyType':'HASH'}]}]
        """;

    private const string Stream = "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'KEYS_ONLY'}";

    private string _shard = "";

    public override IEnumerable<CostRequest> Requests =>
    [
        new("GetItem", () => AskAsync("GetItem", $"{Own},{Key("0")}")),
        new("PutItem, DeleteItem", async () =>
        {
            await AskAsync("PutItem", $"{Own},{Item("short")}");
            await AskAsync("DeleteItem", $"{Own},{Key("short")}");
        }),
        new("Query", () => CountAsync("Query", $"{Own},{Partition}", 1)),
        new("Scan", () => CountAsync("Scan", Own, 5)),
        new("Scan, consistent", () => CountAsync("Scan", $"{Own},'ConsistentRead':true", 5)),
        new("Scan of a segment", () => AskAsync("Scan", $"{Own},'Segment':1,'TotalSegments':2")),
        new("Scan of an index", () => CountAsync("Scan", $"{Own},'IndexName':'sorted'", 5)),
        new("DescribeTable", () => AskAsync("DescribeTable", Own)),
        new("ListTables of one page", () => AskAsync("ListTables", "'Limit':2")),
        new("GetShardIterator, GetRecords", async () =>
        {
            JsonNode start = await AskAsync("GetShardIterator", $"{_shard},'ShardIteratorType':'TRIM_HORIZON'");
            await AskAsync("GetRecords", $"'ShardIterator':'{start["ShardIterator"]}','Limit':1");
        }),
        new(
            "CreateTable, DeleteTable",
            async () =>
            {
                await CreateAsync("short", expires: false, Stream);
                await AskAsync("DeleteTable", "'TableName':'short'");
            },
            Grows: isCopied ? "tables" : null),
        new("Query beside a large item", () => CountAsync("Query", $"{Large},{Neighbor}", 1))
        {
            PrepareAsync = PutLargeAsync,
        },
        OfLarge("GetItem", ",'ProjectionExpression':'p'"),
        OfLarge("UpdateItem", ",'UpdateExpression':'ADD n :n','ExpressionAttributeValues':{':n':{'N':'1'}}"),
    ];

    public override async Task PrepareAsync()
    {
        JsonNode own = await CreateAsync("own", expires: true, Index, Stream);
        await CreateAsync("large", expires: true, Index, Stream);
        await WriteAsync("own", Times(5, static i => Put($"{i}")));
        string arn = $"'StreamArn':'{own["TableDescription"]!["LatestStreamArn"]}'";
        JsonNode stream = await AskAsync("DescribeStream", arn);
        _shard = $"{arn},'ShardId':'{stream["StreamDescription"]!["Shards"]![0]!["ShardId"]}'";
    }

    public override async Task GrowAsync(int unit)
    {
        await CreateAsync($"other-{unit}", expires: !isCopied); // Each change of a copied catalogue is slow.
        await WriteAsync("large", Times(10, i => Put($"{unit}-{i}")));
        await WriteAsync("own", Times(2, i => Put($"gone-{unit}-{i}")));
        await WriteAsync("own", Times(2, i => "{'DeleteRequest':{" + Key($"gone-{unit}-{i}") + "}}"));
    }

    private static string Fields(string key) => $"'p':{{'S':'{key}'}},'s':{{'S':'{key}'}}";

    private static string Key(string key) => $"'Key':{{{Fields(key)}}}";

    private static string Item(string key) => $"'Item':{{{Fields(key)},'ttl':{{'N':'4000000000'}}}}";

    private static string Put(string key) => "{'PutRequest':{" + Item(key) + "}}";

    private Task<JsonNode> AskAsync(string operation, string fields) => Client.DemandAsync(operation, $"{{{fields}}}");

    // An item is one row. Amazon also counts the capacity of such a request by the size of the whole item.
    private CostRequest OfLarge(string operation, string fields) => new(
        $"{operation} of one attribute of a large item", () => AskAsync(operation, $"{Large},{Key("big")}{fields}"),
        Grows: "the item")
    {
        PrepareAsync = PutLargeAsync,
    };

    private async Task PutLargeAsync()
    {
        await AskAsync("PutItem", Large + ",'Item':{'p':{'S':'big'},'s':{'S':'a'}}");
        await AskAsync("PutItem", $"{Large},'Item':{{{Fields("big")},'text':{{'S':'{LargeText}'}}}}");
    }

    private async Task CountAsync(string operation, string fields, int count) =>
        Assert.Equal(count, (int)(await AskAsync(operation, fields))["Count"]!);

    private Task<JsonNode> WriteAsync(string table, IEnumerable<string> writes) =>
        AskAsync("BatchWriteItem", $"'RequestItems':{{'{table}':[{string.Join(',', writes)}]}}");

    private async Task<JsonNode> CreateAsync(string table, bool expires, params string[] settings)
    {
        string name = $"'TableName':'{table}'";
        JsonNode created = await AskAsync("CreateTable", string.Join(',', [name, DynamoDbSample.Schema, .. settings]));
        if (!expires) { return created; }
        await AskAsync("UpdateTimeToLive", name + ",'TimeToLiveSpecification':{'AttributeName':'ttl','Enabled':true}");
        return created;
    }
}
