using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// This node's replica of a volume, a shard that stores object data as files (chunks) outside its log.
/// </summary>
/// <param name="Id">The replica's id. A volume that returns to the node has a new id and an empty directory.</param>
/// <param name="Directory">The directory of its files. The node creates and deletes it with the replica.</param>
public sealed record VolumeReplica(ReplicaId Id, string Directory);

/// <summary>How full a volume is.</summary>
/// <param name="ContentBytes">See <see cref="IVolumeMachine.ContentBytes"/>.</param>
/// <param name="Chunks">See <see cref="IVolumeMachine.ChunkCount"/>.</param>
public sealed record VolumeSize(long ContentBytes, long Chunks)
{
    /// <summary>The size of a new volume.</summary>
    public static VolumeSize Empty { get; } = new(0, 0);
}

/// <summary>How urgently garbage must be freed, so that no write is refused because of it.</summary>
public enum SpaceLevel
{
    /// <summary>Garbage may wait.</summary>
    Plenty,

    /// <summary>Garbage that no reader needs is freed early.</summary>
    Low,

    /// <summary>Writes will soon be refused. Garbage is freed at once, even at the expense of writers.</summary>
    Scarce,
}

/// <summary>A member's disk, as the member has last reported it.</summary>
/// <param name="TotalBytes">Its size; 0 if that is unknown.</param>
/// <param name="FreeBytes">Its free space, if its size is known.</param>
/// <param name="RefusesWrites">True if it is nearly full, stalled or overloaded.</param>
public readonly record struct MemberDisk(long TotalBytes, long FreeBytes, bool RefusesWrites)
{
    /// <summary>How urgently garbage must be freed there.</summary>
    public SpaceLevel Level =>
        FreeBytes < 3 * ReservedBytes ? SpaceLevel.Scarce
        : FreeBytes < Math.Min(TotalBytes / 2, Math.Max(8 * ReservedBytes, TotalBytes / 20)) ? SpaceLevel.Low
        : SpaceLevel.Plenty;

    // Below this, a server refuses writes.
    private long ReservedBytes => Math.Min(256L * 1024 * 1024, TotalBytes / 10);
}

/// <summary>
/// What a node knows about volumes, the shards that store object data as files outside the log. All calls are fast and
/// thread-safe. See Volumes.md.
/// </summary>
public interface INodeVolumes
{
    /// <summary>The data directory. A server refuses writes to it while the disk is nearly full.</summary>
    IFileSystem Files { get; }

    /// <summary>The rate at which this node may copy files for moves and repairs.</summary>
    long MoveBytesPerSecond { get; }

    /// <summary>The rate at which this node verifies files in the background; 0 if it does not.</summary>
    long ScrubBytesPerSecond { get; }

    /// <summary>The pause between two passes of that verification.</summary>
    TimeSpan ScrubPause { get; }

    /// <summary>True while this node's disk is nearly full.</summary>
    bool IsDiskFull { get; }

    /// <summary>True if the keyspace that has the shard had reached its quota within the last second.</summary>
    bool IsOverQuota(ShardId shard);

    /// <summary>This node's replica, also while it is a learner or has no state; null if there is none.</summary>
    VolumeReplica? ReplicaOf(ShardId volume);

    /// <summary>
    /// The volume's entry in the placement map; null if there is no such volume. Any replica in
    /// <see cref="ShardPlacements.Desired"/> may have files, also one that is leaving.
    /// </summary>
    ShardPlacements? PlacementsOf(ShardId volume);

    /// <summary>The size in this node's replica, or else in a report that is a few seconds old.</summary>
    VolumeSize SizeOf(ShardId volume);

    /// <summary>A member's disk; the default value until the member has reported it.</summary>
    MemberDisk DiskOf(NodeId member);

    /// <summary>A member's zone; empty if it has none.</summary>
    string ZoneOf(NodeId member);

    /// <summary>
    /// The <see cref="ChunkGate"/> of a shard that holds an object index. Null unless this node has a standby replica
    /// of that shard, which is a non-voting replica in another region.
    /// </summary>
    ChunkGate? ChunkGateOf(ShardId index) => null;

    /// <summary>Registers the function that measures how far the files of standby replicas lag.</summary>
    /// <param name="lagOf">
    /// Returns a volume's lag in seconds, or null until it has been copied once. It is called on any thread.
    /// </param>
    void SetStandbyLagProvider(Func<ShardId, double?> lagOf)
    {
    }

    /// <summary>
    /// Prevents the removal of a volume's replicas while they may have files that its replicated state does not list.
    /// </summary>
    /// <param name="hasUnrecordedFiles">Returns true for such a volume. It is called on any thread.</param>
    void KeepReplicasWhile(Func<ShardId, bool> hasUnrecordedFiles)
    {
    }
}
