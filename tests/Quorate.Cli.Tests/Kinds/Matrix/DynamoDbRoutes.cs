using System.Text.Json.Nodes;
using Quorate.Fixtures;

namespace Quorate.Cli.Tests.Kinds.Matrix;

internal sealed class DynamoDbRoutes : KindRoutes
{
    private const string Table = "'TableName':'list-more'";

    private string _iterator = "";

    public override string Kind => "dynamodb";

    public override TimeSpan RevocationDelay => TimeSpan.FromSeconds(1);

    public override IEnumerable<Route> Routes =>
    [
        Route.OfConsole("tables/read", "'operation':'Scan','request':{'TableName':'list'}"),
        .. Route.OfTransaction("['get',{" + Table + ",'Key':{'p':{'S':'p'},'s':{'S':'SECRET'}}}]"),
        Request("index", "Scan", static () => $"{Table},'IndexName':'by-s'"),
        Request("stream, with root's iterator", "GetRecords", () => $"'ShardIterator':'{_iterator}'"),
    ];

    public override async Task PrepareAsync(Visitor root, string[] users)
    {
        KindConnection client = await root.ConnectAsync();
        JsonNode table = await client.DemandAsync("CreateTable", $$"""
            { {{Table}},{{DynamoDbSample.Schema}},
             'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_IMAGE'},
             'GlobalSecondaryIndexes':[{'IndexName':'by-s','Projection':{'ProjectionType':'ALL'},
               'KeySchema':[{'AttributeName':'s','KeyType':'HASH'}]}]}
            """);
        string arn = $"'StreamArn':'{table["TableDescription"]!["LatestStreamArn"]}'";
        JsonNode stream = (await client.DemandAsync("DescribeStream", $"{{{arn}}}"))["StreamDescription"]!;
        string request = $"{{{arn},'ShardId':'{stream["Shards"]![0]!["ShardId"]}','ShardIteratorType':'TRIM_HORIZON'}}";
        _iterator = $"{(await client.DemandAsync("GetShardIterator", request))["ShardIterator"]}";
    }

    public override async Task WriteAsync(Visitor root, string[] users, string secret) =>
        await (await root.ConnectAsync())
            .DemandAsync("PutItem", "{" + Table + ",'Item':{'p':{'S':'p'},'s':{'S':'" + secret + "'}}}");

    private static Route Request(string name, string operation, Func<string> fields) =>
        new(name, Need.Read, async visitor =>
        {
            KindConnection client = await visitor.ConnectAsync();
            return async _ => (await client.AskAsync(operation, $"{{{fields()}}}")).Json.ToJsonString();
        });
}
