using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Verified blocks in native memory, up to a budget of bytes; shared by all engines of a node and by all threads. A clock's hand
/// goes round them and evicts who has no chance left: each use gives one, up to three, each passing of the hand takes one.
/// What a scan reads comes in without a chance and what a point read asks for with one, so that a scan drives out other scans first.
/// Blocks of engines with <see cref="EngineKeys.HasCacheReserve"/> are not evicted while they fill an eighth or less.
/// </summary>
/// <remarks>
/// Generalized CLOCK (Smith, "Sequentiality and prefetching in database systems", 1978): nearly LRU, but a hit changes one number.
/// A block that is evicted while somebody reads it stays until it is let go; it does not count as part of the budget then.
/// </remarks>
public sealed class BlockCache
{
    private const int ShardCount = 16; // So that readers seldom wait for each other.
    private const int MostLentPart = 4;
    private const int KeptPart = 4;
    private const int ReservedPart = 8;
    private const ulong ReservedFile = 1UL << 63;
    private const int MostChances = 3;
    private const int ThirstPerMiss = 16; // As much as that many hits still it: from one miss in 17 on it grows.
    private const int Thirsty = 8 * ThirstPerMiss;
    private const int MostThirst = 8 * Thirsty;

    private readonly Shard[] _shards = new Shard[ShardCount];
    private readonly object _gate = new();
    private ulong _files;
    private readonly long _bytes;
    private long _lent;
    private long _yielded;
    private int _thirst; // A hint: threads may lose each other's steps, or see them late.

    /// <summary>Creates an empty cache.</summary>
    /// <param name="bytes">Most bytes of blocks it keeps; 0 keeps none.</param>
    public BlockCache(long bytes)
    {
        Invariant.Holds(bytes >= 0, $"a cache of {bytes} bytes");
        _bytes = bytes;
        for (int i = 0; i < ShardCount; i++) { _shards[i] = new Shard(bytes / ShardCount); }
    }

    /// <summary>Bytes of all blocks in it.</summary>
    public long Bytes
    {
        get
        {
            long sum = 0;
            foreach (Shard shard in _shards) { sum += shard.Bytes; }
            return sum;
        }
    }

    /// <summary>Blocks found in it since it was created; like <see cref="Misses"/> without what merges ask for.</summary>
    public long Hits
    {
        get
        {
            long sum = 0;
            foreach (Shard shard in _shards) { sum += shard.Hits; }
            return sum;
        }
    }

    /// <summary>Blocks asked for but not found since it was created.</summary>
    public long Misses
    {
        get
        {
            long sum = 0;
            foreach (Shard shard in _shards) { sum += shard.Misses; }
            return sum;
        }
    }

    /// <summary>True while more than a few of the blocks asked for are missing: then it pays to let the disk begin early with what will be read.</summary>
    public bool IsThirsty => _thirst >= Thirsty;

    private long ShardBudget => Math.Max(_bytes - _lent - _yielded, (_bytes - _lent) / KeptPart) / ShardCount;

    /// <summary>Leaves so many bytes of its budget unused from now on, but keeps a quarter. Any thread.</summary>
    public void Yield(long bytes)
    {
        using (Exclusive.Enter(_gate))
        {
            _yielded = bytes;
            foreach (Shard shard in _shards) { shard.Resize(ShardBudget); }
        }
    }

    // Gives a part of the budget to something else, or takes it back. False if that were too much.
    internal bool TryLend(long before, long now)
    {
        using (Exclusive.Enter(_gate))
        {
            if (now > before && _lent - before + now > _bytes / MostLentPart) { return false; }
            _lent += now - before;
            foreach (Shard shard in _shards) { shard.Budget = ShardBudget; }
            return true;
        }
    }

    // A number for one opened file; file numbers alone are not unique among engines.
    internal ulong NewFile(bool hasReserve)
    {
        using (Exclusive.Enter(_gate)) { return ++_files | (hasReserve ? ReservedFile : 0); }
    }

    // A block with a reference for the caller, or null. What is only passed by counts neither as found nor as missed, nor as used.
    internal Block? Find(ulong file, long offset, bool isPassed = false)
    {
        var key = new BlockKey(file, offset);
        Block? found = ShardOf(key).Find(key, isPassed);
        if (isPassed) { return found; }
        int thirst = _thirst;
        if (found is null) { _thirst = Math.Min(thirst + ThirstPerMiss, MostThirst); }
        else if (thirst > 0) { _thirst = thirst - 1; }
        return found;
    }

    // Does not count as a use.
    internal bool Contains(ulong file, long offset)
    {
        var key = new BlockKey(file, offset);
        return ShardOf(key).Contains(key);
    }

    // Memory for a block that is to be read.
    internal BlockPool PoolFor(ulong file, long offset) => ShardOf(new BlockKey(file, offset)).Pool;

    // Keeps a block, with a reference of its own.
    internal void Add(ulong file, long offset, Block block, bool isScanned, int overhead = 0)
    {
        var key = new BlockKey(file, offset);
        ShardOf(key).Add(key, block, isScanned ? 0 : 1, block.Capacity + overhead);
    }

    // Drops the blocks of a file that is never read again. Each takes the lock again, so readers wait for one at most.
    internal void DropFile(ulong file)
    {
        foreach (Shard shard in _shards)
        {
            while (shard.TakeBlockOf(file) is { } block) { block.Release(); }
        }
    }

    private Shard ShardOf(BlockKey key) => _shards[key.Mixed >> 60];

    private readonly record struct BlockKey(ulong File, long Offset)
    {
        public bool HasReserve => File >= ReservedFile;

        public ulong Mixed => unchecked(((File * 0x9E3779B97F4A7C15) ^ (ulong)Offset) * 0xD1B54A32D192ED03);
    }

    private sealed class KeyComparer : IEqualityComparer<BlockKey>
    {
        public bool Equals(BlockKey x, BlockKey y) => x.File == y.File && x.Offset == y.Offset;

        public int GetHashCode(BlockKey obj) => unchecked((int)(obj.Mixed >> 20));
    }

    private sealed class Shard(long budget)
    {
        private const int NoSlot = -1;

        private readonly Dictionary<BlockKey, int> _slotOf = new(new KeyComparer());
        private readonly Dictionary<ulong, int> _newestOf = []; // By file: where the list of its slots begins.
        private readonly List<Slot> _slots = [];
        private readonly Stack<int> _empty = [];
        private readonly object _gate = new();
        private int _hand;
        private long _reservedBytes;

        // Too many blocks go when the next one comes.
        public long Budget { get; set; } = budget;

        public BlockPool Pool { get; } = new();

        public long Bytes { get; private set; }

        public long Hits { get; private set; }

        public long Misses { get; private set; }

        public void Resize(long bytes)
        {
            using (Exclusive.Enter(_gate))
            {
                Budget = bytes;
                while (Bytes > bytes) { EvictOne(); }
            }
        }

        public bool Contains(BlockKey key)
        {
            using (Exclusive.Enter(_gate)) { return _slotOf.ContainsKey(key); }
        }

        public Block? Find(BlockKey key, bool isPassed)
        {
            using (Exclusive.Enter(_gate))
            {
                if (!_slotOf.TryGetValue(key, out int at))
                {
                    if (!isPassed) { Misses++; }
                    return null;
                }

                ref Slot slot = ref CollectionsMarshal.AsSpan(_slots)[at];
                if (!isPassed)
                {
                    Hits++;
                    slot.Chances = Math.Min(slot.Chances + 1, MostChances);
                }

                slot.Block!.Acquire();
                return slot.Block;
            }
        }

        public void Add(BlockKey key, Block block, int chances, int bytes)
        {
            long budget = Budget; // Another thread may lower it meanwhile: then there would be nothing left to evict, and no end.
            if (bytes > budget) { return; }
            using (Exclusive.Enter(_gate))
            {
                if (_slotOf.ContainsKey(key)) { return; } // Two readers missed it at once.
                while (Bytes + bytes > budget) { EvictOne(); }
                Bytes += bytes;
                if (key.HasReserve) { _reservedBytes += bytes; }
                block.Acquire();
                int older = _newestOf.GetValueOrDefault(key.File, NoSlot);
                var slot = new Slot { Key = key, Block = block, Chances = chances, Older = older, Newer = NoSlot };
                slot.Bytes = bytes;
                if (_empty.TryPop(out int at)) { _slots[at] = slot; }
                else
                {
                    at = _slots.Count;
                    _slots.Add(slot);
                }

                _slotOf.Add(key, at);
                _newestOf[key.File] = at;
                if (older != NoSlot) { CollectionsMarshal.AsSpan(_slots)[older].Newer = at; }
            }
        }

        // Removes a block of the file, if there is one. The caller gets the cache's reference.
        public Block? TakeBlockOf(ulong file)
        {
            using (Exclusive.Enter(_gate)) { return _newestOf.TryGetValue(file, out int at) ? Take(at) : null; }
        }

        private void EvictOne()
        {
            Span<Slot> slots = CollectionsMarshal.AsSpan(_slots);
            bool sparesReserve = _reservedBytes <= Budget / ReservedPart && _reservedBytes < Bytes;
            while (true)
            {
                _hand = _hand + 1 < slots.Length ? _hand + 1 : 0;
                ref Slot slot = ref slots[_hand];
                if (slot.Block is null) { continue; }
                if (slot.Chances > 0)
                {
                    slot.Chances--;
                    continue;
                }

                if (slot.Key.HasReserve && sparesReserve) { continue; }
                Take(_hand).Release();
                return;
            }
        }

        private Block Take(int at)
        {
            Span<Slot> slots = CollectionsMarshal.AsSpan(_slots);
            Slot slot = slots[at];
            if (slot.Older != NoSlot) { slots[slot.Older].Newer = slot.Newer; }
            if (slot.Newer != NoSlot) { slots[slot.Newer].Older = slot.Older; }
            else if (slot.Older != NoSlot) { _newestOf[slot.Key.File] = slot.Older; }
            else { _newestOf.Remove(slot.Key.File); }

            Block block = slot.Block!;
            Bytes -= slot.Bytes;
            if (slot.Key.HasReserve) { _reservedBytes -= slot.Bytes; }
            _slotOf.Remove(slot.Key);
            _empty.Push(at);
            slots[at] = default;
            return block;
        }
    }

    private struct Slot
    {
        public BlockKey Key;
        public Block? Block;
        public int Bytes;
        public int Chances;
        public int Older; // Its neighbors among the partition's slots of the same file.
        public int Newer;
    }
}
