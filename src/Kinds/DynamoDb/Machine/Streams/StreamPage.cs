using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Streams;

/// <summary>The result of <see cref="ReadStream"/>.</summary>
/// <param name="Slots">The shard's slots, which can be newer than those in the cluster's map.</param>
/// <param name="IsEnabled">Whether the shard still appends records.</param>
/// <param name="Head">The state of the stream.</param>
/// <param name="Records">Records with consecutive numbers.</param>
public sealed record StreamPage(SlotRange Slots, bool IsEnabled, StreamHead Head, ImmutableArray<StreamRecord> Records)
{
    /// <summary>Decodes the payload of a successful read.</summary>
    public static StreamPage Decode(ReadOnlySpan<byte> payload) => Fields.Whole(payload, Read);

    /// <summary>Whether a segment will get no more records.</summary>
    public bool IsClosed(StreamSegment segment) => !IsEnabled || segment != Head.Segments[^1];

    internal void Write(ByteWriter to)
    {
        to.Natural(Slots.First);
        to.Natural(Slots.Last);
        to.Bool(IsEnabled);
        Head.Write(to);
        to.List(Records, static (record, writer) => record.Write(writer));
    }

    private static StreamPage Read(ref ByteReader from) => new(
        new(from.ReadCount(SlotRange.Count), from.ReadCount(SlotRange.Count)),
        from.Bool(), StreamHead.Read(ref from), from.List(ReadStream.MaxRecords, StreamRecord.Read));
}
