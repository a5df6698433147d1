using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// A cache of verified blocks in native memory, shared by all engines and threads of a node. It uses CLOCK eviction
/// with a usage count (Chances) per block. Each hit increments the count, up to three, and each pass of the clock hand
/// decrements it or, at 0, evicts the block. A block starts at 0 if a scan has read it and at 1 after a point read, so
/// scans mostly evict the blocks of other scans. Eviction skips the blocks of engines with
/// <see cref="EngineKeys.HasCacheReserve"/> while those blocks fill at most an eighth of the budget.
/// </summary>
/// <remarks>
/// Generalized CLOCK (Smith, "Sequentiality and prefetching in database systems", 1978) approximates LRU, but a hit
/// changes only one counter. An evicted block stays in memory until its last reader releases it, and does not count
/// toward the budget meanwhile.
/// </remarks>
public sealed class BlockCache
{
    private const int ShardCount = 16; // Partitions with their own locks. They are unrelated to Raft shards.
    private const int MaxLentDivisor = 4; // Record caches may borrow at most a quarter of the capacity.
    private const int MinKeptDivisor = 4; // ShrinkBy leaves at least a quarter of the capacity that is not lent.

    // Blocks of engines with HasCacheReserve are protected while they fill at most an eighth of the budget.
    private const int ReserveDivisor = 8;
    private const ulong ReserveFlag = 1UL << 63; // Set in the file ids of engines that use the reserve.
    private const int MaxUsageCount = 3;
    private const int ScorePerMiss = 16; // A hit subtracts 1, so the score grows if more than 1 in 17 lookups miss.
    private const int HighMissScore = 8 * ScorePerMiss;
    private const int MaxMissScore = 8 * HighMissScore;

    private readonly Shard[] _shards = new Shard[ShardCount];
    private readonly object _gate = new();
    private ulong _lastFileId;
    private readonly long _capacity;
    private long _lentBytes; // Bytes of the capacity that record caches have borrowed.
    private long _shrunkBytes; // Bytes of the capacity that ShrinkBy has released.
    private int _missScore; // Only a hint: it is not synchronized, so updates may be lost or late.

    /// <summary>Creates an empty cache.</summary>
    /// <param name="bytes">The capacity in bytes; 0 disables caching.</param>
    public BlockCache(long bytes)
    {
        Invariant.Holds(bytes >= 0, $"a cache of {bytes} bytes");
        _capacity = bytes;
        for (int i = 0; i < ShardCount; i++) { _shards[i] = new Shard(bytes / ShardCount); }
    }

    /// <summary>The total size of the cached blocks.</summary>
    public long Bytes
    {
        get
        {
            long sum = 0;
            foreach (Shard shard in _shards) { sum += shard.Bytes; }
            return sum;
        }
    }

    /// <summary>
    /// The number of cache hits. Like <see cref="Misses"/>, it excludes the reads of background jobs.
    /// </summary>
    public long Hits
    {
        get
        {
            long sum = 0;
            foreach (Shard shard in _shards) { sum += shard.Hits; }
            return sum;
        }
    }

    /// <summary>The number of cache misses.</summary>
    public long Misses
    {
        get
        {
            long sum = 0;
            foreach (Shard shard in _shards) { sum += shard.Misses; }
            return sum;
        }
    }

    /// <summary>True while the recent miss rate is high enough to make prefetching from disk worthwhile.</summary>
    public bool HasHighMissRate => _missScore >= HighMissScore;

    private long ShardBudget =>
        Math.Max(_capacity - _lentBytes - _shrunkBytes, (_capacity - _lentBytes) / MinKeptDivisor) / ShardCount;

    /// <summary>
    /// Shrinks the cache by this many bytes below its capacity, but to no less than a quarter of the capacity that row
    /// caches have not borrowed. Each call replaces the previous amount. Thread-safe.
    /// </summary>
    public void ShrinkBy(long bytes)
    {
        using (LockScope.Enter(_gate))
        {
            _shrunkBytes = bytes;
            foreach (Shard shard in _shards) { shard.Resize(ShardBudget); }
        }
    }

    // Changes the part of the budget that a RecordCache (the row cache) borrows. Returns false if too much would be
    // lent.
    internal bool TryLend(long oldBytes, long newBytes)
    {
        using (LockScope.Enter(_gate))
        {
            if (newBytes > oldBytes && _lentBytes - oldBytes + newBytes > _capacity / MaxLentDivisor) { return false; }
            _lentBytes += newBytes - oldBytes;
            foreach (Shard shard in _shards) { shard.Budget = ShardBudget; }
            return true;
        }
    }

    // Returns a cache id for one open file, because file numbers are not unique across engines.
    internal ulong NewFileId(bool hasReserve)
    {
        using (LockScope.Enter(_gate)) { return ++_lastFileId | (hasReserve ? ReserveFlag : 0); }
    }

    // Returns the block with a reference for the caller, or null. A background job's lookup counts as neither a hit nor
    // a miss, and does not increase the block's usage count.
    internal Block? Find(ulong file, long offset, bool isForJob = false)
    {
        var key = new BlockKey(file, offset);
        Block? found = ShardOf(key).Find(key, isForJob);
        if (isForJob) { return found; }
        int score = _missScore;
        if (found is null) { _missScore = Math.Min(score + ScorePerMiss, MaxMissScore); }
        else if (score > 0) { _missScore = score - 1; }
        return found;
    }

    // Does not count as a hit or a miss, and does not delay the block's eviction.
    internal bool Contains(ulong file, long offset)
    {
        var key = new BlockKey(file, offset);
        return ShardOf(key).Contains(key);
    }

    // The pool that provides the memory for reading this block.
    internal BlockPool PoolFor(ulong file, long offset) => ShardOf(new BlockKey(file, offset)).Pool;

    // The cache takes its own reference. A low-priority block, such as a block from a scan, starts with a usage count
    // of 0.
    internal void Add(ulong file, long offset, Block block, bool isLowPriority, int overhead = 0)
    {
        var key = new BlockKey(file, offset);
        ShardOf(key).Add(key, block, isLowPriority ? 0 : 1, block.Capacity + overhead);
    }

    // Drops the blocks of a file that is never read again. It takes the lock once per block, so readers wait only
    // briefly.
    internal void DropFile(ulong file)
    {
        foreach (Shard shard in _shards)
        {
            while (shard.RemoveAnyBlockOf(file) is { } block) { block.Release(); }
        }
    }

    private Shard ShardOf(BlockKey key) => _shards[key.Hash >> 60];

    private readonly record struct BlockKey(ulong File, long Offset)
    {
        public bool HasReserve => File >= ReserveFlag;

        public ulong Hash => unchecked(((File * 0x9E3779B97F4A7C15) ^ (ulong)Offset) * 0xD1B54A32D192ED03);
    }

    private sealed class KeyComparer : IEqualityComparer<BlockKey>
    {
        public bool Equals(BlockKey x, BlockKey y) => x.File == y.File && x.Offset == y.Offset;

        public int GetHashCode(BlockKey obj) => unchecked((int)(obj.Hash >> 20));
    }

    private sealed class Shard(long budget)
    {
        private const int NoSlot = -1;

        private readonly Dictionary<BlockKey, int> _slotByKey = new(new KeyComparer());
        private readonly Dictionary<ulong, int> _newestSlotByFile = []; // By file: the head of the list of its slots.
        private readonly List<Slot> _slots = [];
        private readonly Stack<int> _freeSlots = [];
        private readonly object _gate = new();
        private int _hand;
        private long _reservedBytes; // The part of Bytes that belongs to engines with a reserve.

        // After the budget is lowered, the next Add evicts the excess.
        public long Budget { get; set; } = budget;

        public BlockPool Pool { get; } = new();

        public long Bytes { get; private set; }

        public long Hits { get; private set; }

        public long Misses { get; private set; }

        public void Resize(long bytes)
        {
            using (LockScope.Enter(_gate))
            {
                Budget = bytes;
                while (Bytes > bytes) { EvictOne(); }
            }
        }

        public bool Contains(BlockKey key)
        {
            using (LockScope.Enter(_gate)) { return _slotByKey.ContainsKey(key); }
        }

        public Block? Find(BlockKey key, bool isForJob)
        {
            using (LockScope.Enter(_gate))
            {
                if (!_slotByKey.TryGetValue(key, out int index))
                {
                    if (!isForJob) { Misses++; }
                    return null;
                }

                ref Slot slot = ref CollectionsMarshal.AsSpan(_slots)[index];
                if (!isForJob)
                {
                    Hits++;
                    slot.UsageCount = Math.Min(slot.UsageCount + 1, MaxUsageCount);
                }

                slot.Block!.Acquire();
                return slot.Block;
            }
        }

        public void Add(BlockKey key, Block block, int chances, int bytes)
        {
            long budget = Budget; // Read once: another thread may lower it, and eviction must terminate.
            if (bytes > budget) { return; }
            using (LockScope.Enter(_gate))
            {
                if (_slotByKey.ContainsKey(key)) { return; } // Two readers missed the same block concurrently.
                while (Bytes + bytes > budget) { EvictOne(); }
                Bytes += bytes;
                if (key.HasReserve) { _reservedBytes += bytes; }
                block.Acquire();
                int older = _newestSlotByFile.GetValueOrDefault(key.File, NoSlot);
                var slot = new Slot { Key = key, Block = block, UsageCount = chances, Older = older, Newer = NoSlot };
                slot.Bytes = bytes;
                if (_freeSlots.TryPop(out int index)) { _slots[index] = slot; }
                else
                {
                    index = _slots.Count;
                    _slots.Add(slot);
                }

                _slotByKey.Add(key, index);
                _newestSlotByFile[key.File] = index;
                if (older != NoSlot) { CollectionsMarshal.AsSpan(_slots)[older].Newer = index; }
            }
        }

        // Removes a block of the file, if there is one. The caller gets the cache's reference.
        public Block? RemoveAnyBlockOf(ulong file)
        {
            using (LockScope.Enter(_gate))
            {
                return _newestSlotByFile.TryGetValue(file, out int index) ? RemoveSlot(index) : null;
            }
        }

        private void EvictOne()
        {
            Span<Slot> slots = CollectionsMarshal.AsSpan(_slots);
            bool protectReserved = _reservedBytes <= Budget / ReserveDivisor && _reservedBytes < Bytes;
            while (true)
            {
                _hand = _hand + 1 < slots.Length ? _hand + 1 : 0;
                ref Slot slot = ref slots[_hand];
                if (slot.Block is null) { continue; }
                if (slot.UsageCount > 0)
                {
                    slot.UsageCount--;
                    continue;
                }

                if (slot.Key.HasReserve && protectReserved) { continue; }
                RemoveSlot(_hand).Release();
                return;
            }
        }

        private Block RemoveSlot(int index)
        {
            Span<Slot> slots = CollectionsMarshal.AsSpan(_slots);
            Slot slot = slots[index];
            if (slot.Older != NoSlot) { slots[slot.Older].Newer = slot.Newer; }
            if (slot.Newer != NoSlot) { slots[slot.Newer].Older = slot.Older; }
            else if (slot.Older != NoSlot) { _newestSlotByFile[slot.Key.File] = slot.Older; }
            else { _newestSlotByFile.Remove(slot.Key.File); }

            Block block = slot.Block!;
            Bytes -= slot.Bytes;
            if (slot.Key.HasReserve) { _reservedBytes -= slot.Bytes; }
            Invariant.Holds(_reservedBytes >= 0 && _reservedBytes <= Bytes, $"{_reservedBytes} of {Bytes} bytes");
            _slotByKey.Remove(slot.Key);
            _freeSlots.Push(index);
            slots[index] = default;
            return block;
        }
    }

    private struct Slot
    {
        public BlockKey Key;
        public Block? Block;
        public int Bytes;
        public int UsageCount;
        public int Older; // The slot's neighbors among the partition's slots of the same file.
        public int Newer;
    }
}
