using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Decides when and where to rebuild a site (an independent full copy of a keyspace) whose members an operator has
/// removed or drained. See Sites.md.
/// </summary>
internal static class SiteRebuilds
{
    /// <summary>
    /// Returns the next site to replace, with its new members; null if no site needs to be replaced, or no member can
    /// host the replacement.
    /// </summary>
    public static PlacementChange.Site? Next(PlacementReport report, Keyspace keyspace)
    {
        SiteHealth census = report.SiteHealthOf(keyspace);
        if (!census.HasServingSite) { return null; }
        foreach (KeyspaceSite site in keyspace.Sites.Where(site => census.HasNoMembers(site) || IsDrained(site)))
        {
            int replicas = report.Table.Find(site.Shard)?.ReplicationFactor ?? 0;
            NodeId[] occupied = [.. report.Table.MembersOfOtherSites(keyspace, site.Shard)];
            bool mayShare = census.HasNoMembers(site) && census.LacksSitesWithData;
            ImmutableArray<NodeId> members = SitePlacer.Choose(
                WithFreeSpace(report, keyspace), [site.Region], replicas, occupied, mayShare,
                report.Table.LabelOf(keyspace))[0].Members;
            if (!members.IsEmpty) { return new(site.Shard, IsCaughtUp: false) { Members = members }; }
        }

        return null;

        bool IsDrained(KeyspaceSite site) => census.MembersOf(site).ToArray() is [var soleHost]
            && report.Table.TraitsOf(soleHost).Mode == MemberMode.Leaving && census.CanDeclareLost(site, soleHost);
    }

    // Returns a copy of the placement report with only those members whose disks can take a copy of the keyspace.
    private static PlacementReport WithFreeSpace(PlacementReport report, Keyspace keyspace)
    {
        Dictionary<ShardId, (NodeId Leader, long Bytes)> usage = report.LeadersAndSizes();
        long bytes = keyspace.Sites.Max(site => usage.GetValueOrDefault(site.Shard).Bytes);
        return report with { Nodes = [.. report.Nodes.Where(HasFreeSpace)] };

        bool HasFreeSpace(NodeFacts member) => member.Load is { } load
            && ((Int128)load.TotalBytes - load.FreeBytes + bytes) * 100 / Math.Max(1, load.TotalBytes) is var percent
            && (load.TotalBytes == 0 || percent <= report.Limits.FullPercent);
    }
}
