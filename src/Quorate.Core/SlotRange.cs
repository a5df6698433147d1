namespace Quorate.Core;

/// <summary>Keys by their hash: each lies in one of 16,384 slots, and a group of a spread keyspace has those from one to another. The default is slot 0 alone, where all keys of others lie.</summary>
/// <param name="First">The first slot.</param>
/// <param name="Last">The last slot.</param>
public readonly record struct SlotRange(int First, int Last)
{
    /// <summary>How many slots there are: Redis' clients count on it.</summary>
    public const int Count = 16384;

    /// <summary>The lowest slot at which a shard can be split, because slot 0 alone means an unsharded one.</summary>
    public const int LowestSplit = 2;

    /// <summary>One of so many parts of about the same size.</summary>
    public static SlotRange Part(int part, int parts) => new(part * Count / parts, ((part + 1) * Count / parts) - 1);

    /// <summary>True if it has a slot.</summary>
    public bool Contains(int slot) => slot >= First && slot <= Last;
}

/// <summary>A group of a keyspace that is spread over several.</summary>
/// <param name="Shard">Its shard.</param>
/// <param name="Slots">The keys that it has. A split takes the last of them away.</param>
public readonly record struct KeyspaceGroup(ShardId Shard, SlotRange Slots);
