namespace Quorate.Node.Loop;

/// <summary>
/// Notices a background job that hangs. A job may run for long, but it reads, writes or syncs a file all the time.
/// Thread-safe.
/// </summary>
internal sealed class JobWatch
{
    /// <summary>A job that starts no call on a file for this long counts as stalled.</summary>
    public const int StallSeconds = 20;

    [ThreadStatic]
    private static WatchedJob? _current;

    private readonly List<WatchedJob> _running = [];

    /// <summary>Records that the job of the calling thread, if it has one, has made progress.</summary>
    public static void RecordProgress()
    {
        if (_current is { } job) { job.HasProgressed = true; }
    }

    /// <summary>Watches the calling thread until <see cref="End"/>.</summary>
    public void Begin(string name)
    {
        lock (_running) { _running.Add(_current = new(name)); }
    }

    public void End()
    {
        lock (_running) { _running.Remove(_current!); }
        _current = null;
    }

    /// <summary>
    /// Returns the name of a stalled job, or null. Call it once a second. It counts these calls instead of reading a
    /// clock, so that a suspended process does not look stalled.
    /// </summary>
    public string? Check()
    {
        lock (_running)
        {
            foreach (WatchedJob job in _running)
            {
                job.IdleSeconds = job.HasProgressed ? 0 : job.IdleSeconds + 1;
                if (job.IdleSeconds == 0) { job.HasProgressed = false; }
            }

            return _running.Find(static job => job.IdleSeconds >= StallSeconds)?.Name;
        }
    }

    private sealed class WatchedJob(string name)
    {
        private volatile bool _hasProgressed;

        public string Name => name;

        public bool HasProgressed { get => _hasProgressed; set => _hasProgressed = value; }

        public int IdleSeconds { get; set; }
    }
}
