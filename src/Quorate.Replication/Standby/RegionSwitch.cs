using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Proposes the joint membership change of a planned switchover, in which the standby members become the voters of the
/// cluster group and that group's current voters become learners. See Standby.md.
/// </summary>
internal static class RegionSwitch
{
    /// <summary>
    /// Proposes the change if a switchover was requested, and all members to be promoted have caught up.
    /// </summary>
    /// <param name="leader">The leader of the cluster group.</param>
    /// <param name="table">The placement map.</param>
    public static bool TryPropose(Replica leader, PlacementTable table)
    {
        ReplicaId[] demoted = [.. leader.Membership.Voters.Where(voter => RoleOf(voter) == StandbyRole.Demoting)];
        if (demoted.Length == 0 || !leader.CanChangeMembers) { return false; }
        ReplicaId[] promoted =
            [.. leader.Membership.Learners.Where(learner => RoleOf(learner) == StandbyRole.Promoting)];
        ImmutableArray<(MembershipStep, ReplicaId)> steps =
        [
            .. promoted.Select(static replica => (MembershipStep.AddVoter, replica)),
            .. demoted.Select(static replica => (MembershipStep.AddLearner, replica)),
        ];
        return promoted.All(leader.Peers.IsCaughtUp) && leader.Peers.ReachesQuorumAfter(steps)
            && leader.MemberChanges.Propose(new(steps, JointTransition.Auto, default), []) == ProposeOutcome.Appended;

        StandbyRole RoleOf(ReplicaId replica) => table.TraitsOf(leader.NodeOf(replica)).Standby;
    }
}
