using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The next steps towards the desired placement of all replicas. A plan is a pure function of the known facts, so every
/// node computes the same one. Following the plans converges to an empty plan. Placements.md has the rules.
/// </summary>
/// <param name="Steps">The replicas to add, remove or move, with at most one step per shard.</param>
/// <param name="Leaders">The leadership transfers.</param>
/// <param name="IsOutage">
/// True if so many members are unreachable at once that disk failures cannot be the cause. Their replicas are then not
/// rebuilt.
/// </param>
public sealed record PlacementPlan(ImmutableArray<PlacementStep> Steps, ImmutableArray<LeaderStep> Leaders, bool IsOutage)
{
    internal const int Refuses = 1000; // The pressure of a member that refuses writes. It gets no leadership.

    private const int MaxPairs = 16; // Balancing considers this many members above their share, and as many below.

    /// <summary>Makes a plan.</summary>
    /// <param name="table">The placement map.</param>
    /// <param name="nodes">All members of the cluster, in order of id.</param>
    /// <param name="limits">The planner's limits.</param>
    /// <param name="resting">The shards whose leader has changed recently.</param>
    /// <param name="keyspaces">
    /// Identifies the shards that are sites (independent full copies of a keyspace). Default: there are none.
    /// </param>
    public static PlacementPlan Make(
        PlacementTable table, ImmutableArray<NodeFacts> nodes, PlacementLimits limits, IReadOnlySet<ShardId> resting,
        KeyspaceList? keyspaces = null)
    {
        ArgumentNullException.ThrowIfNull(table);
        (table, nodes) = (table.Serving, nodes.RemoveAll(static node => node.Traits.IsStandby));
        bool isOutage = IsOutageOf(table, nodes);
        var draft = new PlanDraft(
            table, isOutage ? [.. nodes.Select(static node => node with { IsLost = false })] : nodes, limits,
            keyspaces);
        Repair(draft);
        Drain(draft);
        DropSurplus(draft);
        MoveMisplacedSites(draft);
        FollowLabels(draft);
        SpreadOverZones(draft);
        RelieveDisks(draft, limits);
        Balance(draft, limits);
        if (!limits.BalancesLeaders) { return new(draft.Steps, Lead(draft, resting), isOutage); }
        var spread =
            new LeaderBalancer(new(table, nodes) { Limits = limits, Keyspaces = keyspaces ?? KeyspaceList.Empty });
        IEnumerable<ShardPlacements> calm =
            draft.Shards.Where(one => draft.IsSettled(one) && !resting.Contains(one.Shard));
        return new(draft.Steps, spread.Plan(calm), isOutage);
    }

    // If more than a third of the members, or two whole zones, are unreachable, a network or power failure is likely.
    // Rebuilding replicas would make it worse.
    private static bool IsOutageOf(PlacementTable table, ImmutableArray<NodeFacts> nodes)
    {
        if (!nodes.Any(static node => node.IsLost)) { return false; }
        HashSet<NodeId> holders = // Only shards with a replication factor are rebuilt, so only they count.
            [.. table.All.Where(static shard => shard.Copies > 0).SelectMany(static shard => shard.Wanted).Where(static placement => placement.Part != ReplicaPart.None).Select(static placement => placement.Node)];
        NodeFacts[] silent = [.. nodes.Where(node => !node.IsHeard && node.Mode != MemberMode.Maintenance && holders.Contains(node.Node))];
        int deadZones = nodes.GroupBy(static node => node.Traits.Zone.Split('/')[0], StringComparer.Ordinal).Count(zone => zone.All(silent.Contains));
        return 3 * silent.Length > nodes.Length || deadZones > 1;
    }

    // Replaces missing and lost replicas. The shard with the fewest live replicas goes first. A replication factor of 0
    // means a replica on every full member.
    private static void Repair(PlanDraft draft)
    {
        NodeId[] full = [.. draft.Nodes.Where(static node => node.IsVoter && node.Mode != MemberMode.Leaving).Select(static node => node.Node)];
        foreach (ShardPlacements shard in draft.Shards.Where(draft.IsRepairable).OrderBy(shard => PlanDraft.HoldersOf(shard).Count(draft.IsThere)).ThenBy(static shard => shard.Shard))
        {
            if (draft.IsFull) { return; }
            NodeId[] holders = PlanDraft.HoldersOf(shard);
            if (shard.Copies == 0)
            {
                NodeId lacking = full.FirstOrDefault(node => draft.MayGet(node, shard), NodeId.None);
                if (lacking != NodeId.None) { draft.TryAdd(PlacementReason.Repair, shard, lacking, NodeId.None); }
                continue;
            }

            int there = shard.Wanted.Count(placement => placement.Part == ReplicaPart.Voter && draft.IsThere(placement.Node));
            NodeId lost = holders.FirstOrDefault(holder => !draft.IsThere(holder), NodeId.None);
            if (there >= shard.Copies)
            {
                if (lost != NodeId.None) { draft.TryAdd(PlacementReason.Repair, shard, NodeId.None, lost); }
                continue;
            }

            NodeId receiver = draft.Receiver(shard, lost, isRepair: true, mayLackLabel: true);
            if (receiver != NodeId.None) { draft.TryAdd(PlacementReason.Repair, shard, receiver, lost); }
        }
    }

    // Drains the members that are leaving. A shard without a replication factor keeps at least three replicas, or one
    // on each remaining member if there are fewer. A replica that is still needed stays until it has a successor.
    private static void Drain(PlanDraft draft)
    {
        int fewest = Math.Min(3, draft.Nodes.Count(static node => node is { IsVoter: true, IsLost: false, Mode: not MemberMode.Leaving }));
        foreach (NodeFacts leaving in draft.Nodes.Where(static node => node.Mode == MemberMode.Leaving).ToArray())
        {
            foreach (ShardPlacements shard in draft.Shards.Where(shard => shard.On(leaving.Node) is not null && draft.IsSettled(shard)))
            {
                if (draft.IsFull) { return; }
                NodeId[] others =
                [
                    .. shard.Wanted.Where(one => one.Part == ReplicaPart.Voter && one.Node != leaving.Node)
                        .Select(static one => one.Node),
                ];
                bool areEnough = others.Length >= (shard.Copies > 0 ? shard.Copies : fewest);
                bool areMajority = 2 * others.Count(holder => draft.Find(holder) is { IsHeard: true }) > others.Length;
                NodeId receiver = areEnough ? NodeId.None : Successor(draft, shard, leaving.Node);
                if (areEnough ? areMajority : receiver != NodeId.None) { draft.TryAdd(PlacementReason.Leave, shard, receiver, leaving.Node); }
            }
        }
    }

    // Drops replicas beyond the replication factor: first those on unreachable members, then those in crowded zones,
    // then those on the most loaded member.
    private static void DropSurplus(PlanDraft draft)
    {
        Dictionary<string, SortedDictionary<NodeId, (long Above, long Share)>> shares = SharesByLabel(draft);
        foreach (ShardPlacements shard in draft.Shards.Where(shard => shard.Copies > 0 && draft.IsSettled(shard)))
        {
            if (draft.IsFull) { return; }
            NodeId[] holders = PlanDraft.HoldersOf(shard);

            // A drain can lower a volume's replication factor. The drained replica is then the one to go.
            int drained = draft.IsVolume(shard) ? holders.Count(one => draft.Find(one)?.Mode == MemberMode.Leaving) : 0;
            if (holders.Length - drained <= shard.Copies || draft.IsGrowing(shard)) { continue; }
            NodeId dropped = holders.OrderBy(holder => shard.On(holder)!.Value.Part == ReplicaPart.Voter)
                .ThenBy(holder => draft.Find(holder) is { IsHeard: true })
                .ThenByDescending(holder => draft.Sites.IsMisplaced(holder, shard))
                .ThenBy(holder => draft.HasLabel(holder, shard))
                .ThenBy(holder => ZonesFor(draft, shard, holder)
                    .Excess([.. holders.Where(other => other != holder)], shard.Copies))
                .ThenBy(holder => draft.IsPinned(holder, shard))
                .ThenByDescending(holder => shares[shard.Label].GetValueOrDefault(holder).Above)
                .ThenBy(holder => PlanDraft.TieBreaker(shard.Shard, holder)).First();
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
        foreach (ShardPlacements shard in draft.Shards.Where(draft.Sites.ApplyTo).Where(draft.IsSettled))
        {
            NodeId stray = PlanDraft.HoldersOf(shard).FirstOrDefault(holder => draft.Sites.IsMisplaced(holder, shard));
            if (stray != NodeId.None && draft.Receiver(shard, stray, mayLackLabel: true) is { Value: > 0 } receiver)
            {
                draft.TryAdd(PlacementReason.Zones, shard, receiver, stray);
            }
        }
    }

    // Moves replicas to members with their keyspace's label. A replica can be elsewhere after the keyspace gets a new
    // label, after a repair, or when its member restarts without the label.
    private static void FollowLabels(PlanDraft draft)
    {
        foreach (ShardPlacements shard in draft.Shards.Where(static one => one.Label.Length > 0).Where(draft.IsSettled))
        {
            if (draft.IsFull) { return; }
            NodeId stray = PlanDraft.HoldersOf(shard).Where(holder => !draft.HasLabel(holder, shard))
                .OrderBy(holder => draft.Find(holder) is { IsHeard: true }).FirstOrDefault();
            if (stray != NodeId.None && draft.Receiver(shard, stray) is { Value: > 0 } receiver)
            {
                draft.TryAdd(PlacementReason.Label, shard, receiver, stray);
            }
        }
    }

    // A replica on a member with the label moves only to another such member. Any other replica may move to a member
    // without it.
    private static NodeId Successor(PlanDraft draft, ShardPlacements shard, NodeId holder) =>
        draft.Receiver(shard, holder, mayLackLabel: !draft.HasLabel(holder, shard));

    private static ZoneRules ZonesFor(PlanDraft draft, ShardPlacements shard, NodeId member) =>
        draft.HasLabel(member, shard) ? draft.ZonesOf(shard.Label) : draft.Zones;

    private static Dictionary<string, SortedDictionary<NodeId, (long Above, long Share)>> SharesByLabel(
        PlanDraft draft) => draft.Labels.ToDictionary(static label => label, draft.Shares, StringComparer.Ordinal);

    private static void SpreadOverZones(PlanDraft draft)
    {
        Dictionary<string, SortedDictionary<NodeId, (long Above, long Share)>> shares = SharesByLabel(draft);
        foreach (ShardPlacements shard in draft.Shards.Where(shard => shard.Copies > 0 && draft.IsSettled(shard)))
        {
            if (draft.IsFull) { return; }
            NodeId[] holders = PlanDraft.HoldersOf(shard);
            ZoneRules zones = draft.ZonesOf(shard.Label);
            int excess = zones.Excess(holders, shard.Copies);
            if (excess == 0) { continue; }
            (int Excess, NodeId From, NodeId To) best = holders.Select(holder => (Holder: holder, Receiver: draft.Receiver(shard, holder))).Where(static pair => pair.Receiver != NodeId.None)
                .Select(pair => (zones.Excess([.. holders.Where(other => other != pair.Holder), pair.Receiver], shard.Copies), pair.Holder, pair.Receiver))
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
        foreach (NodeFacts full in draft.Nodes.Where(node => node.IsHeard && draft.PercentOf(node.Node) > limits.FullPercent).ToArray())
        {
            foreach (ShardPlacements shard in draft.Shards.Where(shard => shard.Copies > 0 && shard.On(full.Node) is not null && draft.IsSettled(shard) && draft.SizeOf(shard) > 0)
                .OrderByDescending(draft.SizeOf).ThenBy(static shard => shard.Shard))
            {
                if (Successor(draft, shard, full.Node) is { Value: > 0 } receiver
                    && KeepsZoneBalance(draft, shard, full.Node, receiver))
                {
                    draft.TryAdd(PlacementReason.FullDisk, shard, receiver, full.Node);
                    break; // The freed space is known only after the move.
                }
            }
        }
    }

    // Moves replicas from the members furthest above their share to those furthest below. A replica moves only if it is
    // smaller than half of their gap and keeps the receiver within its share, so no move is ever undone.
    private static void Balance(PlanDraft draft, PlacementLimits limits)
    {
        // Other steps and surplus replicas must finish first, or replicas would move back and forth.
        ShardPlacements[] placed = [.. draft.Shards.Where(shard => shard.Copies > 0 && !draft.IsGrowing(shard))];
        if (!draft.Steps.IsEmpty || placed.Any(static one => PlanDraft.HoldersOf(one).Length > one.Copies)) { return; }
        ShardPlacements[] movable = [.. placed.Where(draft.IsSettled)];

        // A site with one replica is not moved for balance: it needs two members while it moves, and its clients may
        // rely on its location.
        movable = [.. movable.Where(shard => shard.Copies > 1 || !draft.Sites.ApplyTo(shard))];

        // The shards of each label are balanced among the members with that label, independently of other shards.
        foreach (string label in draft.Labels)
        {
            ShardPlacements[] left = [.. movable.Where(shard => shard.Label == label)];
            while (!draft.IsFull && left.Length > 0 && TryBalance(draft, left, limits))
            {
                left = [.. left.Where(draft.IsSettled)];
            }
        }
    }

    private static bool TryBalance(PlanDraft draft, ShardPlacements[] movable, PlacementLimits limits)
    {
        SortedDictionary<NodeId, (long Above, long Share)> shares = draft.Shares(movable[0].Label);
        NodeId[] givers = [.. shares.Where(static node => node.Value.Above > 0).OrderByDescending(static node => node.Value.Above).Take(MaxPairs).Select(static node => node.Key)];
        NodeId[] takers = [.. shares.Where(static node => node.Value.Above < 0).OrderBy(static node => node.Value.Above).Take(MaxPairs).Select(static node => node.Key)];
        foreach (NodeId from in givers)
        {
            foreach (NodeId to in takers)
            {
                long gap = shares[from].Above - shares[to].Above;
                if (!ExceedsTolerance(shares[from], limits) && !ExceedsTolerance(shares[to], limits)) { continue; }
                foreach (ShardPlacements shard in movable.Where(shard => shard.On(from) is not null && 2 * draft.UnitsOf(shard) < gap && draft.UnitsOf(shard) <= -shares[to].Above && draft.MayGet(to, shard))
                    // Large replicas need the fewest moves.
                    .OrderByDescending(draft.UnitsOf).ThenByDescending(shard => PlanDraft.TieBreaker(shard.Shard, to)))
                {
                    if (draft.IsPinned(from, shard)) { continue; }
                    if (KeepsZoneBalance(draft, shard, from, to) && draft.TryAdd(PlacementReason.Balance, shard, to, from)) { return true; }
                }
            }
        }

        return false;
    }

    private static bool ExceedsTolerance((long Above, long Share) node, PlacementLimits limits) =>
        Int128.Abs(node.Above) * 100 > (Int128)node.Share * limits.GapPercent;

    internal static bool KeepsZoneBalance(PlanDraft draft, ShardPlacements shard, NodeId from, NodeId to)
    {
        NodeId[] holders = PlanDraft.HoldersOf(shard);
        ZoneRules zones = ZonesFor(draft, shard, to);
        return zones.Excess([.. holders.Where(holder => holder != from), to], shard.Copies)
            <= zones.Excess(holders, shard.Copies);
    }

    // Release 4's leader balancing, used until all members report pinned leaders. It skips the shards that every member
    // holds, because operators choose their leaders.
    private static ImmutableArray<LeaderStep> Lead(PlanDraft draft, IReadOnlySet<ShardId> resting)
    {
        const int Whole = 1000; // The weight of one leadership.
        Dictionary<ShardId, NodeId> leaders = [];
        foreach (NodeFacts node in draft.Nodes.Where(static node => node is { IsHeard: true, Load: not null }))
        {
            foreach (HeldShard held in node.Load!.Shards.Where(static held => held.IsLeader)) { leaders[held.Shard] = node.Node; }
        }

        var above = new SortedDictionary<NodeId, long>();
        ShardPlacements[] led = [.. draft.Shards.Where(shard => shard.Copies > 1 && draft.IsSettled(shard) && leaders.ContainsKey(shard.Shard) && AbleToLead(draft, shard).Length > 0)];
        foreach (ShardPlacements shard in led)
        {
            NodeFacts[] able = AbleToLead(draft, shard);
            Int128 weights = able.Aggregate(Int128.Zero, static (sum, node) => sum + node.Traits.Weight);
            foreach (NodeFacts node in able) { above[node.Node] = above.GetValueOrDefault(node.Node) - (long)(Whole * (Int128)node.Traits.Weight / weights); }
            above[leaders[shard.Shard]] = above.GetValueOrDefault(leaders[shard.Shard]) + Whole;
        }

        var steps = ImmutableArray.CreateBuilder<LeaderStep>();
        foreach (NodeId from in above.OrderByDescending(static node => node.Value).Select(static node => node.Key).ToArray())
        {
            (ShardId Shard, NodeId To) best = led.Where(shard => leaders[shard.Shard] == from && !resting.Contains(shard.Shard))
                .SelectMany(shard => AbleToLead(draft, shard).Where(node => node.Node != from && node.Load is { Pressure: < Refuses }).Select(node => (shard.Shard, node.Node)))
                .OrderBy(pair => above[pair.Node]).ThenByDescending(static pair => PlanDraft.TieBreaker(pair.Shard, pair.Node)).FirstOrDefault();
            if (best.To == NodeId.None || above[from] - above[best.To] <= 2 * Whole) { continue; }
            steps.Add(new(best.Shard, from, best.To)); // At most one from each member per plan.
            above[from] -= Whole;
            above[best.To] += Whole;
        }

        return steps.ToImmutable();
    }

    private static NodeFacts[] AbleToLead(PlanDraft draft, ShardPlacements shard) =>
        [.. PlanDraft.HoldersOf(shard).Select(draft.Find).OfType<NodeFacts>().Where(static node => node is { IsHeard: true, Mode: MemberMode.Full })];
}
