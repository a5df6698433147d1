namespace Quorate.Node.Loop;

/*
 * Chooses the thread that runs the continuation of a completed request, for callers whose continuation only writes a
 * reply (DoorThread.Caller). This file calls such a continuation a reply.
 *
 * A thread may run an iteration (a turn) of an event loop inline, in place of the loop's own thread. That thread then
 * keeps the replies of the turn, and runs them after it has released the loop, so that no other thread needs to wake
 * up. A protocol server thread keeps up to 64 replies, because its job is to serve clients. Any other thread keeps only
 * the first reply, and the thread pool runs the rest in parallel. If such a thread completes several writes, all
 * replies to those writes go to the thread pool in groups. A group is one work item of up to 32 replies.
 *
 * A reply to a read may have to wait for the disk, and neither a thread that receives from a peer nor the sync thread
 * should block in that way. After a reply has waited for the disk, these threads therefore leave replies to reads to
 * the thread pool for one second.
 */
internal static class InlineReplies
{
    // The replies that a protocol server thread may keep. The thread pool writes further replies in parallel.
    private const int MaxRepliesOnServerThread = 64;
    private const int GroupSize = 32;
    private const long CooldownMilliseconds = 1000;

    private static readonly BoundedPool<Group> SpareGroups = new();

    // When a reply last waited for the disk, in Environment.TickCount64.
    private static long _lastDiskWait = -CooldownMilliseconds;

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

    // The group of write replies to which the current turn is adding.
    [ThreadStatic]
    private static Group? _group;

    [ThreadStatic]
    // True if this thread is not a protocol server thread, and the one reply that it has kept is the reply to a write.
    private static bool _hasKeptWriteReply;

    // Starts inline turns on this thread. Any replies that this thread has not written yet go to the thread pool, so
    // that they do not wait for the turns.
    public static void BeginInline()
    {
        PassToPool();
        _isRunningInline = true;
    }

    // Returns true if this thread keeps the reply, which EndInline then runs. `mayRead` is true if the reply reads from
    // a view of the store. `readsDisk` is true if the reply will probably wait for the disk; such a reply is not queued
    // behind other replies.
    public static bool TryKeep(IThreadPoolWorkItem completed, bool mayRead, bool readsDisk = false)
    {
        if (!_isRunningInline) { return false; }
        List<IThreadPoolWorkItem> kept = _keptReplies ??= [];
        bool mayGroup = !mayRead && !DoorThread.AllowsInlineWork && _isInTurn;
        if (mayGroup && _hasKeptWriteReply)
        {
            // The kept reply joins the group too. If that reply were sent before the group, its client's next write
            // would not be batched into one log entry with the next writes of the other clients.
            _hasKeptWriteReply = false;
            TryGroup(kept[0]);
            kept.Clear();
        }

        if (mayGroup && _group is not null) { return false; }
        if (kept.Count >= (DoorThread.AllowsInlineWork && !readsDisk ? MaxRepliesOnServerThread : 1)) { return false; }
        if (mayRead && !DoorThread.AllowsInlineWork && Environment.TickCount64 - Volatile.Read(ref _lastDiskWait) < CooldownMilliseconds) { return false; }
        kept.Add(completed);
        _hasKeptWriteReply = mayGroup;
        return true;
    }

    public static void EndInline()
    {
        (_isRunningInline, _hasKeptWriteReply) = (false, false);
        if (_keptReplies is not { Count: > 0 } completed) { return; }
        // A caller that receives its reply may immediately send a request, and thus reenter this method.
        _keptReplies = _spareList;
        _spareList = null;
        RunReplies(completed);
        _spareList = completed;
    }

    public static void BeginTurn() => _isInTurn = true;

    // Adds the reply to a write to the current group, and returns true, if this thread is in a turn. Only one pool
    // thread wakes up for the whole group.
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

    // Returns true if this thread will run the socket send after its current replies, so that those replies share one
    // system call.
    public static bool TryRunAfterReplies(IThreadPoolWorkItem send)
    {
        _running?.Add(send);
        return _running is not null;
    }

    // Called when this thread is about to wait for the disk. Passes the remaining replies to the thread pool.
    public static void OnBlocking()
    {
        if (_running is null) { return; }
        Volatile.Write(ref _lastDiskWait, Environment.TickCount64);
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

    // This method is reentrant: a caller that receives its reply may send its next request, and run a turn.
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
