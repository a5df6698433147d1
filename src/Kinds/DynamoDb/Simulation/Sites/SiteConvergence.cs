using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Simulation;

namespace Quorate.DynamoDb.Simulation;

/// <summary>Demands that the sites of a healed cluster become equal, serve clients and purge what is old.</summary>
internal static class SiteConvergence
{
    private const long WithinMicros = 40_000_000;

    // The sites can be equal while a batch is still under way.
    private const long StableMicros = 1_500_000;

    public static void Await(SimCluster cluster, ShardId first)
    {
        long end = cluster.Now + WithinMicros;
        for (long since = cluster.Now; cluster.Now < since + StableMicros; cluster.RunTo(cluster.Now + 250_000))
        {
            if (FindProblem(cluster, first) is not { } problem) { continue; }
            cluster.Demand(cluster.Now < end, SimCheck.States, problem);
            since = cluster.Now;
        }
    }

    private static string? FindProblem(SimCluster cluster, ShardId first)
    {
        if (cluster.LeaderOf(cluster.Keeper)?.Core!.Keyspaces.Find(first) is not { } map) { return "no map is known"; }
        List<string>? expected = null;
        foreach (KeyspaceSite site in map.Sites)
        {
            using IReadView? view = cluster.LeaderOf(site.Shard)?.Core!.OpenLocalView(site.Shard);
            if (view is null || site.IsCatchingUp) { return $"{site.Shard} has no leader, or is still filling"; }
            if (SiteHead.Of(view) is not { IsServing: true, Tombstones: 0 } || !ChangeHead.Of(view).IsEmpty)
            {
                return $"{site.Shard} stays at {SiteHead.Of(view)} and {ChangeHead.Of(view)} "
                    + $"with {string.Join(", ", SiteLinks.Of(view).Peers)}";
            }

            List<string> items = ItemsOf(view);
            expected ??= items;
            if (items.Except(expected).Concat(expected.Except(items)).FirstOrDefault() is { } odd)
            {
                return $"only one of {map.Sites[0].Shard} and {site.Shard} has {odd}";
            }
        }

        return null;
    }

    private static List<string> ItemsOf(IReadView view)
    {
        List<string> items = [];
        foreach (TableDefinition table in TableQueries.All(view))
        {
            using var rows = new RowCursor(view, RowRange.All(RowKind.Item, table.Id));
            while (rows.MoveNext())
            {
                var item = VersionedItem.Find(view, rows.Row.ToArray());
                items.Add($"{item.Item} of {item.Version.Stamp}");
            }
        }

        return items;
    }
}
