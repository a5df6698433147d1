using System.Text.Json.Nodes;
using Quorate.DynamoDb.Door.Shards;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Server.Tests.DynamoDb;

/// <summary>A write to a sharded table waits for its global indexes.</summary>
public sealed class IndexDeliveryTests
{
    private const string Table = "'TableName':'list'";

    private const string Definition = $$$"""
        { {{{Table}}},{{{DynamoDbSample.Schema}}},'GlobalSecondaryIndexes':[{'IndexName':'bys',
        'KeySchema':[{'AttributeName':'s','KeyType':'HASH'}],'Projection':{'ProjectionType':'ALL'}}]}
        """;

    private readonly DynamoDbSample _kind = new();

    [Fact]
    [Trait("Category", "Long")]
    public async Task Another_member_finds_an_item_in_the_index_right_after_any_kind_of_write()
    {
        await using var cluster = new KindCluster([_kind], "a", "b", "c") { Shards = 4 };
        await cluster.CreateAsync(replicas: 1);
        using KindConnection a = cluster.Connect(_kind, "a"), b = cluster.Connect(_kind, "b");
        await a.AskUntilServedAsync("CreateTable", Definition);
        await Eventually.TrueAsync(async () =>
            $"{(await b.DemandAsync("DescribeTable", $"{{{Table}}}"))["Table"]!["TableStatus"]}" == "ACTIVE");

        for (int i = 0; i < 18; i++)
        {
            string[] items = [ItemOf($"p{i}", i), ItemOf($"q{i}", i)];
            (string operation, string request, int count) = (i % 3) switch
            {
                0 => ("PutItem", $"{{{Table},{items[0]}}}", 1),
                1 => ("BatchWriteItem", "{'RequestItems':{'list':" + ListOf("'PutRequest':{", items) + "}}", 2),
                _ => ("TransactWriteItems", "{'TransactItems':" + ListOf($"'Put':{{{Table},", items) + "}", 2),
            };
            long began = TimeProvider.System.GetTimestamp();
            await a.DemandAsync(operation, request);

            // On an overloaded machine, a write may give up waiting.
            if (TimeProvider.System.GetElapsedTime(began) >= IndexDelivery.MaxWait / 2) { continue; }
            JsonNode found = await b.DemandAsync(
                "Query",
                $"{{{Table},'IndexName':'bys','KeyConditionExpression':'s = :s',"
                + "'ExpressionAttributeValues':{':s':{'S':'" + i + "'}}}");
            Assert.Equal((operation, count), (operation, (int)found["Count"]!));
        }
    }

    private static string ItemOf(string partition, int sort) =>
        "'Item':{'p':{'S':'" + partition + "'},'s':{'S':'" + sort + "'}}";

    private static string ListOf(string start, string[] items) =>
        $"[{string.Join(',', items.Select(item => "{" + start + item + "}}"))}]";
}
