using Quorate.Core;
using Quorate.Node.Loop;

namespace Quorate.Node;

/// <summary>The counters of the link to one peer, since the node started.</summary>
/// <param name="Peer">The peer.</param>
/// <param name="IsConnected">True while the link has a connection.</param>
/// <param name="QueuedBytes">Bytes that wait to be sent.</param>
/// <param name="SentBytes">Bytes written to the connection.</param>
/// <param name="SentFrames">Frames accepted for sending.</param>
/// <param name="ReceivedBytes">Bytes received.</param>
/// <param name="ReceivedFrames">Frames received.</param>
/// <param name="DroppedFrames">Frames dropped because there was no connection or the queue was full.</param>
/// <param name="Connects">Connections established.</param>
public sealed record PeerCounters(
    NodeId Peer, bool IsConnected, long QueuedBytes, long SentBytes, long SentFrames, long ReceivedBytes, long ReceivedFrames,
    long DroppedFrames, long Connects)
{
    /// <summary>The round-trip times to the peer, sampled whenever the node's counters are read.</summary>
    public LatencySummary? RoundTrips { get; init; }
}

/// <summary>The counters of one event loop since the node started.</summary>
/// <param name="Replicas">The number of replicas that the loop currently serves.</param>
/// <param name="Turns">The number of loop iterations.</param>
/// <param name="CpuTime">The CPU time of the iterations, estimated from a sample.</param>
public sealed record LoopCounters(int Replicas, long Turns, TimeSpan CpuTime);

/// <summary>A snapshot of a node's metrics.</summary>
/// <param name="Syncs">The latency of writing and syncing the log.</param>
/// <param name="SyncQueueBatches">Batches that wait for the sync thread.</param>
/// <param name="SyncQueueBytes">The total size of the batches that wait for the sync thread.</param>
/// <param name="InboxRequests">Requests that wait for an event loop.</param>
/// <param name="InboxBytes">The total size of the requests that wait for an event loop.</param>
/// <param name="JobsWaiting">Jobs that wait for a thread.</param>
/// <param name="JobsRunning">Jobs that are running.</param>
/// <param name="LoopTurns">The iterations of all event loops.</param>
/// <param name="SkippedTicks">Raft ticks that were skipped after a pause.</param>
/// <param name="FreeBytes">The disk's free space at the last measurement; -1 if it is unknown.</param>
/// <param name="DiskNearlyFull">True while commands are refused for lack of space.</param>
/// <param name="CompactionRate">
/// The bytes per second that compactions may write now; <see cref="long.MaxValue"/> if there is no limit.
/// </param>
/// <param name="CompactionWaitTime">The total time that compactions have waited for the rate limiter.</param>
/// <param name="Peers">The counters of each link, ordered by peer.</param>
public sealed record NodeCounters(
    LatencySummary Syncs, int SyncQueueBatches, long SyncQueueBytes, int InboxRequests, long InboxBytes, int JobsWaiting,
    int JobsRunning, long LoopTurns, long SkippedTicks, long FreeBytes, bool DiskNearlyFull, long CompactionRate, TimeSpan CompactionWaitTime,
    IReadOnlyList<PeerCounters> Peers)
{
    /// <summary>The CPU time of all event loops, estimated from a sample.</summary>
    public TimeSpan LoopCpuTime { get; init; }

    /// <summary>
    /// The counters of each event loop. The first loop is the system loop, which hosts the cluster's metadata.
    /// </summary>
    public IReadOnlyList<LoopCounters> Loops { get; init; } = [];

    /// <summary>The CPU time of the log's writes and fsyncs, estimated from a sample.</summary>
    public TimeSpan SyncCpuTime { get; init; }

    /// <summary>
    /// The number of times that the other loops have paused so that the system loop could access their replicas.
    /// </summary>
    public long ControlTurns { get; init; }

    /// <summary>The total time that the system loop has spent working while the other loops were paused.</summary>
    public TimeSpan ControlTime { get; init; }

    /// <summary>The number of free inodes on the disk. Negative if the number is unlimited or unknown.</summary>
    public long FreeInodes { get; init; } = -1;
}
