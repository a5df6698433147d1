using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The sources that a reader sees: the active memtable, the memtables awaiting a flush (newest first), and the tables.
/// It holds a reference to each, and is immutable except for writes to the active memtable. RocksDB calls this a
/// SuperVersion.
/// </summary>
internal sealed class ReadState : RefCounted
{
    // Acquires its own reference to each memtable and to the table set.
    public ReadState(MemTable active, ImmutableArray<MemTable> immutable, TableSet tables)
    {
        MemTables = immutable.Insert(0, active);
        Tables = tables;
        foreach (MemTable table in MemTables) { table.Acquire(); }
        tables.Acquire();
    }

    // Creates a state of only the flushed data, without memtables.
    public ReadState(TableSet tables)
    {
        MemTables = [];
        Tables = tables;
        tables.Acquire();
    }

    public ImmutableArray<MemTable> MemTables { get; }

    public TableSet Tables { get; }

    // Opens a cursor as of a sequence number. The cursor also stops at tombstones and at rows covered by range
    // tombstones, which the caller must skip. The cursor may ignore range tombstones outside the bounds. Dead runs are
    // key ranges that are known to have no live row; the cursor treats them like range tombstones.
    public MergingCursor OpenCursor(
        ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, DeadRunTree? deadRuns,
        BlockUse use = BlockUse.Scan, Action<byte[]>? onBlockSkipped = null)
    {
        int first = deadRuns is null ? 0 : 1;
        var sources = new SourceCursor[first + MemTables.Length + Tables.Runs.Length];
        if (deadRuns is not null) { sources[0] = new DeadRunCursor(deadRuns); }
        CreateSourceCursors(sources.AsSpan(first), sequence, lower, upper, use, onBlockSkipped);
        return new(sources, stopsAtCovered: true);
    }

    // For background jobs: opens a cursor on the memtables and the given number of newest sorted runs, including their
    // tombstones.
    public MergingCursor OpenNewestRuns(int runs, ulong sequence)
    {
        var sources = new SourceCursor[MemTables.Length + runs];
        CreateSourceCursors(sources, sequence, default, default, BlockUse.Sample, onBlockSkipped: null);
        return new(sources);
    }

    // True if a range tombstone may cover a key with the prefix.
    public bool HasRangeTombstonesIn(ReadOnlySpan<byte> prefix, ulong sequence)
    {
        foreach (MemTable table in MemTables)
        {
            if (table.HasRangeTombstoneForPrefix(prefix, sequence)) { return true; }
        }

        if (!Tables.RangeTombstoneSpan.OverlapsPrefix(prefix)) { return false; }
        foreach (KeyRanges ranges in Tables.RangeTombstones)
        {
            if (ranges.OverlapsPrefix(prefix)) { return true; }
        }

        return false;
    }

    protected override void Free()
    {
        foreach (MemTable table in MemTables) { table.Release(); }
        Tables.Release();
    }

    private void CreateSourceCursors(
        Span<SourceCursor> sources, ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, BlockUse use,
        Action<byte[]>? onBlockSkipped)
    {
        for (int i = 0; i < MemTables.Length; i++)
        {
            bool hasRangeTombstones = MemTables[i].HasRangeTombstonesWithin(lower, upper, sequence);
            sources[i] = new MemTableCursor(MemTables[i], sequence, hasRangeTombstones);
        }

        for (int run = 0; MemTables.Length + run < sources.Length; run++)
        {
            KeyRanges rangeTombstones =
                Tables.RangeTombstones[run].Overlaps(lower, upper) ? Tables.RangeTombstones[run] : KeyRanges.None;
            sources[MemTables.Length + run] = onBlockSkipped is null
                ? new LevelCursor(Tables.Runs[run], use, rangeTombstones)
                : new DamageSkippingCursor(Tables.Runs[run], use, rangeTombstones, onBlockSkipped);
        }
    }
}

/// <summary>
/// A snapshot of the data as of one <see cref="StorageEngine.Publish"/>. It pins its memtables and tables until it is
/// disposed.
/// </summary>
internal sealed class ReadView(ReadPools pools) : IReadView
{
    private PointReader? _reader;
    private ReadState? _state;
    private RecordCache? _recordCache;
    private ReadView? _flushedView;
    private DeadRunHints _deadRunHints;
    private ulong _sequence;

    public IStoreReader Flushed => _flushedView ??= new ReadView(pools).Open(new ReadState(State.Tables), 0, AppliedIndex);

    public LogIndex AppliedIndex { get; private set; }

    public bool BenefitsFromPrefetch => pools.IsDiskBound;

    public ReadState State => _state ?? throw new ObjectDisposedException(nameof(IReadView));

    public ulong Sequence => _sequence;

    private PointReader Reader => _reader ??= pools.RentReader();

    /// <summary>
    /// Initializes the view with a state, and takes ownership of the caller's reference to that state.
    /// </summary>
    public ReadView Open(
        ReadState state, ulong sequence, LogIndex applied, RecordCache? recordCache = null,
        DeadRunHints deadRunHints = default)
    {
        (_state, _sequence, AppliedIndex, _recordCache, _deadRunHints) =
            (state, sequence, applied, recordCache, deadRunHints);
        return this;
    }

    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        if (_recordCache is null) { pools.UncachedLookups++; }
        return Reader.TryGet(State, _sequence, _recordCache, key, out value);
    }

    public bool TryGetHead(ReadOnlySpan<byte> key, out ValueHead head)
    {
        if (_recordCache is null) { pools.UncachedLookups++; }
        return Reader.TryGetHead(State, _sequence, _recordCache, key, out head);
    }

    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        bool exists = TryGetFirstHead(prefix, from, out key, out ValueHead head);
        value = Reader.ReadFullValue(head);
        return exists;
    }

    public bool TryGetFirstHead(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ValueHead head) =>
        Reader.TryGetFirstHead(this, State, _sequence, prefix, from, out key, out head);

    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        new StoreCursor(State, _sequence, lower, upper, _deadRunHints, pools.Counter);

    // A cursor that skips damaged blocks must not report key ranges as deleted to the DeadRunIndex, because those
    // blocks may hold live rows.
    public ICursor OpenScan(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, Action<byte[]>? onSkippedBlock) =>
        new StoreCursor(
            State, _sequence, lower, upper, onSkippedBlock is null ? _deadRunHints : default, pools.Counter,
            BlockUse.Sample,
            onSkippedBlock);

    public void PrefetchFor(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from) => Reader.PrefetchFor(State, _sequence, prefix, from);

    public void Prefetch(ReadOnlySpan<byte> key)
    {
        if (_recordCache is { } recordCache) { Reader.Prefetch(recordCache, key); }
    }

    public void CacheRangeDigests(
        IReadOnlyList<(byte[] Lower, UInt128 Note)> ranges) => pools.DigestCache.Store(ranges, _sequence);

    public UInt128? FindRangeDigest(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        pools.DigestCache.Find(State, _sequence, lower, upper);

    // Returns false only if it is certain that the range was not written after the given log entry. Files store no
    // sequence numbers, so this can be certain only while the memtables still contain all writes since that entry.
    public bool MayHaveWritten(LogIndex after, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        if (after >= AppliedIndex) { return after > AppliedIndex; }
        if (pools.Publishes.SequenceBefore(after) is not { } sinceSequence
            || State.MemTables is not [.., var oldest] || oldest.BaseSequence > sinceSequence)
        {
            return true;
        }

        foreach (MemTable table in State.MemTables)
        {
            if (table.HasWrites(lower, upper, sinceSequence, _sequence)) { return true; }
        }

        return false;
    }

    public void ReleaseValues() => _reader?.Release();

    public void Dispose()
    {
        ReadState? state = _state;
        PointReader? reader = _reader;
        ReadView? flushed = _flushedView;
        (_state, _reader, _flushedView, _recordCache, _deadRunHints) = (null, null, null, null, default);
        if (reader is not null) { pools.Return(reader); }
        state?.Release();
        flushed?.Dispose();
    }

    public void Recycle()
    {
        if (_state is null) { return; } // The view was already disposed, and may already be in the pool.
        Dispose();
        pools.Return(this);
    }
}
