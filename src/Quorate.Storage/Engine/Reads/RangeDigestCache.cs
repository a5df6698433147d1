namespace Quorate.Storage.Engine;

/// <summary>
/// Caches a 128-bit digest (called a note here) for each key range, until that range is written. Backups store the hash
/// of each range through <see cref="Core.IReadView.CacheRangeDigests"/>, to avoid reading unchanged ranges again.
/// Flushes record the last write to each range, and readers search the memtables for later writes, so the write path
/// does no extra work. Thread-safe.
/// </summary>
internal sealed class RangeDigestCache
{
    private readonly object _gate = new();
    private RangeWriteTracker _flushedWrites = new([[]]);
    private UInt128[] _digests = [];
    private ulong _digestsSequence;

    // Returns a tracker in which a flush records its writes. The flush must call EndFlush before its memtable leaves
    // the engine's read state.
    public RangeWriteTracker BeginFlush()
    {
        using (LockScope.Enter(_gate)) { return new(_flushedWrites.LowerBounds); }
    }

    public void EndFlush(RangeWriteTracker writes)
    {
        using (LockScope.Enter(_gate)) { _flushedWrites.Add(writes); }
    }

    // Replaces all digests with the digests that a read view has computed at the given sequence number. Each range ends
    // where the next range begins.
    public void Store(IReadOnlyList<(byte[] Lower, UInt128 Note)> ranges, ulong sequence)
    {
        var flushed = new RangeWriteTracker([.. ranges.Select(static range => range.Lower)]);
        UInt128[] digests = [.. ranges.Select(static range => range.Note)];
        using (LockScope.Enter(_gate))
        {
            flushed.Add(_flushedWrites);
            (_flushedWrites, _digests, _digestsSequence) = (flushed, digests, sequence);
        }
    }

    // Returns the digest of exactly this range, or null if no digest is cached or the range may have been written since
    // the digest was computed. Each write that is visible to the calling read view either is in one of the view's
    // memtables, or was flushed before the view was opened.
    public UInt128? Find(ReadState state, ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        UInt128 digest;
        ulong digestsSequence;
        using (LockScope.Enter(_gate))
        {
            int index = _flushedWrites.IndexOf(lower);
            bool isSameRange = lower.SequenceEqual(_flushedWrites.LowerBounds[index])
                && upper.SequenceEqual(_flushedWrites.UpperBoundOf(index));
            if (!isSameRange
                || _digests.Length == 0 || sequence < _digestsSequence || _flushedWrites[index] > _digestsSequence)
            {
                return null;
            }

            (digest, digestsSequence) = (_digests[index], _digestsSequence);
        }

        foreach (MemTable table in state.MemTables)
        {
            if (table.HasWrites(lower, upper, after: digestsSequence, sequence)) { return null; }
        }

        return digest;
    }
}

/// <summary>
/// Divides the key space into ranges, and keeps an upper bound on the sequence numbers of each range's writes.
/// </summary>
/// <param name="lowerBounds">
/// The inclusive lower bound of each range, in ascending order. The first bound is the empty key.
/// </param>
internal sealed class RangeWriteTracker(byte[][] lowerBounds)
{
    private readonly ulong[] _sequences = new ulong[lowerBounds.Length];
    private int _current;

    public byte[][] LowerBounds => lowerBounds;

    public ulong this[int range] => _sequences[range];

    // Returns the exclusive upper bound of a range, or an empty span for the last range.
    public ReadOnlySpan<byte> UpperBoundOf(int range) => range + 1 < lowerBounds.Length ? lowerBounds[range + 1] : [];

    public int IndexOf(ReadOnlySpan<byte> key)
    {
        (int low, int high) = (0, lowerBounds.Length - 1);
        while (low < high)
        {
            int middle = (low + high + 1) / 2;
            (low, high) = key.SequenceCompareTo(lowerBounds[middle]) < 0 ? (low, middle - 1) : (middle, high);
        }

        return low;
    }

    // Records a write to a key. Successive calls must pass their keys in ascending order.
    public void Add(ReadOnlySpan<byte> key, ulong sequence)
    {
        while (_current + 1 < lowerBounds.Length && key.SequenceCompareTo(lowerBounds[_current + 1]) >= 0)
        {
            _current++;
        }

        _sequences[_current] = Math.Max(_sequences[_current], sequence);
    }

    public void Add(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, ulong sequence)
    {
        for (int index = IndexOf(lower); index < lowerBounds.Length; index++)
        {
            if (!upper.IsEmpty && upper.SequenceCompareTo(lowerBounds[index]) <= 0) { return; }
            _sequences[index] = Math.Max(_sequences[index], sequence);
        }
    }

    // Merges another tracker into this tracker. The two trackers may have different ranges.
    public void Add(RangeWriteTracker other)
    {
        for (int index = 0; index < other.LowerBounds.Length; index++)
        {
            if (other.LowerBounds == lowerBounds) { _sequences[index] = Math.Max(_sequences[index], other[index]); }
            else if (other[index] > 0) { Add(other.LowerBounds[index], other.UpperBoundOf(index), other[index]); }
        }
    }
}
