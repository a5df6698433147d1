namespace Quorate.S3.Door.Upkeep;

/// <summary>Spaces out transfers so that they keep to a rate. Idle time earns no credit. Thread-safe.</summary>
internal sealed class RateLimit
{
    private readonly Lock _gate = new();
    private TimeSpan _freeAt;

    /// <summary>Books a transfer, and returns how long it must wait. A rate of 0 means no limit.</summary>
    public TimeSpan Book(long bytes, long bytesPerSecond, TimeSpan now)
    {
        if (bytesPerSecond <= 0) { return TimeSpan.Zero; }
        lock (_gate)
        {
            TimeSpan start = _freeAt > now ? _freeAt : now;
            _freeAt = start + TimeSpan.FromTicks(bytes * TimeSpan.TicksPerSecond / bytesPerSecond);
            return start - now;
        }
    }
}
