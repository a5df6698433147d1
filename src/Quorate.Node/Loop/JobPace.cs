namespace Quorate.Node.Loop;

/*
 * Bounds what merges write, in bytes a second. A job thread enters its pace before it runs a merge; from then on each write of a
 * file on that thread waits its turn. Flushes and all else on the disk are never held up here.
 */
internal sealed class JobPace : IDisposable
{
    private const int PeriodMilliseconds = 100;
    private const int IdleMilliseconds = 1000;

    [ThreadStatic]
    private static JobPace? _current;

    private readonly object _gate = new();
    private readonly PaceTuner _tuner;
    private readonly LatencyCounter _syncs;
    private readonly Func<int> _pressure;
    private readonly long[] _lastSyncs = new long[2]; // Count and ticks at the last look.
    private long _lookedAt;
    private long _bytes; // Since the last look.
    private long _rate = PaceTuner.Unlimited;
    private double _due; // When the next write may begin, in seconds of the clock.
    private long _waitedTicks;
    private bool _isStopping;

    public JobPace(TimeSpan target, LatencyCounter syncs, Func<int> pressure)
    {
        _tuner = new(target);
        _syncs = syncs;
        _pressure = pressure;
        IsLimiting = target > TimeSpan.Zero;
    }

    // The pace of the thread's job, if it has one.
    public static JobPace? Current => _current;

    public bool IsLimiting { get; }

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    // Releases the lock until it is pulsed, or until that many milliseconds have passed on the clock.
    public Func<object, int, bool> Wait { get; init; } = Monitor.Wait;

    // Bytes a second that merges may write now. There is no limit while none is writing.
    public long Rate => Milliseconds - Volatile.Read(ref _lookedAt) < IdleMilliseconds
        ? Volatile.Read(ref _rate)
        : PaceTuner.Unlimited;

    // How long merges have waited here, in all.
    public TimeSpan Waited => new(Volatile.Read(ref _waitedTicks));

    private long Milliseconds => (long)Clock.GetElapsedTime(0).TotalMilliseconds;

    // Runs something at this pace.
    public void Run(Action job)
    {
        _current = this;
        try { job(); }
        finally { _current = null; }
    }

    // Waits until so many bytes may be written.
    public void Take(int bytes)
    {
        lock (_gate)
        {
            _bytes += bytes;
            double now = Now();
            double begin = Math.Max(now, _due);
            _due = CurrentRate() == PaceTuner.Unlimited ? now : begin + ((double)bytes / _rate);
            while (!_isStopping && CurrentRate() != PaceTuner.Unlimited && (now = Now()) < begin)
            {
                long before = Clock.GetTimestamp();
                Wait(_gate, Math.Clamp((int)((begin - now) * 1000), 1, PeriodMilliseconds));
                _waitedTicks += Clock.GetElapsedTime(before).Ticks;
            }
        }
    }

    // Jobs that are out run to their end as fast as they can.
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.PulseAll(_gate);
        }
    }

    // The caller holds the lock. No timer does this, so an idle member does not wake up for it.
    private long CurrentRate()
    {
        if (!IsLimiting || Milliseconds - _lookedAt < PeriodMilliseconds) { return _rate; }
        TimeSpan period = TimeSpan.FromMilliseconds(Milliseconds - _lookedAt);
        _lookedAt = Milliseconds;
        LatencySummary syncs = _syncs.Read();
        long count = syncs.Count - _lastSyncs[0];
        long ticks = syncs.Total.Ticks - _lastSyncs[1];
        (_lastSyncs[0], _lastSyncs[1]) = (syncs.Count, syncs.Total.Ticks);
        TimeSpan mean = count > 0 ? new TimeSpan(ticks / count) : TimeSpan.Zero;
        (_rate, _bytes) = (_tuner.Next(new(_pressure(), count, mean, _bytes, period)), 0);
        if (_rate == PaceTuner.Unlimited) { _due = 0; }
        return _rate;
    }

    private double Now() => Clock.GetElapsedTime(0).TotalSeconds;
}
