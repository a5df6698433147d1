namespace Quorate.Node;

/// <summary>The action that <see cref="IdleMemory"/> takes after its check, which runs once a second.</summary>
internal enum IdleAction
{
    /// <summary>No action.</summary>
    None,

    /// <summary>The node frees the buffers that it keeps for the next request.</summary>
    FreeBuffers,

    /// <summary>The process runs a garbage collection, and returns free memory to the operating system.</summary>
    Collect,
}

/// <summary>
/// Decides when an idle server returns memory to the operating system. A garbage collection stops all threads, so
/// collections must be rare.
/// </summary>
internal sealed class IdleSchedule
{
    // The growth of resident memory since the last collection that justifies another collection.
    private const long MinGrowthBytes = 16L * 1024 * 1024;
    // The size of flushed memtables that justifies a collection. Their log entries are freed with them.
    private const long MinFlushedBytes = 4L * 1024 * 1024;
    // The number of memory releases by quiesced shards, since the last collection, that justifies another collection.
    private const long MinReleasedShards = 100;

    // The per-second limits below which a server counts as idle. CPU time alone would miss a disk-bound load. A
    // follower receives no requests, so its load is visible only as memtable growth.
    private const long MaxRequests = 100;
    private const long MaxWrittenBytes = 32 * 1024;

    // The maximum CPU time per second of an idle server, which covers ticks, heartbeats, and an occasional request.
    private static readonly TimeSpan MaxCpuTime = TimeSpan.FromMilliseconds(100);

    private readonly Func<long> _residentBytes;
    private long _residentAfterCollection; // Resident bytes after the last collection.
    private TimeSpan _cpuTime;
    private long _requests;
    private bool _isWriting;
    private long _idleSeconds;
    private long _releases; // The number of times that quiesced shards had released their memory, at the last check.
    private long _releasesAtCollection; // The value of _releases at the last collection.
    private long _unflushed;
    private long _peakUnflushed; // The peak size of the memtables since the last collection.
    private long _secondsWithoutWrites;

    /// <param name="residentBytes">
    /// Returns the resident memory of the process. The function makes system calls, so it is rarely called.
    /// </param>
    public IdleSchedule(Func<long> residentBytes)
    {
        _residentBytes = residentBytes;
        _residentAfterCollection = residentBytes();
    }

    /// <summary>Records the measurements of the last second, and returns the action to take.</summary>
    /// <param name="cpuTime">The CPU time of the process since its start.</param>
    /// <param name="requests">The number of requests since the process started.</param>
    /// <param name="releases">
    /// The number of times that quiesced shards have released their memory since the process started.
    /// </param>
    /// <param name="unflushed">The bytes of all memtables.</param>
    public IdleAction Next(TimeSpan cpuTime, long requests, long releases, long unflushed)
    {
        // If a flush has shrunk the memtables, this second's writes are unknown, so the previous value is kept.
        if (unflushed >= _unflushed) { _isWriting = unflushed - _unflushed > MaxWrittenBytes; }
        bool isBusy = _isWriting || requests - _requests > MaxRequests || cpuTime - _cpuTime > MaxCpuTime;
        _idleSeconds = isBusy ? 0 : _idleSeconds + 1;
        _secondsWithoutWrites = unflushed == _unflushed ? _secondsWithoutWrites + 1 : 0;
        bool haveShardsReleased = releases == _releases && releases >= _releasesAtCollection + MinReleasedShards;
        (_cpuTime, _requests, _releases, _unflushed) = (cpuTime, requests, releases, unflushed);
        _peakUnflushed = Math.Max(_peakUnflushed, unflushed);
        if (_idleSeconds == 0) { return IdleAction.None; }

        // A flush frees memory, but the resident size of the process does not shrink. A light write load also causes
        // flushes, and a collection must not pause that load, so the collection waits until the writes have stopped.
        bool hasFlushed = _peakUnflushed - unflushed >= MinFlushedBytes;
        if (_idleSeconds == 1) { return IdleAction.FreeBuffers; }
        if (haveShardsReleased || (hasFlushed && _secondsWithoutWrites >= 2) || HasGrown())
        {
            return IdleAction.Collect;
        }

        return hasFlushed && _secondsWithoutWrites == 1 ? IdleAction.FreeBuffers : IdleAction.None;
    }

    /// <summary>Records that the action <see cref="IdleAction.Collect"/> has completed.</summary>
    public void OnCollected() =>
        (_residentAfterCollection, _releasesAtCollection, _peakUnflushed) = (_residentBytes(), _releases, _unflushed);

    private bool HasGrown() => _idleSeconds == 2 && _residentBytes() >= _residentAfterCollection + MinGrowthBytes;
}
