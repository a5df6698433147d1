using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// The replica's output to the host, and the host's reports of completed writes. The host is the code that drives this
/// class and performs its I/O.
/// </summary>
public sealed partial class RaftCore
{
    private readonly List<RaftMessage> _messagesAfterPersist = [];
    private readonly List<LogEntry> _takenEntries = [];
    private readonly List<LogEntry> _takenCommitted = [];
    private List<RaftMessage> _messages = [];
    private List<RaftMessage> _takenMessages = [];

    // The hard state last handed to the host. Invariant: its term never decreases, and a vote once cast does not change
    // within the term. Its commit index decreases only in DropUnapplied.
    private HardState _savedHardState;
    private SnapshotMeta? _receivedSnapshot; // A snapshot that the next Ready must hand to the host.

    /// <summary>True if <see cref="TakeReady"/> has work for the host.</summary>
    public bool HasReady =>
        _messages.Count + _messagesAfterPersist.Count > 0 || _log.Submitted < _log.LastIndex || _receivedSnapshot is not null ||
        IsHardStateDue || _applying < _commit || _reads.HasOutput || IsReadRoundDue || IsAnyAppendDue;

    private bool IsAnyAppendDue
    {
        get
        {
            foreach (Progress peer in _peers)
            {
                if (IsAppendDue(peer)) { return true; }
            }

            return false;
        }
    }

    /// <summary>
    /// If true, each new commit index is persisted, so that the replica can apply the same entries after a restart
    /// without a quorum.
    /// </summary>
    public bool PersistsCommitIndex { get; set; }

    private HardState CurrentHardState => new(_term, _vote, _commit);

    /// <summary>
    /// True if the hard state must be written now. A new commit index alone usually does not justify an fsync; see
    /// <see cref="TakeHardState"/>.
    /// </summary>
    private bool IsHardStateDue => _term != _savedHardState.Term || _vote != _savedHardState.Vote
        || (PersistsCommitIndex && _commit != _savedHardState.Commit);

    /// <summary>Takes all output queued so far.</summary>
    public Ready TakeReady()
    {
        CheckIndexes();
        if (IsReadRoundDue) { StartReadRound(); }
        SendAppends();

        SnapshotMeta? snapshot = _receivedSnapshot;
        _receivedSnapshot = null;
        _log.TakeUnsubmitted(_takenEntries);
        bool hasLogWrites = snapshot is not null || _takenEntries.Count > 0;
        HardState? hardState = TakeHardState(hasLogWrites: hasLogWrites);
        bool mustPersist = hardState is not null || hasLogWrites;
        if (!mustPersist && _pendingWrites.IsEmpty)
        {
            // No write is outstanding, so the state that these messages depend on is already durable.
            _messages.AddRange(_messagesAfterPersist);
            _messagesAfterPersist.Clear();
        }

        ulong token =
            mustPersist || _messagesAfterPersist.Count > 0 ? _pendingWrites.Add(_term, _vote, _log.Submitted) : 0;
        TakeCommitted();
        SwapBuffers(ref _messages, ref _takenMessages);
        ImmutableArray<RaftMessage> messagesAfterPersist = [.. _messagesAfterPersist];
        _messagesAfterPersist.Clear();
        _reads.TakeOutput(out ReadOnlySpan<ReadState> reads, out ReadOnlySpan<ulong> droppedReads);
        return new Ready
        {
            HardState = hardState,
            Entries = CollectionsMarshal.AsSpan(_takenEntries),
            Snapshot = snapshot,
            PersistToken = token,
            Messages = CollectionsMarshal.AsSpan(_takenMessages),
            MessagesAfterPersist = messagesAfterPersist,
            Committed = CollectionsMarshal.AsSpan(_takenCommitted),
            Reads = reads,
            DroppedReads = droppedReads,
        };
    }

    /// <summary>Reports that the Ready with this token, and all earlier Readys, are durable.</summary>
    /// <param name="persistToken">
    /// A <see cref="Ready.PersistToken"/>. A token that was already reported is ignored.
    /// </param>
    public void Persisted(ulong persistToken)
    {
        if (!_pendingWrites.TryComplete(persistToken, out PersistRecord record)) { return; }
        _log.PersistedTo(record.Last);
        if (_role == Role.Leader)
        {
            // Like any follower, the leader counts toward the quorum only for its durable entries (thesis, 10.2.1).
            if (Peer(_id) is { } self && self.Accept(_log.Durable, countsForQuorum: true)) { AdvanceCommit(); }
        }
        else if (_role == Role.Candidate && record.Term == _term && record.Vote == _id)
        {
            _votes[_id] = true;
            DecideElection();
        }
    }

    /// <summary>
    /// Releases the entries and messages of the last <see cref="Ready"/>, so that an idle group does not keep them in
    /// memory.
    /// </summary>
    public void ReleaseReady()
    {
        _takenEntries.Clear();
        _takenCommitted.Clear();
        _takenMessages.Clear();
    }

    /// <summary>
    /// Returns the hard state to persist, or null. A new commit index is persisted no later than the next entries. A
    /// replica that stores a membership change therefore knows, even after a restart, that the previous change was
    /// committed, and does not count an outdated quorum.
    /// </summary>
    private HardState? TakeHardState(bool hasLogWrites)
    {
        HardState current = CurrentHardState;
        if (!IsHardStateDue && !(hasLogWrites && current != _savedHardState)) { return null; }

        // The persisted term and commit index never decrease, and a vote never changes within its term.
        HardState saved = _savedHardState;
        bool keepsVote = current.Term > saved.Term || saved.Vote.IsNone || current.Vote == saved.Vote;
        Invariant.Holds(
            current.Term >= saved.Term && current.Commit >= saved.Commit && keepsVote, $"{current} replaces {saved}");
        _savedHardState = current;
        return current;
    }

    // Runs once per Ready, so the host never acts on output from an inconsistent state.
    private void CheckIndexes()
    {
        (LogIndex compacted, LogIndex last) = (_log.Compacted.Index, _log.LastIndex);
        Invariant.Holds(
            compacted <= _applied && _applied <= _applying && _applying <= _commit && _commit <= last,
            $"compacted {compacted}, applied {_applied}, handed out {_applying}, commit {_commit}, last {last}");
        Invariant.Holds(
            compacted <= _log.Submitted && _log.Durable <= _log.Submitted && _log.Submitted <= last,
            $"compacted {compacted}, durable {_log.Durable}, saved {_log.Submitted}, last {last}");
    }

    private void TakeCommitted()
    {
        _takenCommitted.Clear();
        if (_applying >= _commit) { return; }
        LogIndex last = _log.LastIndexWithinBytes(_applying.Next, _commit, _options.MaxCommittedBytes, out _);
        _log.CopyTo(_takenCommitted, _applying.Next, last);
        _applying = last;
    }

    private void Send(RaftMessage message) => _messages.Add(message);

    private void SendAfterPersist(RaftMessage message) => _messagesAfterPersist.Add(message);

    /// <summary>
    /// Swaps two buffers: the filled buffer becomes the output, and the previous output is cleared for reuse.
    /// </summary>
    internal static void SwapBuffers<T>(ref List<T> filled, ref List<T> taken)
    {
        (filled, taken) = (taken, filled);
        filled.Clear();
    }
}
