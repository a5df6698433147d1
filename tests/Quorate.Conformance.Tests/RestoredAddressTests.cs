using Quorate.Conformance.Tests.Kafka;
using Quorate.Conformance.Tests.Redis;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A restore removes the members' addresses, but even the first client afterwards finds a server.</summary>
[Trait("Category", "Long")]
public sealed class RestoredAddressTests
{
    [Fact]
    public void Kafka_metadata_names_a_broker()
    {
        using var kafka = new KafkaCluster(1);
        kafka.Kcat("value", "-P", "-t", "t");
        AfterEachRestore(kafka.Cluster, "kafka", () =>
            Assert.Contains($"{kafka.Brokers} (controller)", kafka.Kcat(null, "-L"), StringComparison.Ordinal));
    }

    [Fact]
    public void A_Redis_cluster_names_a_master()
    {
        using var redis = new RedisCluster(1);
        AfterEachRestore(redis.Cluster, "redis", () => Eventually.True(() =>
        {
            try
            {
                using var client = new RedisClient(redis.ClusterPortOf(0));
                Assert.Contains("myself,master", client.Do("CLUSTER NODES"), StringComparison.Ordinal);
                return true;
            }
            catch (IOException)
            {
                return false; // A member closes all connections when it notices that the keyspace was replaced.
            }
        }));
    }

    // A background task also publishes the addresses, so a single round could pass by chance.
    private static void AfterEachRestore(ClusterProcesses cluster, string keyspace, Action check)
    {
        string backup = Path.Combine(cluster.DataDirectory, "backup");
        Run("backup", "--keyspace", keyspace, "--to", backup);
        for (int round = 0; round < 3; round++)
        {
            Run("keyspace", "delete", keyspace, "--yes");
            Run("restore", backup, "--keyspace", keyspace);
            check();
        }

        void Run(params string[] words) => Tool.Quorate([.. words, "--endpoints", cluster.Endpoints]).Succeeded();
    }
}
