using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The I/O and the clocks of one event loop (<see cref="ShardLoop"/>). Unless documented otherwise, each method is
/// called during a turn (one iteration) of that loop, or while the system loop has paused that loop. No call may block
/// or call back into the loop.
/// </summary>
public interface INodeHost
{
    /// <summary>
    /// A clock that measures how long a turn has run. This clock affects only the scheduling of work, and never a
    /// result.
    /// </summary>
    long Microseconds => 0;

    /// <summary>
    /// The monotonic clock. Unlike the tick count, this clock advances while the machine is suspended.
    /// </summary>
    long Milliseconds => 0;

    /// <summary>The time that a test has skipped since the node started.</summary>
    long SkippedMilliseconds => 0;

    /// <summary>
    /// True while a test advances the wall clock by an interval that the shards' clocks have already counted.
    /// </summary>
    bool IsSkipping => false;

    /// <summary>Sends a frame to a peer. Frames may be lost, but stay in order within one connection.</summary>
    /// <param name="to">The peer.</param>
    /// <param name="frame">The frame, which is copied before the call returns.</param>
    /// <param name="isUrgent">True if the frame may overtake frames that are not urgent.</param>
    void Send(NodeId to, ReadOnlyMemory<byte> frame, bool isUrgent);

    /// <summary>
    /// Writes and syncs the batch, in the order that a <see cref="LogQueue"/> defines, and then calls
    /// <see cref="ShardLoop.Persisted"/>. A failure stops the node.
    /// </summary>
    void Persist(LogBatch batch);

    /// <summary>Runs the job in the background, and then calls <see cref="ShardLoop.JobDone"/>.</summary>
    void Run(NodeJob job);

    /// <summary>Creates the fiber on which a long command is applied in steps.</summary>
    IFiber NewFiber(Action work);

    /// <summary>
    /// Tries to reserve the node's memory for a large command. Another loop or a large read may currently hold that
    /// reservation. If the result is false, the caller retries at the next tick.
    /// </summary>
    bool ClaimLargeMemory() => true;

    /// <summary>
    /// Releases the reservation of <see cref="ClaimLargeMemory"/>, or withdraws the request if it was not granted.
    /// </summary>
    void ReturnLargeMemory()
    {
    }

    /// <summary>Logs a change of state.</summary>
    void Report(NodeEvent change);

    /// <summary>
    /// Signals that a read view opened from now on may show a newer state of the shard. Called frequently.
    /// </summary>
    void Published(ShardId shard);

    /// <summary>Reports the progress of a shard's log on this node. Called frequently.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="last">The index of the last entry.</param>
    /// <param name="durable">The last index that is on this node's disk.</param>
    /// <param name="commit">The commit index, as far as this node knows.</param>
    void Progressed(ShardId shard, LogIndex last, LogIndex durable, LogIndex commit)
    {
    }

    /// <summary>Reports how far the shard's state machine has applied its log. Called frequently.</summary>
    void Applied(ShardId shard, LogIndex index)
    {
    }

    /// <summary>
    /// Runs the action in a later turn of this loop. Actions run in the order of the calls. Only other loops call this
    /// method, so it is never called on a node with one loop.
    /// </summary>
    void Post(Action action) => throw new NotSupportedException("this host has one loop");

    /// <summary>
    /// Prevents this data loop from beginning another turn until <see cref="Resume"/>. The system loop calls this
    /// method, and may call it repeatedly.
    /// </summary>
    /// <returns>False if a turn is still running. The system loop is then woken when that turn ends.</returns>
    bool TryPause() => throw new NotSupportedException("this host has one loop");

    /// <summary>Ends a pause, and wakes the loop.</summary>
    void Resume() => throw new NotSupportedException("this host has one loop");
}
