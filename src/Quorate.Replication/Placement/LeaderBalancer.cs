using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Plans the leadership transfers that balance leaders across the members, in proportion to their weights: first within
/// each sharded keyspace, then over all shards. Placements.md has the rules.
/// </summary>
internal sealed class LeaderBalancer
{
    private const int MaxSteps = 64;
    private const int FullWeight = 4; // Weights are rounded to quarters, so that similar disks count as equal.

    private readonly PlacementReport _report;
    private readonly Dictionary<NodeId, (NodeFacts Facts, long Weight)> _members = [];
    private readonly Dictionary<(NodeId, ShardId), HeldShard> _held = [];
    private readonly Dictionary<ShardId, NodeId> _leaders = [];

    // The number of shards that each member leads in each sharded keyspace. The default shard id holds its total over
    // all keyspaces.
    private readonly Dictionary<(NodeId, ShardId Keyspace), int> _counts = [];

    public LeaderBalancer(PlacementReport report)
    {
        _report = report;
        NodeFacts[] full = [.. report.Nodes.Where(static member => member.IsVoter)];
        long median = full.Select(static one => one.Traits.Weight).Order().ElementAtOrDefault((full.Length - 1) / 2);
        foreach (NodeFacts member in full)
        {
            Int128 weight = (((Int128)member.Traits.Weight * FullWeight) + (median / 2)) / median;
            _members[member.Node] = (member, (long)Int128.Clamp(weight, 1, FullWeight));
            foreach (HeldShard held in member.IsHeard ? member.Load?.Shards ?? [] : [])
            {
                _held[(member.Node, held.Shard)] = held;
                if (held.IsLeader && _leaders.TryAdd(held.Shard, member.Node)) { Count(member.Node, held.Shard, 1); }
            }
        }
    }

    /// <summary>Plans at most one transfer for each of these shards.</summary>
    public ImmutableArray<LeaderStep> Plan(IEnumerable<ShardPlacements> shards)
    {
        var steps = ImmutableArray.CreateBuilder<LeaderStep>();
        foreach (ShardPlacements shard in shards.Where(MayMove).OrderByDescending(one => Leads(_leaders[one.Shard])))
        {
            (NodeId from, ShardId keyspace) = (_leaders[shard.Shard], ShardedKeyspaceOf(shard.Shard));
            NodeId[] preferred = Preferred(shard);
            NodeId to = preferred.Where(one => CanTakeOver(one, shard.Shard))
                .Where(one => !preferred.Contains(from) || ImprovesBalance(from, one, keyspace))
                .OrderBy(one => LoadAfter(one, keyspace)).ThenBy(one => LoadAfter(one, default))
                .ThenByDescending(one => PlanDraft.TieBreaker(shard.Shard, one)).FirstOrDefault();
            if (to == NodeId.None) { continue; }
            steps.Add(new(shard.Shard, from, to));
            if (steps.Count == MaxSteps) { break; }
            Count(from, shard.Shard, -1);
            Count(to, shard.Shard, 1);
        }

        return steps.ToImmutable();
    }

    /// <summary>The members that could take over a shard's leadership now.</summary>
    public IEnumerable<NodeId> Successors(ShardPlacements shard) =>
        Preferred(shard).Where(member => _leaders.ContainsKey(shard.Shard) && CanTakeOver(member, shard.Shard));

    // The leader of the first shard is never moved, because etcd's clients and tools watch it. Neither is one that an
    // operator has pinned.
    private bool MayMove(ShardPlacements shard) => shard.Shard != ShardId.First
        && _leaders.TryGetValue(shard.Shard, out NodeId leader) && !_held[(leader, shard.Shard)].IsPinned;

    // The voters that should lead the shard, by label and region. This depends only on the map, so a flapping member
    // does not change it.
    private NodeId[] Preferred(ShardPlacements shard)
    {
        MemberTraits[] voters =
        [
            .. shard.Wanted.Where(one => one.Part == ReplicaPart.Voter && _members.ContainsKey(one.Node))
                .Select(one => _members[one.Node].Facts.Traits),
        ];
        Keyspace? keyspace = _report.Keyspaces.Find(shard.Shard);
        string label = keyspace?.Shard == shard.Shard ? _report.Table.LabelOf(keyspace) : shard.Label;
        string region = keyspace?.RoleOf(shard.Shard).Region is [_, ..] own ? own : RegionWithQuorum(voters);
        MemberTraits[] labeled = Narrow(voters, one => one.Labels.Satisfies(label));
        return [.. Narrow(labeled, one => one.IsIn(region)).Select(static one => one.Node)];

        static MemberTraits[] Narrow(MemberTraits[] all, Predicate<MemberTraits> isBetter) =>
            Array.FindAll(all, isBetter) is [_, ..] better ? better : all;
    }

    private static string RegionWithQuorum(MemberTraits[] voters) =>
        voters.CountBy(static one => one.Zone.Split('/')[0], StringComparer.Ordinal)
            .FirstOrDefault(region => 2 * region.Value > voters.Length).Key ?? "";

    private bool CanTakeOver(NodeId member, ShardId shard) =>
        _held.TryGetValue((member, shard), out HeldShard held) && held is { IsLeader: false, IsUnready: false }
        && held.Unheard <= _held[(_leaders[shard], shard)].Unheard
        && _members[member].Facts is { Mode: MemberMode.Full, Traits.Standby: StandbyRole.None, Load: { } load }
        && load.Pressure <= _report.Limits.MaxPressure;

    private bool ImprovesBalance(NodeId from, NodeId to, ShardId keyspace)
    {
        long gain = Gain(keyspace);
        return (gain == 0 ? Gain(default) : gain) > 0;

        long Gain(ShardId among) =>
            (Leads(from, among) * _members[to].Weight) - ((Leads(to, among) + 1) * _members[from].Weight);
    }

    // Weights are 1 to 4, so multiplying by 12 keeps the division exact.
    private long LoadAfter(NodeId member, ShardId keyspace) =>
        12 * (Leads(member, keyspace) + 1) / _members[member].Weight;

    private int Leads(NodeId member, ShardId keyspace = default) => _counts.GetValueOrDefault((member, keyspace));

    private ShardId ShardedKeyspaceOf(ShardId shard) =>
        _report.Keyspaces.Find(shard) is { DataRole.HasSlots: true } keyspace ? keyspace.Shard : default;

    private void Count(NodeId member, ShardId shard, int change)
    {
        _counts[(member, default)] = Leads(member) + change;
        ShardId keyspace = ShardedKeyspaceOf(shard);
        if (keyspace != default) { _counts[(member, keyspace)] = Leads(member, keyspace) + change; }
    }
}
