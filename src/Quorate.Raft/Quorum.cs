using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>The state of an election.</summary>
internal enum VoteResult
{
    /// <summary>The outcome depends on votes that have not arrived.</summary>
    Pending,

    /// <summary>The candidate can no longer win.</summary>
    Lost,

    /// <summary>The candidate has the votes that it needs.</summary>
    Won,
}

/// <summary>
/// Quorum calculations. In joint consensus, a decision needs a majority of both configurations (Raft paper, section 6).
/// </summary>
internal static class Quorum
{
    /// <summary>Returns the highest value that a majority of each configuration has reached.</summary>
    /// <param name="membership">The membership whose voters count.</param>
    /// <param name="valueOf">Returns one voter's value, such as its match index or confirmed read round.</param>
    public static ulong QuorumValue(Membership membership, Func<ReplicaId, ulong> valueOf)
    {
        ulong incoming = MajorityValue(membership.Voters.AsSpan(), valueOf);
        return membership.IsJoint
            ? Math.Min(incoming, MajorityValue(membership.Outgoing.AsSpan(), valueOf))
            : incoming;
    }

    /// <summary>Tallies an election. <paramref name="vote"/> returns null for a voter that has not replied.</summary>
    public static VoteResult Tally(Membership membership, Func<ReplicaId, bool?> vote)
    {
        VoteResult incoming = TallyMajority(membership.Voters.AsSpan(), vote);
        if (!membership.IsJoint) { return incoming; }
        VoteResult outgoing = TallyMajority(membership.Outgoing.AsSpan(), vote);
        if (incoming == VoteResult.Lost || outgoing == VoteResult.Lost) { return VoteResult.Lost; }
        return incoming == VoteResult.Won && outgoing == VoteResult.Won ? VoteResult.Won : VoteResult.Pending;
    }

    /// <summary>
    /// Tallies the election of a recovery from quorum loss (<see cref="RaftCore.ForceMembership"/>). The candidate
    /// needs the vote of every surviving replica, which <paramref name="electorate"/> lists.
    /// </summary>
    public static VoteResult TallyUnanimous(ImmutableArray<ReplicaId> electorate, Func<ReplicaId, bool?> vote) =>
        electorate.Any(voter => vote(voter) == false) ? VoteResult.Lost
        : electorate.All(voter => vote(voter) == true) ? VoteResult.Won
        : VoteResult.Pending;

    private static ulong MajorityValue(ReadOnlySpan<ReplicaId> voters, Func<ReplicaId, ulong> valueOf)
    {
        // Only a joining replica that has not received its membership has no voters. Such a replica reaches no quorum.
        if (voters.IsEmpty) { return 0; }
        Span<ulong> values = voters.Length <= 16 ? stackalloc ulong[voters.Length] : new ulong[voters.Length];
        for (int i = 0; i < voters.Length; i++) { values[i] = valueOf(voters[i]); }
        values.Sort();

        // In ascending order, this element and all later elements form the smallest majority.
        return values[(voters.Length - 1) / 2];
    }

    private static VoteResult TallyMajority(ReadOnlySpan<ReplicaId> voters, Func<ReplicaId, bool?> vote)
    {
        int needed = (voters.Length / 2) + 1;
        int granted = 0;
        int pending = 0;
        foreach (ReplicaId voter in voters)
        {
            switch (vote(voter))
            {
                case true: granted++; break;
                case null: pending++; break;
                default: break;
            }
        }

        if (granted >= needed) { return VoteResult.Won; }
        return granted + pending >= needed ? VoteResult.Pending : VoteResult.Lost;
    }
}
