using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>What one member knows by itself about its replicas and the cluster.</summary>
/// <param name="Member">The member.</param>
public sealed record RecoverySurvey(NodeId Member)
{
    /// <summary>The peers that it hears.</summary>
    internal ImmutableArray<NodeId> Hears { get; init; } = [];

    /// <summary>The members that it has given up.</summary>
    internal ImmutableArray<NodeId> GivenUp { get; init; } = [];

    /// <summary>The shard that stores the members and the map, as far as it knows.</summary>
    internal ShardId Keeper { get; init; }

    /// <summary>The entry of that shard's log as of which <see cref="Map"/> holds.</summary>
    internal LogIndex MapApplied { get; init; }

    /// <summary>The next replica id of the placement map; none if there is no placement map yet.</summary>
    internal ReplicaId NextReplica { get; init; }

    /// <summary>The initial voters of the cluster group; empty if it knows of no such group.</summary>
    internal ImmutableArray<ReplicaPlace> Heirs { get; init; } = [];

    /// <summary>All shards that its map lists, without the cluster group.</summary>
    internal ImmutableArray<MappedShard> Map { get; init; } = [];

    /// <summary>Its replicas.</summary>
    internal ImmutableArray<ReplicaSurvey> Replicas { get; init; } = [];

    /// <summary>Its state as a standby member.</summary>
    internal StandbyState Standby { get; init; }

    /// <summary>Null unless it is a standby member whose region spreads its shards.</summary>
    internal RegionSurvey? Region { get; init; }

    /// <summary>True for a standby member from which a takeover would keep transactions whole.</summary>
    public bool IsConsistentStandby => Standby == StandbyState.Consistent;

    /// <summary>The shards for which <see cref="ReplicaReconciler.CanRebuild"/> holds on a standby member.</summary>
    internal ImmutableArray<ShardId> Rebuildable { get; init; } = [];

    /// <summary>Reads what <see cref="Encode"/> wrote; null if the bytes are anything else.</summary>
    public static RecoverySurvey? Decode(ReadOnlySpan<byte> bytes) => RecoveryCodec.DecodeSurvey(bytes);

    /// <summary>Encodes the survey for the planner.</summary>
    public byte[] Encode() => RecoveryCodec.Encode(this);

    /// <summary>Returns a copy of the survey with further peers that the member hears.</summary>
    public RecoverySurvey Hearing(IEnumerable<NodeId> peers) => this with { Hears = [.. Hears.Union(peers).Order()] };

    internal static RecoverySurvey Of(NodeCore node, ImmutableArray<Replica> replicas, ImmutableArray<NodeId> hears)
    {
        ShardMap map = node.Map;
        IEnumerable<ShardId> shards = node.Config.Bootstrap.Select(static born => born.Shard).Prepend(ShardId.First);
        return new(node.Config.Node)
        {
            Hears = hears,
            Standby = node.Standby.Survey(),
            Region = node.Standby.SurveyRegion(),
            Rebuildable = node.View.Standby == StandbyState.None
                ? []
                : [.. map.Keyspaces.Shards.Where(node.Reconciler.CanRebuild)],
            GivenUp = [.. node.GivenUpMembers],
            Keeper = map.Keeper,
            MapApplied = node.FindAny(map.Keeper)?.Applied ?? LogIndex.Zero,
            NextReplica = map.Placements?.Next ?? ReplicaId.None,
            Heirs = node.FindAny(ShardId.First)?.ClusterRecords.Heirs ?? [],
            Map = [.. shards.Union(map.Keyspaces.Shards).Select(shard => MappedShard.Of(map, shard))],
            Replicas = [.. replicas.Select(replica => node.Standby.WithFreshness(replica.Recovery.Survey()))],
        };
    }
}

/// <summary>What a member's map says about a shard.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Keyspace">The name of its keyspace; empty for the cluster group.</param>
internal sealed record MappedShard(ShardId Shard, string Keyspace)
{
    /// <summary>The voters with which its group began, or begins.</summary>
    public ImmutableArray<ReplicaPlace> InitialVoters { get; init; } = [];

    /// <summary>The shard that it is split from; 0 if there is none.</summary>
    public ShardId Parent { get; init; }

    /// <summary>True if an empty replica would not own the slots that the map gives the shard.</summary>
    public bool DependsOnSplit { get; init; }

    /// <summary>True if its replicas keep files that its log cannot restore.</summary>
    public bool KeepsFiles { get; init; }

    /// <summary>See <see cref="ShardRole.IsRedundant"/>.</summary>
    public bool IsRedundant { get; init; }

    /// <summary>See <see cref="ShardPlacements.Wanted"/>; empty if the placement map does not list the shard.</summary>
    public ImmutableArray<Placement> Wanted { get; init; } = [];

    /// <summary>See <see cref="ShardPlacements.WantedAt"/>.</summary>
    public LogIndex WantedAt { get; init; }

    /// <summary>See <see cref="ShardPlacements.MembersAt"/>.</summary>
    public LogIndex MembersAt { get; init; }

    public static MappedShard Of(ShardMap map, ShardId shard)
    {
        Keyspace? keyspace = map.Keyspaces.Find(shard);
        ShardPlacements? placed = map.Placements?.Find(shard);
        GroupSplit? origin = keyspace?.SplitInto(shard);
        return new(shard, keyspace?.Name ?? "default")
        {
            InitialVoters = keyspace?.VotersOf(shard) ?? [],
            Parent = origin?.Parent ?? default,
            DependsOnSplit = origin is { Stage: SplitStage.Begun } ||
                keyspace?.Splits.Any(split => split.Parent == shard) == true,
            KeepsFiles = map.Keyspaces.RoleOf(shard).KeepsFiles,
            IsRedundant = map.Keyspaces.RoleOf(shard).IsRedundant,
            Wanted = placed?.Wanted ?? [],
            WantedAt = placed?.WantedAt ?? LogIndex.Zero,
            MembersAt = placed?.MembersAt ?? LogIndex.Zero,
        };
    }
}

/// <summary>The states of a replica that matter to a recovery. The numbers are sent between members.</summary>
[Flags]
internal enum ReplicaStates : byte
{
    None = 0,

    /// <summary>It has applied its removal from the group.</summary>
    Removed = 1,

    /// <summary>Its state is damaged. It keeps its log and its vote, but applies nothing.</summary>
    Halted = 2,

    /// <summary>Its damaged files were set aside, and it waits for a snapshot.</summary>
    Wiped = 4,

    /// <summary>It leads, has applied the log that it took over, and can change the membership.</summary>
    Leading = 8,

    /// <summary>See <see cref="RaftCore.AwaitsPromises"/>.</summary>
    AwaitingPromises = 16,

    /// <summary>See <see cref="RaftCore.IsForcing"/>.</summary>
    Forcing = 32,

    /// <summary>It holds a forced change, and has not yet applied an entry after it.</summary>
    Settling = 64,

    /// <summary>See <see cref="RaftCore.HasUncommittedForce"/>.</summary>
    Interrupted = 128,
}

/// <summary>What a member reports about one of its replicas.</summary>
internal sealed record ReplicaSurvey(ShardId Shard, ReplicaPlace Place, Term Term, LogPosition Last, LogIndex Commit)
{
    /// <summary>It votes for no candidate whose log ends before this entry.</summary>
    public LogPosition Promised { get; init; }

    /// <summary>The membership as of <see cref="Commit"/>, and those that later entries of its log bring.</summary>
    public ImmutableArray<Membership> Memberships { get; init; } = [Membership.Empty];

    /// <summary>The nodes of all their members.</summary>
    public ImmutableArray<ReplicaPlace> Places { get; init; } = [];

    /// <summary>
    /// The timestamp of its newest command, or the later time up to which a standby replica is complete.
    /// </summary>
    public HybridTime LastStamp { get; init; }

    /// <summary>See <see cref="ShardStatus.Revision"/>.</summary>
    public long Revision { get; init; }

    public ReplicaStates States { get; init; }

    public ReplicaId Id => Place.Replica;

    /// <summary>False while it waits for its first snapshot.</summary>
    public bool HasLog => Last.Index > LogIndex.Zero || !Memberships[0].Voters.IsEmpty;

    public bool Is(ReplicaStates states) => (States & states) != ReplicaStates.None;
}
