using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// The next membership change that moves a group towards its desired replicas in the placement map. It is stateless, so
/// any leader can continue.
/// </summary>
/// <param name="Steps">The steps, which form one change.</param>
/// <param name="Places">The nodes of the new replicas.</param>
internal sealed record GroupChange(ImmutableArray<(MembershipStep Step, ReplicaId Replica)> Steps, ImmutableArray<ReplicaPlace> Places)
{
    /// <summary>
    /// Computes the next change. New replicas join as learners. One joint change then promotes those that are in sync
    /// and demotes those that leave, so that the group keeps its number of voters, or reaches the desired one. Only
    /// learners are removed, so no quorum needs a removed replica, and its node may delete it.
    /// </summary>
    /// <param name="now">The current membership.</param>
    /// <param name="wanted">The desired replicas from the map.</param>
    /// <param name="isInSync">True for a replica that holds enough of the log to vote.</param>
    /// <param name="isLost">
    /// True for a replica that must not be waited for: its node has left the cluster, or must delete it before it can
    /// host its successor.
    /// </param>
    /// <param name="isSettled">True if a quorum of the new voters has the last change on disk as committed.</param>
    /// <param name="canSpare">False for a learner whose files the group still needs. Default: it needs none.</param>
    /// <returns>Null if no change is needed, or none is possible now.</returns>
    public static GroupChange? Next(
        Membership now, ImmutableArray<Placement> wanted, Func<ReplicaId, bool> isInSync, Func<ReplicaId, bool> isLost,
        bool isSettled, Func<ReplicaId, bool>? canSpare = null)
    {
        ImmutableArray<ReplicaId> voters = IdsOf(wanted, static part => part == ReplicaPart.Voter);
        if (now.IsJoint || voters.IsEmpty) { return null; }
        Placement[] missing = [.. wanted.Where(placement => placement.Part != ReplicaPart.None && !now.Contains(placement.Replica))];
        if (missing.Length > 0)
        {
            return missing.Any(static placement => placement.Node == NodeId.None) ? null
                : new([.. missing.Select(static placement => (MembershipStep.AddLearner, placement.Replica))], [.. missing.Select(static placement => new ReplicaPlace(placement.Replica, placement.Node))]);
        }

        ReplicaId[] promoted = [.. now.Learners.Where(id => voters.Contains(id) && isInSync(id))];

        // Voters are demoted only if a desired voter exists, or is promoted now. A node may have to delete an old
        // replica before its new one can vote.
        if (promoted.Length > 0 || now.Voters.Any(voters.Contains))
        {
            // The map may have canceled a new replica that was meant to replace a leaving voter. The group does not
            // shrink until the map has dropped the canceled replica, because the map may then keep that voter.
            bool isHeld = wanted.Any(placement => placement.Part == ReplicaPart.None && !now.IsVoter(placement.Replica));
            int spare = now.Voters.Length + promoted.Length - (isHeld ? now.Voters.Length : Math.Min(now.Voters.Length, voters.Length));
            ReplicaId[] leaving = [.. now.Voters.Where(id => !voters.Contains(id)).OrderByDescending(isLost)];
            ReplicaId[] demoted = leaving[..Math.Min(leaving.Length, Math.Max(spare, leaving.Count(isLost)))];
            if (promoted.Length + demoted.Length > 0)
            {
                return new([.. promoted.Select(static id => (MembershipStep.AddVoter, id)), .. demoted.Select(static id => (MembershipStep.AddLearner, id))], []);
            }
        }

        ImmutableArray<ReplicaId> members = IdsOf(wanted, static part => part != ReplicaPart.None);
        ReplicaId[] gone = [.. now.Learners.Where(id => !members.Contains(id) && canSpare?.Invoke(id) != false)];
        return gone.Length == 0 || !isSettled ? null : new([.. gone.Select(static id => (MembershipStep.Remove, id))], []);
    }

    /// <summary>True if the group's members match the map.</summary>
    public static bool IsDone(ImmutableArray<Placement> now, ImmutableArray<Placement> wanted) =>
        now.Select(static placement => (placement.Replica, placement.Part))
            .SequenceEqual(wanted.Where(static placement => placement.Part != ReplicaPart.None).Select(static placement => (placement.Replica, placement.Part)));

    private static ImmutableArray<ReplicaId> IdsOf(ImmutableArray<Placement> placements, Func<ReplicaPart, bool> isMeant) =>
        [.. placements.Where(placement => isMeant(placement.Part)).Select(static placement => placement.Replica)];
}
