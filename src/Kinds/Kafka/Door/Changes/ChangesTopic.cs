using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Machine.Partitions;

namespace Quorate.Kafka.Door.Changes;

/// <summary>The changes of a keyspace as a topic with one partition, as of a moment. A kind of keyspace is one of these.</summary>
internal abstract class ChangesTopic(ChangesFeed feed, int epoch) : ITopicView, IDisposable
{
    /// <summary>True if the consumer may read the source, as of the view that has the changes.</summary>
    public bool IsAllowed { get; set; }

    /// <inheritdoc/>
    public int Partitions => 1;

    /// <inheritdoc/>
    /// <remarks>Whoever has not seen all yet goes on at once. Else it is the end of the topic that counts, since there may be a gap in front of it.</remarks>
    public Arrivals.Place PlaceOf(int partition, long offset) => new(feed.Arrivals, feed.Shard, Partition: 0, IsUnfinished && offset < Extent.Next ? -1 : Math.Max(offset, Extent.Next));

    /// <inheritdoc/>
    public int EpochOf(int partition) => epoch;

    /// <inheritdoc/>
    public ImmutableArray<EpochStart> EpochStartsOf(int partition) => EpochStarts;

    /// <inheritdoc/>
    public PartitionExtent ExtentOf(int partition) => Extent;

    /// <inheritdoc/>
    public (long Time, long Offset) FindTime(int partition, long time) => FindTime(time);

    /// <inheritdoc/>
    /// <remarks>Batches are made as they are read. A record has a value of about this size at most.</remarks>
    public int FirstBatchBytes(int partition, long offset) => 1536 * 1024;

    /// <inheritdoc/>
    public int CopyBatches(int partition, long offset, int mostBytes, bool hasOneAtLeast, ByteWriter to)
    {
        var batches = new ChangeBatches(to, mostBytes, hasOneAtLeast, epoch);
        Copy(offset, batches);
        batches.End();
        return batches.Bytes;
    }

    /// <inheritdoc/>
    public virtual bool IsUnreadable(long offset) => false;

    /// <inheritdoc/>
    public abstract void Dispose();

    /// <summary>True if <see cref="Copy"/> has to be called again, though it has added nothing.</summary>
    protected virtual bool IsUnfinished => false;

    /// <summary>As <see cref="EpochStartsOf"/>.</summary>
    protected abstract ImmutableArray<EpochStart> EpochStarts { get; }

    /// <summary>How far it is.</summary>
    protected abstract PartitionExtent Extent { get; }

    /// <summary>As <see cref="FindTime(int, long)"/>.</summary>
    protected abstract (long Time, long Offset) FindTime(long time);

    /// <summary>Adds changes from an offset on until there is no room.</summary>
    protected abstract void Copy(long offset, ChangeBatches to);
}
