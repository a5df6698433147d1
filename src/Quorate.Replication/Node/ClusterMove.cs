using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Moves the member and keyspace records from the first shard to the cluster group (a dedicated Raft group), once all
/// members support the cluster group. This class stores no progress: each leader derives the next step from the state
/// of the two groups. ClusterMove.md lists the steps, and explains why a crash between any two steps is safe.
/// </summary>
internal sealed class ClusterMove(NodeCore node, ReplicaReconciler reconciler)
{
    /// <summary>Proposes the next step of the move, if one is due.</summary>
    public void Tick()
    {
        if (node.Config.ClusterMachine == 0 || node.IsStopping) { return; }
        if (node.Level >= FeatureLevel.Placements && node.Map is { Placements: null } map && map.MapShard == ShardId.Cluster && node.Find(ShardId.Cluster) is { Role: Role.Leader } mapLeader)
        {
            bool mayHaveLostMap = !node.LostMembers.IsEmpty && node.Level >= FeatureLevel.RecreatedMaps;
            mapLeader.ProposeStep(mayHaveLostMap ? HostCommand.RecreatePlacements : HostCommand.BeginPlacements);
        }

        if (node.Find(ShardId.First) is not { IsBlank: false, IsHalted: false } first) { return; }
        ClusterRecordsState state = first.ClusterRecords.State;
        bool leadsFirstShard = first.Role == Role.Leader;
        if (state == ClusterRecordsState.Kept)
        {
            if (leadsFirstShard && node.Level >= FeatureLevel.ClusterGroup) { first.ProposeStep(HostCommand.Freeze); }
            return;
        }

        if (!node.HasReplica(ShardId.Cluster))
        {
            foreach (ReplicaLocation voter in first.ClusterRecords.ClusterGroupVoters)
            {
                if (voter.Node == node.Config.Node)
                {
                    reconciler.CreateInitialClusterVoter(first.ClusterRecords.ClusterGroupVoters, voter.Replica);
                }
            }
        }

        // Handles a forced recovery that has kept a replica of the cluster group which never received the records.
        if (state == ClusterRecordsState.Given && node.Find(ShardId.Cluster) is
            { ClusterRecords.State: ClusterRecordsState.Awaited, CanChangeMembers: true } recovered)
        {
            recovered.ProposeStep(first.AdoptRecordsCommand);
        }

        if (state != ClusterRecordsState.Frozen) { return; }
        if (node.Map.MapShard == ShardId.Cluster)
        {
            if (leadsFirstShard) { first.ProposeStep(HostCommand.CompleteMove); }
        }
        else if (node.Find(ShardId.Cluster) is { Role: Role.Leader } cluster && !cluster.Membership.IsJoint
            && GroupChange.MatchesDesired(cluster.Members.Placements, first.Members.Placements))
        {
            // The new group now has all members of the first shard, including its learners.
            cluster.ProposeStep(first.AdoptRecordsCommand);
        }
    }
}
