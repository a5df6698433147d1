using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Kafka.Machine;

/// <summary>Describes Kafka keyspaces to shared code.</summary>
public static class KafkaKind
{
    /// <summary>The kind.</summary>
    public static MachineKind Machine { get; } =
        new(4, "kafka", FeatureLevel.KafkaKeyspaces, static (_, _) => new KafkaMachine())
        {
            WhyOneGroup = "transactions and committed offsets cannot span shards yet",
        };
}
