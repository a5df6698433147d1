using Quorate.Node.Files;

namespace Quorate.Node;

/// <summary>
/// Returns memory to the operating system when a server becomes idle after a busy period. Neither the .NET runtime nor
/// the C library does that automatically, because both release memory only during later allocations.
/// </summary>
internal sealed class IdleMemory : IDisposable
{
    // Collecting a larger heap might pause the process for longer than an election timeout.
    private const long MaxHeapBytes = 256L * 1024 * 1024;

    private readonly NodeRuntime _node;
    private readonly IdleSchedule _schedule = new(static () => Environment.WorkingSet);
    private readonly IDisposable _timer;

    /// <param name="node">The node whose activity is measured, and whose spare buffers are freed.</param>
    public IdleMemory(NodeRuntime node)
    {
        _node = node;
        _timer = node.Supervisor.Every("idle-memory", TimeSpan.FromSeconds(1), Check);
    }

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        // When memory is low, even a busy server trims the native heap, because malloc's arenas retain the memory that
        // the block cache has freed.
        if (ServerMemory.IsLow) { Libc.TrimHeap(); }
        TimeSpan cpuTime = Environment.CpuUsage.TotalTime;
        IdleAction step = _schedule.Next(cpuTime, _node.Requests, _node.IdleCloseCount, _node.UnflushedBytes);
        if (step == IdleAction.FreeBuffers) { _node.FreeBuffers(); }
        if (step != IdleAction.Collect) { return; }
        if (GC.GetTotalMemory(forceFullCollection: false) <= MaxHeapBytes)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
        Libc.TrimHeap();
        _schedule.OnCollected();
    }
}
