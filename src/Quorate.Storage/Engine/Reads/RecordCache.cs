using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// A row cache of small records, indexed by whole key. A hit takes a tenth of the time of a lookup through memtables
/// and tables. Readers fill it on any thread. The engine's writer thread invalidates the keys that it writes, and
/// adjusts the cache's size to the miss rate.
/// </summary>
/// <remarks>
/// Each key hashes to a stripe, which stores the sequence number of the last write to any key of that stripe. A cached
/// record is valid only if it was read at or after that write, and only for views (read snapshots) that include that
/// write. A view therefore always gets the value that belongs to its snapshot, and the writer needs no lock. Records
/// are appended to a ring buffer, where they overwrite the oldest records, so nothing is allocated or moved.
/// </remarks>
internal sealed class RecordCache
{
    public const long MinBytes = 1024 * 1024;

    private const int PartitionCount = 16; // Reduces lock contention.
    private const int LineBytes = 64; // A CPU cache line.
    private const int Ways = 8;       // Slots per bucket, which fill one cache line.

    // Ring buffer bytes per slot. There are about twice as many slots as records, so a slot still exists after its
    // record has been overwritten. A lookup that finds such a slot is a miss that a larger ring would have avoided.
    private const int BytesPerSlot = 64;
    private const int BytesPerStripe = 256; // Ring bytes per stripe. The stripes should stay in the CPU cache.
    private const int PrefixBytes = 4; // The leading bytes of a key, which identify the type of row.

    private readonly Partition[] _partitions = new Partition[PartitionCount];
    private readonly ulong[] _lastWriteByStripe; // For each stripe, the sequence number of the last write.

    // The sequence number of the last range deletion, indexed by a hash of the key's leading bytes.
    private readonly ulong[] _lastRangeDeleteByPrefix = new ulong[256];
    private ulong _minSequence; // The cache ignores views and records with a lower sequence number.

    /// <param name="bytes">
    /// The capacity for records, a power of two. Slots and stripes need about one sixth of this size in addition.
    /// </param>
    /// <param name="sequence">The sequence number of the engine's last write.</param>
    public RecordCache(long bytes, ulong sequence)
    {
        Bytes = bytes;
        _minSequence = sequence;
        _lastWriteByStripe = new ulong[bytes / BytesPerStripe];
        for (int i = 0; i < PartitionCount; i++) { _partitions[i] = new Partition((int)(bytes / PartitionCount)); }
    }

    /// <summary>The capacity for records.</summary>
    public long Bytes { get; }

    /// <summary>Returns the counters and resets them.</summary>
    /// <returns>The lookups, the misses that twice the memory would have avoided, and the records added.</returns>
    public (int Lookups, int Avoidable, int Added) GetAndResetCounts()
    {
        (int lookups, int avoidableMisses, int added) = (0, 0, 0);
        foreach (Partition partition in _partitions)
        {
            partition.GetAndResetCounts(ref lookups, ref avoidableMisses, ref added);
        }

        return (lookups, avoidableMisses, added);
    }

    /// <summary>Invalidates a key that the engine is about to write.</summary>
    /// <param name="hash">See <see cref="HashOf"/>.</param>
    /// <param name="sequence">The write's sequence number, which no view has seen yet.</param>
    public void Invalidate(ulong hash, ulong sequence) => _lastWriteByStripe[StripeOf(hash)] = sequence;

    /// <summary>
    /// Invalidates a deleted range. If the range's bounds share their first four bytes, only the keys whose leading
    /// bytes have the same hash as those bytes are invalidated. Otherwise all keys are invalidated.
    /// </summary>
    public void InvalidateRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper, ulong sequence)
    {
        if (lower.Length >= PrefixBytes && upper.StartsWith(lower[..PrefixBytes])) { _lastRangeDeleteByPrefix[PrefixIndexOf(lower)] = sequence; }
        else { _minSequence = sequence; }
    }

    /// <summary>Finds a record.</summary>
    /// <param name="hash">See <see cref="HashOf"/>.</param>
    /// <param name="sequence">The view's sequence number.</param>
    /// <param name="key">The key.</param>
    /// <param name="copies">The buffer into which the value is copied.</param>
    /// <param name="value">The value.</param>
    public bool TryGet(
        ulong hash, ulong sequence, ReadOnlySpan<byte> key, ValueCopyBuffer copies, out ReadOnlySpan<byte> value)
    {
        Partition partition = _partitions[hash >> 60];
        using (LockScope.Enter(partition))
        {
            // The stripe is read under the lock. A reader that added a newer version of the record had already seen the
            // write of that version, so the lock makes that write's stripe update visible to this thread too.
            ulong lastWrite = LastWrite(hash, key);
            if (partition.TryFind(hash, key, lastWrite, out ulong readSequence, out ReadOnlySpan<byte> found)
                && lastWrite <= readSequence && lastWrite <= sequence)
            {
                value = copies.Add(found);
                return true;
            }
        }

        value = default;
        return false;
    }

    /// <summary>
    /// Adds a record that a view has read, unless it is too large or was overwritten since the view's snapshot.
    /// </summary>
    public void Add(ulong hash, ulong sequence, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Partition partition = _partitions[hash >> 60];
        if (key.Length + value.Length > partition.MaxRecordBytes) { return; }
        using (LockScope.Enter(partition))
        {
            if (LastWrite(hash, key) <= sequence) { partition.Add(hash, key, value, sequence); }
        }
    }

    /// <summary>Prefetches a key's stripe and bucket into the CPU cache.</summary>
    public void PrefetchBucket(ulong hash)
    {
        Prefetch(ref _lastWriteByStripe[StripeOf(hash)]);
        Span<ulong> slots = _partitions[hash >> 60].BucketOf(hash);
        Prefetch(ref slots[0]);
        Prefetch(ref slots[^1]); // The array is not aligned to cache lines, so a bucket may span two lines.
    }

    /// <summary>
    /// Prefetches the record that the bucket points to. It takes no lock, because a race only wastes the prefetch.
    /// </summary>
    public void PrefetchRecord(ulong hash)
    {
        ReadOnlySpan<byte> record = _partitions[hash >> 60].RecordOf(hash);
        if (record.IsEmpty) { return; }
        for (int offset = 0; offset <= 2 * LineBytes && offset < record.Length; offset += LineBytes)
        {
            Prefetch(ref MemoryMarshal.GetReference(record[offset..]));
        }
    }

    /// <summary>The hash that selects a key's partition, bucket and stripe.</summary>
    public static ulong HashOf(ReadOnlySpan<byte> key) => BloomFilter.Hash(key);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static unsafe void Prefetch<T>(ref T location)
    {
        if (Sse.IsSupported) { Sse.Prefetch0(Unsafe.AsPointer(ref location)); }
    }

    // Returns the key's index in _lastRangeDeleteByPrefix. A key that is shorter than PrefixBytes cannot lie in a range
    // that is recorded there, so any index is safe for it.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int PrefixIndexOf(ReadOnlySpan<byte> key) =>
        key.Length < PrefixBytes ? 0 : key[0] ^ key[PrefixBytes - 1];

    // An upper bound on the sequence number of the key's last write.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong LastWrite(ulong hash, ReadOnlySpan<byte> key) => Math.Max(Math.Max(_lastWriteByStripe[StripeOf(hash)], _lastRangeDeleteByPrefix[PrefixIndexOf(key)]), _minSequence);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int StripeOf(ulong hash) => (int)(hash & (ulong)(_lastWriteByStripe.Length - 1));

    // Record layout: RecordHeader | key | value, aligned to 8 bytes.
    // Slot layout: tag (24 bits) | the record's logical position in units of 8 bytes. A logical position counts all
    // bytes that were ever appended, and does not wrap around with the ring.
    private sealed class Partition(int bytes)
    {
        private const int TagShift = 40;
        private const ulong PositionMask = (1UL << TagShift) - 1;
        private const int SectorsPerRing = 16;

        private readonly byte[] _ring = ByteArrays.AllocateUninitialized(bytes); // Unwritten pages take no memory.
        private readonly ulong[] _slots = new ulong[bytes / BytesPerSlot];

        // For each sector (1/16 of the ring) of the last four passes around the ring: an upper bound on the
        // ReadSequence of the sector's records.
        private readonly ulong[] _maxReadSequences = new ulong[4 * SectorsPerRing];

        // The logical position of the next record. It starts above 0, because a slot value of 0 means an empty slot.
        private long _end = 8;
        private int _lookups;
        private int _avoidableMisses;
        private int _added;

        public int MaxRecordBytes { get; } = Math.Min(2048, bytes / 4);

        public void GetAndResetCounts(ref int lookups, ref int avoidableMisses, ref int added)
        {
            using (LockScope.Enter(this))
            {
                lookups += _lookups;
                avoidableMisses += _avoidableMisses;
                added += _added;
                (_lookups, _avoidableMisses, _added) = (0, 0, 0);
            }
        }

        public bool TryFind(
            ulong hash, ReadOnlySpan<byte> key, ulong lastWrite, out ulong readSequence, out ReadOnlySpan<byte> value)
        {
            _lookups++;
            ulong tag = TagOf(hash);
            foreach (ulong slot in BucketOf(hash))
            {
                if (slot >> TagShift != tag || slot == 0) { continue; }
                if (!IsStillInRing(slot))
                {
                    // A larger ring would not have helped if the key was written after the record was read.
                    if (lastWrite <= MaxReadSequenceAt((long)((slot & PositionMask) << 3))) { _avoidableMisses++; }
                    break;
                }

                ReadOnlySpan<byte> record = _ring.AsSpan(OffsetOf(slot));
                RecordHeader header = MemoryMarshal.Read<RecordHeader>(record);
                if (header.KeyLength != key.Length || !record.Slice(RecordHeader.Bytes, header.KeyLength).SequenceEqual(key)) { continue; }
                readSequence = header.ReadSequence;
                value = record.Slice(RecordHeader.Bytes + header.KeyLength, header.ValueLength);
                return true;
            }

            readSequence = 0;
            value = default;
            return false;
        }

        public ReadOnlySpan<byte> RecordOf(ulong hash)
        {
            ulong tag = TagOf(hash);
            foreach (ulong slot in BucketOf(hash))
            {
                if (slot >> TagShift == tag) { return _ring.AsSpan(OffsetOf(slot)); }
            }

            return default;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public Span<ulong> BucketOf(ulong hash) => _slots.AsSpan((int)(hash & (ulong)((_slots.Length / Ways) - 1)) * Ways, Ways);

        public void Add(ulong hash, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong readSequence)
        {
            if ((ulong)_end >> 3 > PositionMask) // The position field overflows after 8 TiB of appended records.
            {
                Array.Clear(_slots);
                _end = 8;
            }

            int length = (RecordHeader.Bytes + key.Length + value.Length + 7) & ~7;
            int offset = (int)(_end % _ring.Length);
            if (offset + length > _ring.Length)
            {
                _end += _ring.Length - offset; // A record never wraps around.
                offset = 0;
            }

            Span<byte> record = _ring.AsSpan(offset, length);
            MemoryMarshal.Write(record, new RecordHeader { ReadSequence = readSequence, KeyLength = key.Length, ValueLength = value.Length });
            key.CopyTo(record[RecordHeader.Bytes..]);
            value.CopyTo(record[(RecordHeader.Bytes + key.Length)..]);

            // Reuse the key's slot, or else the slot of the bucket's oldest record.
            ulong tag = TagOf(hash);
            Span<ulong> slots = BucketOf(hash);
            int victim = 0;
            for (int i = 0; i < slots.Length; i++)
            {
                if (slots[i] >> TagShift == tag)
                {
                    victim = i;
                    break;
                }

                if ((slots[i] & PositionMask) < (slots[victim] & PositionMask)) { victim = i; }
            }

            slots[victim] = (tag << TagShift) | ((ulong)_end >> 3);
            ref ulong maxReadSequence = ref MaxReadSequenceAt(_end);
            maxReadSequence = Math.Max(maxReadSequence, readSequence);
            _end += length;
            _added++;
        }

        private static ulong TagOf(ulong hash) => (hash >> 36) & 0xFFFFFF;

        private ref ulong MaxReadSequenceAt(long position) =>
            ref _maxReadSequences[position / (_ring.Length / SectorsPerRing) % _maxReadSequences.Length];

        private bool IsStillInRing(ulong slot) => (long)((slot & PositionMask) << 3) + _ring.Length >= _end;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private int OffsetOf(ulong slot) => (int)((long)((slot & PositionMask) << 3) & (_ring.Length - 1));
    }

    private struct RecordHeader
    {
        public const int Bytes = 16;

        public ulong ReadSequence;
        public int KeyLength;
        public int ValueLength;
    }
}

/// <summary>
/// A reusable buffer for the values that a reader has copied. The copies are valid until the reader is released.
/// </summary>
internal sealed class ValueCopyBuffer
{
    private const int ChunkBytes = 16 * 1024;

    private byte[] _chunk = [];
    private int _used;

    public ReadOnlySpan<byte> Add(ReadOnlySpan<byte> value)
    {
        if (_used + value.Length > _chunk.Length)
        {
            _chunk = new byte[Math.Max(ChunkBytes, value.Length)]; // Spans keep the previous chunk alive.
            _used = 0;
        }

        Span<byte> copy = _chunk.AsSpan(_used, value.Length);
        value.CopyTo(copy);
        _used += value.Length;
        return copy;
    }

    public void Clear() => _used = 0;
}
