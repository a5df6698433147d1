using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The state of a shard's group compared with its desired state.</summary>
/// <param name="Shard">The shard's entry in the map.</param>
/// <param name="Voters">The members with a voting replica, as last reported to the map.</param>
/// <param name="Joining">The members that are assigned a new replica.</param>
/// <param name="Leaving">The members whose replica is being removed.</param>
/// <param name="HasQuorum">True if a quorum of the voters is reachable.</param>
/// <param name="IsUnderReplicated">True if fewer voters are reachable than the shard should have.</param>
public sealed record PlacedGroup(ShardPlacements Shard, ImmutableArray<NodeId> Voters, ImmutableArray<NodeId> Joining, ImmutableArray<NodeId> Leaving, bool HasQuorum, bool IsUnderReplicated)
{
    /// <summary>True while a replica is being added or removed.</summary>
    public bool IsMoving => Joining.Length + Leaving.Length > 0;

    /// <summary>
    /// True if the shard is a site (an independent full copy of a keyspace), and enough sites are available for the
    /// keyspace to serve.
    /// </summary>
    public bool IsKeyspaceAvailable { get; init; }

    /// <summary>The members that hold a replica although they lack the label of the keyspace.</summary>
    public ImmutableArray<NodeId> WithoutLabel { get; init; } = [];

    /// <summary>True if requests fail because the group has no quorum, and no other sites can serve them.</summary>
    public bool IsUnavailable => !HasQuorum && !IsKeyspaceAvailable;
}

/// <summary>
/// One node's view of the actual and the desired placement of replicas, for operators and for validating their
/// requests. The cluster group is the Raft group that stores the placement map. A site is a shard that is an
/// independent full copy of its keyspace.
/// </summary>
/// <param name="Table">The map.</param>
/// <param name="Nodes">All members.</param>
public sealed record PlacementReport(PlacementTable Table, ImmutableArray<NodeFacts> Nodes)
{
    private readonly PlacementTable _withStandby = Table;

    /// <summary>
    /// The placement map without the replicas of standby members; see <see cref="PlacementTable.WithoutStandby"/>.
    /// </summary>
    public PlacementTable Table { get; init; } = Table.WithoutStandby;

    /// <summary>
    /// The planner's next steps. The cluster group's leader executes them, and the other members compute the same plan
    /// from the same load reports. The plan is computed on the caller's thread, not on the event loop, because that is
    /// expensive with thousands of groups.
    /// </summary>
    public PlacementPlan Plan => field ??= PlacementPlan.Make(Table, Nodes, Limits, CoolingDown, Keyspaces);

    /// <summary>
    /// The placement of replicas in the standby region, which consists of the non-voting members for disaster recovery.
    /// </summary>
    public StandbyLayout Standby => new(_withStandby, Keyspaces);

    /// <summary>The planner's next steps in the standby region.</summary>
    public ImmutableArray<PlacementStep> StandbySteps => new StandbyPlan(_withStandby, Nodes, Keyspaces).Make(Limits);

    /// <summary>The keyspaces, which identify the shards that are sites.</summary>
    public KeyspaceList Keyspaces { get; init; } = KeyspaceList.Empty;

    /// <summary>
    /// The shards whose leader has changed recently. The planner does not transfer their leadership again yet.
    /// </summary>
    public IReadOnlySet<ShardId> CoolingDown { get; init; } = ImmutableSortedSet<ShardId>.Empty;

    /// <summary>
    /// The shards that are known to have a quorum, although the map's stale member list suggests that their quorum
    /// depends on a removed member.
    /// </summary>
    public IReadOnlySet<ShardId> Shrinking { get; init; } = ImmutableSortedSet<ShardId>.Empty;

    /// <summary>The member that leads the cluster group, or none.</summary>
    public NodeId Leader { get; init; }

    /// <summary>The voters of the cluster group.</summary>
    public ImmutableArray<NodeId> Voters { get; init; } = [];

    /// <summary>
    /// The index of the last entry that changed a shard's desired replicas, as far as the node knows.
    /// </summary>
    public LogIndex Version { get; init; }

    /// <summary>The snapshot bytes that this node has sent to new replicas since it started.</summary>
    public long MovedBytes { get; init; }

    /// <summary>The automatic splits that this node has begun since it started.</summary>
    public (long BySize, long ByLoad) AutomaticSplits { get; init; }

    /// <summary>The cluster group's clock, in milliseconds.</summary>
    public long Clock { get; init; }

    /// <summary>The number of sleeping replicas on this node.</summary>
    public int SleepingReplicas { get; init; }

    /// <summary>The planner's limits.</summary>
    public PlacementLimits Limits { get; init; } = new();

    /// <summary>
    /// Returns the report without stale facts: an unreachable member leads no shard and sends no snapshot, and no
    /// member holds a replica that the map has dropped. The last load report of a dead member is kept forever, and
    /// clients would otherwise be directed to that member.
    /// </summary>
    public PlacementReport WithoutStaleLoad() => this with { Nodes = [.. Nodes.Select(member => member with { Load = CurrentLoadOf(member) })] };

    /// <summary>Returns a copy of this report with only the members that have the given label.</summary>
    public PlacementReport WithLabel(string label) =>
        this with { Nodes = [.. Nodes.Where(member => member.HasLabel(label))] };

    /// <summary>Returns every group, in order of shard id.</summary>
    public IEnumerable<PlacedGroup> Groups()
    {
        HashSet<NodeId> reachable =
            [.. Nodes.Where(static member => member.IsReachable).Select(static member => member.Node)];
        int fullMembers = Nodes.Count(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving });
        foreach (ShardPlacements shard in Table.All)
        {
            ImmutableArray<Placement> members = shard.Members.IsEmpty ? AssumedMembers(shard) : shard.Members;
            NodeId[] voters = [.. members.Where(static member => member.Role == ReplicaRole.Voter).Select(static member => member.Node)];
            int reachableVoters = voters.Count(reachable.Contains);
            var group = new PlacedGroup(
                shard, [.. voters],
                [.. shard.Desired.Where(placement => placement.Role != ReplicaRole.None && !members.Contains(placement)).Select(static placement => placement.Node)],
                [
                    .. shard.Desired.Where(static replica => replica.Role == ReplicaRole.None).Select(
                        static replica => replica.Node),
                    .. voters.Where(
                        voter => Table.IsStandby(voter) && shard.Desired.All(replica => replica.Node != voter)),
                ],
                HasQuorum: 2 * reachableVoters > voters.Length || Shrinking.Contains(shard.Shard),
                IsUnderReplicated: reachableVoters < (shard.ReplicationFactor == 0
                    ? fullMembers
                    : shard.ReplicationFactor))
            {
                WithoutLabel = shard.Label.Length == 0 ? [] : [.. members.Select(static member => member.Node)
                    .Where(node => Table.Traits.GetValueOrDefault(node)?.Labels.Satisfies(shard.Label) == false)],
            };
            yield return Keyspaces.SiteOf(shard.Shard) is { } site ? AsSite(group, site) : group;
        }
    }

    /// <summary>Counts the available and the lost sites of a keyspace that has sites.</summary>
    public SiteHealth SiteHealthOf(Keyspace keyspace) =>
        new(keyspace, Table, Nodes.ToDictionary(static member => member.Node, static member => member.IsReachable));

    /// <summary>
    /// True if the keyspace has a site whose members were removed or drained, and the cluster is about to rebuild that
    /// site.
    /// </summary>
    public bool RebuildsSiteOf(Keyspace keyspace) => SiteRebuilds.Next(this, keyspace) is not null;

    /// <summary>The keyspaces with a site that shares a member with another site, or is outside its region.</summary>
    public IEnumerable<Keyspace> KeyspacesWithMisplacedSites() =>
        Keyspaces.All.Where(keyspace => keyspace.Sites.Any(site => MisplacedHosts(keyspace, site).Any()));

    /// <summary>The number of shards that have, or are assigned, a replica on the member.</summary>
    public int ReplicaCountOn(NodeId node) => Table.All.Count(shard => shard.Desired.Any(placement => placement.Node == node) || shard.Members.Any(member => member.Node == node));

    /// <summary>
    /// Returns each shard's last reported leader (or none) and the live bytes of its largest replica. It covers all
    /// shards in one pass, because there may be thousands.
    /// </summary>
    public Dictionary<ShardId, (NodeId Leader, long Bytes)> LeadersAndSizes()
    {
        var all = new Dictionary<ShardId, (NodeId Leader, long Bytes)>();
        foreach (NodeFacts member in Nodes)
        {
            foreach (ReplicaLoad replica in member.Load?.Shards ?? [])
            {
                (NodeId leader, long bytes) = all.GetValueOrDefault(replica.Shard);
                bytes = Math.Max(bytes, replica.Bytes - replica.DeadBytes);
                all[replica.Shard] = (leader == NodeId.None && replica.IsLeader ? member.Node : leader, bytes);
            }
        }

        return all;
    }

    /// <summary>
    /// The last reported progress of a shard's snapshots to new replicas. A move is not listed if its snapshot has not
    /// begun, or if the new replica only has to catch up on the log.
    /// </summary>
    public IEnumerable<SnapshotSendStatus> SnapshotsOf(ShardId shard) => Nodes.SelectMany(static member => member.Load?.OutgoingSnapshots ?? []).Where(transfer => transfer.Shard == shard);

    /// <summary>True if moving a replica does not worsen the shard's distribution over zones.</summary>
    public bool KeepsZoneBalance(ShardPlacements shard, NodeId from, NodeId to) => PlacementPlan.KeepsZoneBalance(new(Table, Nodes, Limits), shard, from, to);

    /// <summary>The members that could lead a shard in place of its leader now.</summary>
    public IEnumerable<NodeId> SuccessorsOf(ShardId shard) =>
        Table.Find(shard) is { } placed ? new LeaderBalancer(this).Successors(placed) : [];

    /// <summary>
    /// Chooses the members for a new shard by the planner's rules. It returns fewer members than requested if too few
    /// qualify.
    /// </summary>
    public ImmutableArray<NodeId> ChooseNodes(ShardId shard, int replicas, string label = "")
    {
        // A new shard is empty, so the limits on concurrent moves do not apply.
        var draft = new PlanDraft(Table, Nodes, Limits with { MaxConcurrentMoves = int.MaxValue, MaxBytesInFlight = long.MaxValue });
        var planned = new ShardPlacements(shard, [], LogIndex.Zero, [], LogIndex.Zero)
        {
            ReplicationFactor = replicas,
            Label = label,
        };
        while (planned.Desired.Length < replicas && draft.ChooseTarget(planned, NodeId.None) is { Value: > 0 } next)
        {
            planned = planned with { Desired = planned.Desired.Add(new(new((ulong)planned.Desired.Length + 1), next, ReplicaRole.Voter)) };
        }

        return [.. planned.Desired.Select(static placement => placement.Node).Order()];
    }

    // The members that a group is assumed to have until its leader first reports them to the map.
    private ImmutableArray<Placement> AssumedMembers(ShardPlacements shard) =>
        shard.InitialVotersIfUnreported(Keyspaces) is { IsEmpty: false } voters
            ? [.. voters, .. shard.Desired.Where(static replica => replica.Role == ReplicaRole.Learner)]
            : [.. shard.Desired.Where(static replica => replica.Role != ReplicaRole.None)];

    // A site adds no redundancy while it is still copying data, or while it waits to move to a member that no other
    // site uses.
    private PlacedGroup AsSite(PlacedGroup group, KeyspaceSite site)
    {
        Keyspace keyspace = Keyspaces.Find(site.Shard)!;
        bool needsMove = MisplacedHosts(keyspace, site).Any() && Nodes.Any(member =>
            member is { IsVoter: true, Mode: not MemberMode.Leaving } && !group.Voters.Contains(member.Node)
            && member.Traits.IsInRegion(site.Region) && Table.SiteRulesAllow(Keyspaces, site.Shard, member.Node));
        return group with
        {
            IsUnderReplicated = group.IsUnderReplicated || site.IsCatchingUp || needsMove,
            IsKeyspaceAvailable = SiteHealthOf(keyspace).IsAvailable,
        };
    }

    private IEnumerable<NodeId> MisplacedHosts(Keyspace keyspace, KeyspaceSite site) =>
        Table.Find(site.Shard) is not { ReplicationFactor: > 0 } placed
            ? []
            : placed.Desired.Select(static replica => replica.Node)
            .Where(holder => Table.Traits.ContainsKey(holder) && (site.Region.Length > 0
                ? !Table.TraitsOf(holder).IsInRegion(site.Region)
                : Table.MembersOfOtherSites(keyspace, site.Shard).Contains(holder)));

    private NodeLoad? CurrentLoadOf(NodeFacts member) => member.Load is not { } load ? null : load with
    {
        Shards =
        [
            .. load.Shards.Where(replica => member.Traits.IsStandby || MayHold(member.Node, Table.Find(replica.Shard)))
                .Select(replica => replica with { IsLeader = replica.IsLeader && member.IsReachable }),
        ],
        OutgoingSnapshots = member.IsReachable ? load.OutgoingSnapshots : [],
    };

    // This node's map may not have a new shard yet.
    private static bool MayHold(NodeId node, ShardPlacements? shard) =>
        shard is null || shard.Desired.Any(placement => placement.Node == node) || shard.Members.Any(placement => placement.Node == node);
}
