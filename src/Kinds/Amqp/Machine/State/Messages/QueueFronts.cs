namespace Quorate.Amqp.Machine;

/// <summary>Reads the first ready message of a queue, and remembers those that follow it.</summary>
/// <remarks>
/// A cursor seeks in every level of the store, which costs more than all other work for a message. A full queue or a
/// slow consumer takes one message at a time, so one cursor reads ahead for many. The entries in memory are always
/// exactly the first ready rows of their shelf, so they change no result.
/// </remarks>
internal sealed class QueueFronts(QueueState state)
{
    private const int MaxQueues = 64;
    private const int MaxEntries = 64;

    private readonly Dictionary<long, Front> _byShelf = [];

    /// <summary>Returns the first ready message, or null if the queue has none.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="expected">How many messages the caller expects to take in a row.</param>
    public Entry? First(LiveQueue queue, long expected = 1)
    {
        if (!_byShelf.TryGetValue(queue.Counts.Shelf, out Front? front))
        {
            if (_byShelf.Count >= MaxQueues) { Clear(); }
            _byShelf[queue.Counts.Shelf] = front = new();
        }

        if (front.Entries.Count == 0) { Read(queue, front, expected); }
        if (!front.Entries.TryPeek(out Entry first)) { return null; }
        queue.Ranges.Advance(first.Order);
        return first;
    }

    /// <summary>Follows the write or the deletion of a ready row.</summary>
    public void NoteChanged(LiveQueue queue, long order, bool isDeleted)
    {
        if (!_byShelf.TryGetValue(queue.Counts.Shelf, out Front? front) || order > front.LastOrder) { return; }
        if (isDeleted && front.Entries.TryPeek(out Entry first) && order == first.Order) { front.Entries.Dequeue(); }
        else { _byShelf.Remove(queue.Counts.Shelf); }
    }

    public void Clear() => _byShelf.Clear();

    // A read is twice as long as the last one, all of which was used. That bounds the rows that are read in vain.
    private void Read(LiveQueue queue, Front front, long expected)
    {
        long maxCount = Math.Clamp(Math.Max(expected, 2 * front.LastCount), 1, MaxEntries);
        long shelf = queue.Counts.Shelf;
        while (front.Entries.Count == 0 && queue.Ranges.First is (long from, long to))
        {
            foreach (Entry entry in Rows.Scan(
                state.Store, Rows.Key(RowKind.Ready, shelf, from), Rows.Key(RowKind.Ready, shelf, to), Entry.Read))
            {
                front.Entries.Enqueue(entry);
                front.LastOrder = entry.Order;
                if (front.Entries.Count >= maxCount) { break; }
            }

            if (front.Entries.Count == 0) { queue.Ranges.Advance(null); }
        }

        front.LastCount = front.Entries.Count;
    }

    private sealed class Front
    {
        public Queue<Entry> Entries { get; } = new();

        public long LastOrder { get; set; }

        public int LastCount { get; set; }
    }
}
