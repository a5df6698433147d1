using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// Log replication (Raft paper, 5.3 and 5.4.2). The leader writes its own log in parallel with the followers (Ongaro's
/// Raft thesis, 10.2.1).
/// </summary>
public sealed partial class RaftCore
{
    private readonly Func<ReplicaId, ulong> _quorumMatchOf;
    private LogIndex _maxSeenCommit; // The highest commit index in any append received. It may exceed the last index.

    // The index up to which this replica has verified, since its last restart, that its log matches the current
    // leader's log. A new term resets the index.
    private LogIndex _matchedWithLeader;

    // On the leader: all replicas sorted by id, including the leader and recently removed replicas. Empty otherwise.
    private ImmutableArray<Progress> _peers = [];

    // Invariant: on the leader, the total payload size of the entries after _commit. 0 otherwise.
    private long _uncommittedBytes;

    /// <summary>
    /// An entry that this replica has committed, and that a leader has replaced. That takes more lost disk writes than
    /// the group tolerates (Recall.md). The replica can then follow that leader only if it is rebuilt.
    /// </summary>
    public LogPosition? ReplacedCommit { get => field?.Index == _commit ? field : null; private set; }

    /// <summary>Proposes a command. Only the leader accepts proposals.</summary>
    /// <param name="payload">
    /// The entry's payload. The caller must not modify the payload until the entry is compacted
    /// (<see cref="CompactLog"/>).
    /// </param>
    /// <param name="position">The index and term of the new entry, if it was appended.</param>
    /// <remarks>Entries proposed between two calls of <see cref="TakeReady"/> are sent as one batch.</remarks>
    public ProposeOutcome Propose(ReadOnlyMemory<byte> payload, out LogPosition position)
    {
        position = default;
        ProposeOutcome outcome = CheckProposal(payload.Length);
        if (outcome != ProposeOutcome.Appended) { return outcome; }
        position = AppendAsLeader(EntryKind.Command, payload);
        return ProposeOutcome.Appended;
    }

    /// <summary>
    /// Reports that the connection to a replica broke. The leader stops streaming entries to that replica, and enters
    /// the probe state.
    /// </summary>
    /// <param name="peer">The replica. The call has no effect if this replica does not replicate to that peer.</param>
    public void ReportUnreachable(ReplicaId peer)
    {
        // Messages in flight may be lost. Probing starts when the peer responds to a heartbeat.
        if (Peer(peer) is { State: ProgressState.Replicate } progress && peer != _id) { progress.BecomeProbe(pause: true); }
    }

    private ProposeOutcome CheckProposal(int bytes)
    {
        if (_role != Role.Leader) { return ProposeOutcome.NotLeader; }
        if (!_transferee.IsNone || IsForcing) { return ProposeOutcome.Transferring; }

        // If nothing is uncommitted, any size is accepted. Otherwise a large entry could never be proposed.
        bool fits = bytes == 0 || _uncommittedBytes == 0 || _uncommittedBytes + bytes <= _options.MaxUncommittedBytes;
        return fits ? ProposeOutcome.Appended : ProposeOutcome.TooMuchUncommitted;
    }

    private LogPosition AppendAsLeader(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        Invariant.Holds(_role == Role.Leader, $"a {_role} creates an entry in term {_term}");
        var entry = new LogEntry(_log.LastIndex.Next, _term, kind, payload);
        _log.Append(entry);
        _uncommittedBytes += payload.Length;
        _lastActiveTick = _ticks;
        return entry.Position;
    }

    /// <summary>Handles <see cref="AppendEntries"/> on a follower (Raft paper, figure 2).</summary>
    private void HandleAppend(AppendEntries append)
    {
        _maxSeenCommit = LogIndex.Max(_maxSeenCommit, append.Commit);
        if (append.Previous.Index < _commit)
        {
            // By Leader Completeness, the committed entries match the leader's. The leader can continue after them.
            AcknowledgeAppend(append.From, _commit);
        }
        else if (_log.Matches(append.Previous) && !LacksMembership)
        {
            AppendFromLeader(append.Entries);

            // Log Matching (Raft paper, figure 3): if the last entry matches the leader's, so do all earlier entries.
            Invariant.Holds(
                append.Entries.IsEmpty || _log.Matches(append.Entries[^1].Position),
                $"entry {append.LastIndex} has term {_log.TermAt(append.LastIndex)}, unlike the leader's");

            // Commit no further than the last entry in the message, because later entries may not match the leader's.
            CommitTo(LogIndex.Min(append.Commit, append.LastIndex));
            AcknowledgeAppend(append.From, append.LastIndex);
        }
        else if (append.Previous.Index == _commit && _log.TermAt(_commit) is { } term && term != append.Previous.Term)
        {
            // After a rejection, the leader would send the same append at once, and without end.
            ReplacedCommit = new(_commit, term);
        }
        else
        {
            LogPosition hint = _log.FindConflictByTerm(append.Previous.Index, append.Previous.Term);
            SendAfterPersist(new AppendEntriesReply(HeaderTo(append.From), false, append.Previous.Index, hint));
        }
    }

    /// <summary>
    /// True for a joining replica. No log entry contains the initial membership, so the replica rejects an append at
    /// index 0, which makes the leader send a snapshot.
    /// </summary>
    private bool LacksMembership => _membership.Voters.IsEmpty && _log.LastIndex == LogIndex.Zero;

    private void AcknowledgeAppend(ReplicaId leader, LogIndex matched)
    {
        _matchedWithLeader = LogIndex.Max(_matchedWithLeader, matched);
        var ack = new AppendEntriesReply(HeaderTo(leader), true, matched, LogPosition.Zero);
        if (IsRecalling)
        {
            // The replica is still checking for lost votes and entries after a restart (Recall.md). The leader may keep
            // sending, but must not count this acknowledgement toward a quorum yet.
            _deferredAck = ack;
            SendAfterPersist(new NonQuorumAck(HeaderTo(leader), matched));
            return;
        }

        SendAfterPersist(ack);
    }

    private void AppendFromLeader(ImmutableArray<LogEntry> entries)
    {
        foreach (ref readonly LogEntry entry in entries.AsSpan())
        {
            if (_log.Matches(entry.Position)) { continue; }
            if (entry.Index <= _log.LastIndex) { Truncate(entry.Index.Previous); }
            _log.Append(entry);
        }
    }

    private void Truncate(LogIndex lastKept)
    {
        Invariant.Holds(lastKept >= _commit, $"truncating to {lastKept}, committed up to {_commit}");
        Probes.Truncated.Hit();
        if (!_pendingWrites.IsEmpty && _log.Submitted > lastKept) { Probes.PendingWriteTruncated.Hit(); }
        _log.TruncateAfter(lastKept);
        _pendingWrites.TruncateAfter(lastKept);
    }

    private void HandleHeartbeat(Heartbeat heartbeat)
    {
        // A heartbeat's commit index never exceeds what this follower has acknowledged. After a restart, however, the
        // disk may be stale, so the follower commits only entries that it has matched with the leader since the
        // restart.
        LogIndex matched = _incarnation != 0 ? _matchedWithLeader : _log.LastIndex;
        CommitTo(LogIndex.Min(heartbeat.Commit, matched));
        if (heartbeat.Commit > LogIndex.Max(matched, _commit))
        {
            // The leader's match index dates from before this replica's restart. Either the Recall message that
            // announces the restart was lost, or an old acknowledgement arrived after the Recall. This follower cannot
            // commit, and the leader may have nothing to send. Repeat the Recall and reject the index, so that the
            // leader probes again.
            Probes.MatchPredatesRestart.Hit();
            Send(new Recall(HeaderTo(heartbeat.From), _incarnation));
            LogPosition hint = _log.FindConflictByTerm(heartbeat.Commit, heartbeat.Term);
            SendAfterPersist(new AppendEntriesReply(HeaderTo(heartbeat.From), false, heartbeat.Commit, hint));
        }

        // Echoing a read round asserts that this replica has followed no later leader. A restarted replica cannot make
        // that assertion until it has asked the other voters for their terms.
        Send(new HeartbeatReply(HeaderTo(heartbeat.From), IsRecalling ? 0 : heartbeat.ReadRound));
    }

    private void HandleAppendReply(AppendEntriesReply reply)
    {
        // Ignore unknown senders, and an index beyond the log, which cannot be a response to an append from this
        // leader.
        if (Peer(reply.From) is not { } peer || reply.Index > _log.LastIndex) { return; }
        peer.IsActive = true;
        if (!reply.Accepted)
        {
            // The hint's term lets the leader skip all its entries of later terms in one step (Raft paper, end of 5.3).
            LogIndex hint = _log.FindConflictByTerm(reply.Hint.Index, reply.Hint.Term).Index;
            if (hint.Next < reply.Index) { Probes.RejectionSkipsTerms.Hit(); }
            peer.Reject(reply.Index, hint);
            return;
        }

        HandleAcknowledgement(reply.From, reply.Index, countsForQuorum: true);
    }

    private void HandleAcknowledgement(ReplicaId from, LogIndex index, bool countsForQuorum)
    {
        if (Peer(from) is not { } peer || index > _log.LastIndex) { return; }
        peer.IsActive = true;
        bool advanced = peer.Accept(index, countsForQuorum);
        if (advanced || (peer.State == ProgressState.Probe && peer.Match == index)) { peer.AfterAccept(index, _log); }
        if (advanced) { AdvanceCommit(); }
        FinishTransferIfCaughtUp(peer);
    }

    private void HandleHeartbeatReply(HeartbeatReply reply)
    {
        if (Peer(reply.From) is not { } peer) { return; }
        peer.OnHeartbeatReply(_log.LastIndex);
        if (reply.ReadRound > peer.ReadRound && reply.ReadRound <= _reads.LastRound)
        {
            peer.ReadRound = reply.ReadRound;
            ConfirmReads();
        }
    }

    /// <summary>
    /// Advances the commit index to the highest index that a quorum stores, if that entry is from the current term.
    /// Entries of earlier terms commit only together with such an entry (Raft paper, 5.4.2 and figure 8).
    /// </summary>
    private void AdvanceCommit()
    {
        var index = new LogIndex(QuorumValue(_quorumMatchOf));
        if (index <= _commit) { return; }
        if (_log.TermAt(index) != _term)
        {
            Probes.QuorumOnOldTermEntry.Hit();
            return;
        }

        if (index > _log.Durable) { Probes.CommitBeforeLeaderSync.Hit(); }
        _uncommittedBytes -= _log.BytesBetween(_commit, index);
        Invariant.Holds(
            index == _log.LastIndex ? _uncommittedBytes == 0 : _uncommittedBytes >= 0,
            $"{_uncommittedBytes} bytes are uncommitted after {index}, in a log that ends at {_log.LastIndex}");
        CommitTo(index);
    }

    private ulong QuorumMatchOf(ReplicaId voter) => Peer(voter)?.QuorumMatch.Value ?? 0;

    /// <summary>
    /// True once an entry of the current term is committed. Until then, a new leader does not know which entries are
    /// committed, so it serves no reads (thesis, 6.4) and changes no membership.
    /// </summary>
    private bool HasCommittedInTerm => _log.TermAt(_commit) == _term;

    private void CommitTo(LogIndex index)
    {
        if (index <= _commit) { return; }
        Invariant.Holds(index <= _log.LastIndex, $"commit {index} is beyond the last entry, {_log.LastIndex}");
        if (_role == Role.Leader)
        {
            // Counting replicas commits only entries of the leader's own term (Raft paper, 5.4.2, figure 8).
            Invariant.Holds(_log.TermAt(index) == _term, $"entry {index} is of {_log.TermAt(index)}, we lead {_term}");
        }

        _commit = index;
    }

    private Progress? Peer(ReplicaId id)
    {
        foreach (Progress peer in _peers)
        {
            if (peer.Id == id) { return peer; }
        }

        return null;
    }

    private bool IsAppendDue(Progress peer) => peer.Id != _id && peer.IsAppendDue(_log, _commit);

    /// <summary>Sends each follower as many appends as flow control allows.</summary>
    private void SendAppends()
    {
        foreach (Progress peer in _peers)
        {
            while (IsAppendDue(peer)) { SendAppend(peer); }
        }
    }

    private void SendAppend(Progress peer)
    {
        LogIndex previous = peer.Next.Previous;
        long bytes = 0;

        // If the window is full, the append is empty. An empty append carries the commit index, or detects a lost
        // message.
        bool withEntries = peer.State == ProgressState.Probe || !peer.IsPaused;
        ImmutableArray<LogEntry> entries = withEntries
            ? _log.Slice(
                peer.Next, _log.LastIndexWithinBytes(peer.Next, _log.LastIndex, _options.MaxAppendBytes, out bytes))
            : [];
        Term term = _log.TermAt(previous) ?? throw Invariant.Unreachable(previous);
        Send(new AppendEntries(HeaderTo(peer.Id), new LogPosition(previous, term), entries, _commit));
        peer.OnAppendSent(entries.Length, bytes, _commit);
    }

    private void BroadcastHeartbeat()
    {
        foreach (Progress peer in _peers)
        {
            if (peer.Id != _id) { SendHeartbeat(peer); }
        }
    }

    // The commit index is capped at the match index, because a heartbeat has no log consistency check.
    private void SendHeartbeat(Progress peer) =>
        Send(new Heartbeat(HeaderTo(peer.Id), LogIndex.Min(_commit, peer.Match), _reads.OpenRound));
}
