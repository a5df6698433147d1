using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// Sleep, also known as quiescence: the hosts (the callers of this class) stop calling <see cref="Tick"/> for an idle
/// group, so the group sends no heartbeats. Sleep.md explains why this is safe and what wakes the group.
/// </summary>
public sealed partial class RaftCore
{
    private long _lastActiveTick; // The tick at which this leader last appended an entry, started a read round or woke.
    private (Term Term, ReplicaId Leader) _unreachableLeader; // The last leader that was reported unreachable.

    /// <summary>
    /// Puts the leader to sleep if it has been idle for an election timeout and all reachable followers have its whole
    /// log. The leader tells those followers to sleep too.
    /// </summary>
    /// <param name="isReachable">
    /// Returns true if the host has recently heard from a replica's node. The leader sleeps only if a quorum is
    /// reachable.
    /// </param>
    /// <returns>True if the host may stop ticking this replica until it wakes.</returns>
    public bool TrySleepAsLeader(Func<ReplicaId, bool> isReachable)
    {
        bool maySleep = IsSleepDue && IsIdle && HasCommittedInTerm && !_membership.IsJoint &&
            _transferee.IsNone && _reads.OpenRound == 0 && !HasReady && Quorum.QuorumValue(_membership, id => id == _id || isReachable(id) ? 1UL : 0UL) > 0;
        if (!maySleep) { return false; }
        foreach (Progress peer in _peers)
        {
            bool isBehind = peer.Id != _id && isReachable(peer.Id) && (peer.State != ProgressState.Replicate || peer.QuorumMatch != _commit);
            if (isBehind || peer.RemovalAge > 0) { return false; }
        }

        // When an unreachable follower's node reconnects, either the leader wakes that follower or the follower wakes
        // the leader.
        foreach (Progress peer in _peers)
        {
            if (peer.Id != _id && isReachable(peer.Id)) { Send(new Heartbeat(HeaderTo(peer.Id), _commit, Heartbeat.SleepRound)); }
        }

        return true;
    }

    /// <summary>
    /// True during the ticks in which <see cref="TrySleepAsLeader"/> can succeed. The leader tries to sleep only just
    /// before a heartbeat is due, because the replies to the previous heartbeat have usually arrived by then. A reply
    /// that arrived after the leader fell asleep would wake the leader again.
    /// </summary>
    public bool IsSleepDue => _role == Role.Leader && _ticks - _lastActiveTick >= _options.ElectionTicks
        && _heartbeatElapsed == _options.HeartbeatTicks - 1;

    /// <summary>
    /// Handles the leader's sleep heartbeat. The follower sleeps if it is idle and has the same commit index.
    /// </summary>
    /// <returns>
    /// True if the host may stop ticking this replica until it wakes. If false, the host passes the heartbeat to
    /// <see cref="Step"/>, and the response wakes the leader.
    /// </returns>
    public bool TrySleepAsFollower(Heartbeat heartbeat)
    {
        bool sleeps = heartbeat.To == _id && heartbeat.Term == _term && _role == Role.Follower && _leader == heartbeat.From &&
            heartbeat.Commit == _commit && IsIdle && !HasReady;
        if (sleeps) { _electionElapsed = 0; }
        return sleeps;
    }

    /// <summary>Reports that the host has resumed ticking this replica.</summary>
    /// <param name="isLeaderReachable">True if the host has recently heard from the leader's node.</param>
    /// <param name="wakeLeader">True to wake the leader too, because this follower now expects heartbeats.</param>
    public void WakeUp(bool isLeaderReachable, bool wakeLeader)
    {
        _electionElapsed = 0; // Time spent asleep does not count toward the election timeout.
        if (_role == Role.Leader)
        {
            _lastActiveTick = _ticks;
            _heartbeatElapsed = _options.HeartbeatTicks;
        }
        else if (!isLeaderReachable) { ReportLeaderUnreachable(); }
        else if (wakeLeader && !_leader.IsNone) { Send(new HeartbeatReply(HeaderTo(_leader), 0)); }
    }

    // If a sleeping leader's process was only paused, the leader notices no failure and keeps sleeping, although its
    // followers have reported it unreachable. A voter then wakes the leader by campaigning. A learner cannot campaign,
    // so it sends a heartbeat reply instead.
    private void TickLearner()
    {
        bool hasLostLeader = _leader.IsNone && _unreachableLeader.Term == _term && !_unreachableLeader.Leader.IsNone && _membership.IsLearner(_id);
        if (hasLostLeader && _ticks % _options.ElectionTicks == 0) { Send(new HeartbeatReply(HeaderTo(_unreachableLeader.Leader), 0)); }
    }

    // True if every entry is committed, applied and durable, and the replica is not polling the other voters after a
    // restart (Recall.md) or before a rebuild (Sparing.md).
    private bool IsIdle =>
        _log.LastIndex == _commit && _applied == _commit && _log.Durable == _commit && _pendingWrites.IsEmpty && !IsRecalling && _discardCheckId == 0;
}
