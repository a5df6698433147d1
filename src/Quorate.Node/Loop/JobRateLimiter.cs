namespace Quorate.Node.Loop;

/*
 * A rate limiter for the writes of compactions, like RocksDB's RateLimiter. A thread runs a job through Run, and each
 * file write on that thread then waits in Acquire. The job that preallocates log segments is rate-limited too. Flushes
 * and appends to the log are never rate-limited. The rate is recomputed from a new sample of measurements at most once
 * every PeriodMilliseconds.
 */
internal sealed class JobRateLimiter : IDisposable
{
    private const int PeriodMilliseconds = 100;
    private const int IdleMilliseconds = 1000;

    [ThreadStatic]
    private static JobRateLimiter? _current;

    private readonly object _gate = new();
    private readonly RateTuner _tuner;
    private readonly LatencyCounter _syncs;
    // Returns how far flushes and compactions are behind; see RateSample.Pressure.
    private readonly Func<int> _pressure;
    // The number of the log's fsyncs and their total duration in TimeSpan ticks, as of the last sample.
    private readonly long[] _lastSyncTotals = new long[2];
    private long _sampledAt;
    private long _bytes; // The bytes written since the last sample.
    private long _rate = RateTuner.Unlimited;
    private double _nextWriteAt; // When the next write may begin, in seconds on Clock.
    private long _waitedTicks;
    private bool _isStopping;

    public JobRateLimiter(TimeSpan target, LatencyCounter syncs, Func<int> pressure)
    {
        _tuner = new(target);
        _syncs = syncs;
        _pressure = pressure;
        IsLimiting = target > TimeSpan.Zero;
    }

    // The limiter of the job that this thread is running, or null if this thread's writes are not limited.
    public static JobRateLimiter? Current => _current;

    public bool IsLimiting { get; }

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    // Waits like Monitor.Wait, with a timeout in milliseconds on Clock. Tests replace this function.
    public Func<object, int, bool> Wait { get; init; } = Monitor.Wait;

    // The bytes per second that compactions may write now. The rate is reported as unlimited while no compaction is
    // writing.
    public long Rate => Milliseconds - Volatile.Read(ref _sampledAt) < IdleMilliseconds
        ? Volatile.Read(ref _rate)
        : RateTuner.Unlimited;

    // The total time that writers have waited in Acquire.
    public TimeSpan TotalWaitTime => new(Volatile.Read(ref _waitedTicks));

    private long Milliseconds => (long)Clock.GetElapsedTime(0).TotalMilliseconds;

    // Runs a job on this thread, and limits the rate of its file writes.
    public void Run(Action job)
    {
        _current = this;
        try { job(); }
        finally { _current = null; }
    }

    // Blocks until the caller may write this many bytes.
    public void Acquire(int bytes)
    {
        lock (_gate)
        {
            _bytes += bytes;
            double now = Now();
            double begin = Math.Max(now, _nextWriteAt);
            _nextWriteAt = CurrentRate() == RateTuner.Unlimited ? now : begin + ((double)bytes / _rate);
            while (!_isStopping && CurrentRate() != RateTuner.Unlimited && (now = Now()) < begin)
            {
                long before = Clock.GetTimestamp();
                Wait(_gate, Math.Clamp((int)((begin - now) * 1000), 1, PeriodMilliseconds));
                _waitedTicks += Clock.GetElapsedTime(before).Ticks;
            }
        }
    }

    // Lifts the limit, so that running jobs finish as fast as they can.
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.PulseAll(_gate);
        }
    }

    // Returns the rate, and recomputes it if PeriodMilliseconds have passed since the last sample. The caller holds the
    // lock. No timer is used, so the limiter never wakes an idle member.
    private long CurrentRate()
    {
        if (!IsLimiting || Milliseconds - _sampledAt < PeriodMilliseconds) { return _rate; }
        TimeSpan period = TimeSpan.FromMilliseconds(Milliseconds - _sampledAt);
        _sampledAt = Milliseconds;
        LatencySummary syncs = _syncs.Read();
        long count = syncs.Count - _lastSyncTotals[0];
        long ticks = syncs.Total.Ticks - _lastSyncTotals[1];
        (_lastSyncTotals[0], _lastSyncTotals[1]) = (syncs.Count, syncs.Total.Ticks);
        TimeSpan mean = count > 0 ? new TimeSpan(ticks / count) : TimeSpan.Zero;
        (_rate, _bytes) = (_tuner.Next(new(_pressure(), count, mean, _bytes, period)), 0);
        if (_rate == RateTuner.Unlimited) { _nextWriteAt = 0; }
        return _rate;
    }

    private double Now() => Clock.GetElapsedTime(0).TotalSeconds;
}
