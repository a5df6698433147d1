using Quorate.Core;

namespace Quorate.Kafka.Machine;

/// <summary>
/// What is to be done at a time of the shard's clock. A row says only that something has to be looked at: who is looked at knows whether his time has come, and puts himself on
/// the agenda again if it has not. So a deadline that moves costs no row.
/// </summary>
internal sealed class StreamAgenda
{
    private const int MostAtOnce = 1000; // In one step of the log.

    /// <summary>When the first of it is due; null if nothing is there.</summary>
    public long? Next { get; private set; }

    /// <summary>Reads when the first of it is due.</summary>
    public void Open(IStoreReader store) => FindNext(store, from: 0);

    /// <summary>Something is to be looked at.</summary>
    /// <param name="store">Gets the row.</param>
    /// <param name="time">When, by the shard's clock.</param>
    /// <param name="kind">Whose business it is; see <see cref="StreamWorks"/>.</param>
    /// <param name="rest">What finds it again.</param>
    public void Add(IStoreWriter store, long time, byte kind, ReadOnlySpan<byte> rest)
    {
        store.Put(StreamRows.Agenda(time, kind, rest), []);
        Next = Next is { } next ? Math.Min(next, time) : time;
    }

    /// <summary>Takes what is due, or the first part of it, off the agenda.</summary>
    public List<(byte Kind, byte[] What)> Take(IStoreWriter store, long due)
    {
        var taken = new List<(byte, byte[])>();
        if (Next is not { } first || first > due) { return taken; }
        var rows = new List<byte[]>();
        using (ICursor cursor = OpenFrom(store, first))
        {
            for (bool isValid = cursor.SeekFirst(); isValid && rows.Count < MostAtOnce; isValid = cursor.Next())
            {
                (long time, byte kind) = StreamRows.ReadAgenda(cursor.Key, out ReadOnlySpan<byte> rest);
                if (time > due) { break; }
                taken.Add((kind, rest.ToArray()));
                rows.Add(cursor.Key.ToArray());
            }
        }

        foreach (byte[] row in rows) { store.Delete(row); }
        FindNext(store, first);
        return taken;
    }

    private void FindNext(IStoreReader store, long from)
    {
        using ICursor rows = OpenFrom(store, from);
        Next = rows.SeekFirst() ? StreamRows.ReadAgenda(rows.Key, out _).Time : null;
    }

    // A time before which nothing is: what was taken off would have to be stepped over.
    private static ICursor OpenFrom(IStoreReader store, long time) => store.OpenCursor(StreamRows.Agenda(time, kind: 0, []), StreamRows.AgendaEnd);
}
