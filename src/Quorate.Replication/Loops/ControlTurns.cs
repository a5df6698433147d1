using System.Collections.Immutable;

namespace Quorate.Replication;

/// <summary>
/// Runs stop-the-world work on a node's event loops. A turn is one iteration of an event loop. In a control turn, the
/// system loop (loop 0) pauses all other loops (the data loops), and then runs work that needs their replicas. The
/// system loop keeps serving its own shards while it waits for the data loops to pause. If there is only one loop, the
/// work runs immediately.
/// </summary>
internal sealed class ControlTurns(NodeCore node)
{
    private const int FirstTimeoutTicks = 2; // Two ticks, because the current tick may be almost over.

    private readonly ImmutableArray<ShardLoop> _dataLoops = node.Loops[1..];
    private readonly List<Action> _work = [];
    // The data loops that did not pause before the last deadline. They are called late loops below.
    private readonly List<ShardLoop> _lateLoops = [];
    private bool _arePaused = true; // No data loop runs while the node opens.
    private long? _deadline;
    private int _timeoutTicks = FirstTimeoutTicks;

    /// <summary>True while no data loop can run, so that the system loop may use any replica.</summary>
    public bool AreDataLoopsPaused
    {
        get => _arePaused || _dataLoops.IsEmpty;
        set => _arePaused = value;
    }

    /// <summary>True while work waits for a control turn.</summary>
    public bool HasWork => _work.Count > 0;

    /// <summary>True while a data loop has not paused yet. That loop wakes the system loop when it pauses.</summary>
    public bool IsWaitingForPause => _deadline is not null || _lateLoops.Count > 0;

    /// <summary>The number of control turns so far. Safe to read from any thread.</summary>
    public long Count { get; private set; }

    /// <summary>The total duration of the work in all control turns. Safe to read from any thread.</summary>
    public long TotalMicroseconds { get; private set; }

    /// <summary>Runs the work now or in the next control turn. Equal delegates are queued only once.</summary>
    public void Request(Action work)
    {
        if (AreDataLoopsPaused) { Run(work); }
        else if (!_work.Contains(work)) { _work.Add(work); }
    }

    /// <summary>Pauses the data loops, and runs the waiting work once all data loops have paused.</summary>
    public void Advance()
    {
        if (!HasWork || !AreLateLoopsReady()) { return; }
        _deadline ??= node.Now + _timeoutTicks;
        bool areAllPaused = true;
        foreach (ShardLoop loop in _dataLoops) { areAllPaused &= loop.Host.TryPause(); }
        if (areAllPaused) { RunAll(); }
        else if (node.Now >= _deadline) { Postpone(); }
    }

    // Returns true once every late loop has been able to pause. Until then, a late loop that pauses is resumed at once,
    // because the other late loops may be stalled.
    private bool AreLateLoopsReady()
    {
        if (_lateLoops.Count == 0) { return true; }
        ShardLoop[] ready = [.. _lateLoops.Where(static loop => loop.Host.TryPause())];
        _lateLoops.RemoveAll(ready.Contains);
        if (_lateLoops.Count == 0) { return true; }
        foreach (ShardLoop loop in ready) { loop.Host.Resume(); }
        return false;
    }

    // Resumes the paused loops and postpones the work, because some loops did not pause in time. The timeout doubles up
    // to a limit, because two loops with long turns might otherwise never be paused at the same time.
    private void Postpone()
    {
        Probes.ControlPostponed.Hit();
        foreach (ShardLoop loop in _dataLoops)
        {
            if (loop.Host.TryPause()) { loop.Host.Resume(); }
            else { _lateLoops.Add(loop); }
        }

        _deadline = null;
        _timeoutTicks = Math.Min(2 * _timeoutTicks, Math.Max(FirstTimeoutTicks, node.Config.Raft.ElectionTicks / 4));
    }

    private void RunAll()
    {
        long start = node.SystemLoop.Host.Microseconds;
        Action[] all = [.. _work];
        _work.Clear();
        (_deadline, _timeoutTicks, _arePaused) = (null, FirstTimeoutTicks, true);
        foreach (Action work in all) { Run(work); }
        _arePaused = false;
        (Count, TotalMicroseconds) = (Count + 1, TotalMicroseconds + node.SystemLoop.Host.Microseconds - start);
        foreach (ShardLoop loop in _dataLoops) { loop.Host.Resume(); }
    }

    private void Run(Action work)
    {
        foreach (ShardLoop loop in _dataLoops) { loop.UpdateView(node.View); }
        work();
    }
}
