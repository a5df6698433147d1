using Quorate.Core;
using Quorate.Node.Loop;

namespace Quorate.Node;

/// <summary>What a thread that serves clients tells the node of the request that it brings, and what it does for the node in return. All of it is this thread's alone.</summary>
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
    private static Queue<NodeLoop>? _deferred; // Data loops that have got items from this thread, and no wake-up.

    [ThreadStatic]
    private static int _owedCommands;

    [ThreadStatic]
    private static long _owedBytes;

    [ThreadStatic]
    private static bool _runsLoop;

    private const int MaxInlineBytes = 128 * 1024;
    private const int MostTurns = 16; // That one call of DoOwed runs: clients who ask again and again do not hold the thread for ever.

    /// <summary>
    /// True while the door has further requests at hand. Then a thread that brings one does not run the sleeping loop in its place (a lone client's
    /// way, which saves two wake-ups): it wakes the loop and brings the next, and all of them become one batch.
    /// </summary>
    public static bool HasMore
    {
        get => _hasMore;
        set => _hasMore = value;
    }

    /// <summary>
    /// Who brings requests now, if all he does with a result is to write an answer, and wait for nothing: then any thread of the node may run what follows. Null: that is the
    /// thread pool's, since a caller that blocks would hold up the log.
    /// </summary>
    public static IInlineCaller? Caller
    {
        get => _caller;
        set => _caller = value;
    }

    /// <summary>
    /// Lends this thread to the node for good: the requests that it brings while the node's own threads sleep are worked on here, all in one turn with one sync, and answered
    /// here, which saves the wake-ups; but only when it calls <see cref="DoOwed"/>. It must do that whenever it has brought its requests, before it waits for anything: until
    /// then the node stands still.
    /// </summary>
    /// <param name="waits">Called before the thread reads from the disk or syncs, so that another can take over; often, and must not throw.</param>
    public static void Lend(Action waits) => _waits = waits;

    /// <summary>True if this thread is lent: what is answered on it goes on while its clients ask.</summary>
    public static bool IsLent => _waits is not null;

    /// <summary>True if this thread owes the node something: <see cref="DoOwed"/> is to be called soon.</summary>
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

    /// <summary>Does what this thread owes the node; may take as long as the disk. Throws nothing.</summary>
    public static void DoOwed()
    {
        for (int turns = 0; IsOwing;)
        {
            if (_owedTurn is { } loop)
            {
                WakeDeferred(); // The system loop's fsync and replies must not wait for a data loop's turn.
                _owedTurn = null;
                if (turns++ < MostTurns) { loop.Help(); }
                else { loop.LeaveHelp(); }
            }
            else if (_deferred?.TryDequeue(out NodeLoop? data) == true)
            {
                if (data.Inbox.HelpOrWake(mayHelp: turns++ < MostTurns)) { data.Help(); }
            }
            else if (_owed is { } log)
            {
                _owed = null;
                log.SyncHere();
            }
        }
    }

    // True: this thread will run the sleeping loop's turn when it has brought all its requests.
    internal static bool TryOwe(NodeLoop loop)
    {
        if (_waits is null || _owedTurn is not null) { return false; }
        (_owedTurn, _owedCommands, _owedBytes) = (loop, 0, 0);
        return true;
    }

    // True: the caller posts to this data loop without a wake-up, because DoOwed will run it or wake it. Unlike an owed
    // turn, this keeps no other thread from doing so first.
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

    // Much work from several clients goes to the loop's own thread, so that parsing, syncing and applying overlap.
    internal static void NoteProposal(NodeLoop loop, int bytes)
    {
        if (_owedTurn != loop && _deferred is not { Count: > 0 }) { return; }
        (_owedCommands, _owedBytes) = (_owedCommands + 1, _owedBytes + bytes);
        if (_owedCommands == 1 || _owedBytes <= MaxInlineBytes) { return; }
        LeaveLoops();
    }

    // True: this thread will call SyncHere.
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
        BriefAnswers.NoteWait();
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

/// <summary>A caller that answers briefly; see <see cref="DoorThread.Caller"/>.</summary>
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
