using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// The safety check before a replica with corrupt files is discarded and rebuilt. The corrupt replica may have the only
/// copy of entries that a lagging replica needs. The corrupt replica therefore polls the other voters with
/// <see cref="Recall"/> messages, which ask for their last entry and applied index, until enough voters have caught up.
/// The corrupt files can then be discarded. See Sparing.md.
/// </summary>
public sealed partial class RaftCore
{
    // The tick at which each peer last sent a Recall. Such a peer has restarted or has corrupt files. The peer may have
    // lost its log, or may be about to discard its log.
    private readonly SortedDictionary<ReplicaId, long> _lastRecallTick = [];

    // The tick at which each peer last reported that it has reached _requiredLast, but not _requiredApplied.
    private readonly SortedDictionary<ReplicaId, long> _unappliedTick = [];

    // The tick at which each peer last reported that it has reached _requiredLast and _requiredApplied.
    private readonly SortedDictionary<ReplicaId, long> _caughtUpTick = [];

    // The ID passed to BeginDiscardCheck, or 0 before that call. The next three fields record the tick, the last entry
    // and the applied index at the time of that call.
    private ulong _discardCheckId;
    private long _discardCheckTick;
    private LogPosition _requiredLast;
    private LogIndex _requiredApplied;

    /// <summary>
    /// True once a quorum of other voters has stored and applied everything that this replica had at the time of
    /// <see cref="BeginDiscardCheck"/>. In a group of two voters, the other voter suffices. If several replicas run
    /// this check at the same time, the replica with the lowest ID may be discarded first. If those others have
    /// stopped applying, they only need to store the entries. The result is false in joint consensus, and for one
    /// heartbeat interval after the check began.
    /// </summary>
    public bool CanBeDiscarded
    {
        get
        {
            int others = _membership.Voters.Count(id => id != _id);
            int needed = Math.Min((_membership.Voters.Length / 2) + 1, others);
            bool hasWaitedForOtherChecks = _ticks - _discardCheckTick > _options.HeartbeatTicks;
            return needed > 0 && hasWaitedForOtherChecks && !_membership.IsJoint &&
                _membership.Voters.Any(id => IsRecent(_caughtUpTick, id)) &&
                _membership.Voters.Count(id => IsRecent(_lastRecallTick, id)
                    ? id > _id && (IsRecent(_caughtUpTick, id) || HasStoppedApplying(id))
                    : IsRecent(_caughtUpTick, id)) >= needed;
        }
    }

    /// <summary>Starts polling the other voters. Polling continues until this replica stops.</summary>
    /// <param name="requestId">A unique, nonzero id for the request.</param>
    public void BeginDiscardCheck(ulong requestId)
    {
        _discardCheckId = requestId;
        _discardCheckTick = _ticks;
        _requiredLast = _log.Last;
        _requiredApplied = _applied;
        SendDiscardChecks();
    }

    /// <summary>
    /// True if another replica can replace this replica as leader. The other replica must have everything that this
    /// replica had at the time of <see cref="BeginDiscardCheck"/>, and must not have sent a <see cref="Recall"/>
    /// recently.
    /// </summary>
    public bool CanTakeOver(ReplicaId other) => IsRecent(_caughtUpTick, other) && !IsRecent(_lastRecallTick, other);

    // A peer that is being rebuilt reports its vote floor as its last entry. But it has applied nothing, and its Recall
    // messages end after RecallElectionTimeouts.
    private bool HasStoppedApplying(ReplicaId peer) => IsRecent(_unappliedTick, peer) &&
        _ticks - _discardCheckTick > (RecallElectionTimeouts + 1) * _options.ElectionTicks;

    private bool IsRecent(SortedDictionary<ReplicaId, long> ticksByReplica, ReplicaId id) =>
        ticksByReplica.TryGetValue(id, out long tick) && _ticks - tick < _options.ElectionTicks;

    private void HandleDiscardCheckReply(RecallReply reply)
    {
        // The peer may have lost entries since its last reply.
        _unappliedTick.Remove(reply.From);
        _caughtUpTick.Remove(reply.From);
        if (!IsAsUpToDate(reply.Last, _requiredLast)) { return; }
        if (reply.Applied >= _requiredApplied) { _caughtUpTick[reply.From] = _ticks; }
        else if (reply.Applied > LogIndex.Zero) { _unappliedTick[reply.From] = _ticks; }
    }

    private void TickDiscardCheck()
    {
        if (_discardCheckId != 0 && _ticks % _options.HeartbeatTicks == 0) { SendDiscardChecks(); }
    }

    private void SendDiscardChecks()
    {
        foreach (ReplicaId voter in _membership.All)
        {
            if (voter != _id && _membership.IsVoter(voter)) { Send(new Recall(HeaderTo(voter), _discardCheckId)); }
        }
    }
}
