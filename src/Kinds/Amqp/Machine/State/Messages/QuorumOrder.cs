namespace Quorate.Amqp.Machine;

/// <summary>The order in which a quorum queue serves its messages and its consumers, as in RabbitMQ 4.2.</summary>
/// <remarks>Returned messages come first. Of the others, two with a high priority go for each normal one.</remarks>
internal static class QuorumOrder
{
    private const int Normal = 0;
    private const int High = 1;
    private const int Returned = 2;
    private const int HighPerNormal = 2;
    private const int MaxNormalPriority = 4;

    public static int RankOf(int priority) => priority > MaxNormalPriority ? High : Normal;

    /// <summary>Returns the next message, given the first ready row.</summary>
    public static Entry Next(QueueState state, LiveQueue queue, in Entry first)
    {
        if (first.Rank == Normal) { queue.NormalFrom = first.Order; }
        if (first.Rank != High || queue.Counts.HighInARow < HighPerNormal) { return first; }
        long from = Math.Max(queue.NormalFrom, Entry.OrderOf(Normal, 0));
        Entry? normal = QueueQueries.Ready(state.Store, queue.Counts, after: from - 1).Cast<Entry?>().FirstOrDefault();
        queue.NormalFrom = normal?.Order ?? long.MaxValue;
        return normal is { } older && older.Position < first.Position ? older : first;
    }

    public static void NoteReady(LiveQueue queue, in Entry entry)
    {
        if (entry.Rank == Normal) { queue.NormalFrom = Math.Min(queue.NormalFrom, entry.Order); }
    }

    /// <summary>Counts a message that leaves. The caller has marked the counts as changed.</summary>
    public static void NoteServed(LiveQueue queue, in Entry entry)
    {
        if (!queue.Settings.IsQuorum || entry.Rank == Returned) { return; }
        queue.Counts.Traffic ??= new(); // The row has this count only after its traffic.
        queue.Counts.HighInARow = (queue.Counts.HighInARow + 1) % (HighPerNormal + 1);
    }

    /// <summary>Returns the order of a message that comes back from a client.</summary>
    public static long OrderOfReturn(QueueState state, LiveQueue queue, in Entry entry, bool wasSent)
    {
        // A receipt without a channel finds its message by the order.
        if (!queue.Settings.IsQuorum || entry.Channel == 0 || entry.Group is not null) { return entry.Order; }
        if (state.Sessions.Channel(entry.Owner, entry.Channel) is not null)
        {
            int rank = queue.Settings.DeliveryLimit is null ? Normal : Returned;
            return wasSent ? Entry.OrderOf(rank, state.NextId()) : entry.Order;
        }

        // A second failover must not put the oldest messages behind the rest of the first one's.
        return entry.Rank == Returned ? entry.Order : Entry.OrderOf(Returned, state.NextId());
    }

    /// <summary>Returns the single active consumer; null while its predecessor still holds messages.</summary>
    public static Consumer? ActiveConsumer(LiveQueue queue)
    {
        (Consumer? best, long held) = (null, 0);
        foreach (Consumer consumer in queue.Consumers)
        {
            if (consumer.Lease.IsSuspended && !consumer.HoldsMessages) { continue; }
            if (best is null || consumer.Priority > best.Priority) { best = consumer; }
            held += consumer.Unacknowledged;
        }

        return best?.Unacknowledged == held ? best : null;
    }
}
