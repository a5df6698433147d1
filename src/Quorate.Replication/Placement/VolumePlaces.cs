using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Chooses the initial voters of a volume, a shard that stores object data as files (chunks) outside its log. See
/// Volumes.md.
/// </summary>
public static class VolumePlaces
{
    /// <summary>
    /// The number of erasure-coded fragments of one chunk that these members can hold within the limit per zone.
    /// </summary>
    public static int Capacity(IEnumerable<NodeFacts> members, ErasureScheme code)
    {
        NodeFacts[] staying = Staying(members);
        int limit = ZoneLimit(staying, code);
        return staying.CountBy(static member => member.Traits.Zone).Sum(zone => Math.Min(zone.Value, limit));
    }

    /// <summary>
    /// Chooses the members for a new volume. All of them must accept writes now if it is erasure-coded, and otherwise a
    /// quorum.
    /// </summary>
    /// <returns>Done; NoLeader if too few members are reachable; NoSpace if too few have room.</returns>
    internal static RequestOutcome Choose(
        PlacementReport report, Keyspace keyspace, ShardId volume, ErasureScheme code,
        out ImmutableArray<NodeId> places)
    {
        NodeFacts[] staying = Staying(report.Nodes);
        int copies = code.IsNone
            ? Math.Min(staying.Length, report.Table.VolumeReplicas(keyspace, staying.Length))
            : code.Fragments;

        // Members without the keyspace's label get a replica only if too few with it are left.
        string label = report.Table.LabelOf(keyspace);
        NodeFacts[] labeled = [.. staying.Where(member => member.Has(label) && !member.IsLost)];
        bool isTied = label.Length > 0 && Capacity(labeled, code) >= copies;
        if (isTied) { staying = labeled; }
        int limit = ZoneLimit(staying, code);
        var draft = new PlanDraft(report.Table, report.Nodes, report.Limits);
        ZoneRules zones = isTied ? draft.ZonesOf(label) : draft.Zones;
        var chosen = new List<NodeFacts>();
        while (chosen.Count < copies && Best() is { } next) { chosen.Add(next); }
        places = [.. chosen.Select(static member => member.Node).Order()];
        int needed = code.IsNone ? (copies / 2) + 1 : copies;
        return chosen.Count(TakesWrites) >= needed ? RequestOutcome.Done
            : chosen.Count(static member => member.IsHeard) >= needed ? RequestOutcome.NoSpace
            : RequestOutcome.NoLeader;

        NodeFacts? Best() => staying
            .Where(member => chosen.TrueForAll(other => other.Node != member.Node))
            .Where(member => chosen.Count(other => other.Traits.Zone == member.Traits.Zone) < limit)
            .OrderByDescending(static member => (TakesWrites(member), member.IsHeard, member.Mode == MemberMode.Full))
            .ThenByDescending(member => member.Has(label))
            .ThenBy(member => zones.Excess([.. chosen.Select(static other => other.Node), member.Node], copies))
            .ThenBy(member => Math.Max(draft.PercentOf(member.Node), report.Limits.ReceivePercent))
            .ThenBy(member => draft.LoadWith(member.Node, report.Limits.BytesOfCopy, label))
            .ThenByDescending(member => PlanDraft.TieBreaker(volume, member.Node))
            .FirstOrDefault();
    }

    private static NodeFacts[] Staying(IEnumerable<NodeFacts> members) =>
        [.. members.Where(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving })];

    private static bool TakesWrites(NodeFacts member) =>
        member is { IsHeard: true, Load: null or { Pressure: < PlacementPlan.Refuses } };

    // The loss of one zone must not cost more fragments than the code can replace.
    private static int ZoneLimit(NodeFacts[] members, ErasureScheme code) =>
        code.IsNone || members.All(member => member.Traits.Zone == members[0].Traits.Zone) ? int.MaxValue : code.Parity;
}
