using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Proposes the joint membership change of a planned switchover, in which the standby members become the voters of the
/// cluster group and its voters become learners. See Standby.md.
/// </summary>
internal static class RegionSwitch
{
    /// <summary>
    /// Proposes the change if a switchover was requested, and all members to be promoted have caught up.
    /// </summary>
    /// <param name="keeper">The leader of the cluster group.</param>
    /// <param name="table">The map.</param>
    public static bool TryPropose(Replica keeper, PlacementTable table)
    {
        ReplicaId[] demoted = [.. keeper.Membership.Voters.Where(voter => RoleOf(voter) == StandbyRole.Demoting)];
        if (demoted.Length == 0 || !keeper.CanChangeMembers) { return false; }
        ReplicaId[] promoted = [.. keeper.Membership.Learners.Where(one => RoleOf(one) == StandbyRole.Promoting)];
        ImmutableArray<(MembershipStep, ReplicaId)> steps =
        [
            .. promoted.Select(static replica => (MembershipStep.AddVoter, replica)),
            .. demoted.Select(static replica => (MembershipStep.AddLearner, replica)),
        ];
        return promoted.All(keeper.Peers.IsCaughtUp) && keeper.Peers.HearsQuorumAfter(steps)
            && keeper.MemberChanges.Propose(new(steps, JointTransition.Auto, default), []) == ProposeOutcome.Appended;

        StandbyRole RoleOf(ReplicaId replica) => table.TraitsOf(keeper.PlaceOf(replica)).Standby;
    }
}
