using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// The Raft state machine of one replica of one shard. It consumes messages and ticks, and queues output for
/// <see cref="TakeReady"/>. Its caller, the host, does all I/O. The class uses no clock or thread, so the same calls
/// with the same seed produce the same output.
/// </summary>
/// <remarks>
/// "The paper" is Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014, extended version).
/// "The thesis" is Ongaro, "Consensus: Bridging Theory and Practice" (2014). The "recall" is an addition to Raft: a
/// restarted replica asks the other voters whether its disk has lost votes or entries (RaftCore.Recall.cs).
/// </remarks>
public sealed partial class RaftCore
{
    private readonly ShardId _shard;
    private readonly ReplicaId _id;
    private readonly RaftOptions _options;
    private readonly Prng _random;
    private readonly RaftLog _log;
    private readonly PersistQueue _pendingWrites = new();

    // Invariant: a candidate or leader has voted for itself, and only the leader has _leader == _id.
    private Role _role = Role.Follower;
    private Term _term; // Never decreases, and is at least the term of the last entry.
    private ReplicaId _vote; // Changes at most once per term, from none to a replica.
    private ReplicaId _leader;

    // Invariant: _log.Compacted.Index <= _applied <= _applying <= _commit <= _log.LastIndex. None of the three fields
    // decreases, except in DropUnapplied.
    private LogIndex _commit;
    private LogIndex _applied; // The last index that the host has reported as applied.
    private LogIndex _applying; // The last index returned in Ready.Committed, for the host to apply.
    private Membership _membership; // The membership as of _applied.

    // Timers, in ticks. On the leader, _electionElapsed is the timer of the quorum check and of a leadership transfer.
    private long _ticks;
    private long _electionElapsed;
    private int _heartbeatElapsed;
    private int _electionTimeout;

    /// <summary>Starts a replica from its durable state.</summary>
    /// <param name="shard">The Raft group.</param>
    /// <param name="id">The id of this replica.</param>
    /// <param name="options">The timers and limits.</param>
    /// <param name="state">The state recovered from disk.</param>
    /// <param name="random">
    /// The random number generator for election timeouts. The generator must not be shared.
    /// </param>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    public RaftCore(ShardId shard, ReplicaId id, RaftOptions options, RaftState state, Prng random)
    {
        if (options.Validate().FirstOrDefault() is { } problem) { throw new ArgumentException(problem, nameof(options)); }
        Invariant.Holds(!id.IsNone, $"a replica of {shard} has no id");
        _shard = shard;
        _id = id;
        _options = options;
        _random = random;
        _log = new RaftLog(state.Snapshot.Position, state.Entries);
        Invariant.Holds(state.HardState.Commit <= _log.LastIndex, $"{state.HardState} and a log that ends at {_log.Last}");
        Invariant.Holds(state.Applied <= _log.LastIndex, $"applied {state.Applied} and a log that ends at {_log.Last}");

        // A snapshot or applied state can reach the disk before the matching hard state. The term and the commit index
        // are therefore raised to what the log and the state machine imply.
        _term = state.HardState.Term > _log.Last.Term ? state.HardState.Term : _log.Last.Term;
        _vote = _term == state.HardState.Term ? state.HardState.Vote : ReplicaId.None;
        _savedHardState = state.HardState;
        _membership = state.Snapshot.Membership;
        _applied = state.Snapshot.Position.Index;
        _commit = LogIndex.Max(state.HardState.Commit, LogIndex.Max(state.Applied, _applied));
        _applying = LogIndex.Max(state.Applied, _applied);
        Applied(_applying);
        _quorumMatchOf = QuorumMatchOf;
        _confirmedRoundOf = ConfirmedRoundOf;
        _voteOf = VoteOf;
        RandomizeElectionTimeout();
        BeginRecall(state.Incarnation, state.PermanentVoteFloor);
    }

    /// <summary>A copy of the replica's state, for the host and for monitoring.</summary>
    public RaftStatus Status => new(
        _id, _role, _term, _vote, _leader, _commit, _applied, _log.FirstIndex, _log.LastIndex, _membership, _transferee,
        [.. _peers.Where(peer => peer.Id != _id && peer.RemovalAge == 0).Select(static peer => peer.ToStatus())]);

    /// <summary>The current role.</summary>
    public Role Role => _role;

    /// <summary>The current term.</summary>
    public Term Term => _term;

    /// <summary>The known leader of the current term, or none.</summary>
    public ReplicaId Leader => _leader;

    /// <summary>The candidate that this replica voted for in the current term, or none.</summary>
    public ReplicaId Vote => _vote;

    /// <summary>The membership as of the last applied membership entry.</summary>
    public Membership Membership => _membership;

    /// <summary>The highest index known to be committed.</summary>
    public LogIndex Commit => _commit;

    /// <summary>The highest commit index that this replica has seen. Its log may not reach that index yet.</summary>
    public LogIndex MaxSeenCommit => LogIndex.Max(_commit, _maxSeenCommit);

    /// <summary>The index of the last entry in the log.</summary>
    public LogIndex LastIndex => _log.LastIndex;

    /// <summary>The index and term of the last entry in the log.</summary>
    public LogPosition Last => _log.Last;

    /// <summary>
    /// The last index that is durable on this replica, or 0 while a received snapshot is not yet durable.
    /// </summary>
    /// <remarks>
    /// The host may apply committed entries beyond this index, but must not make the resulting state durable before
    /// those entries are durable. Otherwise, after a crash, the log could hold outdated entries that conflict with that
    /// state.
    /// </remarks>
    public LogIndex DurableIndex => _log.Durable;

    /// <summary>Returns up to <paramref name="maxEntries"/> entries from the end of the log, in log order.</summary>
    public IReadOnlyList<LogEntry> Tail(int maxEntries)
    {
        var entries = new List<LogEntry>();
        long entryCount = LastIndex - _log.Compacted.Index;
        _log.CopyTo(entries, _log.FirstIndex + (int)Math.Max(0, entryCount - maxEntries), LastIndex);
        return entries;
    }

    /// <summary>The total payload size of the entries in the log.</summary>
    public long LogBytes => _log.Bytes;

    /// <summary>On the leader, the total payload size of the uncommitted entries. 0 on other replicas.</summary>
    public long UncommittedBytes => _uncommittedBytes;

    /// <summary>
    /// Returns the term of an entry, or null if the index is outside the log. The term of the last compacted entry is
    /// still known.
    /// </summary>
    public Term? TermAt(LogIndex index) => _log.TermAt(index);

    /// <summary>
    /// Handles one message from a peer. The call only changes this replica's state and queues output.
    /// </summary>
    /// <param name="message">
    /// A message for this shard. The message is ignored if it is addressed to another replica, such as an earlier
    /// replica of the shard on this node.
    /// </param>
    public void Step(RaftMessage message)
    {
        Invariant.Holds(message.Shard == _shard, $"message for {message.Shard} reached {_shard}");
        if (message.To != _id || message.From == _id) { return; }
        if (message is Recall or RecallReply)
        {
            StepRecall(message);
            return;
        }

        if (message.Term < _term)
        {
            HandleStaleTerm(message);
            return;
        }

        // A restarted replica does not vote until it has checked whether its disk lost an earlier vote (Recall.md).
        if (message is RequestVote && IsRecalling) { return; }
        if (message is RequestVote { IsTransfer: false } ignored && IsInLeaderLease)
        {
            Probes.VoteWithheld.Hit();
            if (ignored.IsPreVote && !_membership.Contains(message.From))
            {
                // The sender may have been removed without learning of its removal, and would otherwise request votes
                // forever.
                Probes.NonMemberAnswered.Hit();
                Send(RejectVoteAfterRemoval(ignored));
            }

            return;
        }

        // A pre-vote request and its grant carry a future term, which the receiver must not adopt (thesis, 9.6).
        bool carriesRealTerm = message is not (RequestVote { IsPreVote: true } or RequestVoteReply { IsPreVote: true, Granted: true });
        if (message.Term > _term && carriesRealTerm)
        {
            ReplicaId successor =
                message is RequestVote { IsTransfer: true } && !_leader.IsNone ? message.From : _transferee;
            BecomeFollower(message.Term, message.IsFromLeader ? message.From : ReplicaId.None);
            _successor = successor;
        }

        if (message.IsFromLeader) { FollowLeader(message); }
        switch (message)
        {
            case RequestVote request: HandleVoteRequest(request); break;
            case AppendEntries append: HandleAppend(append); break;
            case Heartbeat heartbeat: HandleHeartbeat(heartbeat); break;
            case InstallSnapshot install: HandleSnapshot(install.Header, install.Snapshot); break;
            case TimeoutNow timeoutNow: CampaignForTransfer(timeoutNow.PinsLeader); break;
            case ReadIndexReply reply: _reads.AddResult(new ReadState(reply.Context, reply.Index)); break;
            case RequestVoteReply reply: HandleVoteReply(reply); break;
            case AppendEntriesReply or NonQuorumAck or HeartbeatReply or TransferRequest or ReadIndexRequest when _role != Role.Leader: break;
            case AppendEntriesReply reply: HandleAppendReply(reply); break;
            case NonQuorumAck ack: HandleAcknowledgement(ack.From, ack.Index, countsForQuorum: false); break;
            case HeartbeatReply reply: HandleHeartbeatReply(reply); break;
            case TransferRequest request: TransferLeadership(request.Transferee); break;
            case ReadIndexRequest request: _reads.Enqueue(new WaitingRead(request.From, request.Context)); break;
            default: throw Invariant.Unreachable(message);
        }
    }

    /// <summary>Advances the logical clock by one tick.</summary>
    public void Tick()
    {
        _ticks++;
        _electionElapsed++;
        TickRecall();
        TickDiscardCheck();
        if (_role == Role.Leader)
        {
            TickLeader();
        }
        else if (_electionElapsed >= _electionTimeout && IsForcing)
        {
            BecomeFollower(_term, ReplicaId.None);
        }
        else if (_electionElapsed >= _electionTimeout && MayCampaign)
        {
            Campaign();
        }
        else
        {
            TickLearner();
        }
    }

    /// <summary>
    /// Overrides the randomized election timeout until the next change of term or role. Tests use this method to
    /// control which replica campaigns.
    /// </summary>
    /// <param name="ticks">The timeout, at least 1.</param>
    public void SetElectionTimeout(int ticks)
    {
        Invariant.Holds(ticks >= 1, $"election timeout of {ticks}");
        _electionTimeout = ticks;
    }

    /// <summary>
    /// Shortens the election timeout to one heartbeat interval from now, so that a new group elects its first leader
    /// quickly.
    /// </summary>
    public void CampaignSoon() => _electionTimeout = (int)Math.Min(_electionTimeout, _electionElapsed + _options.HeartbeatTicks);

    /// <summary>Makes a follower forget its leader without changing the term, so that it grants pre-votes.</summary>
    public void ForgetLeader()
    {
        if (_role == Role.Follower) { _leader = ReplicaId.None; }
    }

    /// <summary>
    /// Reports that the connection to the leader broke, which happens immediately when the leader's process crashes.
    /// The follower forgets the leader and campaigns within three heartbeat intervals instead of a full election
    /// timeout. This does not disrupt a healthy leader, because with CheckQuorum the replicas that still hear from the
    /// leader do not grant the pre-vote. Without PreVote, the call has no effect.
    /// </summary>
    public void ReportLeaderUnreachable()
    {
        if (_role != Role.Follower || _leader.IsNone || !_options.PreVote) { return; }
        _unreachableLeader = (_term, _leader);
        ForgetLeader();
        _electionTimeout = (int)Math.Min(_electionTimeout, _electionElapsed + 1 + _random.Below(3 * _options.HeartbeatTicks));
    }

    /// <summary>
    /// Responds to a message from an earlier term if its sender needs the current term to make progress (Raft paper,
    /// 5.1).
    /// </summary>
    private void HandleStaleTerm(RaftMessage message)
    {
        switch (message)
        {
            // Replying with the current term makes a stale leader step down. With PreVote and CheckQuorum, the stale
            // leader would never learn that term from a vote request of this replica.
            case AppendEntries or Heartbeat or InstallSnapshot:
                Probes.StaleLeader.Hit();
                SendAfterPersist(new AppendEntriesReply(HeaderTo(message.From), false, LogIndex.Zero, LogPosition.Zero));
                break;
            case RequestVote request:
                SendAfterPersist(
                    new RequestVoteReply(HeaderTo(message.From), request.IsPreVote, false, CommitPosition));
                break;
            default: break;
        }
    }

    /// <summary>Follows the sender of a message that only the leader of the current term can send.</summary>
    private void FollowLeader(RaftMessage message)
    {
        // Election safety (Raft paper, figure 3): at most one leader per term.
        Invariant.Holds(_role != Role.Leader, $"{message.From} leads term {_term}, and so do we");
        Invariant.Holds(_leader.IsNone || _leader == message.From, $"{message.From} and {_leader} lead term {_term}");
        if (_role != Role.Follower) { BecomeFollower(_term, message.From); }
        _leader = message.From;
        (_isPinned, _successor) = (false, ReplicaId.None);
        _electionElapsed = 0;
    }

    private void BecomeFollower(Term term, ReplicaId leader)
    {
        Reset(term);
        _role = Role.Follower;
        _leader = leader;
    }

    /// <summary>Enters a term, which may be the current term, and clears all state that belongs to a role.</summary>
    private void Reset(Term term)
    {
        Invariant.Holds(term >= _term, $"term moves back from {_term} to {term}");
        if (term != _term)
        {
            _term = term;
            _vote = ReplicaId.None;
            _matchedWithLeader = LogIndex.Zero;
            _deferredAck = null;
        }

        _leader = ReplicaId.None;
        _electionElapsed = 0;
        _heartbeatElapsed = 0;
        _votes.Clear();
        _forced = null;
        _peers = [];
        _transferee = ReplicaId.None;
        _successor = ReplicaId.None;
        _pendingMembership = LogIndex.Zero;
        _uncommittedBytes = 0;
        _reads.DropAll(_id);
        RandomizeElectionTimeout();
    }

    private void RandomizeElectionTimeout() => _electionTimeout = _options.ElectionTicks + _random.Below(_options.ElectionTicks);

    private MessageHeader HeaderTo(ReplicaId to) => new(_shard, _id, to, _term);
}
