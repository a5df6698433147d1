namespace Quorate.Replication;

/// <summary>
/// Ordered requests that a busy replica cannot admit yet. A <see cref="CommandOrder"/> stands for one connection, whose
/// commands must be applied in the order in which they were sent. The requests wait here instead of being refused,
/// because the client would retry a refused request after the requests that it has sent in the meantime.
/// </summary>
/// <param name="getRejection">Returns the reason why the replica cannot admit a request now, or null.</param>
/// <param name="admit">Admits a request.</param>
internal sealed class HeldRequests(Func<ProposeRequest, RequestOutcome?> getRejection, Action<ProposeRequest> admit)
{
    private readonly Queue<CommandOrder> _orders = [];

    /// <summary>The size of all commands that wait.</summary>
    public long Bytes { get; private set; }

    /// <summary>True if no request waits.</summary>
    public bool IsEmpty => _orders.Count == 0;

    /// <summary>
    /// Queues a request behind the other requests of its connection. The request waits at most until its deadline.
    /// </summary>
    public void Add(CommandOrder order, ProposeRequest request)
    {
        if (order.AwaitingAdmission.Count == 0) { _orders.Enqueue(order); }
        order.AwaitingAdmission.Enqueue(request);
        Bytes += request.Command.Length;
    }

    /// <summary>Admits the requests for which there is room, and refuses those that cannot wait any longer.</summary>
    public void Release(long now)
    {
        for (int remaining = _orders.Count; remaining > 0; remaining--)
        {
            CommandOrder order = _orders.Dequeue();
            Release(order, now);
            if (order.AwaitingAdmission.Count > 0) { _orders.Enqueue(order); }
        }

        // Rotates the connections, so that no single connection can take all the capacity.
        if (_orders.Count > 1) { _orders.Enqueue(_orders.Dequeue()); }
    }

    /// <summary>
    /// Admits all requests, so that closing the replica completes them together with the pending requests.
    /// </summary>
    public void AdmitAll()
    {
        while (_orders.TryDequeue(out CommandOrder? order))
        {
            while (order.AwaitingAdmission.TryDequeue(out ProposeRequest? request)) { admit(request); }
        }

        Bytes = 0;
    }

    private void Release(CommandOrder order, long now)
    {
        while (order.AwaitingAdmission.TryPeek(out ProposeRequest? request))
        {
            RequestOutcome? rejection = order.IsBroken ? RequestOutcome.TooBusy : getRejection(request);
            if (rejection == RequestOutcome.TooBusy && !order.IsBroken && now < request.DeadlineTick) { return; }
            order.AwaitingAdmission.Dequeue();
            Bytes -= request.Command.Length;
            if (rejection is { } outcome) { request.Reject(outcome); }
            else { admit(request); }
        }
    }
}
