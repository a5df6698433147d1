using Quorate.Core;
using Quorate.Node.Loop;

namespace Quorate.Node;

/// <summary>
/// Thread-local state of a thread of a protocol server (a door). To save context switches, such a thread can run the
/// node's work for its own requests inline: an iteration (a turn) of an idle Raft event loop, and the log's fsync. The
/// thread claims that work while it submits requests, and runs it afterwards in <see cref="DoOwed"/>. Loop 0, the
/// system loop, hosts the cluster's metadata and the keyspace <c>default</c>. The other event loops are data loops.
/// </summary>
public static class DoorThread
{
    [ThreadStatic]
    private static bool _hasMore;

    [ThreadStatic]
    private static IInlineCaller? _caller;

    [ThreadStatic]
    private static Action? _beforeWait;

    [ThreadStatic]
    private static SyncThread? _owedSync;

    [ThreadStatic]
    private static NodeLoop? _owedTurn;

    [ThreadStatic]

    // The data loops to which this thread has posted items without waking them.
    private static Queue<NodeLoop>? _deferredLoops;

    // The number and total size of the commands submitted since the loop was claimed or its wake-up deferred.
    [ThreadStatic]
    private static int _owedCommands;

    [ThreadStatic]
    private static long _owedBytes;

    [ThreadStatic]
    private static bool _runsLoop;

    private const int MaxInlineBytes = 128 * 1024;
    private const int MaxTurns = 16; // Per call of RunClaimedWork, so that busy clients cannot hold the thread forever.

    /// <summary>
    /// True while the door has more requests ready to submit. The thread then does not claim the system loop's turn, so
    /// that the requests can form one batch. Otherwise it may run the idle loop itself, which saves a single client two
    /// wake-ups.
    /// </summary>
    public static bool HasMore
    {
        get => _hasMore;
        set => _hasMore = value;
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
    /// wake-ups. The work happens in <see cref="DoOwed"/>. The thread must call it after submitting its requests and
    /// before it waits for anything, because the node makes no progress until then.
    /// </summary>
    /// <param name="beforeWait">
    /// Called before a disk read, an fsync or a computation that is expected to be slow, so that another thread can
    /// take over its clients. It is called often, and must not throw.
    /// </param>
    public static void Lend(Action beforeWait) => _beforeWait = beforeWait;

    /// <summary>True if the node may run its work on this thread; see <see cref="Lend"/>.</summary>
    public static bool IsLent => _beforeWait is not null;

    /// <summary>
    /// True if this thread has claimed or deferred work of the node, and must call <see cref="DoOwed"/> soon.
    /// </summary>
    public static bool IsOwing => _owedSync is not null || _owedTurn is not null || _deferredLoops is { Count: > 0 };

    /// <summary>True while this thread runs an event loop, including the callbacks that the loop calls.</summary>
    internal static bool RunsLoop
    {
        get => _runsLoop;
        set => _runsLoop = value;
    }

    /// <summary>
    /// True if this thread may run a loop in place of that loop's own thread. It may not while it runs a loop or has
    /// claimed one, because each loop would delay the other.
    /// </summary>
    internal static bool MayHelp => !_runsLoop && _owedTurn is null;

    /// <summary>
    /// Runs the work that this thread has claimed or deferred. It may wait for the disk, and never throws.
    /// </summary>
    public static void DoOwed()
    {
        for (int turns = 0; IsOwing;)
        {
            if (_owedTurn is { } loop)
            {
                WakeDeferred(); // The system loop's fsync and replies must not wait for a data loop's turn.
                _owedTurn = null;
                if (turns++ < MaxTurns) { loop.Help(); }
                else { loop.CancelHelp(); }
            }
            else if (_deferredLoops?.TryDequeue(out NodeLoop? data) == true)
            {
                if (data.Inbox.HelpOrWake(mayHelp: turns++ < MaxTurns)) { data.Help(); }
            }
            else if (_owedSync is { } log)
            {
                _owedSync = null;
                log.SyncHere();
            }
        }
    }

    // Claims the idle loop's next turn. Returns true if this thread will run that turn after it has submitted all its
    // requests.
    internal static bool TryOwe(NodeLoop loop)
    {
        if (_beforeWait is null || _owedTurn is not null) { return false; }
        (_owedTurn, _owedCommands, _owedBytes) = (loop, 0, 0);
        return true;
    }

    // Returns true if the caller may post to this data loop without waking it, because RunClaimedWork will run it or
    // wake it. Unlike TryClaim, this claims nothing, so another thread may run or wake the loop first.
    internal static bool TryDefer(NodeLoop loop)
    {
        if (loop.Index == 0 || _beforeWait is null || !MayHelp) { return false; }
        Queue<NodeLoop> deferred = _deferredLoops ??= [];
        if (deferred.Count == 0) { (_owedCommands, _owedBytes) = (0, 0); }
        if (!deferred.Contains(loop)) { deferred.Enqueue(loop); }
        return true;
    }

    // Wakes the threads of the data loops whose wake-up this thread has deferred.
    internal static void WakeDeferred()
    {
        while (_deferredLoops?.TryDequeue(out NodeLoop? loop) == true) { loop.Inbox.HelpOrWake(mayHelp: false); }
    }

    // Counts a submitted command. Once several commands exceed MaxInlineBytes in total, the loops' own threads take
    // over, so that parsing, syncing and applying overlap.
    internal static void NoteProposal(NodeLoop loop, int bytes)
    {
        if (_owedTurn != loop && _deferredLoops is not { Count: > 0 }) { return; }
        (_owedCommands, _owedBytes) = (_owedCommands + 1, _owedBytes + bytes);
        if (_owedCommands == 1 || _owedBytes <= MaxInlineBytes) { return; }
        LeaveLoops();
    }

    // Returns true if this thread claims the next fsync. It then calls SyncInline or ReleaseClaim.
    internal static bool TryOwe(SyncThread log)
    {
        if (_beforeWait is null || _owedSync is not null) { return false; }
        _owedSync = log;
        return true;
    }

    /// <summary>
    /// Hands this thread's pending proposals, replies and claimed work to other threads. Call it before a wait for the
    /// disk or a long computation.
    /// </summary>
    public static void WillWait()
    {
        ProposalBurst.Post();
        InlineReplies.NoteWait();
        if (_beforeWait is null) { return; }
        LeaveLoops();
        if (_owedSync is { } log)
        {
            _owedSync = null;
            log.ReleaseClaim();
        }

        _beforeWait();
    }

    private static void LeaveLoops()
    {
        WakeDeferred();
        if (_owedTurn is not { } loop) { return; }
        _owedTurn = null;
        loop.CancelHelp();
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
