namespace Quorate.Replication;

/// <summary>
/// Keeps the memtables and retained logs of all replicas of a node within <see cref="NodeConfig.WriteMemoryBytes"/>.
/// Each replica also has limits of its own, but a node may have thousands of replicas.
/// </summary>
internal sealed class WriteMemory(NodeConfig config)
{
    private const int TicksPerCount = 4;

    private readonly List<Replica> _holders = []; // Also sleeping ones, which flush only after some seconds.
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

    /// <summary>Notes that a replica has applied entries.</summary>
    public void Note(Replica replica)
    {
        if (replica.HoldsWriteMemory || config.WriteMemoryBytes == 0) { return; }
        replica.HoldsWriteMemory = true;
        _holders.Add(replica);
    }

    /// <summary>Counts the memory, and asks the replicas that hold more than their share to release it.</summary>
    public void Tick()
    {
        long budget = config.WriteMemoryBytes;
        if (budget == 0 || ++_ticks % TicksPerCount != 0) { return; }
        _holders.RemoveAll(static replica =>
        {
            replica.HoldsWriteMemory = replica.HasMemoryToRelease;
            return !replica.HoldsWriteMemory;
        });

        long half = budget / 2;
        long notable = half / 2 / Math.Max(1, _holders.Count); // All smaller holders have a quarter at most.
        (long unflushed, int writers, int logs) = (0, 0, 0);
        foreach (Replica replica in _holders)
        {
            long bytes = replica.Engine.UnflushedBytes;
            unflushed += bytes;
            writers += bytes > notable ? 1 : 0;
            logs += replica.LogBytes > notable ? 1 : 0;
        }

        _share = half / Math.Max(1, writers);
        long logShare = half / Math.Max(1, logs);
        RetainBytes = Math.Min(config.LogRetainBytes, logShare);

        // It rises from three fifths of the budget on, as that of a single engine does with four waiting memtables.
        _pressure = (int)Math.Clamp((unflushed - (budget / 5 * 3)) * 1000 / (budget / 5 * 2), 0, 1000);
        if (unflushed <= half && RetainBytes == config.LogRetainBytes) { return; }
        foreach (Replica replica in _holders)
        {
            if (replica.LogBytes > RetainBytes) { replica.ForgetLog(); }
            bool isOverShare = (unflushed > half && replica.Engine.UnflushedBytes > _share)
                || (replica.LogBytes > 2 * logShare && replica.FlushShortensLog);
            if (isOverShare && !replica.Engine.HasWaitingMemTables) { replica.ReleaseMemory(); }
        }
    }
}
