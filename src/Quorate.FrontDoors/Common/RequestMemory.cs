namespace Quorate.FrontDoors.Common;

/// <summary>
/// The memory budget that all doors of a node share. A reply that does not fit is refused at once, and a large request
/// waits for its buffer (<see cref="Input"/>). Thread-safe.
/// </summary>
public sealed class RequestMemory
{
    private long _taken;

    /// <summary>Creates a budget of this size. Default: 256 MiB.</summary>
    public RequestMemory(long bytes = 256 * 1024 * 1024)
    {
        Bytes = bytes;
        Input = new ReceiveMemory(this);
    }

    /// <summary>What there is.</summary>
    public long Bytes { get; }

    /// <summary>What requests have taken.</summary>
    public long Taken => Volatile.Read(ref _taken);

    /// <summary>What they share beside it: the processors.</summary>
    public ScanScheduler Turns { get; } = new();

    /// <summary>Grants large receive buffers out of this budget.</summary>
    internal ReceiveMemory Input { get; }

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
