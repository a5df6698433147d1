using Xunit;

namespace Quorate.Fixtures;

/// <summary>The ways in which items, stream records and stored replies go.</summary>
internal static class DynamoDbRemovals
{
    private const string Table = "'TableName':'list'";
    private const string Key = "'Key':{'p':{'S':'#'},'s':{'S':'s'}}";
    private const string OtherKey = "'Key':{'p':{'S':'other'},'s':{'S':'s'}}";
    private const string Stream = "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_AND_OLD_IMAGES'}";

    private static readonly Removal Records = new("the retention of a stream")
    {
        StoreAsync = static (client, _, value) => PutAsync(client, 0, value),
        After = TimeSpan.FromHours(24),
    };

    public static IEnumerable<Removal> All() =>
    [
        OfItems("DeleteItem", $"{Table},{Key}"),
        OfItems("UpdateItem", $"{Table},{Key},'UpdateExpression':'REMOVE v'"),
        OfItems("BatchWriteItem", "'RequestItems':{'list':[{'DeleteRequest':{" + Key + "}}]}"),
        OfItems(
            "TransactWriteItems",
            $$$"""'TransactItems':[{'Delete':{{{{Table}}},{{{Key}}}}},{'Delete':{{{{Table}}},{{{OtherKey}}}}}]"""),
        new("the expiry of stored replies")
        {
            StoreAsync = static (client, i, value) => client.DemandAsync(
                "PutItem", $"{{{Table},{Item(0, value)},'ReturnValues':'ALL_OLD'}}", ("amz-sdk-invocation-id", $"{i}")),
            After = TimeSpan.FromMinutes(11),
        },
        Records with { PrepareAsync = static client => client.DemandAsync("UpdateTable", $"{{{Table},{Stream}}}") },
        Records with { Name = "deleting a table with a stream", RemoveAsync = DeleteTableAsync, After = default },
        new("disabling a stream", static client => client.DemandAsync(
            "UpdateTable", $"{{{Table},'StreamSpecification':{{'StreamEnabled':false}}}}"))
        {
            PrepareAsync = static client => client.DemandAsync("UpdateTable", $"{{{Table},{Stream}}}"),
            StoreAsync = Records.StoreAsync,
        },
        new("TTL", static client => client.DemandAsync(
            "UpdateTimeToLive", $"{{{Table},'TimeToLiveSpecification':{{'Enabled':true,'AttributeName':'t'}}}}"))
        {
            StoreAsync = PutAsync,
        },
    ];

    private static Removal OfItems(string operation, string fields) => new(operation, async client =>
    {
        for (int i = 0; i < Removal.Values; i++)
        {
            await client.DemandAsync(operation, $"{{{fields.Replace("#", $"{i}", StringComparison.Ordinal)}}}");
        }
    })
    {
        StoreAsync = PutAsync,
    };

    private static async Task DeleteTableAsync(KindConnection client)
    {
        RawTableResponse refusal = await client.AskAsync("PutItem", $"{{{Table},{Item(0, "v")}}}");
        Assert.Matches(@"LimitExceeded.*Stream records take about 2\d{5} bytes.*disable", refusal.Json.ToJsonString());
        await client.DemandAsync("DeleteTable", $"{{{Table}}}");
    }

    private static async Task PutAsync(KindConnection client, int number, string value) =>
        await client.DemandAsync("PutItem", $"{{{Table},{Item(number, value)}}}");

    private static string Item(int number, string value) =>
        $$$"""'Item':{'p':{'S':'{{{number}}}'},'s':{'S':'s'},'t':{'N':'1799999999'},'v':{'S':'{{{value}}}'}}""";
}
