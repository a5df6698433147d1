using System.Collections.Immutable;

namespace Quorate.Replication;

/// <summary>
/// Keeps the memtables and retained logs of all replicas of a node within <see cref="NodeConfig.WriteMemoryBytes"/>.
/// Each replica also has limits of its own, but a node may have thousands of replicas. Each loop has its own instance,
/// which adds the other loops' usage to its own usage.
/// </summary>
internal sealed class WriteMemory(NodeConfig config)
{
    private const int TicksPerMeasurement = 4;
    private const int SystemShareDivisor = 8; // Each system shard may always use an eighth of the budget.

    // The replicas that hold write memory. Includes sleeping replicas, which flush only after a delay.
    private readonly List<Replica> _holders = [];
    private long _ticks;
    private long _share = long.MaxValue; // Half of the budget, divided among the large memtable users.
    private int _pressure;
    // This loop's usage, which other loops read: the tracked replicas, their memtable bytes, and how many of those
    // replicas have a large memtable (Writers) or a large in-memory log (Logs).
    private (int Holders, long Unflushed, int Writers, int Logs) _usage; // Written only by this loop.

    /// <summary>The bytes of flushed entries that each replica may keep for slow followers.</summary>
    public long RetainBytes { get; private set; } = config.LogRetainBytes;

    /// <summary>The size of this loop's memtables at the last measurement. Safe to read from any thread.</summary>
    public long UnflushedBytes => _usage.Unflushed;

    /// <summary>True while the shortage of memtable memory may throttle a replica.</summary>
    public bool IsUnderPressure => _pressure > 0;

    /// <summary>
    /// Returns how far a replica's flushes and compactions are behind, from 0 to 1,000. Writes are refused at 1,000. A
    /// shortage of memory on the node raises the pressure only of the replicas that exceed their share.
    /// </summary>
    public int PressureOn(Replica replica) => Math.Max(MemoryPressureOn(replica), replica.Engine.Pressure);

    /// <summary>The same as <see cref="PressureOn"/>, but ignores the number of sorted runs in L0.</summary>
    public int BacklogPressureOn(Replica replica) =>
        Math.Max(MemoryPressureOn(replica), replica.Engine.BacklogPressure);

    /// <summary>Starts to track a replica's memory, because it has applied entries.</summary>
    public void Track(Replica replica)
    {
        if (replica.HoldsWriteMemory || config.WriteMemoryBytes == 0) { return; }
        replica.HoldsWriteMemory = true;
        _holders.Add(replica);
    }

    /// <summary>Measures the memory usage, and asks each replica that exceeds its share to release memory.</summary>
    public void Tick(ImmutableArray<ShardLoop> loops)
    {
        long budget = config.WriteMemoryBytes;
        if (budget == 0 || ++_ticks % TicksPerMeasurement != 0) { return; }
        _holders.RemoveAll(static replica =>
        {
            replica.HoldsWriteMemory = replica.HasMemoryToRelease;
            return !replica.HoldsWriteMemory;
        });

        long half = budget / 2;
        _usage.Holders = _holders.Count;
        // The replicas below this size together use at most a quarter of the budget.
        long largeUserBytes = half / 2 / Math.Max(1, Total(loops).Holders);
        (long unflushed, int writers, int logs) = (0, 0, 0);
        foreach (Replica replica in _holders)
        {
            long bytes = replica.Engine.UnflushedBytes;
            unflushed += bytes;
            writers += bytes > largeUserBytes ? 1 : 0;
            logs += replica.LogBytes > largeUserBytes ? 1 : 0;
        }

        _usage = (_holders.Count, unflushed, writers, logs);
        (_, unflushed, writers, logs) = Total(loops);
        _share = half / Math.Max(1, writers);
        long logShare = half / Math.Max(1, logs);
        RetainBytes = Math.Min(config.LogRetainBytes, logShare);

        // The pressure starts to rise at three fifths of the budget, like the pressure of a single engine with four
        // immutable memtables.
        _pressure = (int)Math.Clamp((unflushed - (budget / 5 * 3)) * 1000 / (budget / 5 * 2), 0, 1000);
        if (unflushed <= half && RetainBytes == config.LogRetainBytes) { return; }
        foreach (Replica replica in _holders)
        {
            if (replica.LogBytes > RetainBytes) { replica.CompactLog(); }
            bool isOverShare = (unflushed > half && replica.Engine.UnflushedBytes > ShareOf(replica))
                || (replica.LogBytes > 2 * logShare && replica.FlushShortensLog);
            if (isOverShare && !replica.Engine.HasWaitingMemTables) { replica.ReleaseMemory(); }
        }
    }

    private static (int Holders, long Unflushed, int Writers, int Logs) Total(ImmutableArray<ShardLoop> loops)
    {
        (int Holders, long Unflushed, int Writers, int Logs) sum = default;
        foreach (ShardLoop loop in loops)
        {
            (int holders, long unflushed, int writers, int logs) = loop.WriteMemory._usage;
            sum = (sum.Holders + holders, sum.Unflushed + unflushed, sum.Writers + writers, sum.Logs + logs);
        }

        return sum;
    }

    private int MemoryPressureOn(Replica replica) =>
        _pressure > 0 && replica.Engine.UnflushedBytes > ShareOf(replica) ? _pressure : 0;

    private long ShareOf(Replica replica) =>
        replica.IsSystem ? Math.Max(_share, config.WriteMemoryBytes / SystemShareDivisor) : _share;
}
