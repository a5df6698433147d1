using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Simulation;
using Quorate.Simulation;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Drives a DynamoDB keyspace through one partition of a table. A large value is a batch of items.</summary>
internal sealed class DynamoDbSample : KindSample
{
    public const string Schema = """
        'BillingMode':'PAY_PER_REQUEST',
        'KeySchema':[{'AttributeName':'p','KeyType':'HASH'},{'AttributeName':'s','KeyType':'RANGE'}],
        'AttributeDefinitions':[{'AttributeName':'p','AttributeType':'S'},{'AttributeName':'s','AttributeType':'S'}]
        """;

    public const string Partition =
        "'TableName':'list','KeyConditionExpression':'p = :p','ExpressionAttributeValues':{':p':{'S':'p'}}";

    private const int PieceLength = 350_000;
    private const int PagesPerList = 8;

    private long _count;

    public override string Name => "dynamodb";

    public override string TransactionWrite =>
        """["put",{"TableName":"list","Item":{"p":{"S":"t"},"s":{"S":"t"}}}]""";

    public override bool KeepsOrder => false;

    public override string RestoreMark => Convert.ToHexString(TableRows.InShard(RowKind.Resync));

    public override IEnumerable<KindVerb> Verbs =>
        TableOperations.All.Select(static one => new KindVerb(one.Name, $"| {one.Name} |"));

    public override IReadOnlyList<SimDoorServer> Simulate(SimCluster cluster, ShardId shard) =>
        cluster.TablesOf(shard).Servers;

    public override async Task<bool> PrepareAsync(KindConnection connection) =>
        (await connection.AskAsync("CreateTable", $"{{'TableName':'list',{Schema}}}")).Code
            is "" or "ResourceInUseException";

    public override async Task<bool> WriteElsewhereAsync(KindConnection connection, int place, string value)
    {
        string item = $$$"""'Item':{'p':{'S':'p{{{place}}}'},'s':{'S':'s'},'v':{'S':'{{{value}}}'}}""";
        return (await connection.AskAsync("PutItem", $"{{'TableName':'list',{item}}}")).Status == 200;
    }

    public override async IAsyncEnumerable<Answer> AppendAsync(KindConnection connection, string[] values)
    {
        foreach (string value in values)
        {
            long number = Interlocked.Increment(ref _count);
            string[] items =
            [
                .. value.Chunk(PieceLength).Select(static part => new string(part)).Select((part, i) =>
                    $$$"""'Item':{'p':{'S':'p'},'s':{'S':'{{{number:D12}}}{{{i}}}'},'v':{'S':'{{{part}}}'}}"""),
            ];
            string puts = string.Join(',', items.Select(static item => "{'PutRequest':{" + item + "}}"));
            RawTableResponse response = items is [var only]
                ? await connection.AskAsync("PutItem", $"{{'TableName':'list',{only}}}")
                : await connection.AskAsync("BatchWriteItem", "{'RequestItems':{'list':[" + puts + "]}}");
            yield return response.Status switch
            {
                200 when response.Json["UnprocessedItems"]?["list"] is null => Answer.Done,
                500 => Answer.Unknown,
                _ => Answer.Refused,
            };
        }
    }

    public override async Task<string[]?> ReadAsync(KindConnection connection)
    {
        List<(string Key, string Piece)> items = [];
        for (string? start = "null"; start is not null;)
        {
            RawTableResponse page = await connection.AskAsync("Query", $"{{{Partition},'ExclusiveStartKey':{start}}}");
            if (page.Json["Items"] is not JsonArray found) { return null; }
            items.AddRange(found.Select(static item => ($"{item!["s"]!["S"]}"[..^1], $"{item["v"]!["S"]}")));
            start = page.Json["LastEvaluatedKey"]?.ToJsonString();
        }

        return [.. items.GroupBy(item => item.Key, item => item.Piece, (_, pieces) => string.Concat(pieces))];
    }

    public override IEnumerable<Removal> Removals() => DynamoDbRemovals.All();

    public override async Task DeleteAsync(KindConnection connection) => Assert.Contains(
        (await connection.AskAsync("DeleteTable", "{'TableName':'list'}")).Code,
        (string[])["", "ResourceNotFoundException"]);

    public override byte[] Reads(int count) =>
    [
        .. Enumerable.Repeat(RawDynamoDb.Request("Query", RawDynamoDb.Bytes($"{{{Partition}}}")), count * PagesPerList)
            .SelectMany(static bytes => bytes),
    ];

    // Half of the requests are valid JSON, so that the noise reaches the parser of expressions.
    public override byte[] Frame(byte[] noise, Prng random)
    {
        string text = string.Concat(noise.Select(static one => $"\\u{one:x4}"));
        return random.Chance(1, 2)
            ? RawDynamoDb.Request(TableOperations.All[random.Below(TableOperations.All.Length)].Name, noise)
            : RawDynamoDb.Request("Query", RawDynamoDb.Bytes($"{{{Partition},'FilterExpression':'{text}'}}"));
    }

    // Authentication precedes validation.
    public override async Task<bool> IsDeniedAsync(KindConnection connection, KindVerb verb) =>
        (await connection.AskUntilServedAsync(verb.Name, "{}")).Code == "MissingAuthenticationTokenException";

    public override Task<bool> LoginAsync(KindConnection connection, UserLogin user) =>
        CreateAccessKeyAsync(connection, user);
}
