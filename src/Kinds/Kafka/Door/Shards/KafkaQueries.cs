using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Kafka.Machine;
using Quorate.Node;

namespace Quorate.Kafka.Door.Shards;

/// <summary>What the door answers for other members, which have authorized their clients.</summary>
internal static class KafkaQueries
{
    /// <summary>The context is true for every shard of a Kafka keyspace but the first.</summary>
    public static readonly QueryTable<bool> Table = new QueryTable<bool>()
        .AddCommands(static (hasPartitions, _) => hasPartitions)
        .Add(PartitionQuery.Code, static (hasPartitions, ref from) =>
            hasPartitions ? PartitionQuery.Read(ref from) : null)
        .Add(LogEndQuery.Code, static (_, ref _) => new LogEndQuery())
        .Add(EpochQuery.Code, static (hasPartitions, ref _) => hasPartitions ? new EpochQuery() : null)
        .Add(AppliedQuery.Code, static (hasPartitions, ref from) =>
            hasPartitions ? new AppliedQuery(from.U16()) : null);

    public static ShardClient ClientOf(INodeClient node) => new(node, KafkaKind.Machine.Name);

    /// <summary>Answers the door of another member.</summary>
    public static ValueTask<ProposeResult> AnswerAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        bool hasPartitions = node.Keyspaces.Find(shard) is { } keyspace && keyspace.Machine == KafkaKind.Machine.Id
            && keyspace.Shard != shard;
        return ClientOf(node).AnswerAsync(Table, hasPartitions, shard, question, stop);
    }
}
