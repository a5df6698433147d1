using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Quorate.Storage.Engine;

/// <summary>
/// Records that are not in a file yet: a skip list in native memory (Pugh, "Skip lists", 1990). One thread writes; any
/// thread reads without a lock. Several versions of a key stand side by side, the newest first.
/// </summary>
/// <remarks>
/// A node is complete before the pointer to it is published, and it never changes or moves afterwards except for its links;
/// so a reader sees a whole node or none. Readers follow only versions up to their own sequence number.
/// Node: links (8 bytes each, lowest level nearest) | header | key | value. Node pointers point to the header.
/// In a large store most look-ups find nothing here, and a list says so only after a dozen misses of the processor's cache. So there is a filter of the keys' prefixes as
/// in a file, but with one word for all bits of a prefix, and so one miss (Putze, Sanders, Singler, "Cache-, hash- and space-efficient Bloom filters", 2007).
/// </remarks>
internal sealed unsafe class MemTable : Shared
{
    private const int MaxHeight = 12; // Four million nodes at one in four; more only become slower.
    private const int NearLevels = 4; // Some hundred nodes; a key that is farther away is found sooner from the top.
    private const int FirstSlabBytes = 1024; // A node may have thousands of stores with nothing new.
    private const int LargestSlabBytes = 1024 * 1024;
    private const int LeastWords = 8;
    private const int FilterGrowth = 4;
    private const int KeysPerWord = 8; // At most, when the filter grows: then one in twenty that are not here passes.

    private readonly List<nint> _slabs = [];
    private readonly nint[] _before = new nint[MaxHeight]; // Where the last insert was linked in: ascending keys need no search.
    private readonly byte* _head;
    private byte* _free;
    private int _freeBytes;
    private int _nextSlabBytes = FirstSlabBytes;
    private ulong _random = 0x9E3779B97F4A7C15;
    private readonly FilterPrefixLength? _prefixLength;
    private ulong[] _filter; // When it grows, readers go on with the one they have: what they may see is in it.
    private DeletedRanges? _deleted;

    /// <param name="prefixLength">What the filter knows of a key; null: there is no filter.</param>
    /// <param name="expected">As many records may come, so that the filter need not grow: that takes milliseconds.</param>
    public MemTable(FilterPrefixLength? prefixLength = null, int expected = 0)
    {
        _prefixLength = prefixLength;
        _filter = prefixLength is null ? [] : new ulong[LeastWords + (expected / KeysPerWord * 2)];
        _head = Allocate(0, MaxHeight);
        *(Header*)_head = default;
        NativeMemory.Clear(_head - (MaxHeight * sizeof(nint)), MaxHeight * (nuint)sizeof(nint));
        _before.AsSpan().Fill((nint)_head);
        Bytes = 0;
    }

    // An engine that is dropped without Dispose, as after a simulated crash, must not leak.
    ~MemTable() => FreeSlabs();

    // Bytes of all records with their headers and links.
    public long Bytes { get; private set; }

    public int Count { get; private set; }

    // It takes more than an empty one need take.
    public bool IsRoomy => _filter.Length > LeastWords;

    public static ReadOnlySpan<byte> Key(byte* node) => new(node + sizeof(Header), ((Header*)node)->KeyLength);

    public static ReadOnlySpan<byte> Value(byte* node) =>
        new(node + sizeof(Header) + ((Header*)node)->KeyLength, Math.Max(0, ((Header*)node)->ValueLength));

    public static bool IsTombstone(byte* node) => ((Header*)node)->ValueLength < 0;

    // The sequence number is greater than all before it.
    public void Add(ulong sequence, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isTombstone)
    {
        unchecked
        {
            int height = RandomHeight();
            byte* node = Allocate(key.Length + value.Length, height);
            var header = (Header*)node;
            header->Sequence = sequence;
            header->Prefix = PrefixOf(key);
            header->KeyLength = key.Length;
            header->ValueLength = isTombstone ? -1 : value.Length;
            key.CopyTo(new Span<byte>(node + sizeof(Header), key.Length));
            value.CopyTo(new Span<byte>(node + sizeof(Header) + key.Length, value.Length));

            if (_prefixLength is not null) { AddToFilter(key); } // Before anybody can see the record.
            FindBefore(key);
            for (int level = 0; level < height; level++)
            {
                nint* link = Link((byte*)_before[level], level);
                *Link(node, level) = *link;
                Published.Write(link, node);
                _before[level] = (nint)node;
            }

            Count++;
        }
    }

    // Deletes the keys that are here, each by itself, and remembers the range for the sake of older sources. So a key's versions say all
    // that is known of it here, and a range counts only where there is none.
    // Returns its steps over what was deleted before.
    public int DeleteRange(ulong sequence, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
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

    // False if no key has the prefix with this BloomFilter.Hash.
    public bool MayContain(ulong hash)
    {
        ulong[] filter = _filter;
        ulong bits = BitsOf(hash);
        return filter.Length == 0 || (filter[WordOf(hash, filter.Length)] & bits) == bits;
    }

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
        byte* next = Published.Read(Link(node, 0));
        for (int steps = 0; next != null && Key(next).SequenceEqual(key); steps++)
        {
            // A key that is written again and again has many versions: go round them.
            next = steps < 4 ? Published.Read(Link(next, 0)) : FirstNotBefore(key, 0);
        }

        return next == null || ((Header*)next)->Sequence <= sequence ? next : FirstFrom(Key(next), sequence);
    }

    public byte* First(ulong sequence)
    {
        byte* node = Published.Read(Link(_head, 0));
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

    private void AddToFilter(ReadOnlySpan<byte> key)
    {
        if (Count >= _filter.Length * KeysPerWord)
        {
            ulong[] wider = new ulong[_filter.Length * FilterGrowth];
            for (byte* node = (byte*)*Link(_head, 0); node != null; node = (byte*)*Link(node, 0)) { Set(wider, Key(node)); }
            _filter = wider;
        }

        Set(_filter, key);

        void Set(ulong[] filter, ReadOnlySpan<byte> known)
        {
            ulong hash = BloomFilter.Hash(EngineFiles.FilterPrefix(_prefixLength!, known));
            filter[WordOf(hash, filter.Length)] |= BitsOf(hash);
        }
    }

    // The first bytes of a key as a number: most comparisons end here. Shorter keys are filled with zeros.
    private static ulong PrefixOf(ReadOnlySpan<byte> key)
    {
        if (key.Length >= 8) { return BinaryPrimitives.ReadUInt64BigEndian(key); }
        ulong prefix = 0;
        for (int i = 0; i < key.Length; i++) { prefix |= (ulong)key[i] << (56 - (8 * i)); }
        return prefix;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int Compare(byte* node, ReadOnlySpan<byte> key, in Beginning beginning)
    {
        ulong own = ((Header*)node)->Prefix;
        if (own != beginning.First) { return own < beginning.First ? -1 : 1; }
        if (beginning.HasSecond && ((Header*)node)->KeyLength >= 16)
        {
            ulong second = BinaryPrimitives.ReadUInt64BigEndian(new ReadOnlySpan<byte>(node + sizeof(Header) + 8, 8)); // Keys of one kind often have the first eight in common.
            if (second != beginning.Second) { return second < beginning.Second ? -1 : 1; }
        }

        return Key(node).SequenceCompareTo(key);
    }

    // The processor gets the node below while this one is compared: half of the time that is where it goes on, and each is a miss of its cache.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void FetchBelow(byte* node, int level)
    {
        if (Sse.IsSupported && level > 0) { Sse.Prefetch0((void*)*Link(node, level - 1)); }
    }

    private static Beginning BeginningOf(ReadOnlySpan<byte> key) =>
        key.Length >= 16 ? new(PrefixOf(key), PrefixOf(key[8..]), HasSecond: true) : new(PrefixOf(key), 0, HasSecond: false);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static nint* Link(byte* node, int level) => unchecked((nint*)node - 1 - level);

    // Fills _before with the last node before the key on every level.
    private void FindBefore(ReadOnlySpan<byte> key)
    {
        Beginning beginning = BeginningOf(key);

        // Keys that come in order are near the last insert: what is right on one level is so on all above, and only those below are searched.
        byte* node = _head;
        byte* bound = null;
        int top = MaxHeight;
        byte* last = (byte*)_before[0];
        if (last == _head || Compare(last, key, beginning) < 0)
        {
            for (int level = 0; level <= NearLevels; level++)
            {
                byte* next = (byte*)*Link((byte*)_before[level], level);
                if (next != null && Compare(next, key, beginning) < 0) { continue; }
                if (level == 0) { return; }
                node = (byte*)_before[level - 1];
                bound = next;
                top = level;
                break;
            }
        }

        for (int level = top - 1; level >= 0; level--)
        {
            byte* next = (byte*)*Link(node, level);
            while (next != bound && next != null)
            {
                FetchBelow(node, level);
                if (Compare(next, key, beginning) >= 0) { break; }
                node = next;
                next = (byte*)*Link(node, level);
            }

            _before[level] = (nint)node;
            bound = next;
        }
    }

    // The first node with a greater key, or with this key and a sequence number up to the given one.
    private byte* FirstNotBefore(ReadOnlySpan<byte> key, ulong sequence)
    {
        unchecked
        {
            Beginning beginning = BeginningOf(key);
            byte* node = _head;
            byte* next = null;
            byte* bound = null; // Known to be at or behind the place: no need to compare with it again.
            for (int level = MaxHeight - 1; level >= 0; level--)
            {
                next = Published.Read(Link(node, level));
                while (next != null && next != bound)
                {
                    FetchBelow(node, level);
                    int order = Compare(next, key, beginning);
                    if (order > 0 || (order == 0 && ((Header*)next)->Sequence <= sequence)) { break; }
                    node = next;
                    next = Published.Read(Link(node, level));
                }

                bound = next;
            }

            return next;
        }
    }

    private byte* LastNodeBefore(ReadOnlySpan<byte> key, bool hasKey)
    {
        unchecked
        {
            Beginning beginning = BeginningOf(key);
            byte* node = _head;
            for (int level = MaxHeight - 1; level >= 0; level--)
            {
                byte* next = Published.Read(Link(node, level));
                while (next != null && (!hasKey || Compare(next, key, beginning) < 0))
                {
                    node = next;
                    next = Published.Read(Link(node, level));
                }
            }

            return node == _head ? null : node;
        }
    }

    private byte* Allocate(int payload, int height)
    {
        int bytes = checked((height * sizeof(nint)) + sizeof(Header) + payload + 7) & ~7;
        if (bytes > _freeBytes) { AddSlab(bytes); }
        byte* node = _free + (height * sizeof(nint));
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

    // One more level with a chance of one in four. Its own generator: the shape of the list is no one's secret or input.
    private int RandomHeight()
    {
        unchecked
        {
            _random ^= _random << 13;
            _random ^= _random >> 7;
            _random ^= _random << 17;
            ulong bits = _random >> 32;
            int height = 1;
            while (height < MaxHeight && (bits & 3) == 0)
            {
                height++;
                bits >>= 2;
            }

            return height;
        }
    }

    /// <param name="Ranges">Lower bound -> upper bound; they lie apart from each other.</param>
    /// <param name="Hull">One range that has them all: most reads are elsewhere, and ask no further.</param>
    private sealed record DeletedRanges(MemTable Ranges, KeyRanges Hull);

    // A key's first bytes as numbers: most comparisons end here.
    private readonly record struct Beginning(ulong First, ulong Second, bool HasSecond);

    private struct Header
    {
        public ulong Sequence;
        public ulong Prefix;
        public int KeyLength;
        public int ValueLength; // -1: the key was deleted.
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
