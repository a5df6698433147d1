using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// This node's replica of a volume, a shard that stores object data as files (chunks) outside its log.
/// </summary>
/// <param name="Id">
/// The replica's ID. If a volume is assigned to the node again, its replica has a new ID and an empty directory.
/// </param>
/// <param name="Directory">
/// The directory of the replica's files. The node creates and deletes the directory together with the replica.
/// </param>
public sealed record VolumeReplica(ReplicaId Id, string Directory);

/// <summary>The size of a volume's content.</summary>
/// <param name="ContentBytes">See <see cref="IVolumeMachine.ContentBytes"/>.</param>
/// <param name="Chunks">See <see cref="IVolumeMachine.ChunkCount"/>.</param>
public sealed record VolumeSize(long ContentBytes, long Chunks)
{
    /// <summary>The size of a new volume.</summary>
    public static VolumeSize Empty { get; } = new(0, 0);
}

/// <summary>How urgently garbage must be freed, so that no write is refused for lack of space.</summary>
public enum SpaceLevel
{
    /// <summary>Freeing garbage is not urgent.</summary>
    Plenty,

    /// <summary>Garbage that no reader needs is freed early.</summary>
    Low,

    /// <summary>Writes will soon be refused. Garbage is freed immediately, even if that slows down writers.</summary>
    Scarce,
}

/// <summary>A member's disk, as the member has last reported it.</summary>
/// <param name="TotalBytes">The disk's size; 0 if the size is unknown.</param>
/// <param name="FreeBytes">The disk's free space. Valid only if the size is known.</param>
/// <param name="RefusesWrites">True if the disk is nearly full, stalled or overloaded.</param>
public readonly record struct MemberDisk(long TotalBytes, long FreeBytes, bool RefusesWrites)
{
    /// <summary>How urgently garbage must be freed on this disk.</summary>
    public SpaceLevel Level =>
        FreeBytes < 3 * ReservedBytes ? SpaceLevel.Scarce
        : FreeBytes < Math.Min(TotalBytes / 2, Math.Max(8 * ReservedBytes, TotalBytes / 20)) ? SpaceLevel.Low
        : SpaceLevel.Plenty;

    // The default reserve: a server refuses writes while its free space is below this size.
    private long ReservedBytes => Math.Min(256L * 1024 * 1024, TotalBytes / 10);
}

/// <summary>
/// What a node knows about volumes, the shards that store object data as files outside the log. All calls are fast and
/// thread-safe. See Volumes.md.
/// </summary>
public interface INodeVolumes
{
    /// <summary>The data directory. A server refuses writes to this directory while the disk is nearly full.</summary>
    IFileSystem Files { get; }

    /// <summary>The rate at which this node may copy files for moves and repairs.</summary>
    long MoveBytesPerSecond { get; }

    /// <summary>
    /// The rate at which this node verifies files in the background; 0 if background verification (scrubbing) is
    /// disabled.
    /// </summary>
    long ScrubBytesPerSecond { get; }

    /// <summary>The pause between two scrub passes.</summary>
    TimeSpan ScrubPause { get; }

    /// <summary>True while this node's disk is nearly full.</summary>
    bool IsDiskFull { get; }

    /// <summary>
    /// True if the shard's keyspace was at or above its quota at the last check, which is at most a second old.
    /// </summary>
    bool IsOverQuota(ShardId shard);

    /// <summary>
    /// Returns this node's replica of a volume, even if the replica is a learner or has no state yet; null if there is
    /// no replica.
    /// </summary>
    VolumeReplica? ReplicaOf(ShardId volume);

    /// <summary>
    /// The volume's entry in the placement map; null if there is no such volume. Any replica in
    /// <see cref="ShardPlacements.Desired"/> may have files, including a replica that is being removed.
    /// </summary>
    ShardPlacements? PlacementsOf(ShardId volume);

    /// <summary>
    /// Returns the volume's size according to this node's replica. Without a local replica, the size comes from another
    /// member's report, which may be a few seconds old.
    /// </summary>
    VolumeSize SizeOf(ShardId volume);

    /// <summary>A member's disk; the default value until the member has reported its disk.</summary>
    MemberDisk DiskOf(NodeId member);

    /// <summary>A member's zone; empty if the member has no zone.</summary>
    string ZoneOf(NodeId member);

    /// <summary>
    /// Returns the <see cref="ChunkGate"/> of a shard that holds an object index. Returns null unless this node has a
    /// standby replica (a non-voting replica in another region) of that shard.
    /// </summary>
    ChunkGate? ChunkGateOf(ShardId index) => null;

    /// <summary>Registers the function that measures how far the files of standby replicas lag.</summary>
    /// <param name="lagOf">
    /// Returns a volume's lag in seconds, or null until the volume's first copy is complete. The function must be
    /// thread-safe.
    /// </param>
    void SetStandbyLagProvider(Func<ShardId, double?> lagOf)
    {
    }

    /// <summary>
    /// Prevents the removal of a volume's replicas while they may have files that the volume's replicated state does
    /// not list.
    /// </summary>
    /// <param name="hasUnrecordedFiles">
    /// Returns true if a volume may have such files. The function must be thread-safe.
    /// </param>
    void KeepReplicasWhile(Func<ShardId, bool> hasUnrecordedFiles)
    {
    }
}
