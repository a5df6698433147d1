using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Shards;

/// <summary>A topic of a sharded keyspace. Each partition is read from the view of its shard.</summary>
internal sealed class ShardedTopic(Topic topic, PartitionViews views) : ITopicView
{
    /// <inheritdoc/>
    public int Partitions => topic.Partitions.Length;

    /// <inheritdoc/>
    public bool Serves(int partition) => views.Find(topic, partition) is not null;

    /// <inheritdoc/>
    public Arrivals.Place PlaceOf(int partition, long offset) => Of(partition).PlaceOf(partition, offset);

    /// <inheritdoc/>
    public ShardId? LockOf(int partition) => Of(partition).LockOf(partition);

    /// <inheritdoc/>
    public PartitionHold? HoldOf(int partition) => Of(partition).HoldOf(partition);

    /// <inheritdoc/>
    public int EpochOf(int partition) => Of(partition).EpochOf(partition);

    /// <inheritdoc/>
    public ImmutableArray<EpochStart> EpochStartsOf(int partition) => Of(partition).EpochStartsOf(partition);

    /// <inheritdoc/>
    public PartitionExtent ExtentOf(int partition) => Of(partition).ExtentOf(partition);

    /// <inheritdoc/>
    public bool StartsAtReset(int partition) => Of(partition).StartsAtReset(partition);

    /// <inheritdoc/>
    public (long Time, long Offset) FindTime(int partition, long time) => Of(partition).FindTime(partition, time);

    /// <inheritdoc/>
    public int FirstBatchBytes(int partition, long offset) => Of(partition).FirstBatchBytes(partition, offset);

    /// <inheritdoc/>
    public int CopyBatches(int partition, long offset, int mostBytes, bool hasOneAtLeast, ByteWriter to) =>
        Of(partition).CopyBatches(partition, offset, mostBytes, hasOneAtLeast, to);

    /// <inheritdoc/>
    public List<AbortedTransaction> AbortedIn(int partition, long from, long until) =>
        Of(partition).AbortedIn(partition, from, until);

    private ITopicView Of(int partition) => views.Find(topic, partition)!;
}
