namespace Quorate.Node.Health;

/// <summary>
/// The clock for periodic background work. It coalesces timers: it shifts the first due time of each timer by up to
/// half the timer's delay, and by at most half a second, so that timers expire together. An idle member then wakes its
/// threads once for all these timers.
/// </summary>
internal sealed class CoalescingClock(MemberClock clock) : TimeProvider
{
    private const long MaxStepMilliseconds = 1000;

    /// <summary>
    /// Rounds a delay so that it ends at the nearest multiple of a step. The step is the delay itself, but at most a
    /// second.
    /// </summary>
    public static TimeSpan Align(TimeSpan delay, long nowMilliseconds)
    {
        long step = Math.Min((long)delay.TotalMilliseconds, MaxStepMilliseconds);
        if (step <= 0) { return delay; }
        long due = (nowMilliseconds + (long)delay.TotalMilliseconds + (step / 2)) / step * step;
        return TimeSpan.FromMilliseconds(due - nowMilliseconds);
    }

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        clock.CreateTimer(callback, state, Align(dueTime, clock.Milliseconds), period);
}
