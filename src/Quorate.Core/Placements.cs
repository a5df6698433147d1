using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>A replica's actual or desired role in its Raft group.</summary>
public enum ReplicaRole : byte
{
    /// <summary>The replica is to be removed.</summary>
    None = 0,

    /// <summary>The replica receives the log but does not vote.</summary>
    Learner = 1,

    /// <summary>The replica votes.</summary>
    Voter = 2,
}

/// <summary>One replica of one shard on one node.</summary>
/// <param name="Replica">
/// The replica's id. Ids are never reused, so a replica that is created again on the same node gets a new id.
/// </param>
/// <param name="Node">The node that hosts the replica.</param>
/// <param name="Role">The replica's actual or desired role.</param>
public readonly record struct Placement(ReplicaId Replica, NodeId Node, ReplicaRole Role)
{
    private const int EncodedBytes = 17;

    /// <summary>
    /// Encodes a list as its length (varuint), followed by replica (u64), node (u64) and role (u8) for each placement.
    /// </summary>
    public static void WriteAll(ByteWriter writer, ImmutableArray<Placement> placements)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.VarUInt((ulong)placements.Length);
        foreach ((ReplicaId replica, NodeId node, ReplicaRole role) in placements)
        {
            writer.U64(replica.Value);
            writer.U64(node.Value);
            writer.U8((byte)role);
        }
    }

    /// <summary>Decodes the output of <see cref="WriteAll"/>.</summary>
    public static ImmutableArray<Placement> ReadAll(ref ByteReader reader)
    {
        ImmutableArray<Placement>.Builder placements = ImmutableArray.CreateBuilder<Placement>(reader.ReadCount(reader.Remaining / EncodedBytes));
        while (placements.Count < placements.Capacity) { placements.Add(new(new(reader.U64()), new(reader.U64()), (ReplicaRole)reader.U8())); }
        return placements.MoveToImmutable();
    }
}

/// <summary>The mode that an operator has set for a member.</summary>
public enum MemberMode : byte
{
    /// <summary>Normal operation.</summary>
    Full = 0,

    /// <summary>
    /// The member may be temporarily down. It leads no shard and receives no new replicas, and its replicas are not
    /// rebuilt on other members.
    /// </summary>
    Maintenance = 1,

    /// <summary>
    /// The member is being drained: its replicas move to other members, and it receives no new replicas.
    /// </summary>
    Leaving = 2,
}

/// <summary>
/// A member's role in relation to the standby region. That region consists of learners that can take over from the full
/// (voting) members, in a planned switchover or after a disaster. The numeric values are persisted.
/// </summary>
public enum StandbyRole : byte
{
    /// <summary>A voting member or an ordinary learner.</summary>
    None = 0,

    /// <summary>A standby member: a learner whose replicas do not vote.</summary>
    Standby = 1,

    /// <summary>A standby member that a planned switchover is about to promote.</summary>
    Promoting = 2,

    /// <summary>A full member that a planned switchover is about to turn into a standby member.</summary>
    Demoting = 3,
}

/// <summary>
/// The attributes of a member that affect which replicas are placed on the member. The <see cref="PlacementTable"/>
/// stores these attributes.
/// </summary>
/// <param name="Node">The member.</param>
/// <param name="Zone">
/// The member's failure domain, such as <c>region/rack</c>, with any number of levels. Members whose zones share a
/// prefix may fail together. Empty if unset.
/// </param>
/// <param name="Weight">The member's share of the replicas, relative to other members. Greater than 0.</param>
public sealed record MemberTraits(NodeId Node, string Zone, long Weight)
{
    /// <summary>The maximum length of a zone's name, in bytes.</summary>
    public const int MaxZoneBytes = 128;

    /// <summary>The labels with which the member was last started.</summary>
    public MemberLabels Labels { get; init; }

    /// <summary>The member's role in relation to the standby region.</summary>
    public StandbyRole Standby { get; init; }

    /// <summary>
    /// The member's ordinal among the standby members, which are numbered consecutively from 1. It is 0 for any other
    /// member.
    /// </summary>
    public int StandbyNumber { get; init; }

    /// <summary>True if the member is currently a standby member.</summary>
    public bool IsStandby => Standby is StandbyRole.Standby or StandbyRole.Promoting;

    /// <summary>The mode that an operator has set.</summary>
    public MemberMode Mode { get; init; }

    /// <summary>
    /// The time at which the member's maintenance mode ends, in milliseconds on the clock of the cluster's Raft group.
    /// </summary>
    public long MaintenanceEnd { get; init; }

    /// <summary>
    /// True if the first level of the member's zone equals the region. An empty region name matches every member.
    /// </summary>
    public bool IsInRegion(string region) => string.IsNullOrEmpty(region) || Zone.Split('/')[0] == region;

    /// <summary>Returns the effective mode at a time on the same clock as <see cref="MaintenanceEnd"/>.</summary>
    public MemberMode ModeAt(long clock) =>
        Mode == MemberMode.Maintenance && clock >= MaintenanceEnd ? MemberMode.Full : Mode;
}

/// <summary>The placement map's entry for one shard.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Desired">
/// The desired replicas, at most one per node, sorted by id. The list also includes replicas that are to be removed,
/// until their Raft group has removed them.
/// </param>
/// <param name="DesiredAt">
/// The version of <paramref name="Desired"/>: the index in the log of the cluster's Raft group at which it last
/// changed.
/// </param>
/// <param name="Members">
/// The actual Raft membership, sorted by id, as the shard's leader last reported it. Empty before the first report.
/// </param>
/// <param name="MembersAt">The index in the shard's log to which <paramref name="Members"/> refers.</param>
public sealed record ShardPlacements(ShardId Shard, ImmutableArray<Placement> Desired, LogIndex DesiredAt, ImmutableArray<Placement> Members, LogIndex MembersAt)
{
    /// <summary>The replication factor. Default: 0, which means a replica on every member.</summary>
    public int ReplicationFactor { get; init; }

    /// <summary>
    /// The label that the members hosting the shard should have, or empty. Only a shard with a replication factor can
    /// have a label.
    /// </summary>
    public string Label { get; init; } = "";

    /// <summary>Returns the desired replica on a node, or null.</summary>
    public Placement? DesiredOn(NodeId node) =>
        Desired.Where(placement => placement.Node == node && placement.Role != ReplicaRole.None).Select(static placement => (Placement?)placement).FirstOrDefault();

    /// <summary>Returns a replica's desired role, or null if the replica is not listed.</summary>
    public ReplicaRole? DesiredRoleOf(ReplicaId replica) => Desired.Where(placement => placement.Replica == replica).Select(static placement => (ReplicaRole?)placement.Role).FirstOrDefault();

    /// <summary>
    /// Returns the Raft group's initial voters if its leader has not reported a membership yet, and otherwise an empty
    /// list. Replicas that were assigned after the group was created may have no data, so they do not count toward the
    /// group's quorum.
    /// </summary>
    public ImmutableArray<Placement> InitialVotersIfUnreported(KeyspaceList keyspaces)
    {
        ArgumentNullException.ThrowIfNull(keyspaces);
        ImmutableArray<ReplicaLocation> initial = Members.IsEmpty ? keyspaces.Find(Shard)?.VotersOf(Shard) ?? [] : [];

        // A group that was created before the placement map was activated may have replaced its initial voters.
        return initial.All(voter => DesiredRoleOf(voter.Replica) is not null)
            ? [.. initial.Select(static voter => new Placement(voter.Replica, voter.Node, ReplicaRole.Voter))]
            : [];
    }
}

/// <summary>
/// The placement map: the desired and actual replicas of all shards. The cluster's Raft group replicates the map. A
/// full member votes in that group, and a standby member is a learner in a second region. Immutable and thread-safe.
/// </summary>
public sealed class PlacementTable
{
    /// <summary>The placement map without any shards.</summary>
    public static readonly PlacementTable Empty = new(ImmutableSortedDictionary<ShardId, ShardPlacements>.Empty, ShardChangeLog.Begin());

    private readonly ImmutableSortedDictionary<ShardId, ShardPlacements> _byShard;
    private readonly ShardChangeLog _changes;

    private PlacementTable(ImmutableSortedDictionary<ShardId, ShardPlacements> byShard, ShardChangeLog changes) => (_byShard, _changes) = (byShard, changes);

    /// <summary>All entries, sorted by shard id.</summary>
    public IEnumerable<ShardPlacements> All => _byShard.Values;

    /// <summary>
    /// The attributes of each member that has reported its attributes, or that an operator has configured.
    /// </summary>
    public ImmutableSortedDictionary<NodeId, MemberTraits> Traits { get; init; } = ImmutableSortedDictionary<NodeId, MemberTraits>.Empty;

    /// <summary>
    /// The next unassigned replica id. A replica with this id or a higher id is newer than this version of the map, so
    /// its absence from the map does not mean that it was removed.
    /// </summary>
    public ReplicaId Next { get; init; }

    /// <summary>Returns a shard's entry, or null.</summary>
    public ShardPlacements? Find(ShardId shard) => _byShard.GetValueOrDefault(shard);

    /// <summary>The standby members, in order of id.</summary>
    public IEnumerable<NodeId> StandbyMembers =>
        Traits.Values.Where(static member => member.IsStandby).Select(static member => member.Node);

    /// <summary>
    /// The map without the non-voting replicas of standby members. Those replicas do not count toward a replication
    /// factor, so the planner, which assigns replicas to members, and the planner's reports use this map.
    /// </summary>
    public PlacementTable WithoutStandby => !StandbyMembers.Any() ? this
        : new(_byShard.SetItems(All.Select(shard => KeyValuePair.Create(shard.Shard, RemoveStandbyReplicas(shard)))),
            _changes)
        {
            Next = Next,
            Traits = Traits,
            UsesReplicationFactors = UsesReplicationFactors,
            Encryption = Encryption,
            DistributesStandby = DistributesStandby,
        };

    /// <summary>True for a standby member.</summary>
    public bool IsStandby(NodeId node) => Traits.GetValueOrDefault(node)?.IsStandby == true;

    /// <summary>Returns a shard's entry without the non-voting replicas of standby members, or null.</summary>
    public ShardPlacements? FindWithoutStandby(ShardId shard) =>
        Find(shard) is { } found ? RemoveStandbyReplicas(found) : null;

    /// <summary>Returns a copy in which the shard's entry is added or replaced.</summary>
    public PlacementTable With(ShardPlacements shard)
    {
        ArgumentNullException.ThrowIfNull(shard);
        return new(_byShard.SetItem(shard.Shard, shard), _changes.With(shard.Shard))
        {
            Next = Next,
            Traits = Traits,
            UsesReplicationFactors = UsesReplicationFactors || shard.ReplicationFactor > 0,
            Encryption = Encryption,
            DistributesStandby = DistributesStandby,
        };
    }

    /// <summary>Returns a copy without the shard.</summary>
    public PlacementTable Without(ShardId shard) => new(_byShard.Remove(shard), _changes.With(shard))
    {
        Next = Next,
        Traits = Traits,
        UsesReplicationFactors = UsesReplicationFactors,
        Encryption = Encryption,
        DistributesStandby = DistributesStandby,
    };

    /// <summary>Returns a copy with <see cref="Next"/> replaced.</summary>
    public PlacementTable WithNext(ReplicaId next) => next == Next ? this : new(_byShard, _changes)
    {
        Next = next,
        Traits = Traits,
        UsesReplicationFactors = UsesReplicationFactors,
        Encryption = Encryption,
        DistributesStandby = DistributesStandby,
    };

    /// <summary>Returns a copy with <see cref="Traits"/> replaced.</summary>
    public PlacementTable WithTraits(ImmutableSortedDictionary<NodeId, MemberTraits> traits) => new(_byShard, _changes)
    {
        Next = Next,
        Traits = traits,
        UsesReplicationFactors = UsesReplicationFactors,
        Encryption = Encryption,
        DistributesStandby = DistributesStandby,
    };

    /// <summary>Which members encrypt their data at rest, and whether the cluster requires encryption.</summary>
    public ClusterEncryption Encryption { get; private init; } = ClusterEncryption.None;

    /// <summary>Returns a copy with <see cref="Encryption"/> replaced.</summary>
    public PlacementTable WithEncryption(ClusterEncryption encryption) => ReferenceEquals(encryption, Encryption)
        ? this
        : With(encryption, DistributesStandby);

    /// <summary>
    /// True if shards are distributed among the standby members. False while every standby member holds every shard.
    /// See <see cref="StandbyLayout"/>.
    /// </summary>
    public bool DistributesStandby { get; private init; }

    /// <summary>Returns a copy with <see cref="DistributesStandby"/> set.</summary>
    public PlacementTable WithDistributedStandby() => With(Encryption, distributesStandby: true);

    /// <summary>
    /// True if any shard has or had a replication factor, so that the planner must choose the members that host that
    /// shard.
    /// </summary>
    public bool UsesReplicationFactors { get; private init; }

    /// <summary>Returns a member's attributes, or the defaults if none are recorded.</summary>
    public MemberTraits TraitsOf(NodeId node) => Traits.GetValueOrDefault(node) ?? new(node, "", Weight: 1);

    /// <summary>The member label to which a keyspace's replicas are restricted; empty if there is none.</summary>
    public string LabelOf(Keyspace keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return keyspace.PlacedShards.Select(Find).FirstOrDefault(static shard => shard is not null)?.Label ?? "";
    }

    /// <summary>
    /// Returns the replication factor of a keyspace's replicated (not erasure-coded) volumes, which are its shards for
    /// large values.
    /// </summary>
    /// <param name="keyspace">
    /// The keyspace. If it has no replication factor, its volumes have one replica per member, up to 3.
    /// </param>
    /// <param name="members">The number of full members that are not being drained.</param>
    public int VolumeReplicas(Keyspace keyspace, int members)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return Find(keyspace.PlacedShards.First()) is { ReplicationFactor: > 0 and var factor }
            ? factor
            : Math.Clamp(members, 1, 3);
    }

    /// <summary>
    /// The members that are assigned a replica of any site of the keyspace except <paramref name="except"/>. A site is
    /// a shard with a full copy of the data; see <see cref="KeyspaceSite"/>.
    /// </summary>
    public IEnumerable<NodeId> MembersOfOtherSites(Keyspace keyspace, ShardId except)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return keyspace.RedundantShards.Where(shard => shard != except)
            .SelectMany(shard => FindWithoutStandby(shard)?.Desired ?? []).Select(static placement => placement.Node);
    }

    /// <summary>
    /// True if a site that belongs to the region may be placed on the member. If the region has no full members, any
    /// member qualifies.
    /// </summary>
    public bool RegionAllows(string region, NodeId member) =>
        TraitsOf(member).IsInRegion(region)
            || !Traits.Values.Any(other => !other.IsStandby && other.IsInRegion(region));

    /// <summary>
    /// True if the placement rules for sites allow a replica of the shard on the member. A site with a region must stay
    /// in that region. A site without a region must not share a member with another site. Other shards, and sites
    /// without a replication factor, may be placed on any member.
    /// </summary>
    /// <param name="keyspaces">The keyspaces, which identify the shards that are sites.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="member">The member.</param>
    /// <param name="mayLeaveRegion">See <see cref="PlacementChange.Move.MayLeaveRegion"/>.</param>
    public bool SiteRulesAllow(KeyspaceList keyspaces, ShardId shard, NodeId member, bool mayLeaveRegion = true)
    {
        ArgumentNullException.ThrowIfNull(keyspaces);
        ShardRole role = keyspaces.RoleOf(shard);
        if (!role.IsRedundant || Find(shard) is not { ReplicationFactor: > 0 }) { return true; }

        // A site with a region may share a member with another site. Otherwise two sites that are each in the other's
        // region could not swap members.
        return role.Region is { Length: > 0 } region
            ? mayLeaveRegion ? RegionAllows(region, member) : TraitsOf(member).IsInRegion(region)
            : !MembersOfOtherSites(keyspaces.Find(shard)!, shard).Contains(member);
    }

    /// <summary>
    /// Returns the shards that have changed since an earlier version, like <see cref="KeyspaceList.ChangedSince"/>.
    /// </summary>
    public IReadOnlyCollection<ShardId>? ChangedSince(PlacementTable earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        return _changes.Since(earlier._changes);
    }

    private PlacementTable With(ClusterEncryption encryption, bool distributesStandby) => new(_byShard, _changes)
    {
        Next = Next,
        Traits = Traits,
        UsesReplicationFactors = UsesReplicationFactors,
        Encryption = encryption,
        DistributesStandby = distributesStandby,
    };

    private ShardPlacements RemoveStandbyReplicas(ShardPlacements shard)
    {
        return shard.Desired.Any(IsStandbyReplica) || shard.Members.Any(IsStandbyReplica)
            ? shard with
            {
                Desired = shard.Desired.RemoveAll(IsStandbyReplica),
                Members = shard.Members.RemoveAll(IsStandbyReplica),
            }
            : shard;

        bool IsStandbyReplica(Placement replica) => replica.Role == ReplicaRole.Learner && IsStandby(replica.Node);
    }
}

/// <summary>A change to the placement map, which affects either the desired or the reported placement.</summary>
public abstract record PlacementChange
{
    private PlacementChange()
    {
    }

    /// <summary>
    /// Reports the cluster's current members. Each member gets a replica of every shard that has no replication factor,
    /// and removed members lose their replicas.
    /// </summary>
    /// <param name="All">The members of the cluster's Raft group.</param>
    /// <param name="ActivatesMap">
    /// True to activate the placement map. Until the map is activated, it records nothing, even if members change.
    /// </param>
    public sealed record Cluster(ImmutableArray<Placement> All, bool ActivatesMap) : PlacementChange
    {
        /// <summary>True from <see cref="FeatureLevel.DrainedLastVoters"/> on.</summary>
        public bool UsesDrainedVoters { get; init; }

        /// <summary>True if the activated map skips the replica ids that a lost map may have assigned.</summary>
        public bool SkipsIds { get; init; }
    }

    /// <summary>
    /// Sets the desired role of a node's replica of a shard, which adds or removes the replica if necessary.
    /// </summary>
    public sealed record Place(ShardId Shard, NodeId Node, ReplicaRole Role) : PlacementChange;

    /// <summary>A member reports its zone and weight.</summary>
    public sealed record Describe(NodeId Node, string Zone, long Weight) : PlacementChange
    {
        /// <summary>The member's labels, which replace its previous labels.</summary>
        public MemberLabels Labels { get; init; }
    }

    /// <summary>
    /// Adds a replica of a shard, removes one, or both. It has no effect if the desired placement has changed since the
    /// move was planned, so concurrent planners are safe.
    /// </summary>
    /// <param name="Shard">The shard.</param>
    /// <param name="DesiredAt">The version of the desired placement that the planner saw.</param>
    /// <param name="To">The node that gains a replica, or <see cref="NodeId.None"/>.</param>
    /// <param name="From">The node that loses its replica, or <see cref="NodeId.None"/>.</param>
    public sealed record Move(ShardId Shard, LogIndex DesiredAt, NodeId To, NodeId From) : PlacementChange
    {
        /// <summary>
        /// True if a site whose region has no members may move to any member. The value depends on the feature level of
        /// the log entry.
        /// </summary>
        public bool MayLeaveRegion { get; init; }
    }

    /// <summary>
    /// The cluster's leader begins an automatic split, unless the keyspace has disabled automatic splits.
    /// </summary>
    /// <param name="Shard">The shard to split.</param>
    /// <param name="Slot">The first slot of the new shard.</param>
    public sealed record BeginSplit(ShardId Shard, int Slot) : PlacementChange;

    /// <summary>
    /// A step in splitting a keyspace until it has <see cref="Keyspace.TargetShardCount"/> shards. A late or repeated
    /// step is harmless.
    /// </summary>
    /// <param name="Keyspace">The keyspace's first shard.</param>
    /// <param name="Step">The step.</param>
    /// <param name="Percent">The <see cref="ISplitMachine.ConvertedPercent"/> of the first shard.</param>
    /// <param name="LostCount">The number of members that forced recoveries have declared lost.</param>
    public sealed record Growth(ShardId Keyspace, GrowthStep Step, int Percent, int LostCount) : PlacementChange;

    /// <summary>A shard reports the progress of a split.</summary>
    /// <param name="Child">The shard that the split creates.</param>
    /// <param name="Stage">The stage that the split has reached.</param>
    public sealed record Split(ShardId Child, SplitStage Stage) : PlacementChange;

    /// <summary>An operator sets a shard's replication factor. Later changes add or remove the replicas.</summary>
    public sealed record ReplicationFactor(ShardId Shard, int Count) : PlacementChange;

    /// <summary>An operator sets a member's mode.</summary>
    /// <param name="Node">The member.</param>
    /// <param name="NewMode">The new mode.</param>
    /// <param name="MaintenanceEnd">The end of the maintenance, on the clock of the cluster's Raft group.</param>
    public sealed record Mode(NodeId Node, MemberMode NewMode, long MaintenanceEnd) : PlacementChange;

    /// <summary>
    /// After a recovery from quorum loss, updates the map to match the surviving replicas of a shard. The recovery may
    /// have lost the end of the shard's log.
    /// </summary>
    /// <param name="Shard">The shard.</param>
    /// <param name="DesiredAt">
    /// The version of the desired placement that the recovery saw. The change is ignored if the current version
    /// differs.
    /// </param>
    /// <param name="Replicas">The replicas with their new roles. A replica without an id is a new replica.</param>
    public sealed record Reinstate(ShardId Shard, LogIndex DesiredAt, ImmutableArray<Placement> Replicas)
        : PlacementChange
    {
        /// <summary>
        /// True from <see cref="FeatureLevel.DroppedRemovals"/> on. The map then drops a replica that is named as
        /// leaving, if it was leaving already.
        /// </summary>
        public bool DropsLeaving { get; init; }
    }

    /// <summary>
    /// Adds a volume (a shard for large values) to a keyspace, unless another volume was added concurrently or one of
    /// the given members cannot host the volume.
    /// </summary>
    /// <param name="Keyspace">The keyspace's first shard.</param>
    /// <param name="ExpectedCount">The number of volumes that the keyspace must have before this change.</param>
    /// <param name="IsCoded">True if the volume is to use the keyspace's erasure code.</param>
    /// <param name="Nodes">The members that host the volume's initial voters.</param>
    public sealed record AddVolume(ShardId Keyspace, int ExpectedCount, bool IsCoded, ImmutableArray<NodeId> Nodes)
        : PlacementChange;

    /// <summary>A member reports the state of a site.</summary>
    /// <param name="Shard">The site.</param>
    /// <param name="IsCaughtUp">
    /// True if the site has caught up. False if the site is unusable, and must be replaced.
    /// </param>
    public sealed record Site(ShardId Shard, bool IsCaughtUp) : PlacementChange
    {
        /// <summary>
        /// The members that host the replacement site. Default: empty, which means the members of the current site.
        /// </summary>
        public ImmutableArray<NodeId> Members { get; init; } = [];
    }

    /// <summary>A learner becomes a standby member. This has no effect on a full member.</summary>
    /// <param name="Node">The learner.</param>
    public sealed record StandBy(NodeId Node) : PlacementChange;

    /// <summary>Permanently sets <see cref="PlacementTable.DistributesStandby"/>.</summary>
    public sealed record DistributeStandby : PlacementChange;

    /// <summary>
    /// Moves a replica between standby members. The move must not leave the shard with fewer standby replicas than its
    /// replication factor in the standby region.
    /// </summary>
    /// <param name="Step">The move.</param>
    public sealed record StandbyMove(Move Step) : PlacementChange;

    /// <summary>
    /// Begins a planned switchover, in which the standby members and the full members exchange roles.
    /// </summary>
    /// <param name="To">
    /// Any one of the standby members. Once that member is a full member, repeating this change has no effect.
    /// </param>
    public sealed record Switch(NodeId To) : PlacementChange;

    /// <summary>A member reports that it encrypts its data directory. It cannot turn encryption off later.</summary>
    public sealed record Encrypts(NodeId Node) : PlacementChange;

    /// <summary>
    /// Advances the next replica id by a safety margin. The log of the cluster's Raft group may have lost its newest
    /// entries, and the ids that those entries assigned must not be reused.
    /// </summary>
    public sealed record SkipIds : PlacementChange;

    /// <summary>
    /// A shard's leader reports its Raft membership. The map drops the replicas that were to be removed and are no
    /// longer members.
    /// </summary>
    /// <param name="Shard">The shard.</param>
    /// <param name="DesiredAt">
    /// The version of the desired placement that the leader saw. The report is ignored if the current version differs.
    /// </param>
    /// <param name="Members">All replicas in the shard's Raft membership, in order of id.</param>
    /// <param name="At">The index in the shard's log to which the membership refers.</param>
    public sealed record Report(ShardId Shard, LogIndex DesiredAt, ImmutableArray<Placement> Members, LogIndex At) : PlacementChange;
}
