using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Shards;
using Quorate.StateMachines;

namespace Quorate.Kafka.Machine;

/// <summary>Describes Kafka keyspaces to shared code.</summary>
public static class KafkaKind
{
    /// <summary>The kind.</summary>
    public static MachineKind Machine { get; } = WithListeners(static _ => null);

    /// <summary>The kind, with machines that report their changes to the listener of their shard.</summary>
    public static MachineKind WithListeners(
        Func<ShardId, PartitionListener?> listeners, int rowsPerStep = KafkaMachine.DefaultRowsPerStep) =>
        new(4, "kafka", FeatureLevel.KafkaKeyspaces, (shard, _) => new KafkaMachine(listeners(shard), rowsPerStep))
        {
            AccessRows = new AclRows(),
            Dumps = new RecordDumpContent(
                new ShardSlots(), DumpedRows.IsWellFormed, DumpedRows.CompleteRestore, DumpedRows.LevelOf,
                LockTitles.DescribeLoss),
            ShardingNote = "In a sharded keyspace, a Kafka transaction takes more rounds of replication, and becomes "
                + "visible in its partitions at different moments. An unavailable shard stops its partitions and the "
                + "transactions that use them. The conversion cannot be undone. See 'Shard a Kafka keyspace' in "
                + "docs/protocols/kafka.md.",
            Slots = new ShardSlots(),
            LockTitle = LockTitles.Of,
            PartReader = new CommitReader(),
            ShardedLevel = FeatureLevel.ShardedKafka,
        };
}
