using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Finds the unacknowledged messages of queues in a view, which stores them by channel.</summary>
/// <remarks>It reads a channel's oldest deliveries until it has met each consumer, not the whole prefetch.</remarks>
public sealed class HeldMessages
{
    private const int MinRowsPerChannel = 16;
    private const int MaxRowsPerChannel = 10_000;

    private readonly IStoreReader _view;
    private readonly ILookup<long, Entry> _firstByQueue;
    private readonly ILookup<(long, long, long), Entry> _firstByConsumer;

    /// <summary>Reads the view, which must stay open.</summary>
    public HeldMessages(IStoreReader view)
    {
        _view = view;
        Entry[] firsts = [.. FirstDeliveries(view)];
        _firstByQueue = firsts.ToLookup(static entry => entry.Queue);
        _firstByConsumer = firsts.ToLookup(static entry => (entry.Owner, entry.Channel, entry.Consumer));
    }

    /// <summary>Returns the Unix time of a queue's oldest unacknowledged delivery, or null.</summary>
    public long? Since(long queue) => Oldest(_firstByQueue[queue]);

    /// <summary>Returns the Unix time of a consumer's oldest unacknowledged delivery, or null.</summary>
    public long? Since(Consumer consumer) =>
        Oldest(_firstByConsumer[(consumer.Connection, consumer.Channel, consumer.Number)]);

    /// <summary>Returns a queue's first unacknowledged messages after a delivery number, the oldest first.</summary>
    public IEnumerable<Entry> Of(long queue, long after, int count)
    {
        var found = new SortedList<long, Entry>();
        foreach (Entry first in _firstByQueue[queue].DistinctBy(static one => (one.Owner, one.Channel)))
        {
            foreach (Entry entry in QueueQueries.Deliveries(_view, first.Owner, first.Channel, after))
            {
                if (found.Count == count && entry.Delivery > found.Keys[^1]) { break; }
                if (entry.Queue == queue) { found[entry.Delivery] = entry; }
                if (found.Count > count) { found.RemoveAt(count); }
            }
        }

        return found.Values;
    }

    private static long? Oldest(IEnumerable<Entry> entries) =>
        entries.Min(static entry => entry.DeliveredAt == 0 ? (long?)null : entry.DeliveredAt);

    private static IEnumerable<Entry> FirstDeliveries(IStoreReader view)
    {
        ILookup<(long, long), long> holders = QueueQueries.Consumers(view).Where(static one => one.Unacknowledged > 0)
            .ToLookup(static one => (one.Connection, one.Channel), static one => one.Number);
        byte[] from = Rows.Key(RowKind.Taken);
        byte[] end = Rows.EndOf(from);
        while (Rows.Scan(view, from, end, Entry.Read).Take(1).ToList() is [Entry first])
        {
            HashSet<long> missing = [.. holders[(first.Owner, first.Channel)]];
            HashSet<(long Queue, long Consumer)> seen = [];
            foreach ((int index, Entry entry) in
                QueueQueries.Deliveries(view, first.Owner, first.Channel, 0).Take(MaxRowsPerChannel).Index())
            {
                if (seen.Add((entry.Queue, entry.Consumer))) { yield return entry; }
                missing.Remove(entry.Consumer);
                bool isOfGet = entry is { Consumer: 0, Channel: not 0 };
                if (index >= MinRowsPerChannel && missing.Count == 0 && !isOfGet) { break; }
            }

            from = Rows.Key(RowKind.Taken, first.Owner, first.Channel + 1);
        }
    }
}
