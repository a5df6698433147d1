using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Machine.Retention;

/// <summary>Finds the first of the records with the greatest timestamp (KIP-734).</summary>
internal static class LatestRecord
{
    /// <summary>Returns its timestamp and offset; -1 and -1 if no record has a timestamp.</summary>
    /// <remarks>
    /// A segment's time is only an upper bound, because its latest record may have been deleted. So segments are read
    /// in descending order of their times, until none can have a later record.
    /// </remarks>
    public static (long Time, long Offset) Find(IStoreReader store, uint partition, PartitionExtent extent)
    {
        var segments = new List<(long Time, long From, long End)>();
        for (long from = extent.Start; from < extent.Next; from = segments[^1].End)
        {
            segments.Add(Segment.Find(store, partition, from, out long last) is { } segment
                ? (segment.Latest, from, last + 1)
                : (long.MaxValue, from, extent.Next));
        }

        (long Time, long Offset) best = (-1, -1);
        foreach ((long time, long from, long end) in segments.OrderByDescending(static segment => segment.Time))
        {
            if (!Beats(time, from, best)) { break; }
            best = Improve(store, partition, from, end, best);
            if (time == 0) { break; } // Segments without timestamps have this bound, and there may be many.
        }

        return best;
    }

    private static bool Beats(long time, long offset, (long Time, long Offset) best) =>
        time > best.Time || (time == best.Time && offset < best.Offset);

    private static (long Time, long Offset) Improve(
        IStoreReader store, uint partition, long from, long end, (long Time, long Offset) best)
    {
        using ICursor batches = store.OpenCursor(StreamRows.Batch(partition, from), StreamRows.Batch(partition, end));

        // Timestamps mostly ascend, so going backwards decompresses few batches.
        for (bool isValid = batches.SeekLast(); isValid; isValid = batches.Previous())
        {
            if (!BatchHeader.TryRead(batches.Value, out BatchHeader header)
                || !Beats(header.GreatestTime, header.FirstOffset, best))
            {
                continue;
            }

            using var records = new RecordReader();
            if (!records.TryOpen(batches.Value, out _)) { continue; }
            while (records.Next())
            {
                if (records.Offset >= from && Beats(records.Time, records.Offset, best))
                {
                    best = (records.Time, records.Offset);
                }
            }
        }

        return best;
    }
}
