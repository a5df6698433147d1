using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The next steps towards the desired placement of all replicas. A plan is a pure function of the known facts, so every
/// node computes the same plan. Following the plans converges to an empty plan. Placements.md has the rules.
/// </summary>
/// <param name="Steps">The replicas to add, remove or move, with at most one step per shard.</param>
/// <param name="Leaders">The leadership transfers.</param>
/// <param name="IsOutage">
/// True if so many members are unreachable at once that disk failures cannot be the cause. The replicas of those
/// members are then not rebuilt.
/// </param>
public sealed record PlacementPlan(ImmutableArray<PlacementStep> Steps, ImmutableArray<LeaderStep> Leaders, bool IsOutage)
{
    // The write pressure of a member that refuses writes. Such a member is not made a leader.
    internal const int RefusalPressure = 1000;

    // Balancing considers at most this many members above their share of the load, and at most this many below it.
    private const int MaxBalanceCandidates = 16;

    /// <summary>Makes a plan.</summary>
    /// <param name="table">The placement map.</param>
    /// <param name="nodes">All members of the cluster, in order of id.</param>
    /// <param name="limits">The planner's limits.</param>
    /// <param name="coolingDown">The shards whose leader has changed recently.</param>
    /// <param name="keyspaces">
    /// Identifies the shards that are sites (independent full copies of a keyspace). Default: there are none.
    /// </param>
    public static PlacementPlan Make(
        PlacementTable table, ImmutableArray<NodeFacts> nodes, PlacementLimits limits,
        IReadOnlySet<ShardId> coolingDown,
        KeyspaceList? keyspaces = null)
    {
        ArgumentNullException.ThrowIfNull(table);
        (table, nodes) = (table.WithoutStandby, nodes.RemoveAll(static node => node.Traits.IsStandby));
        bool isOutage = IsOutageOf(table, nodes);
        var draft = new PlanDraft(
            table, isOutage ? [.. nodes.Select(static node => node with { IsLost = false })] : nodes, limits,
            keyspaces);
        Repair(draft);
        Drain(draft);
        DropSurplus(draft);
        MoveMisplacedSites(draft);
        EnforceLabels(draft);
        SpreadOverZones(draft);
        RelieveDisks(draft, limits);
        Balance(draft, limits);
        if (!limits.BalancesLeaders) { return new(draft.Steps, PlanLegacyTransfers(draft, coolingDown), isOutage); }
        var balancer =
            new LeaderBalancer(new(table, nodes) { Limits = limits, Keyspaces = keyspaces ?? KeyspaceList.Empty });
        IEnumerable<ShardPlacements> stable =
            draft.Shards.Where(shard => draft.IsSettled(shard) && !coolingDown.Contains(shard.Shard));
        return new(draft.Steps, balancer.Plan(stable), isOutage);
    }

    // If more than a third of the members, or two whole zones, are unreachable, a network or power failure is likely.
    // Rebuilding replicas would make that failure worse.
    private static bool IsOutageOf(PlacementTable table, ImmutableArray<NodeFacts> nodes)
    {
        if (!nodes.Any(static node => node.IsLost)) { return false; }
        HashSet<NodeId> hosts = // Only shards with a replication factor are rebuilt, so only their hosts count.
            [.. table.All.Where(static shard => shard.ReplicationFactor > 0).SelectMany(static shard => shard.Desired).Where(static placement => placement.Role != ReplicaRole.None).Select(static placement => placement.Node)];
        NodeFacts[] unreachable = [.. nodes.Where(node => !node.IsReachable && node.Mode != MemberMode.Maintenance && hosts.Contains(node.Node))];
        int deadZones = nodes.GroupBy(static node => node.Traits.Zone.Split('/')[0], StringComparer.Ordinal).Count(zone => zone.All(unreachable.Contains));
        return 3 * unreachable.Length > nodes.Length || deadZones > 1;
    }

    // Replaces missing and lost replicas. The shard with the fewest live replicas goes first. A replication factor of 0
    // means a replica on every full member.
    private static void Repair(PlanDraft draft)
    {
        NodeId[] fullMembers = [.. draft.Nodes.Where(static node => node.IsVoter && node.Mode != MemberMode.Leaving).Select(static node => node.Node)];
        foreach (ShardPlacements shard in draft.Shards.Where(draft.IsRepairable).OrderBy(shard => PlanDraft.HostsOf(shard).Count(draft.IsAlive)).ThenBy(static shard => shard.Shard))
        {
            if (draft.IsFull) { return; }
            NodeId[] hosts = PlanDraft.HostsOf(shard);
            if (shard.ReplicationFactor == 0)
            {
                NodeId receiverWithoutReplica =
                    fullMembers.FirstOrDefault(node => draft.CanReceive(node, shard), NodeId.None);
                if (receiverWithoutReplica != NodeId.None)
                {
                    draft.TryAdd(PlacementReason.Repair, shard, receiverWithoutReplica, NodeId.None);
                }

                continue;
            }

            int liveVoters = shard.Desired.Count(placement => placement.Role == ReplicaRole.Voter && draft.IsAlive(placement.Node));
            NodeId lost = hosts.FirstOrDefault(host => !draft.IsAlive(host), NodeId.None);
            if (liveVoters >= shard.ReplicationFactor)
            {
                if (lost != NodeId.None) { draft.TryAdd(PlacementReason.Repair, shard, NodeId.None, lost); }
                continue;
            }

            NodeId receiver = draft.ChooseTarget(shard, lost, isRepair: true, mayLackLabel: true);
            if (receiver != NodeId.None) { draft.TryAdd(PlacementReason.Repair, shard, receiver, lost); }
        }
    }

    // Drains the members that are leaving. A shard without a replication factor keeps at least three replicas, or a
    // replica on each remaining member if fewer than three members remain. A replica that is still needed stays until a
    // member can take its replacement.
    private static void Drain(PlanDraft draft)
    {
        int minReplicas = Math.Min(3, draft.Nodes.Count(static node => node is { IsVoter: true, IsLost: false, Mode: not MemberMode.Leaving }));
        foreach (NodeFacts leaving in draft.Nodes.Where(static node => node.Mode == MemberMode.Leaving).ToArray())
        {
            foreach (ShardPlacements shard in draft.Shards.Where(shard => shard.DesiredOn(leaving.Node) is not null && draft.IsSettled(shard)))
            {
                if (draft.IsFull) { return; }
                NodeId[] others =
                [
                    .. shard.Desired.Where(replica => replica.Role == ReplicaRole.Voter && replica.Node != leaving.Node)
                        .Select(static replica => replica.Node),
                ];
                bool hasEnough = others.Length >= (shard.ReplicationFactor > 0 ? shard.ReplicationFactor : minReplicas);
                bool hasQuorum = 2 * others.Count(host => draft.Find(host) is { IsReachable: true }) > others.Length;
                NodeId receiver = hasEnough ? NodeId.None : ReplacementFor(draft, shard, leaving.Node);
                if (hasEnough ? hasQuorum : receiver != NodeId.None) { draft.TryAdd(PlacementReason.Leave, shard, receiver, leaving.Node); }
            }
        }
    }

    // Drops replicas beyond the replication factor. Non-voters go first, then replicas on unreachable members,
    // misplaced sites, replicas on members without the shard's label, replicas in crowded zones, and finally the
    // replica on the most loaded member.
    private static void DropSurplus(PlanDraft draft)
    {
        Dictionary<string, SortedDictionary<NodeId, (long Above, long Share)>> shares = SharesByLabel(draft);
        foreach (ShardPlacements shard in draft.Shards.Where(
            shard => shard.ReplicationFactor > 0 && draft.IsSettled(shard)))
        {
            if (draft.IsFull) { return; }
            NodeId[] hosts = PlanDraft.HostsOf(shard);

            // A drain can lower a volume's replication factor. The drained replica is then removed by the drain, and is
            // not counted as surplus here.
            int drained =
                draft.IsVolume(shard) ? hosts.Count(member => draft.Find(member)?.Mode == MemberMode.Leaving) : 0;
            if (hosts.Length - drained <= shard.ReplicationFactor || draft.IsGrowing(shard)) { continue; }
            NodeId dropped = hosts.OrderBy(host => shard.DesiredOn(host)!.Value.Role == ReplicaRole.Voter)
                .ThenBy(host => draft.Find(host) is { IsReachable: true })
                .ThenByDescending(host => draft.Sites.IsMisplaced(host, shard))
                .ThenBy(host => draft.HasLabel(host, shard))
                .ThenBy(host => ZonesFor(draft, shard, host)
                    .Excess([.. hosts.Where(other => other != host)], shard.ReplicationFactor))
                .ThenBy(host => draft.IsPinned(host, shard))
                .ThenByDescending(host => shares[shard.Label].GetValueOrDefault(host).Above)
                .ThenBy(host => PlanDraft.TieBreaker(shard.Shard, host)).First();
            if (draft.TryAdd(PlacementReason.Surplus, shard, NodeId.None, dropped))
            {
                shares[shard.Label] = draft.Shares(shard.Label);
            }
        }
    }

    // Moves misplaced sites (independent full copies of a keyspace). A site can be misplaced after an offline restore,
    // or when its member restarts in another region.
    private static void MoveMisplacedSites(PlanDraft draft)
    {
        foreach (ShardPlacements shard in draft.Shards.Where(draft.Sites.IsManagedSite).Where(draft.IsSettled))
        {
            NodeId misplaced = PlanDraft.HostsOf(shard).FirstOrDefault(host => draft.Sites.IsMisplaced(host, shard));
            if (misplaced != NodeId.None
                && draft.ChooseTarget(shard, misplaced, mayLackLabel: true) is { Value: > 0 } receiver)
            {
                draft.TryAdd(PlacementReason.Zones, shard, receiver, misplaced);
            }
        }
    }

    // Moves replicas to members with their keyspace's label. A replica can be on a member without that label after the
    // keyspace gets a new label, after a repair, or when its member restarts without the label.
    private static void EnforceLabels(PlanDraft draft)
    {
        foreach (ShardPlacements shard in draft.Shards.Where(static entry => entry.Label.Length > 0).Where(
            draft.IsSettled))
        {
            if (draft.IsFull) { return; }
            NodeId misplaced = PlanDraft.HostsOf(shard).Where(host => !draft.HasLabel(host, shard))
                .OrderBy(host => draft.Find(host) is { IsReachable: true }).FirstOrDefault();
            if (misplaced != NodeId.None && draft.ChooseTarget(shard, misplaced) is { Value: > 0 } receiver)
            {
                draft.TryAdd(PlacementReason.Label, shard, receiver, misplaced);
            }
        }
    }

    // A replica on a member with the shard's label moves only to another member with that label. Any other replica may
    // move to a member without the label.
    private static NodeId ReplacementFor(PlanDraft draft, ShardPlacements shard, NodeId host) =>
        draft.ChooseTarget(shard, host, mayLackLabel: !draft.HasLabel(host, shard));

    private static ZoneRules ZonesFor(PlanDraft draft, ShardPlacements shard, NodeId member) =>
        draft.HasLabel(member, shard) ? draft.ZonesOf(shard.Label) : draft.Zones;

    private static Dictionary<string, SortedDictionary<NodeId, (long Above, long Share)>> SharesByLabel(
        PlanDraft draft) => draft.Labels.ToDictionary(static label => label, draft.Shares, StringComparer.Ordinal);

    private static void SpreadOverZones(PlanDraft draft)
    {
        Dictionary<string, SortedDictionary<NodeId, (long Above, long Share)>> shares = SharesByLabel(draft);
        foreach (ShardPlacements shard in draft.Shards.Where(
            shard => shard.ReplicationFactor > 0 && draft.IsSettled(shard)))
        {
            if (draft.IsFull) { return; }
            NodeId[] hosts = PlanDraft.HostsOf(shard);
            ZoneRules zones = draft.ZonesOf(shard.Label);
            int excess = zones.Excess(hosts, shard.ReplicationFactor);
            if (excess == 0) { continue; }
            (int Excess, NodeId From, NodeId To) best = hosts.Select(host => (Holder: host, Receiver: draft.ChooseTarget(shard, host))).Where(static pair => pair.Receiver != NodeId.None)
                .Select(pair => (zones.Excess([.. hosts.Where(other => other != pair.Holder), pair.Receiver], shard.ReplicationFactor), pair.Holder, pair.Receiver))
                .OrderBy(static move => move.Item1)
                .ThenBy(move => draft.IsPinned(move.Holder, shard))
                .ThenByDescending(move => shares[shard.Label].GetValueOrDefault(move.Holder).Above)
                .ThenBy(static move => move.Holder).FirstOrDefault((excess, NodeId.None, NodeId.None));
            if (best.Excess < excess) { draft.TryAdd(PlacementReason.Zones, shard, best.To, best.From); }
        }
    }

    // Moves the largest possible replica off each member whose disk is too full.
    private static void RelieveDisks(PlanDraft draft, PlacementLimits limits)
    {
        foreach (NodeFacts full in draft.Nodes.Where(node => node.IsReachable && draft.DiskPercentOf(node.Node) > limits.FullPercent).ToArray())
        {
            foreach (ShardPlacements shard in draft.Shards.Where(shard => shard.ReplicationFactor > 0 && shard.DesiredOn(full.Node) is not null && draft.IsSettled(shard) && draft.SizeOf(shard) > 0)
                .OrderByDescending(draft.SizeOf).ThenBy(static shard => shard.Shard))
            {
                if (ReplacementFor(draft, shard, full.Node) is { Value: > 0 } receiver
                    && KeepsZoneBalance(draft, shard, full.Node, receiver))
                {
                    draft.TryAdd(PlacementReason.FullDisk, shard, receiver, full.Node);
                    break; // The freed space is known only after the move.
                }
            }
        }
    }

    // Moves replicas from the members furthest above their share to those furthest below. A replica moves only if it is
    // cheaper than half of the load difference between the two members, and keeps the receiver within its share, so no
    // move is ever undone.
    private static void Balance(PlanDraft draft, PlacementLimits limits)
    {
        // Other steps and surplus replicas must finish first, or replicas would move back and forth.
        ShardPlacements[] placed =
            [.. draft.Shards.Where(shard => shard.ReplicationFactor > 0 && !draft.IsGrowing(shard))];
        if (!draft.Steps.IsEmpty
            || placed.Any(static entry => PlanDraft.HostsOf(entry).Length > entry.ReplicationFactor))
        {
            return;
        }

        ShardPlacements[] movable = [.. placed.Where(draft.IsSettled)];

        // A site with one replica is not moved for balance: it needs two members while it moves, and its clients may
        // rely on its location.
        movable = [.. movable.Where(shard => shard.ReplicationFactor > 1 || !draft.Sites.IsManagedSite(shard))];

        // The shards of each label are balanced among the members with that label, independently of other shards.
        foreach (string label in draft.Labels)
        {
            ShardPlacements[] remaining = [.. movable.Where(shard => shard.Label == label)];
            while (!draft.IsFull && remaining.Length > 0 && TryBalance(draft, remaining, limits))
            {
                remaining = [.. remaining.Where(draft.IsSettled)];
            }
        }
    }

    private static bool TryBalance(PlanDraft draft, ShardPlacements[] movable, PlacementLimits limits)
    {
        SortedDictionary<NodeId, (long Above, long Share)> shares = draft.Shares(movable[0].Label);
        NodeId[] sources = [.. shares.Where(static node => node.Value.Above > 0).OrderByDescending(static node => node.Value.Above).Take(MaxBalanceCandidates).Select(static node => node.Key)];
        NodeId[] targets = [.. shares.Where(static node => node.Value.Above < 0).OrderBy(static node => node.Value.Above).Take(MaxBalanceCandidates).Select(static node => node.Key)];
        foreach (NodeId from in sources)
        {
            foreach (NodeId to in targets)
            {
                long gap = shares[from].Above - shares[to].Above;
                if (!ExceedsTolerance(shares[from], limits) && !ExceedsTolerance(shares[to], limits)) { continue; }
                foreach (ShardPlacements shard in movable.Where(shard => shard.DesiredOn(from) is not null && 2 * draft.CostOf(shard) < gap && draft.CostOf(shard) <= -shares[to].Above && draft.CanReceive(to, shard))
                    // Large replicas need the fewest moves.
                    .OrderByDescending(draft.CostOf).ThenByDescending(shard => PlanDraft.TieBreaker(shard.Shard, to)))
                {
                    if (draft.IsPinned(from, shard)) { continue; }
                    if (KeepsZoneBalance(draft, shard, from, to) && draft.TryAdd(PlacementReason.Balance, shard, to, from)) { return true; }
                }
            }
        }

        return false;
    }

    private static bool ExceedsTolerance((long Above, long Share) node, PlacementLimits limits) =>
        Int128.Abs(node.Above) * 100 > (Int128)node.Share * limits.TolerancePercent;

    internal static bool KeepsZoneBalance(PlanDraft draft, ShardPlacements shard, NodeId from, NodeId to)
    {
        NodeId[] hosts = PlanDraft.HostsOf(shard);
        ZoneRules zones = ZonesFor(draft, shard, to);
        return zones.Excess([.. hosts.Where(host => host != from), to], shard.ReplicationFactor)
            <= zones.Excess(hosts, shard.ReplicationFactor);
    }

    // Release 4's leader balancing, used until all members report pinned leaders. It skips the shards that every member
    // holds, because operators choose the leaders of those shards.
    private static ImmutableArray<LeaderStep> PlanLegacyTransfers(PlanDraft draft, IReadOnlySet<ShardId> coolingDown)
    {
        const int LeaderWeight = 1000; // The weight of one leadership.
        Dictionary<ShardId, NodeId> leaders = [];
        foreach (NodeFacts node in draft.Nodes.Where(static node => node is { IsReachable: true, Load: not null }))
        {
            foreach (ReplicaLoad replica in node.Load!.Shards.Where(static replica => replica.IsLeader)) { leaders[replica.Shard] = node.Node; }
        }

        var above = new SortedDictionary<NodeId, long>();
        ShardPlacements[] led = [.. draft.Shards.Where(shard => shard.ReplicationFactor > 1 && draft.IsSettled(shard) && leaders.ContainsKey(shard.Shard) && LeaderCandidates(draft, shard).Length > 0)];
        foreach (ShardPlacements shard in led)
        {
            NodeFacts[] candidates = LeaderCandidates(draft, shard);
            Int128 weights = candidates.Aggregate(Int128.Zero, static (sum, node) => sum + node.Traits.Weight);
            foreach (NodeFacts node in candidates) { above[node.Node] = above.GetValueOrDefault(node.Node) - (long)(LeaderWeight * (Int128)node.Traits.Weight / weights); }
            above[leaders[shard.Shard]] = above.GetValueOrDefault(leaders[shard.Shard]) + LeaderWeight;
        }

        var steps = ImmutableArray.CreateBuilder<LeaderStep>();
        foreach (NodeId from in above.OrderByDescending(static node => node.Value).Select(static node => node.Key).ToArray())
        {
            (ShardId Shard, NodeId To) best = led.Where(shard => leaders[shard.Shard] == from && !coolingDown.Contains(shard.Shard))
                .SelectMany(shard => LeaderCandidates(draft, shard).Where(node => node.Node != from && node.Load is { Pressure: < RefusalPressure }).Select(node => (shard.Shard, node.Node)))
                .OrderBy(pair => above[pair.Node]).ThenByDescending(static pair => PlanDraft.TieBreaker(pair.Shard, pair.Node)).FirstOrDefault();
            if (best.To == NodeId.None || above[from] - above[best.To] <= 2 * LeaderWeight) { continue; }
            steps.Add(new(best.Shard, from, best.To)); // Each member gives up at most one leadership per plan.
            above[from] -= LeaderWeight;
            above[best.To] += LeaderWeight;
        }

        return steps.ToImmutable();
    }

    private static NodeFacts[] LeaderCandidates(PlanDraft draft, ShardPlacements shard) =>
        [.. PlanDraft.HostsOf(shard).Select(draft.Find).OfType<NodeFacts>().Where(static node => node is { IsReachable: true, Mode: MemberMode.Full })];
}
