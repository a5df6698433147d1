namespace Quorate.Storage.Engine;

/// <summary>
/// Caches a 128-bit value (a note) for each key range, until that range is written. Backups store the hash of each
/// range here through <see cref="Core.IReadView.KeepNotes"/>, to avoid reading unchanged ranges again. Flushes record
/// the last write to each range, and readers search the memtables for later ones, so the write path does no extra work.
/// Thread-safe.
/// </summary>
internal sealed class RangeNotes
{
    private readonly object _gate = new();
    private LastWrites _flushed = new([[]]);
    private UInt128[] _notes = [];
    private ulong _notedAt;

    // Returns a tracker in which a flush records its writes. The flush must call EndFlush before its memtable leaves
    // the engine's read state.
    public LastWrites BeginFlush()
    {
        using (Exclusive.Enter(_gate)) { return new(_flushed.Lowers); }
    }

    public void EndFlush(LastWrites writes)
    {
        using (Exclusive.Enter(_gate)) { _flushed.Add(writes); }
    }

    // Replaces all notes with those that a view has computed at this sequence number. Each range ends where the next
    // begins.
    public void Keep(IReadOnlyList<(byte[] Lower, UInt128 Note)> ranges, ulong sequence)
    {
        var flushed = new LastWrites([.. ranges.Select(static range => range.Lower)]);
        UInt128[] notes = [.. ranges.Select(static range => range.Note)];
        using (Exclusive.Enter(_gate))
        {
            flushed.Add(_flushed);
            (_flushed, _notes, _notedAt) = (flushed, notes, sequence);
        }
    }

    // Returns the note of exactly this range, or null if there is none or the range may have been written since. Each
    // write that the view shows is in one of its memtables, or was flushed before the view was opened.
    public UInt128? Find(ReadState state, ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        UInt128 note;
        ulong notedAt;
        using (Exclusive.Enter(_gate))
        {
            int at = _flushed.IndexOf(lower);
            bool isSame = lower.SequenceEqual(_flushed.Lowers[at]) && upper.SequenceEqual(_flushed.UpperOf(at));
            if (!isSame || _notes.Length == 0 || sequence < _notedAt || _flushed[at] > _notedAt) { return null; }
            (note, notedAt) = (_notes[at], _notedAt);
        }

        foreach (MemTable table in state.MemTables)
        {
            if (table.HasWrites(lower, upper, after: notedAt, sequence)) { return null; }
        }

        return note;
    }
}

/// <summary>
/// Divides the key space into ranges, and keeps an upper bound on the sequence numbers of each range's writes.
/// </summary>
/// <param name="lowers">The first key of each range, in ascending order. The first one is empty.</param>
internal sealed class LastWrites(byte[][] lowers)
{
    private readonly ulong[] _sequences = new ulong[lowers.Length];
    private int _current;

    public byte[][] Lowers => lowers;

    public ulong this[int range] => _sequences[range];

    // Empty for the last range.
    public ReadOnlySpan<byte> UpperOf(int range) => range + 1 < lowers.Length ? lowers[range + 1] : [];

    public int IndexOf(ReadOnlySpan<byte> key)
    {
        (int low, int high) = (0, lowers.Length - 1);
        while (low < high)
        {
            int middle = (low + high + 1) / 2;
            (low, high) = key.SequenceCompareTo(lowers[middle]) < 0 ? (low, middle - 1) : (middle, high);
        }

        return low;
    }

    // The keys must ascend.
    public void Add(ReadOnlySpan<byte> key, ulong sequence)
    {
        while (_current + 1 < lowers.Length && key.SequenceCompareTo(lowers[_current + 1]) >= 0) { _current++; }
        _sequences[_current] = Math.Max(_sequences[_current], sequence);
    }

    public void Add(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, ulong sequence)
    {
        for (int at = IndexOf(lower); at < lowers.Length; at++)
        {
            if (!upper.IsEmpty && upper.SequenceCompareTo(lowers[at]) <= 0) { return; }
            _sequences[at] = Math.Max(_sequences[at], sequence);
        }
    }

    // Merges another tracker, whose ranges may differ from these.
    public void Add(LastWrites other)
    {
        for (int at = 0; at < other.Lowers.Length; at++)
        {
            if (other.Lowers == lowers) { _sequences[at] = Math.Max(_sequences[at], other[at]); }
            else if (other[at] > 0) { Add(other.Lowers[at], other.UpperOf(at), other[at]); }
        }
    }
}
