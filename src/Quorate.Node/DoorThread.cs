using Quorate.Core;
using Quorate.Node.Loop;

namespace Quorate.Node;

/// <summary>
/// Thread-local state of a thread of a protocol server (a door). To save context switches, such a thread can run the
/// node's work for its own requests inline: an iteration (a turn) of an idle Raft event loop, and the log's fsync. The
/// thread claims that work while it submits requests, and runs it afterwards in <see cref="RunClaimedWork"/>. Loop 0,
/// the system loop, hosts the cluster's metadata and the keyspace <c>default</c>. The other event loops are data loops.
/// </summary>
public static class DoorThread
{
    [ThreadStatic]
    private static bool _hasMoreRequests;

    [ThreadStatic]
    private static IInlineCaller? _caller;

    [ThreadStatic]
    private static Action? _beforeWait;

    [ThreadStatic]
    private static SyncThread? _claimedSync;

    [ThreadStatic]
    private static NodeLoop? _claimedLoop;

    [ThreadStatic]

    // The data loops to which this thread has posted items without waking them.
    private static Queue<NodeLoop>? _deferredLoops;

    // The number and total size of the commands submitted since the loop was claimed or its wake-up deferred.
    [ThreadStatic]
    private static int _commandCount;

    [ThreadStatic]
    private static long _commandBytes;

    [ThreadStatic]
    private static bool _isRunningLoop;

    private const int MaxInlineBytes = 128 * 1024;
    private const int MaxTurns = 16; // Per call of RunClaimedWork, so that busy clients cannot hold the thread forever.

    /// <summary>
    /// True while the door has more requests ready to submit. The thread then does not claim the system loop's turn, so
    /// that the requests can form one batch. Otherwise it may run the idle loop itself, which saves a single client two
    /// wake-ups.
    /// </summary>
    public static bool HasMoreRequests
    {
        get => _hasMoreRequests;
        set => _hasMoreRequests = value;
    }

    /// <summary>
    /// The caller that is submitting requests, if its continuations only write a reply and never block. Any thread of
    /// the node may run those. If it is null, continuations run on the thread pool, because a caller that blocks would
    /// delay the log.
    /// </summary>
    public static IInlineCaller? Caller
    {
        get => _caller;
        set => _caller = value;
    }

    /// <summary>
    /// Permanently allows the node to run its work on this thread. While the node's own threads sleep, this thread
    /// processes the requests that it submits, in one turn with one fsync, and replies to them. That saves the
    /// wake-ups. The work happens in <see cref="RunClaimedWork"/>. The thread must call it after submitting its
    /// requests and before it waits for anything, because the node makes no progress until then.
    /// </summary>
    /// <param name="beforeWait">
    /// Called before a disk read, an fsync or a computation that is expected to be slow, so that another thread can
    /// take over its clients. It is called often, and must not throw.
    /// </param>
    public static void AllowInlineWork(Action beforeWait) => _beforeWait = beforeWait;

    /// <summary>True if the node may run its work on this thread; see <see cref="AllowInlineWork"/>.</summary>
    public static bool AllowsInlineWork => _beforeWait is not null;

    /// <summary>
    /// True if this thread has claimed or deferred work of the node, and must call <see cref="RunClaimedWork"/> soon.
    /// </summary>
    public static bool HasClaimedWork =>
        _claimedSync is not null || _claimedLoop is not null || _deferredLoops is { Count: > 0 };

    /// <summary>True while this thread runs an event loop, including the callbacks that the loop calls.</summary>
    internal static bool IsRunningLoop
    {
        get => _isRunningLoop;
        set => _isRunningLoop = value;
    }

    /// <summary>
    /// True if this thread may run a loop in place of that loop's own thread. It may not while it runs a loop or has
    /// claimed one, because each loop would delay the other.
    /// </summary>
    internal static bool MayRunLoop => !_isRunningLoop && _claimedLoop is null;

    /// <summary>
    /// Runs the work that this thread has claimed or deferred. It may wait for the disk, and never throws.
    /// </summary>
    public static void RunClaimedWork()
    {
        for (int turns = 0; HasClaimedWork;)
        {
            if (_claimedLoop is { } loop)
            {
                WakeDeferred(); // The system loop's fsync and replies must not wait for a data loop's turn.
                _claimedLoop = null;
                if (turns++ < MaxTurns) { loop.RunInline(); }
                else { loop.CancelInline(); }
            }
            else if (_deferredLoops?.TryDequeue(out NodeLoop? dataLoop) == true)
            {
                if (dataLoop.Inbox.ClaimOrWake(mayInline: turns++ < MaxTurns)) { dataLoop.RunInline(); }
            }
            else if (_claimedSync is { } log)
            {
                _claimedSync = null;
                log.SyncInline();
            }
        }
    }

    // Claims the idle loop's next turn. Returns true if this thread will run that turn after it has submitted all its
    // requests.
    internal static bool TryClaim(NodeLoop loop)
    {
        if (_beforeWait is null || _claimedLoop is not null) { return false; }
        (_claimedLoop, _commandCount, _commandBytes) = (loop, 0, 0);
        return true;
    }

    // Returns true if the caller may post to this data loop without waking it, because RunClaimedWork will run it or
    // wake it. Unlike TryClaim, this claims nothing, so another thread may run or wake the loop first.
    internal static bool TryDeferWake(NodeLoop loop)
    {
        if (loop.Index == 0 || _beforeWait is null || !MayRunLoop) { return false; }
        Queue<NodeLoop> deferred = _deferredLoops ??= [];
        if (deferred.Count == 0) { (_commandCount, _commandBytes) = (0, 0); }
        if (!deferred.Contains(loop)) { deferred.Enqueue(loop); }
        return true;
    }

    // Wakes the threads of the data loops whose wake-up this thread has deferred.
    internal static void WakeDeferred()
    {
        while (_deferredLoops?.TryDequeue(out NodeLoop? loop) == true) { loop.Inbox.ClaimOrWake(mayInline: false); }
    }

    // Counts a submitted command. Once several commands exceed MaxInlineBytes in total, the loops' own threads take
    // over, so that parsing, syncing and applying overlap.
    internal static void CountProposal(NodeLoop loop, int bytes)
    {
        if (_claimedLoop != loop && _deferredLoops is not { Count: > 0 }) { return; }
        (_commandCount, _commandBytes) = (_commandCount + 1, _commandBytes + bytes);
        if (_commandCount == 1 || _commandBytes <= MaxInlineBytes) { return; }
        ReleaseLoops();
    }

    // Returns true if this thread claims the next fsync. It then calls SyncInline or ReleaseClaim.
    internal static bool TryClaim(SyncThread log)
    {
        if (_beforeWait is null || _claimedSync is not null) { return false; }
        _claimedSync = log;
        return true;
    }

    /// <summary>
    /// Hands this thread's pending proposals, replies and claimed work to other threads. Call it before a wait for the
    /// disk or a long computation.
    /// </summary>
    public static void BeforeBlocking()
    {
        ProposalBatcher.Flush();
        InlineReplies.OnBlocking();
        if (_beforeWait is null) { return; }
        ReleaseLoops();
        if (_claimedSync is { } log)
        {
            _claimedSync = null;
            log.ReleaseClaim();
        }

        _beforeWait();
    }

    private static void ReleaseLoops()
    {
        WakeDeferred();
        if (_claimedLoop is not { } loop) { return; }
        _claimedLoop = null;
        loop.CancelInline();
    }
}

/// <summary>A caller whose continuations only write a reply; see <see cref="DoorThread.Caller"/>.</summary>
public interface IInlineCaller
{
    /// <summary>
    /// Prefetches the keys that the read will look up in the view (<see cref="IStoreReader.PrefetchFor"/>). It is
    /// called at most once, before the read has its result, and only if the read may need the disk. It must not throw.
    /// </summary>
    void PrefetchFor(IReadView view)
    {
    }
}
