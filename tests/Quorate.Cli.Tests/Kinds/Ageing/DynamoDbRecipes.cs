using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>What the manual does with tables.</summary>
internal static class DynamoDbRecipes
{
    [Recipe("dynamodb", "protocols/dynamodb-streams.md#expire-items")]
    public static async IAsyncEnumerable<Age> ExpiringItems(RecipeClient client)
    {
        await CreateAsync(client, "sessions");
        await client.Connection.AskUntilServedAsync(
            "UpdateTimeToLive",
            "{'TableName':'sessions','TimeToLiveSpecification':{'Enabled':true,'AttributeName':'expires'}}");
        await PutAsync(client, "sessions", "hour", "v", seconds: 3600);
        foreach ((int i, string value) in client.Ballast.Index())
        {
            await PutAsync(client, "sessions", $"big{i}", value, RecipeClient.BallastSeconds);
        }

        foreach ((Age age, int count) in Enum.GetValues<Age>().Zip([4, 3, 3, 0]))
        {
            yield return age;
            await client.ExpectAsync(count, async () =>
                (int)(await CallAsync(client, "Scan", "'TableName':'sessions','Select':'COUNT'"))["Count"]!);
        }
    }

    // The records exceed the quota, and the item is small in the end.
    [Recipe("dynamodb", "protocols/dynamodb-streams.md#read-a-stream")]
    public static async IAsyncEnumerable<Age> TableStream(RecipeClient client)
    {
        await CreateAsync(
            client, "carts", ",'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_AND_OLD_IMAGES'}");
        JsonNode table = (await CallAsync(client, "DescribeTable", "'TableName':'carts'"))["Table"]!;
        string stream = $"'StreamArn':'{table["LatestStreamArn"]}'";
        await client.ExpectAsync("ENABLED", async () => $"{(await DescribeAsync())["StreamStatus"]}");
        await PutAsync(client, "carts", "cart", client.Ballast.First());
        await client.ExpectAsync(1, CountAsync);
        await PutAsync(client, "carts", "cart", "paid");
        await client.ExpectAsync(2, CountAsync);
        yield return Age.TenMinutes;
        await client.ExpectAsync(2, CountAsync);
        yield return Age.EightDays;
        await client.ExpectAsync(0, CountAsync);
        yield return Age.Month;
        await PutAsync(client, "carts", "cart", "shipped");
        await client.ExpectAsync(1, CountAsync);

        async Task<JsonNode> DescribeAsync() =>
            (await CallAsync(client, "DescribeStream", stream))["StreamDescription"]!;

        async Task<int> CountAsync()
        {
            int count = 0;
            foreach (JsonNode? shard in (await DescribeAsync())["Shards"]!.AsArray())
            {
                string start = $"{stream},'ShardId':'{shard!["ShardId"]}','ShardIteratorType':'TRIM_HORIZON'";
                JsonNode? iterator = (await CallAsync(client, "GetShardIterator", start))["ShardIterator"];
                JsonNode page = await CallAsync(client, "GetRecords", $"'ShardIterator':'{iterator}'");
                count += page["Records"]!.AsArray().Count;
            }

            return count;
        }
    }

    // One call has a token of the application, and the other one the id that an SDK gives to its retries.
    [Recipe("dynamodb-plain", "protocols/dynamodb.md#retry-safely")]
    [Recipe("dynamodb-sharded", "protocols/dynamodb-sharding.md#transactions")]
    [Recipe("dynamodb-everywhere", "available-keyspaces.md#retry-a-transaction")]
    public static async IAsyncEnumerable<Age> RetriedCalls(RecipeClient client)
    {
        await CreateAsync(client, "stock");
        Assert.Equal("2", await AddAsync());
        Assert.Equal("2", await AddAsync());
        yield return Age.Month;
        Assert.Equal("4", await AddAsync());

        async Task<string> AddAsync()
        {
            const string Key = "'TableName':'stock','Key':{'p':{'S':'p'},'s':{'S':'s'}}";
            const string Add =
                "{" + Key + ",'UpdateExpression':'ADD n :n','ExpressionAttributeValues':{':n':{'N':'1'}}}";
            const string Call = "'ClientRequestToken':'once','TransactItems':[{'Update':" + Add + "}]";
            await CallAsync(client, "TransactWriteItems", Call);
            await client.Connection.DemandAsync("UpdateItem", Add, ("amz-sdk-invocation-id", "once"));
            return $"{(await CallAsync(client, "GetItem", Key + ",'ConsistentRead':true"))["Item"]!["n"]!["N"]}";
        }
    }

    [Recipe("dynamodb-regions", "available-keyspaces.md#read-conflicts")]
    public static async IAsyncEnumerable<Age> Conflicts(RecipeClient client)
    {
        await CreateAsync(client, "seats");
        using (KindConnection other = client.Cluster.Connect(client.Shape, "d"))
        {
            await Eventually.TrueAsync(async () =>
            {
                await Task.WhenAll(ReserveAsync(client.Connection), ReserveAsync(other));
                return await HasConflictsAsync();
            });
        }

        yield return Age.Day;
        await client.ExpectAsync(true, HasConflictsAsync);
        yield return Age.EightDays;
        await client.ExpectAsync(false, HasConflictsAsync);

        static Task ReserveAsync(KindConnection site) => site.AskUntilServedAsync(
            "PutItem", "{'TableName':'seats','Item':{'p':{'S':'p'},'s':{'S':'s'},'v':{'S':'" + Guid.NewGuid() + "'}}}");

        async Task<bool> HasConflictsAsync() =>
            (int)(await CallAsync(client, "Scan", "'TableName':'quorate.conflicts','Select':'COUNT'"))["Count"]! > 0;
    }

    private static Task<JsonNode> CallAsync(RecipeClient client, string operation, string fields) =>
        client.Connection.DemandAsync(operation, $"{{{fields}}}");

    private static async Task CreateAsync(RecipeClient client, string table, string more = "")
    {
        string request = $"{{'TableName':'{table}',{DynamoDbSample.Schema}{more}}}";
        string code = (await client.Connection.AskUntilServedAsync("CreateTable", request)).Code;
        Assert.True(code is "" or "ResourceInUseException", code);
        await client.ExpectAsync("ACTIVE", async () =>
            $"{(await CallAsync(client, "DescribeTable", $"'TableName':'{table}'"))["Table"]!["TableStatus"]}");
    }

    private static async Task PutAsync(RecipeClient client, string table, string key, string value, int seconds = 0)
    {
        long expires = client.Cluster.Time.GetUtcNow().ToUnixTimeSeconds() + seconds;
        string item = $$"""'p':{'S':'{{key}}'},'s':{'S':'s'},'v':{'S':'{{value}}'},'expires':{'N':'{{expires}}'}""";
        await CallAsync(client, "PutItem", $"'TableName':'{table}','Item':{{{item}}}");
    }
}
