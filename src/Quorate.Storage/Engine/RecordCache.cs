using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Small records that views have looked up, found by the whole key: a look here takes a tenth of the time of one through memtables and tables. Readers fill it, on any thread;
/// the owner tells what he changes, and sizes it by what it has earned.
/// </summary>
/// <remarks>
/// A record is used as long as its key, or one that shares its mark, was not written since it was read, and only by views that have seen that write. So a view never gets what is
/// newer or older than itself, and the owner needs no lock. Records stand one behind the other in a ring that is overwritten: no garbage, and nothing to be moved.
/// </remarks>
internal sealed class RecordCache
{
    public const long LeastBytes = 1024 * 1024;

    private const int PartCount = 16; // So that readers seldom wait for each other.
    private const int LineBytes = 64; // Of the processor's cache.
    private const int Ways = 8;       // Places of a key: one line.
    private const int BytesOfPlace = 64; // Twice as many places as records fit, so that those that were overwritten are still known for a while.
    private const int BytesOfMark = 256; // Few enough to stay in the processor's cache.
    private const int StartBytes = 4; // Of a key, which tell rows of one kind from others.

    private readonly Part[] _parts = new Part[PartCount];
    private readonly ulong[] _written; // By place of the key: the sequence number of the last write there.
    private readonly ulong[] _deleted = new ulong[256]; // By the start of the keys: that of the last deleted range.
    private ulong _since; // Older views do not use the cache.

    /// <param name="bytes">Of records; places and marks take a sixth more. A power of two.</param>
    /// <param name="sequence">The owner's last write.</param>
    public RecordCache(long bytes, ulong sequence)
    {
        Bytes = bytes;
        _since = sequence;
        _written = new ulong[bytes / BytesOfMark];
        for (int i = 0; i < PartCount; i++) { _parts[i] = new Part((int)(bytes / PartCount)); }
    }

    /// <summary>Bytes that records may take.</summary>
    public long Bytes { get; }

    /// <summary>What was asked for since the last call.</summary>
    /// <returns>The lookups, the misses that twice the memory would have avoided, and the records added.</returns>
    public (int Looks, int Regrets, int Added) TakeCounts()
    {
        (int looks, int regrets, int added) = (0, 0, 0);
        foreach (Part part in _parts) { part.TakeCounts(ref looks, ref regrets, ref added); }
        return (looks, regrets, added);
    }

    /// <summary>The owner writes a key.</summary>
    /// <param name="hash">See <see cref="HashOf"/>.</param>
    /// <param name="sequence">The write's, which no view has seen yet.</param>
    public void Written(ulong hash, ulong sequence) => _written[MarkOf(hash)] = sequence;

    /// <summary>The owner deletes a range: of keys that start like those in it, what was read before is forgotten.</summary>
    public void WrittenRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, ulong sequence)
    {
        if (lower.Length >= StartBytes && upper.StartsWith(lower[..StartBytes])) { _deleted[StartOf(lower)] = sequence; }
        else { _since = sequence; }
    }

    /// <summary>Finds a record.</summary>
    /// <param name="hash">See <see cref="HashOf"/>.</param>
    /// <param name="sequence">The view's.</param>
    /// <param name="key">The key.</param>
    /// <param name="copies">Takes the value.</param>
    /// <param name="value">The value.</param>
    public bool TryGet(ulong hash, ulong sequence, ReadOnlySpan<byte> key, Copies copies, out ReadOnlySpan<byte> value)
    {
        Part part = _parts[hash >> 60];
        using (Exclusive.Enter(part))
        {
            // Only now: who has put a newer record there had seen its write, and so is it seen here.
            ulong written = LastWrite(hash, key);
            if (part.TryFind(hash, key, written, out ulong readAt, out ReadOnlySpan<byte> found)
                && written <= readAt && written <= sequence)
            {
                value = copies.Add(found);
                return true;
            }
        }

        value = default;
        return false;
    }

    /// <summary>Keeps what a view has found elsewhere, if it is small and nothing newer.</summary>
    public void Add(ulong hash, ulong sequence, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Part part = _parts[hash >> 60];
        if (key.Length + value.Length > part.MostRecordBytes) { return; }
        using (Exclusive.Enter(part))
        {
            if (LastWrite(hash, key) <= sequence) { part.Add(hash, key, value, sequence); }
        }
    }

    /// <summary>Lets the processor fetch where a key's record is said to be.</summary>
    public void PrefetchPlaces(ulong hash)
    {
        Prefetch(ref _written[MarkOf(hash)]);
        Span<ulong> places = _parts[hash >> 60].PlacesOf(hash);
        Prefetch(ref places[0]);
        Prefetch(ref places[^1]); // An array is not aligned to cache lines.
    }

    /// <summary>Lets it fetch the record, once that is there. Without the lock: what has changed meanwhile is only fetched in vain.</summary>
    public void PrefetchRecord(ulong hash)
    {
        ReadOnlySpan<byte> record = _parts[hash >> 60].RecordOf(hash);
        if (record.IsEmpty) { return; }
        for (int at = 0; at <= 2 * LineBytes && at < record.Length; at += LineBytes)
        {
            Prefetch(ref MemoryMarshal.GetReference(record[at..]));
        }
    }

    /// <summary>A key's hash, by which it is found.</summary>
    public static ulong HashOf(ReadOnlySpan<byte> key) => BloomFilter.Hash(key);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static unsafe void Prefetch<T>(ref T at)
    {
        if (Sse.IsSupported) { Sse.Prefetch0(Unsafe.AsPointer(ref at)); }
    }

    // Shorter keys are in no range that is noted by its start.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int StartOf(ReadOnlySpan<byte> key) => key.Length < StartBytes ? 0 : key[0] ^ key[StartBytes - 1];

    // Of the key, or of others that share its marks.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong LastWrite(ulong hash, ReadOnlySpan<byte> key) => Math.Max(Math.Max(_written[MarkOf(hash)], _deleted[StartOf(key)]), _since);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int MarkOf(ulong hash) => (int)(hash & (ulong)(_written.Length - 1));

    // Record: Head | key | value, from a multiple of eight on. Place: tag, 24 bits | where the record began, in eights since the beginning.
    private sealed class Part(int bytes)
    {
        private const int TagShift = 40;
        private const ulong AtMask = (1UL << TagShift) - 1;
        private const int SectorsPerLap = 16;

        private readonly byte[] _ring = ByteArrays.AllocateUninitialized(bytes); // Unwritten pages take no memory.
        private readonly ulong[] _places = new ulong[bytes / BytesOfPlace];
        private readonly ulong[] _lastReads = new ulong[4 * SectorsPerLap]; // By sector: no record there is newer.
        private long _end = 8; // Where the next record begins; 0 is an empty place.
        private int _looks;
        private int _regrets;
        private int _added;

        public int MostRecordBytes { get; } = Math.Min(2048, bytes / 4);

        public void TakeCounts(ref int looks, ref int regrets, ref int added)
        {
            using (Exclusive.Enter(this))
            {
                looks += _looks;
                regrets += _regrets;
                added += _added;
                (_looks, _regrets, _added) = (0, 0, 0);
            }
        }

        public bool TryFind(
            ulong hash, ReadOnlySpan<byte> key, ulong written, out ulong readAt, out ReadOnlySpan<byte> value)
        {
            _looks++;
            ulong tag = TagOf(hash);
            foreach (ulong place in PlacesOf(hash))
            {
                if (place >> TagShift != tag || place == 0) { continue; }
                if (!IsThere(place))
                {
                    // A larger ring would not have helped if the key was written after the record was read.
                    if (written <= LastReadIn((long)((place & AtMask) << 3))) { _regrets++; }
                    break;
                }

                ReadOnlySpan<byte> record = _ring.AsSpan(OffsetOf(place));
                Head head = MemoryMarshal.Read<Head>(record);
                if (head.KeyLength != key.Length || !record.Slice(Head.Bytes, head.KeyLength).SequenceEqual(key)) { continue; }
                readAt = head.ReadAt;
                value = record.Slice(Head.Bytes + head.KeyLength, head.ValueLength);
                return true;
            }

            readAt = 0;
            value = default;
            return false;
        }

        public ReadOnlySpan<byte> RecordOf(ulong hash)
        {
            ulong tag = TagOf(hash);
            foreach (ulong place in PlacesOf(hash))
            {
                if (place >> TagShift == tag) { return _ring.AsSpan(OffsetOf(place)); }
            }

            return default;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public Span<ulong> PlacesOf(ulong hash) => _places.AsSpan((int)(hash & (ulong)((_places.Length / Ways) - 1)) * Ways, Ways);

        public void Add(ulong hash, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong readAt)
        {
            if ((ulong)_end >> 3 > AtMask) // After terabytes.
            {
                Array.Clear(_places);
                _end = 8;
            }

            int length = (Head.Bytes + key.Length + value.Length + 7) & ~7;
            int offset = (int)(_end % _ring.Length);
            if (offset + length > _ring.Length)
            {
                _end += _ring.Length - offset; // A record stands in one piece.
                offset = 0;
            }

            Span<byte> record = _ring.AsSpan(offset, length);
            MemoryMarshal.Write(record, new Head { ReadAt = readAt, KeyLength = key.Length, ValueLength = value.Length });
            key.CopyTo(record[Head.Bytes..]);
            value.CopyTo(record[(Head.Bytes + key.Length)..]);

            // In the place that the key had, else of the oldest.
            ulong tag = TagOf(hash);
            Span<ulong> places = PlacesOf(hash);
            int at = 0;
            for (int i = 0; i < places.Length; i++)
            {
                if (places[i] >> TagShift == tag)
                {
                    at = i;
                    break;
                }

                if ((places[i] & AtMask) < (places[at] & AtMask)) { at = i; }
            }

            places[at] = (tag << TagShift) | ((ulong)_end >> 3);
            ref ulong lastRead = ref LastReadIn(_end);
            lastRead = Math.Max(lastRead, readAt);
            _end += length;
            _added++;
        }

        private static ulong TagOf(ulong hash) => (hash >> 36) & 0xFFFFFF;

        private ref ulong LastReadIn(long position) =>
            ref _lastReads[position / (_ring.Length / SectorsPerLap) % _lastReads.Length];

        private bool IsThere(ulong place) => (long)((place & AtMask) << 3) + _ring.Length >= _end;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private int OffsetOf(ulong place) => (int)((long)((place & AtMask) << 3) & (_ring.Length - 1));
    }

    private struct Head
    {
        public const int Bytes = 16;

        public ulong ReadAt;
        public int KeyLength;
        public int ValueLength;
    }
}

/// <summary>Values that a reader has copied, until it is released. Used again and again.</summary>
internal sealed class Copies
{
    private const int ChunkBytes = 16 * 1024;

    private byte[] _chunk = [];
    private int _used;

    public ReadOnlySpan<byte> Add(ReadOnlySpan<byte> value)
    {
        if (_used + value.Length > _chunk.Length)
        {
            _chunk = new byte[Math.Max(ChunkBytes, value.Length)]; // Whoever looks at values in the last one keeps it.
            _used = 0;
        }

        Span<byte> copy = _chunk.AsSpan(_used, value.Length);
        value.CopyTo(copy);
        _used += value.Length;
        return copy;
    }

    public void Clear() => _used = 0;
}
