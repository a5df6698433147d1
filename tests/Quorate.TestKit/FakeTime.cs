namespace Quorate.TestKit;

/// <summary>A clock that a test moves. Timers fire within <see cref="Advance"/>, in the order of their times.</summary>
public sealed class FakeTime : TimeProvider
{
    private readonly Lock _gate = new();
    private readonly List<Timer> _timers = [];
    private TimeSpan _now;
    private TimeSpan _wallAhead;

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
                    _now = end;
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
