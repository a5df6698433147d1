using System.Diagnostics;
using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Node.Loop;

/// <summary>
/// The event loop that runs one <see cref="ShardLoop"/>. Each iteration (a turn) takes all items from the inbox, runs
/// the Raft ticks that are due, passes the items to the ShardLoop and flushes the ShardLoop's output. Normally the
/// loop's own thread runs the turn. While that thread sleeps, a thread that posts work may run the turn inline instead.
/// Loop 0 is the system loop, which hosts the cluster's metadata and the keyspace <c>default</c>. The other loops are
/// called data loops.
/// </summary>
internal sealed class NodeLoop : INodeHost
{
    // A loop that runs no turn for this long counts as stalled. By default, even an idle loop runs about ten turns a
    // second.
    public const int StallSeconds = 5;

    private const int MaxServerThreadTurns = 8;
    // CPU time is measured once in this many turns. The number is prime, so that the sampling does not synchronize with
    // short, repeating patterns of turns.
    private const int TurnsPerSample = 13;

    // The number of ticks that are not postponed after a background job finishes, because a later tick often starts a
    // follow-up job.
    private const int TicksAfterJob = 10;

    private readonly NodeLoops _loops;
    private readonly LargeCommandLock _largeLock;
    private readonly TickClock _clock;
    private readonly StatusPublisher _statuses;
    private readonly HashSet<ILoopCall> _callsAwaitingPause = [];
    private readonly Thread _thread;
    private readonly int _slowdown;
    private ShardLoop _loop = null!; // Set before the thread starts.
    private long _stopDeadline = long.MaxValue;
    private volatile bool _isReadyToStop;
    private long _turns;
    private long _stallsAt = long.MaxValue; // The Environment.TickCount64 from which the loop counts as stalled.
    private long _cpuTicks;
    private TimeSpan _pendingSleep;
    // Counts down from TicksAfterJob. While the count is positive, even an idle loop runs each tick on time.
    private int _onTimeTicksLeft;

    public NodeLoop(NodeLoops loops, int index, NodeRuntimeOptions options, LargeCommandLock largeLock)
    {
        (_loops, Index, _largeLock, _slowdown) = (loops, index, largeLock, options.LoopSlowdown);
        Inbox = new(options.MaxInboxRequests, options.MaxInboxBytes)
        {
            KeyspaceOf = shard => loops.Core.Keyspaces.Find(shard)?.Shard ?? shard,
            OnPaused = () => loops.System.Post(static () => { }),
            AllowsInlineTurns = _slowdown == 0,
        };
        _clock = new(options.Node.TickMilliseconds);
        _statuses = new(loops.Statuses, Context.Times);
        _thread = new(Run) { IsBackground = true, Name = index == 0 ? "quorate-loop" : $"quorate-loop-{index}" };
    }

    public int Index { get; }

    public Inbox Inbox { get; }

    public LoopContext Context { get; } = new();

    public long Turns => Volatile.Read(ref _turns);

    /// <summary>
    /// The loop's CPU time, estimated from a sample of its turns, including turns that other threads ran inline.
    /// </summary>
    public TimeSpan CpuTime => new(Volatile.Read(ref _cpuTicks));

    public long SkippedTicks => _clock.Skipped;

    public int MaxPressure => _statuses.MaxPressure;

    public bool IsStalled => Environment.TickCount64 >= Volatile.Read(ref _stallsAt);

    long INodeHost.Microseconds => Stopwatch.GetElapsedTime(0).Ticks / TimeSpan.TicksPerMicrosecond;

    long INodeHost.Milliseconds => Libc.MillisecondsSinceBoot();

    long INodeHost.SkippedMilliseconds => _loops.SkippedMilliseconds;

    bool INodeHost.IsSkipping => _loops.IsSkipping;

    private bool MayPostponeTicks => _onTimeTicksLeft == 0 && _loop.IsDormant;

    public void Prepare(ShardLoop loop)
    {
        _loop = loop;
        _statuses.Publish(loop);
        Inbox.MarkRunning();
    }

    public void Start() => _thread.Start();

    public bool Join(int milliseconds) => _thread.Join(milliseconds);

    /// <summary>
    /// Begins a graceful stop. The loops end once all of them are ready to stop, or when
    /// <see cref="Environment.TickCount64"/> reaches <paramref name="deadline"/>. Only the system loop calls this
    /// method.
    /// </summary>
    public void BeginStop(long deadline)
    {
        _loops.Core.BeginStop();
        _stopDeadline = deadline;
    }

    public void Post(Action action) => Inbox.Post(new(InboxKind.Action, action));

    /// <summary>
    /// Calls a function in a turn of this loop, with all data loops paused if <paramref name="pausesOtherLoops"/> is
    /// true.
    /// </summary>
    /// <exception cref="OperationCanceledException">The loop ended before it completed the call.</exception>
    public Task<T> CallAsync<T>(Func<T> function, bool pausesOtherLoops = false)
    {
        var call = new LoopCall<T>(function, pausesOtherLoops);
        if (!Inbox.Post(new(InboxKind.Call, call))) { call.Cancel(); }
        return call.Task;
    }

    /// <summary>
    /// Runs the turn that the inbox has granted to this thread. A protocol server thread postpones the turn until it
    /// has submitted its other requests (<see cref="DoorThread.RunClaimedWork"/>).
    /// </summary>
    public void RunInlineOrDefer()
    {
        if (!DoorThread.TryClaim(this)) { RunInline(); }
    }

    /// <summary>
    /// Runs a few turns in place of the loop's sleeping thread, which saves two thread wake-ups when there is only one
    /// client. Long-running work is left to the loop's own thread, because the calling thread has other clients to
    /// serve.
    /// </summary>
    public void RunInline()
    {
        bool hasMore = true;
        InlineReplies.BeginInline();
        DoorThread.IsRunningLoop = true;
        try
        {
            int maxTurns = DoorThread.AllowsInlineWork ? MaxServerThreadTurns : 3;
            for (int turn = 0; turn < maxTurns && (hasMore || Inbox.ShouldContinueInline) && !Context.HasFailed; turn++)
            {
                hasMore = RunTurn(Inbox.TakeInline());
                if (!_loop.IsBusy) { continue; }
                DoorThread.WakeDeferred();
                break;
            }
        }
        catch (Exception e)
        {
            _loops.Failed(e);
        }
        finally
        {
            bool sleepsTooLong = _clock.IsPostponed && !MayPostponeTicks;
            DoorThread.IsRunningLoop = false;
            Inbox.EndInline(hasMore || sleepsTooLong || _stopDeadline != long.MaxValue || Context.HasFailed);
            InlineReplies.EndInline();
        }
    }

    /// <summary>Gives up a turn that was granted to this thread, so that the loop's own thread runs the turn.</summary>
    public void CancelInline() => Inbox.EndInline(hasMore: true);

    void INodeHost.Send(NodeId to, ReadOnlyMemory<byte> frame, bool isUrgent)
    {
        if (!Context.HasFailed) { _loops.Network.Send(to, frame.Span, isUrgent); }
    }

    void INodeHost.Persist(LogBatch batch) => _loops.Sync.Post(batch);

    void INodeHost.Run(NodeJob job) => _loops.Jobs.Post(job);

    IFiber INodeHost.NewFiber(Action work) => new ThreadFiber(() =>
    {
        DoorThread.IsRunningLoop = true;
        work();
    });

    bool INodeHost.ClaimLargeMemory() => _largeLock.AcquireAsync().IsCompleted;

    void INodeHost.ReturnLargeMemory() => _largeLock.Release();

    void INodeHost.Report(NodeEvent change)
    {
        _statuses.IsUrgent = true;
        _loops.Report(change);
    }

    void INodeHost.Published(ShardId shard)
    {
        Context.Times.Published();
        _loops.Listeners.Notify(shard);
    }

    void INodeHost.Progressed(ShardId shard, LogIndex last, LogIndex durable, LogIndex commit) =>
        Context.Times.Progressed(shard, last, durable, commit);

    void INodeHost.Applied(ShardId shard, LogIndex index) => Context.Times.Applied(shard, index);

    bool INodeHost.TryPause() => Inbox.TryPause();

    void INodeHost.Resume()
    {
        // The system loop may have added or removed a replica during the pause, so the shard statuses are published
        // immediately.
        _statuses.Publish(_loop);
        Inbox.Resume();
    }

    private void Run()
    {
        DoorThread.IsRunningLoop = true;
        try
        {
            bool hasMore = true; // Opening the replicas may have left work to do.
            while (!Context.HasFailed && !Inbox.IsClosed && !HasStopped())
            {
                int postponable = MayPostponeTicks ? _loop.TicksBeforeHeartbeat : 0;
                ReadOnlySpan<InboxItem> items = Inbox.Take(hasMore ? 0 : _clock.MillisecondsLeft(postponable));
                hasMore = _slowdown == 0 ? RunTurn(items) : RunSlowTurn(items);
            }
        }
        catch (Exception e)
        {
            _loops.Failed(e); // After a bug or data corruption, the in-memory state cannot be trusted.
        }

        FailWaiters();
    }

    private bool HasStopped() => _stopDeadline != long.MaxValue
        && (_loops.All.All(static loop => loop._isReadyToStop) || Environment.TickCount64 >= _stopDeadline);

    // Runs one turn, and returns true if more work remains. The inbox ensures that only one thread at a time runs a
    // turn.
    private bool RunTurn(ReadOnlySpan<InboxItem> items)
    {
        HeapReserve.CollectIfNeeded();
        Context.Times.BeginTurn();
        Volatile.Write(ref _stallsAt, Environment.TickCount64 + (StallSeconds * 1000));
        TimeSpan? cpuStart = _turns % TurnsPerSample == 0 ? Libc.ThreadCpuTime() : null;
        _loop.BeginTurn();

        // The ticks run before the items, so that a request that was queued during a pause sees the current time.
        int ticks = _clock.TakeDue();
        _onTimeTicksLeft = Math.Max(0, _onTimeTicksLeft - ticks);
        for (int i = 0; i < ticks; i++)
        {
            _loop.Tick(_loops.WallClock.GetUtcNow().ToUnixTimeMilliseconds(), Libc.MillisecondsSinceBoot());
        }

        foreach (ref readonly InboxItem item in items) { Handle(item); }
        bool hasMore;
        InlineReplies.BeginTurn();
        try { hasMore = _loop.Flush(); }
        finally { InlineReplies.EndTurn(); }
        _turns++;
        _statuses.EndTurn(_loop, ticks);
        _isReadyToStop = _loop.IsReadyToStop;
        if (cpuStart is { } since) { _cpuTicks += (Libc.ThreadCpuTime() - since).Ticks * TurnsPerSample; }
        return hasMore;
    }

    // Runs a turn and then sleeps, to simulate a slower loop. See NodeRuntimeOptions.LoopSlowdown.
    private bool RunSlowTurn(ReadOnlySpan<InboxItem> items)
    {
        TimeSpan cpuStart = Libc.ThreadCpuTime();
        bool hasMore = RunTurn(items);
        _pendingSleep += (Libc.ThreadCpuTime() - cpuStart) * _slowdown;
        if (_pendingSleep < TimeSpan.FromMilliseconds(1)) { return hasMore; }
        long sleepStart = Stopwatch.GetTimestamp();
        Thread.Sleep(_pendingSleep);
        _pendingSleep -= Stopwatch.GetElapsedTime(sleepStart);
        return hasMore;
    }

    private void Handle(in InboxItem item)
    {
        switch (item.Kind)
        {
            case InboxKind.Proposal:
                var proposal = (PendingProposal)item.Subject!;
                Context.Pending.Add(proposal);
                proposal.DequeuedAt = Context.Times.TurnStart;
                _loop.Propose(proposal);
                break;
            case InboxKind.Read:
                var read = (PendingRead)item.Subject!;
                Context.Pending.Add(read);
                read.DequeuedAt = Context.Times.TurnStart;
                _loop.Read(read);
                break;
            case InboxKind.Frame: Receive((PeerLink)item.Subject!, (PeerConnection)item.Detail!, item); break;
            case InboxKind.Persisted: _loop.Persisted((LogBatch)item.Subject!); break;
            case InboxKind.JobDone:
                _onTimeTicksLeft = TicksAfterJob;
                _loop.JobDone((NodeJob)item.Subject!, (Exception?)item.Detail);
                break;
            case InboxKind.Action: ((Action)item.Subject!)(); break;
            case InboxKind.Call: Call((ILoopCall)item.Subject!); break;
            default: throw Invariant.Unreachable(item.Kind);
        }
    }

    private void Receive(PeerLink link, PeerConnection connection, in InboxItem item)
    {
        if (!connection.HasMalformedFrame && !_loop.Receive(link.Peer, item.Frame))
        {
            connection.HasMalformedFrame = true;
            link.Detach(connection, "sent a malformed frame");
        }

        link.Release(item.FrameByteShare);
    }

    private void Call(ILoopCall call)
    {
        if (!call.PausesOtherLoops)
        {
            call.Run();
            return;
        }

        _callsAwaitingPause.Add(call);
        _loops.Core.RunWithLoopsPaused(() =>
        {
            _callsAwaitingPause.Remove(call);
            call.Run();
        });
    }

    // Fails all waiting requests and calls after the loop has ended, so that no caller waits forever.
    private void FailWaiters()
    {
        Inbox.Close();
        foreach (ref readonly InboxItem item in Inbox.Take(0))
        {
            // NodeCore never saw these items, so they had no effect.
            switch (item.Subject)
            {
                case PendingProposal proposal: proposal.Refuse(RequestOutcome.Stopping); break;
                case PendingRead read: read.Refuse(RequestOutcome.Stopping); break;
                case ILoopCall call: call.Cancel(); break;
                default: break;
            }
        }

        foreach (ILoopCall call in _callsAwaitingPause) { call.Cancel(); }

        // The requests that NodeCore has received may have taken effect, or may still take effect. After a graceful
        // stop, closing the replicas completes those requests.
        if (Context.HasFailed) { Context.Pending.AbandonAll(RequestOutcome.Unknown); }
        if (Index > 0) { return; }
        foreach (NodeLoop other in _loops.All.Skip(1))
        {
            other.Inbox.Close();
            other.Inbox.Resume();
        }
    }
}
