namespace Quorate.Replication;

/// <summary>Limits the rate at which all loops together send replicas to new members.</summary>
/// <remarks>Each number has one writer, so the loops need no lock. Each may exceed the limit by one piece.</remarks>
internal sealed class MoveBudget(int loops)
{
    private readonly long[] _taken = new long[loops];
    private long _allowed;

    /// <summary>On the system loop: adds one tick's worth of bytes, and saves up at most one second's worth.</summary>
    public void Tick(long bytesPerSecond, int ticksPerSecond) =>
        _allowed = Math.Min(_allowed + (bytesPerSecond / ticksPerSecond), Taken() + bytesPerSecond);

    /// <summary>Counts a piece if it may be sent now. A large piece is sent too, and the next one waits.</summary>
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
