using Quorate.Core;

namespace Quorate.Raft;

/// <summary>Linearizable reads without a log entry (Raft thesis, 6.4).</summary>
public sealed partial class RaftCore
{
    private readonly ReadRounds _reads = new();
    private readonly Func<ReplicaId, ulong> _roundConfirmed;

    /// <summary>
    /// Asks at which index a linearizable read may be served. The answer comes in <see cref="Ready.Reads"/>, or the context in
    /// <see cref="Ready.DroppedReads"/>; a message lost between nodes can mean neither, so the host asks again after a while.
    /// </summary>
    /// <param name="context">Comes back with the answer.</param>
    public void ReadIndex(ulong context)
    {
        if (_role == Role.Leader)
        {
            _reads.Wait(new WaitingRead(_id, context));
        }
        else if (_leader.IsNone)
        {
            _reads.Refuse(context);
        }
        else
        {
            Send(new ReadIndexRequest(HeaderTo(_leader), context));
        }
    }

    private void AnswerRead(WaitingRead read, LogIndex index)
    {
        if (read.From == _id)
        {
            _reads.Answered(new ReadState(read.Context, index));
        }
        else
        {
            Send(new ReadIndexReply(HeaderTo(read.From), read.Context, index));
        }
    }

    /// <summary>
    /// True if reads wait for a round to be started. Before it commits in its own term, a leader does not know what its predecessors
    /// acknowledged.
    /// </summary>
    private bool IsReadRoundDue => _role == Role.Leader && HasCommittedInTerm && _reads.HasWaiting;

    /// <summary>All reads that came since the last round share a new one. A single voter confirms it at once by itself.</summary>
    private void StartReadRound()
    {
        _reads.StartRound(_commit);
        _busyTick = _ticks;
        ConfirmReads();
        if (_reads.OpenRound != 0) { BroadcastHeartbeat(); }
    }

    /// <summary>Answers all rounds that a majority has confirmed.</summary>
    private void ConfirmReads()
    {
        ulong confirmed = Reached(_roundConfirmed);
        while (_reads.TryConfirm(confirmed, out ReadRound round))
        {
            for (int i = 0; i < round.Count; i++) { AnswerRead(_reads.TakeConfirmed(), round.Index); }
        }
    }

    private ulong ConfirmedBy(ReplicaId voter) => voter == _id ? _reads.LastRound : Peer(voter)?.ReadRound ?? 0;
}
