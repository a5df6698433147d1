using System.Diagnostics.CodeAnalysis;

namespace Quorate.Replication;

/// <summary>
/// The pending requests that must be sent to the leader, for the first time or again. An ordered request has a
/// predecessor, the previous command of its connection. The request is sent after that predecessor, and is resent
/// whenever the predecessor is resent. A request that must wait for its predecessor is parked: it leaves the queue, and
/// returns when the predecessor is sent or removed.
/// </summary>
/// <param name="pending">All requests that wait for their command to be applied.</param>
internal sealed class UnsentRequests(PendingRequests pending)
{
    private readonly Queue<ProposeRequest> _queue = [];

    /// <summary>The number of queued requests.</summary>
    public int Count => _queue.Count;

    /// <summary>
    /// Queues a request that has just been assigned its sequence number, and links it to its predecessor.
    /// </summary>
    public void AddNew(ProposeRequest request)
    {
        (request.Predecessor, request.Successor, request.IsParked) = (request.Order?.LastSequence ?? 0, 0, false);
        request.Order?.LastSequence = request.Sequence;
        PredecessorOf(request)?.Successor = request.Sequence;
        Add(request);
    }

    /// <summary>Queues a request, unless it is queued already.</summary>
    public void Add(ProposeRequest request)
    {
        if (request.IsQueued) { return; }
        (request.IsQueued, request.IsParked) = (true, false);
        _queue.Enqueue(request);
    }

    /// <summary>Dequeues the next request that may be sent now, and marks it as sent.</summary>
    /// <param name="leaderKeepsOrder">
    /// True if the leader enforces the order of commands. If false, an ordered request waits until its predecessor is
    /// applied.
    /// </param>
    /// <param name="request">The request.</param>
    public bool TryDequeue(bool leaderKeepsOrder, [NotNullWhen(true)] out ProposeRequest? request)
    {
        while (_queue.TryDequeue(out request))
        {
            request.IsQueued = false;
            if (pending.Find(request.Sequence) != request) { continue; }
            if (request.Predecessor != 0 && !CheckPredecessor(request, leaderKeepsOrder)) { continue; }
            request.WasSent = true;
            if (pending.Find(request.Successor) is { } successor) { Add(successor); }
            return true;
        }

        return false;
    }

    /// <summary>Records that the request's command was applied, so its successor no longer has a predecessor.</summary>
    public void OnApplied(ProposeRequest request)
    {
        if (request.Order is not { } order) { return; }
        if (order.LastSequence == request.Sequence) { order.LastSequence = 0; }
        pending.Find(request.Successor)?.Predecessor = 0;
    }

    /// <summary>
    /// Records that the request is no longer pending, and queues its successor if the successor is parked.
    /// </summary>
    public void OnRemoved(ProposeRequest request)
    {
        if (pending.Find(request.Successor) is { IsParked: true } successor) { Add(successor); }
    }

    // Returns true if the request may be sent now. A request that was never sent is rejected if its predecessor has
    // failed.
    private bool CheckPredecessor(ProposeRequest request, bool leaderKeepsOrder)
    {
        if (PredecessorOf(request) is { } predecessor)
        {
            request.IsParked = predecessor.IsQueued || predecessor.IsParked || !leaderKeepsOrder;
            return !request.IsParked;
        }

        // The predecessor has failed. A request that was sent before may be in the log, so it waits for its deadline.
        if (request.WasSent) { return leaderKeepsOrder; }
        pending.Remove(request.Sequence);
        OnRemoved(request);
        request.Reject(RequestOutcome.NoLeader);
        return false;
    }

    private ProposeRequest? PredecessorOf(ProposeRequest request) =>
        pending.Find(request.Predecessor) is { } found && found.Order == request.Order ? found : null;
}
