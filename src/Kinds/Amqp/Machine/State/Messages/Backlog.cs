using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Keeps the messages that no consumer holds: the ready ones and the delayed ones.</summary>
internal sealed class Backlog(QueueState state)
{
    private const int PausedRetryMilliseconds = 30_000;

    /// <summary>Gives a queue a new message.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="entry">Its copy.</param>
    /// <param name="delay">The milliseconds before the message is ready.</param>
    /// <param name="isOverLimit">True if the queue is full, and makes the message a dead letter.</param>
    public void Add(LiveQueue queue, in Entry entry, long delay, bool isOverLimit)
    {
        state.Change(queue.Counts).Published++;
        QueueTraffic.Count(state, queue, Flow.Published);
        if (entry.Expiry > Entry.AtOnce) { AddExpiryTimer(entry); }
        if (entry.Group is not null && queue.Counts.Delayed > 0) { delay = Math.Max(delay, LastDelay(queue)); }
        if (isOverLimit) { state.DeadLetters.Doom(queue, entry, DeathReason.MaxLength); }
        else if (delay > 0) { Hold(entry, delay); }
        else { Offer(queue, entry); }
    }

    // A shorter retention period applies at once, although the message has no timer for it yet.
    public bool IsExpired(in Entry entry) => entry.Expiry != 0 && Retained(entry).Expiry is var expiry
        && (HasPassed(expiry)
            || (state.Has(FeatureLevel.SqsDetails) && expiry < entry.Expiry && expiry <= state.Clock));

    /// <summary>Makes a message ready, at its place in the order.</summary>
    public void Insert(LiveQueue queue, in Entry entry)
    {
        Count(queue, entry, +1);
        if (entry.Group is null) { PutReady(queue, entry); }
        else { state.Groups.Add(queue, entry); }
        if (queue.Consumers.Count > 0 || queue.Overflows) { state.Dispatcher.Mark(queue); }
    }

    /// <summary>Makes a returned message ready, at a place that may be new.</summary>
    public void Reinsert(LiveQueue queue, in Entry entry, long order)
    {
        Entry placed = entry with { Order = order };
        if (order != entry.Order && entry.Expiry != 0)
        {
            state.RemoveTimer(entry.Expiry, TimerKind.MessageExpiry, entry.Queue, entry.Order);
            AddExpiryTimer(placed);
        }

        Insert(queue, placed);
    }

    /// <summary>Writes the row of a ready message that is already counted.</summary>
    public void PutReady(LiveQueue queue, Entry entry)
    {
        if (ExpiresEarlier(entry))
        {
            state.RemoveTimer(entry.Expiry, TimerKind.MessageExpiry, entry.Queue, entry.Order);
            entry = Retained(entry);
            AddExpiryTimer(entry);
        }

        state.Put(Rows.Key(RowKind.Ready, queue.Counts.Shelf, entry.Order), entry);
        queue.Ranges.Add(entry.Order);
        QuorumOrder.NoteReady(queue, entry);
        state.Fronts.NoteChanged(queue, entry.Order, isDeleted: false);

        // Its timer has fired while the message was elsewhere.
        if (entry.Expiry != 0 && HasPassed(entry.Expiry)) { AddExpiryTimer(entry); }
    }

    /// <summary>Takes a ready message out. Its group stays closed until the message leaves the group.</summary>
    public void Extract(LiveQueue queue, in Entry entry)
    {
        state.Store.Delete(Rows.Key(RowKind.Ready, queue.Counts.Shelf, entry.Order));
        state.Fronts.NoteChanged(queue, entry.Order, isDeleted: true);
        Count(queue, entry, -1);
        QuorumOrder.NoteServed(queue, entry);
        if (entry.Group is not null) { state.Groups.TakeFirst(queue, entry); }
    }

    /// <summary>Takes a ready message out of its queue and its group.</summary>
    public void Remove(LiveQueue queue, in Entry entry)
    {
        Extract(queue, entry);
        state.Groups.Leave(queue, entry);
    }

    /// <summary>Returns the ready or blocked message that was last received with this SQS receipt, or null.</summary>
    public Entry? FindReturned(Receipt receipt) =>
        FindWaiting(receipt.Owner, receipt.Order) is { Deliveries: > 0 } entry && entry.Receipt == receipt
            ? entry
            : LateReceipts.Find(state, receipt);

    /// <summary>Returns a queue's ready or blocked message with this order, or null.</summary>
    public Entry? FindWaiting(long queueId, long order) => state.Topology.Queue(queueId) is not { } queue ? null
        : Entry.Find(state.Store, Rows.Key(RowKind.Ready, queue.Counts.Shelf, order))
        ?? state.Groups.FindBlocked(queue, order);

    /// <summary>Acknowledges the message that <see cref="FindReturned"/> finds. False if there is none.</summary>
    public bool DeleteReturned(Receipt receipt)
    {
        if (FindReturned(receipt) is not { } entry) { return false; }
        Acknowledge(entry);
        return true;
    }

    /// <summary>Acknowledges a ready or blocked message.</summary>
    public void Acknowledge(in Entry entry)
    {
        LiveQueue queue = state.Topology.Queue(entry.Queue)!;
        if (!state.Groups.RemoveBlocked(queue, entry)) { Remove(queue, entry); }
        Drop(entry);
        queue.Counts.Acknowledged++;
        QueueTraffic.Count(state, queue, Flow.Acknowledged);
    }

    public void Count(LiveQueue queue, in Entry entry, int sign)
    {
        state.Change(queue.Counts).Ready += sign;
        queue.Counts.ReadyBytes += sign * entry.Size;
        if (entry.IsDeadLetter) { queue.Counts.ReadyDeadLetters += sign; }
    }

    /// <summary>Forgets a copy that is in no row and no group any more.</summary>
    public void Drop(in Entry entry)
    {
        if (entry.Expiry != 0) { state.RemoveTimer(entry.Expiry, TimerKind.MessageExpiry, entry.Queue, entry.Order); }
        if (entry.IsDeadLetter) { LateReceipts.Forget(state, entry); }
        Bodies.Release(state, entry);
    }

    public void Expire(long queueId, long order)
    {
        if (state.Topology.Queue(queueId) is { } queue
            && Entry.Find(state.Store, Rows.Key(RowKind.Ready, queue.Counts.Shelf, order)) is { } entry)
        {
            if (entry.Retention != 0 && !IsExpired(entry))
            {
                PutReady(queue, Retained(entry));
                AddExpiryTimer(Retained(entry));
                return;
            }

            Remove(queue, entry);
            state.DeadLetters.Kill(queue, entry, DeathReason.Expired);
        }
    }

    /// <summary>Applies a shorter retention period to the ready messages after an order, in steps.</summary>
    public void Shorten(long queueId, long after)
    {
        if (state.Topology.Queue(queueId) is not { } queue) { return; }
        int count = state.Budgets.RowsPerShortening;
        List<Entry> entries = [.. QueueQueries.Ready(state.Store, queue.Counts, after).Take(count)];
        state.Budget -= entries.Count;
        foreach (Entry entry in entries)
        {
            if (ExpiresEarlier(entry)) { PutReady(queue, entry); }
        }

        if (entries.Count < count) { return; }
        state.AddTimer(state.Overdue, TimerKind.Retention, queueId, entries[^1].Order);
    }

    /// <summary>Keeps a copy until a timer fires.</summary>
    public void Hold(in Entry entry, long delay)
    {
        long deadline = state.Clock + delay;
        state.Put(Rows.Key(RowKind.Delayed, entry.Queue, entry.Position), entry with { Deadline = deadline });
        state.AddTimer(deadline, TimerKind.Delay, entry.Queue, entry.Position);
        if (state.Topology.Queue(entry.Queue) is { } queue) { CountDelayed(queue, entry, +1); }
        else { ExchangeDelays.Add(state, entry); }
    }

    /// <summary>Removes the row of a delayed copy.</summary>
    public void Unhold(in Entry entry)
    {
        state.Store.Delete(Rows.Key(RowKind.Delayed, entry.Queue, entry.Position));
        if (state.Topology.Queue(entry.Queue) is { } queue) { CountDelayed(queue, entry, -1); }
        else { ExchangeDelays.Remove(state, entry); }
    }

    public void EndDelay(long holder, long position)
    {
        if (Entry.Find(state.Store, Rows.Key(RowKind.Delayed, holder, position)) is not { } held) { return; }
        if (held.Fate != DeathReason.None && state.Topology.Queue(holder) is null) { return; } // A sweep moves it.
        Arrival arrival = state.Topology.Find(holder) is Exchange exchange ? Release(exchange, held) : Arrival.Done;
        if (arrival == Arrival.Paused)
        {
            held = held with { Deadline = Math.Max(state.Clock, state.Head.Due) + PausedRetryMilliseconds };
            state.Put(Rows.Key(RowKind.Delayed, holder, position), held);
        }

        if (arrival is Arrival.Later or Arrival.Paused)
        {
            state.AddTimer(held.Deadline, TimerKind.Delay, holder, position);
            return;
        }

        Unhold(held);
        Entry entry = held with { Deadline = 0, Fate = DeathReason.None };
        switch (state.Topology.Find(holder))
        {
            case LiveQueue queue when held.Fate != DeathReason.None:
                state.DeadLetters.Kill(queue, entry, held.Fate);
                return;
            case LiveQueue queue when position >= queue.Counts.PurgedBefore:
                if (IsExpired(entry)) { state.DeadLetters.Kill(queue, entry, DeathReason.Expired); }
                else { Offer(queue, entry); }
                return;
        }

        Drop(entry);
    }

    /// <summary>Empties a queue at once. Timers release what this step cannot.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="includesHidden">True to purge the delayed messages and those taken by receipt too.</param>
    public void Clear(LiveQueue queue, bool includesHidden)
    {
        QueueCounts counts = state.Change(queue.Counts);
        (long shelf, bool hadReady) = (counts.Shelf, counts.Ready > 0);
        (counts.Shelf, counts.Ready, counts.ReadyDeadLetters, counts.ReadyBytes) = (state.NextId(), 0, 0, 0);
        counts.HighInARow = 0;
        bool isDeleted = state.Topology.Queue(queue.Id) is null;
        if (isDeleted && counts.Dying > 0) { state.Sweeps.Vacate(queue.Definition, DeadLetterLine.PrefixOf(queue.Id)); }
        if (hadReady)
        {
            // A queue that ends with its consumer or its connection cannot wait for its timers.
            bool hasExpired = isDeleted && queue.Settings.DeadLetterExchange is not null && state.Lines.IsDue(queue.Id);
            if (hasExpired) { state.Sweeps.Vacate(queue.Definition, Rows.Key(RowKind.Ready, shelf), state.Head.Due); }
            else { state.Sweeps.Discard(Rows.Key(RowKind.Ready, shelf)); }
            state.Sweeps.Discard(Rows.Key(RowKind.Blocked, shelf));
        }

        if (!includesHidden) { return; }
        long end = counts.PurgedBefore = counts.Shelf;
        if (counts.Delayed > counts.Dying)
        {
            byte[] delayed = Rows.Key(RowKind.Delayed, queue.Id);
            if (isDeleted) { state.Sweeps.Vacate(queue.Definition, delayed); }
            else { state.Sweeps.Clear(queue.Id, delayed, Rows.Key(RowKind.Delayed, queue.Id, end)); }
        }

        if (counts.Taken > 0)
        {
            state.Sweeps.Clear(queue.Id, Rows.Key(RowKind.Taken, queue.Id), Rows.Key(RowKind.Taken, queue.Id, 0, end));
        }
    }

    private Arrival Release(Exchange exchange, in Entry held)
    {
        // As RabbitMQ's plugin does, negate the header, so that no exchange delays the message again.
        Message message = Bodies.Copy(state, held);
        FieldTable headers =
            message.Properties.Headers.With("x-delay", FieldValue.Of(-Router.DelayOf(message.Properties)));
        message = message with { Properties = message.Properties.With(headers), Visited = null };
        return state.Publisher.ForwardWithinLimits(exchange, message, held.Time, needsAll: false);
    }

    private void CountDelayed(LiveQueue queue, in Entry entry, int sign)
    {
        state.Change(queue.Counts).Delayed += sign;
        if (queue.Settings.IsTyped) { queue.Counts.DelayedBytes += sign * entry.Size; }
    }

    private void Offer(LiveQueue queue, Entry entry)
    {
        if (entry.Expiry == Entry.AtOnce && Dispatcher.NextConsumer(queue) is null) { state.Dispatcher.Widen(queue); }
        if (state.Has(FeatureLevel.QueueStatistics)) { entry = entry with { ReadyAfter = state.Now - entry.Time }; }
        if (queue.Counts.Ready == 0 && entry.Group is null && !state.Holdings.IsReturning(queue.Id)
            && Dispatcher.NextConsumer(queue) is { } consumer)
        {
            state.Dispatcher.Assign(consumer, entry);
            QuorumOrder.NoteServed(queue, entry);
        }
        else if (entry.Expiry == Entry.AtOnce) { state.DeadLetters.Doom(queue, entry, DeathReason.Expired); }
        else { Insert(queue, entry); }
    }

    private bool HasPassed(long time) => time <= Math.Max(state.Head.Due, Entry.AtOnce);

    // A new retention period also applies to the messages that an SQS queue already has.
    private Entry Retained(in Entry entry) =>
        entry.Retention != 0 && state.Topology.Queue(entry.Queue)?.Settings.MessageTtl is > 0 and long period
            ? entry with { Expiry = entry.Expiry + period - entry.Retention, Retention = period }
            : entry;

    private bool ExpiresEarlier(in Entry entry) => entry.Retention != 0 && Retained(entry).Expiry < entry.Expiry;

    // A message of a FIFO queue must not overtake one that was sent while the queue had a longer delay.
    private long LastDelay(LiveQueue queue)
    {
        using ICursor rows = state.Store.OpenCursor(
            Rows.Key(RowKind.Delayed, queue.Id), Rows.Key(RowKind.Delayed, queue.Id + 1));
        return rows.SeekLast() ? Math.Max(1, Rows.Decode(rows.Value, Entry.Read).Deadline - state.Clock) : 0;
    }

    private void AddExpiryTimer(in Entry entry) =>
        state.AddTimer(entry.Expiry, TimerKind.MessageExpiry, entry.Queue, entry.Order);
}
