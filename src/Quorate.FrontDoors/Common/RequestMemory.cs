namespace Quorate.FrontDoors.Common;

/// <summary>
/// The memory that all requests of a node share for what is larger than themselves: answers above all. Who does not fit is refused at
/// once, so that no request can take the memory of the others. Any thread.
/// </summary>
/// <param name="bytes">What there is.</param>
public sealed class RequestMemory(long bytes)
{
    private long _taken;

    /// <summary>What there is.</summary>
    public long Bytes { get; } = bytes;

    /// <summary>What requests have taken.</summary>
    public long Taken => Volatile.Read(ref _taken);

    /// <summary>What they share beside it: the processors.</summary>
    public ScanScheduler Turns { get; } = new();

    /// <summary>Takes so much, or nothing if that is not there.</summary>
    public bool TryTake(long amount)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(amount);
        long taken = Volatile.Read(ref _taken);
        while (amount <= Bytes - taken)
        {
            long seen = Interlocked.CompareExchange(ref _taken, taken + amount, taken);
            if (seen == taken) { return true; }
            taken = seen;
        }

        return false;
    }

    /// <summary>Gives back what was taken.</summary>
    public void Give(long amount) => Interlocked.Add(ref _taken, -amount);
}
