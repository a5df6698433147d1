using System.Collections.Immutable;

namespace Quorate.Kafka.Machine.Records;

/// <summary>One record of a batch.</summary>
/// <param name="Key">By which records belong together; null if it has none.</param>
/// <param name="Value">Null: in a compacted topic the key is deleted.</param>
public sealed record StreamRecord(ReadOnlyMemory<byte>? Key, ReadOnlyMemory<byte>? Value)
{
    /// <summary>Its place in the partition; given by the server.</summary>
    public long Offset { get; init; }

    /// <summary>In milliseconds since 1970.</summary>
    public long Time { get; init; }

    /// <summary>What was said beside it. Names may come twice.</summary>
    public ImmutableArray<(string Name, ReadOnlyMemory<byte>? Value)> Headers { get; init; } = [];
}
