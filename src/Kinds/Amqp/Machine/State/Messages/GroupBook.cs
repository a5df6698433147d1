using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The state of a message group that has messages.</summary>
/// <param name="Out">How many of its messages are taken.</param>
/// <param name="ReadyShelf">The shelf on which its first message is ready; 0 if none is.</param>
/// <param name="Positions">The positions of the taken messages, if an SQS client has taken several at once.</param>
internal sealed record GroupState(long Out, long ReadyShelf, long[] Positions)
{
    public static GroupState Read(ref ByteReader from) => new(from.VarInt(), from.VarInt(), Memos.Read(ref from));

    /// <summary>Returns the state with one more message in flight.</summary>
    public GroupState With(long position) => new(Out + 1, 0, Positions is [] ? [] : [.. Positions, position]);

    /// <summary>True if no message in flight can precede this position.</summary>
    public bool Admits(long position) => Out == 0 || (Positions is not [] && position < Positions.Min());
}

/// <summary>
/// Orders the message groups of FIFO queues. Only the first message of a group is ready, unless one in flight can
/// precede it, and the others are blocked. A long group therefore costs other groups nothing.
/// </summary>
internal sealed class GroupBook(QueueState state)
{
    private const int GroupsAhead = 16;

    public void Add(LiveQueue queue, in Entry entry)
    {
        state.Put(BlockedKey(queue, entry), entry);
        Advance(queue.Id, queue, entry.Group!, Read(queue.Id, entry.Group!));
    }

    /// <summary>Notes that the ready message of a group was taken.</summary>
    public void TakeFirst(LiveQueue queue, in Entry entry) =>
        Write(queue.Id, entry.Group!, Read(queue.Id, entry.Group!).With(entry.Position));

    /// <summary>
    /// If the first ready message has returned, takes a new one that was already waiting at that message's delivery.
    /// As in Amazon SQS, a group that keeps failing therefore does not starve the others.
    /// </summary>
    public Entry? TakeOlderGroup(LiveQueue queue)
    {
        if (queue.Counts.Ready < 2 || state.Fronts.First(queue) is not { Deliveries: > 0 } returned) { return null; }
        Entry? older = QueueQueries.Ready(state.Store, queue.Counts).Take(GroupsAhead)
            .Where(one => one.Deliveries == 0 && one.Position < returned.Delivery && !state.Backlog.IsExpired(one))
            .Select(static one => (Entry?)one).FirstOrDefault();
        if (older is { } entry) { state.Backlog.Extract(queue, entry); }
        return older;
    }

    /// <summary>Takes the next message of a group out, for the client that has just taken the one before.</summary>
    public Entry? TakeNext(LiveQueue queue, Entry last, bool mustBeNew, bool listsPositions)
    {
        string group = last.Group!;
        if (FirstBlocked(queue, group) is not { } entry || state.Backlog.IsExpired(entry)) { return null; }
        if (mustBeNew && entry.Deliveries > 0) { return null; }
        GroupState current = Read(queue.Id, group);
        if (current.Positions.Any(one => one > last.Position && one < entry.Position)) { return null; }
        if (listsPositions && current.Out == 1) { current = current with { Positions = [last.Position] }; }
        state.Store.Delete(BlockedKey(queue, entry));
        state.Backlog.Count(queue, entry, -1);
        Write(queue.Id, group, current.With(entry.Position));
        return entry;
    }

    /// <summary>Returns the blocked message with this order, or null. Its body names its group.</summary>
    public Entry? FindBlocked(LiveQueue queue, long order)
    {
        var wanted = new Entry { Order = order };
        return queue.Settings.IsFifo && QueueQueries.TryReadMessage(state.Store, wanted.Position, out Message message)
            ? Entry.Find(state.Store, BlockedKey(queue, wanted with { Group = message.Group ?? "" }))
            : null;
    }

    /// <summary>Takes a blocked message out of its queue. Returns false if it is not blocked.</summary>
    public bool RemoveBlocked(LiveQueue queue, in Entry entry)
    {
        if (entry.Group is null || !state.Store.TryGet(BlockedKey(queue, entry), out _)) { return false; }
        state.Store.Delete(BlockedKey(queue, entry));
        state.Backlog.Count(queue, entry, -1);
        return true;
    }

    /// <summary>Notes that a message that was taken out is settled, or is back among the blocked ones.</summary>
    public void Leave(LiveQueue? queue, in Entry entry)
    {
        if (entry.Group is not { } group) { return; }
        (long count, long shelf, long[] positions) = Read(entry.Queue, group);
        Advance(entry.Queue, queue, group, new(count - 1, shelf, [.. positions.Except([entry.Position])]));
    }

    /// <summary>Notes that a ready message was purged.</summary>
    public void Forget(in Entry entry, long shelf)
    {
        if (entry.Group is { } group && Read(entry.Queue, group) is var current && current.ReadyShelf == shelf)
        {
            Write(entry.Queue, group, current with { ReadyShelf = 0 });
        }
    }

    private static byte[] Key(RowKind kind, long id, string group)
    {
        byte[] name = Encoding.UTF8.GetBytes(group);
        return [.. Rows.Key(kind, id, name.Length), .. name];
    }

    private static byte[] BlockedKey(LiveQueue queue, in Entry entry) =>
        [.. Key(RowKind.Blocked, queue.Counts.Shelf, entry.Group!), .. Rows.Key(0, entry.Position)];

    private Entry? FirstBlocked(LiveQueue queue, string group) =>
        Rows.Scan(state.Store, Key(RowKind.Blocked, queue.Counts.Shelf, group), Entry.Read)
            .Select(static entry => (Entry?)entry).FirstOrDefault();

    private void Advance(long id, LiveQueue? queue, string group, GroupState current)
    {
        if (queue is not null && current.Admits(0) && current.ReadyShelf != queue.Counts.Shelf
            && FirstBlocked(queue, group) is { } first && current.Admits(first.Position))
        {
            state.Store.Delete(BlockedKey(queue, first));
            state.Backlog.PutReady(queue, first);
            state.Dispatcher.Mark(queue);
            current = current with { ReadyShelf = queue.Counts.Shelf };
        }

        Write(id, group, current);
    }

    private GroupState Read(long queue, string group) =>
        state.Store.TryGet(Key(RowKind.Group, queue, group), out ReadOnlySpan<byte> value)
            ? Rows.Decode(value, GroupState.Read)
            : new(0, 0, []);

    private void Write(long queue, string group, GroupState changed)
    {
        ByteWriter value = state.Scratch;
        value.Numbers([changed.Out, changed.ReadyShelf, .. changed.Positions]);
        if (changed is { Out: 0, ReadyShelf: 0 }) { state.Store.Delete(Key(RowKind.Group, queue, group)); }
        else { state.Store.Put(Key(RowKind.Group, queue, group), value.Written); }
    }
}
