using System.Diagnostics;

namespace Quorate.Node.Loop;

/*
 * Turns monotonic time into ticks. After a pause (a stopped process, a starved machine) at most a few ticks are made up
 * for and the rest is skipped: otherwise a node would wake up, see a thousand ticks of silence before the messages that wait
 * in its sockets, and start an election that nobody needs.
 */
internal sealed class TickClock
{
    // A tenth of a second at the default tick: far less than an election timeout.
    public const int MostAtOnce = 10;

    private readonly long _period;
    private readonly Func<long> _now;
    private long _next;
    private int _postponed;

    // The clock counts in units of Stopwatch.Frequency.
    public TickClock(int milliseconds, Func<long>? now = null)
    {
        _now = now ?? Stopwatch.GetTimestamp;
        _period = Stopwatch.Frequency * milliseconds / 1000;
        _next = _now() + _period;
    }

    public long Skipped { get; private set; }

    // True if the loop's current sleep may last beyond the next tick.
    public bool IsPostponed => _postponed > 0;

    // Milliseconds until the next tick, or a later one if some may be postponed.
    // Rounding down would wake the loop twice.
    public int MillisecondsLeft(int postponable = 0)
    {
        _postponed = Math.Min(postponable, MostAtOnce - 1);
        long left = _next + (_postponed * _period) - _now();
        return left <= 0 ? 0 : (int)(((left * 1000) + Stopwatch.Frequency - 1) / Stopwatch.Frequency);
    }

    // How many ticks are due now.
    public int TakeDue()
    {
        long late = _now() - _next;
        if (late < 0) { return 0; }
        long due = (late / _period) + 1;
        _next += due * _period;
        int taken = (int)Math.Min(due, MostAtOnce + _postponed);
        Skipped += due - taken;
        return taken;
    }
}
