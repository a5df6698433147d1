using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Retention;

/// <summary>
/// Protects the records that an undecided transaction hides from consumers, until consumers have had time to read them.
/// Retention deletes from the front, so only their first segment is marked. It passes the mark on when it goes.
/// </summary>
internal static class HeldRecords
{
    /// <summary>How often retention checks a protected segment that is otherwise due.</summary>
    public const long RetryMilliseconds = 60 * 1000;

    private const long GraceMilliseconds = 5 * 60 * 1000; // Kafka's log.retention.check.interval.ms.
    private const int MaxCountedSegments = 1000;

    /// <summary>Returns the first offset that retention must keep; the end offset if there is none.</summary>
    public static long FirstIn(StreamState state, Partition partition) => state.Level < FeatureLevel.HeldRecords
        ? partition.Extent.Next
        : Reservation.Visible(state.Store, partition.Number, partition.Extent).Stable;

    /// <summary>True while consumers catch up with a backlog that took much of <c>retention.bytes</c>.</summary>
    public static bool IsInGrace(in Segment segment, TopicRules rules, long clock) =>
        segment.ReleasedBytes > rules.KeptBytes / 2 && clock - segment.Ended < GraceMilliseconds;

    /// <summary>Restarts the retention of the records from an offset on, because their transaction has ended.</summary>
    public static void Release(StreamState state, Partition partition, long first)
    {
        first = Math.Max(first, partition.Extent.Start);
        if (state.Level < FeatureLevel.HeldRecords || first >= partition.Extent.Next) { return; }
        partition.Segment = partition.Segment with { Ended = state.Clock };
        state.Partitions.Change(partition);
        if (Segment.Find(state.Store, partition.Number, first, out long last) is not { } closed) { return; }
        var row = new ByteWriter(40);
        (closed with { Ended = state.Clock, ReleasedBytes = BytesFrom(state.Store, partition, last) }).Write(row);
        state.Store.Put(StreamRows.Segment(partition.Number, last), row.Written);
    }

    /// <summary>Gives a segment the protection of the one before it, if both were released together.</summary>
    public static Segment Inherit(in Segment segment, in Segment before) =>
        before.ReleasedBytes > 0 && before.Ended >= segment.Ended
            ? segment with { Ended = before.Ended, ReleasedBytes = before.ReleasedBytes }
            : segment;

    /// <summary>Stores the protection of a deleted segment in its successor, which begins at an offset.</summary>
    public static void PassOn(StreamState state, Partition partition, in Segment gone, long offset)
    {
        if (gone.ReleasedBytes == 0
            || Segment.Find(state.Store, partition.Number, offset, out long last) is not { } next)
        {
            return;
        }

        var row = new ByteWriter(40);
        Inherit(next, gone).Write(row);
        state.Store.Put(StreamRows.Segment(partition.Number, last), row.Written);
    }

    // A very long backlog counts as the whole partition, which bounds the work.
    private static long BytesFrom(IStoreReader store, Partition partition, long offset)
    {
        (long bytes, int count) = (partition.Segment.Bytes, 0);
        using ICursor rows = store.OpenCursor(
            StreamRows.Segment(partition.Number, offset), StreamRows.Segment(partition.Number, long.MaxValue));
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            if (++count > MaxCountedSegments) { return partition.Extent.Bytes; }
            bytes += Segment.Read(rows.Value).Bytes;
        }

        return bytes;
    }
}
