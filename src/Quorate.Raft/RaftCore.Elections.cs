using Quorate.Core;

namespace Quorate.Raft;

/// <summary>Elections (Raft paper, 5.2 and 5.4.1; Ongaro's Raft thesis, 3.10, 4.2.3 and 9.6).</summary>
public sealed partial class RaftCore
{
    private readonly SortedDictionary<ReplicaId, bool> _votes = []; // The votes received in the current election.
    private readonly Func<ReplicaId, bool?> _voteOf;
    private ReplicaId _transferee; // On the leader: the target of the transfer in progress, or none.
    private ReplicaId _pinnedTransferee; // The target of the last call to PinLeadership.
    private ReplicaId _successor; // The target of the transfer that ended the previous term, or none.
    private bool _isPinned;

    /// <summary>
    /// While true, the replica starts no election except through <see cref="ForceMembership"/>. The replica still
    /// votes, and still accepts entries from a leader.
    /// </summary>
    public bool IsCampaignDisabled { get; set; }

    /// <summary>
    /// Starts an election now, as an election timeout would. Does nothing if the replica is the leader or may not
    /// campaign.
    /// </summary>
    public void Campaign()
    {
        if (_role == Role.Leader || !MayCampaign) { return; }
        if (_options.PreVote)
        {
            BecomePreCandidate();
        }
        else
        {
            BecomeCandidate(isTransfer: false);
        }
    }

    /// <summary>
    /// True if this replica is the leader, was chosen by <see cref="PinLeadership"/>, and has followed no other leader
    /// since. The pin marks a leader that an operator has chosen.
    /// </summary>
    public bool IsPinned => _isPinned && _role == Role.Leader;

    /// <summary>
    /// The known leader. If no leader is known, but a leadership transfer started an election less than one election
    /// timeout ago, this is the target of that transfer. Otherwise it is <see cref="ReplicaId.None"/>.
    /// </summary>
    public ReplicaId ExpectedLeader =>
        _leader.IsNone && _electionElapsed < _options.ElectionTicks ? _successor : _leader;

    /// <summary>
    /// Transfers leadership, and marks the new leader as pinned (<see cref="IsPinned"/>). Must be called on the leader.
    /// </summary>
    /// <param name="to">A voter, which may be the leader itself.</param>
    public void PinLeadership(ReplicaId to)
    {
        _isPinned |= to == _id;
        _pinnedTransferee = to;
        BeginTransfer(to);
    }

    /// <summary>
    /// Transfers leadership to another voter (thesis, 3.10). The leader aborts the transfer after one election timeout.
    /// A follower forwards the request to its leader.
    /// </summary>
    /// <param name="to">The target. The call has no effect if the target is the leader or is not a voter.</param>
    public void TransferLeadership(ReplicaId to)
    {
        if (_role != Role.Leader)
        {
            if (!_leader.IsNone) { Send(new TransferRequest(HeaderTo(_leader), to)); }
            return;
        }

        if (_transferee.IsNone) { _pinnedTransferee = ReplicaId.None; }
        BeginTransfer(to);
    }

    private void BeginTransfer(ReplicaId to)
    {
        if (to == _id || to == _transferee || !_membership.IsVoter(to) || Peer(to) is not { } peer) { return; }
        _transferee = to;
        _electionElapsed = 0; // The transfer gets one election timeout.
        FinishTransferIfCaughtUp(peer);
    }

    /// <summary>
    /// True if this replica may start an election. The replica must be a voter, and <see cref="IsCampaignDisabled"/>
    /// must be false. A received snapshot must be durable, because a crash could otherwise lose the snapshot. Committed
    /// membership changes, and any change from <see cref="ForceMembership"/>, must be applied, because the replica
    /// would otherwise count an outdated quorum. After a restart, the replica must have finished asking the other
    /// voters what its disk may have lost (the recall). Its log must also reach the most up-to-date position that those
    /// voters reported (the vote floor). See Recall.md.
    /// </summary>
    private bool MayCampaign =>
        _membership.IsVoter(_id) && _log.Durable >= _log.Compacted.Index && !HasUnappliedMembership &&
        !IsRecalling && IsAsUpToDate(_log.Last, _voteFloor) && !IsCampaignDisabled && !HasForcedChangeAfter(_applied);

    /// <summary>
    /// True if CheckQuorum is enabled, and this replica is the leader or has heard from the leader within the minimum
    /// election timeout. This is what etcd calls being "in lease". The replica then grants no vote and adopts no
    /// candidate's term, except in a leadership transfer or a forced election. A disruptive server thus cannot depose
    /// the leader (thesis, 4.2.3).
    /// </summary>
    private bool IsInLeaderLease =>
        _options.CheckQuorum && !_leader.IsNone && _electionElapsed < _options.ElectionTicks;

    private void BecomePreCandidate()
    {
        Reset(_term); // A pre-vote changes neither the term nor the vote.
        _role = Role.PreCandidate;
        RequestVotes(_term.Next, isPreVote: true, isTransfer: false);
        _votes[_id] = true;
        DecideElection();
    }

    private void BecomeCandidate(bool isTransfer)
    {
        Invariant.Holds(_role != Role.Leader, $"the leader of {_term} campaigns");
        Invariant.Holds(!IsRecalling, $"{_id} campaigns during its recall");
        Reset(_term.Next);
        _role = Role.Candidate;
        _vote = _id;

        // The candidate counts its own vote only once that vote is durable. See Persisted.
        RequestVotes(_term, isPreVote: false, isTransfer);
    }

    private void RequestVotes(Term term, bool isPreVote, bool isTransfer)
    {
        foreach (ReplicaId to in _membership.All)
        {
            if (to == _id || !_membership.IsVoter(to)) { continue; }
            var request = new RequestVote(HeaderTo(to) with { Term = term }, _log.Last, isPreVote, isTransfer);
            if (isPreVote)
            {
                Send(request);
                continue;
            }

            // The request names the candidate's last entry, which must be durable first. Otherwise the candidate could
            // crash, campaign again in the same term with a shorter log, and receive votes granted to the longer log.
            SendAfterPersist(request);
        }
    }

    /// <summary>
    /// Handles <see cref="TimeoutNow"/>. The election skips the pre-vote, and voters consider the vote request even
    /// though they have a current leader (thesis, 3.10 and 4.2.3).
    /// </summary>
    private void CampaignForTransfer(bool pinsLeader)
    {
        if (!MayCampaign) { return; }
        Probes.TransferCampaign.Hit();
        BecomeCandidate(isTransfer: true);
        (_isPinned, _successor) = (pinsLeader, _id);
    }

    /// <summary>
    /// Handles a vote or pre-vote request. A learner responds too, because the learner may have been promoted without
    /// having applied the promotion yet.
    /// </summary>
    private void HandleVoteRequest(RequestVote request)
    {
        bool canVote = _vote == request.From || (_vote.IsNone && _leader.IsNone) || (request.IsPreVote && request.Term > _term);
        bool upToDate = IsUpToDate(request.Last) && IsAsUpToDate(request.Last, _voteFloor);
        bool granted = canVote && upToDate;
        if (canVote && !upToDate) { Probes.VoteRejectedForStaleLog.Hit(); }
        if (request.IsPreVote)
        {
            MessageHeader header = HeaderTo(request.From);
            Send(new RequestVoteReply(granted ? header with { Term = request.Term } : header, true, granted, CommitPosition));
            return;
        }

        if (granted)
        {
            if (_role == Role.PreCandidate) { BecomeFollower(_term, ReplicaId.None); }
            Invariant.Holds(_role == Role.Follower, $"a {_role} votes for {request.From}");
            Invariant.Holds(
                !IsRecalling && (_vote.IsNone || _vote == request.From),
                $"a vote for {request.From} in term {_term} may be the second; the recorded one is {_vote}");
            _vote = request.From;
            _electionElapsed = 0;
        }

        SendAfterPersist(new RequestVoteReply(HeaderTo(request.From), false, granted, CommitPosition));
    }

    private LogPosition CommitPosition => new(_commit, _log.TermAt(_commit) ?? throw Invariant.Unreachable(_commit));

    /// <summary>
    /// True if a log that ends at <paramref name="other"/> is at least as up to date as this replica's log: the other
    /// log's last term is higher, or the last terms are equal and the other log is at least as long (Raft paper,
    /// 5.4.1).
    /// </summary>
    private bool IsUpToDate(LogPosition other) => IsAsUpToDate(other, _log.Last);

    private static bool IsAsUpToDate(LogPosition position, LogPosition other) =>
        position.Term > other.Term || (position.Term == other.Term && position.Index >= other.Index);

    private void HandleVoteReply(RequestVoteReply reply)
    {
        bool isForThisCampaign = (_role, reply.IsPreVote) is (Role.PreCandidate, true) or (Role.Candidate, false);

        // A granted pre-vote carries the term of the planned election. Replies for any other term are stale.
        Term expected = reply is { IsPreVote: true, Granted: true } ? _term.Next : _term;
        if (!isForThisCampaign || reply.Term != expected) { return; }
        if (reply.Committed.Index > _commit && _log.Matches(reply.Committed))
        {
            Probes.CommitLearnedFromVote.Hit();
            CommitTo(reply.Committed.Index);
        }

        if (HasUnappliedMembership)
        {
            Probes.OutdatedMembership.Hit();
            // The candidate asked the voters of an outdated membership. The candidate must apply the change and
            // campaign again.
            BecomeFollower(_term, ReplicaId.None);
            return;
        }

        _votes.TryAdd(reply.From, reply.Granted);
        DecideElection();
    }

    private void DecideElection()
    {
        VoteResult result = _forced is { } forced
            ? Quorum.TallyUnanimous(forced.Electorate, _voteOf)
            : Quorum.Tally(_membership, _voteOf);
        if (result == VoteResult.Lost)
        {
            // The term stays the same, because another candidate may still win this term's election.
            BecomeFollower(_term, ReplicaId.None);
        }
        else if (result == VoteResult.Won && _role == Role.PreCandidate)
        {
            BecomeCandidate(isTransfer: false);
        }
        else if (result == VoteResult.Won)
        {
            BecomeLeader();
        }
    }

    private bool? VoteOf(ReplicaId voter) => _votes.TryGetValue(voter, out bool granted) ? granted : null;

    private void BecomeLeader()
    {
        Invariant.Holds(_role == Role.Candidate, $"a {_role} becomes leader");
        Invariant.Holds(_vote == _id, $"{_id} wins term {_term}, but voted for {_vote}");
        ForcedChange? forced = _forced;
        Reset(_term);
        _forced = forced;
        _role = Role.Leader;
        _leader = _id;
        RebuildPeers(active: false);

        // Any entry in the log may be a membership change, so the leader proposes no new membership change until it has
        // applied all current entries.
        _pendingMembership = _log.LastIndex;
        _uncommittedBytes = _log.BytesBetween(_commit, _log.LastIndex);

        // Append a no-op entry of the new term. Committing the no-op also commits all earlier entries (Raft paper,
        // 5.4.2 and section 8).
        AppendAsLeader(EntryKind.Empty, default);
        if (forced is not null) { AppendMembership(forced.Payload); }
    }

    private void TickLeader()
    {
        if (_electionElapsed >= _options.ElectionTicks)
        {
            _electionElapsed = 0;
            if (!_transferee.IsNone) { Probes.TransferTimesOut.Hit(); }
            _transferee = ReplicaId.None; // Abort the transfer and accept proposals again.
            DropRemovedPeers();
            if (_options.CheckQuorum && !CheckQuorumActive())
            {
                Probes.NoQuorum.Hit();
                BecomeFollower(_term, ReplicaId.None);
                return;
            }

            LeaveJointIfDue();
        }

        if (++_heartbeatElapsed >= _options.HeartbeatTicks)
        {
            _heartbeatElapsed = 0;
            BroadcastHeartbeat();
        }
    }

    /// <summary>
    /// The quorum check (thesis, 6.2). Returns true if a quorum has responded since the last call, and resets the
    /// activity flags.
    /// </summary>
    private bool CheckQuorumActive()
    {
        bool hasQuorum = QuorumValue(id => id == _id || Peer(id) is { IsActive: true } ? 1UL : 0UL) > 0;
        foreach (Progress peer in _peers) { peer.IsActive = false; }
        return hasQuorum;
    }

    private void FinishTransferIfCaughtUp(Progress peer)
    {
        if (peer.Id == _transferee && peer.Match == _log.LastIndex)
        {
            Send(new TimeoutNow(HeaderTo(peer.Id)) { PinsLeader = peer.Id == _pinnedTransferee });
        }
    }
}
