using System.Text.Json.Nodes;
using Quorate.Core;
using Xunit;

namespace Quorate.DynamoDb.Tests.Api;

/// <summary>What a consumer sees of a table's earlier streams.</summary>
public sealed class StreamCallTests : ApiDoor
{
    private const string Enable = "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'KEYS_ONLY'}";

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Earlier_streams_are_listed_and_read_for_a_day()
    {
        Door.Node.Started = DateTimeOffset.UnixEpoch;
        string disabled = await StreamOfAsync("UpdateTable", $"$T,{Enable}");
        await DoAsync("UpdateTable", "$T,'StreamSpecification':{'StreamEnabled':false}");
        string deleted = await StreamOfAsync("UpdateTable", $"$T,{Enable}");
        await DoAsync("DeleteTable", "$T");
        await ExpectAsync("ListTables", "", "'TableNames':[]");
        Assert.Equal([deleted, disabled], await ListAsync());
        string current = await StreamOfAsync("CreateTable", $"$shop,{Enable}");
        Assert.Equal([current, deleted, disabled], await ListAsync());

        foreach (string arn in (string[])[disabled, deleted])
        {
            JsonNode stream = (await DoAsync("DescribeStream", $"'StreamArn':'{arn}'"))["StreamDescription"]!;
            Assert.Equal("DISABLED", $"{stream["StreamStatus"]}");
            string shard = $"'StreamArn':'{arn}','ShardId':'{stream["Shards"]![0]!["ShardId"]}'";
            JsonNode start = await DoAsync("GetShardIterator", $"{shard},'ShardIteratorType':'TRIM_HORIZON'");
            JsonNode page = await DoAsync("GetRecords", $"'ShardIterator':'{start["ShardIterator"]}'");
            Assert.Single(page["Records"]!.AsArray());
            Assert.Null(page["NextShardIterator"]);
            Assert.StartsWith($"{arn}|1|", $"{start["ShardIterator"]}", StringComparison.Ordinal);

            // An iterator from before the upgrade stays valid.
            Door.Node.Level = FeatureLevel.AmazonIterators - 1;
            start = await DoAsync("GetShardIterator", $"{shard},'ShardIteratorType':'TRIM_HORIZON'");
            Assert.EndsWith(arn, $"{start["ShardIterator"]}", StringComparison.Ordinal);
            Door.Node.Level = FeatureLevel.AmazonIterators;
            await DoAsync("GetRecords", $"'ShardIterator':'{start["ShardIterator"]}'");
        }

        Door.Node.Clock += TimeSpan.MillisecondsPerDay + 1;
        await Eventually.TrueAsync(async () => await ListAsync() is [var only] && only == current);
        Assert.Equal("ResourceNotFoundException", (await AskAsync("DescribeStream", $"'StreamArn':'{deleted}'")).Code);
    }

    // Enables a stream, and gives it one record.
    private async Task<string> StreamOfAsync(string operation, string members)
    {
        string arn = $"{(await DoAsync(operation, members))["TableDescription"]!["LatestStreamArn"]}";
        await DoAsync("PutItem", "$T,'Item':{$1,'v':{'S':'" + arn + "'}}");
        return arn;
    }

    private async Task<List<string>> ListAsync()
    {
        List<string> arns = [];
        for (string? after = "null"; after is not null;)
        {
            JsonNode page = await DoAsync("ListStreams", $"$T,'Limit':1,'ExclusiveStartStreamArn':{after}");
            arns.AddRange(page["Streams"]!.AsArray().Select(static stream => $"{stream!["StreamArn"]}"));
            after = page["LastEvaluatedStreamArn"]?.ToJsonString();
        }

        return arns;
    }
}
