using Quorate.Core;
using Quorate.Node.Loop;

namespace Quorate.Node;

/// <summary>Counts of one peer's link since the node started.</summary>
/// <param name="Peer">The peer.</param>
/// <param name="IsConnected">True while a connection stands.</param>
/// <param name="QueuedBytes">Bytes that wait to be sent.</param>
/// <param name="SentBytes">Bytes given to the network.</param>
/// <param name="SentFrames">Frames taken for sending.</param>
/// <param name="ReceivedBytes">Bytes received.</param>
/// <param name="ReceivedFrames">Frames received.</param>
/// <param name="DroppedFrames">Frames dropped for want of a connection or of room in the queue.</param>
/// <param name="Connects">Connections established.</param>
public sealed record PeerCounters(
    NodeId Peer, bool IsConnected, long QueuedBytes, long SentBytes, long SentFrames, long ReceivedBytes, long ReceivedFrames,
    long DroppedFrames, long Connects)
{
    /// <summary>Time to the peer and back, looked at once each time that the node is asked for its counters.</summary>
    public LatencySummary? RoundTrips { get; init; }
}

/// <summary>Counts of one loop since the node started.</summary>
/// <param name="Replicas">The replicas that it serves now.</param>
/// <param name="Turns">Its turns.</param>
/// <param name="CpuTime">Their CPU time, estimated from a sample.</param>
public sealed record LoopCounters(int Replicas, long Turns, TimeSpan CpuTime);

/// <summary>What a node can be measured by; a copy, as of now.</summary>
/// <param name="Syncs">Each write and sync of the log.</param>
/// <param name="SyncQueueBatches">Batches that wait for the sync thread.</param>
/// <param name="SyncQueueBytes">Their bytes.</param>
/// <param name="InboxRequests">Requests that wait for the loop.</param>
/// <param name="InboxBytes">Their bytes.</param>
/// <param name="JobsWaiting">Jobs that wait for a thread.</param>
/// <param name="JobsRunning">Jobs that run.</param>
/// <param name="LoopTurns">Turns of the loop.</param>
/// <param name="SkippedTicks">Ticks that were not made up for after a pause.</param>
/// <param name="FreeBytes">Free space of the disk when last looked; -1 if it could not be told.</param>
/// <param name="DiskNearlyFull">True while commands are refused for want of space.</param>
/// <param name="MergeRate">Bytes a second that merges may write now; the greatest number there is: no limit.</param>
/// <param name="MergesWaited">How long merges have waited for that, in all.</param>
/// <param name="Peers">Links, ordered by peer.</param>
public sealed record NodeCounters(
    LatencySummary Syncs, int SyncQueueBatches, long SyncQueueBytes, int InboxRequests, long InboxBytes, int JobsWaiting,
    int JobsRunning, long LoopTurns, long SkippedTicks, long FreeBytes, bool DiskNearlyFull, long MergeRate, TimeSpan MergesWaited,
    IReadOnlyList<PeerCounters> Peers)
{
    /// <summary>The CPU time of all loops' turns, estimated from a sample.</summary>
    public TimeSpan LoopCpuTime { get; init; }

    /// <summary>The counts of each loop. The system loop comes first.</summary>
    public IReadOnlyList<LoopCounters> Loops { get; init; } = [];

    /// <summary>The CPU time of the log's writes and fsyncs, estimated from a sample.</summary>
    public TimeSpan SyncCpuTime { get; init; }

    /// <summary>How often the data loops have paused for the controllers.</summary>
    public long ControlTurns { get; init; }

    /// <summary>The time that the work of those pauses has taken.</summary>
    public TimeSpan ControlTime { get; init; }

    /// <summary>The free inodes of the disk; negative if they are unlimited or unknown.</summary>
    public long FreeInodes { get; init; } = -1;
}
