using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Topics;

/// <summary>A topic as of a moment, for who reads it: rows of this keyspace, or the changes of another one.</summary>
internal interface ITopicView
{
    /// <summary>How many partitions it has.</summary>
    int Partitions { get; }

    /// <summary>False if the client has to ask another member for this partition.</summary>
    bool Serves(int partition) => true;

    /// <summary>Returns the error for a client that reads a partition and knows this leader epoch, or None.</summary>
    StreamError Check(int partition, int leaderEpoch) =>
        partition < 0 || partition >= Partitions ? StreamError.UnknownTopicOrPartition
        : !Serves(partition) ? StreamError.NotLeaderOrFollower
        : leaderEpoch < 0 ? StreamError.None
        : (leaderEpoch - EpochOf(partition)) switch
        {
            < 0 => StreamError.FencedLeaderEpoch,
            > 0 => StreamError.UnknownLeaderEpoch,
            _ => StreamError.None,
        };

    /// <summary>True if records that belong at this offset cannot be delivered, so that a fetch must fail.</summary>
    bool IsUnreadable(long offset) => false;

    /// <summary>True if a reset has set the partition's start. A consumer that lags then continues there.</summary>
    bool StartsAtReset(int partition) => false;

    /// <summary>The shard in which a transaction has reserved offsets of a partition; null if none has.</summary>
    ShardId? LockOf(int partition) => null;

    /// <summary>The records that wait behind reserved offsets; null if none do.</summary>
    PartitionHold? HoldOf(int partition) => null;

    /// <summary>The present <see cref="LeaderEpoch"/> of a partition.</summary>
    int EpochOf(int partition);

    /// <summary>The first offset of each epoch after 0. An epoch without records may be missing.</summary>
    ImmutableArray<EpochStart> EpochStartsOf(int partition);

    /// <summary>Where to wait for more of a partition, once <see cref="CopyBatches"/> has found nothing from an offset on.</summary>
    Arrivals.Place PlaceOf(int partition, long offset);

    /// <summary>How far a partition is.</summary>
    PartitionExtent ExtentOf(int partition);

    /// <summary>The first record that is as late as that: its time and offset; -1 and -1 if there is none.</summary>
    (long Time, long Offset) FindTime(int partition, long time);

    /// <summary>The size of the first batch that <see cref="CopyBatches"/> would copy, or an estimate of it.</summary>
    int FirstBatchBytes(int partition, long offset);

    /// <summary>Copies batches, from the one that holds an offset on, as they are sent to consumers.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="offset">Where to begin.</param>
    /// <param name="mostBytes">Of all batches together.</param>
    /// <param name="hasOneAtLeast">The first comes whole, however large it is: a consumer that gets nothing waits for ever.</param>
    /// <param name="to">Gets them.</param>
    /// <returns>How many bytes.</returns>
    int CopyBatches(int partition, long offset, int mostBytes, bool hasOneAtLeast, ByteWriter to);

    /// <summary>Aborted transactions with a record among these offsets: who reads what is committed drops their records.</summary>
    List<AbortedTransaction> AbortedIn(int partition, long from, long until) => [];
}
