using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Topics;

/// <summary>A topic that clients write to.</summary>
/// <param name="keyspace">Its keyspace.</param>
/// <param name="shard">The shard that has the partitions.</param>
/// <param name="view">The rows.</param>
/// <param name="topic">The topic.</param>
/// <param name="isCommitted">For a reader of committed records: batches end where a transaction is open.</param>
internal sealed class RowsTopic(KafkaKeyspace keyspace, ShardId shard, IReadView view, Topic topic, bool isCommitted) : ITopicView
{
    private (int Partition, PartitionExtent Extent) _last = (-1, default); // A fetch asks several times in a row.

    /// <inheritdoc/>
    public int Partitions => topic.Partitions.Length;

    /// <inheritdoc/>
    /// <remarks>What is there by now is no news, though it is behind the offset: a gap that a compaction has left, or a batch for which there was no room.</remarks>
    public Arrivals.Place PlaceOf(int partition, long offset)
    {
        PartitionExtent extent = ExtentOf(partition);
        long end = Math.Max(offset, isCommitted ? extent.Stable : extent.Next);
        return new(keyspace.Shards.ArrivalsOf(shard, isCommitted), shard, topic.Partitions[partition], end);
    }

    /// <inheritdoc/>
    public int EpochOf(int partition) => LeaderEpoch.Of(view);

    /// <inheritdoc/>
    public ImmutableArray<EpochStart> EpochStartsOf(int partition) =>
        StreamQueries.EpochStarts(view, topic.Partitions[partition]);

    /// <inheritdoc/>
    public PartitionExtent ExtentOf(int partition)
    {
        if (_last.Partition != partition)
        {
            _last = (partition, StreamQueries.Extent(view, topic.Partitions[partition]));
        }

        return _last.Extent;
    }

    /// <inheritdoc/>
    public bool StartsAtReset(int partition) =>
        StreamReset.HasCutAt(view, topic.Partitions[partition], ExtentOf(partition).Start);

    /// <inheritdoc/>
    public ShardId? LockOf(int partition) => Reservation.Find(view, topic.Partitions[partition]) is null ? null : shard;

    /// <inheritdoc/>
    public PartitionHold? HoldOf(int partition) =>
        PartitionHold.Read(view, topic.Partitions[partition], ExtentOf(partition));

    /// <inheritdoc/>
    public (long Time, long Offset) FindTime(int partition, long time) => StreamQueries.FindTime(view, topic.Partitions[partition], ExtentOf(partition), time);

    /// <inheritdoc/>
    public int FirstBatchBytes(int partition, long offset) =>
        StreamQueries.BatchBytes(view, topic.Partitions[partition], offset);

    /// <inheritdoc/>
    public int CopyBatches(int partition, long offset, int mostBytes, bool hasOneAtLeast, ByteWriter to)
    {
        PartitionExtent extent = ExtentOf(partition);
        return StreamQueries.CopyBatches(view, topic.Partitions[partition], offset, isCommitted ? extent.Stable : extent.Next, mostBytes, hasOneAtLeast, to);
    }

    /// <inheritdoc/>
    public List<AbortedTransaction> AbortedIn(int partition, long from, long until) => TransactionQueries.AbortedIn(view, topic.Partitions[partition], from, until);
}
