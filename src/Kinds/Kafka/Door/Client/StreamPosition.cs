namespace Quorate.Kafka.Door.Client;

/// <summary>A place in a topic that resolves to an offset in each partition.</summary>
/// <param name="Time">Milliseconds since 1970, or one of the special times of <see cref="TopicCalls"/>.</param>
/// <param name="Offset">If it is not null, it replaces the time.</param>
internal readonly record struct StreamPosition(long Time, long? Offset = null)
{
    /// <summary>The start offset.</summary>
    public static StreamPosition Earliest => new(TopicCalls.Beginning);

    /// <summary>The end offset.</summary>
    public static StreamPosition Latest => new(TopicCalls.End);

    /// <summary>An offset. As in Kafka's tools, it is clamped to the start and end offsets of each partition.</summary>
    public static StreamPosition AtOffset(long offset) => new(TopicCalls.Beginning, offset);

    /// <summary>The first record at or after a time, or the end offset if there is none.</summary>
    public static StreamPosition AtTime(long milliseconds) => new(Math.Max(0, milliseconds));

    /// <summary>Returns the start offset, this position's offset and the end offset of each partition.</summary>
    public async Task<Dictionary<StreamPartition, (long Start, long Offset, long End)>> ResolveAsync(
        KafkaClient client, IReadOnlyCollection<StreamPartition> partitions, CancellationToken stop)
    {
        // The end is read last, so that it is not below the other two.
        Dictionary<StreamPartition, long> starts =
            await client.OffsetsAsync(partitions, TopicCalls.Beginning, stop).ConfigureAwait(false);
        Dictionary<StreamPartition, long>? found =
            Time < 0 ? null : await client.OffsetsAsync(partitions, Time, stop).ConfigureAwait(false);
        Dictionary<StreamPartition, long> ends =
            await client.OffsetsAsync(partitions, TopicCalls.End, stop).ConfigureAwait(false);
        var resolved = new Dictionary<StreamPartition, (long, long, long)>();
        foreach (StreamPartition partition in partitions)
        {
            (long start, long end) = (starts[partition], ends[partition]);
            long offset = Offset ?? (Time == TopicCalls.Beginning ? start
                : found?[partition] is >= 0 and long first ? first : end);
            resolved[partition] = (start, Math.Min(Math.Max(offset, start), end), end);
        }

        return resolved;
    }
}
