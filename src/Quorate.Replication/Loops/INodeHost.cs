using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The I/O and the clocks of one event loop (<see cref="ShardLoop"/>). Unless a method's documentation says otherwise,
/// it is called in a turn (one iteration) of that loop, or while the system loop has paused it. No call may block or
/// call back into the loop.
/// </summary>
public interface INodeHost
{
    /// <summary>
    /// A clock that measures how long a turn has run. It affects only when work is done, and never a result.
    /// </summary>
    long Microseconds => 0;

    /// <summary>The monotonic clock. Unlike the tick count, it advances while the machine is suspended.</summary>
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
    /// <param name="isUrgent">True if it may overtake the frames that are not urgent.</param>
    void Send(NodeId to, ReadOnlyMemory<byte> frame, bool isUrgent);

    /// <summary>
    /// Writes and syncs the batch in the order of a <see cref="LogQueue"/>, and then calls
    /// <see cref="ShardLoop.Persisted"/>. A failure stops the node.
    /// </summary>
    void Persist(LogBatch batch);

    /// <summary>Runs the job elsewhere, and then calls <see cref="ShardLoop.JobDone"/>.</summary>
    void Run(NodeJob job);

    /// <summary>Creates the fiber on which a long command is applied in steps.</summary>
    IFiber NewFiber(Action work);

    /// <summary>
    /// Tries to reserve the memory for a large command, which another loop or a large read may hold. If it returns
    /// false, the caller retries at the next tick.
    /// </summary>
    bool ClaimLargeMemory() => true;

    /// <summary>Ends the claim, whether or not it was granted.</summary>
    void ReturnLargeMemory()
    {
    }

    /// <summary>Logs a change of state.</summary>
    void Report(NodeEvent change);

    /// <summary>Signals that new views of the shard may show a newer state. It is called often.</summary>
    void Published(ShardId shard);

    /// <summary>Reports the progress of a shard's log on this node. It is called often.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="last">The index of the last entry.</param>
    /// <param name="durable">The last index that is on this node's disk.</param>
    /// <param name="commit">The commit index, as far as this node knows.</param>
    void Progressed(ShardId shard, LogIndex last, LogIndex durable, LogIndex commit)
    {
    }

    /// <summary>Reports how far the shard's machine has applied its log. It is called often.</summary>
    void Applied(ShardId shard, LogIndex index)
    {
    }

    /// <summary>
    /// Runs the action in a later turn of this loop, in order. Other loops call it, so a node with one loop never does.
    /// </summary>
    void Post(Action action) => throw new NotSupportedException("this host has one loop");

    /// <summary>
    /// Keeps this data loop from beginning a turn until <see cref="Resume"/>. The system loop may call it repeatedly.
    /// </summary>
    /// <returns>False if a turn still runs. The system loop then gets a turn when that one has ended.</returns>
    bool TryPause() => throw new NotSupportedException("this host has one loop");

    /// <summary>Ends a pause, and gives the loop a turn.</summary>
    void Resume() => throw new NotSupportedException("this host has one loop");
}
