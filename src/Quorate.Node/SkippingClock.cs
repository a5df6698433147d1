namespace Quorate.Node;

/// <summary>A member's clock that runs in real time, and that a test can also move ahead. Thread-safe.</summary>
internal class SkippingClock : MemberClock
{
    private readonly Lock _gate = new();
    private readonly HashSet<SkippingTimer> _pendingTimers = [];

    /// <summary>The number of timers that have not fired yet.</summary>
    public int WaitingTimers
    {
        get { lock (_gate) { return _pendingTimers.Count; } }
    }

    private TimeSpan Now => GetElapsedTime(0);

    /// <summary>
    /// Moves the clocks of a cluster's members ahead, and then waits until the shards' replicated clocks have followed.
    /// </summary>
    /// <param name="clocks">The members' clocks.</param>
    /// <param name="time">The time to skip.</param>
    /// <param name="waitForShards">Completes when every shard has applied an entry with the new time.</param>
    public static async Task SkipAsync(SkippingClock[] clocks, TimeSpan time, Func<Task> waitForShards)
    {
        foreach (SkippingClock clock in clocks) { clock.IsSkipping = true; }
        try
        {
            foreach (SkippingClock clock in clocks) { clock.Skip(time); }
            await waitForShards().ConfigureAwait(false);
        }
        finally
        {
            foreach (SkippingClock clock in clocks) { clock.IsSkipping = false; }
        }
    }

    /// <summary>
    /// Moves the clock ahead. Each timer that becomes due fires on the thread pool. A periodic timer fires once, as it
    /// does after a pause of the process.
    /// </summary>
    public void Skip(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        lock (_gate)
        {
            Advance(time);
            foreach (SkippingTimer timer in _pendingTimers) { timer.Arm(); }
        }
    }

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new SkippingTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class SkippingTimer : ITimer
    {
        private readonly SkippingClock _clock;
        private readonly ITimer _real;
        private TimeSpan _due;
        private TimeSpan _period;
        private bool _isDisposed;

        public SkippingTimer(SkippingClock clock, TimerCallback callback, object? state)
        {
            _clock = clock;
            _real = Real.CreateTimer(Fire, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

            void Fire(object? argument)
            {
                if (TryConsumeDue()) { callback(argument); }
            }
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_clock._gate)
            {
                if (_isDisposed) { return false; }
                (_due, _period) = (_clock.Now + dueTime, period);
                if (dueTime == Timeout.InfiniteTimeSpan) { _clock._pendingTimers.Remove(this); }
                else { _clock._pendingTimers.Add(this); }
                return _real.Change(dueTime, Timeout.InfiniteTimeSpan);
            }
        }

        // The caller holds the clock's lock.
        public void Arm() => _real.Change(
            TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling((_due - _clock.Now).TotalMilliseconds))),
            Timeout.InfiniteTimeSpan);

        public void Dispose()
        {
            Unregister();
            _real.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Unregister();
            return _real.DisposeAsync();
        }

        // Returns true if the timer is due, and then reschedules or unregisters it. Skip can rearm a timer that is
        // about to fire, so the underlying real timer may fire twice for one due time.
        private bool TryConsumeDue()
        {
            lock (_clock._gate)
            {
                if (!_clock._pendingTimers.Contains(this)) { return false; }
                bool isDue = _due <= _clock.Now;
                if (isDue) { Change(_period > TimeSpan.Zero ? _period : Timeout.InfiniteTimeSpan, _period); }
                else { Arm(); }
                return isDue;
            }
        }

        private void Unregister()
        {
            lock (_clock._gate)
            {
                _isDisposed = true;
                _clock._pendingTimers.Remove(this);
            }
        }
    }
}
