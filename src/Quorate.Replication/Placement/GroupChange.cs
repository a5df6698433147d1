using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// The next membership change that moves a group towards its desired replicas in the placement map. The computation is
/// stateless, so a new leader can continue where the previous leader stopped.
/// </summary>
/// <param name="Steps">The steps, which form one change.</param>
/// <param name="Locations">The nodes of the new replicas.</param>
internal sealed record GroupChange(ImmutableArray<(MembershipStep Step, ReplicaId Replica)> Steps, ImmutableArray<ReplicaLocation> Locations)
{
    /// <summary>
    /// Computes the next change. New replicas join as learners. One joint change then promotes the learners that are in
    /// sync and demotes the voters that must leave, so that the group keeps its number of voters or reaches the desired
    /// number. Only learners are removed, so no quorum needs a removed replica, and the replica's node may delete its
    /// files.
    /// </summary>
    /// <param name="current">The current membership.</param>
    /// <param name="desired">The desired replicas from the map.</param>
    /// <param name="isInSync">True for a replica that holds enough of the log to vote.</param>
    /// <param name="isLost">
    /// True for a replica that must not be waited for: the replica's node has left the cluster, or the node must delete
    /// this replica before it can host the replacement replica.
    /// </param>
    /// <param name="isStable">
    /// True if a quorum of the new voters has durably recorded that the last change is committed.
    /// </param>
    /// <param name="canRemove">
    /// False for a learner whose files the group still needs. Default: every learner may be removed.
    /// </param>
    /// <returns>Null if no change is needed, or no change is possible now.</returns>
    public static GroupChange? Next(
        Membership current, ImmutableArray<Placement> desired, Func<ReplicaId, bool> isInSync,
        Func<ReplicaId, bool> isLost,
        bool isStable, Func<ReplicaId, bool>? canRemove = null)
    {
        ImmutableArray<ReplicaId> voters = IdsOf(desired, static role => role == ReplicaRole.Voter);
        if (current.IsJoint || voters.IsEmpty) { return null; }
        Placement[] missing = [.. desired.Where(placement => placement.Role != ReplicaRole.None && !current.Contains(placement.Replica))];
        if (missing.Length > 0)
        {
            return missing.Any(static placement => placement.Node == NodeId.None) ? null
                : new([.. missing.Select(static placement => (MembershipStep.AddLearner, placement.Replica))], [.. missing.Select(static placement => new ReplicaLocation(placement.Replica, placement.Node))]);
        }

        ReplicaId[] promoted = [.. current.Learners.Where(id => voters.Contains(id) && isInSync(id))];

        // Voters are demoted only if a desired voter exists, or is promoted now. A node may have to delete an old
        // replica before its new replica can vote.
        if (promoted.Length > 0 || current.Voters.Any(voters.Contains))
        {
            // The map may have canceled a new replica that was meant to replace a leaving voter. The group does not
            // shrink until the map has dropped the canceled replica, because the map may then keep that voter.
            bool keepsSize = desired.Any(placement => placement.Role == ReplicaRole.None && !current.IsVoter(placement.Replica));
            int surplus = current.Voters.Length + promoted.Length - (keepsSize ? current.Voters.Length : Math.Min(current.Voters.Length, voters.Length));
            ReplicaId[] leaving = [.. current.Voters.Where(id => !voters.Contains(id)).OrderByDescending(isLost)];
            ReplicaId[] demoted = leaving[..Math.Min(leaving.Length, Math.Max(surplus, leaving.Count(isLost)))];
            if (promoted.Length + demoted.Length > 0)
            {
                return new([.. promoted.Select(static id => (MembershipStep.AddVoter, id)), .. demoted.Select(static id => (MembershipStep.AddLearner, id))], []);
            }
        }

        ImmutableArray<ReplicaId> members = IdsOf(desired, static role => role != ReplicaRole.None);
        ReplicaId[] removed =
            [.. current.Learners.Where(id => !members.Contains(id) && canRemove?.Invoke(id) != false)];
        return removed.Length == 0 || !isStable ? null : new([.. removed.Select(static id => (MembershipStep.Remove, id))], []);
    }

    /// <summary>
    /// Demotes one follower if every desired voter waits for its node to delete a current voter. Otherwise null.
    /// </summary>
    public static GroupChange? MakeRoom(Membership current, ImmutableArray<Placement> desired, ReplicaId leader)
    {
        ReplicaId[] inTheWay =
        [
            .. desired.Where(static voter => voter.Role == ReplicaRole.Voter).Select(voter => desired.FirstOrDefault(
                old => old.Node == voter.Node && old.Role == ReplicaRole.None && current.IsVoter(old.Replica)).Replica),
        ];
        ReplicaId follower = inTheWay.FirstOrDefault(id => id != leader);
        return current.IsJoint || follower.IsNone || inTheWay.Any(static id => id.IsNone)
            ? null
            : new([(MembershipStep.AddLearner, follower)], []);
    }

    /// <summary>True if the group's members match the map.</summary>
    public static bool MatchesDesired(ImmutableArray<Placement> current, ImmutableArray<Placement> desired) =>
        current.Select(static placement => (placement.Replica, placement.Role))
            .SequenceEqual(desired.Where(static placement => placement.Role != ReplicaRole.None).Select(static placement => (placement.Replica, placement.Role)));

    private static ImmutableArray<ReplicaId> IdsOf(ImmutableArray<Placement> placements, Func<ReplicaRole, bool> matches) =>
        [.. placements.Where(placement => matches(placement.Role)).Select(static placement => placement.Replica)];
}
