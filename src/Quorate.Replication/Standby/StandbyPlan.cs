using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The progress of a replica in the standby region. The numeric values are sent between members.</summary>
internal enum StandbyReplicaStage : byte
{
    /// <summary>The replica had no data at the previous report and still has none, so nothing relies on it.</summary>
    Empty = 0,

    /// <summary>The replica has not received its first snapshot, or (for a volume) its files.</summary>
    Copying = 1,

    /// <summary>The replica has data, but lags or is not yet known to be consistent with the other shards.</summary>
    HasData = 2,

    /// <summary>The replica has caught up, and can replace another replica.</summary>
    CaughtUp = 3,
}

/// <summary>What a standby member reports about a replica, as of a <see cref="ShardPlacements.DesiredAt"/>.</summary>
internal readonly record struct StandbyReplicaStatus(LogIndex DesiredAt, StandbyReplicaStage Stage);

/// <summary>
/// Places the replicas of the standby region (the non-voting members for disaster recovery). It runs
/// <see cref="PlacementPlan"/> as if the standby members were the whole cluster. A move takes two steps: the first step
/// adds a replica, and a later step drops the surplus replica. See Standby.md.
/// </summary>
internal sealed class StandbyPlan(PlacementTable table, ImmutableArray<NodeFacts> nodes, KeyspaceList keyspaces)
{
    private readonly StandbyLayout _layout = new(table, keyspaces);
    private readonly Dictionary<NodeId, NodeFacts> _members = nodes.ToDictionary(static member => member.Node);

    /// <summary>The next steps, at most one for each shard.</summary>
    public ImmutableArray<PlacementStep> Make(PlacementLimits limits)
    {
        bool isSwitching = nodes.Any(static member => member.Traits.Standby == StandbyRole.Promoting);
        if (!table.DistributesStandby || isSwitching || !_layout.Members.All(_members.ContainsKey)) { return []; }
        ShardPlacements[] shards =
            [.. table.All.Where(shard => _layout.ReplicaCountOf(shard.Shard) < _layout.Members.Count).Select(
                AsRegionShard)];
        if (shards.Length == 0) { return []; }
        Dictionary<ShardId, ReplicaLoad> sizes = nodes.SelectMany(static member => member.Load?.Shards ?? [])
            .OrderByDescending(static replica => replica.Bytes).DistinctBy(static replica => replica.Shard)
            .ToDictionary(static replica => replica.Shard);
        ImmutableArray<NodeFacts> members =
            [.. _layout.Members.Select(item => AsFullMember(_members[item], shards, sizes))];
        PlacementTable region = shards.Aggregate(PlacementTable.Empty, static (all, item) => all.With(item));
        var draft = new PlanDraft(region, members, limits);

        // Surplus replicas on members that are lost or out of disk space are dropped here, because the general planner
        // might choose to drop a different replica.
        IEnumerable<PlacementStep> drops =
            from shard in shards.Where(shard => HasSurplus(shard) && MayChange(shard.Shard))
            from host in PlanDraft.HostsOf(shard)
            where (IsLostOrRefusesWrites(host) || draft.DiskPercentOf(host) > limits.FullPercent)
                && MayDrop(shard, host)
            select new PlacementStep(
                PlacementReason.Surplus, shard.Shard, shard.DesiredAt, NodeId.None, host, draft.SizeOf(shard));
        List<PlacementStep> steps = [.. drops];
        foreach (PlacementStep step in PlacementPlan.Make(region, members, limits, new HashSet<ShardId>()).Steps)
        {
            ShardPlacements shard = region.Find(step.Shard)!;
            if (!MayChange(step.Shard)) { continue; }
            if (step.To == NodeId.None)
            {
                if (MayDrop(shard, step.From)) { steps.Add(step); }
            }
            else if (StageOf(shard, step.From) == StandbyReplicaStage.Empty) { steps.Add(step); }
            else if (step.Reason != PlacementReason.FullDisk || IsLostOrRefusesWrites(step.From)
                || !shards.Any(other => HasSurplus(other) && other.DesiredOn(step.From) is not null))
            {
                steps.Add(step with { From = NodeId.None });
            }
        }

        if (steps.Count == 0 && !shards.Any(HasSurplus)) { steps.AddRange(RelieveMembersWithAllShards(draft).Take(1)); }
        return [.. steps.DistinctBy(static step => step.Shard).Take(limits.MaxSteps)];
    }

    // Moves a replica off a member that holds every shard. The general planner tolerates an imbalance of two replicas,
    // so with few shards all replicas would stay on the first members. The target remains less loaded than the source,
    // so dropping the surplus replica does not undo the move.
    private static IEnumerable<PlacementStep> RelieveMembersWithAllShards(PlanDraft draft) =>
        from source in draft.Nodes.Select(static member => member.Node)
        where draft.Shards.All(shard => shard.DesiredOn(source) is not null)
        from label in draft.Labels
        let shares = draft.Shares(label)
        from shard in draft.Shards.Where(shard => shard.Label == label && draft.IsSettled(shard))
        let to = draft.ChooseTarget(shard, source)
        where shares.ContainsKey(source) && shares.ContainsKey(to)
            && PlacementPlan.KeepsZoneBalance(draft, shard, source, to)
            && 2 * (shares[source].Above - shares[to].Above) > 3 * draft.CostOf(shard)
        select new PlacementStep(
            PlacementReason.Balance, shard.Shard, shard.DesiredAt, to, NodeId.None, draft.SizeOf(shard));

    private static bool HasSurplus(ShardPlacements shard) => shard.Desired.Length > shard.ReplicationFactor;

    // Presents a standby member to the planner as a full (voting) member. Its replicas count with their final size,
    // even while they are being copied.
    private static NodeFacts AsFullMember(
        NodeFacts member, ShardPlacements[] shards, Dictionary<ShardId, ReplicaLoad> sizes)
    {
        member = member with { IsVoter = true, Traits = member.Traits with { Standby = StandbyRole.None } };
        if (member.Load is not { } load) { return member; }
        ShardPlacements[] hosted =
            [.. shards.Where(shard => shard.DesiredOn(member.Node) is not null && sizes.ContainsKey(shard.Shard))];

        // The planner itself accounts for replicas that are not yet members of their group.
        long incomingBytes = hosted.Where(
            shard => member.StandbyReplicas.GetValueOrDefault(shard.Shard).Stage < StandbyReplicaStage.HasData
                && (shard.Members.IsEmpty || shard.Members.Any(replica => replica.Node == member.Node)))
            .Select(shard => sizes[shard.Shard]).Where(static replica => replica.Volume is null).Sum(
                static replica => replica.Bytes);
        return member with
        {
            Load = load with
            {
                FreeBytes = load.FreeBytes - incomingBytes,
                Shards = [.. hosted.Select(shard => sizes[shard.Shard])],
            },
        };
    }

    // Presents a shard to the planner with only its standby replicas. To keep the planner from changing a shard, its
    // reported members are made to differ from its desired members.
    private ShardPlacements AsRegionShard(ShardPlacements shard)
    {
        ImmutableArray<Placement> desired =
            [.. _layout.AssignedMembersOf(shard.Shard).Select(
                host => shard.DesiredOn(host)!.Value with { Role = ReplicaRole.Voter })];
        int factor = _layout.ReplicationFactorOf(shard.Shard);
        bool isCopying = desired.Length != factor && desired is [_, .., var newest]
            && !IsLostOrRefusesWrites(newest.Node)
            && StageOf(shard, newest.Node) < StandbyReplicaStage.HasData;
        bool mustWait = !MayChange(shard.Shard) || (desired.Length > factor
            && desired.Any(
                host =>
                    !IsLostOrRefusesWrites(host.Node) && StageOf(shard, host.Node) != StandbyReplicaStage.CaughtUp));
        return shard with
        {
            Desired = desired,
            Members = isCopying ? desired[..^1] : mustWait ? [] : desired,
            ReplicationFactor = factor,
            Label = _layout.Members.Count(host => _members[host].HasLabel(shard.Label)) >= factor ? shard.Label : "",
        };
    }

    private bool MayChange(ShardId id) => table.Find(id) is { } shard && shard.Desired.SequenceEqual(shard.Members)
        && !(keyspaces.Find(id)?.ActiveSplit is { } split && (split.Parent == id || split.Child.Shard == id));

    // A replica on a member that is lost or refuses writes may be dropped once the other replicas have data, because
    // that replica may keep them from catching up.
    private bool MayDrop(ShardPlacements shard, NodeId host)
    {
        NodeId[] others = [.. PlanDraft.HostsOf(shard).Where(other => other != host)];
        return others.Count(other => StageOf(shard, other) == StandbyReplicaStage.CaughtUp) >= shard.ReplicationFactor
            || (IsLostOrRefusesWrites(host) && others.Length >= shard.ReplicationFactor
                && others.Any(other => !IsLostOrRefusesWrites(other))
                && others.All(
                    other => IsLostOrRefusesWrites(other) || StageOf(shard, other) >= StandbyReplicaStage.HasData));
    }

    private bool IsLostOrRefusesWrites(NodeId member) =>
        _members[member] is { IsLost: true } or { RefusesWrites: true };

    // Only a report about the current version of the shard's placement can justify a drop.
    private StandbyReplicaStage StageOf(ShardPlacements shard, NodeId member) =>
        _members.GetValueOrDefault(member) is { IsReachable: true } facts
        && facts.StandbyReplicas.TryGetValue(shard.Shard, out StandbyReplicaStatus status)
        && status.DesiredAt == shard.DesiredAt
            ? status.Stage
            : StandbyReplicaStage.Copying;
}
