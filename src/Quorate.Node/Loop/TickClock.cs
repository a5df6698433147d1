using System.Diagnostics;

namespace Quorate.Node.Loop;

/*
 * Converts monotonic time into Raft ticks. After a pause, for example because the process was suspended or the machine
 * was overloaded, only a few missed ticks are run and the rest are skipped. Otherwise the node's election timeout would
 * expire before the node read the messages waiting in its sockets, and the node would start an unnecessary election.
 */
internal sealed class TickClock
{
    // The maximum number of missed ticks that are run late, in addition to the ticks that the loop deliberately
    // postponed. By default, these ticks amount to 100 ms, far below an election timeout.
    public const int MaxCatchUpTicks = 10;

    private readonly long _period;
    private readonly Func<long> _now;
    private long _nextTickAt;
    private int _postponed;

    // `now` returns Stopwatch timestamps.
    public TickClock(int milliseconds, Func<long>? now = null)
    {
        _now = now ?? Stopwatch.GetTimestamp;
        _period = Stopwatch.Frequency * milliseconds / 1000;
        _nextTickAt = _now() + _period;
    }

    public long Skipped { get; private set; }

    // True if the loop's current sleep may last beyond the next tick.
    public bool IsPostponed => _postponed > 0;

    // Returns the milliseconds until the next tick, or until a later tick if an idle event loop may sleep through
    // `postponable` ticks. The result is rounded up, because the loop would otherwise wake too early and have to sleep
    // again.
    public int MillisecondsLeft(int postponable = 0)
    {
        _postponed = Math.Min(postponable, MaxCatchUpTicks - 1);
        long left = _nextTickAt + (_postponed * _period) - _now();
        return left <= 0 ? 0 : (int)(((left * 1000) + Stopwatch.Frequency - 1) / Stopwatch.Frequency);
    }

    // Returns the number of ticks to run now, and skips any further ticks that are due.
    public int TakeDue()
    {
        long overdue = _now() - _nextTickAt;
        if (overdue < 0) { return 0; }
        long due = (overdue / _period) + 1;
        _nextTickAt += due * _period;
        int taken = (int)Math.Min(due, MaxCatchUpTicks + _postponed);
        Skipped += due - taken;
        return taken;
    }
}
