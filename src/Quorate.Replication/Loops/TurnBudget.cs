namespace Quorate.Replication;

/// <summary>
/// Limits how long one iteration (turn) of an event loop applies entries. The size of a command does not predict its
/// cost, because a short script can do hundreds of writes and an uncached read waits for the disk. The budget is
/// therefore measured with the host's clock.
/// </summary>
internal sealed class TurnBudget(INodeHost host, long microseconds)
{
    private const int MaxStride = 4;

    private long _endsAt;
    private long _lastReading;
    private int _stride;
    private int _stepsUntilClockRead;

    /// <summary>True if the budget was used up at the last reading of the clock.</summary>
    public bool IsExhausted => _lastReading >= _endsAt;

    /// <summary>Starts a new budget, and returns the current time in microseconds.</summary>
    public long Begin()
    {
        _endsAt = ReadClock() + microseconds;
        (_stride, _stepsUntilClockRead) = (1, 1);
        return _lastReading;
    }

    /// <summary>Reads the clock, and returns the current time in microseconds.</summary>
    public long ReadClock() => _lastReading = host.Microseconds;

    /// <summary>
    /// Records one step of work, and returns true if the budget is used up. To keep clock reads cheap, the number of
    /// steps between two reads doubles, up to <see cref="MaxStride"/>.
    /// </summary>
    public bool IsExhaustedAfterStep()
    {
        if (--_stepsUntilClockRead > 0) { return IsExhausted; }
        _stepsUntilClockRead = _stride = Math.Min(MaxStride, 2 * _stride);
        ReadClock();
        return IsExhausted;
    }
}
