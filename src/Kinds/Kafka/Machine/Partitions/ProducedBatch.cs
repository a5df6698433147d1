namespace Quorate.Kafka.Machine.Partitions;

/// <summary>One batch of a <see cref="Produce"/> command.</summary>
public readonly ref struct ProducedBatch
{
    /// <summary>The name of the topic, in UTF-8.</summary>
    public ReadOnlySpan<byte> Topic { get; init; }

    /// <summary>The index of the partition in the topic.</summary>
    public ulong Partition { get; init; }

    /// <summary>The id of the topic that the sender meant; 0 means whichever topic has the name.</summary>
    public uint TopicId { get; init; }

    /// <summary>The batch.</summary>
    public ReadOnlySpan<byte> Bytes { get; init; }

    /// <summary>What its records contain; null in the commands of releases without summaries.</summary>
    public BatchSummary? Summary { get; init; }

    /// <summary>True if it has only tombstones, and its keyspace has reached its quota.</summary>
    public bool DeletesAtQuota { get; init; }
}
