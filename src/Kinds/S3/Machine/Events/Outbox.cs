using Quorate.Core;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Transactions;

namespace Quorate.S3.Machine.Events;

/// <summary>Identifies an outbox, and its cursor in the target.</summary>
/// <param name="History">A random number for the index's history in which the events happened.</param>
/// <param name="Target">The queue or topic.</param>
public readonly record struct OutboxKey(ulong History, RelayTarget Target)
{
    /// <summary>Returns the <see cref="RelayCursor.Source"/>.</summary>
    public byte[] ToBytes()
    {
        var to = new ByteWriter();
        to.U64(History);
        WriteTarget(Target, to);
        return to.ToArray();
    }

    internal static OutboxKey Read(ref ByteReader from) => new(from.U64(), ReadTarget(ref from));

    internal static RelayTarget ReadTarget(ref ByteReader from) =>
        new(from.Name(), from.Name(), from.Name(), from.Name());

    internal static void WriteTarget(RelayTarget target, ByteWriter to)
    {
        to.Text(target.Service);
        to.Text(target.Keyspace);
        to.Text(target.Name);
        to.Text(target.User);
    }
}

/// <summary>The events that wait for one target, from any buckets. It exists only while it has events.</summary>
/// <param name="Key">Its key.</param>
/// <param name="Id">The number of its first event ever, which begins the keys of its events.</param>
/// <param name="Count">The number of its events.</param>
/// <param name="First">The number of its oldest event.</param>
/// <param name="Since">The time of that event in Unix milliseconds.</param>
public sealed record Outbox(OutboxKey Key, ulong Id, long Count, ulong First, long Since)
{
    /// <summary>Returns all outboxes of a view.</summary>
    public static List<Outbox> All(IStoreReader view)
    {
        List<Outbox> all = [];
        using ICursor rows = view.OpenPrefix(IndexRows.Outbox([]));
        for (bool has = rows.SeekFirst(); has; has = rows.Next()) { all.Add(Read(rows.Key, rows.Value)); }
        return all;
    }

    /// <summary>Returns its oldest events after a number.</summary>
    public List<BucketEvent> Events(IStoreReader view, ulong after, int max)
    {
        List<BucketEvent> events = [];
        using ICursor rows =
            view.OpenCursor(IndexRows.Event(Id, Math.Max(First, after + 1)), IndexRows.Event(Id, ulong.MaxValue));
        for (bool has = rows.SeekFirst(); has && events.Count < max; has = rows.Next())
        {
            events.Add(Fields.Whole(rows.Value, BucketEvent.Read));
        }

        return events;
    }

    internal static Outbox? Find(IStoreReader view, OutboxKey key)
    {
        byte[] row = IndexRows.Outbox(key.ToBytes());
        return view.TryGet(row, out ReadOnlySpan<byte> value) ? Read(row, value) : null;
    }

    internal static Outbox Read(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(value);
        var outbox = new Outbox(
            Fields.Whole(row[2..], OutboxKey.Read), from.VarUInt(), from.Number(), from.VarUInt(), from.Time());
        from.End();
        return outbox;
    }

    internal void Save(IndexState state) => state.Put(IndexRows.Outbox(Key.ToBytes()), this, static (outbox, to) =>
    {
        to.VarUInt(outbox.Id);
        to.Number(outbox.Count);
        to.VarUInt(outbox.First);
        to.Number(outbox.Since);
    });
}

/// <summary>
/// Removes the oldest events of an outbox, at most <see cref="IndexLimits.Batch"/>. <see cref="IndexReply.Number"/>
/// counts them.
/// </summary>
/// <param name="Key">The outbox.</param>
/// <param name="Last">Events with a higher number stay.</param>
/// <param name="MinAge">Younger events stay. It is zero for events that have arrived.</param>
public sealed record RemoveEvents(OutboxKey Key, ulong Last, TimeSpan MinAge = default) : IndexCommand
{
    internal override CommandCode Code => CommandCode.RemoveEvents;

    internal static RemoveEvents Read(ref ByteReader from) =>
        new(OutboxKey.Read(ref from), from.VarUInt(), from.Period());

    internal override void WriteFields(ByteWriter to)
    {
        to.Raw(Key.ToBytes());
        to.VarUInt(Last);
        to.Period(MinAge);
    }

    internal override IndexReply Apply(IndexState state)
    {
        if (Outbox.Find(state.Store, Key) is not { } outbox) { return IndexReply.Ok; }
        List<BucketEvent> events = outbox.Events(state.Store, after: 0, IndexLimits.Batch + 1);
        int count = events.Take(IndexLimits.Batch).TakeWhile(one => IsRemovable(one, state.Now)).Count();
        for (int i = 0; i < count; i++) { state.Store.Delete(IndexRows.Event(outbox.Id, events[i].Number)); }
        if (count == events.Count) { state.Store.Delete(IndexRows.Outbox(Key.ToBytes())); }
        else if (count > 0)
        {
            BucketEvent next = events[count];
            (outbox with { Count = Math.Max(1, outbox.Count - count), First = next.Number, Since = next.Time.Wall })
                .Save(state);
        }

        return new(IndexStatus.Ok) { Number = count };
    }

    private bool IsRemovable(BucketEvent one, Moment now) => one.Number <= Last
        && (MinAge == TimeSpan.Zero || now.HasReached(one.Time.At(one.Time.Wall + MinAge.InMilliseconds())));
}
