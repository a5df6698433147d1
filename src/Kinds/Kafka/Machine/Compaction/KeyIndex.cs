namespace Quorate.Kafka.Machine.Compaction;

/// <summary>
/// Tells which keys a pass has left where, so that the next pass reads only the batches that it may change. It covers
/// as much of the partition, from its start, as fits in the given memory.
/// </summary>
/// <param name="maxBytes">The memory that it may take.</param>
public sealed class KeyIndex(long maxBytes)
{
    private const int RangeKeys = 256; // With 250,000 new keys, one such range in 67 is read for a hash collision.
    private const int MaxRangeKeys = 65_536;
    private const int RangeBatchBytes = 256 * 1024;
    private const int RangeOverheadBytes = 72;

    private readonly List<CleanedRange> _ranges = [];
    private List<uint>? _keys = [];
    private long _end;
    private long _batchBytes;
    private bool _hasTombstones;
    private bool _isFull;

    /// <summary>The memory that it takes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The ranges, in the order of their offsets.</summary>
    internal IReadOnlyList<CleanedRange> Ranges => _ranges;

    /// <summary>The <see cref="CompactionState"/> that its pass ended with; null if the pass did not end.</summary>
    internal (long End, long Written)? State { get; private set; }

    /// <summary>Adds a record that stays in the current batch.</summary>
    internal void AddRecord(UInt128? key, bool isTombstone)
    {
        _hasTombstones |= isTombstone;
        if (_isFull || _keys?.Count == MaxRangeKeys) { _keys = null; }
        if (key is { } hash) { _keys?.Add(unchecked((uint)hash)); }
    }

    /// <summary>Marks the current batch as one that every pass must read.</summary>
    internal void MarkUnreadable() => _keys = null;

    /// <summary>Ends the current batch, of which something stays.</summary>
    internal void EndBatch(long end, int bytes)
    {
        (_end, _batchBytes) = (end, _batchBytes + bytes);
        if (_keys is null or { Count: >= RangeKeys } || _batchBytes >= RangeBatchBytes) { EndRange(); }
    }

    /// <summary>Takes over a range that the pass has skipped.</summary>
    internal void Keep(CleanedRange range)
    {
        EndRange();
        Add(range);
    }

    /// <summary>Makes the index usable for a pass that finds this state.</summary>
    internal void Finish(long end, long written)
    {
        EndRange();
        State = (end, written);
    }

    private void EndRange()
    {
        if (_batchBytes == 0) { return; }
        Add(new(_end, _keys?.ToArray(), _hasTombstones));
        (_keys, _batchBytes, _hasTombstones) = ([], 0, false);
    }

    private void Add(CleanedRange range)
    {
        long bytes = RangeOverheadBytes + (sizeof(uint) * (range.Keys?.LongLength ?? 0));
        _isFull |= Bytes + bytes > maxBytes;
        if (_isFull) { return; }
        _ranges.Add(range);
        Bytes += bytes;
    }
}
