using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>
/// Timers as rows, by the shard's clock. A row says only that something has to be checked. Its owner knows whether the
/// deadline has come, and adds a new row if it has not. So a deadline that moves costs no row.
/// </summary>
/// <remarks>A row's key is <c>prefix | time u64, big-endian | kind u8 | rest</c>. Its value is empty.</remarks>
public sealed class Agenda
{
    private const int MaxAtOnce = 1000; // In one step of the log.

    private readonly byte[] _prefix;
    private readonly byte[] _end;

    /// <summary>Creates an agenda. Call <see cref="Open"/> before using it.</summary>
    /// <param name="prefix">Begins the agenda's rows and no others. Its last byte is below FF.</param>
    public Agenda(ReadOnlySpan<byte> prefix)
    {
        Invariant.Holds(prefix is [.., < 0xFF], $"an agenda's prefix must end with a byte below FF");
        _prefix = prefix.ToArray();
        _end = [.. prefix[..^1], (byte)(prefix[^1] + 1)];
    }

    /// <summary>When the first timer is due; null if there is none. It may be too early, but never too late.</summary>
    public long? Next { get; private set; }

    /// <summary>Reads when the first timer is due.</summary>
    public void Open(IStoreReader store) => FindNext(store, from: 0);

    /// <summary>True if a timer is due by a time. Unlike <see cref="Next"/>, this is alike on all replicas.</summary>
    public bool HasTimer(IStoreReader store, long due = long.MaxValue)
    {
        if (Next is { } first && first <= due) { FindNext(store, first); }
        return Next <= due;
    }

    /// <summary>Adds a timer.</summary>
    /// <param name="store">Gets the row.</param>
    /// <param name="time">When it is due, by the shard's clock.</param>
    /// <param name="kind">Says which part of the machine owns the timer.</param>
    /// <param name="rest">Says to the owner what the timer is about.</param>
    public void Add(IStoreWriter store, long time, byte kind, ReadOnlySpan<byte> rest)
    {
        store.Put(Row(time, kind, rest), []);
        Next = Next is { } next ? Math.Min(next, time) : time;
    }

    /// <summary>Removes a timer that was added with the same arguments.</summary>
    public void Remove(IStoreWriter store, long time, byte kind, ReadOnlySpan<byte> rest) =>
        store.Delete(Row(time, kind, rest));

    /// <summary>Removes and returns the timers that are due, or the first of them if they are many.</summary>
    public List<(byte Kind, byte[] What)> Take(IStoreWriter store, long due)
    {
        var taken = new List<(byte, byte[])>();
        if (Next is not { } first || first > due) { return taken; }
        var rows = new List<byte[]>();
        using (ICursor cursor = OpenFrom(store, first))
        {
            for (bool isValid = cursor.SeekFirst(); isValid && rows.Count < MaxAtOnce; isValid = cursor.Next())
            {
                if (TimeOf(cursor.Key) > due) { break; }
                byte[] row = cursor.Key.ToArray();
                taken.Add((row[_prefix.Length + 8], row[(_prefix.Length + 9)..]));
                rows.Add(row);
            }
        }

        foreach (byte[] row in rows) { store.Delete(row); }
        FindNext(store, first);
        return taken;
    }

    private void FindNext(IStoreReader store, long from)
    {
        using ICursor rows = OpenFrom(store, from);
        Next = rows.SeekFirst() ? TimeOf(rows.Key) : null;
    }

    // No timer lies before this time. A cursor from an earlier one would have to step over deleted rows.
    private ICursor OpenFrom(IStoreReader store, long time) => store.OpenCursor(Row(time, kind: 0, []), _end);

    private long TimeOf(ReadOnlySpan<byte> row) => BinaryPrimitives.ReadInt64BigEndian(row[_prefix.Length..]);

    private byte[] Row(long time, byte kind, ReadOnlySpan<byte> rest)
    {
        byte[] row = new byte[_prefix.Length + 9 + rest.Length];
        _prefix.CopyTo(row, 0);
        BinaryPrimitives.WriteInt64BigEndian(row.AsSpan(_prefix.Length), time);
        row[_prefix.Length + 8] = kind;
        rest.CopyTo(row.AsSpan(_prefix.Length + 9));
        return row;
    }
}
