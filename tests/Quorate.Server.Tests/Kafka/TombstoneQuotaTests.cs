using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Records;
using Xunit;

namespace Quorate.Server.Tests.Kafka;

/// <summary>What a producer sees of a compacted topic at the keyspace's quota.</summary>
[Trait("Category", "Long")]
public sealed class TombstoneQuotaTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task A_tombstone_frees_the_space_of_its_key(int shards)
    {
        var kind = new KafkaSample();
        await using var cluster = new KindCluster([kind], "a") { Shards = shards };
        await cluster.CreateAsync();
        using KindConnection client = cluster.Connect(kind, "a");
        await new Ledger(kind).BeginAsync(client);
        await KafkaRemovals.SetAsync(client, "cleanup.policy", "compact");
        await Eventually.TrueAsync(async () =>
        {
            // A shard learns of the new setting a moment later, and refuses records without a key from then on.
            using KindConnection other = cluster.Connect(kind, "a");
            return await KafkaSample.ProduceAsync(other, new(null, null)) == StreamError.InvalidRecord;
        });
        byte[] noise = new byte[500_000];
        new Prng(1).Fill(noise);
        var record = new StreamRecord("k"u8.ToArray(), noise);
        Assert.Equal(StreamError.None, await KafkaSample.ProduceAsync(client, record));
        await cluster.SetQuotaAsync(kind, 400_000);
        await Eventually.TrueAsync(() => cluster.NodeOf("a").Problems.Count > 0);
        using (KindConnection refused = cluster.Connect(kind, "a"))
        {
            Assert.Equal(StreamError.StorageError, await KafkaSample.ProduceAsync(refused, record));
        }

        Assert.Equal(StreamError.None, await KafkaSample.ProduceAsync(client, record with { Value = null }));
        await Eventually.TrueAsync(() => cluster.NodeOf("a").Problems.Count == 0);
    }
}
