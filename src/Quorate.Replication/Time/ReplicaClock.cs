using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// The shard's clock on one replica. Each entry records how long its leader has led since its previous entry, and the
/// clock is the sum of these intervals. Time.md explains why it is never ahead of real time. When a deadline of the
/// state machine passes, such as a lease's expiry, the leader appends an entry with a timer, which makes all replicas
/// expire what is due. Entries also carry a wall-clock timestamp (stamp), which is separate from this clock. An outage
/// is real time that this clock has missed.
/// </summary>
internal sealed class ReplicaClock(Replica replica, IStateMachine machine)
{
    // The next timestamp may go backwards only if the last timestamp is more than this many milliseconds ahead of the
    // agreed time.
    private const long MaxStampLead = 1000;

    // A gap of at most this many milliseconds is not an outage, because a busy loop misses ticks too.
    private const long MinOutage = 500;

    private long _appliedTick; // The tick at which this replica applied its last entry.

    // For the last term that this replica has led: the ticks that it has counted, the ticks that its entries have
    // recorded, and the clock at the end of the inherited log (the entries of earlier terms), which is null until that
    // log is applied. Invariant: the term only increases, and the recorded ticks never exceed the counted ticks, so no
    // interval counts twice.
    private Term _leaderTerm;
    private long _leaderTicks;
    private long _recordedTicks;
    private long? _termStartTime;

    private (Term Term, long Missed) _lastProposal;
    private (LogIndex End, long Since) _applyBacklog; // The entries up to End had been committed by the tick Since.
    private LogIndex _timerIndex;
    private bool _isTimerDue;

    /// <summary>The time as of the last applied entry, in milliseconds.</summary>
    public long Applied { get; private set; }

    /// <summary>This replica's estimate of the shard's clock.</summary>
    public long Estimate => LeaderTime ?? (Applied + ((replica.Now - _appliedTick) * TickMilliseconds));

    /// <summary>The current time; null unless this replica is the leader and has applied the inherited log.</summary>
    public long? LeaderTime => replica.Role == Role.Leader && replica.Term == _leaderTerm && _termStartTime is { } from
        ? from + (Math.Max(0, _leaderTicks) * TickMilliseconds)
        : null;

    /// <summary>The timestamp of the last entry that this replica has appended.</summary>
    public HybridTime LastStamp { get; private set; }

    /// <summary>True if the leader should append an entry even without a command.</summary>
    public bool WantsEntry { get; set; }

    /// <summary>
    /// The milliseconds for which the clock may have stopped since the last entry. For a new leader this is unbounded.
    /// </summary>
    public long Outage => !machine.CountsOutages || replica.Loop.Level < FeatureLevel.CountedOutages ? 0
        : _lastProposal.Term != replica.Term ? (replica.Loop.Host.IsSkipping ? 0 : long.MaxValue)
        : MissedMilliseconds - _lastProposal.Missed is > MinOutage and long pause ? pause
        : 0;

    /// <summary>
    /// True between a suspension of the process and the next tick, which detects the outage. No entry may be appended
    /// meanwhile, because it would not record the outage.
    /// </summary>
    public bool AwaitsTick => machine.CountsOutages
        && replica.Loop.TurnMilliseconds - replica.Loop.Milliseconds > MinOutage + TickMilliseconds;

    private int TickMilliseconds => replica.Config.TickMilliseconds;

    // Grows by the monotonic time during which the loop gets no ticks.
    private long MissedMilliseconds => replica.Loop.Milliseconds - (replica.Now * TickMilliseconds);

    /// <summary>Sets the time as of the last applied entry.</summary>
    public void Set(long time)
    {
        Applied = time;
        _appliedTick = replica.Now;
    }

    /// <summary>
    /// Continues from the clock of a restored backup. The state machine must not have seen the clock before.
    /// </summary>
    public void Jump(long time)
    {
        _termStartTime += time - Applied;
        Set(time);
    }

    /// <summary>
    /// Records the timestamp of an entry. Call it in log order. A membership entry has no timestamp, and is ignored.
    /// </summary>
    public void ObserveStamp(HybridTime stamp)
    {
        if (stamp != default) { LastStamp = stamp; }
    }

    /// <summary>
    /// Returns the timestamp for the next entry. It goes backwards only if the agreed time proves that the last
    /// timestamp is wrong.
    /// </summary>
    public HybridTime NextStamp(long now, bool isConfirmed) =>
        (isConfirmed && LastStamp.UnixMilliseconds - now > MaxStampLead ? default : LastStamp).Advance(now);

    /// <summary>Advances the clock for a test; see <see cref="NodeCore.AdvanceClock"/>.</summary>
    public bool AdvanceForTest(long until, long date)
    {
        if (LeaderTime is not { } clock) { return false; }
        if (clock < until) { _leaderTicks += (until - clock + TickMilliseconds - 1) / TickMilliseconds; }

        // Only an entry carries the shard's clock and the wall-clock time to the state machine and to the next leader.
        WantsEntry |= Applied < until || replica.EntryMilliseconds < date;
        return !WantsEntry && replica.Applied >= _timerIndex && !(machine.NextDeadline <= clock - TickMilliseconds);
    }

    /// <summary>Counts the ticks that the replica has slept through.</summary>
    public void AddSleptTicks(long ticks) => _leaderTicks += ticks;

    /// <summary>Begins to count ticks for the term that the replica leads.</summary>
    /// <returns>False if ticks are already being counted for that term.</returns>
    public bool BeginTerm()
    {
        if (replica.Term == _leaderTerm) { return false; }
        Invariant.Holds(replica.Term > _leaderTerm, $"it leads term {replica.Term} after {_leaderTerm}");
        _leaderTerm = replica.Term;
        _leaderTicks = -1; // The first tick ends an interval that began before the replica led, so it does not count.
        _recordedTicks = 0;
        _termStartTime = null;
        _timerIndex = LogIndex.Zero;
        WantsEntry = false;
        _isTimerDue = false;
        return true;
    }

    /// <summary>Starts the leader's clock once the empty entry that begins its term is applied.</summary>
    public void OnTermStartApplied(Term term)
    {
        if (replica.Role == Role.Leader && term == _leaderTerm) { _termStartTime = Applied; }
    }

    /// <summary>
    /// Returns the elapsed time and the timer time for the next entry. The timer lags by a tick: the entry from which a
    /// deadline was counted may have been made up to a tick after the time that it carried.
    /// </summary>
    public (long Elapsed, long Due) TimeForEntry(bool withTimer) => (
        Math.Max(0, _leaderTicks - _recordedTicks) * TickMilliseconds,
        withTimer && _isTimerDue && LeaderTime is { } clock ? clock - TickMilliseconds : 0);

    /// <summary>Records that the leader has appended an entry with the times of <see cref="TimeForEntry"/>.</summary>
    public void OnProposed(LogIndex index, HybridTime stamp, bool withTimer)
    {
        Invariant.Holds(
            _leaderTerm == replica.Term && _recordedTicks >= 0 && _recordedTicks <= Math.Max(0, _leaderTicks),
            $"term {replica.Term} has recorded {_recordedTicks} of the {_leaderTicks} ticks of term {_leaderTerm}");
        LastStamp = stamp;
        _lastProposal = (replica.Term, MissedMilliseconds);
        _recordedTicks = Math.Max(0, _leaderTicks);
        if (!withTimer) { return; }
        if (WantsEntry) { _timerIndex = index; }
        WantsEntry = false;
        _isTimerDue = false;
    }

    /// <summary>
    /// Counts a tick. While the state machine has a deadline, the leader appends a timer when the deadline passes. The
    /// leader also appends at least one entry per election timeout, because time that no entry has recorded is lost
    /// when the leader fails.
    /// </summary>
    /// <param name="isStopped">
    /// True while the replica accepts no command that extends a deadline, because its queues are full or because its
    /// state is damaged. Then no time passes and no timer is sent.
    /// </param>
    /// <param name="commit">The last committed entry.</param>
    public void Tick(bool isStopped, LogIndex commit)
    {
        if (isStopped)
        {
            (_isTimerDue, WantsEntry) = (false, false);
            return;
        }

        // A former leader cannot append the entry, and would never sleep while the entry is wanted.
        if (replica.Role != Role.Leader) { (_isTimerDue, WantsEntry) = (false, false); }

        // Unless the state machine counts outages, the clock stops while the replica is slow to apply committed
        // entries, because a client renews a lease only after its last renewal was answered, and that answer waits for
        // the earlier entries. The commit index decreases when a standby takeover drops entries.
        if (replica.Applied >= _applyBacklog.End || commit < _applyBacklog.End)
        {
            _applyBacklog = (commit, replica.Now);
        }

        bool isBehind = replica.Now - _applyBacklog.Since > replica.Config.Raft.ElectionTicks / 2;
        if (!isBehind || machine.CountsOutages) { _leaderTicks++; }
        if (machine.NextDeadline is not { } deadline || LeaderTime is not { } clock) { return; }
        if (replica.Applied < _timerIndex) { return; }
        _isTimerDue = clock - TickMilliseconds >= deadline;
        WantsEntry = _isTimerDue || _leaderTicks - _recordedTicks >= replica.Config.Raft.ElectionTicks;
        WantsEntry |= Outage > 0; // A deadline may have passed during the outage.
    }
}
