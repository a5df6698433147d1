using System.Text;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Server.Tests.Redis;

/// <summary>What Redis clients see of a keyspace's quota.</summary>
public sealed class QuotaTests
{
    // The keys spread over the shards, so each member holds only a part of the keyspace.
    [Fact]
    public Task A_fast_client_exceeds_the_quota_of_a_sharded_keyspace_by_a_tenth_at_most()
    {
        const int ValueBytes = 100_000, QuotaValues = 50;
        var kind = new RedisSample();
        return SimKindCluster.RunAsync([kind], shards: 6, async cluster =>
        {
            await cluster.SetQuotaAsync(kind, QuotaValues * ValueBytes);
            using KindConnection client = cluster.Connect(kind, "a");
            int stored = 0;
            for (int i = 0; i < 3 * QuotaValues; i++)
            {
                await client.SendAsync(RedisSample.Command("SET", $"k{i}", new string('v', ValueBytes)));
                if (await client.ReadLineAsync() == "+OK") { stored++; }
            }

            Assert.InRange(stored, QuotaValues / 2, QuotaValues * 11 / 10);
        });
    }

    [Fact]
    public Task A_script_that_adds_data_at_the_quota_is_undone()
    {
        var kind = new RedisSample();
        return SimKindCluster.RunAsync([kind], shards: 0, async cluster =>
        {
            using KindConnection client = cluster.Connect(kind, "a");
            var ledger = new Ledger(kind);
            await ledger.BeginAsync(client);
            await cluster.SetQuotaAsync(kind, 1);
            await client.SendAsync(RedisSample.Command("EVAL", "redis.call('del','list') redis.pcall('set',1,1)", "0"));
            Assert.Matches("^-OOM .*--quota-bytes.*nothing of it", await client.ReadLineAsync());
            await client.SendAsync(RedisSample.Command("SCRIPT", "LOAD", "return 1"));
            Assert.Matches("^-OOM ", await client.ReadLineAsync());
            await ledger.CheckAsync(client);
        });
    }

    [Fact]
    public async Task A_pipeline_reads_and_deletes_between_writes_that_the_quota_refuses()
    {
        var kind = new RedisSample();
        await using var cluster = new KindCluster([kind], "a");
        await cluster.CreateAsync();
        using KindConnection client = cluster.Connect(kind, "a");
        await new Ledger(kind).BeginAsync(client);
        using RpcClient admin = cluster.Admin("a");
        var update = new KeyspaceUpdateRequest { Name = kind.Name, QuotaBytes = 1 };
        await admin.CallAsync(Rpcs.KeyspaceUpdate, update, Eventually.Deadline, TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => cluster.NodeOf("a").Problems.Count > 0);
        Assert.Equal([Answer.Refused], await Ledger.SendAsync(kind, client, "v"));

        await client.SendAsync(Encoding.ASCII.GetBytes("SET a 1\r\nLLEN list\r\nSET a 2\r\nDEL list\r\n"));
        Assert.Matches("^-OOM .*--quota-bytes", await client.ReadLineAsync());
        Assert.Equal(":1", await client.ReadLineAsync());
        Assert.StartsWith("-OOM ", await client.ReadLineAsync(), StringComparison.Ordinal);
        Assert.Equal(":1", await client.ReadLineAsync());
    }
}
