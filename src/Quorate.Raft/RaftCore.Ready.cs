using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>Output to the host, and its reports on what became of it.</summary>
public sealed partial class RaftCore
{
    private readonly List<RaftMessage> _messagesAfterPersist = [];
    private readonly List<LogEntry> _takenEntries = [];
    private readonly List<LogEntry> _takenCommitted = [];
    private List<RaftMessage> _messages = [];
    private List<RaftMessage> _takenMessages = [];
    private HardState _savedHardState; // As last given to the host.
    private SnapshotMeta? _receivedSnapshot;

    /// <summary>True if <see cref="TakeReady"/> would give something to do.</summary>
    public bool HasReady =>
        _messages.Count + _messagesAfterPersist.Count > 0 || _log.Saved < _log.LastIndex || _receivedSnapshot is not null ||
        IsHardStateDue || _handedOut < _commit || _reads.HasOutput || IsReadRoundDue || IsAnyAppendDue;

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

    /// <summary>True if each new commit index is saved, so that a restart without a quorum applies as much.</summary>
    public bool SavesCommit { get; set; }

    private HardState CurrentHardState => new(_term, _vote, _commit);

    /// <summary>The commit index alone is usually not worth a sync: see <see cref="TakeHardState"/>.</summary>
    private bool IsHardStateDue => _term != _savedHardState.Term || _vote != _savedHardState.Vote
        || (SavesCommit && _commit != _savedHardState.Commit);

    /// <summary>Takes all output queued so far.</summary>
    public Ready TakeReady()
    {
        if (IsReadRoundDue) { StartReadRound(); }
        SendAppends();

        SnapshotMeta? snapshot = _receivedSnapshot;
        _receivedSnapshot = null;
        _log.TakeUnsaved(_takenEntries);
        bool writes = snapshot is not null || _takenEntries.Count > 0;
        HardState? hardState = TakeHardState(isWritingAnyway: writes);
        bool persists = hardState is not null || writes;
        if (!persists && _persists.IsEmpty)
        {
            // All that these messages promise is on disk.
            _messages.AddRange(_messagesAfterPersist);
            _messagesAfterPersist.Clear();
        }

        ulong token = persists || _messagesAfterPersist.Count > 0 ? _persists.Add(_term, _vote, _log.Saved) : 0;
        TakeCommitted();
        Turn(ref _messages, ref _takenMessages);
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

    /// <summary>The Ready with this token, and all before it, are durable.</summary>
    /// <param name="persistToken">Of a Ready taken before. One confirmed already is ignored.</param>
    public void Persisted(ulong persistToken)
    {
        if (!_persists.TryComplete(persistToken, out PersistRecord record)) { return; }
        _log.PersistedTo(record.Last);
        if (_role == Role.Leader)
        {
            // The leader counts itself only now, like any follower (thesis, 10.2.1).
            if (Peer(_id) is { } self && self.Accept(_log.Durable, counts: true)) { LeaderCommit(); }
        }
        else if (_role == Role.Candidate && record.Term == _term && record.Vote == _id)
        {
            _votes[_id] = true;
            DecideElection();
        }
    }

    /// <summary>Ends the last <see cref="Ready"/>, so that a quiet group keeps none of its entries alive.</summary>
    public void ReleaseReady()
    {
        _takenEntries.Clear();
        _takenCommitted.Clear();
        _takenMessages.Clear();
    }

    /// <summary>
    /// A changed commit index goes to disk together with the next entries at the latest. So a replica that holds a membership
    /// change also knows, after any restart, that the change before it was committed, and counts no outdated majorities.
    /// </summary>
    private HardState? TakeHardState(bool isWritingAnyway)
    {
        HardState current = CurrentHardState;
        if (!IsHardStateDue && !(isWritingAnyway && current != _savedHardState)) { return null; }
        _savedHardState = current;
        return current;
    }

    private void TakeCommitted()
    {
        _takenCommitted.Clear();
        if (_handedOut >= _commit) { return; }
        LogIndex last = _log.LastWithin(_handedOut.Next, _commit, _options.MaxCommittedBytes, out _);
        _log.CopyTo(_takenCommitted, _handedOut.Next, last);
        _handedOut = last;
    }

    private void Send(RaftMessage message) => _messages.Add(message);

    private void SendAfterPersist(RaftMessage message) => _messagesAfterPersist.Add(message);

    /// <summary>What was filled is taken; what was taken before is filled anew.</summary>
    internal static void Turn<T>(ref List<T> filled, ref List<T> taken)
    {
        (filled, taken) = (taken, filled);
        filled.Clear();
    }
}
