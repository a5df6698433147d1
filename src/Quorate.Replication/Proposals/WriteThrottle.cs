namespace Quorate.Replication;

/// <summary>Limits the bytes that a leader proposes in each tick while flushes and compactions are behind.</summary>
/// <remarks>
/// Write pressure measures that backlog, on a scale from 0 to 1,000. Large commands cause most of it, so they are
/// throttled first. Small commands continue meanwhile: they neither wait for large ones nor are refused because of
/// them.
/// </remarks>
internal sealed class WriteThrottle(Replica replica)
{
    private const int SlowedFrom = 500; // The write pressure at which throttling begins. At 1,000, writes are refused.
    private const int SmallOnlyFrom = 600;

    // Bytes that may still be proposed in this tick. A negative number is a debt that the next ticks pay.
    private long _smallRoom = long.MaxValue;
    private long _largeRoom = long.MaxValue;

    /// <summary>True while writes are throttled.</summary>
    public bool IsSlowed => Pressure >= SlowedFrom;

    /// <summary>
    /// The allowed bytes per second. As the pressure rises, it falls from the configured rate to an eighth of it, which
    /// still suffices for lease renewals.
    /// </summary>
    public long SlowedRate => Math.Max(
        replica.Config.SlowedWriteBytes / 8,
        replica.Config.SlowedWriteBytes * Math.Max(0, 1000 - Pressure) / (1000 - SlowedFrom));

    private int Pressure => replica.Pressure;

    // The number of sorted runs in level 0 falls only when a compaction ends, which can take many seconds. Large
    // commands therefore continue at the throttled rate, unless the backlog is high too, or one huge command could fill
    // the rest of level 0.
    private bool IsSmallOnly => Pressure >= SmallOnlyFrom
        && (replica.BacklogPressure >= SmallOnlyFrom || replica.Engine.Level0RoomBytes <= CommandAdmission.HugeBytes);

    /// <summary>Refills the byte budgets for the next tick.</summary>
    public void Tick()
    {
        if (!IsSlowed)
        {
            (_smallRoom, _largeRoom) = (long.MaxValue, long.MaxValue);
            return;
        }

        Probes.WritersSlowed.Hit();
        long more = Math.Max(1, SlowedRate * replica.Config.TickMilliseconds / 1000);
        (_smallRoom, _largeRoom) = (Math.Min(0, _smallRoom) + more, Math.Min(0, _largeRoom) + more);
    }

    /// <summary>True if another entry of small or of large commands may be proposed in this tick.</summary>
    public bool HasRoom(bool isLarge) => isLarge
        ? _largeRoom > 0 && !IsSmallOnly && !replica.IsLogBacklogged
        : _smallRoom > 0;

    /// <summary>Deducts a proposed entry from its budget.</summary>
    public void NoteProposed(int bytes, bool isLarge)
    {
        ref long room = ref (isLarge ? ref _largeRoom : ref _smallRoom);
        if (room != long.MaxValue) { room -= bytes; }
    }
}
