using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Threading.Tasks.Sources;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Loop;

// A request that an event loop has taken and NodeCore has not completed yet. The loop keeps such requests in a list, so
// that a failed node can report an unknown outcome to their callers without using the failed NodeCore.
internal interface IPendingRequest
{
    IPendingRequest? Next { get; set; }

    IPendingRequest? Previous { get; set; }

    void Abandon(RequestOutcome outcome);
}

// An intrusive doubly linked list. A request is in at most one list. Its Next and Previous are null while it is in no
// list. Only the event loop that owns the list accesses it.
internal sealed class PendingList
{
    private IPendingRequest? _first;

    public void Add(IPendingRequest request)
    {
        Invariant.Holds(request.Previous is null && _first != request, $"a loop has taken a request twice");
        request.Next = _first;
        if (_first is not null) { _first.Previous = request; }
        _first = request;
    }

    public void Remove(IPendingRequest request)
    {
        if (request.Previous is null && _first != request) { return; } // The request is not in the list.
        if (request.Previous is { } previous) { previous.Next = request.Next; }
        else { _first = request.Next; }
        if (request.Next is { } next) { next.Previous = request.Previous; }
        request.Next = null;
        request.Previous = null;
    }

    public void AbandonAll(RequestOutcome outcome)
    {
        while (_first is { } request) { request.Abandon(outcome); }
    }
}

/*
 * A proposal in flight. Each request is its own IValueTaskSource, so a request is a single object and needs no Task.
 * Either the loop or the caller's cancellation completes the request, whichever comes first. Continuations never run
 * inside the event loop. They run on the thread pool or, if they only write a reply, on a thread that has just run an
 * iteration of the loop inline (see InlineReplies).
 *
 * The object is reused once its caller has taken the result, but only if nothing else can refer to the object: the loop
 * has completed the request, no queue of NodeCore holds it (IsStillReferenced is false), and its cancellation callback
 * was unregistered before the callback started to run. In any other case the object is left to the garbage collector. A
 * late result can therefore never reach the wrong caller.
 */
internal sealed class PendingProposal : ProposeRequest, IPendingRequest, IValueTaskSource<ProposeResult>, IThreadPoolWorkItem
{
    private readonly LoopContext _context;
    private ManualResetValueTaskSourceCore<ProposeResult> _source;
    private CancellationTokenRegistration _cancellation;
    private ProposalBuffers? _buffers;
    private ProposeResult _result;
    private long _submittedAt;

    // Only the thread that changes this field from 0 to 1 sets the result. The field is 0 while the object is pooled.
    private int _isCompleted;
    private bool _isCancellable;
    private bool _repliesInline;
    private bool _isReusable; // True if the request has completed, and only its caller still refers to it.

    [SetsRequiredMembers]
    public PendingProposal(LoopContext context) => _context = context;

    public IPendingRequest? Next { get; set; }

    public IPendingRequest? Previous { get; set; }

    public ValueTask<ProposeResult> Task => new(this, _source.Version);

    // The timestamp of the loop iteration that took the request from the inbox, or 0 while the request is queued.
    public long DequeuedAt { get; set; }

    public void Begin(ShardId shard, ReadOnlyMemory<byte> command, ProposalBuffers? buffers, CancellationToken token)
    {
        Invariant.Holds(_isCompleted == 0, $"a proposal for {Shard} was completed after its object was released");
        (Shard, Command, _buffers, _isCancellable, _repliesInline) = (shard, command, buffers, token.CanBeCanceled, DoorThread.Caller is not null);
        Order = buffers?.Order;
        (_submittedAt, DequeuedAt) = (Stopwatch.GetTimestamp(), 0);
        if (_isCancellable) { _cancellation = token.UnsafeRegister(static self => ((PendingProposal)self!).Cancel(), this); }
    }

    public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply)
    {
        _context.Pending.Remove(this);
        // A failed node acknowledges nothing, not even a command that completed at the moment of the failure.
        if (_context.HasFailed && outcome == RequestOutcome.Done) { outcome = RequestOutcome.Unknown; }
        if (Interlocked.Exchange(ref _isCompleted, 1) != 0) { return; }
        bool isUnregistered = !_isCancellable || _cancellation.Unregister();
        bool isReleased = !IsStillReferenced && !_context.HasFailed;
        if (!isReleased) { _buffers?.DetachCommand(); }
        _isReusable = isReleased && isUnregistered;
        DispatchResult(new ProposeResult(outcome, outcome == RequestOutcome.Done ? CopyReply(reply) : default)
        {
            Times = _context.Times.TimesOf(Shard, Entry, outcome, _submittedAt, DequeuedAt),
        });
    }

    // After a cancellation, the buffers belong to the caller again.
    public override bool AdmitsReply(int bytes) =>
        Volatile.Read(ref _isCompleted) == 0 && _buffers?.AdmitsReply?.Invoke(bytes) != false;

    public override bool TryHandOff(in CommandIdentity identity, bool wasSent)
    {
        if (_context.ProposalForwarder is not { } forwarder || Volatile.Read(ref _isCompleted) != 0) { return false; }
        var order = (ProposalOrder?)Order;
        if (order is { IsBroken: true }) { return false; }
        _context.Pending.Remove(this);
        var command = new OrphanedProposal(Shard, identity, wasSent, Command);
        Task<bool> forwarded = ForwardAsync(forwarder, command, order?.LastForwarded);
        order?.LastForwarded = forwarded;
        return true;
    }

    public void Abandon(RequestOutcome outcome) => Complete(outcome, default);

    // Completes a request that NodeCore has never seen.
    public void Refuse(RequestOutcome outcome)
    {
        Order?.MarkBroken();
        _cancellation.Unregister();
        if (Interlocked.Exchange(ref _isCompleted, 1) == 0) { DispatchResult(new ProposeResult(outcome, default)); }
    }

    // Forwards the command to another member, and returns true if the command was applied. Ordered commands are
    // forwarded one at a time, each after its predecessor was applied. This object is not reused, because the removed
    // replica may still refer to it.
    private async Task<bool> ForwardAsync(
        Func<OrphanedProposal, CancellationToken, ValueTask<ProposeResult>> forwarder, OrphanedProposal command,
        Task<bool>? predecessor)
    {
        await System.Threading.Tasks.Task.Yield(); // The forwarding must not run on the event loop.
        ProposeResult result = predecessor is null || await predecessor.ConfigureAwait(false)
            ? await forwarder(command, _cancellation.Token).ConfigureAwait(false)
            : new(command.WasSent ? RequestOutcome.Unknown : RequestOutcome.NoShard, default);
        bool isApplied = result.Outcome == RequestOutcome.Done;
        if (Interlocked.Exchange(ref _isCompleted, 1) != 0) { return isApplied; }
        _cancellation.Unregister();
        _buffers?.DetachCommand();
        DispatchResult(
            result with { Reply = result.Outcome == RequestOutcome.Done ? CopyReply(result.Reply.Span) : default });
        return isApplied;
    }

    private void Cancel()
    {
        if (Interlocked.Exchange(ref _isCompleted, 1) != 0) { return; }
        _buffers?.DetachCommand();
        DispatchResult(new(RequestOutcome.Unknown, default));
    }

    private ReadOnlyMemory<byte> CopyReply(ReadOnlySpan<byte> reply)
    {
        if (_buffers is null) { return ByteArrays.Copy(reply); }
        _buffers.Reply.Clear(maxRetainedBytes: 64 * 1024);
        _buffers.Reply.Raw(reply);
        return _buffers.Reply.WrittenMemory;
    }

    // The request implements IThreadPoolWorkItem, so that queuing it on the thread pool allocates nothing.
    private void DispatchResult(in ProposeResult result)
    {
        _result = result;
        if (_repliesInline && (InlineReplies.TryKeep(this, mayRead: false) || InlineReplies.TryGroup(this))) { return; }
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true);
    }

    void IThreadPoolWorkItem.Execute() => _source.SetResult(_result);

    ProposeResult IValueTaskSource<ProposeResult>.GetResult(short token)
    {
        ProposeResult result = _source.GetResult(token); // Throws if the result was already taken.
        if (!_isReusable) { return result; }
        (Command, _buffers, _cancellation, _result, _isReusable, _isCompleted) =
            (default, null, default, default, false, 0);
        Order = null;
        _source.Reset();
        _context.Proposals.Return(this);
        return result;
    }

    ValueTaskSourceStatus IValueTaskSource<ProposeResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<ProposeResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);
}

// Like PendingProposal, for reads. No queue of NodeCore refers to a completed read. If the caller has cancelled the
// read, this class disposes of the view.
internal sealed class PendingRead : ReadRequest, IPendingRequest, IValueTaskSource<ReadResult>, IThreadPoolWorkItem
{
    private readonly LoopContext _context;
    private ManualResetValueTaskSourceCore<ReadResult> _source;
    private CancellationTokenRegistration _cancellation;
    private ReadResult _result;
    private IInlineCaller? _caller; // Null unless the caller only writes a reply.
    private long _submittedAt;
    private int _isCompleted;
    private bool _isCancellable;
    private bool _isReusable;

    [SetsRequiredMembers]
    public PendingRead(LoopContext context) => _context = context;

    public IPendingRequest? Next { get; set; }

    public IPendingRequest? Previous { get; set; }

    public ValueTask<ReadResult> Task => new(this, _source.Version);

    public long DequeuedAt { get; set; }

    public void Begin(ShardId shard, in ReadLevel level, CancellationToken token)
    {
        Invariant.Holds(_isCompleted == 0, $"a read of {Shard} was completed after its object was released");
        (Shard, Level, _isCancellable, _caller) = (shard, level, token.CanBeCanceled, DoorThread.Caller);
        (_submittedAt, DequeuedAt) = (Stopwatch.GetTimestamp(), 0);
        if (_isCancellable) { _cancellation = token.UnsafeRegister(static self => ((PendingRead)self!).Cancel(), this); }
    }

    public override void Complete(RequestOutcome outcome, IReadView? view)
    {
        _context.Pending.Remove(this);
        if (_context.HasFailed && outcome == RequestOutcome.Done) { outcome = RequestOutcome.Unknown; }
        bool isLate = Interlocked.Exchange(ref _isCompleted, 1) != 0;
        if (isLate || outcome != RequestOutcome.Done)
        {
            view?.Dispose();
            view = null;
        }

        if (isLate) { return; }
        _isReusable = (!_isCancellable || _cancellation.Unregister()) && !_context.HasFailed;
        DispatchResult(new ReadResult(outcome, view, Clock)
        {
            Times = _context.Times.TimesOf(Shard, LogIndex.Zero, outcome, _submittedAt, DequeuedAt),
            Served = Served,
        });
    }

    public void Abandon(RequestOutcome outcome) => Complete(outcome, null);

    // Completes a request that NodeCore has never seen.
    public void Refuse(RequestOutcome outcome)
    {
        _cancellation.Unregister();
        if (Interlocked.Exchange(ref _isCompleted, 1) == 0) { DispatchResult(new ReadResult(outcome, null)); }
    }

    private void Cancel()
    {
        if (Interlocked.Exchange(ref _isCompleted, 1) == 0) { DispatchResult(new(RequestOutcome.Unknown, null)); }
    }

    private void DispatchResult(in ReadResult result)
    {
        _result = result;
        bool readsDisk = result.View is { BenefitsFromPrefetch: true };
        if (_caller is not null && InlineReplies.TryKeep(this, mayRead: true, readsDisk)) { return; }
        if (_caller is not null && readsDisk) { _context.ReadGroups.Add(this); }
        else { ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true); }
    }

    // Starts the disk reads for the keys that the caller will look up.
    public void PrefetchFor() => _caller!.PrefetchFor(_result.View!);

    void IThreadPoolWorkItem.Execute() => _source.SetResult(_result);

    ReadResult IValueTaskSource<ReadResult>.GetResult(short token)
    {
        ReadResult result = _source.GetResult(token);
        if (!_isReusable) { return result; }
        (_cancellation, _result, _caller, _isReusable, _isCompleted) = (default, default, null, false, 0);
        _source.Reset();
        _context.Reads.Return(this);
        return result;
    }

    ValueTaskSourceStatus IValueTaskSource<ReadResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<ReadResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);
}

// A pool of reusable objects, such as completed requests that are no longer referenced. Thread-safe.
internal sealed class BoundedPool<T>
    where T : class
{
    // About the number of requests that a busy node has in flight. Each request object takes a few hundred bytes.
    private const int MaxSpare = 1024;

    private readonly Lock _gate = new();
    private readonly Stack<T> _spare = [];

    public T? Take()
    {
        lock (_gate) { return _spare.TryPop(out T? request) ? request : null; }
    }

    public void Return(T request)
    {
        lock (_gate)
        {
            if (_spare.Count < MaxSpare) { _spare.Push(request); }
        }
    }
}

// A pending leadership transfer. NodeCore completes the transfer, at the latest when NodeCore is disposed of. If a loop
// has failed, the transfer need not be completed, because the process exits.
internal sealed class PendingLeaderTransfer : LeadershipTransferRequest
{
    private readonly TaskCompletionSource<bool> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<bool> Task => _done.Task;

    public override void Complete(bool isDone) => _done.TrySetResult(isDone);
}

// The per-loop state that pending requests need.
internal sealed class LoopContext
{
    private volatile bool _hasFailed;
    private Func<OrphanedProposal, CancellationToken, ValueTask<ProposeResult>>? _forwarder;

    // The requests that NodeCore has not completed yet. Only the event loop accesses the list.
    public PendingList Pending { get; } = new();

    public TurnTimes Times { get; } = new();

    public BoundedPool<PendingProposal> Proposals { get; } = new();

    public BoundedPool<PendingRead> Reads { get; } = new();

    public ReadGroups ReadGroups { get; init; } = new(static group => ThreadPool.UnsafeQueueUserWorkItem(group, preferLocal: false));

    // Forwards a command to another member when the shard's replica is removed from this node. Thread-safe.
    public Func<OrphanedProposal, CancellationToken, ValueTask<ProposeResult>>? ProposalForwarder
    {
        get => Volatile.Read(ref _forwarder);
        set => Volatile.Write(ref _forwarder, value);
    }

    // True once the node has failed. The value never becomes false again. Thread-safe.
    public bool HasFailed
    {
        get => _hasFailed;
        set => _hasFailed = value;
    }
}
