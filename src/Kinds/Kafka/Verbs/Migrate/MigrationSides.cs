using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>What the parts of a migration share.</summary>
/// <param name="Source">The cluster that is read.</param>
/// <param name="Destination">The keyspace that is written.</param>
/// <param name="Timeout">How long a side may be unavailable.</param>
/// <param name="Log">Gets progress and warnings.</param>
internal sealed record MigrationSides(
    SourceCluster Source, KafkaClient Destination, TimeSpan Timeout, Action<string> Log)
{
    /// <summary>Reads records of the source.</summary>
    public IAsyncEnumerable<StreamRecord> Originals(
        StreamPartition partition, OffsetRange range, CancellationToken stop) =>
        RecordCursor.ReadAsync(partition, range, Timeout, from => Source.FetchAsync(from, stop));

    /// <summary>Reads records of the destination.</summary>
    public IAsyncEnumerable<StreamRecord> Copies(
        StreamPartition partition, OffsetRange range, CancellationToken stop) => RecordCursor.ReadAsync(
        partition, range, Timeout, from => Destination.FetchAsync(from, SourceCluster.FetchBytes, TimeSpan.Zero, stop));
}
