using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// The flow control window of one follower: a growable ring buffer with the last index and the size of each
/// unacknowledged <see cref="AppendEntries"/>, oldest first.
/// </summary>
internal sealed class Inflights(int maxMessages, long maxBytes)
{
    private (LogIndex Last, long Bytes)[] _ring = [];
    private int _head;

    /// <summary>The number of messages in flight.</summary>
    public int Count { get; private set; }

    /// <summary>The total payload size of the messages in flight.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// True if no more entries may be sent. The last message may exceed the byte limit, because a large entry could
    /// otherwise never be sent.
    /// </summary>
    public bool IsFull => Count >= maxMessages || Bytes >= maxBytes;

    /// <summary>Records a sent message. The window must not be full.</summary>
    public void Add(LogIndex last, long bytes)
    {
        Invariant.Holds(!IsFull, $"the window is full with {Count} messages of {Bytes} bytes");
        if (Count == _ring.Length)
        {
            var larger = new (LogIndex, long)[Math.Max(8, _ring.Length * 2)];
            for (int i = 0; i < Count; i++) { larger[i] = _ring[(_head + i) % _ring.Length]; }
            _ring = larger;
            _head = 0;
        }

        _ring[(_head + Count) % _ring.Length] = (last, bytes);
        Count++;
        Bytes += bytes;
    }

    /// <summary>Removes the messages that end at or before an acknowledged index.</summary>
    public void FreeUpTo(LogIndex index)
    {
        while (Count > 0 && _ring[_head].Last <= index)
        {
            Bytes -= _ring[_head].Bytes;
            _head = (_head + 1) % _ring.Length;
            Count--;
        }
    }

    public void Clear()
    {
        Count = 0;
        _head = 0;
        Bytes = 0;
    }
}

/// <summary>The leader's replication state for one replica. The leader also keeps an instance for itself.</summary>
/// <remarks>Invariant: <see cref="QuorumMatch"/> &lt;= <see cref="Match"/> &lt; <see cref="Next"/>.</remarks>
internal sealed class Progress(ReplicaId id, LogIndex next, RaftOptions options)
{
    private readonly Inflights _inflights = new(options.MaxInflightMessages, options.MaxInflightBytes);
    private LogIndex _pendingSnapshot; // The index of the snapshot in transfer. Zero outside the snapshot state.
    private LogIndex _sentCommit; // The highest commit index sent. Each change of State caps this index at Next - 1.
    private bool _probeSent; // In the probe state: true while the leader waits for a response.
    private bool _lacksMembership; // True if the follower has no membership, and so needs a snapshot.
    private ulong _recallId; // The id in the follower's latest Recall message (see OnRestart), or 0.

    public ReplicaId Id => id;

    /// <summary>
    /// The last index at which the replica counts toward a quorum. This index lags <see cref="Match"/> only if the
    /// replica has acknowledged entries with a <see cref="NonQuorumAck"/>, which the replica sends while it is still
    /// checking for lost entries after a restart.
    /// </summary>
    public LogIndex QuorumMatch { get; private set; }

    /// <summary>
    /// The last index that the replica is known to store durably (matchIndex in the paper). This index decreases only
    /// if a restarted replica rejects entries that it had acknowledged.
    /// </summary>
    public LogIndex Match { get; private set; }

    /// <summary>The index of the next entry to send (nextIndex in the paper).</summary>
    public LogIndex Next { get; private set; } = next;

    public ProgressState State { get; private set; }

    /// <summary>True if the replica has responded since the last quorum check.</summary>
    public bool IsActive { get; set; }

    /// <summary>
    /// 0 for a member. For a removed replica, 1 plus the number of election timeouts since its removal. The leader
    /// keeps replicating to a removed replica for one to two election timeouts, so that the replica learns of its
    /// removal.
    /// </summary>
    public int RemovalAge { get; set; }

    /// <summary>The newest batch of ReadIndex requests for which the replica has confirmed the leader.</summary>
    public ulong ReadRound { get; set; }

    /// <summary>True if the leader must send one more append, even without entries, to detect a lost message.</summary>
    public bool NeedsExtraAppend { get; set; }

    /// <summary>The number of unacknowledged messages that carry entries.</summary>
    public int InflightMessages => _inflights.Count;

    /// <summary>True if no entries may be sent now.</summary>
    public bool IsPaused => State switch
    {
        ProgressState.Probe => _probeSent,
        ProgressState.Replicate => _inflights.IsFull,
        _ => true,
    };

    /// <summary>True if the leader should send an <see cref="AppendEntries"/> now.</summary>
    public bool IsAppendDue(RaftLog log, LogIndex commit)
    {
        if (State == ProgressState.Snapshot || NeedsSnapshot(log)) { return false; }
        if (State == ProgressState.Probe) { return !_probeSent; }
        if (Next <= log.LastIndex && !_inflights.IsFull) { return true; }

        // The window is full or all entries are sent. An empty append can still carry a new commit index or detect a
        // lost message.
        return NeedsExtraAppend || _sentCommit < LogIndex.Min(commit, Next.Previous);
    }

    /// <summary>
    /// True if the leader should start a snapshot transfer. Snapshots are expensive, so this is false while the
    /// follower is inactive, and while the leader awaits a response after a probe or an earlier transfer.
    /// </summary>
    public bool ShouldSendSnapshot(RaftLog log) =>
        IsActive && NeedsSnapshot(log) && State switch
        {
            ProgressState.Probe => !_probeSent,
            ProgressState.Replicate => true,
            _ => false,
        };

    /// <summary>
    /// True if the follower cannot catch up from the log: the entry before <see cref="Next"/> is compacted, or the
    /// follower lacks the initial membership.
    /// </summary>
    public bool NeedsSnapshot(RaftLog log) => _lacksMembership || Next.Previous < log.Compacted.Index;

    /// <summary>Records that the leader sent an append that starts at <see cref="Next"/>.</summary>
    public void OnAppendSent(int entries, long bytes, LogIndex commit)
    {
        NeedsExtraAppend = false;
        if (State == ProgressState.Probe)
        {
            _probeSent = true;
        }
        else if (entries > 0)
        {
            Next += entries;
            _inflights.Add(Next.Previous, bytes);
        }

        _sentCommit = LogIndex.Max(_sentCommit, commit);
    }

    /// <summary>
    /// Records an acknowledgement. Returns true if <see cref="Match"/> or <see cref="QuorumMatch"/> advanced.
    /// </summary>
    /// <param name="index">The last index that the replica stores durably.</param>
    /// <param name="countsForQuorum">
    /// False if the replica is still checking for lost entries after a restart, and must not count toward a quorum.
    /// </param>
    public bool Accept(LogIndex index, bool countsForQuorum)
    {
        Next = LogIndex.Max(Next, index.Next);
        bool quorumMatchAdvanced = countsForQuorum && index > QuorumMatch;
        if (quorumMatchAdvanced) { QuorumMatch = index; }
        if (index <= Match) { return quorumMatchAdvanced; }
        Match = index;
        CheckIndexes();
        _probeSent = false;
        _lacksMembership = false;
        return true;
    }

    /// <summary>Handles a rejected append. Returns false if the rejection is stale.</summary>
    /// <param name="rejected">The previous index of the rejected append.</param>
    /// <param name="hint">The last index at which the logs may match.</param>
    public bool Reject(LogIndex rejected, LogIndex hint)
    {
        // The replica has restarted and rejects an index that it had acknowledged, so its disk may have lost entries.
        // The Raft paper assumes that this cannot happen; see Recall.md.
        if (_recallId != 0 && rejected <= Match && State != ProgressState.Snapshot)
        {
            Probes.AcknowledgedEntriesLost.Hit();
            QuorumMatch = LogIndex.Zero;
            Match = LogIndex.Zero; // The hint is not verified yet, so it must not count as a match.
            Next = LogIndex.Max(Match.Next, LogIndex.Min(rejected, hint.Next));
            _lacksMembership = rejected == LogIndex.Zero;
            ResetState(ProgressState.Probe);
            return true;
        }

        if (State == ProgressState.Replicate)
        {
            if (rejected <= Match) { return false; }
            BecomeProbe(pause: false);
            return true;
        }

        if (State == ProgressState.Snapshot || Next.Previous != rejected) { return false; }

        // All logs match at index 0. A follower rejects that index only if it lacks the initial membership.
        _lacksMembership = rejected == LogIndex.Zero;
        Next = LogIndex.Max(Match.Next, LogIndex.Min(rejected, hint.Next));
        CheckIndexes();
        _probeSent = false;
        return true;
    }

    /// <summary>Updates the state after an acknowledgement that advanced the follower or answered a probe.</summary>
    public void AfterAccept(LogIndex index, RaftLog log)
    {
        switch (State)
        {
            case ProgressState.Probe: BecomeReplicate(); break;
            case ProgressState.Replicate: _inflights.FreeUpTo(index); break;

            // The follower can continue from the log, so it does not matter which snapshot it installed.
            case ProgressState.Snapshot when Match >= log.Compacted.Index: BecomeReplicate(); break;
            default: break;
        }
    }

    /// <summary>
    /// Handles a heartbeat response. The follower is reachable, so the leader repeats an unanswered probe. If the
    /// follower is behind, an append or its acknowledgement may have been lost, so the leader sends another append.
    /// </summary>
    public void OnHeartbeatReply(LogIndex last)
    {
        IsActive = true;
        _probeSent = false;
        if (State == ProgressState.Replicate && QuorumMatch < last) { NeedsExtraAppend = true; }
    }

    /// <summary>Enters the probe state, which searches for the last matching entry one message at a time.</summary>
    /// <param name="pause">True to send nothing until the follower responds.</param>
    public void BecomeProbe(bool pause)
    {
        Next = State == ProgressState.Snapshot ? LogIndex.Max(Match, _pendingSnapshot).Next : Match.Next;
        ResetState(ProgressState.Probe);
        _probeSent = pause;
    }

    /// <summary>
    /// Handles a <see cref="Recall"/>, which a replica sends after a restart or before it discards corrupt files. The
    /// replica may have lost entries that it acknowledged, so the leader stops streaming entries and probes the replica
    /// again.
    /// </summary>
    /// <param name="recallId">The ID in the request. A repeated ID has no effect.</param>
    public void OnRestart(ulong recallId)
    {
        if (_recallId == recallId) { return; }
        _recallId = recallId;
        if (State == ProgressState.Replicate) { BecomeProbe(pause: false); }
    }

    /// <summary>Enters the replicate state, which streams the entries after <see cref="Match"/>.</summary>
    public void BecomeReplicate()
    {
        Next = Match.Next;
        ResetState(ProgressState.Replicate);
    }

    /// <summary>Enters the snapshot state, which pauses replication during the transfer.</summary>
    public void BecomeSnapshot(LogIndex snapshot)
    {
        ResetState(ProgressState.Snapshot);
        _pendingSnapshot = snapshot;
    }

    /// <summary>
    /// Records that the follower received the snapshot, which includes the membership. If the follower still has no
    /// membership, the follower rejects the next probe.
    /// </summary>
    public void OnSnapshotDelivered() => _lacksMembership = false;

    /// <summary>Records that the transfer failed, so that probing resumes after <see cref="Match"/>.</summary>
    public void OnSnapshotFailed() => _pendingSnapshot = LogIndex.Zero;

    /// <summary>Returns a copy of this state for <see cref="RaftStatus"/>.</summary>
    public FollowerProgress ToStatus() => new(Id, Match, Next, State, InflightMessages, IsPaused, _inflights.Bytes);

    private void CheckIndexes() => Invariant.Holds(
        QuorumMatch <= Match && Match < Next, $"replica {Id} has counted {QuorumMatch}, match {Match}, next {Next}");

    private void ResetState(ProgressState state)
    {
        CheckIndexes();
        State = state;
        _probeSent = false;
        NeedsExtraAppend = false;
        _pendingSnapshot = LogIndex.Zero;
        _inflights.Clear();
        _sentCommit = LogIndex.Min(_sentCommit, Next.Previous);
    }
}
