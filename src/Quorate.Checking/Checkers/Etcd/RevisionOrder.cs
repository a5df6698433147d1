namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// Checks the order of revisions. Each write must have its own revision, and revisions must agree with real time. A
/// missing revision (a gap) is a revision that no acknowledged write created. A gap is legal only if a write of unknown
/// outcome may have created it.
/// </summary>
/// <remarks>
/// The deadline of a revision is the latest time at which the revision can have been created. That is the time of the
/// first response with an equal or higher revision. A write of unknown outcome can have created a gap only if the write
/// was sent by the gap's deadline. Deadlines never decrease as revisions increase, so one pass over the gaps suffices:
/// for the nth gap, at least n writes of unknown outcome must have been sent by its deadline.
/// </remarks>
internal sealed class RevisionOrder
{
    /// <summary>The revision of an empty store.</summary>
    public const long InitialRevision = 1;

    private readonly Findings _findings;
    private readonly EtcdOperation[] _byRevision;

    // Element i is the operation with the earliest response time in _byRevision[i..].
    private readonly EtcdOperation[] _firstObserver;

    /// <param name="operations">All operations of the history.</param>
    /// <param name="findings">Receives the violations.</param>
    public RevisionOrder(EtcdOperation[] operations, Findings findings)
    {
        _findings = findings;
        if (operations.FirstOrDefault(o => o is { Response: not null, Revision: < InitialRevision, Request: not (EtcdRequest.Watch or EtcdRequest.WatchNext) }) is { } tooLow)
        {
            findings.Add("revision too small", $"An answer names revision {tooLow.Revision}; an empty store is at {InitialRevision}, and nothing is before it.", tooLow);
        }

        Writes = [.. operations.Where(o => o.CreatedRevision).OrderBy(o => o.Revision).ThenBy(o => o.Invoked)];
        _byRevision = [.. operations.Where(o => o.Revision > 0).OrderBy(o => o.Revision)];
        _firstObserver = new EtcdOperation[_byRevision.Length];
        for (int i = _byRevision.Length - 1; i >= 0; i--)
        {
            EtcdOperation? later = i + 1 < _byRevision.Length ? _firstObserver[i + 1] : null;
            _firstObserver[i] = later is null || _byRevision[i].Returned < later.Returned ? _byRevision[i] : later;
        }
    }

    /// <summary>The writes with a known revision, sorted by revision.</summary>
    public EtcdOperation[] Writes { get; }

    /// <summary>The missing revisions, in order.</summary>
    public List<long> Gaps { get; } = [];

    /// <summary>
    /// Returns the time at which a client first observed this revision or a higher one, or <see cref="long.MaxValue"/>
    /// if no client did.
    /// </summary>
    public long Deadline(long revision) => FirstObserver(revision)?.Returned ?? long.MaxValue;

    /// <summary>Runs the checks and fills <see cref="Gaps"/>.</summary>
    /// <param name="unanswered">The request times of the writes with an unknown outcome.</param>
    public void Check(IEnumerable<long> unanswered)
    {
        CheckUnique();
        if (_findings.Violations.Count > 0) { return; }
        CheckGaps([.. unanswered.Order()]);
        CheckRealTime();
    }

    private void CheckUnique()
    {
        for (int i = 0; i < Writes.Length; i++)
        {
            EtcdOperation write = Writes[i];
            if (write.Revision == InitialRevision)
            {
                _findings.Add("revision too small", $"A change is said to be revision {write.Revision}, which is the empty store; the first is {InitialRevision + 1}.", write);
            }

            if (i > 0 && Writes[i - 1].Revision == write.Revision)
            {
                _findings.Add(
                    "revision used twice",
                    $"Two changes were both answered with revision {write.Revision}; every change makes a revision of its own.",
                    Writes[i - 1],
                    write);
            }
        }
    }

    private void CheckGaps(long[] unanswered)
    {
        long lastRevision = InitialRevision;
        int eligible = 0;
        foreach (EtcdOperation reported in Writes.Concat(_byRevision.TakeLast(1)))
        {
            for (long gap = lastRevision + 1; gap < reported.Revision
                || (gap == reported.Revision && !reported.CreatedRevision); gap++)
            {
                long deadline = Deadline(gap);
                while (eligible < unanswered.Length && unanswered[eligible] <= deadline) { eligible++; }
                Gaps.Add(gap);
                if (Gaps.Count > eligible)
                {
                    _findings.Add(
                        "revision nobody made",
                        $"Revision {gap} or a greater one was heard of at {deadline}, but by then no change had been asked for that could be "
                        + $"number {gap}: {Gaps.Count} revisions up to it have no answered change, and {eligible} unanswered changes had been asked.",
                        FirstObserver(gap));
                    return;
                }
            }

            lastRevision = Math.Max(lastRevision, reported.Revision);
        }
    }

    // The revision of a linearizable response must be at least the highest revision that any client observed before the
    // request. An operation that changed the store must have a strictly higher revision.
    private void CheckRealTime()
    {
        EtcdOperation[] byReturn = [.. _byRevision.OrderBy(o => o.Returned)];
        EtcdOperation? newest = null;
        int next = 0;
        foreach (EtcdOperation operation in _byRevision.Where(o => o.IsLinearizable).OrderBy(o => o.Invoked))
        {
            for (; next < byReturn.Length && byReturn[next].Returned < operation.Invoked; next++)
            {
                if (newest is null || byReturn[next].Revision > newest.Revision) { newest = byReturn[next]; }
            }

            if (newest is null) { continue; }
            if (operation.CreatedRevision && operation.Revision <= newest.Revision)
            {
                _findings.Add(
                    "revision goes back",
                    $"A change was asked for after revision {newest.Revision} had been heard of, and became revision {operation.Revision}; "
                    + "a later change has a greater revision.",
                    newest,
                    operation);
            }
            else if (operation.Revision < newest.Revision)
            {
                _findings.Add(
                    "stale answer",
                    $"An operation was asked after revision {newest.Revision} had been heard of, and was answered from revision {operation.Revision}; "
                    + "only a serializable read may be that old.",
                    newest,
                    operation);
            }
        }
    }

    private EtcdOperation? FirstObserver(long revision)
    {
        int low = 0;
        int high = _byRevision.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_byRevision[middle].Revision < revision) { low = middle + 1; } else { high = middle; }
        }

        return low < _firstObserver.Length ? _firstObserver[low] : null;
    }
}
