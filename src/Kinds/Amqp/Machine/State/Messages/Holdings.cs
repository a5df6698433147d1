using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>
/// Counts each channel's messages by their queues, and so knows which queues an unfinished return will reach. The
/// counts follow from the rows.
/// </summary>
internal sealed class Holdings
{
    private readonly QueueState _state;
    private readonly Dictionary<long, Dictionary<(long Channel, long Queue), Holding>> _byConnection = [];
    private readonly Dictionary<long, int> _returningByQueue = [];

    public Holdings(QueueState state, IStoreReader store)
    {
        _state = state;
        foreach (Entry taken in Rows.Scan(store, Rows.Key(RowKind.Taken), Entry.Read)) { Add(taken); }
        foreach (Sweep sweep in Rows.Scan(store, Rows.Key(RowKind.Sweep, 0), Sweep.Read)) { NoteUnfinished(sweep); }
    }

    public bool HasReturns => _returningByQueue.Count > 0;

    /// <summary>True if a sweep still has to return messages to the queue, which must deliver none meanwhile.</summary>
    public bool IsReturning(long queue) =>
        HasReturns && _state.Has(FeatureLevel.QueueCatchUp) && _returningByQueue.ContainsKey(queue);

    /// <summary>True if a new return shares a queue with an unfinished one, and must not overtake that.</summary>
    public bool MustWait(Sweep sweep) => HasReturns && CoveredBy(sweep).Any(holding => IsReturning(holding.Queue));

    public void NoteUnfinished(Sweep sweep)
    {
        foreach (Holding holding in CoveredBy(sweep).Where(static one => !one.IsReturning))
        {
            holding.IsReturning = true;
            _returningByQueue[holding.Queue] = _returningByQueue.GetValueOrDefault(holding.Queue) + 1;
        }
    }

    public void Add(in Entry taken)
    {
        if (taken.Channel == 0) { return; }
        Dictionary<(long, long), Holding> all =
            _byConnection.GetValueOrDefault(taken.Owner) ?? (_byConnection[taken.Owner] = []);
        (long, long) key = (taken.Channel, taken.Queue);
        (all.GetValueOrDefault(key) ?? (all[key] = new(taken.Channel, taken.Queue))).Count++;
    }

    /// <summary>Returns true if the message was the last one that its queue has waited for.</summary>
    public bool Remove(in Entry taken)
    {
        if (taken.Channel == 0) { return false; }
        Dictionary<(long, long), Holding> all = _byConnection[taken.Owner];
        Holding holding = all[(taken.Channel, taken.Queue)];
        if (--holding.Count > 0) { return false; }
        all.Remove((taken.Channel, taken.Queue));
        if (all.Count == 0) { _byConnection.Remove(taken.Owner); }
        return holding.IsReturning && --_returningByQueue[taken.Queue] == 0 && _returningByQueue.Remove(taken.Queue);
    }

    private IEnumerable<Holding> CoveredBy(Sweep sweep)
    {
        long connection = BinaryPrimitives.ReadInt64BigEndian(sweep.Lower.AsSpan(1));
        return _byConnection.GetValueOrDefault(connection)?.Values
            .Where(holding => sweep.Covers(Rows.Key(RowKind.Taken, connection, holding.Channel, long.MaxValue))) ?? [];
    }

    private sealed class Holding(long channel, long queue)
    {
        public long Channel => channel;

        public long Queue => queue;

        public long Count { get; set; }

        public bool IsReturning { get; set; }
    }
}
