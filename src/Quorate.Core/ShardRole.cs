namespace Quorate.Core;

/// <summary>What decides the number of a shard's replicas.</summary>
public enum ReplicaCountRule : byte
{
    /// <summary>The replication factor of its keyspace.</summary>
    Keyspace,

    /// <summary>
    /// Every member has a replica, because the shard has metadata, such as users, that a member needs to serve the
    /// keyspace.
    /// </summary>
    AllMembers,

    /// <summary>
    /// The keyspace's replication factor if it has one, and otherwise the size of the cluster, up to 3. See
    /// <see cref="PlacementTable.VolumeReplicas"/>.
    /// </summary>
    Elastic,

    /// <summary>The number is fixed when the shard is created.</summary>
    Fixed,
}

/// <summary>
/// What a shard stores for its keyspace: all keys, a range of hash slots, only metadata, a full copy that accepts
/// writes on its own (a site), or large values as files (a volume). <see cref="Keyspace.RoleOf"/> derives it; it is
/// never stored.
/// </summary>
/// <param name="DisplayName">
/// The word for such a shard in messages to operators; null if the name of the keyspace identifies it.
/// </param>
/// <param name="Replicas">What decides the number of its replicas.</param>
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
    /// True if it is its keyspace's only data shard, so one log orders all records and one backup file holds them.
    /// </summary>
    public bool IsOnlyDataShard { get; init; }

    /// <summary>True if it has the keys of a range of hash slots, which a split can divide.</summary>
    public bool HasSlots { get; init; }

    /// <summary>True if other shards have the same data. It serves without them, and they can rebuild it.</summary>
    public bool IsRedundant { get; init; }

    /// <summary>
    /// True if its replicas store data files that do not pass through its log. Its size is that of the files' content.
    /// </summary>
    public bool StoresFiles { get; init; }

    /// <summary>
    /// True if a restore loads it from a dump (a logical backup). Otherwise it starts empty, or as a part of a split.
    /// </summary>
    public bool IsRestoredFromDump { get; init; }

    /// <summary>True while the split that creates it is pending. Its data is still in another shard.</summary>
    public bool IsPendingSplit { get; init; }

    /// <summary>True while it catches up with the other shards that have the same data.</summary>
    public bool IsCatchingUp { get; init; }

    /// <summary>The region in which its replicas must stay; null or empty if they may be anywhere.</summary>
    public string? Region { get; init; }

    /// <summary>The erasure code of its files. Default: none, so each replica has all files.</summary>
    public ErasureScheme Erasure { get; init; }
}
