namespace Quorate.Storage.Engine;

/// <summary>
/// A write-through cache that maps keys to their newest nodes in a memtable. It is direct-mapped: a key's hash selects
/// a single slot. One thread writes, and any thread reads without a lock.
/// </summary>
/// <remarks>
/// Every write replaces the node in its key's slot, so a slot never holds an outdated version. Nothing has to be
/// invalidated, and the slots are freed with their memtable.
/// </remarks>
internal sealed unsafe class RecentNodes
{
    private readonly nint* _slots;

    /// <param name="table">Provides the memory.</param>
    /// <param name="slots">A power of two.</param>
    public RecentNodes(MemTable table, int slots)
    {
        Slots = slots;
        _slots = (nint*)table.Allocate(slots * sizeof(nint));
        new Span<nint>(_slots, slots).Clear();
    }

    public int Slots { get; }

    /// <summary>
    /// Returns the newest version of a key, or null if that version is not cached or has a higher sequence number than
    /// the given one.
    /// </summary>
    public static byte* Find(nint* slot, ReadOnlySpan<byte> key, ulong sequence)
    {
        byte* node = VolatileAccess.Read(slot);
        return node != null && MemTable.Sequence(node) <= sequence && MemTable.Key(node).SequenceEqual(key)
            ? node
            : null;
    }

    /// <summary>Returns the slot of a key. The writer publishes the key's newest node there.</summary>
    public nint* SlotOf(ReadOnlySpan<byte> key) => unchecked(_slots + ((int)BloomFilter.Hash(key) & (Slots - 1)));
}
