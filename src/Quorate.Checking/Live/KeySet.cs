namespace Quorate.Checking.Live;

/// <summary>
/// Ten keys that the generated workload (<see cref="LoadPlan"/>) used at the same time, and all operations on those
/// keys. <see cref="LiveChecker"/> checks each key set independently. Its state lock guards this object.
/// </summary>
internal sealed class KeySet
{
    private readonly List<LoadOperation> _operations = [];

    // For each key: the revisions of its acknowledged writes in increasing order, each with its acknowledgement time.
    private readonly List<(long Revision, long At)>[] _acknowledged = [.. Enumerable.Range(0, LoadPlan.KeysPerSet).Select(static _ => new List<(long, long)>())];
    private int _checkedChanges;
    private int _inFlight;

    /// <summary>The number of requests and completions so far.</summary>
    public int Changes { get; private set; }

    /// <summary>True if a request or completion was added since the last check.</summary>
    public bool NeedsCheck => Changes != _checkedChanges;

    /// <summary>True if all operations have completed or timed out, and have been checked.</summary>
    public bool IsFullyChecked => _inFlight == 0 && !NeedsCheck;

    /// <summary>True if any operation is an eventually consistent read.</summary>
    public bool HasEventualReads { get; private set; }

    /// <summary>The number of operations, and of the records that they have read.</summary>
    public int Count { get; private set; }

    /// <summary>The result of the last check.</summary>
    public KeyCheckResult Result { get; private set; }

    /// <summary>The keys that have operations.</summary>
    public IEnumerable<int> Keys => _operations.Select(static operation => operation.Request.Key).Distinct();

    /// <summary>Records a request.</summary>
    public void Add(LoadOperation operation)
    {
        _operations.Add(operation);
        Count++;
        Changes++;
        _inFlight++;
        HasEventualReads |= operation.Request.Kind == LoadKind.Eventual;
    }

    /// <summary>Records a completion.</summary>
    /// <returns>
    /// For an eventually consistent read that returned a stale value: how long that value had been stale when the read
    /// was sent, in microseconds. Otherwise 0.
    /// </returns>
    public long Complete(LoadOperation operation, in LoadResponse answer, long now)
    {
        operation.Complete(answer, now);
        Count += answer.Records?.Count ?? 0;
        Changes++;
        _inFlight--;
        if (answer.Outcome != LoadOutcome.Ok || operation.Request.Kind == LoadKind.Linearizable) { return 0; }
        List<(long Revision, long At)> acknowledged = _acknowledged[operation.Request.Key % LoadPlan.KeysPerSet];
        long revision = answer.Revision;
        if (operation.Request.Kind == LoadKind.Write)
        {
            if (acknowledged.Count == 0 || revision > acknowledged[^1].Revision) { acknowledged.Add((revision, now)); }
            return 0;
        }

        // The value became stale when a newer write was first acknowledged.
        int newer = acknowledged.FindIndex(write => write.Revision > revision);
        return newer < 0 ? 0 : Math.Max(0, operation.Invoked - acknowledged[newer].At);
    }

    /// <summary>Returns a snapshot of the operations, for use outside the lock.</summary>
    public LoadOperation[] Snapshot() => [.. _operations.Select(static operation => operation.Response.Outcome == LoadOutcome.Open ? operation.Copy() : operation)];

    /// <summary>
    /// Stores the result of checking a snapshot. <paramref name="changes"/> is the value that <see cref="Changes"/> had
    /// when the snapshot was taken.
    /// </summary>
    public void SetResult(int changes, KeyCheckResult result)
    {
        _checkedChanges = changes;
        Result = result;
    }
}
