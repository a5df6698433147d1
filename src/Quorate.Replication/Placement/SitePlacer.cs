using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Chooses the initial voters of sites. A site is a shard with a full copy of its keyspace's data, which keeps serving
/// without the other sites. See Sites.md.
/// </summary>
public static class SitePlacer
{
    /// <summary>Places one site for each region. A site gets fewer members than requested if too few qualify.</summary>
    /// <param name="report">The placement report that lists the candidate members.</param>
    /// <param name="regions">
    /// The region of each new site. A region is the empty string if the keyspace has no regions.
    /// </param>
    /// <param name="replicas">The number of replicas of each site.</param>
    /// <param name="occupied">The members that hold the keyspace's other sites.</param>
    /// <param name="mayShare">
    /// True to let sites share members, as evenly as possible, if there are too few members to keep the sites apart.
    /// </param>
    /// <param name="label">
    /// Members with this label are preferred. To exclude all other members, filter <paramref name="report"/>.
    /// </param>
    public static ImmutableArray<SitePlacement> Choose(
        PlacementReport report, IEnumerable<string> regions, int replicas, IEnumerable<NodeId> occupied,
        bool mayShare = false, string label = "")
    {
        ArgumentNullException.ThrowIfNull(report);
        var draft = new PlanDraft(report.Table, report.Nodes, report.Limits);
        List<NodeId> used = [.. occupied];
        return [.. regions.Select(Place)];

        SitePlacement Place(string region)
        {
            int first = used.Count;
            while (used.Count < first + replicas && BestCandidate(region, used[first..]) is { } next)
            {
                used.Add(next.Node);
            }

            return new(region, [.. used[first..].Order()]);
        }

        NodeFacts? BestCandidate(string region, List<NodeId> siteMembers) => report.Nodes
            .Where(static member => member is { IsVoter: true, IsReachable: true, Mode: MemberMode.Full })
            .Where(
                member => mayShare ? report.Table.RegionAllows(region, member.Node) : member.Traits.IsInRegion(region))
            .Where(member => !(mayShare || region.Length > 0 ? siteMembers : used).Contains(member.Node))
            .OrderBy(member => used.Count(node => node == member.Node))
            .ThenByDescending(member => member.HasLabel(label))
            .ThenBy(member => draft.DiskPercentOf(member.Node) > report.Limits.ReceivePercent)
            .ThenBy(member => ZoneExcess([.. region.Length > 0 ? siteMembers : used.Distinct(), member.Node]))
            .ThenBy(member => draft.LoadWith(member.Node, report.Limits.ReplicaOverheadBytes, label))
            .ThenByDescending(member => PlanDraft.TieBreaker(report.Keyspaces.Next, member.Node))
            .FirstOrDefault();

        int ZoneExcess(NodeId[] neighbors) => draft.ZonesOf(label).Excess(neighbors, neighbors.Length);
    }
}
