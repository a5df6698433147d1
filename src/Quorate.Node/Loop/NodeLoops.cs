using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Numerics;
using Quorate.Core;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Node.Loop;

/// <summary>
/// The event loops of a node, and the components that they share. This class routes each peer frame, durable log batch
/// and finished job to the responsible loop. Loop 0, the system loop, hosts the cluster's metadata and the keyspace
/// <c>default</c>, and the data loops host the other shards. Thread-safe.
/// </summary>
internal sealed class NodeLoops : IPeerReceiver
{
    private readonly INodeLog _log;
    private readonly Action<Exception> _failed;
    private readonly MemberClock _time;
    private readonly long _skippedAtStart;
    private readonly TaskCompletionSource _directoryMismatch = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _declaredLost = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public NodeLoops(NodeRuntimeOptions options, INodeLog log, NodeEnvironment environment, Action<Exception> failed)
    {
        (_log, _failed, WallClock) = (log, failed, environment.Clock);
        (_time, _skippedAtStart) = (environment.Time, environment.Time.SkippedMilliseconds);
        SemaphoreSlim largeCommands = LargeCommandLock.NewGateForLoops();
        All =
            [.. Enumerable.Range(0, options.Node.Loops).Select(i => new NodeLoop(this, i, options, new(largeCommands)))];
    }

    public ImmutableArray<NodeLoop> All { get; }

    public NodeLoop System => All[0];

    public TimeProvider WallClock { get; }

    public long SkippedMilliseconds => _time.SkippedMilliseconds - _skippedAtStart;

    public bool IsSkipping => _time.IsSkipping;

    // Prepare sets Core, Network, Sync and Jobs before any thread starts.
    public NodeCore Core { get; private set; } = null!;

    public PeerNetwork Network { get; private set; } = null!;

    public SyncThread Sync { get; private set; } = null!;

    public JobThreads Jobs { get; private set; } = null!;

    public PublishListeners Listeners { get; } = new();

    public ConcurrentDictionary<ShardId, ShardStatus> Statuses { get; } = new();

    // Completes if a peer ignores this node, because the peer previously saw this node with a different data directory.
    public Task DirectoryMismatch => _directoryMismatch.Task;

    // Completes if a forced recovery from quorum loss has declared this member lost.
    public Task DeclaredLost => _declaredLost.Task;

    public bool HasFailed => System.Context.HasFailed;

    /// <summary>The highest <see cref="ShardStatus.WritePressure"/> of all shards.</summary>
    public int MaxPressure => All.Max(static loop => loop.MaxPressure);

    bool IPeerReceiver.IsStalled => All.Any(static loop => loop.IsStalled);

    /// <summary>
    /// Connects the loops to the shared components. Must be called before the first connection to a peer. Frames that
    /// arrive before <see cref="Start"/> wait in the inboxes.
    /// </summary>
    public void Prepare(NodeCore core, PeerNetwork network, SyncThread sync, JobThreads jobs)
    {
        (Core, Network, Sync, Jobs) = (core, network, sync, jobs);
        foreach (NodeLoop loop in All) { loop.Prepare(core.Loops[loop.Index]); }
    }

    public void Start()
    {
        foreach (NodeLoop loop in All) { loop.Start(); }
    }

    /// <summary>
    /// Returns a shard's loop, or null if the node has several loops and has not assigned the shard to any of them.
    /// </summary>
    public NodeLoop? Of(ShardId shard) => Core.LoopOf(shard) is { } loop ? All[loop.Index] : null;

    /// <summary>
    /// Waits until all loop threads have ended. Returns false if a thread is still running after the timeout.
    /// </summary>
    public bool Join(TimeSpan timeout)
    {
        long deadline = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        return All.All(loop => loop.Join((int)Math.Max(1, deadline - Environment.TickCount64)));
    }

    /// <summary>Stops all loops from acknowledging, sending or accepting anything.</summary>
    public void Halt()
    {
        foreach (NodeLoop loop in All) { loop.Context.HasFailed = true; }
        foreach (NodeLoop loop in All) { loop.Inbox.Close(); }
    }

    /// <summary>Reports a failure on one loop, which is fatal for the whole node.</summary>
    public void Failed(Exception bug) => _failed(bug);

    public void Report(NodeEvent change)
    {
        _log.Write(
            change.IsAlarming ? LogSeverity.Error : LogSeverity.Info, change.Name,
            new LogField("shard", (long)change.Shard.Value), new LogField("detail", change.Detail));
        if (change.Name == NodeEvent.DirectoryMismatch) { _directoryMismatch.TrySetResult(); }
        if (change.Name == NodeEvent.DeclaredLost) { _declaredLost.TrySetResult(); }
    }

    public void JobDone(NodeJob job, Exception? failure) =>
        All[job.Loop].Inbox.Post(new(InboxKind.JobDone, job, failure));

    /// <summary>
    /// Posts durable log batches to their loops. The system loop comes last, because the caller may run that loop
    /// inline.
    /// </summary>
    public void Persisted(List<LogBatch> batches)
    {
        uint loopMask = 0;
        foreach (LogBatch batch in batches) { loopMask |= 1u << batch.Loop; }

        // A member without peers applies a batch as soon as the batch is durable. With peers, the loop often only sends
        // an acknowledgement, so the sync thread has time to run the loop inline if no other batch is queued.
        bool isSyncIdle = loopMask == 1 && !Network.Links.IsEmpty && Sync.Waiting.Batches == 0;
        while (loopMask != 0)
        {
            NodeLoop loop = PopHighest(ref loopMask);

            // The sync thread never runs a data loop, because a slow command would delay every other loop's fsync.
            bool isDeferred = DoorThread.TryDeferWake(loop);
            bool runsInline =
                loop.Inbox.PostPersisted(batches, loop.Index, mayInline: loop == System, isDeferred, isSyncIdle);
            if (runsInline) { loop.RunInlineOrDefer(); }
        }
    }

    // The thread that reads a peer connection never runs a data loop inline. A frame may concern several loops. Each of
    // those loops later releases its share of the frame's bytes from the link's limit on buffered input.
    void IPeerReceiver.Received(PeerLink link, PeerConnection connection, ReadOnlyMemory<byte> frame)
    {
        long livenessPeriod = connection.LastLivenessPeriod;
        uint loops = Core.LoopsFor(link.Peer, frame, ref livenessPeriod);
        connection.LastLivenessPeriod = livenessPeriod;
        Invariant.Holds(loops != 0, $"no loop would release the {frame.Length} bytes of a frame from {link.Peer}");
        for (int left = frame.Length; loops != 0;)
        {
            int share = left / BitOperations.PopCount(loops);
            left -= share;
            NodeLoop loop = PopHighest(ref loops);
            var item = new InboxItem(InboxKind.Frame, link, connection, frame, share);
            if (loop.Inbox.PostFrame(item, mayInline: loop == System && !connection.Reader.HasBufferedBytes))
            {
                loop.RunInline();
            }
        }
    }

    void IPeerReceiver.Disconnected(NodeId peer)
    {
        foreach (NodeLoop loop in All) { loop.Post(() => Core.Loops[loop.Index].Disconnected(peer)); }
    }

    private NodeLoop PopHighest(ref uint loopMask)
    {
        int index = BitOperations.Log2(loopMask);
        loopMask &= ~(1u << index);
        return All[index];
    }
}
