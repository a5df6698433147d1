using System.Text.Json.Nodes;
using Quorate.Cli.Tests.Kinds;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.DynamoDb;

/// <summary>The shard ids and sequence numbers of a stream.</summary>
internal sealed class DynamoDbIds : IdSample
{
    public override string[] Kinds => ["dynamodb"];

    public override async Task<string[]> WriteAsync(Func<string, KindConnection> to, string value)
    {
        KindConnection db = to("dynamodb");
        await db.AskAsync(
            "CreateTable",
            "{'TableName':'ids','StreamSpecification':{'StreamEnabled':true,'StreamViewType':'KEYS_ONLY'},"
            + $"{DynamoDbSample.Schema}}}");
        string arn = $"{(await DoAsync(db, "DescribeTable", "'TableName':'ids'"))["Table"]!["LatestStreamArn"]}";
        Assert.Equal("ENABLED", $"{(await DescribeAsync(db, arn))["StreamStatus"]}");
        await DoAsync(db, "PutItem", $"'TableName':'ids','Item':{{'p':{{'S':'p'}},'s':{{'S':'{value}'}}}}");

        List<string> found = [];
        JsonArray shards = (await DescribeAsync(db, arn))["Shards"]!.AsArray();
        foreach (JsonNode? shard in shards)
        {
            if (shard!["ParentShardId"] is { } parent)
            {
                Assert.Contains(shards, other => $"{other!["ShardId"]}" == $"{parent}");
            }

            string place = $"'StreamArn':'{arn}','ShardId':'{shard["ShardId"]}'";
            JsonNode start = await DoAsync(db, "GetShardIterator", $"{place},'ShardIteratorType':'TRIM_HORIZON'");
            found.AddRange((await RecordsAsync(db, start)).Where(record => ValueOf(record) == value)
                .Select(record => $"{place},'SequenceNumber':'{record!["dynamodb"]!["SequenceNumber"]}'"));
        }

        return [Assert.Single(found)];
    }

    public override async Task<string?> FindAsync(Func<string, KindConnection> to, string id)
    {
        RawTableResponse start =
            await to("dynamodb").AskAsync("GetShardIterator", $"{{{id},'ShardIteratorType':'AT_SEQUENCE_NUMBER'}}");
        if (start.Status == 200) { return ValueOf((await RecordsAsync(to("dynamodb"), start.Json))[0]); }
        Assert.Matches("Invalid SequenceNumber|Shard does not exist", start.Json.ToJsonString());
        return null;
    }

    private static string ValueOf(JsonNode? record) => $"{record!["dynamodb"]!["Keys"]!["s"]!["S"]}";

    private static async Task<JsonNode> DescribeAsync(KindConnection db, string arn) =>
        (await DoAsync(db, "DescribeStream", $"'StreamArn':'{arn}'"))["StreamDescription"]!;

    private static async Task<JsonArray> RecordsAsync(KindConnection db, JsonNode start) =>
        (await DoAsync(db, "GetRecords", $"'ShardIterator':'{start["ShardIterator"]}'"))["Records"]!.AsArray();

    private static async Task<JsonNode> DoAsync(KindConnection db, string operation, string members)
    {
        RawTableResponse response = await db.AskAsync(operation, $"{{{members}}}");
        Assert.True(response.Status == 200, $"{operation}: {response.Json}");
        return response.Json;
    }
}
