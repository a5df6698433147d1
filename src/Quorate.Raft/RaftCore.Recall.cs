using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// Recovery from a stale disk. The Raft paper assumes that a disk never loses durable writes, but a disk restored from
/// an image lacks the replica's latest votes and acknowledgements. A restarted replica therefore asks all other voters
/// for their term and last entry. This exchange is called the recall. Until all voters have replied or the recall times
/// out, the replica does not vote, campaign, count toward a commit quorum or confirm reads. Afterwards the replica
/// votes only for a candidate whose log reaches the most up-to-date position in the replies, which is called the vote
/// floor. Recall.md explains why this is sufficient.
/// </summary>
/// <remarks>
/// The idea comes from the recovery protocol of Viewstamped Replication Revisited (Liskov and Cowling, 2012), section
/// 4.3.
/// </remarks>
public sealed partial class RaftCore
{
    // The number of election timeouts after which the replica stops waiting for a voter that has not replied. Without
    // this limit, a group of three that has lost one replica could not restart. The limit exceeds the duration of a
    // typical restart, network partition or pause.
    private const int RecallElectionTimeouts = 5;

    // The number of election timeouts without a leader after which the vote floor (_voteFloor) expires. The replica
    // that has the entry at the vote floor may have restarted too, and may need RecallElectionTimeouts election
    // timeouts before it can campaign.
    private const int VoteFloorElectionTimeouts = 2 * RecallElectionTimeouts;

    private readonly SortedDictionary<ReplicaId, RecallReply> _recallReplies = [];
    private ulong _recallId; // Equals _incarnation while the recall is in progress, and is 0 otherwise.
    private ulong _incarnation; // An ID that changes at each restart of the replica. 0 for a new replica.
    // During the recall, the ticks since the recall began. After the recall, the ticks without a leader.
    private long _recallTicks;

    // The vote floor: an upper bound on the entries that this replica may have acknowledged and then lost. The recall
    // raises the floor to the most up-to-date position in any reply. The replica votes only for a candidate whose log
    // reaches this position, and campaigns only if its own log reaches this position. Invariant: _voteFloor is at least
    // as up to date as _permanentFloor.
    private LogPosition _voteFloor;
    private LogPosition _permanentFloor; // The part of the vote floor that does not expire.
    private AppendEntriesReply? _deferredAck; // The acknowledgement to send when the recall ends.

    /// <summary>True while the restarted replica waits for the other voters' replies.</summary>
    public bool IsRecalling => _recallId != 0;

    /// <summary>The result of the recall. Null if no recall was needed, or the recall is still in progress.</summary>
    public RecallOutcome? RecallResult { get; private set; }

    /// <summary>
    /// True once the recall is complete and the durable log reaches the vote floor. The replica then no longer waits
    /// for entries that it may have acknowledged and lost.
    /// </summary>
    public bool HasReachedVoteFloor => !IsRecalling && IsAsUpToDate(DurablePosition, _voteFloor);

    /// <summary>
    /// An upper bound on the entries that this replica has acknowledged. The replica must remember this bound if it is
    /// rebuilt without its log. See <see cref="RaftState.PermanentVoteFloor"/>.
    /// </summary>
    public LogPosition MaxAcknowledged =>
        IsAsUpToDate(DurablePosition, _permanentFloor) ? DurablePosition : _permanentFloor;

    // The position of the last durable entry. While a received snapshot is not yet durable, this is the snapshot's
    // position instead. The snapshot is committed, so it covers every entry of the replaced log whose acknowledgement
    // still matters.
    private LogPosition DurablePosition =>
        _log.Durable >= _log.Compacted.Index && _log.TermAt(_log.Durable) is { } term ? new(_log.Durable, term) : _log.Compacted;

    /// <summary>Builds the reply to a <see cref="Recall"/>, without changing any state.</summary>
    public RecallReply BuildRecallReply(Recall request)
    {
        LogPosition last = IsAsUpToDate(_voteFloor, _log.Last) ? _voteFloor : _log.Last;
        return new(HeaderTo(request.From), request.RequestId, last, _applied, _membership);
    }

    /// <summary>True while the replica waits for recall replies, or for its log to reach the vote floor.</summary>
    public bool AwaitsVoteFloor => IsRecalling || !IsAsUpToDate(_log.Last, _voteFloor);

    /// <summary>
    /// Stops waiting for replies and entries that only lost replicas could supply. Call this method only after the
    /// operator has accepted the loss of those replicas.
    /// </summary>
    public void WaiveVoteFloor()
    {
        if (IsRecalling) { EndRecall(missing: VotersToAsk.Count(id => !_recallReplies.ContainsKey(id))); }
        _voteFloor = _permanentFloor = LogPosition.Zero;
    }

    private void BeginRecall(ulong incarnation, LogPosition permanentFloor)
    {
        _permanentFloor = permanentFloor;
        _voteFloor = permanentFloor;

        // A sole voter has no other voter to ask, unless an unapplied membership change may add a voter. A replica
        // without a membership asks the leader after it has received a message from the leader.
        _incarnation = incarnation;
        bool isSoleVoter = _membership.Voters is [var only] && only == _id && !_membership.IsJoint && !HasUnappliedMembership;
        if (incarnation == 0 || isSoleVoter) { return; }
        _recallId = incarnation;
        SendRecalls();
    }

    // Recall messages bypass the term checks, so that a restarted replica does not disrupt the group.
    private void StepRecall(RaftMessage message)
    {
        switch (message)
        {
            case Recall request:
                _lastRecallTick[request.From] = _ticks;
                if (_role == Role.Leader) { Peer(request.From)?.OnRestart(request.RequestId); }
                SendAfterPersist(BuildRecallReply(request));
                break;
            case RecallReply reply when IsRecalling && reply.RequestId == _recallId:
                _recallReplies[reply.From] = reply;
                if (HaveAllReplied) { EndRecall(missing: 0); }
                break;
            case RecallReply reply when reply.RequestId == _discardCheckId: HandleDiscardCheckReply(reply); break;
            default: break;
        }
    }

    private void TickRecall()
    {
        if (IsRecalling)
        {
            _recallTicks++;
            if (HaveAllReplied) { EndRecall(missing: 0); }
            else if (_recallTicks >= RecallElectionTimeouts * _options.ElectionTicks) { EndRecall(missing: VotersToAsk.Count(id => !_recallReplies.ContainsKey(id))); }
            else if (_recallTicks % Math.Max(1, _options.HeartbeatTicks / 4) == 0) { SendRecalls(); }
        }
        else if (_voteFloor != _permanentFloor)
        {
            // The vote floor expires if no replica whose log reaches the floor becomes leader. Only recent contact with
            // a leader resets the timer. Checking _leader would not suffice, because a replica that may not campaign
            // never clears _leader when the leader stops sending messages.
            bool hasLeaderContact = !_leader.IsNone && _electionElapsed < _options.ElectionTicks;
            _recallTicks = hasLeaderContact ? 0 : _recallTicks + 1;
            if (_recallTicks >= VoteFloorElectionTimeouts * _options.ElectionTicks) { _voteFloor = _permanentFloor; }
        }
    }

    private void SendRecalls()
    {
        foreach (ReplicaId voter in VotersToAsk)
        {
            if (!_recallReplies.ContainsKey(voter)) { Send(new Recall(HeaderTo(voter), _recallId)); }
        }
    }

    private bool HaveAllReplied => !NewestMembership.Voters.IsEmpty && VotersToAsk.All(_recallReplies.ContainsKey) && !HasUnappliedMembership;

    // A replica without a membership asks the current leader, whose reply contains the membership.
    private IEnumerable<ReplicaId> VotersToAsk
    {
        get
        {
            Membership newest = NewestMembership;
            if (newest.Voters.IsEmpty) { return _leader.IsNone ? [] : [_leader]; }
            return newest.All.Where(id => id != _id && newest.IsVoter(id));
        }
    }

    // The most recent membership in any reply or on this replica. The membership may have changed since the disk was
    // written.
    private Membership NewestMembership
    {
        get
        {
            (LogIndex applied, Membership newest) = (_applied, _membership);
            foreach (RecallReply reply in _recallReplies.Values)
            {
                if (reply.Applied > applied) { (applied, newest) = (reply.Applied, reply.Membership); }
            }

            return newest;
        }
    }

    private void EndRecall(int missing)
    {
        LogPosition ownLast = _log.Last;
        Term term = _term;
        foreach (RecallReply reply in _recallReplies.Values)
        {
            if (IsAsUpToDate(reply.Last, _voteFloor)) { _voteFloor = reply.Last; }
            if (reply.Term > term) { term = reply.Term; }
        }

        if (missing > 0) { Probes.RecallTimedOut.Hit(); }
        if (!IsAsUpToDate(ownLast, _voteFloor) || term > _term) { Probes.RecallFoundNewerState.Hit(); }
        RecallResult = new(term, _voteFloor, ownLast, missing);
        _recallId = 0;
        _recallTicks = 0;
        _recallReplies.Clear();
        AppendEntriesReply? deferred = _deferredAck;
        if (term > _term) { BecomeFollower(term, ReplicaId.None); }

        // The replica may have voted in this term and lost the record of that vote. Recording a vote for itself,
        // without campaigning, prevents the replica from voting a second time.
        if (_vote.IsNone) { _vote = _id; }
        if (deferred is { } ack && ack.Term == _term) { SendAfterPersist(ack); }
        _deferredAck = null;
    }
}

/// <summary>The result of a restarted replica's recall.</summary>
/// <param name="Term">The highest known term. The replica casts no new vote up to and including this term.</param>
/// <param name="Floor">The vote floor: a candidate's log must reach this position.</param>
/// <param name="Last">The last entry of the replica's own log when the recall ended.</param>
/// <param name="Missing">The number of voters that did not reply in time.</param>
public sealed record RecallOutcome(Term Term, LogPosition Floor, LogPosition Last, int Missing);
