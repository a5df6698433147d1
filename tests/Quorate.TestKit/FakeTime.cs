namespace Quorate.TestKit;

/// <summary>A clock that a test moves. Timers fire within <see cref="Advance"/>, in the order of their times.</summary>
public sealed class FakeTime : TimeProvider
{
    private readonly Lock _gate = new();
    private readonly List<Timer> _timers = [];
    private TimeSpan _now;
    private TimeSpan _wallAhead;
    private TimeSpan _skipped;

    /// <summary>
    /// A timer that fires once, after at most this time, fires at once on the thread pool, and moves the clock. Choose
    /// a time above the product's pauses and below its timeouts. Default: null, no timer is skipped.
    /// </summary>
    public TimeSpan? SkipsPausesUpTo { get; init; }

    /// <summary>
    /// How far skipped pauses move the clock in all. The default is short, so that a retry loop reaches no deadline
    /// while it waits for another thread.
    /// </summary>
    public TimeSpan MaxSkippedTime { get; init; } = TimeSpan.FromMilliseconds(200);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public TimeSpan Now
    {
        get { lock (_gate) { return _now; } }
    }

    /// <summary>How many timers wait for their time.</summary>
    public int Timers
    {
        get { lock (_gate) { return _timers.Count; } }
    }

    /// <summary>When the next timer fires, or null if none waits.</summary>
    public TimeSpan? NextDue
    {
        get { lock (_gate) { return _timers.Min(static timer => (TimeSpan?)timer.Due); } }
    }

    public override long GetTimestamp() => Now.Ticks;

    public override DateTimeOffset GetUtcNow()
    {
        lock (_gate) { return DateTimeOffset.UnixEpoch + _now + _wallAhead; }
    }

    /// <summary>The machine was suspended: only the wall clock went on.</summary>
    public void Suspend(TimeSpan time)
    {
        lock (_gate) { _wallAhead += time; }
    }

    public void Advance(TimeSpan time)
    {
        TimeSpan end = Now + time;
        while (true)
        {
            Timer? next;
            lock (_gate)
            {
                next = _timers.Where(timer => timer.Due <= end).MinBy(static timer => timer.Due);
                if (next is null)
                {
                    _now = end > _now ? end : _now;
                    return;
                }

                _now = next.Due > _now ? next.Due : _now;
                if (next.Period > TimeSpan.Zero) { next.Due += next.Period; }
                else { _timers.Remove(next); }
            }

            next.Fire();
        }
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private void Skip(Timer timer, TimeSpan due)
    {
        lock (_gate)
        {
            if (timer.Due != due || !_timers.Remove(timer)) { return; }
            var step = new TimeSpan(Math.Clamp((due - _now).Ticks, 0, (MaxSkippedTime - _skipped).Ticks));
            (_now, _skipped) = (_now + step, _skipped + step);
        }

        timer.Fire();
    }

    private sealed class Timer(FakeTime time, TimerCallback callback, object? state) : ITimer
    {
        public TimeSpan Due { get; set; }

        public TimeSpan Period { get; private set; }

        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (time._gate)
            {
                time._timers.Remove(this);
                if (dueTime == Timeout.InfiniteTimeSpan) { return true; }
                (Due, Period) = (time._now + dueTime, period);
                time._timers.Add(this);
                if (dueTime <= time.SkipsPausesUpTo && period <= TimeSpan.Zero)
                {
                    ThreadPool.QueueUserWorkItem(due => time.Skip(this, due), Due, preferLocal: false);
                }

                return true;
            }
        }

        public void Dispose()
        {
            lock (time._gate) { time._timers.Remove(this); }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
