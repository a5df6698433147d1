using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>A range of rows whose messages are being returned or discarded.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Returns">True if the messages return to their queues.</param>
/// <param name="SentThrough">
/// The last delivery that a client may have seen. For the ready messages of a deleted queue, the last expired time.
/// </param>
/// <param name="Lower">The first key that is left.</param>
/// <param name="Upper">The end of the range.</param>
/// <param name="Deleted">The deleted queue whose waiting dead letters this sweep still has to move.</param>
internal sealed record Sweep(
    long Id, bool Returns, long SentThrough, byte[] Lower, byte[] Upper, QueueDefinition? Deleted = null)
{
    /// <summary>Returns come first, because consumers wait for them.</summary>
    public byte[] Key => Rows.Key(RowKind.Sweep, Returns ? 0 : 1, Id);

    public static Sweep Read(ref ByteReader from) => new(
        from.VarInt(), from.Bool(), from.VarInt(), from.Bytes().ToArray(), from.Bytes().ToArray(),
        from.Bool() ? QueueDefinition.Read(ref from) : null);

    public bool Covers(ReadOnlySpan<byte> key) => key.SequenceCompareTo(Lower) >= 0 && key.SequenceCompareTo(Upper) < 0;
}

/// <summary>Returns or discards any number of messages, in steps that do not hold up other commands.</summary>
internal sealed class SweepBook(QueueState state, IStoreReader opened)
{
    /// <summary>True while timers have work to do here.</summary>
    public bool IsBusy { get; private set; } = First(opened) is not null;

    /// <summary>Returns the taken messages whose keys have a prefix.</summary>
    public void Return(byte[] prefix, long sentThrough)
    {
        var sweep = new Sweep(0, true, sentThrough, prefix, Rows.EndOf(prefix));
        if (state.Holdings.MustWait(sweep)) { Save(sweep); }
        else { Run(sweep); }
    }

    /// <summary>Discards the messages whose keys have a prefix.</summary>
    public void Discard(byte[] prefix) => Run(new(0, false, 0, prefix, Rows.EndOf(prefix)));

    /// <summary>Discards messages that a queue still counts. The queue is behind until they are gone.</summary>
    public void Clear(long queue, byte[] lower, byte[] upper) => Await(queue, Run(new(0, false, 0, lower, upper)));

    /// <summary>Discards messages of a deleted queue, and moves the dead letters among them.</summary>
    public void Vacate(QueueDefinition deleted, byte[] prefix, long expiredThrough = 0) =>
        Save(new(0, false, expiredThrough, prefix, Rows.EndOf(prefix), deleted));

    public void ContinuePurge(long queue, long id)
    {
        if (Rows.Find(state.Store, Rows.Key(RowKind.Sweep, 1, id), Sweep.Read) is not { } sweep) { return; }
        Await(queue, Run(sweep, floor: state.Budget - 1));
    }

    /// <summary>Does one read of the oldest unfinished return, which must exist.</summary>
    public void ContinueFirst() => Run(First(state.Store)!, floor: state.Budget - 1);

    public void Continue()
    {
        while (IsBusy && state.Budget > 0) { Run(First(state.Store)!); }
    }

    private static Sweep? First(IStoreReader store) =>
        Rows.Scan(store, Rows.Key(RowKind.Sweep), Sweep.Read).FirstOrDefault();

    private void Await(long queue, long? unfinished)
    {
        if (unfinished is not { } id || !state.Has(FeatureLevel.QueueCatchUp) || state.Topology.Queue(queue) is null)
        {
            return;
        }

        state.AddTimer(state.Overdue, TimerKind.Purging, queue, id);
    }

    // Returns the sweep's id if it is unfinished.
    private long? Run(Sweep sweep, int floor = 0)
    {
        int count = state.Budgets.RowsPerRead;
        var rows = new List<(byte[] Key, Entry Entry)>();
        while (state.Budget > floor)
        {
            rows.Clear();
            using (ICursor cursor = state.Store.OpenCursor(sweep.Lower, sweep.Upper))
            {
                for (bool isValid = cursor.SeekFirst(); isValid && rows.Count < count; isValid = cursor.Next())
                {
                    rows.Add((cursor.Key.ToArray(), Rows.Decode(cursor.Value, Entry.Read)));
                }
            }

            state.Budget -= 1 + rows.Count;
            foreach ((byte[] key, Entry entry) in rows)
            {
                // A dead letter is copied, so a few large ones can use up the budget.
                if (sweep.Deleted is not null && state.Budget <= 0) { return Save(sweep with { Lower = key }); }
                Handle(sweep, key, entry);
            }

            if (rows.Count < count)
            {
                if (sweep.Id == 0) { return null; }
                state.Store.Delete(sweep.Key);
                IsBusy = First(state.Store) is not null;
                return null;
            }

            sweep = sweep with { Lower = rows[^1].Key };
        }

        return Save(sweep);
    }

    private void Handle(Sweep sweep, byte[] key, in Entry entry)
    {
        switch ((RowKind)key[0])
        {
            case RowKind.Taken when sweep.Returns:
                state.Dispatcher.Return(entry, wasSent: entry.Consumer == 0 || entry.Delivery <= sweep.SentThrough);
                return;
            case RowKind.Taken:
                state.Dispatcher.Discard(entry);
                return;
            case RowKind.Delayed when DeadLetterLine.Has(key):
                state.Store.Delete(key);
                if (sweep.Deleted is not null) { state.DeadLetters.MoveFrom(sweep.Deleted, entry); }
                break;
            case RowKind.Delayed when entry.Fate != DeathReason.None && sweep.Deleted is null:
                return; // A purge leaves dead letters on their way.
            case RowKind.Delayed:
                state.RemoveTimer(entry.Deadline, TimerKind.Delay, entry.Queue, entry.Position);
                state.Backlog.Unhold(entry);
                if (entry.Fate != DeathReason.None) { state.DeadLetters.MoveFrom(sweep.Deleted!, entry); }
                break;
            default:
                state.Store.Delete(key);
                if (key[0] == (byte)RowKind.Ready)
                {
                    state.Groups.Forget(entry, shelf: BinaryPrimitives.ReadInt64BigEndian(key.AsSpan(1)));
                }

                if (sweep.Deleted is { } deleted && entry.Expiry != 0 && entry.Expiry <= sweep.SentThrough)
                {
                    state.DeadLetters.MoveFrom(deleted, entry with { Fate = DeathReason.Expired });
                }

                break;
        }

        state.Backlog.Drop(entry);
    }

    private long Save(Sweep sweep)
    {
        if (sweep.Id == 0)
        {
            sweep = sweep with { Id = state.NextId() };
            if (sweep.Returns) { state.Holdings.NoteUnfinished(sweep); }
        }

        ByteWriter value = state.Scratch;
        value.VarInt(sweep.Id);
        value.Bool(sweep.Returns);
        value.VarInt(sweep.SentThrough);
        value.Bytes(sweep.Lower);
        value.Bytes(sweep.Upper);
        value.Bool(sweep.Deleted is not null);
        sweep.Deleted?.Write(value);
        state.Store.Put(sweep.Key, value.Written);
        IsBusy = true;
        return sweep.Id;
    }
}
