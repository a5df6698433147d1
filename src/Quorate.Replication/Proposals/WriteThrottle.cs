namespace Quorate.Replication;

/// <summary>Limits the bytes that a leader proposes in each tick while flushes and compactions are behind.</summary>
/// <remarks>
/// Write pressure measures how far they are behind, on a scale from 0 to 1,000. Large commands cause most of the
/// pressure, so they are throttled first. Small commands have their own budget, so they do not wait for large ones.
/// At a pressure of 1,000, the leader refuses writes of both sizes.
/// </remarks>
internal sealed class WriteThrottle(Replica replica)
{
    // The write pressure at which throttling begins. At 1,000, writes are refused.
    private const int ThrottlePressure = 500;
    private const int SmallOnlyPressure = 600;

    // Bytes that may still be proposed in this tick. A negative number is a deficit that is deducted from the budgets
    // of the next ticks.
    private long _smallBudget = long.MaxValue;
    private long _largeBudget = long.MaxValue;

    /// <summary>True while writes are throttled.</summary>
    public bool IsThrottled => Pressure >= ThrottlePressure;

    /// <summary>
    /// The bytes per second that small commands may use, and that large commands may use in addition. As the pressure
    /// rises, this rate falls from the configured rate to an eighth of it, which still suffices for lease renewals.
    /// </summary>
    public long ThrottledRate => Math.Max(
        replica.Config.ThrottledBytesPerSecond / 8,
        replica.Config.ThrottledBytesPerSecond * Math.Max(0, 1000 - Pressure) / (1000 - ThrottlePressure));

    private int Pressure => replica.Pressure;

    // The number of sorted runs in level 0 falls only when a compaction ends, which can take many seconds. Large
    // commands therefore continue at the throttled rate, unless the write pressure is high even without counting those
    // runs (BacklogPressure), or one huge command could fill the rest of level 0.
    private bool BlocksLargeCommands => Pressure >= SmallOnlyPressure
        && (replica.BacklogPressure >= SmallOnlyPressure
            || replica.Engine.Level0HeadroomBytes <= CommandAdmission.HugeCommandBytes);

    /// <summary>Refills the byte budgets for the next tick.</summary>
    public void Tick()
    {
        if (!IsThrottled)
        {
            (_smallBudget, _largeBudget) = (long.MaxValue, long.MaxValue);
            return;
        }

        Probes.WritesThrottled.Hit();
        long refill = Math.Max(1, ThrottledRate * replica.Config.TickMilliseconds / 1000);
        (_smallBudget, _largeBudget) = (Math.Min(0, _smallBudget) + refill, Math.Min(0, _largeBudget) + refill);
    }

    /// <summary>True if another entry of small or of large commands may be proposed in this tick.</summary>
    public bool HasBudget(bool isLarge) => isLarge
        ? _largeBudget > 0 && !BlocksLargeCommands && !replica.IsLogBacklogged
        : _smallBudget > 0;

    /// <summary>Deducts a proposed entry from its budget.</summary>
    public void Consume(int bytes, bool isLarge)
    {
        ref long budget = ref (isLarge ? ref _largeBudget : ref _smallBudget);
        if (budget != long.MaxValue) { budget -= bytes; }
    }
}
