using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The progress of a replica in the standby region. The numbers are sent between members.</summary>
internal enum CopyStage : byte
{
    /// <summary>It has had no data for some time, so nothing relies on it.</summary>
    Empty = 0,

    /// <summary>It lacks its first snapshot, or its files.</summary>
    Copying = 1,

    /// <summary>It has data, but lags or is not yet known to be consistent with the other shards.</summary>
    Filled = 2,

    /// <summary>It has caught up, and can replace another replica.</summary>
    Current = 3,
}

/// <summary>What a standby member reports about a replica, as of a <see cref="ShardPlacements.WantedAt"/>.</summary>
internal readonly record struct StandbyCopy(LogIndex WantedAt, CopyStage Stage);

/// <summary>
/// Places the replicas of the standby region (the non-voting members for disaster recovery). It runs
/// <see cref="PlacementPlan"/> as if the standby members were the whole cluster. A move takes two steps: one adds a
/// replica, and a later one drops the surplus replica. See Standby.md.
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
            [.. table.All.Where(shard => _layout.ReplicasOf(shard.Shard) < _layout.Members.Count).Select(InRegion)];
        if (shards.Length == 0) { return []; }
        Dictionary<ShardId, HeldShard> sizes = nodes.SelectMany(static member => member.Load?.Shards ?? [])
            .OrderByDescending(static held => held.Bytes).DistinctBy(static held => held.Shard)
            .ToDictionary(static held => held.Shard);
        ImmutableArray<NodeFacts> members =
            [.. _layout.Members.Select(one => AsFullMember(_members[one], shards, sizes))];
        PlacementTable region = shards.Aggregate(PlacementTable.Empty, static (all, one) => all.With(one));
        var draft = new PlanDraft(region, members, limits);

        // Surplus replicas on lost or full members are dropped here, because the general planner might choose another
        // one.
        IEnumerable<PlacementStep> drops =
            from shard in shards.Where(shard => HasSurplus(shard) && MayChange(shard.Shard))
            from holder in PlanDraft.HoldersOf(shard)
            where (IsLostOrFull(holder) || draft.PercentOf(holder) > limits.FullPercent) && MayDrop(shard, holder)
            select new PlacementStep(
                PlacementReason.Surplus, shard.Shard, shard.WantedAt, NodeId.None, holder, draft.SizeOf(shard));
        List<PlacementStep> steps = [.. drops];
        foreach (PlacementStep step in PlacementPlan.Make(region, members, limits, new HashSet<ShardId>()).Steps)
        {
            ShardPlacements shard = region.Find(step.Shard)!;
            if (!MayChange(step.Shard)) { continue; }
            if (step.To == NodeId.None)
            {
                if (MayDrop(shard, step.From)) { steps.Add(step); }
            }
            else if (StageOf(shard, step.From) == CopyStage.Empty) { steps.Add(step); }
            else if (step.Reason != PlacementReason.FullDisk || IsLostOrFull(step.From)
                || !shards.Any(other => HasSurplus(other) && other.On(step.From) is not null))
            {
                steps.Add(step with { From = NodeId.None });
            }
        }

        if (steps.Count == 0 && !shards.Any(HasSurplus)) { steps.AddRange(RelieveMembersWithAllShards(draft).Take(1)); }
        return [.. steps.DistinctBy(static step => step.Shard).Take(limits.MaxSteps)];
    }

    // Moves a replica off a member that holds every shard. The general planner tolerates an imbalance of two replicas,
    // so with few shards all would stay on the first members. The target remains less loaded than the source, so
    // dropping the surplus replica does not undo the move.
    private static IEnumerable<PlacementStep> RelieveMembersWithAllShards(PlanDraft draft) =>
        from giver in draft.Nodes.Select(static member => member.Node)
        where draft.Shards.All(shard => shard.On(giver) is not null)
        from label in draft.Labels
        let shares = draft.Shares(label)
        from shard in draft.Shards.Where(shard => shard.Label == label && draft.IsSettled(shard))
        let to = draft.Receiver(shard, giver)
        where shares.ContainsKey(giver) && shares.ContainsKey(to)
            && PlacementPlan.KeepsZoneBalance(draft, shard, giver, to)
            && 2 * (shares[giver].Above - shares[to].Above) > 3 * draft.UnitsOf(shard)
        select new PlacementStep(
            PlacementReason.Balance, shard.Shard, shard.WantedAt, to, NodeId.None, draft.SizeOf(shard));

    private static bool HasSurplus(ShardPlacements shard) => shard.Wanted.Length > shard.Copies;

    // Presents a standby member to the planner as a full member. Its replicas count with their final size, even while
    // they are being copied.
    private static NodeFacts AsFullMember(
        NodeFacts member, ShardPlacements[] shards, Dictionary<ShardId, HeldShard> sizes)
    {
        member = member with { IsVoter = true, Traits = member.Traits with { Standby = StandbyRole.None } };
        if (member.Load is not { } load) { return member; }
        ShardPlacements[] own =
            [.. shards.Where(one => one.On(member.Node) is not null && sizes.ContainsKey(one.Shard))];

        // The planner itself accounts for replicas that are not yet members of their group.
        long coming = own.Where(one => member.Copies.GetValueOrDefault(one.Shard).Stage < CopyStage.Filled
                && (one.Members.IsEmpty || one.Members.Any(replica => replica.Node == member.Node)))
            .Select(one => sizes[one.Shard]).Where(static held => held.Volume is null).Sum(static held => held.Bytes);
        return member with
        {
            Load = load with { FreeBytes = load.FreeBytes - coming, Shards = [.. own.Select(one => sizes[one.Shard])] },
        };
    }

    // Presents a shard to the planner with only its standby replicas. To keep the planner from changing a shard, its
    // reported members are made to differ from the desired ones.
    private ShardPlacements InRegion(ShardPlacements shard)
    {
        ImmutableArray<Placement> wanted =
            [.. _layout.HoldersOf(shard.Shard).Select(one => shard.On(one)!.Value with { Part = ReplicaPart.Voter })];
        int factor = _layout.FactorOf(shard.Shard);
        bool isCopying = wanted.Length != factor && wanted is [_, .., var newest] && !IsLostOrFull(newest.Node)
            && StageOf(shard, newest.Node) < CopyStage.Filled;
        bool waits = !MayChange(shard.Shard) || (wanted.Length > factor
            && wanted.Any(one => !IsLostOrFull(one.Node) && StageOf(shard, one.Node) != CopyStage.Current));
        return shard with
        {
            Wanted = wanted,
            Members = isCopying ? wanted[..^1] : waits ? [] : wanted,
            Copies = factor,
            Label = _layout.Members.Count(one => _members[one].Has(shard.Label)) >= factor ? shard.Label : "",
        };
    }

    private bool MayChange(ShardId id) => table.Find(id) is { } shard && shard.Wanted.SequenceEqual(shard.Members)
        && !(keyspaces.Find(id)?.Splitting is { } split && (split.Parent == id || split.Child.Shard == id));

    // A replica on a lost or full member may be dropped once the others have data, because it may keep them from
    // catching up.
    private bool MayDrop(ShardPlacements shard, NodeId holder)
    {
        NodeId[] others = [.. PlanDraft.HoldersOf(shard).Where(other => other != holder)];
        return others.Count(other => StageOf(shard, other) == CopyStage.Current) >= shard.Copies
            || (IsLostOrFull(holder) && others.Length >= shard.Copies && others.Any(other => !IsLostOrFull(other))
                && others.All(other => IsLostOrFull(other) || StageOf(shard, other) >= CopyStage.Filled));
    }

    private bool IsLostOrFull(NodeId member) => _members[member] is { IsLost: true } or { RefusesWrites: true };

    // Only a report about the current version of the shard's placement can justify a drop.
    private CopyStage StageOf(ShardPlacements shard, NodeId member) =>
        _members.GetValueOrDefault(member) is { IsHeard: true } facts
        && facts.Copies.TryGetValue(shard.Shard, out StandbyCopy copy) && copy.WantedAt == shard.WantedAt
            ? copy.Stage
            : CopyStage.Copying;
}
