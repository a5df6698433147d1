namespace Quorate.Core;

/// <summary>The rule that determines the number of a shard's replicas.</summary>
public enum ReplicaCountRule : byte
{
    /// <summary>The shard uses the replication factor of its keyspace.</summary>
    Keyspace,

    /// <summary>
    /// Every member has a replica, because the shard stores metadata, such as users, that a member needs to serve the
    /// keyspace.
    /// </summary>
    AllMembers,

    /// <summary>
    /// The shard uses the keyspace's replication factor if there is one. Otherwise it has one replica per member, up to
    /// 3. See <see cref="PlacementTable.VolumeReplicas"/>.
    /// </summary>
    Elastic,

    /// <summary>The number is fixed when the shard is created.</summary>
    Fixed,
}

/// <summary>
/// Describes what a shard stores for its keyspace: all keys, a range of hash slots, only metadata, a full copy that
/// accepts writes independently (a site), or large values as files (a volume). <see cref="Keyspace.RoleOf"/> derives
/// the role, which is never stored.
/// </summary>
/// <param name="DisplayName">
/// The term for such a shard in messages to operators, or null if the name of the keyspace identifies the shard.
/// </param>
/// <param name="Replicas">The rule that determines the number of the shard's replicas.</param>
public readonly record struct ShardRole(string? DisplayName, ReplicaCountRule Replicas)
{
    internal static readonly ShardRole Whole =
        new(null, ReplicaCountRule.Keyspace) { IsOnlyDataShard = true, IsRestoredFromDump = true };
    internal static readonly ShardRole Slots =
        new("shard", ReplicaCountRule.Keyspace) { HasSlots = true, IsRestoredFromDump = true };
    internal static readonly ShardRole Metadata = new(null, ReplicaCountRule.AllMembers) { IsRestoredFromDump = true };
    internal static readonly ShardRole Site =
        new("site", ReplicaCountRule.Keyspace) { IsRedundant = true, IsRestoredFromDump = true };
    internal static readonly ShardRole Volume = new("volume", ReplicaCountRule.Elastic) { StoresFiles = true };

    /// <summary>
    /// True if the shard is its keyspace's only data shard, so that one log orders all records and one backup file
    /// contains all records.
    /// </summary>
    public bool IsOnlyDataShard { get; init; }

    /// <summary>True if the shard stores the keys of a range of hash slots, which a split can divide.</summary>
    public bool HasSlots { get; init; }

    /// <summary>
    /// True if other shards store the same data. This shard can serve requests without those shards, and can be rebuilt
    /// from them.
    /// </summary>
    public bool IsRedundant { get; init; }

    /// <summary>
    /// True if the shard's replicas store data files that do not pass through its log. The size of such a shard is the
    /// size of the files' contents.
    /// </summary>
    public bool StoresFiles { get; init; }

    /// <summary>
    /// True if a restore loads the shard from a dump (a logical backup). Otherwise the shard starts empty, or receives
    /// its data from a split.
    /// </summary>
    public bool IsRestoredFromDump { get; init; }

    /// <summary>
    /// True while the split that creates the shard is pending. The data is still in the parent shard.
    /// </summary>
    public bool IsPendingSplit { get; init; }

    /// <summary>True while the shard catches up with the other shards that store the same data.</summary>
    public bool IsCatchingUp { get; init; }

    /// <summary>
    /// The region in which the shard's replicas must stay. Null or empty if they may be in any region.
    /// </summary>
    public string? Region { get; init; }

    /// <summary>The erasure code of the shard's files. Default: none, so each replica stores all files.</summary>
    public ErasureScheme Erasure { get; init; }
}
