using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Runs the rest of a long command on a fiber (a coroutine), one step in each iteration of the event loop, so that the
/// command does not block other shards. Commands that need much memory run one at a time, in arrival order.
/// </summary>
internal sealed class CommandSteps(ShardLoop loop, Replica replica) : ICommandSteps
{
    /// <summary>The units of work in an ordinary step, which takes a few milliseconds.</summary>
    public const int DefaultWork = 2048;

    private const int MaxPressure = 500; // Half of the write pressure at which writes are refused.

    private IFiber? _fiber;
    private bool _needsMemory;
    private long _lastStepTick;

    /// <inheritdoc/>
    public int WorkPerStep { get; set; } = DefaultWork;

    /// <summary>True from <see cref="Defer"/> until the command is complete.</summary>
    public bool IsActive => _fiber is not null;

    /// <summary>
    /// The number of ticks during which a long command was in progress and had not stalled. These ticks do not count
    /// against the deadlines of requests, because a client expects to wait for a long command, and must not get an
    /// unknown outcome.
    /// </summary>
    public long BusyTicks { get; private set; }

    /// <summary>
    /// True if the next step must wait for a flush or for memory. The next tick or finished job retries the step.
    /// </summary>
    public bool IsBlocked => IsEngineBehind(replica.Engine) || WaitsForMemory ||
        (WorkPerStep < DefaultWork && _lastStepTick == loop.Now && replica.Buggify("slow-steps"));

    // A step may wait a long time for a compaction. A wait beyond this limit means that the disk is full or hung.
    private long MaxStallTicks => 10L * loop.Config.RequestTicks;

    private bool WaitsForMemory =>
        _needsMemory && (loop.LargeCommands[0] != this || !loop.Host.ClaimLargeMemory());

    /// <inheritdoc/>
    public void Defer(Action rest)
    {
        Invariant.Holds(_fiber is null, $"a command of {replica.Shard} was deferred twice");
        (_fiber, _lastStepTick) = (loop.Host.NewFiber(rest), loop.Now);
    }

    /// <inheritdoc/>
    public void Pause(bool needsMemory)
    {
        if (needsMemory && !_needsMemory) { loop.LargeCommands.Add(this); }
        _needsMemory |= needsMemory;
        _fiber!.Suspend();
    }

    /// <summary>Runs the next step unless it must wait.</summary>
    /// <returns>True if the command is complete.</returns>
    public bool TryFinish()
    {
        if (IsBlocked) { return false; }
        _lastStepTick = loop.Now;
        if (_fiber!.Run())
        {
            End();
            return true;
        }

        replica.Engine.Suspend();
        return false;
    }

    /// <summary>Adds a tick to <see cref="BusyTicks"/>, unless the command has stalled.</summary>
    public void Tick()
    {
        if (IsActive && (WaitsForMemory || loop.Now - _lastStepTick < MaxStallTicks)) { BusyTicks++; }
    }

    /// <summary>
    /// Ends the command. If the command is unfinished, the engine's state must not be published to readers afterwards.
    /// </summary>
    public void End()
    {
        _fiber?.Dispose();
        (_fiber, _needsMemory) = (null, false);
        if (loop.LargeCommands.IndexOf(this) == 0) { loop.Host.ReturnLargeMemory(); }
        loop.LargeCommands.Remove(this);
    }

    // Open views keep older memtables in memory during the command, so only one memtable may wait for its flush.
    private bool IsEngineBehind(StorageEngine engine) => engine.IsSpilling &&
        (engine.UnflushedBytes >= 2L * loop.Config.Engine.MemTableBytes || engine.Pressure >= MaxPressure);
}
