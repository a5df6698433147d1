using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Quorate.Storage.Engine;

/// <summary>
/// The records that are not in a file yet: a sorted list in native memory, with a <see cref="MemIndex"/>. One thread
/// writes, and any thread reads without a lock. The versions of a key are adjacent, newest first.
/// </summary>
/// <remarks>
/// A node (header | key | value) is complete before its pointer is published. A node never moves, and only its link
/// changes, so a reader never sees a partial node. Readers ignore versions above their own sequence number. New records
/// are first staged, and then linked into the list in groups.
/// <see cref="RecentNodes"/> caches the newest node of each hot key. If that cache has an older version of a key that
/// is being written, a pointer to the oldest known version precedes the new node's header, so that a scan skips all
/// versions of a hot key in one step.
/// In a large store, most lookups do not find their key in the memtable, and each index search costs several CPU cache
/// misses. A lookup therefore first tests a Bloom filter of key prefixes. The filter keeps all bits of a prefix in one
/// word, so a test costs one cache miss (Putze, Sanders, Singler, "Cache-, hash- and space-efficient Bloom filters",
/// 2007).
/// </remarks>
internal sealed unsafe class MemTable : RefCounted
{
    private const int MaxSteps = 64; // Locate walks this many list nodes before it searches the index again.

    // The maximum number of records that are indexed as a group. Their leaf pages fit into the L1 cache.
    private const int MaxStaged = 16;
    private const int FirstSlabBytes = 1024; // A server may have thousands of empty memtables.
    private const int LargestSlabBytes = 1024 * 1024;
    private const int MinFilterWords = 8;
    private const int FilterGrowth = 4;
    private const int KeysPerWord = 8; // The filter grows at this load, at which its false positive rate is about 5%.
    private const int MinRecentSlots = 16;
    private const int MaxRecentSlots = 128 * 1024;

    // RecentNodes is created or enlarged when the writer needs more than one index search per this many records.
    private const int RecordsPerSearch = 16;

    private readonly List<nint> _slabs = [];
    private readonly nint[] _staged = new nint[MaxStaged]; // Complete nodes that are not in the list yet.
    private readonly MemIndex _index;
    private readonly byte* _head;
    private int _stagedCount;
    private byte* _free;
    private int _freeBytes;
    private int _nextSlabBytes = FirstSlabBytes;
    private readonly FilterPrefixLength? _prefixLength;

    // A reader may keep using a filter that has been replaced, because that filter contains all keys that are visible
    // to the reader.
    private ulong[] _filter;
    private DeletedRanges? _deleted;
    private volatile RecentNodes? _recent;
    private long _searchesAtResize; // The value of Searches when _recent was last replaced.

    /// <param name="prefixLength">Selects the key prefix for the Bloom filter; null for no filter.</param>
    /// <param name="expectedRecords">
    /// The expected number of records. It sizes the Bloom filter in advance, because growing it takes milliseconds.
    /// </param>
    public MemTable(FilterPrefixLength? prefixLength = null, int expectedRecords = 0)
    {
        _prefixLength = prefixLength;
        _filter = prefixLength is null ? [] : new ulong[MinFilterWords + (expectedRecords / KeysPerWord * 2)];
        _head = Allocate(sizeof(Header));
        *(Header*)_head = default;
        _index = new(this, _head);
        Bytes = 0;
    }

    // An engine that is abandoned without Dispose, as after a simulated crash, must not leak native memory.
    ~MemTable() => FreeSlabs();

    // The size of all records, their headers and the index.
    public long Bytes { get; private set; }

    public int Count { get; private set; }

    // The sequence number of every record in this memtable is greater than this value.
    public ulong BaseSequence { get; init; }

    /// <inheritdoc cref="MemIndex.KeyReads"/>
    public long KeyReads => _index.KeyReads;

    /// <inheritdoc cref="MemIndex.Descents"/>
    public long Descents => _index.Descents;

    // The number of times that the writer had to search the index for a key that exists in this memtable.
    public long Searches { get; private set; }

    // The number of times that a scan had to search the index to skip the remaining versions of a key. Concurrent
    // increments may be lost.
    public long VersionSearches { get; private set; }

    // True if the filter is larger than an empty memtable needs.
    public bool HasLargeFilter => _filter.Length > MinFilterWords;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> Key(byte* node) => new(node + sizeof(Header), ((Header*)node)->KeyLength);

    public static ReadOnlySpan<byte> Value(byte* node) =>
        new(node + sizeof(Header) + ((Header*)node)->KeyLength, Math.Max(0, ((Header*)node)->ValueLength));

    public static bool IsTombstone(byte* node) => ((Header*)node)->ValueLength < 0;

    public static ulong Sequence(byte* node) => ((Header*)node)->Sequence;

    // True if the node has a smaller key, or has the same key and a higher sequence number.
    public static bool IsBefore(byte* node, ReadOnlySpan<byte> key, ulong sequence)
    {
        int order = Key(node).SequenceCompareTo(key);
        return order < 0 || (order == 0 && ((Header*)node)->Sequence > sequence);
    }

    // Publishes a node to readers by linking it between two neighbors.
    public static void Link(byte* before, byte* node, byte* next)
    {
        ((Header*)node)->Next = (nint)next;
        VolatileAccess.Write(&((Header*)before)->Next, node);
    }

    // Sequence numbers never decrease. Only the records of one range deletion share a number.
    public void Add(ulong sequence, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isTombstone)
    {
        Stage(sequence, key, value, isTombstone);
        LinkStaged();
    }

    // Like Add, but defers indexing. Until LinkStaged is called, searches may miss the record, and Bytes does not
    // include the index pages that the record needs. The stored value is the concatenation of value and tail.
    public void Stage(
        ulong sequence, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isTombstone,
        ReadOnlySpan<byte> tail = default)
    {
        unchecked
        {
            nint* slot = _recent is { } recent ? recent.SlotOf(key) : null;
            byte* older = slot == null ? null : RecentNodes.Find(slot, key, sequence);
            int pointerBytes = older == null ? 0 : sizeof(nint);
            byte* node = Allocate(
                checked(pointerBytes + sizeof(Header) + key.Length + value.Length + tail.Length)) + pointerBytes;
            if (older != null) { ((nint*)node)[-1] = (nint)OldestVersion(older); }
            var header = (Header*)node;
            header->Sequence = sequence;
            header->KeyLengthAndFlag = key.Length | (older == null ? 0 : int.MinValue);
            header->ValueLength = isTombstone ? -1 : value.Length + tail.Length;
            key.CopyTo(new Span<byte>(node + sizeof(Header), key.Length));
            value.CopyTo(new Span<byte>(node + sizeof(Header) + key.Length, value.Length));
            if (!tail.IsEmpty) { tail.CopyTo(new(node + sizeof(Header) + key.Length + value.Length, tail.Length)); }
            _staged[_stagedCount++] = (nint)node;
            if (slot != null) { VolatileAccess.Write(slot, node); }
            Count++;
        }

        if (_stagedCount == MaxStaged) { LinkStaged(); }
    }

    // Adds the staged records to the list, the index and the filter. Only the writer calls it.
    public void LinkStaged()
    {
        if (_stagedCount == 0) { return; }
        ReadOnlySpan<nint> nodes = _staged.AsSpan(0, _stagedCount);
        _stagedCount = 0;

        // The filter is updated before readers can see the records.
        if (_prefixLength is not null) { AddToFilter(nodes); }
        _index.Add(nodes);
    }

    // Writes a tombstone for each live key of this memtable in the range, and stores the range as a range tombstone for
    // older memtables and tables. A range tombstone therefore applies only to keys that have no visible version in this
    // memtable. Returns the number of existing tombstones and range tombstones that were skipped.
    public int DeleteRange(ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        LinkStaged();
        int skips = 0;
        for (byte* node = FirstAtOrAfter(lower, sequence); node != null && Key(node).SequenceCompareTo(upper) < 0; node = FirstAfter(node, sequence))
        {
            if (IsTombstone(node)) { skips++; }
            else { Add(sequence, Key(node), default, isTombstone: true); }
        }

        // Only the gaps between existing ranges are added, so a stored range never changes while a reader uses it.
        MemTable ranges = _deleted?.Ranges ?? new();
        _deleted = new(ranges, (_deleted?.Bounds ?? KeyRanges.None).BoundingRangeWith(lower, upper));
        long before = ranges.Bytes;
        while (lower.SequenceCompareTo(upper) < 0)
        {
            byte* existing = ranges.FindRange(lower, sequence, out _, out _);
            if (existing != null)
            {
                lower = Value(existing);
                skips++;
                continue;
            }

            byte* next = ranges.FirstAtOrAfter(lower, sequence);
            ReadOnlySpan<byte> end = next != null && Key(next).SequenceCompareTo(upper) < 0 ? Key(next) : upper;
            ranges.Add(sequence, lower, end, isTombstone: false);
            Count++;
            lower = end;
        }

        Bytes += ranges.Bytes - before;
        return skips;
    }

    // True if a range deleted as of the sequence number contains a key with the prefix.
    public bool HasRangeTombstoneForPrefix(ReadOnlySpan<byte> prefix, ulong sequence)
    {
        if (_deleted is not { } deleted || !deleted.Bounds.OverlapsPrefix(prefix)) { return false; }
        byte* range = deleted.Ranges.RangeFrom(prefix, sequence);
        return range != null && Compaction.StartsAtOrBefore(Key(range), prefix);
    }

    // True if a range deleted as of the sequence number overlaps the bounds. An empty upper bound means no bound.
    public bool HasRangeTombstonesWithin(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, ulong sequence)
    {
        if (_deleted is not { } deleted || !deleted.Bounds.Overlaps(lower, upper)) { return false; }
        byte* range = deleted.Ranges.RangeFrom(lower, sequence);
        return range != null && (upper.IsEmpty || Key(range).SequenceCompareTo(upper) < 0);
    }

    // True if a range deleted as of the sequence number contains the key.
    public bool IsRangeDeleted(ReadOnlySpan<byte> key, ulong sequence) =>
        _deleted is { } deleted && deleted.Bounds.Contains(key)
            && FindRangeTombstone(key, sequence, out _, out _) != null;

    // Returns the node of the deleted range that contains the key as of the sequence number. The node's Key and Value
    // are the range's lower and upper bounds. If no range contains the key, returns null and sets before and after to
    // the neighboring ranges, each of which may be null.
    public byte* FindRangeTombstone(ReadOnlySpan<byte> key, ulong sequence, out byte* before, out byte* after)
    {
        before = after = null;
        return _deleted is { } deleted ? deleted.Ranges.FindRange(key, sequence, out before, out after) : null;
    }

    // Returns all ranges that were deleted in this memtable.
    public KeyRanges ReadRanges()
    {
        var found = new List<KeyRange>();
        if (_deleted is { } deleted)
        {
            for (byte* range = deleted.Ranges.First(ulong.MaxValue); range != null; range = deleted.Ranges.FirstAfter(range, ulong.MaxValue))
            {
                found.Add(new(Key(range).ToArray(), Value(range).ToArray()));
            }
        }

        return KeyRanges.Join(found);
    }

    // Reports the deleted ranges with their sequence numbers, so that a backup knows what has changed.
    public void AddRangesTo(RangeWriteTracker writes)
    {
        if (_deleted is not { Ranges: var ranges }) { return; }
        for (byte* range = ranges.First(ulong.MaxValue); range != null; range = Next(range))
        {
            writes.Add(Key(range), Value(range), Sequence(range));
        }
    }

    // True if a key within the bounds was written or deleted at a sequence number in the interval (after, sequence].
    public bool HasWrites(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, ulong after, ulong sequence)
    {
        if (lower.IsEmpty) { lower = [0]; }
        return HasNewer(FirstAtOrAfter(lower, sequence), upper, after, sequence)
            || (_deleted is { Ranges: var ranges }
                && ranges.HasNewer(ranges.RangeFrom(lower, sequence), upper, after, sequence));
    }

    // Tests the Bloom filter with the hash of a key prefix. False means that no key has that prefix.
    public bool MayContain(ulong hash)
    {
        ulong[] filter = _filter;
        ulong bits = BitsOf(hash);
        return filter.Length == 0 || (filter[WordOf(hash, filter.Length)] & bits) == bits;
    }

    // Returns the newest version of a key as of a sequence number, or null. The hash is the hash of the key's filter
    // prefix, as for MayContain.
    public byte* Find(ReadOnlySpan<byte> key, ulong hash, ulong sequence, bool isWriter)
    {
        if (!MayContain(hash)) { return null; }
        byte* node = FindRecent(key, sequence);
        if (node != null) { return node; }
        node = FirstAtOrAfter(key, sequence);
        if (node == null || !Key(node).SequenceEqual(key)) { return null; }
        if (isWriter) { RecordSearch(node); }
        return node;
    }

    // Like Find, but looks only in RecentNodes, so null means that the result is unknown. Also finds staged records.
    public byte* FindRecent(ReadOnlySpan<byte> key, ulong sequence) =>
        _recent is { } recent ? RecentNodes.Find(recent.SlotOf(key), key, sequence) : null;

    // Returns the newest version, as of a sequence number, of the first key at or after the given key; null if there is
    // no such key.
    public byte* FirstAtOrAfter(ReadOnlySpan<byte> key, ulong sequence)
    {
        byte* node = FirstNotBefore(key, sequence);
        while (node != null && ((Header*)node)->Sequence > sequence) { node = FirstNotBefore(Key(node), sequence); }
        return node;
    }

    // Returns the newest visible version of the last key before the given key, or of the memtable's last key if hasKey
    // is false.
    public byte* LastBefore(ReadOnlySpan<byte> key, bool hasKey, ulong sequence)
    {
        while (true)
        {
            byte* node = LastNodeBefore(key, hasKey);
            if (node == null) { return null; }
            ReadOnlySpan<byte> found = Key(node);
            byte* newest = FirstNotBefore(found, sequence);
            if (newest != null && Key(newest).SequenceEqual(found)) { return newest; }
            key = found;
            hasKey = true;
        }
    }

    // Returns the newest visible version of the first key after the node's key.
    public byte* FirstAfter(byte* node, ulong sequence)
    {
        ReadOnlySpan<byte> key = Key(node);
        byte* next = Next(OldestVersion(node));

        // Neighbors in the list lie far apart in memory, so prefetch the successor of the next node.
        if (Sse.IsSupported && next != null) { Sse.Prefetch0(Next(next)); }
        for (int steps = 0; next != null && Key(next).SequenceEqual(key); steps++)
        {
            // A frequently written key has many versions, so seek past them after a few steps.
            if (steps >= 4) { VersionSearches++; }
            next = steps < 4 ? Next(OldestVersion(next)) : FirstNotBefore(key, 0);
        }

        return next == null || ((Header*)next)->Sequence <= sequence ? next : FirstAtOrAfter(Key(next), sequence);
    }

    public byte* First(ulong sequence)
    {
        byte* node = Next(_head);
        return node == null ? null : FirstAtOrAfter(Key(node), sequence);
    }

    protected override void Free()
    {
        FreeSlabs();
        _deleted?.Ranges.Release();
    }

    private static int WordOf(ulong hash, int words) => (int)Math.BigMul(hash, (ulong)words, out _);

    // The low bits of the hash select three bits of a filter word. Its high bits select the word.
    private static ulong BitsOf(ulong hash) => unchecked((1UL << (int)(hash & 63)) | (1UL << (int)((hash >> 6) & 63)) | (1UL << (int)((hash >> 12) & 63)));

    // Creates or grows the RecentNodes cache when the writer often searches for rows that it has written.
    private void RecordSearch(byte* node)
    {
        if ((++Searches - _searchesAtResize) * RecordsPerSearch > Count)
        {
            int slots = Math.Min(MaxRecentSlots, 1 << BitOperations.Log2((uint)Count));
            if (slots > (_recent?.Slots ?? MinRecentSlots / 2))
            {
                (_recent, _searchesAtResize) = (new(this, slots), Searches);
            }
        }

        if (_recent is { } recent) { VolatileAccess.Write(recent.SlotOf(Key(node)), node); }
    }

    private bool HasNewer(byte* node, ReadOnlySpan<byte> upper, ulong after, ulong sequence)
    {
        while (node != null && (upper.IsEmpty || Key(node).SequenceCompareTo(upper) < 0))
        {
            if (Sequence(node) > after) { return true; }
            node = FirstAfter(node, sequence);
        }

        return false;
    }

    private void AddToFilter(ReadOnlySpan<nint> nodes)
    {
        if (Count > _filter.Length * KeysPerWord)
        {
            ulong[] grown = new ulong[_filter.Length * FilterGrowth];
            for (byte* node = Next(_head); node != null; node = Next(node)) { Set(grown, HashOf(node)); }
            _filter = grown;
        }

        // Hashing comes first, so that the cache misses of the filter's words overlap.
        Span<ulong> hashes = stackalloc ulong[MaxStaged];
        for (int i = 0; i < nodes.Length; i++) { hashes[i] = HashOf((byte*)nodes[i]); }
        for (int i = 0; i < nodes.Length; i++) { Set(_filter, hashes[i]); }

        static void Set(ulong[] filter, ulong hash) => filter[WordOf(hash, filter.Length)] |= BitsOf(hash);
    }

    private ulong HashOf(byte* node) => BloomFilter.Hash(EngineFiles.FilterPrefix(_prefixLength!, Key(node)));

    // Follows the node's pointer to its oldest known version. Returns the node itself if it has no such pointer.
    private static byte* OldestVersion(byte* node) =>
        ((Header*)node)->KeyLengthAndFlag < 0 ? (byte*)((nint*)node)[-1] : node;

    private static byte* Next(byte* node) => VolatileAccess.Read(&((Header*)node)->Next);

    // Returns the first node that has a greater key, or that has this key and at most the given sequence number.
    private byte* FirstNotBefore(ReadOnlySpan<byte> key, ulong sequence)
    {
        Locate(key, sequence, out byte* next);
        return next;
    }

    private byte* LastNodeBefore(ReadOnlySpan<byte> key, bool hasKey)
    {
        byte* node = hasKey ? Locate(key, ulong.MaxValue, out _) : _index.FindLast();
        while (!hasKey && Next(node) != null) { node = Next(node); }
        return node == _head ? null : node;
    }

    // Returns the last node before a version of a key, and sets next to that node's successor. The index is only a
    // hint, because the writer may be changing it, so the result is verified against the list.
    private byte* Locate(ReadOnlySpan<byte> key, ulong sequence, out byte* next)
    {
        while (true)
        {
            byte* node = _index.Find(key, sequence);
            if (node != _head && !IsBefore(node, key, sequence)) { continue; }
            for (int steps = 0; steps < MaxSteps; steps++, node = next)
            {
                next = Next(node);
                if (next == null || !IsBefore(next, key, sequence)) { return node; }
            }
        }
    }

    // Allocates memory for a node, for a page of the index, or for the slots of RecentNodes.
    public byte* Allocate(int length)
    {
        int bytes = (length + 7) & ~7;
        if (bytes > _freeBytes) { AddSlab(bytes); }
        byte* node = _free;
        _free += bytes;
        _freeBytes -= bytes;
        Bytes += bytes;
        return node;
    }

    private void AddSlab(int minBytes)
    {
        int bytes = Math.Max(minBytes, _nextSlabBytes);
        _free = (byte*)NativeMemory.AlignedAlloc((nuint)bytes, 8);
        _freeBytes = bytes;
        _slabs.Add((nint)_free);

        // Slabs grow gradually, so that a small shard takes little memory.
        _nextSlabBytes = Math.Min(_nextSlabBytes * 2, LargestSlabBytes);
    }

    // Implements RangeOf on a memtable that stores ranges. The ranges are disjoint, so only the last visible range that
    // starts at or before the key can contain the key.
    private byte* FindRange(ReadOnlySpan<byte> key, ulong sequence, out byte* before, out byte* after)
    {
        before = null;
        after = FirstAtOrAfter(key, sequence);
        if (after != null && Key(after).SequenceEqual(key)) { return after; }
        before = LastBefore(key, hasKey: true, sequence);
        return before != null && key.SequenceCompareTo(Value(before)) < 0 ? before : null;
    }

    // Returns the range that contains the key, or else the first range after the key.
    private byte* RangeFrom(ReadOnlySpan<byte> key, ulong sequence)
    {
        byte* range = FindRange(key, sequence, out _, out byte* after);
        return range != null ? range : after;
    }

    private void FreeSlabs()
    {
        foreach (nint slab in _slabs) { NativeMemory.AlignedFree((void*)slab); }
        _slabs.Clear();
    }

    /// <param name="Ranges">
    /// Disjoint ranges, each with its lower bound as the key and its upper bound as the value.
    /// </param>
    /// <param name="Bounds">A single range that covers all deleted ranges, so that most reads need no search.</param>
    private sealed record DeletedRanges(MemTable Ranges, KeyRanges Bounds);

    private struct Header
    {
        public ulong Sequence;
        public nint Next;
        // The key's length. The sign bit is set if a pointer to the oldest known version precedes the header.
        public int KeyLengthAndFlag;
        public int ValueLength; // -1 for a tombstone.

        public readonly int KeyLength => KeyLengthAndFlag & int.MaxValue;
    }
}

/// <summary>Iterates over a memtable as of a sequence number.</summary>
/// <param name="table">The memtable.</param>
/// <param name="sequence">The highest visible sequence number.</param>
/// <param name="hasRangeTombstones">True if the memtable has deleted ranges within the bounds of the scan.</param>
internal sealed unsafe class MemTableCursor(MemTable table, ulong sequence, bool hasRangeTombstones = false)
    : SourceCursor
{
    private byte* _node;

    // True if the previous key lay between the ranges _before and _after. The next key probably lies there too.
    private bool _wasLastKeyInGap;
    private byte* _before;
    private byte* _after;

    public override bool IsValid => _node != null;

    public override ReadOnlySpan<byte> Key => MemTable.Key(_node);

    public override ReadOnlySpan<byte> Value => MemTable.Value(_node);

    public override bool IsTombstone => MemTable.IsTombstone(_node);

    public ulong Sequence => MemTable.Sequence(_node);

    public override void SeekFirst() => _node = table.First(sequence);

    public override void SeekLast() => _node = table.LastBefore(default, hasKey: false, sequence);

    public override void Seek(ReadOnlySpan<byte> key) => _node = table.FirstAtOrAfter(key, sequence);

    public override void SeekBefore(ReadOnlySpan<byte> key) => _node = table.LastBefore(key, hasKey: true, sequence);

    public override void Next() => _node = table.FirstAfter(_node, sequence);

    public override void Previous() => _node = table.LastBefore(MemTable.Key(_node), hasKey: true, sequence);

    public override bool HasRangeTombstones => hasRangeTombstones;

    public override bool TrySkipCoveredRange(SourceCursor older, bool isForward)
    {
        ReadOnlySpan<byte> key = older.Key;
        if (!hasRangeTombstones || IsInGap(key)) { return false; }
        byte* range = table.FindRangeTombstone(key, sequence, out _before, out _after);
        _wasLastKeyInGap = range == null;
        if (_wasLastKeyInGap) { return false; }
        if (isForward) { older.Seek(MemTable.Value(range)); }
        else { older.SeekBefore(MemTable.Key(range)); }
        return true;
    }

    private bool IsInGap(ReadOnlySpan<byte> key) =>
        _wasLastKeyInGap && (_before == null || MemTable.Value(_before).SequenceCompareTo(key) <= 0) && (_after == null || key.SequenceCompareTo(MemTable.Key(_after)) < 0);
}
