using Quorate.Core;
using Quorate.Kafka.Door;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>Describes Kafka keyspaces to the simulator.</summary>
internal static class KafkaSimKind
{
    private const int RowsPerConversionStep = 25; // Faults and writes should meet a partition that is half copied.

    public static SimKind Kind { get; } = new(KafkaKind.Machine, Idle(), Workload)
    {
        Shapes = ShardedKafkaScenario.Shapes,
        Parts = new SimKafkaParts(),
        OnNode = static (_, node) =>
            KafkaKind.WithListeners(shard => node.Shared<ShardChanges>().ListenerOf(shard), RowsPerConversionStep),
        Scenarios =
        [
            new(
                "kafka",
                "Idempotent producers, consumers, transactions and committed offsets under random faults.",
                KafkaScenario.Plan),
            new(
                "groups",
                "Consumers join and leave a group under random faults: at-least-once and exactly-once delivery.",
                KafkaScenario.Groups),
            new(
                "group-protocols",
                "Consumers of the classic protocol and of KIP-848 share one group under random faults.",
                KafkaScenario.GroupProtocols),
            new(
                "order",
                "Producers without idempotence pipeline requests of mixed sizes while leaders change.",
                OrderScenario.Plan),
            new(
                "late-requests",
                "Kafka requests arrive long after their clients have abandoned them.",
                KafkaScenario.LateRequests),
            new(
                "kafka-shards",
                "Kafka producers, transactions and consumer groups on shards that move and split under faults.",
                static seed => seed % 8 == 7 ? CommitScenario.Plan(seed) : ShardedKafkaScenario.Plan(seed)),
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
