using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>The next change of a group's members on its way to what the map wants. Remembers nothing: whoever leads compares again.</summary>
/// <param name="Steps">Taken together.</param>
/// <param name="Places">Where those live that are new.</param>
internal sealed record GroupChange(ImmutableArray<(MembershipStep Step, ReplicaId Replica)> Steps, ImmutableArray<ReplicaPlace> Places)
{
    /// <summary>
    /// Newcomers learn first. In one change those in sync get a vote and those that are to go lose theirs, so that as many vote as before, or as are wanted. Only who has no vote is
    /// removed: nobody may need it any more, and its node may forget it.
    /// </summary>
    /// <param name="now">The members.</param>
    /// <param name="wanted">What the map says.</param>
    /// <param name="isInSync">True of a replica that holds enough of the log to vote.</param>
    /// <param name="isLost">True of a replica that nobody may wait for: its node has left the cluster, or must give it up before it can have its successor.</param>
    /// <param name="isSettled">True if the last change is known on the disks of the group that it has made.</param>
    /// <param name="canSpare">False for a learner whose files the group still needs. Default: it needs none.</param>
    /// <returns>Null if there is nothing to change, or not now.</returns>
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

        // Those that are to stay must be able to vote first; the nodes of some may have to give up another replica before that.
        if (promoted.Length > 0 || now.Voters.Any(voters.Contains))
        {
            // A newcomer that is called off may have been the reason why another one was to go: the group does not shrink until the map has heard of that, and may call that one back.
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

    /// <summary>True if the group is what the map wants.</summary>
    public static bool IsDone(ImmutableArray<Placement> now, ImmutableArray<Placement> wanted) =>
        now.Select(static placement => (placement.Replica, placement.Part))
            .SequenceEqual(wanted.Where(static placement => placement.Part != ReplicaPart.None).Select(static placement => (placement.Replica, placement.Part)));

    private static ImmutableArray<ReplicaId> IdsOf(ImmutableArray<Placement> placements, Func<ReplicaPart, bool> isMeant) =>
        [.. placements.Where(placement => isMeant(placement.Part)).Select(static placement => placement.Replica)];
}
