using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.DynamoDb;

/// <summary>Streams and TTL on three members. A consumer sends its requests to all members in turn.</summary>
public sealed class StreamClusterTests : IAsyncDisposable
{
    private const string Table = "'TableName':'events'";
    private const int Items = 24;

    private static readonly DynamoDbSample Kind = new();
    private static readonly string[] Members = ["a", "b", "c"];

    private readonly KindCluster _cluster = new([Kind], Members);
    private readonly List<string> _running = [.. Members];
    private string _stream = "";
    private int _requests;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData("--groups 2", 4)]
    [InlineData("--sites 3", 1)]
    [Trait("Category", "Long")]
    public async Task A_consumer_sees_each_item_created_changed_and_expired(string layout, int shardCount)
    {
        await CreateAsync(layout);
        await CallAsync("UpdateTimeToLive", Table, "'TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}");
        await PutAllAsync(TimeSpan.FromDays(1));
        if (_cluster.NodeOf("a").Keyspaces.Find(Kind.Name)!.Groups is [_, var last])
        {
            await _cluster.RunAsync($"shard split {last.Shard.Value}");
        }

        await WaitForRecordsAsync(Items);
        await PutAllAsync(TimeSpan.FromDays(2));
        await WaitForRecordsAsync(2 * Items);
        await PutAllAsync(TimeSpan.FromDays(-1));
        await Eventually.TrueAsync(async () => (await ReadAllAsync()).Count(IsRemoval) == Items);
        await CallAsync("UpdateTable", Table, "'StreamSpecification':{'StreamEnabled':false}");
        await WaitForStatusAsync("DISABLED");

        List<JsonNode> records = await ReadAllAsync();
        Assert.All(records.GroupBy(static record => $"{record["dynamodb"]!["Keys"]}"), item =>
        {
            Assert.Equal(
                "INSERT MODIFY MODIFY REMOVEService",
                string.Join(' ', item.Select(one => $"{one["eventName"]}{CauseOf(one)}")));
            Assert.Equal(item.Select(SequenceOf).Order(StringComparer.Ordinal), item.Select(SequenceOf));
        });
        Assert.Distinct(records.Select(SequenceOf));
        List<JsonNode> shards = await ShardsAsync();
        Assert.Equal(shardCount, shards.Count);
        Assert.All(shards.Skip(2), child => Assert.Equal($"{shards[1]["ShardId"]}", $"{child["ParentShardId"]}"));
        await CheckIteratorsOfClosedAsync(shards[0]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_stream_of_sites_continues_without_the_first_site()
    {
        await CreateAsync("--sites 3");
        await PutAllAsync(TimeSpan.FromDays(1));
        await WaitForRecordsAsync(Items);
        JsonNode shard = Assert.Single(await ShardsAsync());
        string after = $"'AFTER_SEQUENCE_NUMBER','SequenceNumber':'{SequenceOf((await ReadAllAsync())[^1])}'";
        await PutAllAsync(TimeSpan.FromDays(2));

        ShardId first = _cluster.NodeOf("a").Keyspaces.Find(Kind.Name)!.Sites[0].Shard;
        string down = Members.Single(member => _cluster.NodeOf(member).CanServe(first));
        await _cluster.StopAsync(down);
        _running.Remove(down);
        await PutAllAsync(TimeSpan.FromDays(3));
        await WaitForRecordsAsync(3 * Items);
        Assert.Equal(
            Enumerable.Repeat("MODIFY", 2 * Items),
            (await ReadAsync(shard, after)).Select(one => $"{one["eventName"]}"));
    }

    private static bool IsRemoval(JsonNode record) => $"{record["eventName"]}" == "REMOVE";

    private static string CauseOf(JsonNode record) => $"{record["userIdentity"]?["Type"]}";

    private static string SequenceOf(JsonNode record) => $"{record["dynamodb"]!["SequenceNumber"]}";

    private async Task CheckIteratorsOfClosedAsync(JsonNode shard)
    {
        string[] all = [.. (await ReadAsync(shard, "'TRIM_HORIZON'")).Select(SequenceOf)];
        string second = $"_SEQUENCE_NUMBER','SequenceNumber':'{all[1]}'";
        Assert.Equal(all[^1], $"{shard["SequenceNumberRange"]!["EndingSequenceNumber"]}");
        Assert.Equal(all[1..], (await ReadAsync(shard, $"'AT{second}")).Select(SequenceOf));
        Assert.Equal(all[2..], (await ReadAsync(shard, $"'AFTER{second}")).Select(SequenceOf));
        Assert.Empty(await ReadAsync(shard, "'LATEST'"));
    }

    private async Task CreateAsync(string layout)
    {
        await _cluster.StartAsync(Members);
        await _cluster.RunAsync($"keyspace create dynamodb --kind dynamodb {layout}");
        JsonNode created = await CallAsync(
            "CreateTable", Table, DynamoDbSample.Schema,
            "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'KEYS_ONLY'}");
        _stream = $"'StreamArn':'{created["TableDescription"]!["LatestStreamArn"]}'";
        await WaitForStatusAsync("ENABLED");
    }

    private async Task<JsonNode> CallAsync(string operation, params string[] fields)
    {
        using KindConnection client = _cluster.Connect(Kind, _running[_requests++ % _running.Count]);
        return await client.DemandAsync(operation, $"{{{string.Join(',', fields)}}}");
    }

    private async Task PutAllAsync(TimeSpan life)
    {
        long time = (DateTimeOffset.UtcNow + life).ToUnixTimeSeconds();
        for (int i = 0; i < Items; i++)
        {
            await CallAsync("PutItem", Table, $"'Item':{{'p':{{'S':'{i}'}},'s':{{'S':'s'}},'t':{{'N':'{time}'}}}}");
        }
    }

    private Task WaitForRecordsAsync(int count) =>
        Eventually.TrueAsync(async () => (await ReadAllAsync()).Count == count);

    private Task WaitForStatusAsync(string status) => Eventually.TrueAsync(async () =>
        $"{(await CallAsync("DescribeStream", _stream))["StreamDescription"]!["StreamStatus"]}" == status);

    private async Task<List<JsonNode>> ShardsAsync()
    {
        List<JsonNode> shards = [];
        for (string? after = "null"; after is not null;)
        {
            JsonNode page = await CallAsync("DescribeStream", _stream, "'Limit':3", $"'ExclusiveStartShardId':{after}");
            shards.AddRange(page["StreamDescription"]!["Shards"]!.AsArray()!);
            after = page["StreamDescription"]!["LastEvaluatedShardId"]?.ToJsonString();
        }

        return shards;
    }

    private async Task<List<JsonNode>> ReadAllAsync()
    {
        List<JsonNode> records = [];
        foreach (JsonNode shard in await ShardsAsync()) { records.AddRange(await ReadAsync(shard, "'TRIM_HORIZON'")); }
        return records;
    }

    private async Task<List<JsonNode>> ReadAsync(JsonNode shard, string start)
    {
        List<JsonNode> records = [];
        string position = $"'ShardId':'{shard["ShardId"]}','ShardIteratorType':{start}";
        JsonNode? iterator = (await CallAsync("GetShardIterator", _stream, position))["ShardIterator"];
        for (int before = -1; iterator is not null && records.Count > before;)
        {
            before = records.Count;
            JsonNode page = await CallAsync("GetRecords", $"'ShardIterator':'{iterator}','Limit':20");
            records.AddRange(page["Records"]!.AsArray()!);
            iterator = page["NextShardIterator"];
        }

        Assert.Equal(shard["SequenceNumberRange"]!["EndingSequenceNumber"] is not null, iterator is null);
        return records;
    }
}
