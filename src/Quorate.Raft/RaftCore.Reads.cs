using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// Linearizable reads with the ReadIndex protocol, which needs no log entry (Ongaro's Raft thesis, 6.4). The leader
/// batches the reads into numbered rounds, and confirms each round with one exchange of heartbeats.
/// </summary>
public sealed partial class RaftCore
{
    private readonly ReadRounds _reads = new();
    private readonly Func<ReplicaId, ulong> _confirmedRoundOf;

    /// <summary>
    /// Requests the index at which a linearizable read may be served. Either the result appears in
    /// <see cref="Ready.Reads"/>, or the context appears in <see cref="Ready.DroppedReads"/>. If a message is lost,
    /// neither happens, so the caller must retry after a timeout.
    /// </summary>
    /// <param name="context">An ID that identifies the request in the result.</param>
    public void ReadIndex(ulong context)
    {
        if (_role == Role.Leader)
        {
            _reads.Enqueue(new WaitingRead(_id, context));
        }
        else if (_leader.IsNone)
        {
            _reads.AddDropped(context);
        }
        else
        {
            Send(new ReadIndexRequest(HeaderTo(_leader), context));
        }
    }

    private void AnswerRead(WaitingRead read, LogIndex index)
    {
        Invariant.Holds(
            _role == Role.Leader && HasCommittedInTerm && index <= _commit,
            $"a {_role} of term {_term} answers a read with {index}, committed up to {CommitPosition}");
        if (read.From == _id)
        {
            _reads.AddResult(new ReadState(read.Context, index));
        }
        else
        {
            Send(new ReadIndexReply(HeaderTo(read.From), read.Context, index));
        }
    }

    /// <summary>
    /// True if reads are waiting and a round can start. Until a new leader commits an entry of its own term, its commit
    /// index may lag the commit index of earlier leaders.
    /// </summary>
    private bool IsReadRoundDue => _role == Role.Leader && HasCommittedInTerm && _reads.HasWaiting;

    /// <summary>
    /// Starts one round for all reads that arrived since the last round. A group with a single voter confirms the round
    /// immediately.
    /// </summary>
    private void StartReadRound()
    {
        _reads.StartRound(_commit);
        _lastActiveTick = _ticks;
        ConfirmReads();
        if (_reads.OpenRound != 0) { BroadcastHeartbeat(); }
    }

    /// <summary>Answers the reads of all rounds that a quorum has confirmed.</summary>
    private void ConfirmReads()
    {
        ulong confirmed = QuorumValue(_confirmedRoundOf);
        while (_reads.TryConfirm(confirmed, out ReadRound round))
        {
            for (int i = 0; i < round.Count; i++) { AnswerRead(_reads.TakeConfirmed(), round.Index); }
        }
    }

    private ulong ConfirmedRoundOf(ReplicaId voter) => voter == _id ? _reads.LastRound : Peer(voter)?.ReadRound ?? 0;
}
