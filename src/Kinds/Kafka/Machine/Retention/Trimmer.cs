using System.Buffers.Binary;
using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Retention;

/// <summary>
/// Deletes from the front of partitions what their topics keep no longer: whole segments, each step a few, whatever there is to delete; all batches of a step are one range.
/// Age is that of the append, by the shard's clock: a producer's time from the future would keep a partition for ever.
/// </summary>
internal static class Trimmer
{
    /// <summary>On the agenda: partition u32 | topic. The partition has something that may be old.</summary>
    public const byte PartitionAgenda = 2;

    /// <summary>On the agenda: place u32 | topic. Its settings have changed: its partitions are looked at, from that place on.</summary>
    public const byte TopicAgenda = 3;

    private const int MostSegments = 100; // In one step: some 100 MiB.
    private const int MostPartitions = 100; // The same.
    private const long LongestPause = 5 * 60 * 1000; // Where much comes: as often as Kafka looks (log.retention.check.interval.ms).

    /// <summary>A partition has got a batch.</summary>
    /// <param name="state">The state.</param>
    /// <param name="topic">Its topic.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="isNewSegment">The batch is the first of a segment: there may be too much now.</param>
    public static void Appended(StreamState state, Topic topic, Partition partition, bool isNewSegment)
    {
        if (isNewSegment && partition.Extent.Bytes > topic.Rules.KeptBytes) { Trim(state, topic, partition); }
        else if (partition.LookAt == 0 && topic.Rules.KeptMilliseconds != long.MaxValue) { LookIn(state, topic, partition, topic.Rules.KeptMilliseconds); }
    }

    /// <summary>What <see cref="PartitionAgenda"/> says has come due.</summary>
    public static void LookAtPartition(ReadOnlySpan<byte> rest, StreamState state)
    {
        uint number = state.Conversion.Current(state.Store, BinaryPrimitives.ReadUInt32BigEndian(rest));
        if (!state.Holds(number)) { return; }
        if (state.Topics.Find(state.Store, rest[4..]) is not { } topic || !topic.Has(number)) { return; }
        Partition partition = state.Partitions.Of(state.Store, number);
        if (state.Clock < partition.LookAt) { return; } // It has another line on the agenda.
        partition.LookAt = 0;
        state.Partitions.Change(partition);
        Trim(state, topic, partition);
    }

    /// <summary>What <see cref="TopicAgenda"/> says has come due.</summary>
    public static void LookAtTopic(ReadOnlySpan<byte> rest, StreamState state)
    {
        if (state.Topics.Find(state.Store, rest[4..]) is not { } topic) { return; }
        int begin = BinaryPrimitives.ReadInt32BigEndian(rest);
        int end = Math.Min(topic.Partitions.Length, begin + MostPartitions);
        for (int i = begin; i < end; i++)
        {
            uint number = topic.Partitions[i];
            if (state.Holds(number)) { Trim(state, topic, state.Partitions.Of(state.Store, number)); }
        }

        if (end < topic.Partitions.Length) { LookAtTopic(state, topic, end); }
    }

    /// <summary>Puts on the agenda, at once, that a topic keeps more or less than before.</summary>
    public static void LookAtTopic(StreamState state, Topic topic, int from = 0) => state.Later(0, TopicAgenda, Line((uint)from, topic));

    /// <summary>Deletes what is no longer kept, or the first part of it, and puts on the agenda when to go on.</summary>
    public static void Trim(StreamState state, Topic topic, Partition partition)
    {
        TopicRules rules = topic.Rules;
        PartitionExtent extent = partition.Extent;
        (long start, long bytes) = (extent.Start, extent.Bytes);
        long end = 0; // Of the segments that go.
        Segment? next = null; // The first that stays.
        int left = MostSegments;
        long firstHeld = HeldRecords.FirstIn(state, partition);
        bool isHeld = false;
        Segment gone = default; // The last one that goes.
        using (ICursor segments = state.Store.OpenCursor(StreamRows.Segment(partition.Number, 0), StreamRows.Segment(partition.Number, long.MaxValue)))
        {
            for (bool isValid = segments.SeekFirst(); isValid && next is null; isValid = segments.Next())
            {
                Segment segment = HeldRecords.Inherit(Segment.Read(segments.Value), gone);
                long last = StreamRows.LastOffsetIn(segments.Key);
                bool isOld = last < start || state.Clock - segment.Ended >= rules.KeptMilliseconds;
                bool goes = isOld || bytes - segment.Bytes >= rules.KeptBytes;
                isHeld = goes && (last >= firstHeld || (!isOld && HeldRecords.IsInGrace(segment, rules, state.Clock)));
                if (!goes || isHeld || left-- == 0)
                {
                    next = segment;
                    continue;
                }

                (end, start, bytes) = (last + 1, Math.Max(start, last + 1), bytes - segment.Bytes);
                gone = segment;
            }
        }

        HeldRecords.PassOn(state, partition, gone, end);
        if (next is null && partition.Segment.Bytes > 0)
        {
            next = partition.Segment;
            bool goes = start == extent.Next || state.Clock - partition.Segment.Ended >= rules.KeptMilliseconds;
            isHeld = goes && firstHeld < extent.Next;
            if (goes && !isHeld)
            {
                (start, bytes, next, partition.Segment) = (extent.Next, 0, null, default);
                state.Partitions.Change(partition);
            }
        }

        if (end > 0) { state.Store.DeleteRange(StreamRows.Segment(partition.Number, 0), StreamRows.Segment(partition.Number, end)); }
        Cut(state, partition, start);
        if (bytes != extent.Bytes)
        {
            partition.Extent = partition.Extent with { Bytes = bytes };
            state.Partitions.Change(partition);
        }

        if (left < 0) { LookIn(state, topic, partition, 0); }
        else if (isHeld) { LookIn(state, topic, partition, HeldRecords.RetryMilliseconds); }
        else if (next is { } kept && rules.KeptMilliseconds != long.MaxValue)
        {
            // Where much comes, something is due at any time: so much of it waits that a look is worth it.
            LookIn(state, topic, partition, Math.Max(kept.Ended + rules.KeptMilliseconds - state.Clock, Math.Min(rules.SegmentMilliseconds, LongestPause)));
        }
    }

    /// <summary>Raises the first offset of a partition. Batches that end before it are deleted; one that holds it stays whole.</summary>
    public static void Cut(StreamState state, Partition partition, long start)
    {
        if (start <= partition.Extent.Start) { return; }
        state.Store.DeleteRange(StreamRows.Batch(partition.Number, partition.Extent.Start), StreamRows.Batch(partition.Number, start));
        state.Store.DeleteRange(StreamRows.Aborted(partition.Number, partition.Extent.Start), StreamRows.Aborted(partition.Number, start));
        partition.Extent = partition.Extent with { Start = start };
        state.Partitions.Change(partition);
    }

    private static void LookIn(StreamState state, Topic topic, Partition partition, long milliseconds)
    {
        long time = state.Clock + milliseconds;
        if (partition.LookAt > state.Clock && partition.LookAt <= time) { return; } // It will be looked at before, and then again.
        partition.LookAt = time;
        state.Partitions.Change(partition);
        state.Later(milliseconds, PartitionAgenda, Line(partition.Number, topic));
    }

    private static byte[] Line(uint number, Topic topic)
    {
        byte[] line = [0, 0, 0, 0, .. Encoding.ASCII.GetBytes(topic.Name)];
        BinaryPrimitives.WriteUInt32BigEndian(line, number);
        return line;
    }
}
