using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>The brokers that clients are told of are the members that are alive.</summary>
[Trait("Category", "Long")]
public sealed class KafkaBrokerTests
{
    [Fact]
    public async Task Every_member_leaves_out_a_dead_broker_and_names_it_again_when_it_returns()
    {
        using var kafka = new KafkaCluster(3);
        kafka.Kcat("record", "-P", "-t", "t");

        kafka.Cluster.Servers[2].Kill();
        await Eventually.HoldsAsync(() => AssertAlive(2));
        kafka.Cluster.StartAll();
        await Eventually.HoldsAsync(() => AssertAlive(3));

        void AssertAlive(int count) => Assert.All(Enumerable.Range(0, count), server =>
        {
            string metadata = Tool.Run(Tool.Find("kcat"), ["-L", "-b", kafka.Brokers.Split(',')[server]]).Output;
            Assert.Contains($" {count} brokers:", metadata, StringComparison.Ordinal);
            Assert.Matches($@"(?m)replicas: 1,2,3, isrs: \d(,\d){{{count - 1}}}$", metadata);
        });
    }
}
