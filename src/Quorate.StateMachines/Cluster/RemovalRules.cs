using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>What speaks against removing a member from the cluster beside the cluster's own group: others may not hold yet, or not any more, what it holds.</summary>
internal static class RemovalRules
{
    /// <summary>Why the shards need a member; None if they do not.</summary>
    /// <param name="node">The member.</param>
    /// <param name="keyspaces">The keyspaces.</param>
    /// <param name="table">Where replicas are; null as long as all members have one of each shard.</param>
    /// <param name="members">All members, as the leader hears them.</param>
    public static KvRefusal Against(
        NodeId node, KeyspaceList keyspaces, PlacementTable? table, ImmutableArray<MemberHealth> members)
    {
        if (IsNeededToSplit(node, keyspaces, members)) { return KvRefusal.Unhealthy; }
        if (table is null) { return KvRefusal.None; }
        var heard =
            members.ToImmutableSortedDictionary(static member => member.Node, static member => member.IsReachable);
        bool holdsSite = false;
        foreach (ShardPlacements shard in Needing(node, keyspaces, table, members))
        {
            if (keyspaces.SiteOf(shard.Shard) is not { } site) { return KvRefusal.Unhealthy; }
            var census = new SiteHealth(keyspaces.Find(shard.Shard)!, table, heard);
            if (shard.ReplicationFactor != 1 && !census.IsUnreachable(site)) { return KvRefusal.Unhealthy; }
            holdsSite |= !census.CanDeclareLost(site, node);
        }

        KvRefusal refusal = ForVolumes(node, keyspaces, table, members);
        return refusal == KvRefusal.None && holdsSite ? KvRefusal.HoldsSite : refusal;
    }

    /// <summary>True if a group that a split is making could not begin without the member: it makes no replica of what it is to give up, and few others have what that begins with.</summary>
    private static bool IsNeededToSplit(NodeId node, KeyspaceList keyspaces, ImmutableArray<MemberHealth> members)
    {
        SortedSet<NodeId> others = [.. members.Where(member => member.IsReachable && member.Node != node).Select(static member => member.Node)];
        return keyspaces.All.Any(keyspace => keyspace.ActiveSplit is { Stage: SplitStage.Begun } begun
            && begun.Voters.Any(voter => voter.Node == node) && 2 * begun.Voters.Count(voter => others.Contains(voter.Node)) <= begun.Voters.Length);
    }

    /// <summary>
    /// Why volumes need the member; None if they do not. Only a volume's own state shows where its files are, so a
    /// member that runs must be drained. One that is down may go, because no member can be added before.
    /// </summary>
    private static KvRefusal ForVolumes(
        NodeId node, KeyspaceList keyspaces, PlacementTable table, ImmutableArray<MemberHealth> members)
    {
        SortedSet<NodeId> others = [.. members.Select(static member => member.Node).Where(other => other != node)];
        foreach (ShardPlacements shard in table.All)
        {
            if (keyspaces.RoleOf(shard.Shard) is not { StoresFiles: true } role) { continue; }
            if (shard.Desired.All(replica => replica.Node != node)) { continue; }
            if (members.Any(member => member.Node == node && member.IsReachable)) { return KvRefusal.HoldsVolumes; }

            // A volume that a recovery has left with too few replicas has nothing more to lose.
            int left = shard.Desired.Count(replica => others.Contains(replica.Node));
            if (left == role.Erasure.Data - 1) { return KvRefusal.HoldsLastFragments; }
        }

        return KvRefusal.None;
    }

    /// <summary>The shards that would lose their majority, or their last copy, with the member.</summary>
    private static IEnumerable<ShardPlacements> Needing(
        NodeId node, KeyspaceList keyspaces, PlacementTable table, ImmutableArray<MemberHealth> members)
    {
        SortedSet<NodeId> all = [.. members.Select(static member => member.Node)];
        SortedSet<NodeId> heard = [.. members.Where(static member => member.IsReachable).Select(static member => member.Node)];
        return table.All.Where(shard => IsNeededBy(shard) || IsNeededAmong(shard.InitialVotersIfUnreported(keyspaces)));

        bool IsNeededAmong(ImmutableArray<Placement> voters) =>
            voters.Any(voter => voter.Node == node) && !(AreEnough(voters, NodeId.None) && AreEnough(voters, node));

        // The group is somewhere between what it has told and what is wanted: who is to get a copy may be its only voter by now, also if that was called off since. Of a new group nobody has
        // told yet.
        bool IsNeededBy(ShardPlacements shard)
        {
            ImmutableArray<Placement> told = shard.Members.IsEmpty ? shard.Desired : shard.Members;
            bool mayVote = told.Any(holder => holder.Node == node && holder.Role == ReplicaRole.Voter) || shard.Desired.Any(wanted => wanted.Node == node && wanted.Role != ReplicaRole.Learner);
            bool canLetGo = AreEnough(told.Where(IsVoter), without: NodeId.None); // Its own vote may be needed for that.
            IEnumerable<Placement> staying =
                told.Where(holder => shard.DesiredRoleOf(holder.Replica) == ReplicaRole.Voter);
            return mayVote && !(canLetGo && AreEnough(told.Where(IsVoter), node) && AreEnough(shard.Desired.Where(IsVoter), node) && AreEnough(staying, node));
        }

        bool AreEnough(IEnumerable<Placement> voters, NodeId without)
        {
            NodeId[] others = [.. voters.Select(static voter => voter.Node).Where(other => other != without && all.Contains(other))];
            return 2 * others.Count(heard.Contains) > others.Length;
        }

        static bool IsVoter(Placement placement) => placement.Role == ReplicaRole.Voter;
    }
}
