using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>An operator switches to the standby members, again and again, also while a switch is under way.</summary>
public sealed record RegionSwitches : SimFault
{
    /// <summary>The mean time between two requests. Default: 2 s.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(2);

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        Every(cluster, random, Interval, end, () => AnyNode(cluster, random).Do(static core =>
            core.BeginSwitchover(
                core.Map.Placements?.StandbyMembers.FirstOrDefault() ?? NodeId.None, static _ => { })));

    internal override void Mend(SimCluster cluster, TimeSpan within) => cluster.RunUntil(
        static c => c.LeaderOf(ShardId.Cluster)?.Core?.Map.Placements?.Traits.Values
            .All(static member => member.Standby is StandbyRole.None or StandbyRole.Standby) == true,
        within);

    // Exactly one region stands by, and has no vote anywhere.
    internal override void Finish(SimCluster cluster)
    {
        PlacementTable table = cluster.LeaderOf(ShardId.Cluster)!.Core!.Map.Placements!;
        NodeId[] standbys = [.. table.StandbyMembers];
        NodeId[] first = [.. cluster.Nodes.Take(cluster.Options.Nodes).Select(static node => node.Id)];
        bool isRegion = standbys.SequenceEqual(first)
            || standbys.SequenceEqual(cluster.Nodes.Select(static node => node.Id).Except(first));
        cluster.Demand(isRegion, SimCheck.Protocol, $"the standby members are {string.Join(' ', standbys)}");
        var layout = new StandbyLayout(table, cluster.LeaderOf(ShardId.Cluster)!.Core!.Keyspaces);
        foreach (ShardPlacements shard in table.All)
        {
            IEnumerable<NodeId> learners =
                shard.Members.Where(static one => one.Role == ReplicaRole.Learner).Select(static one => one.Node);
            cluster.Demand(
                learners.Order().SequenceEqual(layout.AssignedMembersOf(shard.Shard).Order()), SimCheck.Protocol,
                $"{shard.Shard} has other learners than the standby members");
        }
    }
}
