using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Keeps the timers in one line for each queue, exchange and connection.</summary>
/// <remarks>
/// A row's key is <c>line | time | kind u8 | rest</c>. The times in memory may be too early, and differ between
/// replicas, so every decision reads the rows.
/// </remarks>
internal sealed class TimerLines
{
    public const int KeyBytes = 18;

    private const int MinPruned = 1024;

    private readonly QueueState _state;
    private readonly Dictionary<long, long> _first = [];
    private readonly SortedSet<(long Time, long Line)> _waiting = [];
    private readonly SortedSet<long> _due = [];
    private int _pruneAt = MinPruned;
    private long _firing;

    public TimerLines(QueueState state, IStoreReader store)
    {
        _state = state;
        byte[] all = Rows.Key(RowKind.Timer);
        for (byte[] from = all; from[0] == all[0];)
        {
            using ICursor rows = store.OpenCursor(from, Rows.EndOf(all));
            if (!rows.SeekFirst()) { break; }
            Place(BinaryPrimitives.ReadInt64BigEndian(rows.Key[1..]), TimeOf(rows.Key));
            from = Rows.EndOf(rows.Key[..9]);
        }
    }

    /// <summary>When the first timer is due, or earlier; null if there is none.</summary>
    public long? Next => _due.Count > 0 ? _state.Head.Due : _waiting.Count > 0 ? _waiting.Min.Time : null;

    /// <summary>Returns an owner's second line, which has the work that its commands need not wait for.</summary>
    public static long SideOf(long owner) => -owner;

    /// <summary>True if the line has a timer. That is exact only if <see cref="Remove"/> is never used on it.</summary>
    public bool Contains(long line) => _first.ContainsKey(line);

    public bool IsDue(long line) => _first.TryGetValue(line, out long time) && time <= _state.Head.Due
        && Refresh(_state.Store, line) <= _state.Head.Due;

    public bool HasTimer(IStoreReader store, long due)
    {
        due = Math.Max(due, _state.Head.Due);
        while (Next <= due)
        {
            if (Refresh(store, _due.Count > 0 ? _due.Min : _waiting.Min.Line) <= due) { return true; }
        }

        return false;
    }

    /// <summary>Adds a timer. Its subject begins with the id of its owner.</summary>
    public void Add(long time, TimerKind kind, ReadOnlySpan<byte> what)
    {
        long line = LineOf(kind, what);
        _state.Store.Put(KeyOf(line, time, kind, what), []);
        if (!_first.TryGetValue(line, out long first) || time < first) { Place(line, time); }
        if (line == _firing && time <= _state.Head.Due) { _firing = 0; }
        if (_first.Count < _pruneAt) { return; }

        // A line whose timers were removed would otherwise stay in memory until their time.
        foreach (long other in _first.Keys.ToList()) { Refresh(_state.Store, other); }
        _pruneAt = MinPruned + (2 * _first.Count);
    }

    public void Remove(long time, TimerKind kind, ReadOnlySpan<byte> what)
    {
        long line = LineOf(kind, what);
        if (Contains(line)) { _state.Store.Delete(KeyOf(line, time, kind, what)); }
    }

    /// <summary>Removes the few timers in the second line of an owner, or those of one kind.</summary>
    public void ClearSide(long owner, TimerKind? only = null)
    {
        foreach (byte[] key in Read(_state.Store, SideOf(owner), long.MaxValue, int.MaxValue))
        {
            if (only is null || KindOf(key) == only) { _state.Store.Delete(key); }
        }

        Refresh(_state.Store, SideOf(owner));
    }

    /// <summary>Returns the first line with a due timer after a line, or else from the start; null for none.</summary>
    public long? NextDue(long after)
    {
        while (_waiting.Count > 0 && _waiting.Min is var first && first.Time <= _state.Head.Due)
        {
            Place(first.Line, first.Time);
        }

        while (_due.Count > 0)
        {
            long line = _due.Max > after ? _due.GetViewBetween(after + 1, long.MaxValue).Min : _due.Min;
            if (IsDue(line)) { return line; }
        }

        return null;
    }

    /// <summary>Fires the due timers of a line in their order, until the budget has fallen to a floor.</summary>
    public void Fire(long line, int floor)
    {
        int count = _state.Budgets.RowsPerTurn;
        while (_state.Budget > floor && Read(_state.Store, line, _state.Head.Due, count) is { Count: > 0 } keys)
        {
            Place(line, TimeOf(keys[0]));
            _firing = line;
            foreach (byte[] key in keys)
            {
                _state.Store.Delete(key);
                _state.Budget--;
                byte[] what = [.. Rows.Key(0, Math.Abs(line)).AsSpan(1), .. key.AsSpan(KeyBytes)];
                Timers.Fire(_state, (TimerKind)key[KeyBytes - 1], what);

                // A timer that this one has added may precede the others.
                if (_state.Budget <= floor || _firing == 0) { break; }
            }

            count = _firing == 0 ? 1 : Math.Min(2 * count, _state.Budget - floor);
        }

        Refresh(_state.Store, line);
    }

    private static long LineOf(TimerKind kind, ReadOnlySpan<byte> what)
    {
        long owner = BinaryPrimitives.ReadInt64BigEndian(what);
        return kind is TimerKind.Move or TimerKind.Retention or TimerKind.DeadLetters or TimerKind.DefaultTimeout
            ? SideOf(owner)
            : owner;
    }

    private static byte[] KeyOf(long line, long time, TimerKind kind, ReadOnlySpan<byte> what) =>
        [.. Rows.Key(RowKind.Timer, line, time), (byte)kind, .. what[8..]];

    private static long TimeOf(ReadOnlySpan<byte> key) => BinaryPrimitives.ReadInt64BigEndian(key[9..]);

    private static TimerKind KindOf(ReadOnlySpan<byte> key) => (TimerKind)key[17];

    private List<byte[]> Read(IStoreReader store, long line, long due, int count)
    {
        var keys = new List<byte[]>();
        if (!_first.TryGetValue(line, out long first) || first > due) { return keys; }
        using ICursor rows =
            store.OpenCursor(Rows.Key(RowKind.Timer, line, first), Rows.Key(RowKind.Timer, line, long.MaxValue));
        for (bool isValid = rows.SeekFirst(); isValid && TimeOf(rows.Key) <= due; isValid = rows.Next())
        {
            keys.Add(rows.Key.ToArray());
            if (keys.Count >= count) { break; }
        }

        return keys;
    }

    private long? Refresh(IStoreReader store, long line)
    {
        long? time = Read(store, line, long.MaxValue, 1) is [byte[] key] ? TimeOf(key) : null;
        Place(line, time);
        return time;
    }

    private void Place(long line, long? first)
    {
        if (_first.Remove(line, out long old) && !_due.Remove(line)) { _waiting.Remove((old, line)); }
        if (first is not { } time) { return; }
        _first[line] = time;
        if (time <= _state.Head.Due) { _due.Add(line); }
        else { _waiting.Add((time, line)); }
    }
}
