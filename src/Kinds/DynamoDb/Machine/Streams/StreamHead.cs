using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Streams;

/// <summary>A shard's records between two splits or epochs, which clients see as one shard of the stream.</summary>
/// <param name="Generation">
/// 0 without a parent, and otherwise higher than the parent's. From feature level 26 on, it is the Unix time of the
/// segment's start in milliseconds.
/// </param>
/// <param name="ParentSlot">The first slot of its parent, if it has one.</param>
/// <param name="Start">Its first number. No record has it, so that even an empty segment has a range.</param>
/// <param name="Last">The number of its newest record, or its start.</param>
public sealed record StreamSegment(long Generation, int ParentSlot, long Start, long Last)
{
    /// <summary>The lowest generation that is a date. Earlier releases counted generations below it.</summary>
    public const long MinDate = 10_000_000_000;

    /// <summary>Returns the date of a stream's generation 0.</summary>
    public static long FirstDateOf(StreamDefinition stream) => Math.Max(stream.Created, MinDate);
}

/// <summary>The state of one stream in one shard.</summary>
/// <param name="Segments">The segments, oldest first. New records go to the last.</param>
/// <param name="Trimmed">The records up to this number are gone.</param>
/// <param name="TrimAt">No record is old enough to be trimmed before this time of the shard's clock.</param>
public sealed record StreamHead(ImmutableArray<StreamSegment> Segments, long Trimmed, long TrimAt)
{
    private const byte Format = 1;

    private static readonly StreamHead Empty = new([new(0, 0, 0, 0)], 0, 0);

    /// <summary>The highest number in use.</summary>
    public long Last => Segments[^1].Last;

    /// <summary>Returns a segment, or null.</summary>
    public StreamSegment? SegmentOf(long generation) => Segments.FirstOrDefault(one => one.Generation == generation);

    /// <summary>Returns the number after which a segment's records still exist.</summary>
    public long HorizonOf(StreamSegment segment) => Math.Clamp(Trimmed, segment.Start, segment.Last);

    internal static byte[] Row(long streamId) => TableRows.InShard(RowKind.StreamHead, streamId);

    internal static StreamHead Find(IStoreReader store, long streamId) =>
        store.TryGet(Row(streamId), out ReadOnlySpan<byte> value) ? Fields.Whole(value, Read) : Empty;

    internal static StreamHead Read(ref ByteReader from)
    {
        from.Require(from.U8() == Format);
        ImmutableArray<StreamSegment> segments = from.List(SlotRange.Count, static (ref ByteReader one) =>
            new StreamSegment(one.Natural(), one.ReadCount(SlotRange.Count - 1), one.Natural(), one.Natural()));
        from.Require(!segments.IsEmpty && segments.All(static one => one.Start <= one.Last));
        return new(segments, from.Natural(), from.Natural(long.MaxValue));
    }

    /// <summary>Returns the next number to trim. It passes over those that an epoch has skipped.</summary>
    internal long NextToTrim()
    {
        for (int i = 1; i < Segments.Length; i++)
        {
            if (Trimmed == Segments[i - 1].Last) { return Segments[i].Start; }
        }

        return Trimmed + 1;
    }

    /// <summary>Returns the state with one more record.</summary>
    internal StreamHead Advanced() =>
        this with { Segments = Segments.SetItem(Segments.Length - 1, Segments[^1] with { Last = Last + 1 }) };

    internal void Write(ByteWriter to)
    {
        to.U8(Format);
        to.List(Segments, static (segment, writer) =>
        {
            writer.Natural(segment.Generation);
            writer.Natural(segment.ParentSlot);
            writer.Natural(segment.Start);
            writer.Natural(segment.Last);
        });
        to.Natural(Trimmed);
        to.Natural(TrimAt);
    }
}
