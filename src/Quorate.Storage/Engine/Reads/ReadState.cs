using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The sources that a reader sees: the active memtable, the memtables awaiting a flush (newest first), and the tables.
/// It holds a reference to each, and is immutable except for writes to the active memtable. RocksDB calls this a
/// SuperVersion.
/// </summary>
internal sealed class ReadState : Shared
{
    // Acquires its own references.
    public ReadState(MemTable active, ImmutableArray<MemTable> waiting, TableSet tables)
    {
        MemTables = waiting.Insert(0, active);
        Tables = tables;
        foreach (MemTable table in MemTables) { table.Acquire(); }
        tables.Acquire();
    }

    // The flushed state, which has no memtables.
    public ReadState(TableSet tables)
    {
        MemTables = [];
        Tables = tables;
        tables.Acquire();
    }

    public ImmutableArray<MemTable> MemTables { get; }

    public TableSet Tables { get; }

    // Opens a cursor as of a sequence number. It also stops at tombstones and at rows covered by range tombstones,
    // which the caller must skip. It may ignore range tombstones outside the bounds.
    public MergingCursor OpenCursor(
        ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, DeadRuns? dead,
        BlockUse use = BlockUse.Scan, Action<byte[]>? skipped = null)
    {
        int first = dead is null ? 0 : 1;
        var sources = new SourceCursor[first + MemTables.Length + Tables.Runs.Length];
        if (dead is not null) { sources[0] = new DeadRunCursor(dead); }
        Fill(sources.AsSpan(first), sequence, lower, upper, use, skipped);
        return new(sources, showsHidden: true);
    }

    // For jobs: opens a cursor on the memtables and the given number of newest runs, including their tombstones.
    public MergingCursor OpenNewest(int runs, ulong sequence)
    {
        var sources = new SourceCursor[MemTables.Length + runs];
        Fill(sources, sequence, default, default, BlockUse.Sample, skipped: null);
        return new(sources);
    }

    // True if a deleted range may contain a key with the prefix.
    public bool HasRangesIn(ReadOnlySpan<byte> prefix, ulong sequence)
    {
        foreach (MemTable table in MemTables)
        {
            if (table.HasRangesIn(prefix, sequence)) { return true; }
        }

        if (!Tables.RangeHull.OverlapsPrefix(prefix)) { return false; }
        foreach (KeyRanges ranges in Tables.Ranges)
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

    private void Fill(
        Span<SourceCursor> sources, ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, BlockUse use,
        Action<byte[]>? skipped)
    {
        for (int i = 0; i < MemTables.Length; i++)
        {
            bool hidesOlder = MemTables[i].HasRangesWithin(lower, upper, sequence);
            sources[i] = new MemTableCursor(MemTables[i], sequence, hidesOlder);
        }

        for (int run = 0; MemTables.Length + run < sources.Length; run++)
        {
            KeyRanges deleted = Tables.Ranges[run].Overlaps(lower, upper) ? Tables.Ranges[run] : KeyRanges.None;
            sources[MemTables.Length + run] = skipped is null
                ? new LevelCursor(Tables.Runs[run], use, deleted)
                : new SkippingCursor(Tables.Runs[run], use, deleted, skipped);
        }
    }
}

/// <summary>
/// A snapshot of the data as of one <see cref="StorageEngine.Publish"/>. It pins its memtables and tables until it is
/// disposed.
/// </summary>
internal sealed class ReadView(PointReaders readers) : IReadView
{
    private PointReader? _reader;
    private ReadState? _state;
    private RecordCache? _records;
    private ReadView? _flushed;
    private DeadRunHints _dead;
    private ulong _sequence;

    public IStoreReader Flushed => _flushed ??= new ReadView(readers).Open(new ReadState(State.Tables), 0, AppliedIndex);

    public LogIndex AppliedIndex { get; private set; }

    public bool ReadsDisk => readers.ReadsDisk;

    public ReadState State => _state ?? throw new ObjectDisposedException(nameof(IReadView));

    public ulong Sequence => _sequence;

    private PointReader Reader => _reader ??= readers.Take();

    /// <summary>Points the view at a state, and takes over the caller's reference.</summary>
    public ReadView Open(
        ReadState state, ulong sequence, LogIndex applied, RecordCache? records = null, DeadRunHints dead = default)
    {
        (_state, _sequence, AppliedIndex, _records, _dead) = (state, sequence, applied, records, dead);
        return this;
    }

    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        if (_records is null) { readers.Lookups++; }
        return Reader.TryGet(State, _sequence, _records, key, out value);
    }

    public bool TryGetHead(ReadOnlySpan<byte> key, out ValueHead head)
    {
        if (_records is null) { readers.Lookups++; }
        return Reader.TryGetHead(State, _sequence, _records, key, out head);
    }

    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        bool isThere = TryGetFirstHead(prefix, from, out key, out ValueHead head);
        value = Reader.Complete(head);
        return isThere;
    }

    public bool TryGetFirstHead(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ValueHead head) =>
        Reader.TryGetFirstHead(this, State, _sequence, prefix, from, out key, out head);

    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        new StoreCursor(State, _sequence, lower, upper, _dead, readers.Counter);

    // A cursor that skips damaged blocks must not report key ranges as deleted to the DeadRunIndex, because those
    // blocks may hold live rows.
    public ICursor OpenScan(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, Action<byte[]>? skipped) =>
        new StoreCursor(
            State, _sequence, lower, upper, skipped is null ? _dead : default, readers.Counter, BlockUse.Sample,
            skipped);

    public void PrefetchFor(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from) => Reader.PrefetchFor(State, _sequence, prefix, from);

    public void Prefetch(ReadOnlySpan<byte> key)
    {
        if (_records is { } records) { Reader.Prefetch(records, key); }
    }

    public void KeepNotes(IReadOnlyList<(byte[] Lower, UInt128 Note)> ranges) => readers.Notes.Keep(ranges, _sequence);

    public UInt128? FindNote(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        readers.Notes.Find(State, _sequence, lower, upper);

    // Returns false only if the range certainly was not written after the log entry. Files have no sequence numbers, so
    // that can be known only while the memtables still have all writes since that entry.
    public bool MayHaveWritten(LogIndex after, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        if (after >= AppliedIndex) { return after > AppliedIndex; }
        if (readers.Publishes.SequenceBefore(after) is not { } known
            || State.MemTables is not [.., var oldest] || oldest.After > known)
        {
            return true;
        }

        foreach (MemTable table in State.MemTables)
        {
            if (table.HasWrites(lower, upper, known, _sequence)) { return true; }
        }

        return false;
    }

    public void ReleaseValues() => _reader?.Release();

    public void Dispose()
    {
        ReadState? held = _state;
        PointReader? reader = _reader;
        ReadView? flushed = _flushed;
        (_state, _reader, _flushed, _records, _dead) = (null, null, null, null, default);
        if (reader is not null) { readers.Return(reader); }
        held?.Release();
        flushed?.Dispose();
    }

    public void GiveBack()
    {
        if (_state is null) { return; } // It was disposed, and may be in the pool already.
        Dispose();
        readers.Return(this);
    }
}
