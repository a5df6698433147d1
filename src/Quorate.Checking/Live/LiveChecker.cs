using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>
/// Checks a running workload against a model. The results appear on the dashboard of the lab, Quorate's interactive
/// fault-injection tool. The workload reports each request before sending it and each response after receiving it, and
/// calls <see cref="Check"/> periodically. Times are microseconds since the start of the run. Thread-safe.
/// </summary>
/// <param name="faults">Returns the faults injected so far, for diagrams and histories.</param>
public sealed class LiveChecker(Func<IReadOnlyList<LoadFault>> faults)
{
    // The number of operations to retain, which take about 100 MB. Older operations are discarded once they are
    // checked.
    private const int MaxRetained = 1_000_000;

    private readonly Lock _checkLock = new();
    private readonly Lock _stateLock = new();
    private readonly SortedDictionary<int, KeySet> _sets = [];

    // Each client's process number in the history. As in Jepsen, it changes after every unknown outcome.
    private readonly List<int> _processes = [];
    private readonly LoadStatistics _statistics = new();
    private readonly HashSet<int> _unverifiedKeys = [];
    private int _lastProcess;
    private KeyCheckResult _discardedResult;
    private int _staleReads;
    private long _maxStaleness;
    private int _keysToVerify;
    private Violation? _violation;

    /// <summary>What the requests mean. Default: linearizable registers.</summary>
    public LoadModel Model { get; init; } = LoadModel.Register;

    /// <summary>True if a violation was found. Checking then stops until <see cref="Reset"/>.</summary>
    public bool IsViolated
    {
        get { lock (_stateLock) { return _violation is not null; } }
    }

    /// <summary>True if all operations have completed or timed out, and have been checked.</summary>
    public bool IsFullyChecked
    {
        get { lock (_stateLock) { return _sets.Values.All(static set => set.IsFullyChecked); } }
    }

    /// <summary>
    /// The verdict in a few words: <c>linearizable so far: 12,481 operations</c>, <c>VIOLATED: stale read</c> or
    /// <c>undecided</c>.
    /// </summary>
    public string Summary
    {
        get { lock (_stateLock) { return SummaryOf(TotalResult(), _violation); } }
    }

    /// <summary>The explanation of the violation, with a text diagram, or null if there is none.</summary>
    public string? Explanation
    {
        get { lock (_stateLock) { return _violation?.Text; } }
    }

    /// <summary>Records a request that a client is about to send.</summary>
    /// <param name="request">The request.</param>
    /// <param name="node">The target node.</param>
    /// <param name="now">The time before the request is sent.</param>
    /// <returns>The operation to pass to <see cref="RecordCompletion"/>.</returns>
    public LoadOperation RecordRequest(in LoadRequest request, string node, long now)
    {
        lock (_stateLock)
        {
            int number = request.Key / LoadPlan.KeysPerSet;
            if (!_sets.TryGetValue(number, out KeySet? set))
            {
                // A final read finds no key set if the history of its key was discarded. Such a read is not checked.
                set = new();
                if (!request.IsFinalRead)
                {
                    _sets.Add(number, set);
                    DiscardOldSets();
                }
            }

            while (_processes.Count <= request.Client) { _processes.Add(++_lastProcess); }
            var operation = new LoadOperation(set, request, node, _processes[request.Client], now);
            set.Add(operation);
            _statistics.RecordRequest(request.Kind, now);
            return operation;
        }
    }

    /// <summary>
    /// Records a response or a timeout. A response that arrives after the timeout must not be reported.
    /// </summary>
    /// <param name="operation">The result of <see cref="RecordRequest"/>.</param>
    /// <param name="response">The outcome.</param>
    /// <param name="now">The time after the whole response has arrived.</param>
    public void RecordCompletion(LoadOperation operation, in LoadResponse response, long now)
    {
        lock (_stateLock)
        {
            long staleness = operation.Set.Complete(operation, response, now);
            _statistics.RecordCompletion(
                operation.Request.Kind, operation.Node, response.Outcome, operation.Invoked, now, staleness > 0);
            if (staleness > 0) { _staleReads++; }
            _maxStaleness = Math.Max(_maxStaleness, staleness);
            if (response.Outcome == LoadOutcome.Unknown) { _processes[operation.Request.Client] = ++_lastProcess; }
            if (operation.Request.IsFinalRead && Model.EndsFinalRead(response))
            {
                _unverifiedKeys.Remove(operation.Request.Key);
            }
        }
    }

    /// <summary>Records that the workload has paused.</summary>
    public void RecordPause(long now)
    {
        lock (_stateLock) { _statistics.RecordPause(now); }
    }

    /// <summary>
    /// Returns the keys that need a final read (<see cref="LoadPlan.QueueFinalReads"/>), and resets the count of final
    /// reads. To reveal lost writes, the workload reads these keys after all faults are healed and at the end of the
    /// run.
    /// </summary>
    /// <param name="firstKey">Keys below this number are omitted, because the workload has deleted them.</param>
    public ImmutableArray<int> BeginFinalReads(int firstKey = 0)
    {
        lock (_stateLock)
        {
            ImmutableArray<int> keys = [.. _sets.Values.SelectMany(static set => set.Keys).Where(k => k >= firstKey)];
            _unverifiedKeys.Clear();
            _unverifiedKeys.UnionWith(keys);
            _keysToVerify = keys.Length;
            return keys;
        }
    }

    /// <summary>Checks all key sets that have changed since the last call.</summary>
    public void Check()
    {
        lock (_checkLock)
        {
            List<(KeySet Set, int Changes, LoadOperation[] Operations)> snapshots = [];
            lock (_stateLock)
            {
                if (_violation is not null) { return; }
                foreach (KeySet set in _sets.Values.Where(static set => set.NeedsCheck)) { snapshots.Add((set, set.Changes, set.Snapshot())); }
            }

            List<LoadOperation[]> failing = [];
            KeyCheckResult[] results =
                [.. snapshots.Select(one => KeyCheckResult.Check(Model, one.Operations, false, failing))];
            Violation? violation = failing.Count == 0 ? null : KeyCheckResult.Explain(Model, failing, faults());
            lock (_stateLock)
            {
                for (int i = 0; i < snapshots.Count; i++)
                {
                    snapshots[i].Set.SetResult(snapshots[i].Changes, results[i]);
                }
                _violation = violation;
            }
        }
    }

    /// <summary>Checks the eventually consistent reads as if they were linearizable.</summary>
    /// <returns>The resulting <c>verdict</c> field for the dashboard.</returns>
    public JsonObject CheckEventualReads()
    {
        List<LoadOperation[]> snapshots;
        KeyCheckResult sum;
        lock (_stateLock)
        {
            snapshots =
                [.. _sets.Values.Where(static set => set.HasEventualReads).Select(static set => set.Snapshot())];
            sum = _sets.Values.Where(static set => !set.HasEventualReads).Aggregate(_discardedResult, static (sum, set) => sum + set.Result);
        }

        List<LoadOperation[]> failing = [];
        foreach (LoadOperation[] snapshot in snapshots)
        {
            sum += KeyCheckResult.Check(Model, snapshot, withEventualReads: true, failing);
        }
        return ToJson(sum, failing.Count == 0 ? null : KeyCheckResult.Explain(Model, failing, faults()));
    }

    /// <summary>
    /// Discards the recorded operations and the verdict, but keeps the workload statistics. Later requests must use new
    /// keys (<see cref="LoadPlan.ChangeKeys"/>).
    /// </summary>
    public void Reset()
    {
        lock (_checkLock)
        {
            lock (_stateLock)
            {
                _sets.Clear();
                (_discardedResult, _staleReads, _maxStaleness, _keysToVerify, _violation) = (default, 0, 0, 0, null);
            }
        }
    }

    /// <summary>
    /// Adds the fields <c>load</c> and <c>verdict</c> to a scene, which is the JSON document that the dashboard
    /// renders.
    /// </summary>
    public void AddTo(JsonObject scene, LoadSettings load, long now)
    {
        lock (_stateLock)
        {
            scene["load"] = _statistics.ToJson(load, now);
            KeyCheckResult sum = TotalResult();
            if (sum == default && _violation is null) { return; }
            JsonObject verdict = ToJson(sum, _violation);
            (verdict["old"], verdict["oldest"]) = (_staleReads, _maxStaleness / 1000);
            if (_keysToVerify > 0)
            {
                verdict["again"] = new JsonArray(_keysToVerify - _unverifiedKeys.Count, _keysToVerify);
            }

            scene["verdict"] = verdict;
        }
    }

    /// <summary>Writes the history for <c>quorate check</c>.</summary>
    /// <param name="stream">The destination stream, which this method closes.</param>
    /// <param name="metadata">Metadata about the run.</param>
    /// <param name="withEventualReads">
    /// True to include eventually consistent reads, which <c>quorate check</c> then treats as linearizable reads.
    /// </param>
    public void WriteHistory(Stream stream, JsonObject metadata, bool withEventualReads)
    {
        List<LoadOperation> operations;
        lock (_stateLock) { operations = [.. _sets.Values.SelectMany(static set => set.Snapshot())]; }
        if (!withEventualReads) { operations.RemoveAll(static operation => operation.Request.Kind == LoadKind.Eventual); }

        // Final reads occur much later than the other operations of their key set. Sort the operations, because the
        // events of each process must be in time order.
        operations = [.. operations.OrderBy(static operation => operation.Invoked)];
        using var writer = new HistoryWriter(stream, Model.Checker.Name, metadata);
        foreach (HistoryEvent line in Model.ToHistory(operations, faults())) { writer.Write(line); }
    }

    private JsonObject ToJson(KeyCheckResult sum, Violation? violation)
    {
        var json = new JsonObject
        {
            ["kind"] = violation is not null ? "violated" : sum.IsUndecided ? "undecided" : "legal",
            ["text"] = SummaryOf(sum, violation),
            ["operations"] = sum.Answered,
            ["unknown"] = sum.Unknown,
        };
        if (violation is not null) { json["picture"] = ViolationDiagram.ToJson(violation, faults()); }
        return json;
    }

    private string SummaryOf(KeyCheckResult sum, Violation? violation) =>
        violation is not null ? $"VIOLATED: {violation.Rule}"
        : sum.IsUndecided ? "undecided"
        : string.Create(
            CultureInfo.InvariantCulture,
            $"{Model.Promise} so far: {sum.Answered:N0} operation{(sum.Answered == 1 ? "" : "s")}");

    private KeyCheckResult TotalResult() =>
        _sets.Values.Aggregate(_discardedResult, static (sum, set) => sum + set.Result);

    // Discards the oldest key sets once they are fully checked. The two newest sets are kept, because they may still
    // receive requests.
    private void DiscardOldSets()
    {
        int retained = _sets.Values.Sum(static set => set.Count);
        while (retained > MaxRetained && _sets.Count > 2 && _sets.First() is { Value.IsFullyChecked: true } oldest)
        {
            retained -= oldest.Value.Count;
            _discardedResult += oldest.Value.Result;
            _sets.Remove(oldest.Key);
        }
    }
}
