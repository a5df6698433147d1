using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Looks up single keys in the memtables and then the tables, newest first, and rules out files by key range and Bloom
/// filter. One thread uses it at a time, and it reuses its buffers.
/// </summary>
/// <remarks>
/// A returned value points into its block, which the reader pins until <see cref="Release"/>. Once it has pinned the
/// maximum number of blocks it copies values instead, which bounds the memory pinned outside the cache. A separated
/// value is stored in a value file (a blob file). Its head is its length and the leading bytes, if any, that the table
/// keeps. For any other value, the head is the whole value.
/// </remarks>
internal sealed class PointReader(EngineKeys keys, ReadCounter? counter, bool isOwner = false)
{
    private const int MaxHeld = 32;
    private const int MaxPrefetched = 64;
    private const int MaxSkips = 4; // Tombstones that TryGetFirstHead skips before it opens a cursor.
    private const int MaxDemand = 64;

    private readonly TableCursor _cursor = new(BlockUse.Point);
    private readonly ByteWriter _best = new();
    private readonly ByteWriter _from = new();
    private readonly Copies _copies = new();
    private readonly Block[] _held = new Block[MaxHeld];
    private int _heldCount;
    private TableFile? _separatedIn; // The table of the last record found, if its value is separated and not read yet.
    private ValuePointer _pointer;
    private readonly ByteWriter _headKey = new(); // The key of the last lookup, if it returned only a head.
    private (ReadState? State, ulong Sequence) _headOf; // The snapshot that this lookup used.

    // Positive while callers read over a quarter of the separated values that they find. It enables value prefetching.
    private int _demand = MaxDemand;
    private readonly ulong[] _prefetched = new ulong[MaxPrefetched]; // The hashes of keys that were prefetched.
    private int _prefetchedCount;

    // Invalidates all values that the reader has returned.
    public void Release()
    {
        _cursor.Release();
        (_separatedIn, _headOf) = (null, default);
        _copies.Clear();
        _prefetchedCount = 0;
        foreach (Block block in _held.AsSpan(0, _heldCount)) { block.Release(); }
        _held.AsSpan(0, _heldCount).Clear();
        _heldCount = 0;
    }

    public void Prefetch(RecordCache records, ReadOnlySpan<byte> key)
    {
        if (_prefetchedCount == MaxPrefetched) { return; }
        ulong hash = RecordCache.HashOf(key);
        records.PrefetchBucket(hash);
        _prefetched[_prefetchedCount++] = hash;
    }

    public bool TryGet(
        ReadState state, ulong sequence, RecordCache? records, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        // A caller that has just seen the head needs no second lookup.
        if (_headOf != (state, sequence) || !key.SequenceEqual(_headKey.Written))
        {
            bool isThere = TryGetHead(state, sequence, records, key, out ValueHead head);
            value = head.Bytes;
            if (head.IsWhole) { return isThere; }
        }

        value = ReadSeparated();
        records?.Add(RecordCache.HashOf(key), sequence, key, value);
        return true;
    }

    // Tries the record cache first, and adds to it what it finds in other sources.
    public bool TryGetHead(
        ReadState state, ulong sequence, RecordCache? records, ReadOnlySpan<byte> key, out ValueHead head)
    {
        counter?.Add(1);
        (_separatedIn, _headOf) = (null, default);
        ulong hash = 0;
        if (records is not null)
        {
            // The buckets that Prefetch requested have arrived by now, so the records can be prefetched.
            foreach (ulong next in _prefetched.AsSpan(0, _prefetchedCount)) { records.PrefetchRecord(next); }
            _prefetchedCount = 0;
            hash = RecordCache.HashOf(key);
            if (records.TryGet(hash, sequence, key, _copies, out ReadOnlySpan<byte> cached))
            {
                head = new(cached);
                return true;
            }
        }

        bool isThere = TryFind(state, sequence, key, out ReadOnlySpan<byte> found);
        head = HeadOf(found);
        if (!head.IsWhole)
        {
            _headOf = (state, sequence);
            _headKey.Clear();
            _headKey.Raw(key);
        }
        else if (isThere) { records?.Add(hash, sequence, key, found); }

        return isThere;
    }

    // Returns the whole value for the head that was found last.
    public ReadOnlySpan<byte> Complete(ValueHead head) => head.IsWhole ? head.Bytes : ReadSeparated();

    private bool TryFind(ReadState state, ulong sequence, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        ulong hash = BloomFilter.Hash(EngineFiles.FilterPrefix(keys.FilterPrefixLength, key));
        if (TryFindInMemory(state, sequence, hash, key, out value, out bool isTombstone)) { return !isTombstone; }
        TableSet tables = state.Tables;
        bool mayBeInRange = tables.RangeHull.Contains(key);
        for (int i = 0; i < tables.Runs.Length; i++)
        {
            ImmutableArray<TableFile> run = tables.Runs[i];
            int at = TableSet.FirstNotBefore(run, key);
            if (at < run.Length && TryFindInTable(run[at], hash, key, out value, out isTombstone))
            {
                return !isTombstone;
            }

            if (mayBeInRange && tables.Ranges[i].Contains(key)) { return false; }
        }

        return false;
    }

    // Finds the first live key that has the prefix and is not less than from.
    public bool TryGetFirstHead(
        IStoreReader store, ReadState state, ulong sequence, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from,
        out ReadOnlySpan<byte> key, out ValueHead head)
    {
        Invariant.Holds(from.StartsWith(prefix), $"from is {from.Length} bytes and does not start with the prefix of {prefix.Length}");
        counter?.Add(1);
        _headOf = default;
        if (state.HasRangesIn(prefix, sequence))
        {
            return TryFindFirstByCursor(store, prefix, from, out key, out head);
        }
        for (int skips = 0; skips < MaxSkips; skips++)
        {
            bool isThere = TryFindFirst(
                state, sequence, prefix, from, out key, out ReadOnlySpan<byte> found, out bool isTombstone);
            head = HeadOf(found);
            if (!isTombstone) { return isThere; }

            // Continue at the smallest key after the tombstone.
            _from.Clear();
            _from.Raw(key);
            _from.U8(0);
            from = _from.Written;
        }

        return TryFindFirstByCursor(store, prefix, from, out key, out head);
    }

    // Starts an asynchronous read of the block in the newest run that may have the prefix. Callers look up either a
    // whole key or the newest version of one, so that run nearly always has the answer.
    public unsafe void PrefetchFor(ReadState state, ulong sequence, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from)
    {
        ulong hash = BloomFilter.Hash(prefix);
        foreach (MemTable table in state.MemTables)
        {
            if (!table.MayContain(hash)) { continue; }
            byte* node = table.FirstFrom(from, sequence);
            if (node != null && MemTable.Key(node).StartsWith(prefix)) { return; }
        }

        foreach (ImmutableArray<TableFile> run in state.Tables.Runs)
        {
            int at = TableSet.FirstNotBefore(run, from);
            if (at == run.Length || !Compaction.StartsAtOrBefore(run[at].Info.Smallest, prefix) || !run[at].MayContain(hash)) { continue; }
            if (!_cursor.On(run[at]).TryLocate(from, out BlockHandle block)) { continue; }
            if (!run[at].IsCached(block)) { run[at].Prefetch(block); }
            else if (run[at].HasLargeValues && _demand > 0) { PrefetchValue(prefix, from); }
            return;
        }
    }

    private void PrefetchValue(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from)
    {
        _cursor.Seek(from);
        if (_cursor.IsValid && _cursor.Key.StartsWith(prefix) && _cursor.Pointer is { IsLarge: true } pointer)
        {
            _cursor.Table.FileOf(pointer).Prefetch(pointer);
        }
    }

    private ValueHead HeadOf(ReadOnlySpan<byte> found)
    {
        if (_separatedIn is null) { return new(found); }
        _demand = Math.Max(-MaxDemand, _demand - 1);
        return new(found, _pointer.ValueLength);
    }

    private unsafe bool TryFindInMemory(
        ReadState state, ulong sequence, ulong hash, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out bool isTombstone)
    {
        foreach (MemTable table in state.MemTables)
        {
            byte* node = table.Find(key, hash, sequence, isWriter: isOwner && table == state.MemTables[0]);
            if (node != null)
            {
                value = MemTable.Value(node);
                isTombstone = MemTable.IsTombstone(node);
                return true;
            }

            if (table.IsInRange(key, sequence))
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
        using ICursor cursor = store.OpenCursor(from, EngineFiles.EndOf(prefix));
        bool found = cursor.SeekFirst();
        _best.Clear();
        _best.Raw(found ? cursor.Key : default);
        key = _best.Written;
        head = found ? new(ByteArrays.Copy(cursor.Value)) : default;
        return found;
    }

    private bool TryFindInTable(TableFile table, ulong hash, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out bool isTombstone)
    {
        if (table.Info.MayHold(key) && table.MayContain(hash))
        {
            _cursor.On(table).Seek(key);
            if (_cursor.IsValid && _cursor.Key.SequenceEqual(key))
            {
                value = HeldValue();
                isTombstone = _cursor.IsTombstone;
                return true;
            }
        }

        value = default;
        isTombstone = false;
        return false;
    }

    private ulong WrittenAt(ReadOnlySpan<byte> key) => keys.WrittenAt is { } writtenAt ? writtenAt(key) : 0;

    // Returns the cursor's value, or its head, in memory that stays valid until Release.
    private ReadOnlySpan<byte> HeldValue()
    {
        _separatedIn = _cursor.IsSeparated ? _cursor.Table : null;
        ReadOnlySpan<byte> value;
        if (_separatedIn is null) { value = _cursor.Value; }
        else { _pointer = _cursor.ReadPointer(out value); }
        Block block = _cursor.Block;
        if (value.IsEmpty || _held.AsSpan(0, _heldCount).Contains(block)) { return value; }
        if (_heldCount == MaxHeld) { return ByteArrays.Copy(value); }
        block.Acquire();
        _held[_heldCount++] = block;
        return value;
    }

    private ReadOnlySpan<byte> ReadSeparated()
    {
        ValueFile file = _separatedIn!.FileOf(_pointer);
        Block block = file.FindCached(_pointer) ?? file.Load(_pointer);
        _demand = Math.Min(MaxDemand, _demand + 4);
        (_separatedIn, _headOf) = (null, default);
        ReadOnlySpan<byte> value = block.Span[ValueFormat.PrefixBytes..];
        if (_heldCount < MaxHeld)
        {
            _held[_heldCount++] = block;
            return value;
        }

        value = ByteArrays.Copy(value);
        block.Release();
        return value;
    }

    // Finds the first record at or after a key, which may be a tombstone. Of equal keys, the newest source wins. A
    // state machine with MVCC stores each version as its own key, with a common prefix and a logical write time. The
    // versions may lie in many files, and the newest file need not have the newest version. A file is therefore skipped
    // by age only if all its keys have an earlier write time than the key already found.
    private unsafe bool TryFindFirst(
        ReadState state, ulong sequence, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from,
        out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out bool isTombstone)
    {
        bool found = false;
        key = default;
        value = default;
        isTombstone = false;
        _separatedIn = null;
        ulong hash = BloomFilter.Hash(prefix);
        foreach (MemTable table in state.MemTables)
        {
            if (!table.MayContain(hash)) { continue; }
            byte* node = table.FirstFrom(from, sequence);
            if (node == null || !MemTable.Key(node).StartsWith(prefix)) { continue; }
            if (found && MemTable.Key(node).SequenceCompareTo(key) >= 0) { continue; }
            found = true;
            key = MemTable.Key(node);
            value = MemTable.Value(node);
            isTombstone = MemTable.IsTombstone(node);
            // Older sources cannot have a better match.
            if (keys.SortsNewestFirst || key.SequenceEqual(from)) { return true; }
        }

        ulong writtenAt = found ? WrittenAt(key) : 0;
        TableSet tables = state.Tables;
        for (int i = 0; i < tables.Runs.Length; i++)
        {
            if (writtenAt > tables.NewestFrom[i]) { break; }
            ImmutableArray<TableFile> run = tables.Runs[i];
            for (int at = TableSet.FirstNotBefore(run, from); at < run.Length; at++)
            {
                TableFile table = run[at];
                ReadOnlySpan<byte> smallest = table.Info.Smallest;
                bool mayHoldIt = Compaction.StartsAtOrBefore(smallest, prefix) && (!found || smallest.SequenceCompareTo(key) < 0);
                if (!mayHoldIt) { break; }
                if (writtenAt > table.Properties.Newest || !table.MayContain(hash)) { continue; }
                _cursor.On(table).Seek(from);
                if (!_cursor.IsValid || !_cursor.Key.StartsWith(prefix)) { continue; }
                if (!found || _cursor.Key.SequenceCompareTo(key) < 0)
                {
                    found = true;
                    _best.Clear();
                    _best.Raw(_cursor.Key);
                    key = _best.Written;
                    value = HeldValue();
                    isTombstone = _cursor.IsTombstone;
                    if (key.SequenceEqual(from)) { return true; }
                    writtenAt = WrittenAt(key);
                }

                break;
            }
        }

        return found;
    }
}

/// <summary>
/// Pools of point readers and views, so that a point read allocates nothing. It also gives views access to the engine's
/// shared state.
/// </summary>
internal sealed class PointReaders(EngineContext context)
{
    private const int MaxKept = 32; // More than the number of threads that read at once.
    private const int MaxKeptViews = 1024; // Many views may be queued for reading, and a pooled one is small.

    private readonly Stack<PointReader> _free = new();
    private readonly Stack<ReadView> _freeViews = new();
    private readonly object _gate = new();

    /// <summary>The approximate number of lookups by views without a record cache.</summary>
    public int Lookups { get; set; }

    public ReadCounter? Counter { get; } = context.Options.Counter;

    public RangeNotes Notes => context.Notes;

    public PublishHistory Publishes => context.Publishes;

    public bool ReadsDisk => context.Cache.MissesOften && context.Files.ReadsWait;

    /// <summary>Empties the pools of an idle engine.</summary>
    public void Rest()
    {
        using (Exclusive.Enter(_gate))
        {
            _free.Clear();
            _free.TrimExcess();
            _freeViews.Clear();
            _freeViews.TrimExcess();
        }
    }

    public PointReader Take()
    {
        using (Exclusive.Enter(_gate))
        {
            if (_free.TryPop(out PointReader? reader)) { return reader; }
        }

        return new(context.Keys, Counter);
    }

    public void Return(PointReader reader)
    {
        reader.Release();
        using (Exclusive.Enter(_gate))
        {
            if (_free.Count < MaxKept) { _free.Push(reader); }
        }
    }

    /// <summary>Returns a view that is not open yet.</summary>
    public ReadView TakeView()
    {
        using (Exclusive.Enter(_gate))
        {
            if (_freeViews.TryPop(out ReadView? view)) { return view; }
        }

        return new(this);
    }

    public void Return(ReadView view)
    {
        using (Exclusive.Enter(_gate))
        {
            if (_freeViews.Count < MaxKeptViews) { _freeViews.Push(view); }
        }
    }
}
