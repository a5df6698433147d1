using Quorate.Kafka.Door.Client;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>Consecutive offsets of a partition.</summary>
/// <param name="Start">The first one.</param>
/// <param name="End">The one after the last.</param>
internal readonly record struct OffsetRange(long Start, long End)
{
    /// <summary>Reads the start and end offsets of partitions.</summary>
    public static async Task<Dictionary<StreamPartition, OffsetRange>> ReadAsync(
        KafkaClient client, IReadOnlyCollection<StreamPartition> partitions, CancellationToken stop)
    {
        Dictionary<StreamPartition, long> starts = await client.OffsetsAsync(partitions, TopicCalls.Beginning, stop);
        Dictionary<StreamPartition, long> ends = await client.OffsetsAsync(partitions, TopicCalls.End, stop);
        return partitions.ToDictionary(static one => one, one => new OffsetRange(starts[one], ends[one]));
    }
}
