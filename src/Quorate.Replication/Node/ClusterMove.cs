using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Moves the records of members and keyspaces from the first shard to the cluster's own group, once all members know how. Remembers no step: whoever leads compares, and
/// proposes the next one. ClusterMove.md has the steps, and why a crash between any two of them does no harm.
/// </summary>
internal sealed class ClusterMove(NodeCore node, ReplicaReconciler keeper)
{
    /// <summary>A tick has passed.</summary>
    public void Tick()
    {
        if (node.Config.ClusterMachine == 0 || node.IsStopping) { return; }
        if (node.Level >= FeatureLevel.Placements && node.Map is { Placements: null } map && map.Keeper == ShardId.Cluster && node.Find(ShardId.Cluster) is { Role: Role.Leader } keeping)
        {
            keeping.AskToMove(HostCommand.BeginPlacements);
        }

        if (node.Find(ShardId.First) is not { IsBlank: false, IsHalted: false } first) { return; }
        ClusterRecordsState state = first.ClusterRecords.State;
        bool isFirstLed = first.Role == Role.Leader;
        if (state == ClusterRecordsState.Kept)
        {
            if (isFirstLed && node.Level >= FeatureLevel.ClusterGroup) { first.AskToMove(HostCommand.Freeze); }
            return;
        }

        if (!node.Has(ShardId.Cluster))
        {
            foreach (ReplicaPlace heir in first.ClusterRecords.Heirs)
            {
                if (heir.Node == node.Config.Node) { keeper.Inherit(first.ClusterRecords.Heirs, heir.Replica); }
            }
        }

        // A recovery has kept a replica of the cluster group that never got the records.
        if (state == ClusterRecordsState.Given && node.Find(ShardId.Cluster) is
            { ClusterRecords.State: ClusterRecordsState.Awaited, CanChangeMembers: true } recovered)
        {
            recovered.AskToMove(first.Adoption);
        }

        if (state != ClusterRecordsState.Frozen) { return; }
        if (node.Map.Keeper == ShardId.Cluster)
        {
            if (isFirstLed) { first.AskToMove(HostCommand.Give); }
        }
        else if (node.Find(ShardId.Cluster) is { Role: Role.Leader } cluster && !cluster.Membership.IsJoint
            && GroupChange.IsDone(cluster.Members.Placements, first.Members.Placements))
        {
            cluster.AskToMove(first.Adoption); // With the learners, who have joined it like a keyspace's group.
        }
    }
}
