namespace Quorate.Core;

/// <summary>What decides the number of a shard's replicas.</summary>
public enum ReplicaRule : byte
{
    /// <summary>The replication factor of its keyspace.</summary>
    Keyspace,

    /// <summary>
    /// Every member has a replica, because it needs the shard to serve the keyspace, for example for users.
    /// </summary>
    AllMembers,

    /// <summary>
    /// The number follows the keyspace or the cluster. See <see cref="PlacementTable.VolumeReplicas"/>.
    /// </summary>
    Elastic,

    /// <summary>The number is fixed when the shard is created.</summary>
    Fixed,
}

/// <summary>What a shard does in its keyspace. <see cref="Keyspace.RoleOf"/> derives it; it is never stored.</summary>
/// <param name="Noun">What an operator calls such a shard; null if the name of the keyspace identifies it.</param>
/// <param name="Replicas">What decides the number of its replicas.</param>
public readonly record struct ShardRole(string? Noun, ReplicaRule Replicas)
{
    internal static readonly ShardRole Whole = new(null, ReplicaRule.Keyspace) { IsWhole = true, TakesDump = true };
    internal static readonly ShardRole Slots = new("shard", ReplicaRule.Keyspace) { HasSlots = true, TakesDump = true };
    internal static readonly ShardRole Metadata = new(null, ReplicaRule.AllMembers) { TakesDump = true };
    internal static readonly ShardRole Site =
        new("site", ReplicaRule.Keyspace) { IsRedundant = true, TakesDump = true };
    internal static readonly ShardRole Volume = new("volume", ReplicaRule.Elastic) { KeepsFiles = true };

    /// <summary>True if it has all records of its keyspace, so one log orders them and one dump holds them.</summary>
    public bool IsWhole { get; init; }

    /// <summary>True if it has the keys of a range of slots, which a split can divide.</summary>
    public bool HasSlots { get; init; }

    /// <summary>True if other shards have the same data. It serves without them, and they can rebuild it.</summary>
    public bool IsRedundant { get; init; }

    /// <summary>True if its replicas keep files that its log cannot restore. Its size is their content.</summary>
    public bool KeepsFiles { get; init; }

    /// <summary>True if a restore fills it from a dump. Otherwise it starts empty, or as a part of a split.</summary>
    public bool TakesDump { get; init; }

    /// <summary>True while a split is about to create it. Its data is still in another shard.</summary>
    public bool IsPlanned { get; init; }

    /// <summary>True while it catches up with the other shards that have the same data.</summary>
    public bool IsFilling { get; init; }

    /// <summary>The region in which its replicas must stay; null or empty if they may be anywhere.</summary>
    public string? Region { get; init; }

    /// <summary>The erasure code of its files. Default: none, so each replica has all files.</summary>
    public ErasureScheme Erasure { get; init; }
}
