namespace Quorate.Node.Loop;

/*
 * Chooses the thread that runs the continuation of a completed request, if its caller only writes a reply
 * (DoorThread.Caller).
 *
 * A thread may run an iteration (a turn) of an event loop inline, in place of the loop's own thread. It then keeps such
 * continuations, and runs them after it has released the loop, so no other thread need wake up. A protocol server's
 * (door's) thread keeps up to 64, because its job is to serve clients. Any other thread keeps only the first, and the
 * thread pool runs the rest in parallel. If one of those other threads completes several writes, all their replies go
 * to the pool in groups. A group is one work item of up to 32 replies.
 *
 * A reply may have to read from the disk, and a peer's reader or the sync thread should not wait for that. After one
 * such wait, the thread pool runs the read replies in place of these threads for one second.
 */
internal static class InlineReplies
{
    private const int MaxOnDoorThread = 64; // Further replies go to the thread pool, which writes them in parallel.
    private const int GroupSize = 32;
    private const long CooldownMilliseconds = 1000;

    private static readonly BoundedPool<Group> SpareGroups = new();

    // When a reply last waited for the disk, in Environment.TickCount64.
    private static long _lastWait = -CooldownMilliseconds;

    [ThreadStatic]
    private static bool _isRunningInline;

    // The replies that this thread is running now; null outside RunReplies.
    [ThreadStatic]
    private static List<IThreadPoolWorkItem>? _running;

    [ThreadStatic]
    private static int _next; // The index in _running of the next item to run.

    // The replies that this thread has kept, and will run in EndInline.
    [ThreadStatic]
    private static List<IThreadPoolWorkItem>? _keptReplies;

    [ThreadStatic]
    private static List<IThreadPoolWorkItem>? _spareList;

    [ThreadStatic]
    private static bool _isInTurn;

    // The group of write replies that the current turn is filling.
    [ThreadStatic]
    private static Group? _group;

    [ThreadStatic]
    // This is not a protocol server's thread, and it has kept one reply, to a write.
    private static bool _hasKeptWriteReply;

    // The replies that this thread has yet to write go to the pool, so that they do not wait for the turn.
    public static void BeginInline()
    {
        PassToPool();
        _isRunningInline = true;
    }

    // Returns true if this thread keeps the reply, which EndInline then runs. `mayRead` says that the reply reads a
    // view. `readsDisk` says that it will probably wait for the disk, so it is not queued behind other replies.
    public static bool TryKeep(IThreadPoolWorkItem completed, bool mayRead, bool readsDisk = false)
    {
        if (!_isRunningInline) { return false; }
        List<IThreadPoolWorkItem> kept = _keptReplies ??= [];
        bool mayGroup = !mayRead && !DoorThread.AllowsInlineWork && _isInTurn;
        if (mayGroup && _hasKeptWriteReply)
        {
            // The kept reply joins the group too. If it were sent earlier, its client's next write would not be batched
            // with the others into one log entry.
            _hasKeptWriteReply = false;
            TryGroup(kept[0]);
            kept.Clear();
        }

        if (mayGroup && _group is not null) { return false; }
        if (kept.Count >= (DoorThread.AllowsInlineWork && !readsDisk ? MaxOnDoorThread : 1)) { return false; }
        if (mayRead && !DoorThread.AllowsInlineWork && Environment.TickCount64 - Volatile.Read(ref _lastWait) < CooldownMilliseconds) { return false; }
        kept.Add(completed);
        _hasKeptWriteReply = mayGroup;
        return true;
    }

    public static void EndInline()
    {
        (_isRunningInline, _hasKeptWriteReply) = (false, false);
        if (_keptReplies is not { Count: > 0 } completed) { return; }
        // A caller that gets its reply may send a request at once, and so reenter this method.
        _keptReplies = _spareList;
        _spareList = null;
        RunReplies(completed);
        _spareList = completed;
    }

    public static void BeginTurn() => _isInTurn = true;

    // Returns true if the reply to a write joins a group of this turn. One pool thread wakes up for the whole group.
    public static bool TryGroup(IThreadPoolWorkItem completed)
    {
        if (!_isInTurn) { return false; }
        Group group = _group ??= SpareGroups.Take() ?? new();
        group.Completed.Add(completed);
        if (group.Completed.Count == GroupSize) { QueueGroup(); }
        return true;
    }

    public static void EndTurn()
    {
        _isInTurn = false;
        QueueGroup();
    }

    // Returns true if this thread will run the send after its current replies, so that they share one system call.
    public static bool TryRunAfterReplies(IThreadPoolWorkItem send)
    {
        _running?.Add(send);
        return _running is not null;
    }

    // The thread is about to wait for the disk, so it passes its remaining replies to the pool.
    public static void OnBlocking()
    {
        if (_running is null) { return; }
        Volatile.Write(ref _lastWait, Environment.TickCount64);
        PassToPool();
    }

    private static void PassToPool()
    {
        if (_running is not { } running) { return; }
        while (_next < running.Count) { ThreadPool.UnsafeQueueUserWorkItem(running[_next++], preferLocal: false); }
    }

    private static void QueueGroup()
    {
        if (_group is { } group) { ThreadPool.UnsafeQueueUserWorkItem(group, preferLocal: false); }
        _group = null;
    }

    // This is reentrant: a caller that gets its reply may send its next request, and run a turn.
    private static void RunReplies(List<IThreadPoolWorkItem> completed)
    {
        (IInlineCaller?, List<IThreadPoolWorkItem>?, int) outer = (DoorThread.Caller, _running, _next);
        (DoorThread.Caller, _running, _next) = (null, completed, 0);
        try
        {
            while (_next < completed.Count) { completed[_next++].Execute(); }
        }
        finally
        {
            (DoorThread.Caller, _running, _next) = outer;
            completed.Clear();
        }
    }

    private sealed class Group : IThreadPoolWorkItem
    {
        public List<IThreadPoolWorkItem> Completed { get; } = [];

        public void Execute()
        {
            RunReplies(Completed);
            SpareGroups.Return(this);
        }
    }
}
