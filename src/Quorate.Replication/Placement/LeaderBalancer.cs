using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Plans the leadership transfers that balance leaders across the members, in proportion to their weights: first within
/// each sharded keyspace, then over all shards. Placements.md describes the rules.
/// </summary>
internal sealed class LeaderBalancer
{
    private const int MaxSteps = 64;
    private const int FullWeight = 4; // Weights are rounded to quarters, so that similar disks count as equal.

    private readonly PlacementReport _report;
    private readonly Dictionary<NodeId, (NodeFacts Facts, long Weight)> _members = [];
    private readonly Dictionary<(NodeId, ShardId), ReplicaLoad> _replicas = [];
    private readonly Dictionary<ShardId, NodeId> _leaders = [];

    // The number of shards that each member leads in each sharded keyspace. The entry with the default shard ID holds
    // the member's total over all keyspaces.
    private readonly Dictionary<(NodeId, ShardId Keyspace), int> _leaderCounts = [];

    public LeaderBalancer(PlacementReport report)
    {
        _report = report;
        NodeFacts[] voters = [.. report.Nodes.Where(static member => member.IsVoter)];
        long median =
            voters.Select(static member => member.Traits.Weight).Order().ElementAtOrDefault((voters.Length - 1) / 2);
        foreach (NodeFacts member in voters)
        {
            Int128 weight = (((Int128)member.Traits.Weight * FullWeight) + (median / 2)) / median;
            _members[member.Node] = (member, (long)Int128.Clamp(weight, 1, FullWeight));
            foreach (ReplicaLoad replica in member.IsReachable ? member.Load?.Shards ?? [] : [])
            {
                _replicas[(member.Node, replica.Shard)] = replica;
                if (replica.IsLeader && _leaders.TryAdd(replica.Shard, member.Node))
                {
                    AdjustCounts(member.Node, replica.Shard, 1);
                }
            }
        }
    }

    /// <summary>Plans at most one transfer for each of these shards.</summary>
    public ImmutableArray<LeaderStep> Plan(IEnumerable<ShardPlacements> shards)
    {
        var steps = ImmutableArray.CreateBuilder<LeaderStep>();
        foreach (ShardPlacements shard in shards.Where(MayMove).OrderByDescending(
            candidate => LeaderCount(_leaders[candidate.Shard])))
        {
            (NodeId from, ShardId keyspace) = (_leaders[shard.Shard], ShardedKeyspaceOf(shard.Shard));
            NodeId[] preferred = PreferredLeaders(shard);
            NodeId to = preferred.Where(candidate => CanTakeOver(candidate, shard.Shard))
                .Where(candidate => !preferred.Contains(from) || ImprovesBalance(from, candidate, keyspace))
                .OrderBy(candidate => LoadAfter(candidate, keyspace)).ThenBy(candidate => LoadAfter(candidate, default))
                .ThenByDescending(candidate => PlanDraft.TieBreaker(shard.Shard, candidate)).FirstOrDefault();
            if (to == NodeId.None) { continue; }
            steps.Add(new(shard.Shard, from, to));
            if (steps.Count == MaxSteps) { break; }
            AdjustCounts(from, shard.Shard, -1);
            AdjustCounts(to, shard.Shard, 1);
        }

        return steps.ToImmutable();
    }

    /// <summary>The members that could take over a shard's leadership now.</summary>
    public IEnumerable<NodeId> Successors(ShardPlacements shard) =>
        PreferredLeaders(shard).Where(member => _leaders.ContainsKey(shard.Shard) && CanTakeOver(member, shard.Shard));

    // The leadership of the first shard is never moved, because etcd's clients and tools monitor that leader. A
    // leadership that an operator has pinned is not moved either.
    private bool MayMove(ShardPlacements shard) => shard.Shard != ShardId.First
        && _leaders.TryGetValue(shard.Shard, out NodeId leader) && !_replicas[(leader, shard.Shard)].IsPinned;

    // The voters that should lead the shard, by label and region. The result depends only on the placement map, so a
    // member whose connection is flapping does not change the result.
    private NodeId[] PreferredLeaders(ShardPlacements shard)
    {
        MemberTraits[] voters =
        [
            .. shard.Desired.Where(voter => voter.Role == ReplicaRole.Voter && _members.ContainsKey(voter.Node))
                .Select(voter => _members[voter.Node].Facts.Traits),
        ];
        Keyspace? keyspace = _report.Keyspaces.Find(shard.Shard);
        string label = keyspace?.Shard == shard.Shard ? _report.Table.LabelOf(keyspace) : shard.Label;
        string region =
            keyspace?.RoleOf(shard.Shard).Region is [_, ..] siteRegion ? siteRegion : RegionWithQuorum(voters);
        MemberTraits[] labeled = PreferMatching(voters, voter => voter.Labels.Satisfies(label));
        return [.. PreferMatching(labeled, voter => voter.IsInRegion(region)).Select(static voter => voter.Node)];

        static MemberTraits[] PreferMatching(MemberTraits[] all, Predicate<MemberTraits> matches) =>
            Array.FindAll(all, matches) is [_, ..] matching ? matching : all;
    }

    private static string RegionWithQuorum(MemberTraits[] voters) =>
        voters.CountBy(static voter => voter.Zone.Split('/')[0], StringComparer.Ordinal)
            .FirstOrDefault(region => 2 * region.Value > voters.Length).Key ?? "";

    private bool CanTakeOver(NodeId member, ShardId shard) =>
        _replicas.TryGetValue((member, shard), out ReplicaLoad replica)
            && replica is { IsLeader: false, IsUnreadyToLead: false }
        && replica.UnreachablePeers <= _replicas[(_leaders[shard], shard)].UnreachablePeers
        && _members[member].Facts is { Mode: MemberMode.Full, Traits.Standby: StandbyRole.None, Load: { } load }
        && load.Pressure <= _report.Limits.MaxPressure;

    private bool ImprovesBalance(NodeId from, NodeId to, ShardId keyspace)
    {
        long gain = Gain(keyspace);
        return (gain == 0 ? Gain(default) : gain) > 0;

        long Gain(ShardId scope) =>
            (LeaderCount(from, scope) * _members[to].Weight) - ((LeaderCount(to, scope) + 1) * _members[from].Weight);
    }

    // Weights are 1 to 4, so multiplying by 12 keeps the division exact.
    private long LoadAfter(NodeId member, ShardId keyspace) =>
        12 * (LeaderCount(member, keyspace) + 1) / _members[member].Weight;

    private int LeaderCount(NodeId member, ShardId keyspace = default) =>
        _leaderCounts.GetValueOrDefault((member, keyspace));

    private ShardId ShardedKeyspaceOf(ShardId shard) =>
        _report.Keyspaces.Find(shard) is { DataRole.HasSlots: true } keyspace ? keyspace.Shard : default;

    private void AdjustCounts(NodeId member, ShardId shard, int change)
    {
        _leaderCounts[(member, default)] = LeaderCount(member) + change;
        ShardId keyspace = ShardedKeyspaceOf(shard);
        if (keyspace != default) { _leaderCounts[(member, keyspace)] = LeaderCount(member, keyspace) + change; }
    }
}
