using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>Tracks which other replicas of the group are reachable, and how far they have replicated the log.</summary>
internal sealed class ReplicaPeers(ShardLoop loop, Replica replica, RaftCore raft)
{
    public const int MaxMissingEntries = 256; // Under load, some entries are always in flight.

    // The tick of the last message from each replica. Reachability relies on these ticks only while this replica is
    // awake, because a sleeping (quiescent) group exchanges no messages.
    private readonly SortedList<ReplicaId, long> _lastContactTick = [];

    /// <summary>
    /// True if this replica is the leader, or its leader is reachable. Knowing a leader is not enough, because a
    /// replica that may not campaign never forgets a failed leader.
    /// </summary>
    public bool HasLeaderContact => raft.Role == Role.Leader || IsReachable(raft.Leader);

    /// <summary>True if this replica has not been removed, and has no contact with a leader.</summary>
    public bool HasNoLeader => !replica.IsTombstoned && !HasLeaderContact;

    /// <summary>
    /// True if this replica is the leader and every other voter has acknowledged at least one entry. Each voter then
    /// has the state that precedes its acknowledged entries.
    /// </summary>
    public bool AllVotersHaveState => raft.CanChangeMembership && raft.Status is { } status
        && status.Followers.All(follower => !status.Membership.IsVoter(follower.Id) || follower.Match > LogIndex.Zero);

    /// <summary>
    /// True if a match index is at least nine tenths of the last index, which is etcd's condition for promoting a
    /// learner.
    /// </summary>
    public static bool IsInSync(LogIndex match, LogIndex last) => (UInt128)match.Value * 10 >= (UInt128)last.Value * 9;

    /// <summary>Records that a message from another replica has arrived.</summary>
    public void RecordContact(ReplicaId other) => _lastContactTick[other] = loop.Now;

    /// <summary>Called when this replica wakes. Restarts the timeout of each replica whose node is reachable.</summary>
    public void RestartTimeouts()
    {
        foreach ((ReplicaId other, NodeId node) in replica.Members.ReplicaNodes)
        {
            if (loop.Liveness.IsLive(node)) { RecordContact(other); }
        }
    }

    /// <summary>
    /// True if a replica has sent a message within an election timeout. While the group sleeps, it suffices that the
    /// replica's node is reachable.
    /// </summary>
    public bool IsReachable(ReplicaId other) => replica.IsAsleep
        ? IsNodeReachable(other)
        : _lastContactTick.TryGetValue(other, out long lastContact)
            && loop.Now - lastContact <= loop.Config.Raft.ElectionTicks;

    /// <summary>True if a message from a replica has arrived after this tick.</summary>
    public bool HasContactAfter(ReplicaId other, long tick) => _lastContactTick.GetValueOrDefault(other) > tick;

    /// <summary>True if the node of a replica is reachable, judging by the traffic of all groups.</summary>
    public bool IsNodeReachable(ReplicaId other) => loop.Liveness.IsLive(replica.NodeOf(other));

    /// <summary>True if the nodes of a quorum of the voters are reachable.</summary>
    public bool ReachesNodeQuorum()
    {
        int reachable = 0;
        foreach (ReplicaId voter in raft.Membership.Voters) { reachable += IsNodeReachable(voter) ? 1 : 0; }
        return 2 * reachable > raft.Membership.Voters.Length;
    }

    /// <summary>True if a quorum of the given voters is reachable. This replica counts as reachable.</summary>
    public bool ReachesQuorumOf(ReplicaId[] voters) =>
        2 * voters.Count(voter => voter == replica.Id || IsReachable(voter)) > voters.Length;

    /// <summary>
    /// True if a quorum of the voters would be reachable after these steps. Otherwise the change would make the group
    /// unavailable.
    /// </summary>
    public bool ReachesQuorumAfter(ImmutableArray<(MembershipStep Step, ReplicaId Replica)> steps) => ReachesQuorumOf(
    [
        .. raft.Membership.Voters.Except(steps.Select(static step => step.Replica)),
        .. steps.Where(static step => step.Step == MembershipStep.AddVoter).Select(static step => step.Replica),
    ]);

    /// <summary>
    /// True if this replica is the leader, and the other replica holds at least nine tenths of the leader's log.
    /// </summary>
    public bool IsInSync(ReplicaId other) => MatchOf(other) is { } match && IsInSync(match, raft.LastIndex);

    /// <summary>
    /// True if the other replica is reachable and is at most <see cref="MaxMissingEntries"/> entries behind, so that it
    /// can replace another voter without reducing the group's fault tolerance. Nine tenths of a long log would not be
    /// enough for that purpose.
    /// </summary>
    public bool IsCaughtUp(ReplicaId other) => MatchOf(other) is { } match && IsInSync(match, raft.LastIndex)
        && IsReachable(other) && raft.LastIndex - match <= MaxMissingEntries;

    private LogIndex? MatchOf(ReplicaId other)
    {
        foreach (FollowerProgress follower in raft.Status.Followers)
        {
            if (follower.Id == other) { return follower.Match; }
        }

        return null;
    }
}
