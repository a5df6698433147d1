using Quorate.Node.Files;

namespace Quorate.Node;

/// <summary>
/// Gives memory back to the system once a server that has worked has nothing to do. By themselves neither the runtime nor the C library do it then: both wait for the next request
/// for memory.
/// </summary>
internal sealed class IdleMemory : IDisposable
{
    private const long WorthIt = 16L * 1024 * 1024; // More than it had last time.
    private const long ManyGroups = 100; // Have given back theirs since then.
    private const long LargestHeap = 256L * 1024 * 1024; // A collection of more might last until others hold an election.
    private static readonly TimeSpan MostWork = TimeSpan.FromMilliseconds(100); // Of the processors in a second: ticks, heartbeats, and a request now and then.

    private readonly NodeRuntime _node;
    private readonly IDisposable _timer;
    private TimeSpan _worked;
    private long _held;
    private int _quietSeconds;
    private long _rested; // Groups, as of the last second.
    private long _restedBefore; // And as of the last time.

    /// <param name="node">Is asked to let go of what it keeps for later.</param>
    public IdleMemory(NodeRuntime node)
    {
        _node = node;
        _held = Environment.WorkingSet;
        _timer = node.Supervisor.Every("idle-memory", TimeSpan.FromSeconds(1), Look);
    }

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private void Look()
    {
        // A busy server cannot wait: malloc keeps what the block cache has freed, in each of its arenas.
        if (ServerMemory.IsShort) { Libc.TrimHeap(); }
        TimeSpan worked = Environment.CpuUsage.TotalTime;
        _quietSeconds = worked - _worked > MostWork ? 0 : _quietSeconds + 1;
        _worked = worked;
        if (_quietSeconds == 1) { _node.Rest(); }
        long rested = _node.Rested;
        bool haveGroupsRested = rested == _rested && rested >= _restedBefore + ManyGroups;
        _rested = rested;
        if (_quietSeconds < 2 || !(haveGroupsRested || (_quietSeconds == 2 && Environment.WorkingSet >= _held + WorthIt))) { return; }
        _restedBefore = rested;
        if (GC.GetTotalMemory(forceFullCollection: false) <= LargestHeap) { GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true); }
        Libc.TrimHeap();
        _held = Environment.WorkingSet;
    }
}
