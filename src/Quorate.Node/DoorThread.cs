using Quorate.Core;
using Quorate.Node.Loop;

namespace Quorate.Node;

/// <summary>
/// Thread-local state of a thread that serves clients: its hints about the requests that it submits, and the work that
/// it has taken over from the node's threads.
/// </summary>
public static class DoorThread
{
    [ThreadStatic]
    private static bool _hasMore;

    [ThreadStatic]
    private static IInlineCaller? _caller;

    [ThreadStatic]
    private static Action? _waits;

    [ThreadStatic]
    private static SyncThread? _owed;

    [ThreadStatic]
    private static NodeLoop? _owedTurn;

    [ThreadStatic]
    private static Queue<NodeLoop>? _deferred; // Data loops to which this thread has posted items without waking them.

    [ThreadStatic]
    private static int _owedCommands;

    [ThreadStatic]
    private static long _owedBytes;

    [ThreadStatic]
    private static bool _runsLoop;

    private const int MaxInlineBytes = 128 * 1024;
    private const int MaxTurns = 16; // Per call of DoOwed, so that busy clients cannot hold the thread forever.

    /// <summary>
    /// True while the door has more requests ready. The thread then wakes the loop and submits the next request, so
    /// that all of them form one batch. Otherwise it may run the sleeping loop itself, which saves a single client two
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
    /// Lends this thread to the node permanently. While the node's own threads sleep, this thread processes the
    /// requests that it submits, in one turn with one fsync, and replies to them. That saves the wake-ups.
    /// The work happens in <see cref="DoOwed"/>. The thread must call it after submitting its requests and before it
    /// waits for anything, because the node makes no progress until then.
    /// </summary>
    /// <param name="waits">
    /// Called before the thread reads from the disk or syncs, so that another thread can take over its clients. It is
    /// called often, and must not throw.
    /// </param>
    public static void Lend(Action waits) => _waits = waits;

    /// <summary>True if this thread is lent to the node; see <see cref="Lend"/>.</summary>
    public static bool IsLent => _waits is not null;

    /// <summary>
    /// True if this thread has taken over work from the node, and must call <see cref="DoOwed"/> soon.
    /// </summary>
    public static bool IsOwing => _owed is not null || _owedTurn is not null || _deferred is { Count: > 0 };

    /// <summary>True while this thread is within a turn of a loop, where doors' callbacks run too.</summary>
    internal static bool RunsLoop
    {
        get => _runsLoop;
        set => _runsLoop = value;
    }

    /// <summary>
    /// False while this thread runs a loop or owes it a turn, since a second loop would hold up both.
    /// </summary>
    internal static bool MayHelp => !_runsLoop && _owedTurn is null;

    /// <summary>Does the work that this thread has taken over. It may wait for the disk, and never throws.</summary>
    public static void DoOwed()
    {
        for (int turns = 0; IsOwing;)
        {
            if (_owedTurn is { } loop)
            {
                WakeDeferred(); // The system loop's fsync and replies must not wait for a data loop's turn.
                _owedTurn = null;
                if (turns++ < MaxTurns) { loop.Help(); }
                else { loop.LeaveHelp(); }
            }
            else if (_deferred?.TryDequeue(out NodeLoop? data) == true)
            {
                if (data.Inbox.HelpOrWake(mayHelp: turns++ < MaxTurns)) { data.Help(); }
            }
            else if (_owed is { } log)
            {
                _owed = null;
                log.SyncHere();
            }
        }
    }

    // Returns true if this thread will run the sleeping loop's turn after it has submitted all its requests.
    internal static bool TryOwe(NodeLoop loop)
    {
        if (_waits is null || _owedTurn is not null) { return false; }
        (_owedTurn, _owedCommands, _owedBytes) = (loop, 0, 0);
        return true;
    }

    // Returns true if the caller may post to this data loop without waking it, because DoOwed will run it or wake it.
    // Unlike an owed turn, this does not keep another thread from doing so first.
    internal static bool TryDefer(NodeLoop loop)
    {
        if (loop.Index == 0 || _waits is null || !MayHelp) { return false; }
        Queue<NodeLoop> deferred = _deferred ??= [];
        if (deferred.Count == 0) { (_owedCommands, _owedBytes) = (0, 0); }
        if (!deferred.Contains(loop)) { deferred.Enqueue(loop); }
        return true;
    }

    // Leaves the deferred loops to their own threads.
    internal static void WakeDeferred()
    {
        while (_deferred?.TryDequeue(out NodeLoop? loop) == true) { loop.Inbox.HelpOrWake(mayHelp: false); }
    }

    // Leaves a large batch of several commands to the loop's own thread, so that parsing, syncing and applying overlap.
    internal static void NoteProposal(NodeLoop loop, int bytes)
    {
        if (_owedTurn != loop && _deferred is not { Count: > 0 }) { return; }
        (_owedCommands, _owedBytes) = (_owedCommands + 1, _owedBytes + bytes);
        if (_owedCommands == 1 || _owedBytes <= MaxInlineBytes) { return; }
        LeaveLoops();
    }

    // Returns true if this thread takes over the next fsync. It then calls SyncHere or TakeBack.
    internal static bool TryOwe(SyncThread log)
    {
        if (_waits is null || _owed is not null) { return false; }
        _owed = log;
        return true;
    }

    /// <summary>Lets another thread take over. Called before a wait for the disk or a long computation.</summary>
    public static void WillWait()
    {
        ProposalBurst.Post();
        InlineReplies.NoteWait();
        if (_waits is null) { return; }
        LeaveLoops();
        if (_owed is { } log)
        {
            _owed = null;
            log.TakeBack();
        }

        _waits();
    }

    private static void LeaveLoops()
    {
        WakeDeferred();
        if (_owedTurn is not { } loop) { return; }
        _owedTurn = null;
        loop.LeaveHelp();
    }
}

/// <summary>A caller whose continuations only write a reply; see <see cref="DoorThread.Caller"/>.</summary>
public interface IInlineCaller
{
    /// <summary>
    /// Tells a view what the read will look up in it (<see cref="IStoreReader.PrefetchFor"/>). It is called at most
    /// once, before the read has its result, and only if the read may need the disk. It must not throw.
    /// </summary>
    void PrefetchFor(IReadView view)
    {
    }
}
