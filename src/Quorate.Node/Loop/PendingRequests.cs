using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Threading.Tasks.Sources;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Loop;

// A request that the loop has taken and NodeCore not completed yet. Kept in a list of the loop, so that a node that fails
// can still tell its callers that the outcome is unknown, without asking a NodeCore that is broken.
internal interface IPendingRequest
{
    IPendingRequest? Next { get; set; }

    IPendingRequest? Previous { get; set; }

    void Abandon(RequestOutcome outcome);
}

// The list's links are in the requests themselves. Loop only.
internal sealed class PendingList
{
    private IPendingRequest? _first;

    public void Add(IPendingRequest request)
    {
        request.Next = _first;
        if (_first is not null) { _first.Previous = request; }
        _first = request;
    }

    public void Remove(IPendingRequest request)
    {
        if (request.Previous is null && _first != request) { return; } // Was never added: refused before the loop saw it.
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
 * Requests are their own value-task sources: one object per request and no Task. Two sides may end one: the loop, and a caller's cancellation. The
 * first one wins. Continuations run on the thread pool, never on the loop; those that only write an answer also on a thread that helps it (BriefAnswers).
 *
 * An object serves another request when its caller has taken the result, if by then nobody else can know it any more: the loop has ended it, NodeCore has
 * said that no queue refers to it (IsHeld), and its cancellation was unregistered before it began. In any other case it is left to the collector,
 * as it is if the caller never asks for the result. So no answer can reach the wrong caller, whoever is late.
 */
internal sealed class PendingProposal : ProposeRequest, IPendingRequest, IValueTaskSource<ProposeResult>, IThreadPoolWorkItem
{
    private readonly LoopGuard _guard;
    private ManualResetValueTaskSourceCore<ProposeResult> _source;
    private CancellationTokenRegistration _cancellation;
    private ProposalBuffers? _buffers;
    private ProposeResult _result;
    private long _asked;
    private int _isEnded;
    private bool _isCancellable;
    private bool _isBrief;
    private bool _isFree;

    [SetsRequiredMembers]
    public PendingProposal(LoopGuard guard) => _guard = guard;

    public IPendingRequest? Next { get; set; }

    public IPendingRequest? Previous { get; set; }

    public ValueTask<ProposeResult> Task => new(this, _source.Version);

    // When the loop has taken it: the turn's stamp.
    public long Taken { get; set; }

    public void Begin(ShardId shard, ReadOnlyMemory<byte> command, ProposalBuffers? buffers, CancellationToken token)
    {
        (Shard, Command, _buffers, _isCancellable, _isBrief) = (shard, command, buffers, token.CanBeCanceled, DoorThread.Caller is not null);
        Order = buffers?.Order;
        (_asked, Taken) = (Stopwatch.GetTimestamp(), 0);
        if (_isCancellable) { _cancellation = token.UnsafeRegister(static self => ((PendingProposal)self!).Cancel(), this); }
    }

    public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply)
    {
        _guard.Pending.Remove(this);
        // A node that has failed acknowledges nothing, not even what it finished in the same moment.
        if (_guard.HasFailed && outcome == RequestOutcome.Done) { outcome = RequestOutcome.Unknown; }
        if (Interlocked.Exchange(ref _isEnded, 1) != 0) { return; }
        bool isUnregistered = !_isCancellable || _cancellation.Unregister();
        bool isLetGo = !IsHeld && !_guard.HasFailed;
        if (!isLetGo) { _buffers?.LeaveCommand(); }
        _isFree = isLetGo && isUnregistered;
        End(new ProposeResult(outcome, outcome == RequestOutcome.Done ? Kept(reply) : default) { Times = _guard.Times.Of(Shard, Entry, outcome, _asked, Taken) });
    }

    // After a cancellation the buffers are their owner's again.
    public override bool AdmitsReply(int bytes) =>
        Volatile.Read(ref _isEnded) == 0 && _buffers?.AdmitsReply?.Invoke(bytes) != false;

    public override bool TryGoOn(in CommandIdentity identity, bool wasSent)
    {
        if (_guard.Elsewhere is not { } elsewhere || Volatile.Read(ref _isEnded) != 0) { return false; }
        var order = (ProposalOrder?)Order;
        if (order is { IsBroken: true }) { return false; }
        _guard.Pending.Remove(this);
        var command = new OrphanedProposal(Shard, identity, wasSent, Command);
        Task<bool> routed = GoOnAsync(elsewhere, command, order?.LastRouted);
        order?.LastRouted = routed;
        return true;
    }

    public void Abandon(RequestOutcome outcome) => Complete(outcome, default);

    // Refused before NodeCore saw it.
    public void Refuse(RequestOutcome outcome)
    {
        Order?.Break();
        _cancellation.Unregister();
        if (Interlocked.Exchange(ref _isEnded, 1) == 0) { End(new ProposeResult(outcome, default)); }
    }

    // The object serves no other request: what has left may still know it.
    // Ordered commands go one at a time, each after its predecessor was applied. Returns whether this one was.
    private async Task<bool> GoOnAsync(
        Func<OrphanedProposal, CancellationToken, ValueTask<ProposeResult>> elsewhere, OrphanedProposal command,
        Task<bool>? predecessor)
    {
        await System.Threading.Tasks.Task.Yield(); // The loop must not wait for doors.
        ProposeResult result = predecessor is null || await predecessor.ConfigureAwait(false)
            ? await elsewhere(command, _cancellation.Token).ConfigureAwait(false)
            : new(command.WasSent ? RequestOutcome.Unknown : RequestOutcome.NoShard, default);
        bool isApplied = result.Outcome == RequestOutcome.Done;
        if (Interlocked.Exchange(ref _isEnded, 1) != 0) { return isApplied; }
        _cancellation.Unregister();
        _buffers?.LeaveCommand();
        End(result with { Reply = result.Outcome == RequestOutcome.Done ? Kept(result.Reply.Span) : default });
        return isApplied;
    }

    private void Cancel()
    {
        if (Interlocked.Exchange(ref _isEnded, 1) != 0) { return; }
        _buffers?.LeaveCommand();
        End(new(RequestOutcome.Unknown, default));
    }

    private ReadOnlyMemory<byte> Kept(ReadOnlySpan<byte> reply)
    {
        if (_buffers is null) { return ByteArrays.Copy(reply); }
        _buffers.Reply.Clear(mostKept: 64 * 1024);
        _buffers.Reply.Raw(reply);
        return _buffers.Reply.WrittenMemory;
    }

    // The object is its own work item, which the pool would otherwise make one of.
    private void End(in ProposeResult result)
    {
        _result = result;
        if (_isBrief && (BriefAnswers.TryKeep(this, mayRead: false) || BriefAnswers.TryGroup(this))) { return; }
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true);
    }

    void IThreadPoolWorkItem.Execute() => _source.SetResult(_result);

    ProposeResult IValueTaskSource<ProposeResult>.GetResult(short token)
    {
        ProposeResult result = _source.GetResult(token); // Throws if it was asked for before.
        if (!_isFree) { return result; }
        (Command, _buffers, _cancellation, _result, _isFree, _isEnded) = (default, null, default, default, false, 0);
        Order = null;
        _source.Reset();
        _guard.Proposals.Give(this);
        return result;
    }

    ValueTaskSourceStatus IValueTaskSource<ProposeResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<ProposeResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);
}

// As PendingProposal, for reads, which no queue refers to when they are completed. A view that nobody waits for any more is disposed here.
internal sealed class PendingRead : ReadRequest, IPendingRequest, IValueTaskSource<ReadResult>, IThreadPoolWorkItem
{
    private readonly LoopGuard _guard;
    private ManualResetValueTaskSourceCore<ReadResult> _source;
    private CancellationTokenRegistration _cancellation;
    private ReadResult _result;
    private IInlineCaller? _caller; // Null unless he answers briefly.
    private long _asked;
    private int _isEnded;
    private bool _isCancellable;
    private bool _isFree;

    [SetsRequiredMembers]
    public PendingRead(LoopGuard guard) => _guard = guard;

    public IPendingRequest? Next { get; set; }

    public IPendingRequest? Previous { get; set; }

    public ValueTask<ReadResult> Task => new(this, _source.Version);

    public long Taken { get; set; }

    public void Begin(ShardId shard, in ReadLevel level, CancellationToken token)
    {
        (Shard, Level, _isCancellable, _caller) = (shard, level, token.CanBeCanceled, DoorThread.Caller);
        (_asked, Taken) = (Stopwatch.GetTimestamp(), 0);
        if (_isCancellable) { _cancellation = token.UnsafeRegister(static self => ((PendingRead)self!).Cancel(), this); }
    }

    public override void Complete(RequestOutcome outcome, IReadView? view)
    {
        _guard.Pending.Remove(this);
        if (_guard.HasFailed && outcome == RequestOutcome.Done) { outcome = RequestOutcome.Unknown; }
        bool isLate = Interlocked.Exchange(ref _isEnded, 1) != 0;
        if (isLate || outcome != RequestOutcome.Done)
        {
            view?.Dispose();
            view = null;
        }

        if (isLate) { return; }
        _isFree = (!_isCancellable || _cancellation.Unregister()) && !_guard.HasFailed;
        End(new ReadResult(outcome, view, Clock) { Times = _guard.Times.Of(Shard, LogIndex.Zero, outcome, _asked, Taken), Served = Served });
    }

    public void Abandon(RequestOutcome outcome) => Complete(outcome, null);

    // Refused before NodeCore saw it.
    public void Refuse(RequestOutcome outcome)
    {
        _cancellation.Unregister();
        if (Interlocked.Exchange(ref _isEnded, 1) == 0) { End(new ReadResult(outcome, null)); }
    }

    private void Cancel()
    {
        if (Interlocked.Exchange(ref _isEnded, 1) == 0) { End(new(RequestOutcome.Unknown, null)); }
    }

    private void End(in ReadResult result)
    {
        _result = result;
        bool readsDisk = result.View is { ReadsDisk: true };
        if (_caller is not null && BriefAnswers.TryKeep(this, mayRead: true, readsDisk)) { return; }
        if (_caller is not null && readsDisk) { _guard.ReadGroups.Add(this); }
        else { ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true); }
    }

    // Lets the disk begin with what the caller will look up.
    public void PrefetchFor() => _caller!.PrefetchFor(_result.View!);

    void IThreadPoolWorkItem.Execute() => _source.SetResult(_result);

    ReadResult IValueTaskSource<ReadResult>.GetResult(short token)
    {
        ReadResult result = _source.GetResult(token);
        if (!_isFree) { return result; }
        (_cancellation, _result, _caller, _isFree, _isEnded) = (default, default, null, false, 0);
        _source.Reset();
        _guard.Reads.Give(this);
        return result;
    }

    ValueTaskSourceStatus IValueTaskSource<ReadResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<ReadResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);
}

// Requests that have ended and that nobody knows any more, for the next callers. Any thread.
internal sealed class SpareRequests<T>
    where T : class
{
    private const int Most = 1024; // As many as wait at once on a busy node; a few hundred bytes each.

    private readonly Lock _gate = new();
    private readonly Stack<T> _spare = [];

    public T? Take()
    {
        lock (_gate) { return _spare.TryPop(out T? request) ? request : null; }
    }

    public void Give(T request)
    {
        lock (_gate)
        {
            if (_spare.Count < Most) { _spare.Push(request); }
        }
    }
}

// NodeCore completes it, at its end at the latest; a process whose loop has failed exits.
internal sealed class PendingHandOver : HandOverRequest
{
    private readonly TaskCompletionSource<bool> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<bool> Task => _done.Task;

    public override void Complete(bool isDone) => _done.TrySetResult(isDone);
}

// What requests must know of their node.
internal sealed class LoopGuard
{
    private volatile bool _hasFailed;
    private Func<OrphanedProposal, CancellationToken, ValueTask<ProposeResult>>? _elsewhere;

    // Requests that NodeCore has. Loop only.
    public PendingList Pending { get; } = new();

    public TurnTimes Times { get; } = new();

    public SpareRequests<PendingProposal> Proposals { get; } = new();

    public SpareRequests<PendingRead> Reads { get; } = new();

    public ReadGroups ReadGroups { get; init; } = new(static group => ThreadPool.UnsafeQueueUserWorkItem(group, preferLocal: false));

    // Brings commands to other members. Set by doors, from any thread.
    public Func<OrphanedProposal, CancellationToken, ValueTask<ProposeResult>>? Elsewhere
    {
        get => Volatile.Read(ref _elsewhere);
        set => Volatile.Write(ref _elsewhere, value);
    }

    // Set once, from any thread.
    public bool HasFailed
    {
        get => _hasFailed;
        set => _hasFailed = value;
    }
}
