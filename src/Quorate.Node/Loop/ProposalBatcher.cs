namespace Quorate.Node.Loop;

/// <summary>
/// Buffers the proposals that a thread reads from a connection in one pass, and posts them together to an event loop's
/// queue (its inbox). The event loop can then batch the proposals into one log entry. If the proposals were posted one
/// by one, the loop would start to replicate the first proposal in a separate entry.
/// </summary>
internal static class ProposalBatcher
{
    [ThreadStatic]
    private static bool _isOpen;

    [ThreadStatic]
    private static List<PendingProposal>? _buffered;

    [ThreadStatic]
    private static Inbox? _inbox; // The destination of the buffered proposals. Null if there are none.

    /// <summary>True if this thread is between <see cref="Begin"/> and <see cref="End"/>.</summary>
    public static bool IsOpen => _isOpen;

    /// <summary>Starts a pass. The thread must call <see cref="End"/> before it blocks.</summary>
    public static void Begin() => _isOpen = true;

    /// <summary>Ends the pass, and posts its proposals.</summary>
    public static void End()
    {
        _isOpen = false;
        Flush();
    }

    /// <summary>
    /// Buffers a proposal until the end of the pass. Returns false if the caller must post the proposal itself. In that
    /// case all previously buffered proposals have already been posted, so the order of the proposals is preserved.
    /// </summary>
    public static bool TryBuffer(NodeLoop loop, PendingProposal proposal)
    {
        if (!_isOpen) { return false; }

        // Only proposals for event loop 0 are buffered; proposals for the other loops are batched by
        // DoorThread.TryDeferWake. A proposal with a ProposalOrder is not buffered either: if the inbox rejects such a
        // proposal, its ProposalOrder must be marked as broken before the next command is proposed.
        bool mayBuffer = loop.Index == 0 && proposal.Order is null;
        if (!mayBuffer || _inbox != loop.Inbox) { Flush(); }

        // A single request is not buffered, so that the submitting thread can run the idle loop inline.
        if (!mayBuffer || (_inbox is null && !DoorThread.HasMoreRequests)) { return false; }
        _inbox = loop.Inbox;
        (_buffered ??= []).Add(proposal);
        return true;
    }

    /// <summary>Posts the proposals that are buffered so far.</summary>
    public static void Flush()
    {
        if (_inbox is not { } inbox || _buffered is not { } buffered) { return; }
        _inbox = null;
        inbox.PostProposals(buffered);
        buffered.Clear();
    }
}
