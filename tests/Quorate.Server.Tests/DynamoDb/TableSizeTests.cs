using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Simulation;
using Xunit;

namespace Quorate.Server.Tests.DynamoDb;

public sealed class TableSizeTests
{
    private const int Count = 24;
    private const string Table = "'TableName':'list'";

    private static readonly DynamoDbSample Kind = new();

    [Fact]
    public Task A_description_omits_the_sizes_while_a_shard_is_unavailable() => SimKindCluster.RunAsync(
        [Kind], shards: 4, async cluster =>
        {
            ShardId first = cluster.ShardOf(Kind);
            SimNode serving = cluster.Simulator.LeaderOf(first)!;
            SimNode failing = serving.Core!.Keyspaces.Find(first)!.Shards
                .Select(shard => cluster.Simulator.LeaderOf(shard)!).First(node => node != serving);
            using KindConnection client = cluster.Connect(Kind, $"{(char)('a' + serving.Index)}");
            await client.DemandAsync("CreateTable", $"{{{Table},{DynamoDbSample.Schema}}}");
            for (int i = 0; i < Count; i++)
            {
                await client.DemandAsync("PutItem", $"{{{Table},'Item':{{'p':{{'S':'p{i}'}},'s':{{'S':'s'}}}}}}");
            }

            Assert.Equal(Count, (int?)(await DescribeAsync())["ItemCount"]);
            JsonNode updated = await client.DemandAsync("UpdateTable", $"{{{Table},'DeletionProtectionEnabled':true}}");
            Assert.Equal(Count, (int?)updated["TableDescription"]!["ItemCount"]);

            failing.Kill();
            JsonNode partial = await DescribeAsync();
            Assert.Equal("ACTIVE", (string?)partial["TableStatus"]);
            Assert.Null(partial["ItemCount"]);
            Assert.Null(partial["TableSizeBytes"]);

            failing.Start();
            await Eventually.TrueAsync(async () => (int?)(await DescribeAsync())["ItemCount"] == Count);

            async Task<JsonNode> DescribeAsync() =>
                (await client.DemandAsync("DescribeTable", $"{{{Table}}}"))["Table"]!;
        });
}
