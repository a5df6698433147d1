using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Chooses the voters of the cluster group, the Raft group that stores the cluster's metadata. Every member has a
/// replica of that group, so a vote can move without copying data. Five voters suffice: more voters would slow
/// elections and commits, and would help only if more than two members fail before their votes have moved.
/// </summary>
internal static class ClusterVotes
{
    /// <summary>The maximum number of voters.</summary>
    public const int MaxVoters = 5;

    /// <summary>The feature level that the limit on voters requires.</summary>
    public const int Level = FeatureLevel.ManyKeyspaces;

    /// <summary>
    /// Returns the desired role of each member. The function is stateless and stable: any leader computes the same
    /// result, and the result does not change once the roles have been assigned.
    /// </summary>
    /// <param name="members">All members, with the full members marked as voters.</param>
    /// <param name="isVoter">True for a current voter. Ties are broken in favor of current voters.</param>
    /// <param name="isEligible">True for a member that is reachable and not leaving.</param>
    /// <param name="zones">The zones over which the votes are spread.</param>
    /// <param name="required">The members that must vote in any case: the current leader and the next leader.</param>
    public static ImmutableArray<Placement> DesiredRoles(ImmutableArray<Placement> members, Func<ReplicaId, bool> isVoter, Func<Placement, bool> isEligible, ZoneRules zones, ImmutableArray<Placement> required)
    {
        List<Placement> remaining = [.. members.Where(static member => member.Role == ReplicaRole.Voter)];
        if (remaining.Count <= MaxVoters) { return members; }
        List<NodeId> chosen = [.. required.Where(remaining.Remove).Select(static member => member.Node)];
        while (chosen.Count < MaxVoters)
        {
            Placement next = remaining.OrderBy(member => !isEligible(member)).ThenBy(member => zones.Excess([.. chosen, member.Node], MaxVoters)).ThenBy(member => !isVoter(member.Replica)).ThenBy(static member => member.Replica).First();
            remaining.Remove(next);
            chosen.Add(next.Node);
        }

        return [.. members.Select(member => remaining.Contains(member) ? member with { Role = ReplicaRole.Learner } : member)];
    }
}
