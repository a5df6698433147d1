using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Chooses the initial voters of a volume, a shard that stores object data as files (chunks) outside its log. See
/// Volumes.md.
/// </summary>
public static class VolumePlacer
{
    /// <summary>
    /// The number of erasure-coded fragments of one chunk that these members can hold within the limit per zone.
    /// </summary>
    public static int Capacity(IEnumerable<NodeFacts> members, ErasureScheme code)
    {
        NodeFacts[] eligible = RemainingMembers(members);
        int limit = ZoneLimit(eligible, code);
        return eligible.CountBy(static member => member.Traits.Zone).Sum(zone => Math.Min(zone.Value, limit));
    }

    /// <summary>
    /// Chooses the members for a new volume. For an erasure-coded volume, all chosen members must accept writes now.
    /// For a replicated volume, a quorum of them must.
    /// </summary>
    /// <returns>Done; NoLeader if too few members are reachable; NoSpace if too few members have free space.</returns>
    internal static RequestOutcome Choose(
        PlacementReport report, Keyspace keyspace, ShardId volume, ErasureScheme code,
        out ImmutableArray<NodeId> nodes)
    {
        NodeFacts[] eligible = RemainingMembers(report.Nodes);
        int replicas = code.IsNone
            ? Math.Min(eligible.Length, report.Table.VolumeReplicas(keyspace, eligible.Length))
            : code.Fragments;

        // Members without the keyspace's label get a replica only if too few members with the label are left.
        string label = report.Table.LabelOf(keyspace);
        NodeFacts[] labeled = [.. eligible.Where(member => member.HasLabel(label) && !member.IsLost)];
        bool requiresLabel = label.Length > 0 && Capacity(labeled, code) >= replicas;
        if (requiresLabel) { eligible = labeled; }
        int limit = ZoneLimit(eligible, code);
        var draft = new PlanDraft(report.Table, report.Nodes, report.Limits);
        ZoneRules zones = requiresLabel ? draft.ZonesOf(label) : draft.Zones;
        var chosen = new List<NodeFacts>();
        while (chosen.Count < replicas && BestCandidate() is { } next) { chosen.Add(next); }
        nodes = [.. chosen.Select(static member => member.Node).Order()];
        int needed = code.IsNone ? (replicas / 2) + 1 : replicas;
        return chosen.Count(AcceptsWrites) >= needed ? RequestOutcome.Done
            : chosen.Count(static member => member.IsReachable) >= needed ? RequestOutcome.NoSpace
            : RequestOutcome.NoLeader;

        NodeFacts? BestCandidate() => eligible
            .Where(member => chosen.TrueForAll(other => other.Node != member.Node))
            .Where(member => chosen.Count(other => other.Traits.Zone == member.Traits.Zone) < limit)
            .OrderByDescending(
                static member => (AcceptsWrites(member), member.IsReachable, member.Mode == MemberMode.Full))
            .ThenByDescending(member => member.HasLabel(label))
            .ThenBy(member => zones.Excess([.. chosen.Select(static other => other.Node), member.Node], replicas))
            .ThenBy(member => Math.Max(draft.DiskPercentOf(member.Node), report.Limits.ReceivePercent))
            .ThenBy(member => draft.LoadWith(member.Node, report.Limits.ReplicaOverheadBytes, label))
            .ThenByDescending(member => PlanDraft.TieBreaker(volume, member.Node))
            .FirstOrDefault();
    }

    private static NodeFacts[] RemainingMembers(IEnumerable<NodeFacts> members) =>
        [.. members.Where(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving })];

    private static bool AcceptsWrites(NodeFacts member) =>
        member is { IsReachable: true, Load: null or { Pressure: < PlacementPlan.RefusalPressure } };

    // The loss of one zone must not cost more fragments than the erasure code can reconstruct.
    private static int ZoneLimit(NodeFacts[] members, ErasureScheme code) =>
        code.IsNone || members.All(member => member.Traits.Zone == members[0].Traits.Zone) ? int.MaxValue : code.Parity;
}
