using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>Further Kafka clients while leaders are killed.</summary>
[Trait("Category", "Long")]
public sealed class KafkaKillTests
{
    [Fact]
    public async Task Librdkafka_sends_offsets_after_its_group_coordinator_has_died()
    {
        string python = KafkaCluster.FindNewerPython();
        using var kafka = new KafkaCluster(3);
        using var producer = new RunningTool(python, KafkaCluster.Script("send_offsets.py"), kafka.Brokers);
        ServerProcess leader = await kafka.FindLeaderAsync();
        int committed = producer.WaitForLines(2).Length;
        leader.Kill();
        producer.WaitForLines(committed + 3);
    }

    // This client uses flexible versions, topic ids, fetch sessions and leader epochs.
    [Theory]
    [InlineData(1, "classic")]
    [InlineData(3, "consumer")]
    public async Task Platformatic_loses_nothing_when_leaders_are_killed(int shards, string groupProtocol)
    {
        using var kafka = new KafkaCluster(3, shards, replicas: 3);
        using var producers = new NumberProducers(kafka.Brokers, new RunningTool(
            "/usr/bin/env", $"NODE_PATH={KafkaCluster.FindNodePackages()}", Tool.Find("node"),
            KafkaCluster.Script("numbers_platformatic.cjs"), kafka.Brokers, NumberProducers.Topic, groupProtocol));
        await producers.WaitForAsync(200);
        for (int round = 0; round < 2; round++)
        {
            (await kafka.FindLeaderAsync()).Kill();
            await producers.WaitForAsync(producers.Acknowledged.Length + 200);
            kafka.Cluster.StartAll();
        }

        producers.StopAndDemandRecords();
    }
}
