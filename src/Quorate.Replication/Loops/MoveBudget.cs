namespace Quorate.Replication;

/// <summary>
/// A token bucket that limits the rate at which all event loops together send the snapshots of moving replicas.
/// </summary>
/// <remarks>Each counter has one writer, so no lock is needed. Each loop may exceed the limit by one chunk.</remarks>
internal sealed class MoveBudget(int loops)
{
    private readonly long[] _consumed = new long[loops];
    private long _granted;

    /// <summary>Adds one tick's worth of tokens, up to a burst of one second. Called on the system loop.</summary>
    public void Tick(long bytesPerSecond, int ticksPerSecond) =>
        _granted = Math.Min(_granted + (bytesPerSecond / ticksPerSecond), TotalConsumed() + bytesPerSecond);

    /// <summary>
    /// Takes tokens for a snapshot chunk, and returns false if no tokens are left. A large chunk may overdraw the
    /// bucket, which delays the next chunk.
    /// </summary>
    public bool TryConsume(int loop, int bytes)
    {
        if (TotalConsumed() >= _granted) { return false; }
        _consumed[loop] += bytes;
        return true;
    }

    private long TotalConsumed()
    {
        long sum = 0;
        foreach (long bytes in _consumed) { sum += bytes; }
        return sum;
    }
}
