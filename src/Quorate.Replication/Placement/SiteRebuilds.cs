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
    /// Returns the next site to replace, with its new members; null if none needs it, or no member can host it.
    /// </summary>
    public static PlacementChange.Site? Next(PlacementReport report, Keyspace keyspace)
    {
        SiteCensus census = report.CensusOf(keyspace);
        if (!census.CanFill) { return null; }
        foreach (KeyspaceSite site in keyspace.Sites.Where(site => census.IsVacant(site) || IsDrained(site)))
        {
            int replicas = report.Table.Find(site.Shard)?.Copies ?? 0;
            NodeId[] taken = [.. report.Table.OtherSites(keyspace, site.Shard)];
            bool mayShare = census.IsVacant(site) && census.NeedsVacantSites;
            ImmutableArray<NodeId> members = SitePlaces.Choose(
                WithRoom(report, keyspace), [site.Region], replicas, taken, mayShare,
                report.Table.LabelOf(keyspace))[0].Members;
            if (!members.IsEmpty) { return new(site.Shard, IsFilled: false) { Members = members }; }
        }

        return null;

        bool IsDrained(KeyspaceSite site) => census.HoldersOf(site).ToArray() is [var only]
            && report.Table.TraitsOf(only).Mode == MemberMode.Leaving && census.CanSpare(site, only);
    }

    // The report with only those members whose disks can take a copy of the keyspace.
    private static PlacementReport WithRoom(PlacementReport report, Keyspace keyspace)
    {
        Dictionary<ShardId, (NodeId Leader, long Bytes)> held = report.Held();
        long bytes = keyspace.Sites.Max(site => held.GetValueOrDefault(site.Shard).Bytes);
        return report with { Nodes = [.. report.Nodes.Where(HasRoom)] };

        bool HasRoom(NodeFacts member) => member.Load is { } load
            && ((Int128)load.TotalBytes - load.FreeBytes + bytes) * 100 / Math.Max(1, load.TotalBytes) is var percent
            && (load.TotalBytes == 0 || percent <= report.Limits.FullPercent);
    }
}
