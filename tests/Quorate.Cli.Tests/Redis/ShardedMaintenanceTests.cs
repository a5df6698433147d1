using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Cli.Tests.Redis;

/// <summary>Maintenance calls do not pass the first shard off as the whole keyspace.</summary>
[Trait("Category", "Long")]
public sealed class ShardedMaintenanceTests
{
    private static readonly RedisSample Kind = new();

    [Fact]
    public async Task The_hash_covers_every_shard_and_move_leader_names_its_shard()
    {
        await using var cluster = new KindCluster([Kind], "a") { Shards = 4 };
        await cluster.CreateAsync();
        using KindConnection client = cluster.Connect(Kind, "a");
        await new Ledger(Kind).BeginAsync(client);
        List<uint> hashes = [];
        foreach (string key in (string[])["a", "b", "c", "d"]) // One in each shard.
        {
            await client.SendAsync(RedisSample.Command("SET", key, "v"));
            Assert.Equal("+OK", await client.ReadLineAsync());
            hashes.Add(await cluster.EqualHashAsync(Kind));
        }

        Assert.Distinct(hashes);
        Assert.Matches("leader of the first shard", await cluster.RunAsync("member move-leader a --keyspace redis"));
    }

    [Fact]
    public async Task A_member_that_lacks_a_shard_refuses_the_hash()
    {
        await using var cluster = new KindCluster([Kind], "a", "b", "c") { Shards = 4 };
        await cluster.CreateAsync(replicas: 1);
        using RpcClient client = cluster.Admin("a", Kind);
        var hash = new Rpc<HashRequest, HashResponse>("etcdserverpb.Maintenance", "Hash", HashResponse.Parser);
        await Eventually.HoldsAsync(async () =>
        {
            RpcFailure refusal =
                await Assert.ThrowsAsync<RpcFailure>(() => client.CallAsync(hash, new(), Eventually.Deadline));
            Assert.Contains("lacks some shards", refusal.Message, StringComparison.Ordinal);
        });
    }
}
