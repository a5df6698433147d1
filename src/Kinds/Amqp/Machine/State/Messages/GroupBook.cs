using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The state of a message group that has messages.</summary>
/// <param name="Out">How many of its messages are taken.</param>
/// <param name="ReadyShelf">The shelf on which its first message is ready; 0 if none is.</param>
internal readonly record struct GroupState(long Out, long ReadyShelf)
{
    public static GroupState Read(ref ByteReader from) => new(from.VarInt(), from.VarInt());
}

/// <summary>
/// Orders the message groups of FIFO queues. Only the first message of a group without messages in flight is ready,
/// and the others are blocked. A long group therefore costs other groups nothing.
/// </summary>
internal sealed class GroupBook(QueueState state)
{
    public void Add(LiveQueue queue, in Entry entry)
    {
        state.Put(BlockedKey(queue, entry), entry);
        Advance(queue.Id, queue, entry.Group!, Read(queue.Id, entry.Group!));
    }

    /// <summary>Notes that the ready message of a group was taken.</summary>
    public void TakeFirst(LiveQueue queue, string group) => Write(queue.Id, group, new(1, 0));

    /// <summary>Takes the next message of a group out, for the client that has just taken the one before.</summary>
    public Entry? TakeNext(LiveQueue queue, string group, bool mustBeNew)
    {
        if (FirstBlocked(queue, group) is not { } entry || state.Backlog.IsExpired(entry)) { return null; }
        if (mustBeNew && entry.Deliveries > 0) { return null; }
        state.Store.Delete(BlockedKey(queue, entry));
        state.Backlog.Count(queue, entry, -1);
        Write(queue.Id, group, new(Read(queue.Id, group).Out + 1, 0));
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
        Advance(entry.Queue, queue, group, new(Read(entry.Queue, group).Out - 1, 0));
    }

    /// <summary>Notes that a ready message was purged.</summary>
    public void Forget(in Entry entry, long shelf)
    {
        if (entry.Group is { } group && Read(entry.Queue, group).ReadyShelf == shelf)
        {
            Write(entry.Queue, group, default);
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
        if (queue is not null && current.Out == 0 && current.ReadyShelf != queue.Counts.Shelf
            && FirstBlocked(queue, group) is { } first)
        {
            state.Store.Delete(BlockedKey(queue, first));
            state.Backlog.PutReady(queue, first);
            state.Dispatcher.Mark(queue);
            current = new(0, queue.Counts.Shelf);
        }

        Write(id, group, current);
    }

    private GroupState Read(long queue, string group) =>
        state.Store.TryGet(Key(RowKind.Group, queue, group), out ReadOnlySpan<byte> value)
            ? Rows.Decode(value, GroupState.Read)
            : default;

    private void Write(long queue, string group, GroupState changed)
    {
        ByteWriter value = state.Scratch;
        value.Numbers(changed.Out, changed.ReadyShelf);
        if (changed == default) { state.Store.Delete(Key(RowKind.Group, queue, group)); }
        else { state.Store.Put(Key(RowKind.Group, queue, group), value.Written); }
    }
}
