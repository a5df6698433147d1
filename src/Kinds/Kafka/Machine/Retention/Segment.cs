using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Retention;

/// <summary>
/// Batches that follow on one another, about a MiB: what retention deletes at once, and what a search by time passes over unread. The one that is being written is in the
/// partition's row; it gets its own when the next one begins.
/// </summary>
/// <param name="Bytes">Of its batches.</param>
/// <param name="Begun">When the first of them came, by the shard's clock.</param>
/// <param name="Ended">When the last one came, or when a transaction stopped hiding it.</param>
/// <param name="Latest">No record of it has a later time, in milliseconds since 1970.</param>
/// <param name="LatestSoFar">Nor has any before it.</param>
internal readonly record struct Segment(long Bytes, long Begun, long Ended, long Latest, long LatestSoFar)
{
    /// <summary>
    /// The size of this segment and all later ones when a transaction stopped hiding them; 0 if none did. Only a
    /// segment with a row of its own has it. See <see cref="HeldRecords"/>.
    /// </summary>
    public long ReleasedBytes { get; init; }

    /// <summary>The segment that holds an offset; null if that is the one that is being written, or if nothing is there.</summary>
    /// <param name="store">Where it is.</param>
    /// <param name="partition">The partition's number.</param>
    /// <param name="offset">The offset.</param>
    /// <param name="last">The segment's last offset.</param>
    public static Segment? Find(IStoreReader store, uint partition, long offset, out long last)
    {
        byte[] from = StreamRows.Segment(partition, offset);
        bool isThere = store.TryGetFirst(from.AsSpan(0, StreamRows.BatchPrefixBytes), from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);
        last = isThere ? StreamRows.LastOffsetIn(key) : -1;
        return isThere ? Read(value) : null;
    }

    /// <summary>A batch was appended to a partition.</summary>
    /// <param name="state">The state.</param>
    /// <param name="topic">The partition's topic.</param>
    /// <param name="partition">With the batch in it.</param>
    /// <param name="first">The batch's first offset.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="time">The latest time of its records.</param>
    public static void Note(StreamState state, Topic topic, Partition partition, long first, int bytes, long time)
    {
        Segment segment = partition.Segment;
        bool isFull = segment.Bytes >= topic.Rules.SegmentBytes || (segment.Bytes > 0 && state.Clock - segment.Begun >= topic.Rules.SegmentMilliseconds);
        if (isFull)
        {
            var row = new ByteWriter(32);
            segment.Write(row);
            state.Store.Put(StreamRows.Segment(partition.Number, first - 1), row.Written);
            segment = new Segment { LatestSoFar = segment.LatestSoFar };
        }

        partition.Segment = new Segment(
            segment.Bytes + bytes, segment.Bytes == 0 ? state.Clock : segment.Begun, state.Clock, Math.Max(segment.Latest, time), Math.Max(segment.LatestSoFar, time));
        partition.Written += bytes;
        Trimmer.Appended(state, topic, partition, isFull);
    }

    /// <summary>A batch was stored at a reserved offset, which later batches have passed.</summary>
    public static void Insert(StreamState state, Partition partition, long offset, int bytes, long time)
    {
        partition.Written += bytes;
        for (; Find(state.Store, partition.Number, offset, out long last) is { } closed; offset = last + 1)
        {
            var row = new ByteWriter(32);
            With(closed).Write(row);
            state.Store.Put(StreamRows.Segment(partition.Number, last), row.Written);
            bytes = 0; // The later segments only learn its time.
        }

        partition.Segment = With(partition.Segment);

        Segment With(Segment segment) => segment with
        {
            Bytes = segment.Bytes + bytes,
            Latest = bytes > 0 ? Math.Max(segment.Latest, time) : segment.Latest,
            LatestSoFar = Math.Max(segment.LatestSoFar, time),
        };
    }

    /// <summary>Reads its row.</summary>
    public static Segment Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return Read(ref reader) with { ReleasedBytes = reader.Remaining > 0 ? (long)reader.VarUInt() : 0 };
    }

    /// <summary>The same, where more follows.</summary>
    public static Segment Read(ref ByteReader reader) =>
        new((long)reader.VarUInt(), (long)reader.VarUInt(), (long)reader.VarUInt(), (long)reader.VarUInt(), (long)reader.VarUInt());

    /// <summary>Writes its row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt((ulong)Bytes);
        to.VarUInt((ulong)Begun);
        to.VarUInt((ulong)Ended);
        to.VarUInt((ulong)Latest);
        to.VarUInt((ulong)LatestSoFar);
        if (ReleasedBytes > 0) { to.VarUInt((ulong)ReleasedBytes); }
    }
}
