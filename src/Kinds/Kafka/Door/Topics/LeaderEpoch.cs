using Quorate.Core;

namespace Quorate.Kafka.Door.Topics;

/// <summary>
/// Clients use leader epochs to detect that records they have read were truncated (KIP-320). Consumers read only
/// committed entries here, so nothing is ever truncated, and a partition stays in one epoch.
/// </summary>
internal static class LeaderEpoch
{
    /// <summary>The epoch of every partition and batch.</summary>
    public const int Current = 0;

    /// <summary>The value for an epoch that is not known.</summary>
    public const int Unknown = -1;

    /// <summary>
    /// Returns the epoch for a committed offset. A tool may have copied a higher one from another cluster. A consumer
    /// would wait for the metadata to reach that epoch, or take it for a truncation.
    /// </summary>
    public static int OfCommit(int stored) => stored > Current ? Unknown : stored;

    /// <summary>Returns the epoch for metadata. Older members report none, and an epoch must not go back.</summary>
    public static int Advertised(KafkaKeyspace keyspace) =>
        keyspace.Node.Level >= FeatureLevel.Kafka4 ? Current : Unknown;
}
