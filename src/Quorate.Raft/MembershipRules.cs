using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>Validates a membership change and computes the resulting membership.</summary>
/// <remarks>
/// See the Raft paper, section 6 (joint consensus), and Ongaro's Raft thesis, 4.1 (single-server changes) and 4.2.1
/// (learners).
/// </remarks>
public static class MembershipRules
{
    /// <summary>Applies a change.</summary>
    /// <param name="current">The membership before the change.</param>
    /// <param name="change">The change to apply.</param>
    /// <param name="next">The resulting membership, or <paramref name="current"/> if the change is invalid.</param>
    /// <returns>Null if the change is valid, otherwise an error message for the operator.</returns>
    public static string? Apply(Membership current, MembershipChange change, out Membership next)
    {
        next = current;
        if (change.Steps.IsEmpty)
        {
            if (!current.IsJoint) { return "there is no joint membership to leave"; }
            next = Leave(current);
            return null;
        }

        if (change.Transition == JointTransition.Forced)
        {
            var forced = Membership.Of(change.Steps.Select(static step => step.Replica));
            next = forced with { Learners = [.. current.All.Except(forced.Voters)] };
            return null;
        }

        if (current.IsJoint) { return "the joint membership must be left first"; }
        if (change.Steps.Any(static step => step.Replica.IsNone)) { return "replica 0 does not exist"; }

        (Membership simple, Membership joint) = (ApplySteps(current, change), EnterJoint(current, change));
        if (simple.Voters.IsEmpty) { return "no voter would remain"; }

        // Two majorities that differ by one voter overlap (thesis, 4.1), so such a change needs no joint consensus.
        int changed = current.Voters.Except(simple.Voters).Count() + simple.Voters.Except(current.Voters).Count();
        next = change.Transition == JointTransition.Auto && changed <= 1 ? simple : joint;
        return null;
    }

    private static Membership ApplySteps(Membership current, MembershipChange change)
    {
        var voters = new SortedSet<ReplicaId>(current.Voters);
        var learners = new SortedSet<ReplicaId>(current.Learners);
        foreach ((MembershipStep step, ReplicaId replica) in change.Steps)
        {
            voters.Remove(replica);
            learners.Remove(replica);
            switch (step)
            {
                case MembershipStep.AddVoter: voters.Add(replica); break;
                case MembershipStep.AddLearner: learners.Add(replica); break;
                case MembershipStep.Remove: break;
                default: throw Invariant.Unreachable(step);
            }
        }

        return Membership.Empty with { Voters = [.. voters], Learners = [.. learners] };
    }

    private static Membership EnterJoint(Membership current, MembershipChange change)
    {
        Membership target = ApplySteps(current, change);
        var outgoing = new SortedSet<ReplicaId>(current.Voters);

        // A demoted voter still votes in the outgoing configuration. The voter becomes a learner when the group leaves
        // joint consensus.
        return new Membership(
            target.Voters,
            current.Voters,
            [.. target.Learners.Where(learner => !outgoing.Contains(learner))],
            [.. target.Learners.Where(outgoing.Contains)],
            AutoLeave: change.Transition != JointTransition.Explicit);
    }

    private static Membership Leave(Membership joint) => Membership.Empty with
    {
        Voters = joint.Voters,
        Learners = [.. joint.Learners.Concat(joint.LearnersNext).Distinct().Order()],
    };
}
