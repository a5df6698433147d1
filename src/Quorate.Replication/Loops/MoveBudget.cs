namespace Quorate.Replication;

/// <summary>
/// A token bucket that limits the rate at which all event loops together send the snapshots of moving replicas.
/// </summary>
/// <remarks>Each counter has one writer, so no lock is needed. Each loop may exceed the limit by one chunk.</remarks>
internal sealed class MoveBudget(int loops)
{
    private readonly long[] _taken = new long[loops];
    private long _allowed;

    /// <summary>On the system loop: adds one tick's worth of tokens, up to a burst of one second.</summary>
    public void Tick(long bytesPerSecond, int ticksPerSecond) =>
        _allowed = Math.Min(_allowed + (bytesPerSecond / ticksPerSecond), Taken() + bytesPerSecond);

    /// <summary>
    /// Takes tokens for a chunk if any are left. A large chunk causes a debt that delays the next one.
    /// </summary>
    public bool TryTake(int loop, int bytes)
    {
        if (Taken() >= _allowed) { return false; }
        _taken[loop] += bytes;
        return true;
    }

    private long Taken()
    {
        long sum = 0;
        foreach (long bytes in _taken) { sum += bytes; }
        return sum;
    }
}
