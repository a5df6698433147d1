using Quorate.Client;
using Quorate.Conformance.Tests.Kafka;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>The sample HelloConsumer, which has default settings, while it and the leaders are killed.</summary>
[Trait("Category", "Long")]
public sealed class DotnetConsumerKillTests(ITestOutputHelper output)
{
    private const int Batches = 10;
    private const int BatchSize = 100;

    [Fact]
    public async Task Each_of_1000_records_is_applied_once()
    {
        using var kafka = new KafkaCluster(3);
        ClusterProcesses cluster = kafka.Cluster;
        cluster.Run("keyspace create redis --kind redis");
        Tool.Quorate(["stream", "create", "sales", "--partitions", "3", "--endpoints", kafka.Brokers]).Succeeded();
        var options = new QuorateClientOptions { CallTimeout = Eventually.Deadline };
        foreach (ServerProcess server in cluster.Servers) { options.Endpoints.Add(server.Endpoint); }
        using var client = new QuorateClient(options);

        RunningTool consumer = SampleTests.Sample("HelloConsumer", cluster.Endpoints);
        try
        {
            for (int batch = 0; batch < Batches; batch++)
            {
                int first = batch * BatchSize;
                await client.TransactAsync(async transaction =>
                {
                    foreach (int key in Enumerable.Range(first, BatchSize))
                    {
                        transaction.Kafka("kafka").Produce("sales", $"{key}", "1");
                    }
                });

                // Each kill comes while the consumer works on a batch.
                ServerProcess leader = await cluster.LeaderOfAsync(batch % 4 == 0 ? "kafka" : "redis");
                int applied = (await AppliedAsync(first + 1)).Count;
                if (batch % 3 == 1)
                {
                    consumer.Kill();
                    consumer.Dispose();
                    consumer = SampleTests.Sample("HelloConsumer", cluster.Endpoints);
                    output.WriteLine($"Killed the consumer after {applied} records.");
                }
                else
                {
                    leader.Kill();
                    output.WriteLine($"Killed a leader after {applied} records.");
                    await AppliedAsync(first + BatchSize);
                    ServerProcess.StartAll([leader]);
                }
            }

            IReadOnlyList<RedisReply> counts = await AppliedAsync(Batches * BatchSize);
            Assert.Equal(Enumerable.Repeat(1L, Batches * BatchSize), counts.Select(static count => count.AsInt64()));
        }
        finally
        {
            consumer.Dispose();
        }

        // Returns how often each record has been applied.
        async Task<IReadOnlyList<RedisReply>> AppliedAsync(int atLeast)
        {
            IReadOnlyList<RedisReply> counts = [];
            await Eventually.TrueAsync(
                async () => (counts = (await client.TransactAsync(
                    async one => one.Redis("redis").Execute("HVALS", "revenue"))).Value.AsList()).Count >= atLeast,
                $"{atLeast} applied records", () => $"{counts.Count} are applied. {consumer.Error}");
            return counts;
        }
    }
}
