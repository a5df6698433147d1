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
/// <param name="Kind">Decides which of the other fields are used.</param>
/// <param name="Subject">The request, link, batch, job, action or call.</param>
/// <param name="Detail">The connection of a frame, or the failure of a job.</param>
/// <param name="Frame">A peer's frame.</param>
/// <param name="Share">
/// This loop's share of the frame's bytes, which it returns to the link's receive limit afterwards.
/// </param>
internal readonly record struct InboxItem(
    InboxKind Kind, object? Subject = null, object? Detail = null, ReadOnlyMemory<byte> Frame = default, int Share = 0);

/// <summary>
/// The work queue of one event loop. Any thread may post, and each iteration of the loop (a turn) takes all items at
/// once. The inbox also decides which thread runs the loop: its own thread (the owner), or a posting thread that claims
/// the idle loop and runs the turn inline, which saves a wake-up. A loop can also be paused, so that loop 0 (the system
/// loop) can access its replicas. No thread runs it then.
/// </summary>
/// <remarks>
/// Requests are limited here, and frames by their links. All other items are limited by what the loop has started.
/// </remarks>
internal sealed class Inbox(int maxRequests, long maxRequestBytes)
{
    private const int SmallBytes = 4096;
    private const int MaxHelpBytes = 32 * 1024; // An entry with about a hundred small writes.

    private readonly object _gate = new();
    private readonly InboxLimits _limits = new(maxRequests, maxRequestBytes);

    // Posts append to _incoming, which has _count items. The current turn reads _taken, which has _takenCount.
    private InboxItem[] _filling = new InboxItem[256];
    private InboxItem[] _taken = new InboxItem[256];
    private int _count;
    private int _takenCount;

    // Invariant: at most one thread runs the loop, so _ownerRuns and _runsInline are never both true. Another thread
    // can claim the loop only while _ownerSleeps, and the owner waits in Take until that claim has ended.
    private bool _loopRuns;
    private bool _isHelped;
    private bool _loopSleeps; // The owner waits in Take for items, and no post has woken it yet.
    private bool _isLoopNeeded; // The owner must run the next turn, so no other thread may claim it.
    private bool _mustPause; // From TryPause until Resume. No turn begins meanwhile, unless _needsTurnAfterPause.
    private bool _isTurnOwed; // The loop gets one turn after each pause, so repeated pauses cannot starve it.
    private bool _owesPauseNotice; // TryPause has failed, and OnPaused has not been called yet.
    private volatile bool _isClosed; // Never becomes false again.

    /// <summary>Maps a shard to the first shard of its keyspace.</summary>
    public Func<ShardId, ShardId> KeyspaceOf { get; init; } = static shard => shard;

    /// <summary>Called at the end of the turn that made <see cref="TryPause"/> fail.</summary>
    public Action? Paused { get; init; }

    /// <summary>False if only the loop's own thread may run it.</summary>
    public bool AcceptsHelp { get; init; } = true;

    public bool IsClosed => _isClosed;

    /// <summary>The requests that were posted so far.</summary>
    public long Requests { get; private set; }

    public (int Requests, long Bytes) Waiting
    {
        get { lock (_gate) { return _limits.Waiting; } }
    }

    /// <summary>True if the inline thread can handle the waiting items sooner than the owner would wake up.</summary>
    public bool HasFewItems
    {
        get { lock (_gate) { return !_mustPause && (_count is 1 or 2 || (_count > 0 && DoorThread.IsLent)); } }
    }

    /// <summary>Posts a request. Returns null, or the reason why it is refused.</summary>
    /// <param name="item">The request.</param>
    /// <param name="shard">Its shard.</param>
    /// <param name="commandBytes">The size of its command.</param>
    /// <param name="helps">True if the caller must run a turn, and then call <see cref="EndHelp"/>.</param>
    /// <param name="isDeferred">True if the caller will call <see cref="HelpOrWake"/> instead.</param>
    public RequestOutcome? PostRequest(
        in InboxItem item, ShardId shard, int commandBytes, out bool helps, bool isDeferred = false)
    {
        helps = false;
        lock (_gate)
        {
            if (_isClosed) { return RequestOutcome.Stopping; }
            if (!_limits.TryAdd(shard, commandBytes, KeyspaceOf)) { return RequestOutcome.TooBusy; }
            Requests++;
            helps = !isDeferred && !DoorThread.HasMore && TryBeginHelp();
            Add(item, wakes: !isDeferred);
            return null;
        }
    }

    /// <summary>Posts proposals so that one turn takes all of them, and refuses those that do not fit.</summary>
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

    /// <summary>Posts an item that must not be refused. Returns false if the loop has ended.</summary>
    public bool Post(in InboxItem item)
    {
        lock (_gate)
        {
            if (!_isClosed) { Add(item); }
            return !_isClosed;
        }
    }

    /// <summary>
    /// Posts this loop's durable log batches, and returns true if the caller must run the turn. The sync thread runs it
    /// only for a small batch, because it should sync the next ones while a large one is applied. The size limit is
    /// higher if <paramref name="hasTime"/> is true, which means that no batch waits for an fsync and the member has
    /// peers. The turn then often only sends an acknowledgement.
    /// </summary>
    public bool PostPersisted(List<LogBatch> batches, int loop, bool mayHelp, bool isDeferred, bool hasTime)
    {
        long bytes = 0;
        foreach (LogBatch batch in batches) { bytes += batch.Loop == loop ? batch.Records.Bytes : 0; }
        bool isSmall =
            DoorThread.IsLent || (hasTime ? bytes <= MaxHelpBytes : batches.Count == 1 && bytes <= SmallBytes);
        lock (_gate)
        {
            if (_isClosed) { return false; }
            bool helps = mayHelp && isSmall && TryBeginHelp();
            foreach (LogBatch batch in batches)
            {
                if (batch.Loop == loop) { Add(new InboxItem(InboxKind.Persisted, batch), wakes: !isDeferred); }
            }

            return helps;
        }
    }

    /// <summary>
    /// Posts a peer's frame. Returns true if the caller must run the turn inline. That happens only for small frames.
    /// </summary>
    public bool PostFrame(in InboxItem item, bool mayHelp)
    {
        lock (_gate)
        {
            if (_isClosed) { return false; }
            bool helps = mayHelp && item.Frame.Length <= MaxHelpBytes && TryBeginHelp();
            Add(item);
            return helps;
        }
    }

    /// <summary>
    /// Call it after posts that did not wake the loop. Returns true if the caller must run the turn, and otherwise
    /// wakes the loop if items are waiting.
    /// </summary>
    public bool HelpOrWake(bool mayHelp)
    {
        lock (_gate)
        {
            if (_count == 0) { return false; }
            if (mayHelp && TryTakeLoop()) { return true; }
            Wake();
            return false;
        }
    }

    /// <summary>Takes all waiting items. Only the thread that has claimed the loop may call it.</summary>
    public ReadOnlySpan<InboxItem> TakeToHelp()
    {
        lock (_gate)
        {
            CheckHelper();
            return TakeAll();
        }
    }

    /// <summary>Releases the caller's claim on the loop. The owner continues if any work is left.</summary>
    public void EndHelp(bool hasMore)
    {
        lock (_gate)
        {
            CheckHelper();
            _isHelped = false;
            _isLoopNeeded = hasMore || _isClosed;
            NoticePause();
            if (_count > 0 || _isLoopNeeded || !_loopSleeps) { Monitor.PulseAll(_gate); }
        }
    }

    /// <summary>
    /// Takes all waiting items in order, after waiting up to the timeout if there are none. Only the loop's thread
    /// calls it. The result is valid until items are taken again.
    /// </summary>
    public ReadOnlySpan<InboxItem> Take(int timeoutMilliseconds)
    {
        lock (_gate)
        {
            _loopRuns = false;
            NoticePause();
            if (_count == 0 && timeoutMilliseconds > 0 && !_isClosed)
            {
                do
                {
                    _loopSleeps = true;
                    Monitor.Wait(_gate, timeoutMilliseconds);
                    _loopSleeps = false;
                }
                while (_isHelped && !_isClosed); // An inline turn runs the due ticks too.
            }

            while (_isHelped || (_mustPause && !_isTurnOwed)) { Monitor.Wait(_gate); }
            (_isLoopNeeded, _isTurnOwed, _loopRuns) = (false, false, true);
            return TakeAll();
        }
    }

    /// <summary>Marks the loop's thread as running before its first <see cref="Take"/>.</summary>
    public void Begin()
    {
        lock (_gate) { _loopRuns = true; }
    }

    /// <inheritdoc cref="INodeHost.TryPause"/>
    public bool TryPause()
    {
        lock (_gate)
        {
            _mustPause = true;
            _owesPauseNotice = _loopRuns || _isHelped || _isTurnOwed;
            return !_owesPauseNotice;
        }
    }

    /// <summary>Ends a pause, and lets the loop's thread run a turn.</summary>
    public void Resume()
    {
        lock (_gate)
        {
            (_mustPause, _owesPauseNotice, _isLoopNeeded, _isTurnOwed) = (false, false, true, true);
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Refuses all further items, and wakes the loop.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            Monitor.PulseAll(_gate);
        }
    }

    // OnPaused posts to the system loop's inbox while this lock is held. The system loop never pauses, so the locks are
    // never taken in the opposite order.
    private void NoticePause()
    {
        if (!_owesPauseNotice) { return; }
        _owesPauseNotice = false;
        Paused?.Invoke();
    }

    private void CheckHelper() =>
        Invariant.Holds(_isHelped && !_loopRuns, $"a helper is granted: {_isHelped}, the loop runs: {_loopRuns}");

    private ReadOnlySpan<InboxItem> TakeAll()
    {
        Array.Clear(_taken, 0, _takenCount); // The array must not keep old items alive.
        (_filling, _taken) = (_taken, _filling);
        (_takenCount, _count) = (_count, 0);
        _limits.Clear();
        return _taken.AsSpan(0, _takenCount);
    }

    // Claims the loop only if it sleeps with an empty inbox. That saves a wake-up and overtakes no item.
    private bool TryBeginHelp() => _count == 0 && TryTakeLoop();

    private bool TryTakeLoop()
    {
        if (!_loopSleeps || _isHelped || _isLoopNeeded || _isClosed || _mustPause) { return false; }
        _isHelped = AcceptsHelp && DoorThread.MayHelp;
        return _isHelped;
    }

    private void Add(in InboxItem item, bool wakes = true)
    {
        if (_count == _filling.Length) { Array.Resize(ref _filling, _count * 2); }
        _filling[_count++] = item;
        if (wakes) { Wake(); }
    }

    private void Wake()
    {
        if (!_loopSleeps || _isHelped) { return; }
        _loopSleeps = false; // One wake-up is enough.
        Monitor.Pulse(_gate);
    }
}
