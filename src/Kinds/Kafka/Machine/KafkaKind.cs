using Quorate.Core;
using Quorate.Kafka.Machine.Shards;
using Quorate.StateMachines;

namespace Quorate.Kafka.Machine;

/// <summary>Describes Kafka keyspaces to shared code.</summary>
public static class KafkaKind
{
    /// <summary>The kind.</summary>
    public static MachineKind Machine { get; } =
        new(4, "kafka", FeatureLevel.KafkaKeyspaces, static (_, _) => new KafkaMachine())
        {
            Dumps = new RecordDumpContent(
                new ShardSlots(), DumpedRows.IsWellFormed, TopicSync.CompleteRestore, DumpedRows.LevelOf),
            Slots = new ShardSlots(),
            ShardedLevel = FeatureLevel.ShardedKafka,
        };
}
