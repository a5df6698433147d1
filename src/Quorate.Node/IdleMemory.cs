using Quorate.Node.Files;

namespace Quorate.Node;

/// <summary>
/// Gives memory back to the system once a server that has worked has nothing to do. By themselves neither the runtime nor the C library do it then: both wait for the next request
/// for memory.
/// </summary>
internal sealed class IdleMemory : IDisposable
{
    private const long LargestHeap = 256L * 1024 * 1024; // A collection of more might last until others hold an election.

    private readonly NodeRuntime _node;
    private readonly IdleSchedule _schedule = new(static () => Environment.WorkingSet);
    private readonly IDisposable _timer;

    /// <param name="node">Is asked to let go of what it keeps for later.</param>
    public IdleMemory(NodeRuntime node)
    {
        _node = node;
        _timer = node.Supervisor.Every("idle-memory", TimeSpan.FromSeconds(1), Look);
    }

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private void Look()
    {
        // A busy server cannot wait: malloc keeps what the block cache has freed, in each of its arenas.
        if (ServerMemory.IsShort) { Libc.TrimHeap(); }
        TimeSpan worked = Environment.CpuUsage.TotalTime;
        IdleStep step = _schedule.Next(worked, _node.Requests, _node.Rested, _node.UnflushedBytes);
        if (step == IdleStep.Rest) { _node.Rest(); }
        if (step != IdleStep.Collect) { return; }
        if (GC.GetTotalMemory(forceFullCollection: false) <= LargestHeap) { GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true); }
        Libc.TrimHeap();
        _schedule.Collected();
    }
}
