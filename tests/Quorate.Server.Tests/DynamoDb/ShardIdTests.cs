using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.DynamoDb.Door.Streams;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Fixtures;
using Quorate.Simulation;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Server.Tests.DynamoDb;

/// <summary>Consumers read a time from the id of a stream shard, and list only what follows their last id.</summary>
public sealed class ShardIdTests
{
    private static readonly DynamoDbSample Kind = new();

    [Fact]
    [Trait("Category", "Slow")]
    public Task The_children_of_each_split_follow_all_known_shards_and_no_listing_is_throttled() =>
        SimKindCluster.RunAsync([Kind], shards: 2, async cluster =>
        {
            using KindConnection client = cluster.Connect(Kind, "a");
            JsonNode created = await client.DemandAsync(
                "CreateTable",
                "{'TableName':'list','StreamSpecification':{'StreamEnabled':true,'StreamViewType':'KEYS_ONLY'},"
                + $"{DynamoDbSample.Schema}}}");
            string stream = $"'StreamArn':'{created["TableDescription"]!["LatestStreamArn"]}'";
            List<string> known = [.. (await ListAsync("null")).Select(IdOf)];
            string[] open = [.. known];
            ShardId[] shards = [.. cluster.Simulator.Created.Find(Kind.Name)!.Shards];
            foreach ((int parent, int slot) in ((int, int)[])[(1, 14_000), (1, 12_000), (0, 4_000)])
            {
                await cluster.PassAsync(TimeSpan.FromSeconds(10));
                long before = Eventually.Clock.GetUtcNow().ToUnixTimeMilliseconds();
                var split = new KvCommand.ShardSplit(shards[parent].Value, slot);
                cluster.Simulator.LeaderOf(ShardId.Cluster)!.Do(core => SimCluster.Propose(core, split, _ => { }));
                JsonArray children = [];
                await Eventually.TrueAsync(async () => (children = await ListAsync($"'{known[^1]}'")).Count > 0);
                Assert.Equal([open[parent], open[parent]], children.Select(static one => $"{one!["ParentShardId"]}"));
                known.AddRange(children.Select(IdOf));
                open[parent] = known[^2];
                Assert.InRange(long.Parse(known[^1].Split('-')[1], CultureInfo.InvariantCulture) - before, -100, 9_000);
            }

            Assert.Equal(known.Order(StringComparer.Ordinal), known);
            Assert.All(known, static id => Assert.Matches(@"^shardId-000000018\d{11}-[0-9a-f]{8}$", id));

            async Task<JsonArray> ListAsync(string after)
            {
                RawTableResponse response =
                    await client.AskAsync("DescribeStream", $"{{{stream},'ExclusiveStartShardId':{after}}}");
                Assert.True(response.Status == 200, $"{response.Json}");
                return response.Json["StreamDescription"]!["Shards"]!.AsArray();
            }
        });

    [Fact]
    public void The_shards_of_an_earlier_release_keep_their_ids()
    {
        var shard = new TableHarness(new(0, SlotRange.Count - 1)) { Level = FeatureLevel.FifthRelease - 1 };
        StreamDefinition stream =
            shard.Create(TableHarness.Plain with { Stream = new(StreamViewType.KeysOnly) }).Stream!;
        var split = new CommittedCommand(default, HybridTime.FromUnixMilliseconds(shard.Wall + 5), []);
        shard.Machine.Split(8_000, split with { Level = shard.Level }, shard.Store);
        shard.Machine.Split(4_000, split, shard.Store);

        long[] generations = [.. StreamHead.Find(shard.Store, stream.Id).Segments.Select(static one => one.Generation)];
        string[] ids =
            ["shardId-0000000000-0000000016", "shardId-0000000001-0000000016", "shardId-00000001700000000005-00000010"];
        Assert.Equal(ids, generations.Select(one => $"{StreamShardId.Of(stream, one, origin: 16)}"));
        Assert.Equal(generations, ids.Select(id => StreamShardId.Parse(id)!.Value.GenerationIn(stream)));
        Assert.True(StreamShardId.Parse(ids[^1])!.Value.Follows("shardId-0298000000-0000000000")); // From a restore.
    }

    private static string IdOf(JsonNode? shard) => $"{shard!["ShardId"]}";
}
