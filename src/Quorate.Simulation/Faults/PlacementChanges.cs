using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>Keyspaces are taken from members of the cluster and given back to them, as a planner would. In the end each must be where it was placed last, and nowhere else.</summary>
public sealed record PlacementChanges : SimFault
{
    /// <summary>Mean time between two.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    internal override void Start(SimCluster cluster, Prng random, long end) => Every(cluster, random, Interval, end, () =>
    {
        if (cluster.LeaderOf(ShardId.Cluster)?.Core?.Map is not { Placements: { } table } map) { return; }
        ShardPlacements[] shards = [.. table.All.Where(static shard => shard.Shard != ShardId.First)];
        if (shards.Length == 0) { return; }
        ShardPlacements shard = shards[random.Below(shards.Length)];
        NodeId node = map.Members[random.Below(map.Members.Length)].Node;
        bool isThere = shard.DesiredOn(node) is not null;
        bool mayLeave = shard.Desired.Count(static placement => placement.Role == ReplicaRole.Voter) > 2;
        ReplicaRole part = isThere && mayLeave ? ReplicaRole.None : random.Chance(1, 5) && !isThere ? ReplicaRole.Learner : ReplicaRole.Voter;
        AnyNode(cluster, random).Do(core => core.Place(new(shard.Shard, node, part)));
    });
}
