using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Quorate.Storage.Engine;

/// <summary>
/// Records that are not in a file yet: a sorted list in native memory, with a <see cref="MemIndex"/>. One thread
/// writes; any thread reads without a lock. Several versions of a key stand side by side, the newest first.
/// </summary>
/// <remarks>
/// A node is complete before the pointer to it is published, and it never changes or moves afterwards except for its link;
/// so a reader sees a whole node or none. Readers follow only versions up to their own sequence number.
/// Node: header | key | value. If the writer knew an older version, a pointer to the oldest one that it knew precedes
/// the header, so that a scan passes all versions of a hot key in one step.
/// In a large store most look-ups find nothing here, and the index says so only after several misses of the processor's cache. So there is a filter of the keys' prefixes as
/// in a file, but with one word for all bits of a prefix, and so one miss (Putze, Sanders, Singler, "Cache-, hash- and space-efficient Bloom filters", 2007).
/// </remarks>
internal sealed unsafe class MemTable : Shared
{
    private const int MaxSteps = 64; // Along the list, from a node that the index has returned.
    private const int MaxStaged = 16; // Their leaves fit into the processor's first cache.
    private const int FirstSlabBytes = 1024; // A node may have thousands of stores with nothing new.
    private const int LargestSlabBytes = 1024 * 1024;
    private const int LeastWords = 8;
    private const int FilterGrowth = 4;
    private const int KeysPerWord = 8; // At most, when the filter grows: then one in twenty that are not here passes.
    private const int MinRecentSlots = 16;
    private const int MaxRecentSlots = 128 * 1024;
    private const int RecordsPerSearch = 16; // With fewer of the writer's searches, RecentNodes would not pay.

    private readonly List<nint> _slabs = [];
    private readonly nint[] _staged = new nint[MaxStaged]; // Complete nodes that are not in the list yet.
    private readonly MemIndex _index;
    private readonly byte* _head;
    private int _stagedCount;
    private byte* _free;
    private int _freeBytes;
    private int _nextSlabBytes = FirstSlabBytes;
    private readonly FilterPrefixLength? _prefixLength;
    private ulong[] _filter; // When it grows, readers go on with the one they have: what they may see is in it.
    private DeletedRanges? _deleted;
    private volatile RecentNodes? _recent;
    private long _earlierSearches; // Those before _recent was last replaced.

    /// <param name="prefixLength">What the filter knows of a key; null: there is no filter.</param>
    /// <param name="expected">As many records may come, so that the filter need not grow: that takes milliseconds.</param>
    public MemTable(FilterPrefixLength? prefixLength = null, int expected = 0)
    {
        _prefixLength = prefixLength;
        _filter = prefixLength is null ? [] : new ulong[LeastWords + (expected / KeysPerWord * 2)];
        _head = Allocate(sizeof(Header));
        *(Header*)_head = default;
        _index = new(this, _head);
        Bytes = 0;
    }

    // An engine that is dropped without Dispose, as after a simulated crash, must not leak.
    ~MemTable() => FreeSlabs();

    // Bytes of all records with their headers and the index.
    public long Bytes { get; private set; }

    public int Count { get; private set; }

    // The last sequence number before its records.
    public ulong After { get; init; }

    /// <inheritdoc cref="MemIndex.KeyReads"/>
    public long KeyReads => _index.KeyReads;

    /// <inheritdoc cref="MemIndex.Descents"/>
    public long Descents => _index.Descents;

    // How often the writer has had to search the index for a key that is here.
    public long Searches { get; private set; }

    // How often a scan has had to search for the end of a key's versions. Threads do not synchronize for it.
    public long VersionSearches { get; private set; }

    // It takes more than an empty one need take.
    public bool IsRoomy => _filter.Length > LeastWords;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> Key(byte* node) => new(node + sizeof(Header), ((Header*)node)->KeyLength);

    public static ReadOnlySpan<byte> Value(byte* node) =>
        new(node + sizeof(Header) + ((Header*)node)->KeyLength, Math.Max(0, ((Header*)node)->ValueLength));

    public static bool IsTombstone(byte* node) => ((Header*)node)->ValueLength < 0;

    public static ulong Sequence(byte* node) => ((Header*)node)->Sequence;

    // True if the node has a smaller key, or a newer version of this one.
    public static bool IsBefore(byte* node, ReadOnlySpan<byte> key, ulong sequence)
    {
        int order = Key(node).SequenceCompareTo(key);
        return order < 0 || (order == 0 && ((Header*)node)->Sequence > sequence);
    }

    // Shows a node to readers, between two neighbors.
    public static void Link(byte* before, byte* node, byte* next)
    {
        ((Header*)node)->Next = (nint)next;
        Published.Write(&((Header*)before)->Next, node);
    }

    // The sequence number is greater than all before it.
    public void Add(ulong sequence, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isTombstone)
    {
        Stage(sequence, key, value, isTombstone);
        LinkStaged();
    }

    // As Add, but reads may miss the record, and Bytes its share of the index, until LinkStaged.
    // The tail is appended to the value.
    public void Stage(
        ulong sequence, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isTombstone,
        ReadOnlySpan<byte> tail = default)
    {
        unchecked
        {
            nint* slot = _recent is { } recent ? recent.SlotOf(key) : null;
            byte* older = slot == null ? null : RecentNodes.Find(slot, key, sequence);
            int skip = older == null ? 0 : sizeof(nint);
            byte* node = Allocate(checked(skip + sizeof(Header) + key.Length + value.Length + tail.Length)) + skip;
            if (older != null) { ((nint*)node)[-1] = (nint)Oldest(older); }
            var header = (Header*)node;
            header->Sequence = sequence;
            header->KeyWord = key.Length | (older == null ? 0 : int.MinValue);
            header->ValueLength = isTombstone ? -1 : value.Length + tail.Length;
            key.CopyTo(new Span<byte>(node + sizeof(Header), key.Length));
            value.CopyTo(new Span<byte>(node + sizeof(Header) + key.Length, value.Length));
            if (!tail.IsEmpty) { tail.CopyTo(new(node + sizeof(Header) + key.Length + value.Length, tail.Length)); }
            _staged[_stagedCount++] = (nint)node;
            if (slot != null) { Published.Write(slot, node); }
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
        if (_prefixLength is not null) { AddToFilter(nodes); } // Before anybody can see the records.
        _index.Add(nodes);
    }

    // Deletes the keys that are here, each by itself, and remembers the range for the sake of older sources. So a key's versions say all
    // that is known of it here, and a range counts only where there is none.
    // Returns its steps over what was deleted before.
    public int DeleteRange(ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        LinkStaged();
        int skips = 0;
        for (byte* node = FirstFrom(lower, sequence); node != null && Key(node).SequenceCompareTo(upper) < 0; node = FirstAfter(node, sequence))
        {
            if (IsTombstone(node)) { skips++; }
            else { Add(sequence, Key(node), default, isTombstone: true); }
        }

        // Whatever is deleted already stays deleted since then: only the gaps are new, and nothing ever changes for a reader.
        MemTable ranges = _deleted?.Ranges ?? new();
        _deleted = new(ranges, (_deleted?.Hull ?? KeyRanges.None).HullWith(lower, upper));
        long before = ranges.Bytes;
        while (lower.SequenceCompareTo(upper) < 0)
        {
            byte* known = ranges.FindRange(lower, sequence, out _, out _);
            if (known != null)
            {
                lower = Value(known);
                skips++;
                continue;
            }

            byte* next = ranges.FirstFrom(lower, sequence);
            ReadOnlySpan<byte> end = next != null && Key(next).SequenceCompareTo(upper) < 0 ? Key(next) : upper;
            ranges.Add(sequence, lower, end, isTombstone: false);
            Count++;
            lower = end;
        }

        Bytes += ranges.Bytes - before;
        return skips;
    }

    // True if a range that was deleted by then has keys that begin with the prefix.
    public bool HasRangesIn(ReadOnlySpan<byte> prefix, ulong sequence)
    {
        if (_deleted is not { } deleted || !deleted.Hull.MeetPrefix(prefix)) { return false; }
        byte* range = deleted.Ranges.RangeFrom(prefix, sequence);
        return range != null && Compaction.StartsAtOrBefore(Key(range), prefix);
    }

    // True if one has keys between two; an empty upper bound is none.
    public bool HasRangesWithin(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, ulong sequence)
    {
        if (_deleted is not { } deleted || !deleted.Hull.Meet(lower, upper)) { return false; }
        byte* range = deleted.Ranges.RangeFrom(lower, sequence);
        return range != null && (upper.IsEmpty || Key(range).SequenceCompareTo(upper) < 0);
    }

    // True if the key is in a range that was deleted by then.
    public bool IsInRange(ReadOnlySpan<byte> key, ulong sequence) =>
        _deleted is { } deleted && deleted.Hull.Contains(key) && RangeOf(key, sequence, out _, out _) != null;

    // That range, which begins with its Key and ends before its Value. Null if there is none: then the key is between two others, or before the first, or behind the last.
    public byte* RangeOf(ReadOnlySpan<byte> key, ulong sequence, out byte* before, out byte* behind)
    {
        before = behind = null;
        return _deleted is { } deleted ? deleted.Ranges.FindRange(key, sequence, out before, out behind) : null;
    }

    // All ranges that were deleted here.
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

    // Records the deleted ranges with their sequence numbers.
    public void AddRangesTo(LastWrites writes)
    {
        if (_deleted is not { Ranges: var ranges }) { return; }
        for (byte* range = ranges.First(ulong.MaxValue); range != null; range = Next(range))
        {
            writes.Add(Key(range), Value(range), Sequence(range));
        }
    }

    // True if a key within the bounds was written or deleted after one sequence number, and up to another.
    public bool HasWrites(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, ulong after, ulong sequence)
    {
        if (lower.IsEmpty) { lower = [0]; }
        return HasNewer(FirstFrom(lower, sequence), upper, after, sequence)
            || (_deleted is { Ranges: var ranges }
                && ranges.HasNewer(ranges.RangeFrom(lower, sequence), upper, after, sequence));
    }

    // False if no key has the prefix with this BloomFilter.Hash.
    public bool MayContain(ulong hash)
    {
        ulong[] filter = _filter;
        ulong bits = BitsOf(hash);
        return filter.Length == 0 || (filter[WordOf(hash, filter.Length)] & bits) == bits;
    }

    // The newest version of a key as of a sequence number, or null. The hash is that of MayContain.
    public byte* Find(ReadOnlySpan<byte> key, ulong hash, ulong sequence, bool isWriter)
    {
        if (!MayContain(hash)) { return null; }
        byte* node = FindRecent(key, sequence);
        if (node != null) { return node; }
        node = FirstFrom(key, sequence);
        if (node == null || !Key(node).SequenceEqual(key)) { return null; }
        if (isWriter) { NoteSearch(node); }
        return node;
    }

    // The same without a search; null means that only a search can tell. It finds staged records too.
    public byte* FindRecent(ReadOnlySpan<byte> key, ulong sequence) =>
        _recent is { } recent ? RecentNodes.Find(recent.SlotOf(key), key, sequence) : null;

    // The newest version of the first key at or after the given one, as of a sequence number; null if there is none.
    public byte* FirstFrom(ReadOnlySpan<byte> key, ulong sequence)
    {
        byte* node = FirstNotBefore(key, sequence);
        while (node != null && ((Header*)node)->Sequence > sequence) { node = FirstNotBefore(Key(node), sequence); }
        return node;
    }

    // The newest version of the last key before the given one; of the last key at all if it is null-like (hasKey is false).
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

    // The newest version of the first key after that of a node.
    public byte* FirstAfter(byte* node, ulong sequence)
    {
        ReadOnlySpan<byte> key = Key(node);
        byte* next = Next(Oldest(node));

        // Neighbors in the list lie far apart in memory, so the one after the next is requested early.
        if (Sse.IsSupported && next != null) { Sse.Prefetch0(Next(next)); }
        for (int steps = 0; next != null && Key(next).SequenceEqual(key); steps++)
        {
            // A key that is written again and again has many versions: go round them.
            if (steps >= 4) { VersionSearches++; }
            next = steps < 4 ? Next(Oldest(next)) : FirstNotBefore(key, 0);
        }

        return next == null || ((Header*)next)->Sequence <= sequence ? next : FirstFrom(Key(next), sequence);
    }

    public byte* First(ulong sequence)
    {
        byte* node = Next(_head);
        return node == null ? null : FirstFrom(Key(node), sequence);
    }

    protected override void Free()
    {
        FreeSlabs();
        _deleted?.Ranges.Release();
    }

    private static int WordOf(ulong hash, int words) => (int)Math.BigMul(hash, (ulong)words, out _);

    // Three bits, which the low bits of the hash choose; the high ones choose the word.
    private static ulong BitsOf(ulong hash) => unchecked((1UL << (int)(hash & 63)) | (1UL << (int)((hash >> 6) & 63)) | (1UL << (int)((hash >> 12) & 63)));

    // The cache begins, and grows, when the writer often has to search for rows that it has written.
    private void NoteSearch(byte* node)
    {
        if ((++Searches - _earlierSearches) * RecordsPerSearch > Count)
        {
            int slots = Math.Min(MaxRecentSlots, 1 << BitOperations.Log2((uint)Count));
            if (slots > (_recent?.Slots ?? MinRecentSlots / 2))
            {
                (_recent, _earlierSearches) = (new(this, slots), Searches);
            }
        }

        if (_recent is { } recent) { Published.Write(recent.SlotOf(Key(node)), node); }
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
            ulong[] wider = new ulong[_filter.Length * FilterGrowth];
            for (byte* node = Next(_head); node != null; node = Next(node)) { Set(wider, HashOf(node)); }
            _filter = wider;
        }

        // Hashing comes first, so that the cache misses of the filter's words overlap.
        Span<ulong> hashes = stackalloc ulong[MaxStaged];
        for (int i = 0; i < nodes.Length; i++) { hashes[i] = HashOf((byte*)nodes[i]); }
        for (int i = 0; i < nodes.Length; i++) { Set(_filter, hashes[i]); }

        static void Set(ulong[] filter, ulong hash) => filter[WordOf(hash, filter.Length)] |= BitsOf(hash);
    }

    private ulong HashOf(byte* node) => BloomFilter.Hash(EngineFiles.FilterPrefix(_prefixLength!, Key(node)));

    // The last version of the node's key that can be reached without a step; perhaps the node itself.
    private static byte* Oldest(byte* node) => ((Header*)node)->KeyWord < 0 ? (byte*)((nint*)node)[-1] : node;

    private static byte* Next(byte* node) => Published.Read(&((Header*)node)->Next);

    // The first node with a greater key, or with this key and a sequence number up to the given one.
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

    // Returns the nodes around a version of a key. The list decides, since the writer may be changing the index.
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

    // Memory for a node or a page of the index.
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

    private void AddSlab(int atLeast)
    {
        int bytes = Math.Max(atLeast, _nextSlabBytes);
        _free = (byte*)NativeMemory.AlignedAlloc((nuint)bytes, 8);
        _freeBytes = bytes;
        _slabs.Add((nint)_free);
        _nextSlabBytes = Math.Min(_nextSlabBytes * 2, LargestSlabBytes); // A shard with little data takes little memory.
    }

    // Of a list of ranges, the one that has the key, and if there is none, those around it. They lie apart: of those that had been deleted by then, the last that begins at or before the key is the only one that may have it.
    private byte* FindRange(ReadOnlySpan<byte> key, ulong sequence, out byte* before, out byte* behind)
    {
        before = null;
        behind = FirstFrom(key, sequence);
        if (behind != null && Key(behind).SequenceEqual(key)) { return behind; }
        before = LastBefore(key, hasKey: true, sequence);
        return before != null && key.SequenceCompareTo(Value(before)) < 0 ? before : null;
    }

    // The one that has the key, or else the next.
    private byte* RangeFrom(ReadOnlySpan<byte> key, ulong sequence)
    {
        byte* range = FindRange(key, sequence, out _, out byte* behind);
        return range != null ? range : behind;
    }

    private void FreeSlabs()
    {
        foreach (nint slab in _slabs) { NativeMemory.AlignedFree((void*)slab); }
        _slabs.Clear();
    }

    /// <param name="Ranges">Lower bound -> upper bound; they lie apart from each other.</param>
    /// <param name="Hull">One range that has them all: most reads are elsewhere, and ask no further.</param>
    private sealed record DeletedRanges(MemTable Ranges, KeyRanges Hull);

    private struct Header
    {
        public ulong Sequence;
        public nint Next;
        public int KeyWord; // The key's length. The sign bit says that the pointer to an older version is there.
        public int ValueLength; // -1: the key was deleted.

        public readonly int KeyLength => KeyWord & int.MaxValue;
    }
}

/// <summary>Walks a memtable as of a sequence number.</summary>
/// <param name="table">The memtable.</param>
/// <param name="sequence">The number.</param>
/// <param name="hidesOlder">True if ranges were deleted where older sources are walked too.</param>
internal sealed unsafe class MemTableCursor(MemTable table, ulong sequence, bool hidesOlder = false) : SourceCursor
{
    private byte* _node;
    private bool _hasGap; // The last key that was looked for was in no range, but between these two: mostly the next one is there too.
    private byte* _before;
    private byte* _behind;

    public override bool IsValid => _node != null;

    public override ReadOnlySpan<byte> Key => MemTable.Key(_node);

    public override ReadOnlySpan<byte> Value => MemTable.Value(_node);

    public override bool IsTombstone => MemTable.IsTombstone(_node);

    public ulong Sequence => MemTable.Sequence(_node);

    public override void SeekFirst() => _node = table.First(sequence);

    public override void SeekLast() => _node = table.LastBefore(default, hasKey: false, sequence);

    public override void Seek(ReadOnlySpan<byte> key) => _node = table.FirstFrom(key, sequence);

    public override void SeekBefore(ReadOnlySpan<byte> key) => _node = table.LastBefore(key, hasKey: true, sequence);

    public override void Next() => _node = table.FirstAfter(_node, sequence);

    public override void Previous() => _node = table.LastBefore(MemTable.Key(_node), hasKey: true, sequence);

    public override bool HidesOlder => hidesOlder;

    public override bool Pass(SourceCursor older, bool isForward)
    {
        ReadOnlySpan<byte> key = older.Key;
        if (!hidesOlder || IsInGap(key)) { return false; }
        byte* range = table.RangeOf(key, sequence, out _before, out _behind);
        _hasGap = range == null;
        if (_hasGap) { return false; }
        if (isForward) { older.Seek(MemTable.Value(range)); }
        else { older.SeekBefore(MemTable.Key(range)); }
        return true;
    }

    private bool IsInGap(ReadOnlySpan<byte> key) =>
        _hasGap && (_before == null || MemTable.Value(_before).SequenceCompareTo(key) <= 0) && (_behind == null || key.SequenceCompareTo(MemTable.Key(_behind)) < 0);
}
