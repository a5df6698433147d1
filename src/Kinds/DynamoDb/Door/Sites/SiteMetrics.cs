using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.Raft;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>Writes the metrics of the sites that this member leads.</summary>
internal static class SiteMetrics
{
    private static readonly (string Name, string Type, string Help, Func<SiteHead, long> Read)[] OfSite =
    [
        ("quorate_dynamodb_site_conflicts_total", "counter", "Overwritten concurrent writes that the site recorded.",
            static head => head.Conflicts),
        ("quorate_dynamodb_site_tombstones", "gauge", "Deletions that the site keeps until all others confirm them.",
            static head => head.Tombstones),
        ("quorate_dynamodb_site_serving", "gauge", "1 if the site serves clients, and 0 while it is filling or stale.",
            static head => head.IsServing ? 1 : 0),
    ];

    private static readonly (string Name, string Help, Func<Report, SitePeer, double> Read)[] OfPeer =
    [
        ("quorate_dynamodb_site_lag_seconds", "Time since the site last had all of the peer's changes.", LagOf),
        ("quorate_dynamodb_site_lag_changes", "Changes at the site that the peer has not confirmed yet.",
            static (site, peer) => Math.Max(0, site.Head.End - peer.Confirmed)),
    ];

    public static void Write(MetricsText page, IEnumerable<TableKeyspace> keyspaces)
    {
        Report[] sites = [.. keyspaces.SelectMany(ReportsOf)];
        if (sites.Length == 0) { return; }
        foreach ((string name, string type, string help, Func<SiteHead, long> read) in OfSite)
        {
            page.Begin(name, type, help);
            foreach (Report site in sites) { page.Sample(name, read(site.Head), site.Labels); }
        }

        foreach ((string name, string help, Func<Report, SitePeer, double> read) in OfPeer)
        {
            page.Begin(name, "gauge", help);
            foreach ((Report site, SitePeer peer) in sites.SelectMany(one => one.Links.Peers, ValueTuple.Create))
            {
                page.Sample(name, read(site, peer), [.. site.Labels, ("peer", $"{peer.Id.Value}")]);
            }
        }
    }

    /// <summary>The largest lag of each site that this member leads; infinite unless it follows all peers.</summary>
    public static IEnumerable<(ShardId Shard, double Seconds)> Lags(TableKeyspace keyspace) =>
        from site in ReportsOf(keyspace)
        let lags = site.Links.Peers.Select(
            peer => site.Local.Followed.ContainsKey(peer.Id) ? LagOf(site, peer) : double.PositiveInfinity)
        select (site.Local.Shard, site.Head.IsServing ? lags.DefaultIfEmpty().Max() : double.PositiveInfinity);

    private static IEnumerable<Report> ReportsOf(TableKeyspace keyspace) => (keyspace.Current?.Sites ?? [])
        .Where(site => keyspace.Node.StatusOf(site.Shard)?.Role == Role.Leader)
        .Select(site => keyspace.Sites.Local(site.Shard))
        .Select(site => site.Look(view => new Report(keyspace, site, SiteHead.Of(view), SiteLinks.Of(view))))
        .OfType<Report>();

    // A peer without news is silent for one heartbeat, which is not lag.
    private static double LagOf(Report site, SitePeer peer) => site.Local.CaughtUpAt.TryGetValue(peer.Id, out long at)
        && site.Keyspace.Scheduler.GetElapsedTime(at) is var lag && lag > 2 * LocalSite.Heartbeat
            ? lag.TotalSeconds : 0;

    private sealed record Report(TableKeyspace Keyspace, LocalSite Local, SiteHead Head, SiteLinks Links)
    {
        public (string, string)[] Labels => [("keyspace", Keyspace.Name), ("site", $"{Local.Shard.Value}")];
    }
}
