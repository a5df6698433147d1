using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Looks up single keys in the memtables and then the tables, newest first, and rules out files by key range and Bloom
/// filter. One thread uses it at a time, and it reuses its buffers.
/// </summary>
/// <remarks>
/// A returned value points into its block, which the reader pins until <see cref="Release"/>. After the reader has
/// pinned the maximum number of blocks, it copies values instead, which bounds the memory pinned outside the cache. A
/// separated value is a value that is stored in a value file (a blob file). The head of a separated value consists of
/// the value's length and the leading bytes, if any, that the table keeps. For any other value, the head is the whole
/// value.
/// </remarks>
internal sealed class PointReader(EngineKeys keys, ReadCounter? counter, bool isWriterThread = false)
{
    private const int MaxPinnedBlocks = 32;
    private const int MaxPrefetched = 64;
    private const int MaxTombstoneSkips = 4; // Tombstones that TryGetFirstHead skips before it opens a cursor.
    private const int MaxValueReadScore = 64;

    private readonly TableCursor _cursor = new(BlockUse.Point);
    private readonly ByteWriter _bestKey = new();
    private readonly ByteWriter _seekKey = new();
    private readonly ValueCopyBuffer _valueCopies = new();
    private readonly Block[] _pinnedBlocks = new Block[MaxPinnedBlocks];
    private int _pinnedCount;
    private TableFile? _pointerTable; // The table of the last record found, if its value is separated and not read yet.
    private ValuePointer _pointer;
    private readonly ByteWriter _headKey = new(); // The key of the last lookup, if it returned only a head.
    private (ReadState? State, ulong Sequence) _headSnapshot; // The snapshot that the lookup of _headKey used.

    // Positive while callers read more than a quarter of the separated values that they find. Values are prefetched
    // only while the score is positive.
    private int _valueReadScore = MaxValueReadScore;
    private readonly ulong[] _prefetchedHashes = new ulong[MaxPrefetched]; // The hashes of keys that were prefetched.
    private int _prefetchedCount;

    // Invalidates all values that the reader has returned.
    public void Release()
    {
        _cursor.Release();
        (_pointerTable, _headSnapshot) = (null, default);
        _valueCopies.Clear();
        _prefetchedCount = 0;
        foreach (Block block in _pinnedBlocks.AsSpan(0, _pinnedCount)) { block.Release(); }
        _pinnedBlocks.AsSpan(0, _pinnedCount).Clear();
        _pinnedCount = 0;
    }

    public void Prefetch(RecordCache recordCache, ReadOnlySpan<byte> key)
    {
        if (_prefetchedCount == MaxPrefetched) { return; }
        ulong hash = RecordCache.HashOf(key);
        recordCache.PrefetchBucket(hash);
        _prefetchedHashes[_prefetchedCount++] = hash;
    }

    public bool TryGet(
        ReadState state, ulong sequence, RecordCache? recordCache, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        // If the previous lookup returned the head of this key's value, the key does not have to be looked up again.
        if (_headSnapshot != (state, sequence) || !key.SequenceEqual(_headKey.Written))
        {
            bool exists = TryGetHead(state, sequence, recordCache, key, out ValueHead head);
            value = head.Bytes;
            if (head.IsWhole) { return exists; }
        }

        value = ReadSeparatedValue();
        recordCache?.Add(RecordCache.HashOf(key), sequence, key, value);
        return true;
    }

    // Looks in the record cache first. A whole value that is found in a memtable or table is added to that cache.
    public bool TryGetHead(
        ReadState state, ulong sequence, RecordCache? recordCache, ReadOnlySpan<byte> key, out ValueHead head)
    {
        counter?.Add(1);
        (_pointerTable, _headSnapshot) = (null, default);
        ulong hash = 0;
        if (recordCache is not null)
        {
            // The buckets that Prefetch requested should be in the CPU cache by now, so their records can be
            // prefetched.
            foreach (ulong next in _prefetchedHashes.AsSpan(0, _prefetchedCount)) { recordCache.PrefetchRecord(next); }
            _prefetchedCount = 0;
            hash = RecordCache.HashOf(key);
            if (recordCache.TryGet(hash, sequence, key, _valueCopies, out ReadOnlySpan<byte> cached))
            {
                head = new(cached);
                return true;
            }
        }

        bool exists = TryFind(state, sequence, key, out ReadOnlySpan<byte> found);
        head = HeadOf(found);
        if (!head.IsWhole)
        {
            _headSnapshot = (state, sequence);
            _headKey.Clear();
            _headKey.Raw(key);
        }
        else if (exists) { recordCache?.Add(hash, sequence, key, found); }

        return exists;
    }

    // Returns the whole value for the head that was found last.
    public ReadOnlySpan<byte> ReadFullValue(ValueHead head) => head.IsWhole ? head.Bytes : ReadSeparatedValue();

    private bool TryFind(ReadState state, ulong sequence, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        ulong hash = BloomFilter.Hash(EngineFiles.FilterPrefix(keys.FilterPrefixLength, key));
        if (TryFindInMemTables(state, sequence, hash, key, out value, out bool isTombstone)) { return !isTombstone; }
        TableSet tables = state.Tables;
        bool mayBeRangeDeleted = tables.RangeTombstoneSpan.Contains(key);
        for (int i = 0; i < tables.Runs.Length; i++)
        {
            ImmutableArray<TableFile> run = tables.Runs[i];
            int fileIndex = TableSet.FindFile(run, key);
            if (fileIndex < run.Length && TryFindInTable(run[fileIndex], hash, key, out value, out isTombstone))
            {
                return !isTombstone;
            }

            if (mayBeRangeDeleted && tables.RangeTombstones[i].Contains(key)) { return false; }
        }

        return false;
    }

    // Finds the first live key that has the prefix and is greater than or equal to the key "from".
    public bool TryGetFirstHead(
        IStoreReader store, ReadState state, ulong sequence, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from,
        out ReadOnlySpan<byte> key, out ValueHead head)
    {
        Invariant.Holds(from.StartsWith(prefix), $"from is {from.Length} bytes and does not start with the prefix of {prefix.Length}");
        counter?.Add(1);
        _headSnapshot = default;
        if (state.HasRangeTombstonesIn(prefix, sequence))
        {
            return TryFindFirstByCursor(store, prefix, from, out key, out head);
        }
        for (int skips = 0; skips < MaxTombstoneSkips; skips++)
        {
            bool exists = TryFindFirst(
                state, sequence, prefix, from, out key, out ReadOnlySpan<byte> found, out bool isTombstone);
            head = HeadOf(found);
            if (!isTombstone) { return exists; }

            // Continue at the smallest key after the tombstone.
            _seekKey.Clear();
            _seekKey.Raw(key);
            _seekKey.U8(0);
            from = _seekKey.Written;
        }

        return TryFindFirstByCursor(store, prefix, from, out key, out head);
    }

    // Starts an asynchronous read of the relevant block in the newest sorted run that may contain the prefix. Callers
    // look up either an exact key or the newest MVCC version of a key, so that run nearly always has the result.
    public unsafe void PrefetchFor(ReadState state, ulong sequence, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from)
    {
        ulong hash = BloomFilter.Hash(prefix);
        foreach (MemTable table in state.MemTables)
        {
            if (!table.MayContain(hash)) { continue; }
            byte* node = table.FirstAtOrAfter(from, sequence);
            if (node != null && MemTable.Key(node).StartsWith(prefix)) { return; }
        }

        foreach (ImmutableArray<TableFile> run in state.Tables.Runs)
        {
            int fileIndex = TableSet.FindFile(run, from);
            if (fileIndex == run.Length || !Compaction.StartsAtOrBefore(run[fileIndex].Info.Smallest, prefix) || !run[fileIndex].MayContain(hash)) { continue; }
            if (!_cursor.SetTable(run[fileIndex]).TryLocate(from, out BlockHandle block)) { continue; }
            if (!run[fileIndex].IsCached(block)) { run[fileIndex].Prefetch(block); }
            else if (run[fileIndex].HasLargeValues && _valueReadScore > 0) { PrefetchValue(prefix, from); }
            return;
        }
    }

    private void PrefetchValue(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from)
    {
        _cursor.Seek(from);
        if (_cursor.IsValid && _cursor.Key.StartsWith(prefix) && _cursor.Pointer is { IsLarge: true } pointer)
        {
            _cursor.Table.ValueFileOf(pointer).Prefetch(pointer);
        }
    }

    private ValueHead HeadOf(ReadOnlySpan<byte> found)
    {
        if (_pointerTable is null) { return new(found); }
        _valueReadScore = Math.Max(-MaxValueReadScore, _valueReadScore - 1);
        return new(found, _pointer.ValueLength);
    }

    private unsafe bool TryFindInMemTables(
        ReadState state, ulong sequence, ulong hash, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out bool isTombstone)
    {
        foreach (MemTable table in state.MemTables)
        {
            byte* node = table.Find(key, hash, sequence, isWriter: isWriterThread && table == state.MemTables[0]);
            if (node != null)
            {
                value = MemTable.Value(node);
                isTombstone = MemTable.IsTombstone(node);
                return true;
            }

            if (table.IsRangeDeleted(key, sequence))
            {
                value = default;
                isTombstone = true;
                return true;
            }
        }

        value = default;
        isTombstone = false;
        return false;
    }

    // The slow path, for prefixes with range tombstones or many point tombstones. The first key of a memtable or run
    // may be deleted by a newer range, which a cursor handles. A cursor also skips ranges known to be deleted.
    private bool TryFindFirstByCursor(
        IStoreReader store, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from,
        out ReadOnlySpan<byte> key, out ValueHead head)
    {
        using ICursor cursor = store.OpenCursor(from, EngineFiles.PrefixEnd(prefix));
        bool found = cursor.SeekFirst();
        _bestKey.Clear();
        _bestKey.Raw(found ? cursor.Key : default);
        key = _bestKey.Written;
        head = found ? new(ByteArrays.Copy(cursor.Value)) : default;
        return found;
    }

    private bool TryFindInTable(TableFile table, ulong hash, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out bool isTombstone)
    {
        if (table.Info.IsInBounds(key) && table.MayContain(hash))
        {
            _cursor.SetTable(table).Seek(key);
            if (_cursor.IsValid && _cursor.Key.SequenceEqual(key))
            {
                value = PinCurrentValue();
                isTombstone = _cursor.IsTombstone;
                return true;
            }
        }

        value = default;
        isTombstone = false;
        return false;
    }

    private ulong WriteTimeOf(ReadOnlySpan<byte> key) => keys.WrittenAt is { } writeTime ? writeTime(key) : 0;

    // Returns the cursor's value, or its head, in memory that stays valid until Release.
    private ReadOnlySpan<byte> PinCurrentValue()
    {
        _pointerTable = _cursor.IsSeparated ? _cursor.Table : null;
        ReadOnlySpan<byte> value;
        if (_pointerTable is null) { value = _cursor.Value; }
        else { _pointer = _cursor.ReadPointer(out value); }
        Block block = _cursor.Block;
        if (value.IsEmpty || _pinnedBlocks.AsSpan(0, _pinnedCount).Contains(block)) { return value; }
        if (_pinnedCount == MaxPinnedBlocks) { return ByteArrays.Copy(value); }
        block.Acquire();
        _pinnedBlocks[_pinnedCount++] = block;
        return value;
    }

    private ReadOnlySpan<byte> ReadSeparatedValue()
    {
        ValueFile file = _pointerTable!.ValueFileOf(_pointer);
        Block block = file.FindCached(_pointer) ?? file.Load(_pointer);
        _valueReadScore = Math.Min(MaxValueReadScore, _valueReadScore + 4);
        (_pointerTable, _headSnapshot) = (null, default);
        ReadOnlySpan<byte> value = block.Span[ValueFormat.PrefixBytes..];
        if (_pinnedCount < MaxPinnedBlocks)
        {
            _pinnedBlocks[_pinnedCount++] = block;
            return value;
        }

        value = ByteArrays.Copy(value);
        block.Release();
        return value;
    }

    // Finds the first record at or after the key "from". The record may be a tombstone. If several sources have the
    // same key, the newest source wins. A state machine with MVCC stores each version as a separate key, with a common
    // prefix and a logical write time. The versions may lie in many files, and the newest file need not have the newest
    // version. A file is therefore skipped because of its age only if all its keys have an earlier write time than the
    // key already found.
    private unsafe bool TryFindFirst(
        ReadState state, ulong sequence, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from,
        out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out bool isTombstone)
    {
        bool found = false;
        key = default;
        value = default;
        isTombstone = false;
        _pointerTable = null;
        ulong hash = BloomFilter.Hash(prefix);
        foreach (MemTable table in state.MemTables)
        {
            if (!table.MayContain(hash)) { continue; }
            byte* node = table.FirstAtOrAfter(from, sequence);
            if (node == null || !MemTable.Key(node).StartsWith(prefix)) { continue; }
            if (found && MemTable.Key(node).SequenceCompareTo(key) >= 0) { continue; }
            found = true;
            key = MemTable.Key(node);
            value = MemTable.Value(node);
            isTombstone = MemTable.IsTombstone(node);
            // Older sources cannot have a better match.
            if (keys.SortsNewestFirst || key.SequenceEqual(from)) { return true; }
        }

        ulong writeTime = found ? WriteTimeOf(key) : 0;
        TableSet tables = state.Tables;
        for (int i = 0; i < tables.Runs.Length; i++)
        {
            if (writeTime > tables.MaxWriteTimeFrom[i]) { break; }
            ImmutableArray<TableFile> run = tables.Runs[i];
            for (int fileIndex = TableSet.FindFile(run, from); fileIndex < run.Length; fileIndex++)
            {
                TableFile table = run[fileIndex];
                ReadOnlySpan<byte> smallest = table.Info.Smallest;
                bool mayHaveMatch = Compaction.StartsAtOrBefore(smallest, prefix) && (!found || smallest.SequenceCompareTo(key) < 0);
                if (!mayHaveMatch) { break; }
                if (writeTime > table.Properties.MaxWriteTime || !table.MayContain(hash)) { continue; }
                _cursor.SetTable(table).Seek(from);
                if (!_cursor.IsValid || !_cursor.Key.StartsWith(prefix)) { continue; }
                if (!found || _cursor.Key.SequenceCompareTo(key) < 0)
                {
                    found = true;
                    _bestKey.Clear();
                    _bestKey.Raw(_cursor.Key);
                    key = _bestKey.Written;
                    value = PinCurrentValue();
                    isTombstone = _cursor.IsTombstone;
                    if (key.SequenceEqual(from)) { return true; }
                    writeTime = WriteTimeOf(key);
                }

                break;
            }
        }

        return found;
    }
}

/// <summary>
/// Pools point readers and read views, so that a point read allocates nothing. This class also gives read views access
/// to the engine's shared state.
/// </summary>
internal sealed class ReadPools(EngineContext context)
{
    private const int MaxPooledReaders = 32; // More than the number of threads that read at once.
    private const int MaxPooledViews = 1024; // Many views may be queued for reading, and a pooled view is small.

    private readonly Stack<PointReader> _freeReaders = new();
    private readonly Stack<ReadView> _freeViews = new();
    private readonly object _gate = new();

    /// <summary>The approximate number of lookups by views without a record cache.</summary>
    public int UncachedLookups { get; set; }

    public ReadCounter? Counter { get; } = context.Options.Counter;

    public RangeDigestCache DigestCache => context.DigestCache;

    public PublishHistory Publishes => context.Publishes;

    public bool IsDiskBound => context.Cache.HasHighMissRate && context.Files.BenefitsFromPrefetch;

    /// <summary>Empties the pools of an idle engine.</summary>
    public void Trim()
    {
        using (LockScope.Enter(_gate))
        {
            _freeReaders.Clear();
            _freeReaders.TrimExcess();
            _freeViews.Clear();
            _freeViews.TrimExcess();
        }
    }

    public PointReader RentReader()
    {
        using (LockScope.Enter(_gate))
        {
            if (_freeReaders.TryPop(out PointReader? reader)) { return reader; }
        }

        return new(context.Keys, Counter);
    }

    public void Return(PointReader reader)
    {
        reader.Release();
        using (LockScope.Enter(_gate))
        {
            if (_freeReaders.Count < MaxPooledReaders) { _freeReaders.Push(reader); }
        }
    }

    /// <summary>Returns a view that is not open yet.</summary>
    public ReadView RentView()
    {
        using (LockScope.Enter(_gate))
        {
            if (_freeViews.TryPop(out ReadView? view)) { return view; }
        }

        return new(this);
    }

    public void Return(ReadView view)
    {
        using (LockScope.Enter(_gate))
        {
            if (_freeViews.Count < MaxPooledViews) { _freeViews.Push(view); }
        }
    }
}
