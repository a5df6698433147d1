using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Gives ready messages to consumers, and keeps them until they are acknowledged or returned.</summary>
internal sealed class Dispatcher(QueueState state)
{
    private readonly Queue<LiveQueue> _marked = new();
    private int _allowance;

    /// <summary>True if this step assigns no further message.</summary>
    public bool IsExhausted => _allowance <= 0;

    /// <summary>Returns the consumer that gets the next message; null if none has room.</summary>
    public static Consumer? NextConsumer(LiveQueue queue)
    {
        if (queue.Settings is { HasSingleConsumer: true, IsQuorum: true })
        {
            return QuorumOrder.ActiveConsumer(queue) is { Room: > 0 } active ? active : null;
        }

        if (queue.Settings.HasSingleConsumer) { return queue.Consumers is [{ Room: > 0 } first, ..] ? first : null; }
        while (queue.Candidates.Min is { } consumer)
        {
            if (consumer.Room > 0) { return consumer; }
            queue.Candidates.Remove(consumer);
        }

        return null;
    }

    public void Begin() => _allowance = state.Budgets.MessagesPerStep;

    /// <summary>Lets the step evict one more message, for which the publish of another has paid.</summary>
    public void AllowEviction() => _allowance++;

    /// <summary>Notes that a queue may have a message for a consumer, or too many messages.</summary>
    public void Mark(LiveQueue queue)
    {
        if (queue.IsMarked || queue.Counts.Ready == 0) { return; }
        queue.IsMarked = true;
        _marked.Enqueue(queue);
    }

    /// <summary>Serves the marked queues in turns. A timer continues what exceeds one step.</summary>
    public void Run()
    {
        while (_marked.TryDequeue(out LiveQueue? queue))
        {
            queue.IsMarked = false;
            if (!HasWork(queue) || state.Holdings.IsReturning(queue.Id)) { continue; }
            if (IsExhausted) { state.AddTimer(state.Overdue, TimerKind.Dispatch, queue.Id); }
            else if (Serve(queue)) { Mark(queue); }
        }
    }

    /// <summary>Tells the consumers of a channel that it may have room, in the order of their turns.</summary>
    public void Wake(ChannelState channel)
    {
        foreach (Consumer consumer in channel.Consumers.Values.OrderBy(static one => one.Turn)) { Wake(consumer); }
    }

    /// <summary>Gives the larger window to the consumers of a queue that would lose a part of a burst.</summary>
    public void Widen(LiveQueue queue)
    {
        foreach (Consumer consumer in queue.Consumers) { Widen(consumer.Owner); }
    }

    public void Widen(ChannelState channel)
    {
        if (!state.Has(FeatureLevel.ChannelBursts) || channel.TakesBursts) { return; }
        state.Change(channel).TakesBursts = true;
        Wake(channel);
    }

    public void Assign(Consumer consumer, in Entry entry)
    {
        (ChannelState channel, LiveQueue queue) = (state.Change(consumer.Owner), consumer.Source);
        if (queue.Settings.HasSingleConsumer) { state.Sessions.KeepActive(consumer); }
        long timeout = consumer.Timeout > 0 ? consumer.Timeout : queue.Settings.ConsumerTimeout;
        long delivery = Take(
            queue, entry with { Consumer = consumer.Number, IsAutoAck = consumer.IsAutoAck }, channel.Connection,
            channel.Number, timeout > 0 && !consumer.IsAutoAck ? state.Clock + timeout : 0).Delivery;
        channel.News = delivery;
        (channel.Unsent, channel.UnsentBytes) = (channel.Unsent + 1, channel.UnsentBytes + entry.Size);
        if (!consumer.IsAutoAck)
        {
            channel.Unacknowledged++;
            consumer.Unacknowledged++;
        }

        // The set is sorted by turns, but the order of a single element cannot break.
        bool moves = queue.Candidates.Count > 1 && queue.Candidates.Remove(consumer);
        state.Change(consumer).Turn = delivery;
        if (moves) { queue.Candidates.Add(consumer); }
    }

    /// <summary>Takes the first ready message out of a queue, for a client that asks for one.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="isCutShort">True if the budget has ended among expired messages, which others may follow.</param>
    /// <param name="mustBeNew">True if a message that was delivered before must stay.</param>
    public Entry? ExtractFirst(LiveQueue queue, out bool isCutShort, bool mustBeNew = false)
    {
        isCutShort = false;
        while (queue.Counts.Ready > 0 && (!IsExhausted || state.Has(FeatureLevel.QueueBudgets)))
        {
            if (Next(queue) is not { } entry || (mustBeNew && entry.Deliveries > 0)) { break; }
            if (!state.Backlog.IsExpired(entry))
            {
                state.Backlog.Extract(queue, entry);
                return entry;
            }

            isCutShort = IsExhausted;
            if (isCutShort) { break; }
            _allowance--;
            Evict(queue, entry, DeathReason.Expired);
        }

        return null;
    }

    /// <summary>Records a delivery of a message that is in no row, and returns the new entry.</summary>
    public Entry Take(LiveQueue queue, in Entry entry, long owner, long channel, long deadline)
    {
        bool hasDefault = deadline == 0 && channel != 0 && queue.Settings.IsQuorum && !entry.IsAutoAck;
        Entry taken = entry with
        {
            Owner = owner,
            Channel = channel,
            Delivery = state.NextId(),
            Deliveries = entry.Deliveries + 1,
            DeliveredAt = state.Has(FeatureLevel.QueueStatistics) ? state.Now : 0,
            Deadline = hasDefault ? DefaultTimeouts.Start(state, owner) : deadline,
            HasDefaultTimeout = hasDefault,
        };
        state.Holdings.Add(taken);
        LateReceipts.NoteTaken(state, taken);
        state.Put(taken.Receipt.Key, taken);
        if (deadline != 0) { state.AddTimer(deadline, TimerKind.Deadline, owner, channel, taken.Delivery); }
        state.Change(queue.Counts).Taken++;
        QueueTraffic.Count(state, queue, Flow.Delivered);
        if (taken.IsRedelivered) { QueueTraffic.Count(state, queue, Flow.Redelivered); }
        return taken;
    }

    /// <summary>Resumes the last delivery of a ready message that was received with a deadline.</summary>
    public void Resume(LiveQueue queue, in Entry ready, long deadline)
    {
        state.Backlog.Extract(queue, ready);
        state.Change(queue.Counts).Taken++;
        LateReceipts.NoteTaken(state, ready);
        Hide(ready, deadline);
    }

    /// <summary>Gives a taken message another deadline.</summary>
    public void Extend(in Entry taken, long deadline)
    {
        state.RemoveTimer(taken.Deadline, TimerKind.Deadline, taken.Owner, taken.Channel, taken.Delivery);
        Hide(taken, deadline);
    }

    public void EndDeadline(Receipt receipt)
    {
        if (QueueQueries.Taken(state.Store, receipt) is not { } taken || taken.Deadline > state.Head.Due) { return; }
        if (state.Sessions.Channel(taken.Owner, taken.Channel) is { } channel)
        {
            Consumer? consumer = channel.Consumers.GetValueOrDefault(taken.Consumer);
            long timeout = consumer?.Timeout > 0 ? consumer.Timeout
                : state.Topology.Queue(taken.Queue)?.Settings.ConsumerTimeout ?? 0;
            TimeOut(channel, Math.Max(1, timeout));
            return;
        }

        // A sweep returns the messages of a closed channel, in their order.
        if (taken.Channel == 0 || !state.Has(FeatureLevel.QueueCatchUp)) { Return(taken, wasSent: true); }
    }

    /// <summary>Tells the door to close a channel, which returns its messages.</summary>
    public void TimeOut(ChannelState channel, long timeout)
    {
        if (channel.Timeout == 0) { (state.Change(channel).Timeout, channel.News) = (timeout, state.NextId()); }
    }

    /// <summary>Notes how far the door has sent a channel's deliveries, and acknowledges the automatic ones.</summary>
    public void NoteSent(ChannelState channel, long through)
    {
        through = Math.Min(through, channel.News);
        if (through <= channel.SentThrough) { return; }
        List<Entry> sent = Unsent(channel, through);
        bool wasFull = channel.IsWindowFull;
        state.Change(channel).SentThrough = through;
        foreach (Entry entry in sent)
        {
            (channel.Unsent, channel.UnsentBytes) = (channel.Unsent - 1, channel.UnsentBytes - entry.Size);
            if (entry.IsAutoAck) { Acknowledge(entry); }
        }

        if (wasFull) { Wake(channel); }
    }

    /// <summary>Returns the deliveries to a channel's consumers that are not yet sent, up to a number.</summary>
    public List<Entry> Unsent(ChannelState channel, long through) => channel.Unsent == 0 ? [] :
    [
        .. QueueQueries.Deliveries(state.Store, channel.Connection, channel.Number, channel.SentThrough)
            .TakeWhile(entry => entry.Delivery <= through).Where(static entry => entry.Consumer != 0),
    ];

    public void Acknowledge(in Entry taken)
    {
        if (Discard(taken) is not { } queue) { return; }
        queue.Counts.Acknowledged++;
        QueueTraffic.Count(state, queue, Flow.Acknowledged);
    }

    /// <summary>Deletes a taken message, and returns its queue if that still exists.</summary>
    public LiveQueue? Discard(in Entry taken)
    {
        LiveQueue? queue = Untake(taken);
        state.Groups.Leave(queue, taken);
        state.Backlog.Drop(taken);
        return queue;
    }

    public void Reject(in Entry taken)
    {
        LiveQueue? queue = Untake(taken);
        state.Groups.Leave(queue, taken);
        if (queue is null) { state.Backlog.Drop(taken); }
        else { state.DeadLetters.Kill(queue, taken, DeathReason.Rejected); }
    }

    /// <summary>Returns a taken message to its queue. One that was not sent does not count as delivered.</summary>
    public void Return(in Entry taken, bool wasSent)
    {
        if (state.Topology.Queue(taken.Queue) is not { } queue || taken.Position < queue.Counts.PurgedBefore)
        {
            Discard(taken);
            return;
        }

        Untake(taken);
        Entry entry = taken with
        {
            Deliveries = taken.Deliveries - (wasSent ? 0 : 1),
            Consumer = 0,
            IsAutoAck = false,
            Deadline = 0,
            HasDefaultTimeout = false,
        };
        DeathReason reason = state.Backlog.IsExpired(entry) ? DeathReason.Expired
            : DeadLetters.IsOverLimit(queue, entry) ? DeathReason.DeliveryLimit
            : DeathReason.None;
        if (reason != DeathReason.None) { state.DeadLetters.Kill(queue, entry, reason); }
        else { state.Backlog.Reinsert(queue, entry, QuorumOrder.OrderOfReturn(state, queue, entry, wasSent)); }
        state.Groups.Leave(queue, entry);
    }

    private static bool HasWork(LiveQueue queue) =>
        queue.Counts.Ready > 0 && (queue.Overflows || NextConsumer(queue) is not null);

    private Entry? Next(LiveQueue queue, long expected = 1)
    {
        Entry? first = state.Fronts.First(queue, expected);
        return queue.Settings.IsQuorum && first is { } row ? QuorumOrder.Next(state, queue, row) : first;
    }

    private void Hide(in Entry taken, long deadline)
    {
        state.AddTimer(deadline, TimerKind.Deadline, taken.Owner, taken.Channel, taken.Delivery);
        state.Put(taken.Receipt.Key, taken with { Deadline = deadline });
    }

    private void Wake(Consumer consumer)
    {
        if (consumer.Room <= 0) { return; }
        consumer.Source.Candidates.Add(consumer);
        Mark(consumer.Source);
    }

    // Returns true if the turn ended before the work did.
    private bool Serve(LiveQueue queue)
    {
        for (int served = 0; served < state.Budgets.MessagesPerTurn; served++, _allowance--)
        {
            if (!HasWork(queue)) { return false; }
            Consumer? consumer = NextConsumer(queue);
            if (Next(queue, expected: consumer?.Room ?? 1) is not { } entry) { return false; }
            if (consumer is not null && !state.Backlog.IsExpired(entry))
            {
                state.Backlog.Extract(queue, entry);
                Assign(consumer, entry);
                continue;
            }

            // The queue may be too long only because it still counts expired messages.
            if (consumer is null && state.Lines.IsDue(queue.Id))
            {
                state.AddTimer(state.Overdue, TimerKind.Dispatch, queue.Id);
                return false;
            }

            Evict(queue, entry, state.Backlog.IsExpired(entry) ? DeathReason.Expired : DeathReason.MaxLength);
        }

        return true;
    }

    private void Evict(LiveQueue queue, in Entry entry, DeathReason reason)
    {
        state.Backlog.Remove(queue, entry);
        state.DeadLetters.Kill(queue, entry, reason);
    }

    private LiveQueue? Untake(in Entry taken)
    {
        state.Store.Delete(taken.Receipt.Key);
        LateReceipts.NoteUntaken(state, taken);
        if (taken.Deadline != 0 && !taken.HasDefaultTimeout)
        {
            state.RemoveTimer(taken.Deadline, TimerKind.Deadline, taken.Owner, taken.Channel, taken.Delivery);
        }

        if (taken.Consumer != 0 && state.Sessions.Channel(taken.Owner, taken.Channel) is { } channel)
        {
            MakeRoom(state.Change(channel), taken);
        }

        LiveQueue? queue = state.Topology.Queue(taken.Queue);
        if (queue is not null) { state.Change(queue.Counts).Taken--; }
        if (state.Holdings.Remove(taken) && state.Has(FeatureLevel.QueueCatchUp) && queue is not null) { Mark(queue); }
        return queue;
    }

    private void MakeRoom(ChannelState channel, in Entry taken)
    {
        (bool, bool) before = (channel.IsWindowFull, channel.IsPrefetchFull);
        if (taken.Delivery > channel.SentThrough)
        {
            (channel.Unsent, channel.UnsentBytes) = (channel.Unsent - 1, channel.UnsentBytes - taken.Size);
        }

        Consumer? consumer = taken.IsAutoAck ? null : channel.Consumers.GetValueOrDefault(taken.Consumer);
        if (!taken.IsAutoAck) { channel.Unacknowledged--; }
        if (consumer is not null) { state.Change(consumer).Unacknowledged--; }
        if (before != (channel.IsWindowFull, channel.IsPrefetchFull)) { Wake(channel); }
        else if (consumer is not null && consumer.Unacknowledged == consumer.Prefetch - 1) { Wake(consumer); }
        if (consumer is { Unacknowledged: 0, Source.Settings: { IsQuorum: true, HasSingleConsumer: true } })
        {
            Mark(consumer.Source); // A consumer with a higher priority may take over.
        }
    }
}
