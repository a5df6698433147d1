using Quorate.Core;

namespace Quorate.StateMachines.Cluster;

/// <summary>The map's own rules for standby replicas. The planner, which knows the sizes, improves on them.</summary>
internal static class StandbyPlaces
{
    /// <summary>The standby members that get a replica of a new shard, or after a change of the members.</summary>
    public static IEnumerable<NodeId> Missing(PlacementTable table, KeyspaceList keyspaces, ShardPlacements shard)
    {
        var layout = new StandbyLayout(table, keyspaces);
        List<NodeId> holders = [.. layout.Members.Where(member => shard.DesiredOn(member) is not null)];
        (int held, int factor) = (holders.Count, layout.ReplicationFactorOf(shard.Shard));
        if (factor == layout.Members.Count) { return layout.Members.Except(holders); }

        // The holders of the old shard create the new one from its half.
        if (keyspaces.Find(shard.Shard)?.SplitThatCreated(shard.Shard) is { Stage: SplitStage.Begun } split
            && held == 0)
        {
            return layout.AssignedMembersOf(split.Parent);
        }

        ulong first = shard.Shard.Value * (ulong)factor;
        while (holders.Count < factor)
        {
            holders.Add(layout.Members.Except(holders).Select(table.TraitsOf)
                .OrderByDescending(member => member.Labels.Satisfies(shard.Label))
                .ThenBy(member => holders.Count(other => table.TraitsOf(other).Zone == member.Zone))
                .ThenBy(member => (first + (ulong)member.StandbyNumber) % (ulong)layout.Members.Count).First().Node);
        }

        return holders.Skip(held);
    }

    /// <summary>True if a <see cref="PlacementChange.StandbyMove"/> still fits the map.</summary>
    public static bool MayMove(PlacementTable table, KeyspaceList keyspaces, PlacementChange.Move move)
    {
        var layout = new StandbyLayout(table, keyspaces);
        ShardPlacements shard = table.Find(move.Shard)!;
        IReadOnlyList<NodeId> holders = layout.AssignedMembersOf(move.Shard);
        return table.DistributesStandby && shard.DesiredAt == move.DesiredAt
            && keyspaces.Find(move.Shard)?.ActiveSplit?.Parent != move.Shard
            && (move.From == NodeId.None
                || (holders.Contains(move.From) && shard.DesiredOn(move.From) is { Role: ReplicaRole.Learner }))
            && (move.To == NodeId.None
                ? holders.Count > layout.ReplicationFactorOf(move.Shard)
                : table.IsStandby(move.To) && shard.Desired.All(one => one.Node != move.To));
    }
}
