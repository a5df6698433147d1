namespace Quorate.Replication;

/// <summary>
/// Keeps the memtables and the retained logs of all replicas of a node within <see cref="NodeConfig.WriteMemoryBytes"/>.
/// Each replica also has limits of its own, but a node may have thousands of replicas.
/// </summary>
/// <param name="config">The node's configuration.</param>
/// <param name="awake">The replicas that are awake. The others flush and drop their logs by themselves.</param>
internal sealed class WriteMemory(NodeConfig config, List<Replica> awake)
{
    private const int TicksPerCount = 4;

    private long _ticks;
    private long _share = long.MaxValue; // Of half the budget, for each replica that uses a notable part of it.
    private int _pressure;

    /// <summary>The bytes of flushed entries that each replica may keep for slow followers.</summary>
    public long RetainBytes { get; private set; } = config.LogRetainBytes;

    /// <summary>
    /// How far a replica's flushes and merges are behind, in thousandths of what refuses writes. When the node is short
    /// of memory, that counts only against the replicas that hold more than their share.
    /// </summary>
    public int PressureOn(Replica replica) => _pressure > 0 && replica.Engine.UnflushedBytes > _share
        ? Math.Max(_pressure, replica.Engine.Pressure)
        : replica.Engine.Pressure;

    /// <summary>Counts the memory, and asks the replicas that hold more than their share to release it.</summary>
    public void Tick()
    {
        long budget = config.WriteMemoryBytes;
        if (budget == 0 || ++_ticks % TicksPerCount != 0) { return; }
        long half = budget / 2;
        long notable = half / 2 / Math.Max(1, awake.Count); // All smaller holders together have a quarter at most.
        (long unflushed, int writers, int logs) = (0, 0, 0);
        foreach (Replica replica in awake)
        {
            long bytes = replica.Engine.UnflushedBytes;
            unflushed += bytes;
            writers += bytes > notable ? 1 : 0;
            logs += replica.LogBytes > notable ? 1 : 0;
        }

        _share = half / Math.Max(1, writers);
        RetainBytes = Math.Min(config.LogRetainBytes, half / Math.Max(1, logs));

        // It rises from three fifths of the budget on, as that of a single engine does with four waiting memtables.
        _pressure = (int)Math.Clamp((unflushed - (budget / 5 * 3)) * 1000 / (budget / 5 * 2), 0, 1000);
        if (unflushed <= half && RetainBytes == config.LogRetainBytes) { return; }
        foreach (Replica replica in awake)
        {
            if (replica.IsTombstoned) { continue; }
            bool isOverShare = unflushed > half && replica.Engine.UnflushedBytes > _share;
            if (isOverShare && !replica.Engine.HasWaitingMemTables) { replica.RequestFlush(); }
            if (replica.LogBytes > RetainBytes) { replica.ForgetLog(); }
        }
    }
}
