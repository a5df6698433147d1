namespace Quorate.Node.Loop;

/*
 * Requests that end while a thread runs a turn in the loop's place (NodeLoop.Help). If their callers answer briefly (DoorThread), what follows runs on that very thread as soon as
 * the loop is free again: no other thread need wake up. On a door's thread those of a whole turn, for it is there to serve clients; elsewhere only the first: where there are
 * more, the thread pool works on them side by side. The replies to several writes all go there, as a group.
 *
 * An answer may have to read from the disk, and a peer's reader or the log's thread should not wait for that: once one did, answers that read go to the pool for a second.
 */
internal static class BriefAnswers
{
    private const int MostAtDoor = 64; // The others are for the pool, which answers at the same time.
    private const int GroupSize = 32;
    private const long PoolMilliseconds = 1000;

    private static readonly SpareRequests<Group> SpareGroups = new();

    private static long _lastWait = -PoolMilliseconds; // By Environment.TickCount64.

    [ThreadStatic]
    private static bool _isHelping;

    [ThreadStatic]
    private static List<IThreadPoolWorkItem>? _answering;

    [ThreadStatic]
    private static int _next; // Of those.

    [ThreadStatic]
    private static List<IThreadPoolWorkItem>? _ended;

    [ThreadStatic]
    private static List<IThreadPoolWorkItem>? _spare;

    [ThreadStatic]
    private static bool _isInTurn;

    [ThreadStatic]
    private static Group? _group;

    [ThreadStatic]
    private static bool _keepsWrite; // The thread is not lent, and its one kept answer is that of a write.

    // The answers that this thread has yet to write must not wait for the turn.
    public static void BeginHelp()
    {
        PassOn();
        _isHelping = true;
    }

    // True: it is executed by EndHelp.
    // mayRead: the answer looks at a view. readsDisk: it will likely wait for the disk; then others are not to wait for it.
    public static bool TryKeep(IThreadPoolWorkItem ended, bool mayRead, bool readsDisk = false)
    {
        if (!_isHelping) { return false; }
        List<IThreadPoolWorkItem> all = _ended ??= [];
        bool mayGroup = !mayRead && !DoorThread.IsLent && _isInTurn;
        if (mayGroup && _keepsWrite)
        {
            // If this reply were sent ahead of the others, its client's next write would get an entry of its own.
            _keepsWrite = false;
            TryGroup(all[0]);
            all.Clear();
        }

        if (mayGroup && _group is not null) { return false; }
        if (all.Count >= (DoorThread.IsLent && !readsDisk ? MostAtDoor : 1)) { return false; }
        if (mayRead && !DoorThread.IsLent && Environment.TickCount64 - Volatile.Read(ref _lastWait) < PoolMilliseconds) { return false; }
        all.Add(ended);
        _keepsWrite = mayGroup;
        return true;
    }

    public static void EndHelp()
    {
        (_isHelping, _keepsWrite) = (false, false);
        if (_ended is not { Count: > 0 } ended) { return; }
        _ended = _spare; // Who is answered may ask again at once, and this thread help again.
        _spare = null;
        Answer(ended);
        _spare = ended;
    }

    public static void BeginTurn() => _isInTurn = true;

    // True: the reply to a write joins others of this turn, so that one thread of the pool wakes up for all of them.
    public static bool TryGroup(IThreadPoolWorkItem ended)
    {
        if (!_isInTurn) { return false; }
        Group group = _group ??= SpareGroups.Take() ?? new();
        group.Ended.Add(ended);
        if (group.Ended.Count == GroupSize) { QueueGroup(); }
        return true;
    }

    public static void EndTurn()
    {
        _isInTurn = false;
        QueueGroup();
    }

    // True: this thread sends after the answers that it is writing, so that they share one system call.
    public static bool TryFollow(IThreadPoolWorkItem send)
    {
        _answering?.Add(send);
        return _answering is not null;
    }

    // The thread is about to wait for the disk: the answers behind this one do not.
    public static void NoteWait()
    {
        if (_answering is null) { return; }
        Volatile.Write(ref _lastWait, Environment.TickCount64);
        PassOn();
    }

    private static void PassOn()
    {
        if (_answering is not { } answering) { return; }
        while (_next < answering.Count) { ThreadPool.UnsafeQueueUserWorkItem(answering[_next++], preferLocal: false); }
    }

    private static void QueueGroup()
    {
        if (_group is { } group) { ThreadPool.UnsafeQueueUserWorkItem(group, preferLocal: false); }
        _group = null;
    }

    // An answered caller may send its next request, run a turn and come here again.
    private static void Answer(List<IThreadPoolWorkItem> ended)
    {
        (IInlineCaller?, List<IThreadPoolWorkItem>?, int) outer = (DoorThread.Caller, _answering, _next);
        (DoorThread.Caller, _answering, _next) = (null, ended, 0);
        try
        {
            while (_next < ended.Count) { ended[_next++].Execute(); }
        }
        finally
        {
            (DoorThread.Caller, _answering, _next) = outer;
            ended.Clear();
        }
    }

    private sealed class Group : IThreadPoolWorkItem
    {
        public List<IThreadPoolWorkItem> Ended { get; } = [];

        public void Execute()
        {
            Answer(Ended);
            SpareGroups.Give(this);
        }
    }
}
