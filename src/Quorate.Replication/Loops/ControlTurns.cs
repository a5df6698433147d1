using System.Collections.Immutable;

namespace Quorate.Replication;

/// <summary>
/// Runs stop-the-world work on a node's event loops. In such a control turn, the system loop (loop 0) pauses all other
/// loops (the data loops), and then runs work that needs their replicas. It keeps serving while it waits for them to
/// pause. With only one loop, the work runs at once.
/// </summary>
internal sealed class ControlTurns(NodeCore node)
{
    private const int FirstTimeoutTicks = 2; // The first tick may be almost over.

    private readonly ImmutableArray<ShardLoop> _dataLoops = node.Loops[1..];
    private readonly List<Action> _work = [];
    // The loops that did not pause before the last deadline.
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

    /// <summary>True while a data loop has yet to pause. That loop wakes the system loop when it does.</summary>
    public bool IsWaitingForPause => _deadline is not null || _lateLoops.Count > 0;

    /// <summary>The number of control turns so far. Any thread may read it.</summary>
    public long Count { get; private set; }

    /// <summary>The total time that their work has taken. Any thread may read it.</summary>
    public long Microseconds { get; private set; }

    /// <summary>Runs the work now or in the next control turn. Equal delegates are queued only once.</summary>
    public void Request(Action work)
    {
        if (AreDataLoopsPaused) { Run(work); }
        else if (!_work.Contains(work)) { _work.Add(work); }
    }

    /// <summary>Pauses the data loops, and runs the waiting work once all have paused.</summary>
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
    // because the remaining ones may be stalled.
    private bool AreLateLoopsReady()
    {
        if (_lateLoops.Count == 0) { return true; }
        ShardLoop[] ready = [.. _lateLoops.Where(static loop => loop.Host.TryPause())];
        _lateLoops.RemoveAll(ready.Contains);
        if (_lateLoops.Count == 0) { return true; }
        foreach (ShardLoop loop in ready) { loop.Host.Resume(); }
        return false;
    }

    // The timeout doubles, because two loops with long turns might otherwise never pause at the same time.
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
        (Count, Microseconds) = (Count + 1, Microseconds + node.SystemLoop.Host.Microseconds - start);
        foreach (ShardLoop loop in _dataLoops) { loop.Host.Resume(); }
    }

    private void Run(Action work)
    {
        foreach (ShardLoop loop in _dataLoops) { loop.UpdateView(node.View); }
        work();
    }
}
