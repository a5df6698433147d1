using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Chooses the initial voters of sites. A site is a shard with a full copy of its keyspace's data, which keeps serving
/// without the other sites. See Sites.md.
/// </summary>
public static class SitePlaces
{
    /// <summary>Places one site for each region. A site gets fewer members than requested if too few qualify.</summary>
    /// <param name="report">The members.</param>
    /// <param name="regions">The region of each new site, which is empty if the keyspace has no regions.</param>
    /// <param name="replicas">The replicas of each site.</param>
    /// <param name="taken">The members that hold the keyspace's other sites.</param>
    /// <param name="mayShare">
    /// True to let sites share members, as evenly as possible, if there are too few members to keep them apart.
    /// </param>
    /// <param name="label">Members with this label come first. To allow no others, filter the report.</param>
    public static ImmutableArray<SitePlace> Choose(
        PlacementReport report, IEnumerable<string> regions, int replicas, IEnumerable<NodeId> taken,
        bool mayShare = false, string label = "")
    {
        ArgumentNullException.ThrowIfNull(report);
        var draft = new PlanDraft(report.Table, report.Nodes, report.Limits);
        List<NodeId> used = [.. taken];
        return [.. regions.Select(Place)];

        SitePlace Place(string region)
        {
            int first = used.Count;
            while (used.Count < first + replicas && Best(region, used[first..]) is { } next)
            {
                used.Add(next.Node);
            }

            return new(region, [.. used[first..].Order()]);
        }

        NodeFacts? Best(string region, List<NodeId> own) => report.Nodes
            .Where(static member => member is { IsVoter: true, IsHeard: true, Mode: MemberMode.Full })
            .Where(member => mayShare ? report.Table.RegionAdmits(region, member.Node) : member.Traits.IsIn(region))
            .Where(member => !(mayShare || region.Length > 0 ? own : used).Contains(member.Node))
            .OrderBy(member => used.Count(node => node == member.Node))
            .ThenByDescending(member => member.Has(label))
            .ThenBy(member => draft.PercentOf(member.Node) > report.Limits.ReceivePercent)
            .ThenBy(member => Excess([.. region.Length > 0 ? own : used.Distinct(), member.Node]))
            .ThenBy(member => draft.LoadWith(member.Node, report.Limits.BytesOfCopy, label))
            .ThenByDescending(member => PlanDraft.TieBreaker(report.Keyspaces.Next, member.Node))
            .FirstOrDefault();

        int Excess(NodeId[] neighbors) => draft.ZonesOf(label).Excess(neighbors, neighbors.Length);
    }
}
