using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// What a replica does before it promises anything in a new run. Its disk may be an old copy (a restored image), and then votes and
/// acknowledgements of its own are missing there. So it asks all voters for their term and last entry, and until they have answered
/// it neither votes nor campaigns, confirms no entry and no leadership. Why that is enough: Recall.md.
/// </summary>
/// <remarks>The idea is the recovery of Viewstamped Replication Revisited (Liskov and Cowling, 2012), section 4.3.</remarks>
public sealed partial class RaftCore
{
    // A voter that is away for so many election timeouts is taken to be gone: without this a group of three with one lost could not
    // be restarted. Our own choice: longer than a restart, a partition or a long pause usually takes.
    private const int RecallTimeouts = 5;

    // A floor lasts twice as long: who holds it may have been restarted too, and then it asks for so long itself before it can campaign.
    private const int FloorTimeouts = 2 * RecallTimeouts;

    private readonly SortedDictionary<ReplicaId, RecallReply> _recalled = [];
    private ulong _life; // Not 0 while recalling.
    private ulong _run; // Names this run of the replica; 0 if it is the first.
    private long _recallTicks;
    private LogPosition _floor; // Nobody whose log ends before this gets our vote, nor do we.
    private LogPosition _promised; // The part of it that we know for certain, and that never lapses.
    private AppendEntriesReply? _withheldAnswer;

    /// <summary>True while the replica does not know yet what it had promised before it was started.</summary>
    public bool IsRecalling => _life != 0;

    /// <summary>How the questions at the start ended, once they did.</summary>
    public RecallOutcome? Recalled { get; private set; }

    /// <summary>True once all is known that it had promised, and its durable log reaches as far.</summary>
    public bool HoldsWhatItPromised => !IsRecalling && IsAtLeast(Durable, _floor);

    /// <summary>What a replica must stand by that takes the place of this one without its log: see <see cref="RaftState.Promised"/>.</summary>
    public LogPosition Promises => IsAtLeast(Durable, _promised) ? Durable : _promised;

    // Before a received snapshot is durable, its last entry stands for all that the log before it had promised: it is committed.
    private LogPosition Durable =>
        _log.Durable >= _log.Compacted.Index && _log.TermAt(_log.Durable) is { } term ? new(_log.Durable, term) : _log.Compacted;

    /// <summary>What this replica says to one that has started. Changes nothing.</summary>
    public RecallReply AnswerRecall(Recall question)
    {
        LogPosition last = IsAtLeast(_floor, _log.Last) ? _floor : _log.Last;
        return new(HeaderTo(question.From), question.Life, last, _applied, _membership);
    }

    /// <summary>True while it waits for other voters' answers, or for entries that its log lacks.</summary>
    public bool AwaitsPromises => IsRecalling || !IsAtLeast(_log.Last, _floor);

    /// <summary>
    /// Stops waiting for answers and entries that only lost replicas could give. The operator has accepted their loss.
    /// </summary>
    public void WaivePromises()
    {
        if (IsRecalling) { EndRecall(missing: VotersToAsk.Count(id => !_recalled.ContainsKey(id))); }
        _floor = _promised = LogPosition.Zero;
    }

    private void BeginRecall(ulong life, LogPosition promised)
    {
        _promised = promised;
        _floor = promised;

        // Alone there is nobody to ask, if its log says so too. One that knows no membership yet learns from a snapshot whom to ask.
        _run = life;
        bool isAlone = _membership.Voters is [var only] && only == _id && !_membership.IsJoint && !HasUnappliedMembership;
        if (life == 0 || isAlone) { return; }
        _life = life;
        AskVoters();
    }

    // Neither side's term matters here: a replica that has been away must not disturb those that were not.
    private void StepRecall(RaftMessage message)
    {
        switch (message)
        {
            case Recall question:
                _asked[question.From] = _ticks;
                if (_role == Role.Leader) { Peer(question.From)?.Restarted(question.Life); }
                SendAfterPersist(AnswerRecall(question));
                break;
            case RecallReply reply when IsRecalling && reply.Life == _life:
                _recalled[reply.From] = reply;
                if (HaveAllAnswered) { EndRecall(missing: 0); }
                break;
            case RecallReply reply when reply.Life == _sparing: NoteHolder(reply); break;
            default: break;
        }
    }

    private void TickRecall()
    {
        if (IsRecalling)
        {
            _recallTicks++;
            if (HaveAllAnswered) { EndRecall(missing: 0); }
            else if (_recallTicks >= RecallTimeouts * _options.ElectionTicks) { EndRecall(missing: VotersToAsk.Count(id => !_recalled.ContainsKey(id))); }
            else if (_recallTicks % Math.Max(1, _options.HeartbeatTicks / 4) == 0) { AskVoters(); }
        }
        else if (_floor != _promised)
        {
            // Nobody who holds it comes to lead. A leader that fell silent is still
            // ours: who may not campaign forgets none.
            bool hearsLeader = !_leader.IsNone && _electionElapsed < _options.ElectionTicks;
            _recallTicks = hearsLeader ? 0 : _recallTicks + 1;
            if (_recallTicks >= FloorTimeouts * _options.ElectionTicks) { _floor = _promised; }
        }
    }

    private void AskVoters()
    {
        foreach (ReplicaId voter in VotersToAsk)
        {
            if (!_recalled.ContainsKey(voter)) { Send(new Recall(HeaderTo(voter), _life)); }
        }
    }

    private bool HaveAllAnswered => !NewestMembership.Voters.IsEmpty && VotersToAsk.All(_recalled.ContainsKey) && !HasUnappliedMembership;

    // One that knows no members asks the leader that speaks to it, which tells them.
    private IEnumerable<ReplicaId> VotersToAsk
    {
        get
        {
            Membership newest = NewestMembership;
            if (newest.Voters.IsEmpty) { return _leader.IsNone ? [] : [_leader]; }
            return newest.All.Where(id => id != _id && newest.IsVoter(id));
        }
    }

    // Members may have changed since our disk was written.
    private Membership NewestMembership
    {
        get
        {
            (LogIndex applied, Membership newest) = (_applied, _membership);
            foreach (RecallReply reply in _recalled.Values)
            {
                if (reply.Applied > applied) { (applied, newest) = (reply.Applied, reply.Membership); }
            }

            return newest;
        }
    }

    private void EndRecall(int missing)
    {
        LogPosition before = _log.Last;
        Term term = _term;
        foreach (RecallReply reply in _recalled.Values)
        {
            if (IsAtLeast(reply.Last, _floor)) { _floor = reply.Last; }
            if (reply.Term > term) { term = reply.Term; }
        }

        if (missing > 0) { Probes.RecallGaveUp.Hit(); }
        if (!IsAtLeast(before, _floor) || term > _term) { Probes.RecalledMore.Hit(); }
        Recalled = new(term, _floor, before, missing);
        _life = 0;
        _recallTicks = 0;
        _recalled.Clear();
        AppendEntriesReply? withheld = _withheldAnswer;
        if (term > _term) { BecomeFollower(term, ReplicaId.None); }

        // For whom we voted in that term, if not for the one on the disk, nobody may remember. A vote for ourselves asks for nothing.
        if (_vote.IsNone) { _vote = _id; }
        if (withheld is { } answer && answer.Term == _term) { SendAfterPersist(answer); }
        _withheldAnswer = null;
    }
}

/// <summary>What a replica that was started has learnt of its earlier promises.</summary>
/// <param name="Term">It votes for nobody else up to this term.</param>
/// <param name="Floor">It elects nobody whose log ends before this.</param>
/// <param name="Last">Where its own log ended.</param>
/// <param name="Missing">Voters that did not answer in time.</param>
public sealed record RecallOutcome(Term Term, LogPosition Floor, LogPosition Last, int Missing);
