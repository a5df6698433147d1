using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Batches;

/// <summary>A batch that is ready to be proposed, or the reason why it is refused.</summary>
internal readonly ref struct ValidatedBatch
{
    /// <summary>Accepts a batch.</summary>
    public ValidatedBatch(ReadOnlySpan<byte> bytes, BatchSummary? summary)
    {
        Bytes = bytes;
        Summary = summary;
    }

    /// <summary>Refuses a batch.</summary>
    public ValidatedBatch(StreamError error, string? reason = null) => (Error, Reason) = (error, reason);

    /// <summary>The error code for the producer; None if the batch is accepted.</summary>
    public StreamError Error { get; }

    /// <summary>The error message for the producer.</summary>
    public string? Reason { get; }

    /// <summary>The batch to store.</summary>
    public ReadOnlySpan<byte> Bytes { get; }

    /// <summary>What its records contain; null if a member could not read a summary.</summary>
    public BatchSummary? Summary { get; }

    /// <summary>True if all its records are tombstones.</summary>
    public bool OnlyDeletes { get; init; }

    /// <summary>
    /// Drops the summary while the cluster has members of a release without summaries. Replicas then check the keys of
    /// uncompressed batches only, so this member checks those of compressed batches.
    /// </summary>
    public ValidatedBatch ForLevelOf(KafkaKeyspace keyspace, scoped ReadOnlySpan<byte> topic)
    {
        if (Summary is not { } summary || keyspace.Node.Level >= FeatureLevel.KafkaValidation) { return this; }
        if (!summary.HasAllKeys && BatchHeader.TryRead(Bytes, out BatchHeader header)
            && header.Codec != CompressionCodec.None)
        {
            using IReadView? view = keyspace.ReadNow();
            if (view is not null && StreamQueries.IsCompacted(view, topic))
            {
                return new(StreamError.InvalidRecord, RecordErrors.NoKey);
            }
        }

        return new(Bytes, summary: null);
    }
}
