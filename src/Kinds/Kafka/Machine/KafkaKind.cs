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
            Dumps = new RecordDumpContent(slots: null, DumpedRows.IsWellFormed),
            WhyOneGroup = "transactions and committed offsets cannot span shards yet",
        };
}
