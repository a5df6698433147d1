namespace Quorate.Core;

/// <summary>
/// A range of hash slots. Each key hashes to one of 16,384 slots, and each shard of a sharded keyspace owns one range.
/// The default value, the range [0, 0], is reserved and means all keys of an unsharded keyspace.
/// </summary>
/// <param name="First">The first slot.</param>
/// <param name="Last">The last slot, inclusive.</param>
public readonly record struct SlotRange(int First, int Last)
{
    /// <summary>The number of slots, which Redis Cluster clients depend on.</summary>
    public const int Count = 16384;

    /// <summary>
    /// The lowest slot at which a shard can be split. A split at slot 1 would leave the range [0, 0], which is reserved
    /// for unsharded keyspaces.
    /// </summary>
    public const int MinSplitSlot = 2;

    /// <summary>
    /// Divides all slots into <paramref name="parts"/> nearly equal ranges, and returns the range with the index
    /// <paramref name="part"/>.
    /// </summary>
    public static SlotRange Part(int part, int parts) => new(part * Count / parts, ((part + 1) * Count / parts) - 1);

    /// <summary>True if the range includes the slot.</summary>
    public bool Contains(int slot) => slot >= First && slot <= Last;
}

/// <summary>One shard of a sharded keyspace.</summary>
/// <param name="Shard">The shard's id.</param>
/// <param name="Slots">The slots that the shard owns. A split removes the upper part of the range.</param>
public readonly record struct KeyspaceGroup(ShardId Shard, SlotRange Slots);
