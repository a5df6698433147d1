namespace Quorate.Node;

/// <summary>The action that <see cref="IdleMemory"/> takes after its check, which runs once a second.</summary>
internal enum IdleStep
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>The node frees the buffers that it keeps for the next request.</summary>
    FreeBuffers,

    /// <summary>Garbage is collected, and free memory goes back to the system.</summary>
    Collect,
}

/// <summary>Decides when an idle server returns memory. A collection stops all threads, so it must be rare.</summary>
internal sealed class IdleSchedule
{
    private const long MinGrowthBytes = 16L * 1024 * 1024; // Growth of the resident memory since the last collection.
    private const long MinFlushedBytes = 4L * 1024 * 1024; // Flushed memtables. Their log entries are freed with them.
    // Quiesced shards that have released their memory since the last collection.
    private const long MinReleasedShards = 100;

    // Per-second limits of an idle server. CPU time alone would miss a disk-bound load, and a follower gets no
    // requests, so its load shows only as memtable growth.
    private const long MaxRequests = 100;
    private const long MaxWrittenBytes = 32 * 1024;

    // The CPU time per second of an idle server: ticks, heartbeats, and an occasional request.
    private static readonly TimeSpan MaxCpuTime = TimeSpan.FromMilliseconds(100);

    private readonly Func<long> _residentBytes;
    private long _residentAfterCollection; // Resident bytes after the last collection.
    private TimeSpan _cpuTime;
    private long _requests;
    private bool _isWriting;
    private long _idleSeconds;
    private long _releases; // How often quiesced shards have released their memory, as of the last check.
    private long _releasesAtCollection; // The same, as of the last collection.
    private long _unflushed;
    private long _peakUnflushed; // Since the last collection.
    private long _secondsWithoutWrites;

    /// <param name="residentBytes">Measures the process. That costs system calls, so it is called seldom.</param>
    public IdleSchedule(Func<long> residentBytes)
    {
        _residentBytes = residentBytes;
        _residentAfterCollection = residentBytes();
    }

    /// <summary>Returns the step for the second that has passed.</summary>
    /// <param name="cpuTime">The CPU time of the process since its start.</param>
    /// <param name="requests">The requests since its start.</param>
    /// <param name="releases">How often quiesced shards have released their memory since the start.</param>
    /// <param name="unflushed">The bytes of all memtables.</param>
    public IdleStep Next(TimeSpan cpuTime, long requests, long releases, long unflushed)
    {
        // If a flush has shrunk the memtables, this second's writes are unknown, so the previous value is kept.
        if (unflushed >= _unflushed) { _isWriting = unflushed - _unflushed > MaxWrittenBytes; }
        bool isBusy = _isWriting || requests - _requests > MaxRequests || cpuTime - _cpuTime > MaxCpuTime;
        _idleSeconds = isBusy ? 0 : _idleSeconds + 1;
        _secondsWithoutWrites = unflushed == _unflushed ? _secondsWithoutWrites + 1 : 0;
        bool haveShardsReleased = releases == _releases && releases >= _releasesAtCollection + MinReleasedShards;
        (_cpuTime, _requests, _releases, _unflushed) = (cpuTime, requests, releases, unflushed);
        _peakUnflushed = Math.Max(_peakUnflushed, unflushed);
        if (_idleSeconds == 0) { return IdleStep.None; }

        // A flush frees memory, but the process does not shrink. A light write load also causes flushes and must not be
        // paused, so the collection waits until the writes have stopped.
        bool hasFlushed = _peakUnflushed - unflushed >= MinFlushedBytes;
        if (_idleSeconds == 1) { return IdleStep.FreeBuffers; }
        if (haveShardsReleased || (hasFlushed && _secondsWithoutWrites >= 2) || HasGrown()) { return IdleStep.Collect; }
        return hasFlushed && _secondsWithoutWrites == 1 ? IdleStep.FreeBuffers : IdleStep.None;
    }

    /// <summary>Records that the step <see cref="IdleStep.Collect"/> is done.</summary>
    public void OnCollected() =>
        (_residentAfterCollection, _releasesAtCollection, _peakUnflushed) = (_residentBytes(), _releases, _unflushed);

    private bool HasGrown() => _idleSeconds == 2 && _residentBytes() >= _residentAfterCollection + MinGrowthBytes;
}
