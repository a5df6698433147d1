using Quorate.Core;
using Quorate.Node.Loop;

namespace Quorate.Node;

/// <summary>
/// The thread-local state of a protocol server thread. (A protocol server is also called a door.) To save context
/// switches, such a thread can run the node's work for its own requests inline. That work is one iteration (a turn) of
/// an idle Raft event loop, and the log's fsync. The thread claims the work while it submits requests, and runs the
/// work afterwards in <see cref="RunClaimedWork"/>.
///
/// Event loop 0, the system loop, hosts the cluster's metadata and the keyspace <c>default</c>. The other event loops
/// are called data loops.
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

    // The data loops to which this thread has posted items without waking the loops' threads.
    private static Queue<NodeLoop>? _deferredLoops;

    // The number and total size of the commands submitted since the loop was claimed or its wake-up deferred.
    [ThreadStatic]
    private static int _commandCount;

    [ThreadStatic]
    private static long _commandBytes;

    [ThreadStatic]
    private static bool _isRunningLoop;

    private const int MaxInlineBytes = 128 * 1024;

    // The maximum number of loop iterations per call of RunClaimedWork, so that busy clients cannot occupy the thread
    // indefinitely.
    private const int MaxInlineIterations = 16;

    /// <summary>
    /// True while the protocol server has more requests ready to submit. The thread then does not start an iteration of
    /// the system loop, so that the requests can form one batch. If false, the thread may run the idle loop itself,
    /// which saves two thread wake-ups when there is only one client.
    /// </summary>
    public static bool HasMoreRequests
    {
        get => _hasMoreRequests;
        set => _hasMoreRequests = value;
    }

    /// <summary>
    /// The caller that is submitting requests, provided that its continuations only write a reply and never block. Any
    /// thread of the node may run such continuations. If this property is null, continuations run on the thread pool,
    /// because a continuation that blocks would delay the log.
    /// </summary>
    public static IInlineCaller? Caller
    {
        get => _caller;
        set => _caller = value;
    }

    /// <summary>
    /// Permanently allows the node to run its work on this thread. While the node's own threads sleep, this thread
    /// processes the requests that it submits, in one loop iteration with one fsync, and replies to those requests.
    /// That avoids waking the node's threads. The work happens in <see cref="RunClaimedWork"/>. The thread must call
    /// that method after submitting its requests and before it blocks, because the claimed work makes no progress until
    /// then.
    /// </summary>
    /// <param name="beforeWait">
    /// Called before a disk read, an fsync or a computation that is expected to be slow, so that another thread can
    /// take over this thread's client connections. The callback is called often, and must not throw.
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
    /// True if this thread may run an event loop in place of that loop's own thread. False while this thread is running
    /// a loop or has claimed a loop, because the two loops would delay each other.
    /// </summary>
    internal static bool MayRunLoop => !_isRunningLoop && _claimedLoop is null;

    /// <summary>
    /// Runs the work that this thread has claimed or deferred. The method may wait for the disk, and never throws.
    /// </summary>
    public static void RunClaimedWork()
    {
        for (int turns = 0; HasClaimedWork;)
        {
            if (_claimedLoop is { } loop)
            {
                WakeDeferred(); // The system loop's fsync and replies must not wait for an iteration of a data loop.
                _claimedLoop = null;
                if (turns++ < MaxInlineIterations) { loop.RunInline(); }
                else { loop.CancelInline(); }
            }
            else if (_deferredLoops?.TryDequeue(out NodeLoop? dataLoop) == true)
            {
                if (dataLoop.Inbox.ClaimOrWake(mayInline: turns++ < MaxInlineIterations)) { dataLoop.RunInline(); }
            }
            else if (_claimedSync is { } log)
            {
                _claimedSync = null;
                log.SyncInline();
            }
        }
    }

    // Claims the next iteration of an idle loop. Returns true if this thread will run that iteration after it has
    // submitted all its requests.
    internal static bool TryClaim(NodeLoop loop)
    {
        if (_beforeWait is null || _claimedLoop is not null) { return false; }
        (_claimedLoop, _commandCount, _commandBytes) = (loop, 0, 0);
        return true;
    }

    // Returns true if the caller may post to this data loop without waking the loop's thread, because RunClaimedWork
    // will run the loop or wake its thread. Unlike TryClaim, this method claims nothing, so another thread may run or
    // wake the loop first.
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

    // Counts a submitted command. Once two or more commands exceed MaxInlineBytes in total, this thread hands the loops
    // back to their own threads, so that parsing, syncing and applying overlap.
    internal static void CountProposal(NodeLoop loop, int bytes)
    {
        if (_claimedLoop != loop && _deferredLoops is not { Count: > 0 }) { return; }
        (_commandCount, _commandBytes) = (_commandCount + 1, _commandBytes + bytes);
        if (_commandCount == 1 || _commandBytes <= MaxInlineBytes) { return; }
        ReleaseLoops();
    }

    // Returns true if this thread claims the next fsync. The thread must then call SyncInline or ReleaseClaim.
    internal static bool TryClaim(SyncThread log)
    {
        if (_beforeWait is null || _claimedSync is not null) { return false; }
        _claimedSync = log;
        return true;
    }

    /// <summary>
    /// Hands this thread's pending proposals, replies and claimed work to other threads. Call this method before
    /// waiting for the disk or starting a long computation.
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
    /// Prefetches the keys that the caller's pending read will look up in the view
    /// (<see cref="IStoreReader.PrefetchFor"/>). The method is called at most once per read, before the read completes,
    /// and only if the read may need the disk. It must not throw.
    /// </summary>
    void PrefetchFor(IReadView view)
    {
    }
}
