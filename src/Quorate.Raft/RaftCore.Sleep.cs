using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// A group on which nothing is under way sleeps: its hosts stop to tick it, and no heartbeats go. Why that is safe, and what wakes it:
/// Sleep.md.
/// </summary>
public sealed partial class RaftCore
{
    private long _busyTick; // When this leader last appended or began a round of reads.
    private (Term Term, ReplicaId Leader) _unreachable; // The last one that was forgotten for it.

    /// <summary>
    /// Lets a leader sleep that has had nothing to do for an election timeout and whose followers, as far as they are heard, hold and know
    /// all that it does. They are told to sleep as well.
    /// </summary>
    /// <param name="hears">Whether the host has heard the node of a replica lately. Without a majority nobody sleeps.</param>
    /// <returns>True if the host need not tick it until something happens.</returns>
    public bool TryFallAsleep(Func<ReplicaId, bool> hears)
    {
        bool mayRest = IsSleepDue && IsQuiet && HasCommittedInTerm && !_membership.IsJoint &&
            _transferee.IsNone && _reads.OpenRound == 0 && !HasReady && Quorum.Reached(_membership, id => id == _id || hears(id) ? 1UL : 0UL) > 0;
        if (!mayRest) { return false; }
        foreach (Progress peer in _peers)
        {
            bool isBehind = peer.Id != _id && hears(peer.Id) && (peer.State != ProgressState.Replicate || peer.Counted != _commit);
            if (isBehind || peer.Leaving > 0) { return false; }
        }

        // Who is not heard is woken, or wakes us, when it is back.
        foreach (Progress peer in _peers)
        {
            if (peer.Id != _id && hears(peer.Id)) { Send(new Heartbeat(HeaderTo(peer.Id), _commit, Heartbeat.GoodNight)); }
        }

        return true;
    }

    /// <summary>
    /// True in the ticks in which <see cref="TryFallAsleep"/> can succeed. They come right before a heartbeat, when the
    /// last one has been answered, because a late answer would wake the leader again.
    /// </summary>
    public bool IsSleepDue => _role == Role.Leader && _ticks - _busyTick >= _options.ElectionTicks
        && _heartbeatElapsed == _options.HeartbeatTicks - 1;

    /// <summary>Takes a leader's good night, if it finds this replica with nothing to do either.</summary>
    /// <returns>True if the host need not tick it until something happens; false: step it like any heartbeat, and its answer wakes the leader.</returns>
    public bool TryFollowIntoSleep(Heartbeat goodNight)
    {
        bool sleeps = goodNight.To == _id && goodNight.Term == _term && _role == Role.Follower && _leader == goodNight.From &&
            goodNight.Commit == _commit && IsQuiet && !HasReady;
        if (sleeps) { _electionElapsed = 0; }
        return sleeps;
    }

    /// <summary>Something has happened, and the host ticks again.</summary>
    /// <param name="hearsLeader">Whether it has heard the leader's node lately.</param>
    /// <param name="tellsLeader">The leader may sleep, and is to know: others that are awake wait for its heartbeats.</param>
    public void WakeUp(bool hearsLeader, bool tellsLeader)
    {
        _electionElapsed = 0; // The time asleep is nobody's silence.
        if (_role == Role.Leader)
        {
            _busyTick = _ticks;
            _heartbeatElapsed = _options.HeartbeatTicks;
        }
        else if (!hearsLeader) { LeaderUnreachable(); }
        else if (tellsLeader && !_leader.IsNone) { Send(new HeartbeatReply(HeaderTo(_leader), 0)); }
    }

    // A leader that has stood still has missed nobody, and sleeps on. A voter that has given it up wakes it by campaigning; a learner must say so.
    private void TickLearner()
    {
        bool hasLostLeader = _leader.IsNone && _unreachable.Term == _term && !_unreachable.Leader.IsNone && _membership.IsLearner(_id);
        if (hasLostLeader && _ticks % _options.ElectionTicks == 0) { Send(new HeartbeatReply(HeaderTo(_unreachable.Leader), 0)); }
    }

    // All that there is, is committed, applied and on this disk.
    private bool IsQuiet =>
        _log.LastIndex == _commit && _applied == _commit && _log.Durable == _commit && _persists.IsEmpty && !IsRecalling && _sparing == 0;
}
