namespace Quorate.StateMachines.Common;

/// <summary>
/// Age of keys that were written since the start, so that a put need not look its key up in the store: that costs more than all else about it once
/// the keys do not fit the block cache. It changes no answer, only how it is found.
/// </summary>
/// <remarks>
/// 16 bytes for a key, however long: a 64-bit tag, and how the key looks. Tag and place come from a hash with a secret key, of which 72 bits tell keys apart: among
/// 20 million keys any two are alike once in 20 million such stores. Segments of 32 KiB are split in two as they fill up (Fagin et al., "Extendible hashing", 1979), so nothing
/// stands still while it grows. It grows only as long as keys are found in it: many that are written once cost no more than <see cref="FreeSegments"/>. Within a segment a key has eight places, two lines of the processor's cache. Keys with a lease are not kept, nor what does not fit the 64 bits.
/// </remarks>
internal sealed class KeyCache(KeyCacheMemory memory)
{
    private const int Ways = 8;
    private const int Sets = 256;
    private const int SegmentBytes = Sets * Ways * 2 * sizeof(ulong);
    private const int MostDepth = 30;
    private const int FreeSegments = 64; // Places for 100,000 keys.
    private const int HitsOfSegment = 64; // By which each further one is earned.
    private const int VersionBits = 20;
    private const uint MostVersion = (1U << VersionBits) - 1;
    private const long MostRevision = (1L << (64 - VersionBits)) - 1; // Eleven years of 50,000 writes a second.
    private const long Half = (MostRevision + 1) / 2;

    private readonly byte[] _lastKey = new byte[128];
    private int _lastLength = -1;
    private UInt128 _lastHash;
    private Segment[] _directory = []; // By the first bits of the tag.
    private int _depth;                // How many of them.
    private int _next;                 // The place to be given away when none is left.
    private int _segments;
    private int _hits;                 // Since it grew last; at most as many as earn it the free segments once more.
    private long _skipped;

    /// <summary>
    /// Makes room for the revisions of a <see cref="Core.HistoryEpoch"/>, which are too large to be stored as they are.
    /// The upper half of the stored numbers then counts from <paramref name="first"/>.
    /// </summary>
    public void ContinueAt(long first)
    {
        long skipped = Math.Max(0, first - Half);
        if (skipped == _skipped) { return; }
        Clear();
        _skipped = skipped;
    }

    /// <summary>Finds a key.</summary>
    /// <param name="prefix">The key's part of a store key, without the revision.</param>
    /// <param name="createRevision">The revision that created it.</param>
    /// <param name="version">How often it was written since; 0 if it does not exist. It has no lease.</param>
    /// <returns>False if it is not known here.</returns>
    public bool TryGet(ReadOnlySpan<byte> prefix, out long createRevision, out long version)
    {
        (ulong tag, int set) = PlaceOf(prefix);
        if (_directory.Length > 0)
        {
            ReadOnlySpan<ulong> places = SegmentOf(tag).PlacesOf(set);
            for (int i = 0; i < places.Length; i += 2)
            {
                if (places[i] != tag) { continue; }
                createRevision = (long)(places[i + 1] >> VersionBits);
                if (createRevision >= Half) { createRevision += _skipped; }
                version = (long)(places[i + 1] & MostVersion);
                if (_hits < FreeSegments * HitsOfSegment) { _hits++; }
                return true;
            }
        }

        createRevision = 0;
        version = 0;
        return false;
    }

    /// <summary>Notes how a key looks after a write; version 0: it was deleted.</summary>
    public void Set(ReadOnlySpan<byte> prefix, long createRevision, long version, long lease)
    {
        (ulong tag, int set) = PlaceOf(prefix);
        long stored = createRevision < Half ? createRevision : createRevision - _skipped;
        bool fits = createRevision < Half || stored is >= Half and <= MostRevision;
        bool isKept = lease == 0 && version <= MostVersion && fits;
        ulong state = isKept ? ((ulong)stored << VersionBits) | (ulong)version : 0;
        if (_directory.Length == 0) { Begin(); }
        Segment segment = SegmentOf(tag);
        while (!segment.TrySet(set, tag, state, isKept))
        {
            if (!TrySplit(segment, tag))
            {
                _next = (_next + 1) % Ways;
                segment.Replace(set, _next, tag, state);
                return;
            }

            segment = SegmentOf(tag);
        }
    }

    /// <summary>A key is not known any more.</summary>
    public void Forget(ReadOnlySpan<byte> prefix)
    {
        if (_directory.Length > 0) { Set(prefix, 0, 0, lease: 1); }
    }

    /// <summary>Forgets all, and gives its memory back.</summary>
    public void Clear()
    {
        memory.Return((long)_segments * SegmentBytes);
        (_directory, _depth, _segments, _hits) = ([], 0, 0, 0);
    }

    private (ulong Tag, int Set) PlaceOf(ReadOnlySpan<byte> prefix)
    {
        // A write looks its key up and then sets it.
        bool isLast = prefix.Length == _lastLength && prefix.SequenceEqual(_lastKey.AsSpan(0, _lastLength));
        UInt128 hash = isLast ? _lastHash : SipHash.Compute(prefix, memory.Secret);
        if (!isLast && prefix.TryCopyTo(_lastKey)) { (_lastLength, _lastHash) = (prefix.Length, hash); }
        return (Math.Max(1, (ulong)(hash >> 64)), (int)(unchecked((ulong)hash) % Sets)); // 0 is an empty place.
    }

    private Segment SegmentOf(ulong tag) => _directory[_depth == 0 ? 0 : tag >> (64 - _depth)];

    private void Begin()
    {
        memory.Take(SegmentBytes);
        _directory = [new Segment(0)];
        _segments = 1;
    }

    // Only a segment that is well filled: in others some sets are full by chance.
    private bool TrySplit(Segment full, ulong tag)
    {
        int quarters = _hits >= HitsOfSegment ? 2 : 3; // At three quarters, one key in twenty has no place.
        if (full.Count < Sets * Ways * quarters / 4) { return false; }
        int price = _segments >= FreeSegments ? HitsOfSegment : 0;
        if (full.Depth == MostDepth || _hits < price || !memory.TryTake(SegmentBytes)) { return false; }
        _hits -= price;
        _segments++;
        if (full.Depth == _depth)
        {
            var wider = new Segment[_directory.Length * 2];
            for (int i = 0; i < wider.Length; i++) { wider[i] = _directory[i / 2]; }
            _directory = wider;
            _depth++;
        }

        Segment upper = full.Split();
        int span = 1 << (_depth - upper.Depth);
        int first = (int)(tag >> (64 - _depth)) & ~((2 * span) - 1);
        _directory.AsSpan(first + span, span).Fill(upper);
        return true;
    }

    // All keys whose tags begin with the same bits, as many as its depth.
    private sealed class Segment(int depth)
    {
        private readonly ulong[] _words = new ulong[Sets * Ways * 2]; // For each place the tag, and how the key looks.

        public int Depth { get; private set; } = depth;

        public int Count { get; private set; }

        public Span<ulong> PlacesOf(int set) => _words.AsSpan(set * Ways * 2, Ways * 2);

        // False if the key is new and has no place.
        public bool TrySet(int set, ulong tag, ulong state, bool isKept)
        {
            Span<ulong> places = PlacesOf(set);
            int free = -1;
            for (int i = 0; i < places.Length; i += 2)
            {
                if (places[i] == tag)
                {
                    if (!isKept) { Count--; }
                    (places[i], places[i + 1]) = (isKept ? tag : 0, state);
                    return true;
                }

                if (places[i] == 0) { free = i; }
            }

            if (!isKept) { return true; }
            if (free < 0) { return false; }
            (places[free], places[free + 1]) = (tag, state);
            Count++;
            return true;
        }

        public void Replace(int set, int way, ulong tag, ulong state)
        {
            Span<ulong> places = PlacesOf(set);
            (places[way * 2], places[(way * 2) + 1]) = (tag, state);
        }

        // Those whose next bit is set go to a new segment.
        public Segment Split()
        {
            ulong bit = 1UL << (63 - Depth);
            Depth++;
            var upper = new Segment(Depth);
            for (int i = 0; i < _words.Length; i += 2)
            {
                if ((_words[i] & bit) == 0) { continue; }
                (upper._words[i], upper._words[i + 1]) = (_words[i], _words[i + 1]);
                _words[i] = 0;
                upper.Count++;
                Count--;
            }

            return upper;
        }
    }
}
