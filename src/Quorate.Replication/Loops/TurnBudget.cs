namespace Quorate.Replication;

/// <summary>
/// Limits how long one iteration (turn) of an event loop applies entries. The size of a command says little about its
/// cost, since a short script can do hundreds of writes and a cold read waits for the disk. The budget therefore asks
/// the host's clock.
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

    /// <summary>Starts a new budget, and returns the time.</summary>
    public long Begin()
    {
        _endsAt = ReadClock() + microseconds;
        (_stride, _stepsUntilClockRead) = (1, 1);
        return _lastReading;
    }

    /// <summary>Returns the time.</summary>
    public long ReadClock() => _lastReading = host.Microseconds;

    /// <summary>
    /// Returns true if the budget is used up. The number of steps between clock reads doubles, up to
    /// <see cref="MaxStride"/>.
    /// </summary>
    public bool IsExhaustedAfterStep()
    {
        if (--_stepsUntilClockRead > 0) { return IsExhausted; }
        _stepsUntilClockRead = _stride = Math.Min(MaxStride, 2 * _stride);
        ReadClock();
        return IsExhausted;
    }
}
