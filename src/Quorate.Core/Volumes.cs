using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>A Reed-Solomon code. The default value means replication.</summary>
/// <param name="Data">The number of fragments needed to reconstruct a chunk, which is a piece of a large value.</param>
/// <param name="Parity">The number of parity fragments, which is also the number of members that may be lost.</param>
public readonly record struct ErasureScheme(int Data, int Parity)
{
    /// <summary>The maximum of <see cref="Fragments"/>.</summary>
    public const int MaxFragments = 16;

    /// <summary>
    /// True if volumes can use the code. Parity fragments must be a minority of all fragments, and the total must not
    /// exceed <see cref="MaxFragments"/>.
    /// </summary>
    public bool IsValid => Parity >= 1 && Parity < Data && Data <= MaxFragments - Parity;

    /// <summary>True if chunks are replicated whole.</summary>
    public bool IsNone => Data == 0;

    /// <summary>The total number of data and parity fragments. Each fragment is stored on a different member.</summary>
    public int Fragments => Data + Parity;

    /// <inheritdoc/>
    public override string ToString() => $"{Data}+{Parity}";
}

/// <summary>
/// A volume: a shard that stores chunks of large values, such as S3 objects, instead of keys. The chunks are files that
/// do not pass through the Raft log. The replicated state contains only a list of the chunks.
/// </summary>
/// <param name="Shard">The shard.</param>
/// <param name="Machine">The id of the volume's state machine type.</param>
/// <param name="Voters">The volume's initial voters.</param>
/// <param name="Erasure">The erasure code of the volume's chunks, which never changes.</param>
public sealed record KeyspaceVolume(
    ShardId Shard, int Machine, ImmutableArray<ReplicaLocation> Voters, ErasureScheme Erasure)
{
    internal ShardRole Role =>
        Erasure.IsNone
            ? ShardRole.Volume
            : ShardRole.Volume with { Replicas = ReplicaCountRule.Fixed, Erasure = Erasure };
}

/// <summary>
/// The state machine of a <see cref="KeyspaceVolume"/>. It is accessed only on its replica's event loop.
/// </summary>
public interface IVolumeMachine : IStateMachine
{
    /// <summary>The size of the volume's content without redundancy, which counts toward the quota.</summary>
    long ContentBytes { get; }

    /// <summary>The number of chunks in the volume.</summary>
    long ChunkCount { get; }

    /// <summary>The total size of the chunk files on one complete replica.</summary>
    long ReplicaBytes { get; }

    /// <summary>
    /// True if a replica that was demoted to learner can be removed, because the voters no longer need its files.
    /// </summary>
    /// <param name="leaving">The replica. The applied state includes its demotion.</param>
    /// <param name="voters">The voters.</param>
    /// <param name="isReachable">Returns true for a replica that the leader can reach.</param>
    bool CanRemoveReplica(ReplicaId leaving, ImmutableArray<ReplicaId> voters, Func<ReplicaId, bool> isReachable);
}
