using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The wall-clock time on which the voting members of the cluster agree, found by polling their clocks. The agreed time
/// is correct while a majority of those clocks is correct, whatever this member's own clock shows. See Time.md.
/// </summary>
/// <remarks>
/// Each clock is stored as its <em>base</em>: its Unix time minus this member's monotonic time, in milliseconds. A base
/// changes only when its clock jumps or drifts, so an old reading stays valid.
/// </remarks>
public sealed class AgreedClock
{
    private const long ToleranceMilliseconds = 100; // Two clocks agree if they differ by at most this much.
    private const int DriftPerMille = 1;

    private readonly IClockEnvironment _node;
    private readonly int _tickMilliseconds;
    private readonly int _timeoutTicks;
    private readonly Dictionary<NodeId, Reading> _readings = [];
    private NodeId[] _voters = [];
    private long _ticks;
    private long _monotonic;
    private long _wall;
    private long _base = long.MinValue;

    // A starting member waits one timeout for a majority, and up to five more timeouts while a reachable voter has not
    // answered.
    private int _startupTicksLeft;
    private int _answerTicksLeft;
    private long? _lastStamp;
    private bool _hasPolled;

    internal AgreedClock(IClockEnvironment node, int tickMilliseconds, int timeoutTicks)
    {
        (_node, _tickMilliseconds, _timeoutTicks) = (node, tickMilliseconds, timeoutTicks);
        (_startupTicksLeft, _answerTicksLeft) = (timeoutTicks, 5 * timeoutTicks);
    }

    /// <summary>How far this member's wall clock is ahead of the agreed time, in milliseconds. Thread-safe.</summary>
    public long Offset { get; private set; }

    /// <summary>
    /// The latest Unix time in milliseconds that a majority of the voters' clocks has recently reached; 0 if too few
    /// voters have answered. Use it for decisions that must never be early. Thread-safe.
    /// </summary>
    public long MajorityReachedTime { get; private set; }

    /// <summary>The agreed Unix time in milliseconds, as of the last tick.</summary>
    internal long Now => _ticks == 0 ? 0 : _monotonic + _base;

    /// <summary>
    /// True once a majority has agreed since the start. A log timestamp that is ahead of the agreed time is then known
    /// to be wrong.
    /// </summary>
    internal bool IsConfirmed { get; private set; }

    /// <summary>
    /// True while the first answers to this member's polls may still arrive. A leader appends no commands meanwhile.
    /// </summary>
    internal bool IsStarting => !IsConfirmed && (_startupTicksLeft > 0 || ExpectsAnswer);

    /// <summary>The state that the event loops need to timestamp entries.</summary>
    internal ClockState State => new(_ticks == 0 ? null : _base, IsConfirmed, IsStarting);

    private bool ExpectsAnswer =>
        _answerTicksLeft > 0 && _voters.Any(voter => _node.IsReachable(voter) && ReadingOf(voter) is null);

    private long MaxAge => 2L * _timeoutTicks * _tickMilliseconds;

    private int Majority => (_voters.Length / 2) + 1;

    private long LocalBase => _wall - _monotonic;

    /// <summary>The agreed Unix time at a monotonic time; null before the first tick. Thread-safe.</summary>
    public long? At(long monotonic) => _base is not long.MinValue and var known ? monotonic + known : null;

    /// <summary>Records this member's clocks, polls the voters if that is due, and computes the agreed time.</summary>
    /// <param name="wall">The wall clock.</param>
    /// <param name="monotonic">The monotonic clock.</param>
    /// <param name="canPoll">False while a member of an earlier release would not understand a poll.</param>
    internal void Tick(long wall, long monotonic, bool canPoll)
    {
        bool hasJumped = Math.Abs(wall - monotonic - LocalBase) > ToleranceMilliseconds;
        (_wall, _monotonic) = (wall, monotonic);
        _ticks++;
        if (!canPoll)
        {
            Publish(LocalBase);
            return;
        }

        // If this member's clock has jumped, the other clocks may have jumped too, so they are polled at once.
        int period = Math.Max(1, _timeoutTicks / (IsConfirmed ? 2 : 10));
        if (!_hasPolled || hasJumped || _ticks % period == 0) { PollVoters(); }
        if (_startupTicksLeft > 0) { _startupTicksLeft--; }
        else if (IsStarting) { _answerTicksLeft--; }
        ComputeAgreedTime();
    }

    /// <summary>Returns this member's answer to a poll.</summary>
    internal ClockAnswer? AnswerTo(long polledAt) =>
        _ticks == 0 ? null : new(polledAt, _wall, IsConfirmed ? Now : null);

    /// <summary>Records a voter's answer.</summary>
    internal void OnAnswer(NodeId from, ClockAnswer answer)
    {
        long roundTrip = _monotonic - answer.PolledAt;
        if (!_voters.Contains(from) || roundTrip < 0 || roundTrip > MaxAge) { return; }

        // The voter has read its clock between the poll and now. Both members know the time only to within one tick.
        long low = answer.Wall - _monotonic - _tickMilliseconds - 1;
        long high = answer.Wall - answer.PolledAt + _tickMilliseconds + 1;
        if (_readings.TryGetValue(from, out Reading old))
        {
            if (answer.PolledAt < old.Answer.PolledAt) { return; }

            // A slow answer must not widen the bounds from an earlier fast answer, unless the voter's clock has jumped
            // since that answer.
            long drift = 1 + ((_monotonic - old.ReceivedAt) * DriftPerMille / 1000);
            (long narrowedLow, long narrowedHigh) = (Math.Max(low, old.Low - drift), Math.Min(high, old.High + drift));
            if (narrowedLow <= narrowedHigh) { (low, high) = (narrowedLow, narrowedHigh); }
        }

        _readings[from] = new(low, high, answer, _monotonic);
        ComputeAgreedTime();
    }

    private void PollVoters()
    {
        _hasPolled = true;
        _voters = [.. _node.Voters.Distinct()];
        foreach (NodeId voter in _voters)
        {
            if (voter != _node.Self) { _node.SendPoll(voter, _monotonic); }
        }
    }

    private void ComputeAgreedTime()
    {
        Span<long> lows = stackalloc long[_voters.Length];
        Span<long> highs = stackalloc long[_voters.Length];
        Span<long> wallTimes = stackalloc long[_voters.Length];
        int readingCount = 0;
        foreach (NodeId voter in _voters)
        {
            if (ReadingOf(voter) is not { } reading) { continue; }
            bool isFresh = _monotonic - reading.ReceivedAt <= MaxAge;
            (lows[readingCount], highs[readingCount], wallTimes[readingCount]) =
                (reading.Low, reading.High, isFresh ? reading.Answer.Wall : 0);
            readingCount++;
        }

        if (readingCount < Majority)
        {
            MajorityReachedTime = 0;
            Publish(LastAgreedBase(long.MinValue, long.MaxValue) ?? LocalBase);
            return;
        }

        lows[..readingCount].Sort();
        highs[..readingCount].Sort();
        wallTimes[..readingCount].Sort();
        MajorityReachedTime = Math.Max(0, wallTimes[readingCount - Majority]);

        // A majority of the clocks is at or after the low bound, and a majority is at or before the high bound.
        (long low, long high) = (lows[readingCount - Majority], highs[Majority - 1]);
        if (lows[Majority - 1] - highs[readingCount - Majority] <= ToleranceMilliseconds)
        {
            IsConfirmed = true;
            Publish(LocalBase >= low && LocalBase <= high ? LocalBase : low + ((high - low) / 2));
            return;
        }

        long earlier = (low + highs[readingCount - Majority]) / 2;
        Publish(LastAgreedBase(low, high) ?? ChooseWithoutMajority(earlier, later: (lows[Majority - 1] + high) / 2));
    }

    private Reading? ReadingOf(NodeId voter) =>
        voter == _node.Self ? new Reading(LocalBase, LocalBase, new(0, _wall, null), _monotonic)
        : _readings.TryGetValue(voter, out Reading reading) ? reading : null;

    // Without a majority that agrees, the last agreed time keeps advancing. This member's last agreed time is used, or
    // else the agreed time that a voter has reported.
    private long? LastAgreedBase(long low, long high)
    {
        if (IsConfirmed) { return Math.Clamp(_base, low, high); }
        foreach (NodeId voter in _voters)
        {
            if (ReadingOf(voter) is not { Answer.Agreed: { } agreed } reading) { continue; }
            IsConfirmed = true;
            return Math.Clamp(agreed - reading.Answer.Wall + reading.Middle, low, high);
        }

        return null;
    }

    // The earlier time is safer, because nothing expires early. But it is wrong if it precedes a stored timestamp.
    private long ChooseWithoutMajority(long earlier, long later)
    {
        long stored = (_lastStamp ??= _node.LastStamp) - _monotonic - ToleranceMilliseconds;
        return earlier < stored && later >= stored ? later : earlier;
    }

    private void Publish(long agreedBase) => (_base, Offset) = (agreedBase, LocalBase - agreedBase);

    // The base of a voter's clock lies between Low and High.
    private readonly record struct Reading(long Low, long High, ClockAnswer Answer, long ReceivedAt)
    {
        public long Middle => Low + ((High - Low) / 2);
    }
}

/// <summary>A voter's answer to a poll of the clocks. All times are in milliseconds.</summary>
/// <param name="PolledAt">The monotonic time of the polling member, echoed from its poll.</param>
/// <param name="Wall">The voter's own wall clock.</param>
/// <param name="Agreed">The agreed time; null if no majority has confirmed it to the voter.</param>
internal readonly record struct ClockAnswer(long PolledAt, long Wall, long? Agreed);

/// <summary>The services that an <see cref="AgreedClock"/> needs from its member.</summary>
internal interface IClockEnvironment
{
    /// <summary>The member.</summary>
    NodeId Self { get; }

    /// <summary>The members whose clocks are polled.</summary>
    IEnumerable<NodeId> Voters { get; }

    /// <summary>
    /// The latest timestamp, in Unix milliseconds, in the shards that have a voter on another member.
    /// </summary>
    long LastStamp { get; }

    /// <summary>True if the voter has recently sent a frame.</summary>
    bool IsReachable(NodeId voter);

    /// <summary>Sends a voter a poll, with this member's monotonic time.</summary>
    void SendPoll(NodeId voter, long monotonic);
}
