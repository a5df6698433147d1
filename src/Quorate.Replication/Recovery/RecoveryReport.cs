using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// One member's status report for a recovery from quorum loss: its local view of its replicas and of the cluster.
/// </summary>
/// <param name="Member">The member.</param>
public sealed record RecoveryReport(NodeId Member)
{
    /// <summary>The peers from which the member has recently received messages.</summary>
    internal ImmutableArray<NodeId> ReachablePeers { get; init; } = [];

    /// <summary>The members that this member has recorded as permanently lost.</summary>
    internal ImmutableArray<NodeId> DeclaredLost { get; init; } = [];

    /// <summary>The shard that stores the member list and the placement map, as far as this member knows.</summary>
    internal ShardId MapShard { get; init; }

    /// <summary>The applied index of <see cref="MapShard"/> at which <see cref="Map"/> was read.</summary>
    internal LogIndex MapApplied { get; init; }

    /// <summary>The next replica id of the placement map; none if there is no placement map yet.</summary>
    internal ReplicaId NextReplica { get; init; }

    /// <summary>The initial voters of the cluster group; empty if the member knows of no cluster group.</summary>
    internal ImmutableArray<ReplicaLocation> ClusterGroupVoters { get; init; } = [];

    /// <summary>All shards that the member's map lists, except the cluster group.</summary>
    internal ImmutableArray<MappedShard> Map { get; init; } = [];

    /// <summary>The member's replicas.</summary>
    internal ImmutableArray<RecoveryReplica> Replicas { get; init; } = [];

    /// <summary>
    /// The member's state in the standby region, which holds non-voting replicas for disaster recovery.
    /// </summary>
    internal StandbyState Standby { get; init; }

    /// <summary>
    /// The member's view of the standby region. Null unless the member is a standby member, and its region distributes
    /// shards among its members.
    /// </summary>
    internal RegionReport? Region { get; init; }

    /// <summary>True for a standby member whose applied state keeps transactions atomic in a takeover.</summary>
    public bool IsConsistentStandby => Standby == StandbyState.Consistent;

    /// <summary>The shards for which <see cref="ReplicaReconciler.CanRebuild"/> holds on a standby member.</summary>
    internal ImmutableArray<ShardId> Rebuildable { get; init; } = [];

    /// <summary>Reads what <see cref="Encode"/> wrote; null if the bytes are anything else.</summary>
    public static RecoveryReport? Decode(ReadOnlySpan<byte> bytes) => RecoveryCodec.DecodeReport(bytes);

    /// <summary>Encodes the report for the planner.</summary>
    public byte[] Encode() => RecoveryCodec.Encode(this);

    /// <summary>Returns a copy of the report with additional reachable peers.</summary>
    public RecoveryReport WithReachablePeers(IEnumerable<NodeId> peers) =>
        this with { ReachablePeers = [.. ReachablePeers.Union(peers).Order()] };

    internal static RecoveryReport Of(NodeCore node, ImmutableArray<Replica> replicas, ImmutableArray<NodeId> reachable)
    {
        ShardMap map = node.Map;
        IEnumerable<ShardId> shards =
            node.Config.Bootstrap.Select(static initial => initial.Shard).Prepend(ShardId.First);
        return new(node.Config.Node)
        {
            ReachablePeers = reachable,
            Standby = node.Standby.ReportedState(),
            Region = node.Standby.BuildRegionReport(),
            Rebuildable = node.View.Standby == StandbyState.None
                ? []
                : [.. map.Keyspaces.Shards.Where(node.Reconciler.CanRebuild)],
            DeclaredLost = [.. node.LostMembers],
            MapShard = map.MapShard,
            MapApplied = node.FindAny(map.MapShard)?.Applied ?? LogIndex.Zero,
            NextReplica = map.Placements?.Next ?? ReplicaId.None,
            ClusterGroupVoters = node.FindAny(ShardId.First)?.ClusterRecords.ClusterGroupVoters ?? [],
            Map = [.. shards.Union(map.Keyspaces.Shards).Select(shard => MappedShard.Of(map, shard))],
            Replicas = [.. replicas.Select(replica => node.Standby.WithFreshness(replica.Recovery.BuildReport()))],
        };
    }
}

/// <summary>What a member's map says about a shard.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Keyspace">The name of the shard's keyspace; empty for the cluster group.</param>
internal sealed record MappedShard(ShardId Shard, string Keyspace)
{
    /// <summary>The initial voters of the shard's Raft group.</summary>
    public ImmutableArray<ReplicaLocation> InitialVoters { get; init; } = [];

    /// <summary>The shard from which this shard was split; 0 if no split created this shard.</summary>
    public ShardId Parent { get; init; }

    /// <summary>
    /// True if the shard has been split, or is the child of a split that has only begun. An empty replica would then
    /// not own the slots that the map gives the shard.
    /// </summary>
    public bool DependsOnSplit { get; init; }

    /// <summary>True if the shard's replicas keep files that its log cannot restore.</summary>
    public bool KeepsFiles { get; init; }

    /// <summary>See <see cref="ShardRole.IsRedundant"/>.</summary>
    public bool IsRedundant { get; init; }

    /// <summary>
    /// See <see cref="ShardPlacements.Desired"/>; empty if the placement map does not list the shard.
    /// </summary>
    public ImmutableArray<Placement> Desired { get; init; } = [];

    /// <summary>See <see cref="ShardPlacements.DesiredAt"/>.</summary>
    public LogIndex DesiredAt { get; init; }

    /// <summary>See <see cref="ShardPlacements.MembersAt"/>.</summary>
    public LogIndex MembersAt { get; init; }

    public static MappedShard Of(ShardMap map, ShardId shard)
    {
        Keyspace? keyspace = map.Keyspaces.Find(shard);
        ShardPlacements? placed = map.Placements?.Find(shard);
        GroupSplit? origin = keyspace?.SplitThatCreated(shard);
        return new(shard, keyspace?.Name ?? "default")
        {
            InitialVoters = keyspace?.VotersOf(shard) ?? [],
            Parent = origin?.Parent ?? default,
            DependsOnSplit = origin is { Stage: SplitStage.Begun } ||
                keyspace?.Splits.Any(split => split.Parent == shard) == true,
            KeepsFiles = map.Keyspaces.RoleOf(shard).StoresFiles,
            IsRedundant = map.Keyspaces.RoleOf(shard).IsRedundant,
            Desired = placed?.Desired ?? [],
            DesiredAt = placed?.DesiredAt ?? LogIndex.Zero,
            MembersAt = placed?.MembersAt ?? LogIndex.Zero,
        };
    }
}

/// <summary>The states of a replica that matter to a recovery. The numbers are sent between members.</summary>
[Flags]
internal enum ReplicaStates : byte
{
    None = 0,

    /// <summary>The replica has applied its removal from the group.</summary>
    Removed = 1,

    /// <summary>The replica's state is corrupt. The replica keeps its log and its vote, but applies nothing.</summary>
    Halted = 2,

    /// <summary>The replica's corrupt files were quarantined, and the replica waits for a snapshot.</summary>
    Wiped = 4,

    /// <summary>
    /// The replica is the leader, has applied the entries of earlier terms, and can change the membership.
    /// </summary>
    Leading = 8,

    /// <summary>See <see cref="RaftCore.AwaitsVoteFloor"/>.</summary>
    AwaitingPromises = 16,

    /// <summary>See <see cref="RaftCore.IsForcing"/>.</summary>
    Forcing = 32,

    /// <summary>
    /// The replica's log has a forced membership change, and the replica has not yet applied an entry after that
    /// change.
    /// </summary>
    Settling = 64,

    /// <summary>See <see cref="RaftCore.HasUncommittedForcedChange"/>.</summary>
    Interrupted = 128,
}

/// <summary>What a member reports about one of its replicas.</summary>
internal sealed record RecoveryReplica(
    ShardId Shard, ReplicaLocation Place, Term Term, LogPosition Last, LogIndex Commit)
{
    /// <summary>The replica's vote floor: it votes for no candidate whose log ends before this entry.</summary>
    public LogPosition VoteFloor { get; init; }

    /// <summary>
    /// The membership as of <see cref="Commit"/>, followed by the result of each later change in its log.
    /// </summary>
    public ImmutableArray<Membership> Memberships { get; init; } = [Membership.Empty];

    /// <summary>The node of each replica in <see cref="Memberships"/>.</summary>
    public ImmutableArray<ReplicaLocation> Places { get; init; } = [];

    /// <summary>
    /// The timestamp of the replica's newest command. For a standby replica, it is the last time at which the replica
    /// was caught up, if that time is later.
    /// </summary>
    public HybridTime LastStamp { get; init; }

    /// <summary>See <see cref="ShardStatus.Revision"/>.</summary>
    public long Revision { get; init; }

    public ReplicaStates States { get; init; }

    public ReplicaId Id => Place.Replica;

    /// <summary>False while the replica waits for its first snapshot.</summary>
    public bool HasLog => Last.Index > LogIndex.Zero || !Memberships[0].Voters.IsEmpty;

    public bool Is(ReplicaStates states) => (States & states) != ReplicaStates.None;
}
