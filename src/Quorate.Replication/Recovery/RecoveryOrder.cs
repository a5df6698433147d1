using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The instructions to one surviving member in a forced recovery from quorum loss. In a takeover, only standby members
/// (non-voters for disaster recovery) survive. An order may be lost, duplicated or delayed.
/// </summary>
/// <param name="Member">The survivor.</param>
public sealed record RecoveryOrder(NodeId Member)
{
    /// <summary>The members to record as permanently lost.</summary>
    internal ImmutableArray<NodeId> DeclareLost { get; init; } = [];

    /// <summary>
    /// True if this standby member must seal its replicas for a takeover, which drops their unapplied log entries.
    /// </summary>
    internal bool MustSeal { get; init; }

    /// <summary>
    /// The <see cref="RegionReport.QuiescentStateHash"/> that the planner saw. If the standby region distributes
    /// shards among its members, the member seals only if its state still matches this value, and
    /// never if the value is 0.
    /// </summary>
    internal ulong QuiescentStateHash { get; init; }

    /// <summary>
    /// The surviving members. Before this member seals its replicas, it asks the survivors which steps of cross-shard
    /// transactions they have applied. Empty unless the standby region distributes shards among its members.
    /// </summary>
    internal ImmutableArray<NodeId> Survivors { get; init; } = [];

    /// <summary>
    /// The child shards of splits that this standby member must create from its replicas of their parents.
    /// </summary>
    internal ImmutableArray<ShardId> Rebuild { get; init; } = [];

    /// <summary>
    /// The shards whose replicas must stop waiting for lost peers to confirm their earlier votes and log entries.
    /// </summary>
    internal ImmutableArray<ShardId> WaiveVoteFloors { get; init; } = [];

    /// <summary>
    /// The forced elections to start, for the shards whose most up-to-date replica is on this member.
    /// </summary>
    internal ImmutableArray<ForcedElection> Elections { get; init; } = [];

    /// <summary>The changes of the placement map to propose.</summary>
    internal ImmutableArray<PlacementChange.Reinstate> Reinstate { get; init; } = [];

    /// <summary>The lost members to remove from the cluster.</summary>
    internal ImmutableArray<NodeId> RemoveMembers { get; init; } = [];

    /// <summary>Reads what <see cref="Encode"/> wrote; null if the bytes are anything else.</summary>
    public static RecoveryOrder? Decode(ReadOnlySpan<byte> bytes) => RecoveryCodec.DecodeOrder(bytes);

    /// <summary>Encodes the order for its member.</summary>
    public byte[] Encode() => RecoveryCodec.Encode(this);
}

/// <summary>The arguments of <see cref="Raft.RaftCore.ForceMembership"/>.</summary>
internal sealed record ForcedElection(
    ShardId Shard, Term Term, ImmutableArray<ReplicaLocation> Electorate, ImmutableArray<ReplicaLocation> Voters);
