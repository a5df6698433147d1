using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

// Finds partitions in the state of the nodes, in whichever shard they are.
public abstract partial record KafkaWorkload
{
    /// <summary>Returns a partition's offsets at the leader of its shard; null while that has none.</summary>
    private protected PartitionExtent? ExtentOf(SimCluster cluster, uint partition)
    {
        if (ShardOf(cluster, partition) is not { } shard) { return null; }
        using IReadView? view = cluster.LeaderOf(shard)?.Core?.OpenLocalView(shard);
        return view is null || ShardSlots.Read(view)?.Last < PartitionSlots.SlotOf(partition)
            ? null
            : StreamQueries.Extent(view, partition);
    }

    private static bool IsMember(SimCluster cluster, ShardId shard, SimNode node) =>
        !node.IsLost
        && cluster.LeaderOf(shard)?.Core?.StatusOf(shard)?.Members.Any(member => member.Node == node.Id) == true;

    private ShardId? ShardOf(SimCluster cluster, uint partition) =>
        PartitionSlots.SlotOf(partition) == 0 ? Shard
        : cluster.LeaderOf(ShardId.Cluster)?.Core?.Keyspaces.Find(Shard) is { } keyspace
            ? PartitionSlots.ShardOf(keyspace, partition)
            : null;

    // Returns null if the node has no replica of the partition.
    private IReadView? OpenPartition(SimCluster cluster, SimNode node, uint partition) =>
        ShardOf(cluster, partition) is { } shard && IsMember(cluster, shard, node)
            ? node.Core?.OpenLocalView(shard)
            : null;

    // The first shard decides every transaction, so a partition may have only those open that are open there.
    private void DemandAgreement(SimCluster cluster, IReadView first, IReadView rows, uint partition)
    {
        List<(string Id, Transaction Transaction)> all = TransactionQueries.All(first);
        foreach (KnownProducer producer in TransactionQueries.ProducersOf(rows, partition))
        {
            bool isKnown = all.Exists(each => each.Transaction.Markers?.Producer == producer.Id
                || (each.Transaction.Producer == producer.Id
                    && each.Transaction.Partitions.Any(one => PartitionSlots.Current(first, one.Number) == partition)));
            cluster.Demand(
                isKnown || !producer.IsInTransaction,
                SimCheck.States,
                $"{Name}: producer {producer.Id} has a transaction open in partition {partition} that nobody will end");
        }
    }
}
