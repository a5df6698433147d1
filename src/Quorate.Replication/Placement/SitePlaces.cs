using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>Chooses the initial voters of sites. See Sites.md.</summary>
public static class SitePlaces
{
    /// <summary>Places one site for each region. It gets too few members if no more can hold it.</summary>
    /// <param name="report">The members.</param>
    /// <param name="regions">The region of each new site, which is empty if the keyspace has no regions.</param>
    /// <param name="replicas">The replicas of each site.</param>
    /// <param name="taken">The members that hold the keyspace's other sites.</param>
    public static ImmutableArray<SitePlace> Choose(
        PlacementReport report, IEnumerable<string> regions, int replicas, IEnumerable<NodeId> taken)
    {
        ArgumentNullException.ThrowIfNull(report);
        var draft = new PlanDraft(report.Table, report.Nodes, report.Limits);
        List<NodeId> used = [.. taken];
        return [.. regions.Select(Place)];

        SitePlace Place(string region)
        {
            int first = used.Count;
            while (used.Count < first + replicas && Best(region, used[(region.Length > 0 ? first : 0)..]) is { } next)
            {
                used.Add(next.Node);
            }

            return new(region, [.. used[first..].Order()]);
        }

        NodeFacts? Best(string region, List<NodeId> neighbors) => report.Nodes
            .Where(static member => member is { IsVoter: true, IsHeard: true, Mode: MemberMode.Full })
            .Where(member => member.Traits.IsIn(region) && !used.Contains(member.Node))
            .OrderBy(member => draft.PercentOf(member.Node) > report.Limits.ReceivePercent)
            .ThenBy(member => draft.Zones.Excess([.. neighbors, member.Node], neighbors.Count + 1))
            .ThenBy(member => draft.LoadWith(member.Node, report.Limits.BytesOfCopy))
            .ThenByDescending(member => PlanDraft.Chance(report.Keyspaces.Next, member.Node))
            .FirstOrDefault();
    }
}
