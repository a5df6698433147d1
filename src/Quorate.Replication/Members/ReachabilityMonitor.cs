using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Proposes the state machine's <see cref="IStateMachine.EncodeReachability"/> command (a notice) when this replica
/// becomes the leader, and whenever a member becomes unreachable. The notice lists the reachable members. A member that
/// a notice has omitted must itself announce that it is reachable again.
/// </summary>
internal sealed class ReachabilityMonitor(ShardLoop loop, Replica replica)
{
    // The inputs of the last check: the term, the tick, and the reachable nodes (compared by reference).
    private (Term Term, long Tick, object? Heard) _lastCheck;

    // The last known leader, and the last tick at which this replica knew of a leader.
    private ReplicaId _lastLeader;
    private long _lastLeaderTick;
    private long _leaderSince;
    private NodeId[] _reachable = [];

    // The members to list in the next notice; null if no notice is due.
    private NodeId[]? _pendingNotice;

    private bool IsWatching =>
        replica.Role == Role.Leader && !replica.IsHalted && loop.Level >= FeatureLevel.ReachabilityNotices;

    /// <summary>
    /// Runs in a tick in which the event loop would skip this replica. Returns true if <see cref="Check"/> must run.
    /// </summary>
    public bool Tick()
    {
        if (IsWatching && HasChanged()) { return true; }
        RecordLeader();
        return false;
    }

    /// <summary>Proposes a notice if one is due. Runs before the leader builds its next entry.</summary>
    public void Check()
    {
        if (!IsWatching)
        {
            RecordLeader();
            return;
        }

        (Term, long, object?) inputs = (replica.Term, loop.Now, loop.Liveness.LivePeers);
        if (inputs == _lastCheck) { return; }
        bool isNewTerm = replica.Term != _lastCheck.Term;
        (_lastCheck, _leaderSince) = (inputs, isNewTerm ? loop.Now : _leaderSince);
        NodeId[] reachable =
            [.. replica.Members.ReplicaNodes.Where(place => IsReachable(place.Key)).Select(
                static place => place.Value)];
        if (isNewTerm) { _pendingNotice = Array.FindAll(reachable, member => !MayHaveRestarted(member)); }
        else if (!Array.TrueForAll(_reachable, member => reachable.Contains(member))) { QueueNotice(reachable); }
        (_reachable, _lastLeader, _lastLeaderTick) = (reachable, replica.Id, loop.Now);
        if (_pendingNotice is not { } members) { return; }
        _pendingNotice = null;
        replica.Propose(new HostRequest(OnCompleted)
        {
            Shard = replica.Shard,
            Command = replica.Machine.EncodeReachability(members),
            HasPriority = true,
        });

        void OnCompleted(RequestOutcome outcome)
        {
            if (outcome == RequestOutcome.TooBusy) { QueueNotice(members); }
        }
    }

    private void RecordLeader()
    {
        if (!replica.Leader.IsNone) { (_lastLeader, _lastLeaderTick) = (replica.Leader, loop.Now); }
    }

    private bool HasChanged()
    {
        if (replica.Term != _lastCheck.Term || _pendingNotice is not null) { return true; }
        int matched = 0;
        foreach ((ReplicaId other, NodeId member) in replica.Members.ReplicaNodes)
        {
            if (!IsReachable(other)) { continue; }
            if (matched == _reachable.Length || _reachable[matched++] != member) { return true; }
        }

        return matched != _reachable.Length;
    }

    // If a notice is already pending, only the members that are in both lists count as reachable.
    private void QueueNotice(NodeId[] reachable) =>
        _pendingNotice = [.. reachable.Intersect(_pendingNotice ?? reachable)];

    // Followers exchange no messages, so a new leader can at first only check whether their nodes are live.
    private bool IsReachable(ReplicaId other) => other == replica.Id || (replica.Peers.IsNodeReachable(other)
        && (replica.Peers.IsReachable(other)
            || (other != _lastLeader && loop.Now - _leaderSince <= loop.Config.Raft.ElectionTicks)));

    // A member may have restarted while no leader was monitoring it. The margin is two election timeouts, because a
    // follower takes up to that long to notice that its leader has failed.
    private bool MayHaveRestarted(NodeId member) =>
        _lastLeader.IsNone
            || loop.Liveness.HasBecomeLiveSince(member, _lastLeaderTick - (2 * loop.Config.Raft.ElectionTicks));
}
