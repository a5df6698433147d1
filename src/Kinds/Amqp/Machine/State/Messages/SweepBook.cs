using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>A range of rows whose messages are being returned or discarded.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Returns">True if the messages return to their queues.</param>
/// <param name="SentThrough">The last delivery that a client may have seen.</param>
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
    private const int RowsPerRead = 256;

    /// <summary>True while timers have work to do here.</summary>
    public bool IsBusy { get; private set; } = First(opened) is not null;

    /// <summary>Returns the taken messages whose keys have a prefix.</summary>
    public void Return(byte[] prefix, long sentThrough) => Run(new(0, true, sentThrough, prefix, Rows.EndOf(prefix)));

    /// <summary>Discards the messages whose keys have a prefix, or those of them that lie before a key.</summary>
    public void Discard(byte[] prefix, byte[]? end = null) => Run(new(0, false, 0, prefix, end ?? Rows.EndOf(prefix)));

    /// <summary>Discards the delayed messages of a deleted queue, and moves the dead letters among them.</summary>
    public void Vacate(QueueDefinition deleted)
    {
        byte[] prefix = Rows.Key(RowKind.Delayed, deleted.Id);
        Save(new(state.NextId(), false, 0, prefix, Rows.EndOf(prefix), deleted));
    }

    public void Continue()
    {
        while (IsBusy && state.Budget > 0)
        {
            if (First(state.Store) is { } sweep) { Run(sweep); }
            else { IsBusy = false; }
        }
    }

    private static Sweep? First(IStoreReader store) =>
        Rows.Scan(store, Rows.Key(RowKind.Sweep), Sweep.Read).FirstOrDefault();

    private void Run(Sweep sweep)
    {
        var rows = new List<(byte[] Key, Entry Entry)>();
        while (state.Budget > 0)
        {
            rows.Clear();
            using (ICursor cursor = state.Store.OpenCursor(sweep.Lower, sweep.Upper))
            {
                for (bool isValid = cursor.SeekFirst(); isValid && rows.Count < RowsPerRead; isValid = cursor.Next())
                {
                    rows.Add((cursor.Key.ToArray(), Rows.Decode(cursor.Value, Entry.Read)));
                }
            }

            state.Budget -= 1 + rows.Count;
            foreach ((byte[] key, Entry entry) in rows)
            {
                // A dead letter is copied, so a few large ones can use up the budget.
                if (sweep.Deleted is not null && state.Budget <= 0)
                {
                    Save(sweep with { Lower = key });
                    return;
                }

                Handle(sweep, key, entry);
            }

            if (rows.Count < RowsPerRead)
            {
                if (sweep.Id != 0) { state.Store.Delete(sweep.Key); }
                return;
            }

            sweep = sweep with { Lower = rows[^1].Key };
        }

        Save(sweep.Id == 0 ? sweep with { Id = state.NextId() } : sweep);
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

                break;
        }

        state.Backlog.Drop(entry);
    }

    private void Save(Sweep sweep)
    {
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
    }
}
