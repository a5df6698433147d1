using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Keeps the membership of the first shard (the shard of the default keyspace) in step with the cluster group, which is
/// the Raft group that stores the cluster's metadata. The first shard repeats each membership change of the cluster
/// group. This class makes the cluster group wait until the first shard has applied the change too. In any other group,
/// this class does nothing.
/// </summary>
internal sealed class FirstShardWatch(ShardLoop loop, Replica replica, RaftCore raft)
{
    // The promoted members that may have no vote in the first shard yet. Invariant: the set is empty except in the
    // cluster group.
    private readonly SortedSet<ReplicaId> _promoted = [];

    /// <summary>
    /// This node's replica of the first shard; null unless the first shard follows this group's membership.
    /// </summary>
    public Replica? FirstShardReplica => replica.StoresPlacementMap ? loop.Find(ShardId.First) : null;

    /// <summary>
    /// True while the first shard may need the vote of a removed member. The response to the removal must wait
    /// meanwhile, because the operator may stop the removed member as soon as the response arrives.
    /// </summary>
    public bool AwaitsRemoval => FirstShardReplica is { } first && (first.Membership.IsJoint || HasRemovedVoter(first));

    /// <summary>
    /// True while a promoted member has no vote in the first shard. The response to the promotion must wait meanwhile,
    /// because the operator may stop another member as soon as the response arrives.
    /// </summary>
    public bool AwaitsPromotion()
    {
        if (_promoted.Count == 0) { return false; }
        if (FirstShardReplica is not { } first) { return false; }
        ForgetFinishedPromotions(first);
        return _promoted.Count > 0;
    }

    /// <summary>
    /// Records the learners that a change has promoted. Must be called before
    /// <see cref="ReplicaMembers.UpdateStandbys"/>.
    /// </summary>
    public void RecordPromotions(Membership before)
    {
        if (replica.Shard != ShardId.Cluster) { return; }
        _promoted.UnionWith(raft.Membership.Voters.Where(
            voter => before.Learners.Contains(voter) && !replica.Members.Standbys.Contains(voter)));
    }

    /// <summary>False if another member should have a replica of the first shard, and that replica lags.</summary>
    public bool IsInSync(ReplicaId member)
    {
        if (FirstShardReplica is not { } first) { return true; }
        if (member == replica.Id) { return true; }
        return !IsFirstShardPlacedOn(replica.NodeOf(member)) || first.Peers.IsInSync(ReplicaIdIn(first, member));
    }

    /// <summary>
    /// Transfers this group's leadership to the member that leads the first shard, because only that leader knows
    /// whether a learner has replicated enough of the first shard to vote. Returns false if this replica can validate
    /// membership changes itself.
    /// </summary>
    public bool DeferToFirstShardLeader()
    {
        if (FirstShardReplica is not { } first) { return false; }
        if (first.Role == Role.Leader) { return false; }
        ReplicaMembers members = replica.Members;
        ReplicaId target = first.Leader.IsNone ? ReplicaId.None : members.ReplicaOn(first.NodeOf(first.Leader));
        if (members.Standbys.Contains(target)) { loop.RebalanceVotes(replica, with: members.NodeOfReplica(target)); }
        else if (CanTransferTo(target)) { replica.TransferLeadership(target); }
        return true;
    }

    private bool CanTransferTo(ReplicaId target) => raft.Membership.IsVoter(target) && raft.Status.Transferee.IsNone;

    private bool HasRemovedVoter(Replica first) =>
        first.Membership.Voters.Any(voter => replica.Members.ReplicaOn(first.NodeOf(voter)).IsNone);

    private void ForgetFinishedPromotions(Replica first) => _promoted.RemoveWhere(member =>
        !replica.Members.IsFullMember(member) || !IsFirstShardPlacedOn(replica.NodeOf(member))
        || first.Membership.IsVoter(ReplicaIdIn(first, member)));

    private ReplicaId ReplicaIdIn(Replica first, ReplicaId member) => first.Members.ReplicaOn(replica.NodeOf(member));

    // The map may place the first shard on only some of the members.
    private bool IsFirstShardPlacedOn(
        NodeId node) => loop.Map.DesiredReplicasOf(ShardId.First) is not { IsDefault: false } wanted
        || wanted.Any(placement => placement.Node == node && placement.Role != ReplicaRole.None);
}
