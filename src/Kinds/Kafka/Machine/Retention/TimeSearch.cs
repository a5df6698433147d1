using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Machine.Retention;

/// <summary>Finds the first record that is as late as a time. Producers' times need not ascend; what is passed over unread has none that late.</summary>
internal static class TimeSearch
{
    /// <summary>Its time and its offset; -1 and -1 if there is none.</summary>
    public static (long Time, long Offset) Find(IStoreReader store, uint partition, PartitionExtent extent, long time)
    {
        long from = extent.Start;
        for (long end = extent.Next; from < end;)
        {
            long middle = from + ((end - from) / 2);
            if (Segment.Find(store, partition, middle, out long last) is { } segment && segment.LatestSoFar < time) { from = last + 1; }
            else { end = middle; }
        }

        while (from < extent.Next)
        {
            Segment? segment = Segment.Find(store, partition, from, out long last);
            long end = segment is null ? extent.Next : Math.Min(last + 1, extent.Next);
            if ((segment is null || segment.Value.Latest >= time) && FindIn(store, partition, from, end, time) is { } found) { return found; }
            from = end;
        }

        return (-1, -1);
    }

    private static (long Time, long Offset)? FindIn(IStoreReader store, uint partition, long from, long end, long time)
    {
        using ICursor batches = store.OpenCursor(StreamRows.Batch(partition, from), StreamRows.Batch(partition, end));
        for (bool isValid = batches.SeekFirst(); isValid; isValid = batches.Next())
        {
            if (!BatchHeader.TryRead(batches.Value, out BatchHeader header) || header.GreatestTime < time || (header.Attributes & BatchAttributes.Control) != 0) { continue; }
            using var records = new RecordReader();
            if (!records.TryOpen(batches.Value, out _))
            {
                return (header.GreatestTime, Math.Max(from, header.FirstOffset));
            }

            while (records.Next())
            {
                if (records.Time >= time && records.Offset >= from) { return (records.Time, records.Offset); }
            }

            // Its header is wrong, or what it speaks of was deleted. To begin here is early, but nothing is missed, and no search reads all there is.
            if (header.FirstOffset >= from) { return (header.GreatestTime, header.FirstOffset); }
        }

        return null;
    }
}
