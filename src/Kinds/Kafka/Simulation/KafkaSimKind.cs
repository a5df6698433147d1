using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>Describes Kafka keyspaces to the simulator.</summary>
internal static class KafkaSimKind
{
    public static SimKind Kind { get; } = new(KafkaKind.Machine, Idle(), Workload)
    {
        Scenarios =
        [
            new(
                "kafka",
                "Clients of the Kafka door under the sweep's faults: idempotent producers, consumers, "
                + "transactions, offsets of groups.",
                KafkaScenario.Plan),
            new(
                "groups",
                "Members of a consumer group come and go under the sweep's faults; every record is read, and with"
                + " transactions worked on exactly once.",
                KafkaScenario.Groups),
            new(
                "order",
                "Kafka producers without idempotence pipeline requests of mixed sizes while leaders change: none "
                + "may swap.",
                OrderScenario.Plan),
            new(
                "late-requests",
                "Requests to the Kafka door arrive long after their clients have given them up and gone on.",
                KafkaScenario.LateRequests),
        ],
    };

    /// <summary>The Kafka door of a keyspace, on all nodes.</summary>
    public static SimKafkaDoor KafkaOf(this SimCluster cluster, ShardId shard) =>
        cluster.DoorOf(shard, () => new SimKafkaDoor(cluster, shard));

    private static KafkaProducerWorkload Workload(ShardId shard, Prng random) =>
        new() { Shard = shard, Clients = 2 + random.Below(6), Keys = 1 + random.Below(3) };

    private static byte[] Idle()
    {
        var command = new ByteWriter();
        DeleteTopic.Write(command, "none");
        return command.ToArray();
    }
}
