using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.DynamoDb.Simulation;

/// <summary>Replaces a site by an empty one, after a partition in which it reached only one other member.</summary>
internal sealed record LostSites : SimFault
{
    public override ImmutableArray<string> Rows => ["D13"];

    internal override void Start(SimCluster cluster, Prng random, long end)
    {
        ShardId lost = default;
        Every(cluster, random, TimeSpan.FromSeconds(2), end, () =>
        {
            if (cluster.LeaderOf(cluster.Keeper)?.Core!.Keyspaces is not { Count: 1 } list) { return; }
            Keyspace map = list.All.Single();

            // One site is lost at a time, so that every write with W = 2 must survive.
            if (map.Sites.Any(static site => site.IsCatchingUp)) { return; }
            if (lost == default || list.IsDeleted(lost)) { lost = map.Sites[random.Below(map.Sites.Length)].Shard; }
            if (cluster.LeaderOf(lost) is not { } holder) { return; }
            (ShardId site, int heard) = (lost, random.Below(cluster.Nodes.Length));
            cluster.Network.Shape((from, to) => from == holder.Index && to != heard);
            cluster.Strike("D13", "site-lost", holder.Index);
            cluster.After(Math.Min(random.Between(1_000, 800_000), end - cluster.Now - 1), () =>
                cluster.LeaderOf(cluster.Keeper)?.Do(core => core.ReplaceSite(site, static _ => { })));
            cluster.After(1_000_000, cluster.Network.MendCuts);
        });
    }
}
