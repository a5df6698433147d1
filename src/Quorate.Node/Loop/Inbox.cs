using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Loop;

internal enum InboxKind : byte
{
    Proposal,
    Read,
    Frame,
    Persisted,
    JobDone,
    Action,
    Call,
}

/// <summary>A work item for an event loop. It is a struct, so that posting allocates nothing.</summary>
/// <param name="Kind">The type of the item, which determines the fields that are used.</param>
/// <param name="Subject">The request, peer link, log batch, job, action or call.</param>
/// <param name="Detail">The connection on which a frame arrived, or the exception of a failed job.</param>
/// <param name="Frame">The frame that a peer sent.</param>
/// <param name="FrameByteShare">
/// This loop's share of the frame's bytes. After the loop has handled the frame, it releases these bytes from the
/// link's limit on buffered input.
/// </param>
internal readonly record struct InboxItem(
    InboxKind Kind, object? Subject = null, object? Detail = null, ReadOnlyMemory<byte> Frame = default,
    int FrameByteShare = 0);

/// <summary>
/// The work queue of one event loop. Any thread may post items, and each iteration of the loop (a turn) takes all items
/// at once. The inbox also decides which thread runs the loop: either the loop's own thread (the owner), or a posting
/// thread that claims the idle loop and runs the turn inline, which saves a thread wake-up. A loop can also be paused,
/// so that loop 0 (the system loop) can access the paused loop's replicas. No thread runs a paused loop.
/// </summary>
/// <remarks>
/// The inbox limits the number and size of queued requests. Each peer link limits its own frames. All other items are
/// bounded by the amount of work that the loop has started.
/// </remarks>
internal sealed class Inbox(int maxRequests, long maxRequestBytes)
{
    private const int SmallBytes = 4096;
    private const int MaxInlineBytes = 32 * 1024; // The size of a log entry with about a hundred small writes.

    private readonly object _gate = new();
    private readonly InboxLimits _limits = new(maxRequests, maxRequestBytes);

    // Posts append to _incoming, which has _count items. The current turn reads _taken, which has _takenCount items.
    private InboxItem[] _incoming = new InboxItem[256];
    private InboxItem[] _taken = new InboxItem[256];
    private int _count;
    private int _takenCount;

    // Invariant: at most one thread runs the loop, so _ownerRuns and _runsInline are never both true. Another thread
    // can claim the loop only while _ownerSleeps is true, and the owner waits in Take until that claim has ended.
    private bool _ownerRuns;
    private bool _runsInline;
    private bool _ownerSleeps; // The owner waits in Take for items, and no post has woken it yet.
    private bool _isOwnerNeeded; // The owner must run the next turn, so no other thread may claim the loop.
    // True from TryPause until Resume. No turn begins in that time, unless _needsTurnAfterPause is true.
    private bool _mustPause;
    private bool _needsTurnAfterPause; // The loop gets one turn after each pause, so repeated pauses cannot starve it.
    private bool _mustNotifyPaused; // TryPause has failed, and OnPaused has not been called yet.
    private volatile bool _isClosed; // Never becomes false again.

    /// <summary>Maps a shard to the first shard of its keyspace.</summary>
    public Func<ShardId, ShardId> KeyspaceOf { get; init; } = static shard => shard;

    /// <summary>
    /// Called after <see cref="TryPause"/> has failed, once the current turn has ended and the loop has paused.
    /// </summary>
    public Action? OnPaused { get; init; }

    /// <summary>False if only the loop's own thread may run the loop.</summary>
    public bool AllowsInlineTurns { get; init; } = true;

    public bool IsClosed => _isClosed;

    /// <summary>The number of requests that were posted so far.</summary>
    public long Requests { get; private set; }

    public (int Requests, long Bytes) Waiting
    {
        get { lock (_gate) { return _limits.Waiting; } }
    }

    /// <summary>
    /// True if the thread that is running the loop inline should also handle the queued items, because that is faster
    /// than waking the owner.
    /// </summary>
    public bool ShouldContinueInline
    {
        get
        {
            lock (_gate)
            {
                return !_mustPause && (_count is 1 or 2 || (_count > 0 && DoorThread.AllowsInlineWork));
            }
        }
    }

    /// <summary>
    /// Posts a request. Returns null if the request is accepted, and otherwise the reason for the rejection.
    /// </summary>
    /// <param name="item">The request.</param>
    /// <param name="shard">The shard of the request.</param>
    /// <param name="commandBytes">The size of the request's command.</param>
    /// <param name="runsInline">True if the caller must run a turn, and then call <see cref="EndInline"/>.</param>
    /// <param name="isDeferred">
    /// True to post without waking the loop. The caller must then call <see cref="ClaimOrWake"/>.
    /// </param>
    public RequestOutcome? PostRequest(
        in InboxItem item, ShardId shard, int commandBytes, out bool runsInline, bool isDeferred = false)
    {
        runsInline = false;
        lock (_gate)
        {
            if (_isClosed) { return RequestOutcome.Stopping; }
            if (!_limits.TryAdd(shard, commandBytes, KeyspaceOf)) { return RequestOutcome.TooBusy; }
            Requests++;
            runsInline = !isDeferred && !DoorThread.HasMoreRequests && TryClaimIfEmpty();
            Add(item, wakes: !isDeferred);
            return null;
        }
    }

    /// <summary>
    /// Posts proposals atomically, so that one turn takes all of them. Rejects the proposals that exceed the limits.
    /// </summary>
    public void PostProposals(List<PendingProposal> proposals)
    {
        List<PendingProposal>? refused = null;
        RequestOutcome refusal;
        lock (_gate)
        {
            refusal = _isClosed ? RequestOutcome.Stopping : RequestOutcome.TooBusy;
            Requests += proposals.Count;
            foreach (PendingProposal proposal in proposals)
            {
                bool fits = !_isClosed && _limits.TryAdd(proposal.Shard, proposal.Command.Length, KeyspaceOf);
                if (fits) { Add(new InboxItem(InboxKind.Proposal, proposal), wakes: false); }
                else { (refused ??= []).Add(proposal); }
            }

            Wake();
        }

        if (refused is null) { return; }
        foreach (PendingProposal proposal in refused) { proposal.Refuse(refusal); }
    }

    /// <summary>Posts an item that is not subject to the limits. Returns false if the loop has ended.</summary>
    public bool Post(in InboxItem item)
    {
        lock (_gate)
        {
            if (!_isClosed) { Add(item); }
            return !_isClosed;
        }
    }

    /// <summary>
    /// Posts this loop's durable log batches, and returns true if the caller must run the turn inline. The sync thread
    /// runs the turn only for a small batch, because it should sync the next batches while a large batch is applied.
    /// The size limit is higher if <paramref name="isSyncIdle"/> is true, which means that no batch waits for an fsync
    /// and the member has peers. In that case the turn often only sends an acknowledgement.
    /// </summary>
    public bool PostPersisted(List<LogBatch> batches, int loop, bool mayInline, bool isDeferred, bool isSyncIdle)
    {
        long bytes = 0;
        foreach (LogBatch batch in batches) { bytes += batch.Loop == loop ? batch.Records.Bytes : 0; }
        bool isSmall =
            DoorThread.AllowsInlineWork
                || (isSyncIdle ? bytes <= MaxInlineBytes : batches.Count == 1 && bytes <= SmallBytes);
        lock (_gate)
        {
            if (_isClosed) { return false; }
            bool runsInline = mayInline && isSmall && TryClaimIfEmpty();
            foreach (LogBatch batch in batches)
            {
                if (batch.Loop == loop) { Add(new InboxItem(InboxKind.Persisted, batch), wakes: !isDeferred); }
            }

            return runsInline;
        }
    }

    /// <summary>
    /// Posts a peer's frame. Returns true if the caller must run the turn inline, which happens only for a frame of at
    /// most <see cref="MaxInlineBytes"/>.
    /// </summary>
    public bool PostFrame(in InboxItem item, bool mayInline)
    {
        lock (_gate)
        {
            if (_isClosed) { return false; }
            bool runsInline = mayInline && item.Frame.Length <= MaxInlineBytes && TryClaimIfEmpty();
            Add(item);
            return runsInline;
        }
    }

    /// <summary>
    /// Must be called after posts that did not wake the loop. Returns true if the caller must run the turn inline.
    /// Otherwise wakes the owner if items are queued.
    /// </summary>
    public bool ClaimOrWake(bool mayInline)
    {
        lock (_gate)
        {
            if (_count == 0) { return false; }
            if (mayInline && TryClaimLoop()) { return true; }
            Wake();
            return false;
        }
    }

    /// <summary>Takes all queued items. Only the thread that has claimed the loop may call this method.</summary>
    public ReadOnlySpan<InboxItem> TakeInline()
    {
        lock (_gate)
        {
            AssertInline();
            return TakeAll();
        }
    }

    /// <summary>Releases the caller's claim on the loop. The owner continues if any work is left.</summary>
    public void EndInline(bool hasMore)
    {
        lock (_gate)
        {
            AssertInline();
            _runsInline = false;
            _isOwnerNeeded = hasMore || _isClosed;
            NotifyIfPaused();
            if (_count > 0 || _isOwnerNeeded || !_ownerSleeps) { Monitor.PulseAll(_gate); }
        }
    }

    /// <summary>
    /// Takes all queued items in order. If there are none, first waits up to the timeout. Only the owner calls this
    /// method. The result is valid until items are taken again.
    /// </summary>
    public ReadOnlySpan<InboxItem> Take(int timeoutMilliseconds)
    {
        lock (_gate)
        {
            _ownerRuns = false;
            NotifyIfPaused();
            if (_count == 0 && timeoutMilliseconds > 0 && !_isClosed)
            {
                do
                {
                    _ownerSleeps = true;
                    Monitor.Wait(_gate, timeoutMilliseconds);
                    _ownerSleeps = false;
                }

                // An inline turn also runs the Raft ticks that are due, so the owner can keep sleeping.
                while (_runsInline && !_isClosed);
            }

            while (_runsInline || (_mustPause && !_needsTurnAfterPause)) { Monitor.Wait(_gate); }
            (_isOwnerNeeded, _needsTurnAfterPause, _ownerRuns) = (false, false, true);
            return TakeAll();
        }
    }

    /// <summary>Marks the owner as running before its first call of <see cref="Take"/>.</summary>
    public void MarkRunning()
    {
        lock (_gate) { _ownerRuns = true; }
    }

    /// <inheritdoc cref="INodeHost.TryPause"/>
    public bool TryPause()
    {
        lock (_gate)
        {
            _mustPause = true;
            _mustNotifyPaused = _ownerRuns || _runsInline || _needsTurnAfterPause;
            return !_mustNotifyPaused;
        }
    }

    /// <summary>Ends a pause, and lets the owner run a turn.</summary>
    public void Resume()
    {
        lock (_gate)
        {
            (_mustPause, _mustNotifyPaused, _isOwnerNeeded, _needsTurnAfterPause) = (false, false, true, true);
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Rejects all further items, and wakes the owner.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            Monitor.PulseAll(_gate);
        }
    }

    // OnPaused posts to the system loop's inbox while this inbox's lock is held. The system loop never pauses, so the
    // two locks are never taken in the opposite order.
    private void NotifyIfPaused()
    {
        if (!_mustNotifyPaused) { return; }
        _mustNotifyPaused = false;
        OnPaused?.Invoke();
    }

    private void AssertInline() =>
        Invariant.Holds(_runsInline && !_ownerRuns, $"a helper is granted: {_runsInline}, the loop runs: {_ownerRuns}");

    private ReadOnlySpan<InboxItem> TakeAll()
    {
        Array.Clear(_taken, 0, _takenCount); // The array must not keep old items alive.
        (_incoming, _taken) = (_taken, _incoming);
        (_takenCount, _count) = (_count, 0);
        _limits.Clear();
        return _taken.AsSpan(0, _takenCount);
    }

    // Claims the loop only if the owner is asleep and the inbox is empty. Running inline then saves a wake-up, and
    // cannot overtake an earlier item.
    private bool TryClaimIfEmpty() => _count == 0 && TryClaimLoop();

    private bool TryClaimLoop()
    {
        if (!_ownerSleeps || _runsInline || _isOwnerNeeded || _isClosed || _mustPause) { return false; }
        _runsInline = AllowsInlineTurns && DoorThread.MayRunLoop;
        return _runsInline;
    }

    private void Add(in InboxItem item, bool wakes = true)
    {
        if (_count == _incoming.Length) { Array.Resize(ref _incoming, _count * 2); }
        _incoming[_count++] = item;
        if (wakes) { Wake(); }
    }

    private void Wake()
    {
        if (!_ownerSleeps || _runsInline) { return; }
        _ownerSleeps = false; // One wake-up is enough.
        Monitor.Pulse(_gate);
    }
}
