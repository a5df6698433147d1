using System.Text.Json.Nodes;
using Quorate.DynamoDb.Door;
using Quorate.Fixtures;
using Quorate.Node;
using Xunit;

namespace Quorate.DynamoDb.Tests.Api;

/// <summary>A door with the table "shop", which has a global and a local index, and a client of it.</summary>
public abstract class ApiDoor : IAsyncLifetime
{
    // Requests and expected responses abbreviate these texts. Later ones can occur in earlier ones.
    private static readonly (string Name, string Text)[] Abbreviations =
    [
        ("$shop", """
            $T,'BillingMode':'PAY_PER_REQUEST','KeySchema':[$hash,{'AttributeName':'s','KeyType':'RANGE'}],
            'AttributeDefinitions':[$p,$g,{'AttributeName':'s','AttributeType':'N'}],
            'GlobalSecondaryIndexes':[{'IndexName':'global',$index}],
            'LocalSecondaryIndexes':[{'IndexName':'local','Projection':{'ProjectionType':'ALL'},
              'KeySchema':[$hash,{'AttributeName':'g','KeyType':'RANGE'}]}]
            """),
        ("$new", "'TableName':'new','KeySchema':[$hash],'AttributeDefinitions':[$p]"),
        ("$index", "'KeySchema':[{'AttributeName':'g','KeyType':'HASH'}],'Projection':{'ProjectionType':'KEYS_ONLY'}"),
        ("$hash", "{'AttributeName':'p','KeyType':'HASH'}"),
        ("$p", "{'AttributeName':'p','AttributeType':'S'}"),
        ("$g", "{'AttributeName':'g','AttributeType':'S'}"),
        ("$units", "'ProvisionedThroughput':{'ReadCapacityUnits':1,'WriteCapacityUnits':2}"),
        ("$arn", "'arn:aws:dynamodb:us-east-1:000000000000:table/shop'"),
        ("$T", "'TableName':'shop'"),
        ("$1", "'p':{'S':'a'},'s':{'N':'1'}"),
        ("$2", "'p':{'S':'a'},'s':{'N':'2'}"),
    ];

    internal SkippingClock Clock { get; } = new();

    internal KindDoor Door { get; private set; } = null!;

    internal KindConnection Client { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Door = await KindDoor.OpenAsync(
            new DynamoDbDoorKind(), TestKinds.Catalog, new(512 << 20), new() { Time = Clock });
        Client = Door.Connect();
        await DoAsync("CreateTable", "$shop");
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await Door.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    internal static string Expand(string members) => Abbreviations.Aggregate(
        $"{{{members}}}", static (text, one) => text.Replace(one.Name, one.Text, StringComparison.Ordinal));

    internal static JsonNode Parse(string members) => JsonNode.Parse(RawDynamoDb.Bytes(Expand(members)))!;

    internal static void AssertJson(string members, JsonNode? actual) =>
        Assert.True(JsonNode.DeepEquals(Parse(members), actual), actual?.ToJsonString());

    internal Task<RawTableResponse> AskAsync(string operation, string members, params (string, string)[] headers) =>
        Client.AskAsync(operation, Expand(members), headers);

    internal Task<JsonNode> DoAsync(string operation, string members) => Client.DemandAsync(operation, Expand(members));

    internal async Task ExpectAsync(string operation, string members, string response) =>
        AssertJson(response, await DoAsync(operation, members));
}
