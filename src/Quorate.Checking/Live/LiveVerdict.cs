using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>
/// Checks a running workload (the load) for linearizability, for the dashboard of the lab, Quorate's interactive
/// fault-injection tool. The load reports each request before sending it and each response after receiving it, and
/// calls <see cref="Judge"/> once a second. Times are microseconds since the start of the run. Thread-safe.
/// </summary>
/// <param name="faults">Returns the faults injected so far, for diagrams and histories.</param>
public sealed class LiveVerdict(Func<IReadOnlyList<LoadFault>> faults)
{
    // About 100 MB. Older operations are discarded once they are checked.
    private const int MaxKept = 1_000_000;

    private readonly Lock _checkLock = new();
    private readonly Lock _stateLock = new();
    private readonly SortedDictionary<int, KeySet> _sets = [];

    // Each client's process number in the history. As in Jepsen, it changes after every unknown outcome.
    private readonly List<int> _processes = [];
    private readonly LoadFigures _figures = new();
    private int _lastProcess;
    private int _kept;
    private KeyCheckResult _discardedResult;
    private int _staleReads;
    private long _maxStaleness;
    private (int Read, int Keys) _finalReads;
    private Violation? _violation;

    /// <summary>True if a violation was found. Checking then stops until <see cref="Begin"/>.</summary>
    public bool IsViolated
    {
        get { lock (_stateLock) { return _violation is not null; } }
    }

    /// <summary>True if all operations have completed or timed out, and have been checked.</summary>
    public bool IsSettled
    {
        get { lock (_stateLock) { return _sets.Values.All(static set => set.IsSettled); } }
    }

    /// <summary>
    /// The verdict in a few words: <c>linearizable so far: 12,481 operations</c>, <c>VIOLATED: stale read</c> or
    /// <c>undecided</c>.
    /// </summary>
    public string Sentence
    {
        get { lock (_stateLock) { return SentenceOf(Sum(), _violation); } }
    }

    /// <summary>The explanation of the violation, with a text diagram, or null if there is none.</summary>
    public string? Explanation
    {
        get { lock (_stateLock) { return _violation?.Text; } }
    }

    /// <summary>Records a request that a client is about to send.</summary>
    /// <param name="question">The request.</param>
    /// <param name="node">The target node.</param>
    /// <param name="now">The time before the request is sent.</param>
    /// <returns>The operation to pass to <see cref="Ended"/>.</returns>
    public LoadOperation Asked(in LoadQuestion question, string node, long now)
    {
        lock (_stateLock)
        {
            int number = question.Key / LoadPlan.Keys;
            if (!_sets.TryGetValue(number, out KeySet? set))
            {
                // The history of discarded keys is gone, so their final reads are not checked.
                set = new();
                if (!question.IsLast) { _sets.Add(number, set); }
            }

            while (_processes.Count <= question.Client) { _processes.Add(++_lastProcess); }
            var operation = new LoadOperation(set, question, node, _processes[question.Client], now);
            set.Add(operation);
            _figures.Asked(question.Kind, now);
            if (++_kept > MaxKept) { DiscardOldSets(); }
            return operation;
        }
    }

    /// <summary>
    /// Records a response or a timeout. A response that arrives after the timeout must not be reported.
    /// </summary>
    /// <param name="operation">The result of <see cref="Asked"/>.</param>
    /// <param name="answer">The outcome.</param>
    /// <param name="now">The time after the whole response has arrived.</param>
    public void Ended(LoadOperation operation, in LoadAnswer answer, long now)
    {
        lock (_stateLock)
        {
            long staleness = operation.Set.End(operation, answer, now);
            _figures.Ended(operation, staleness > 0);
            if (staleness > 0) { _staleReads++; }
            _maxStaleness = Math.Max(_maxStaleness, staleness);
            if (answer.Outcome == LoadOutcome.Unknown) { _processes[operation.Question.Client] = ++_lastProcess; }
            if (operation.Question.IsLast && answer.Outcome == LoadOutcome.Ok) { _finalReads.Read++; }
        }
    }

    /// <summary>Records that the load has paused.</summary>
    public void Stopped(long now)
    {
        lock (_stateLock) { _figures.Stopped(now); }
    }

    /// <summary>
    /// Returns the keys that need a final read (<see cref="LoadPlan.ReadAgain"/>), and resets the count of final reads.
    /// The load reads these keys after all faults are healed and at the end of the run, to reveal lost writes.
    /// </summary>
    /// <param name="firstKey">Keys below this number are left out, because the load has deleted them.</param>
    public ImmutableArray<int> KeysToReadAgain(int firstKey = 0)
    {
        lock (_stateLock)
        {
            ImmutableArray<int> keys = [.. _sets.Values.SelectMany(static set => set.Keys).Where(k => k >= firstKey)];
            _finalReads = (0, keys.Length);
            return keys;
        }
    }

    /// <summary>Checks all key sets that have changed since the last call.</summary>
    public void Judge()
    {
        lock (_checkLock)
        {
            List<(KeySet Set, int Changes, LoadOperation[] Operations)> snapshots = [];
            lock (_stateLock)
            {
                if (_violation is not null) { return; }
                foreach (KeySet set in _sets.Values.Where(static set => set.IsChanged)) { snapshots.Add((set, set.Changes, set.Snapshot())); }
            }

            List<LoadOperation[]> failing = [];
            KeyCheckResult[] results = [.. snapshots.Select(snapshot => KeyCheckResult.Of(snapshot.Operations, withEventualReads: false, failing))];
            Violation? violation = failing.Count == 0 ? null : KeyCheckResult.Explain(failing, faults());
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
    public JsonObject JudgeEventualReads()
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
            sum += KeyCheckResult.Of(snapshot, withEventualReads: true, failing);
        }
        return ToJson(sum, failing.Count == 0 ? null : KeyCheckResult.Explain(failing, faults()));
    }

    /// <summary>Discards all state. Later requests must use new keys (<see cref="LoadPlan.ChangeKeys"/>).</summary>
    public void Begin()
    {
        lock (_checkLock)
        {
            lock (_stateLock)
            {
                _sets.Clear();
                (_kept, _discardedResult, _staleReads, _maxStaleness, _finalReads, _violation) =
                    (0, default, 0, 0, default, null);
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
            scene["load"] = _figures.ToJson(load, now);
            KeyCheckResult sum = Sum();
            if (sum == default && _violation is null) { return; }
            JsonObject verdict = ToJson(sum, _violation);
            (verdict["old"], verdict["oldest"]) = (_staleReads, _maxStaleness / 1000);
            if (_finalReads.Keys > 0) { verdict["again"] = new JsonArray(_finalReads.Read, _finalReads.Keys); }
            scene["verdict"] = verdict;
        }
    }

    /// <summary>Writes the history for <c>quorate check</c>.</summary>
    /// <param name="stream">The destination, which is closed afterwards.</param>
    /// <param name="about">Metadata about the run.</param>
    /// <param name="withEventualReads">True to include eventual reads, which are then checked like the others.</param>
    public void WriteHistory(Stream stream, JsonObject about, bool withEventualReads)
    {
        List<LoadOperation> operations;
        lock (_stateLock) { operations = [.. _sets.Values.SelectMany(static set => set.Snapshot())]; }
        if (!withEventualReads) { operations.RemoveAll(static operation => operation.Question.Kind == LoadKind.Eventual); }

        // Final reads come much later than their key set, and each process's events must be in time order.
        operations.Sort(static (a, b) => a.Invoked.CompareTo(b.Invoked));
        using var writer = new HistoryWriter(stream, Models.Register.Name, about);
        foreach (HistoryEvent line in faults().SelectMany(static fault => fault.ToHistory())) { writer.Write(line); }
        foreach (HistoryEvent line in operations.SelectMany(static operation => operation.ToHistory())) { writer.Write(line); }
    }

    private JsonObject ToJson(KeyCheckResult sum, Violation? violation)
    {
        var json = new JsonObject
        {
            ["kind"] = violation is not null ? "violated" : sum.IsUndecided ? "undecided" : "legal",
            ["text"] = SentenceOf(sum, violation),
            ["operations"] = sum.Answered,
            ["unknown"] = sum.Unknown,
        };
        if (violation is not null) { json["picture"] = ViolationPicture.Of(violation, faults()); }
        return json;
    }

    private static string SentenceOf(KeyCheckResult sum, Violation? violation) =>
        violation is not null ? $"VIOLATED: {violation.Rule}"
        : sum.IsUndecided ? "undecided"
        : string.Create(CultureInfo.InvariantCulture, $"linearizable so far: {sum.Answered:N0} operation{(sum.Answered == 1 ? "" : "s")}");

    private KeyCheckResult Sum() => _sets.Values.Aggregate(_discardedResult, static (sum, set) => sum + set.Result);

    // Discards the oldest key sets once they are settled. The newest two may still receive requests.
    private void DiscardOldSets()
    {
        while (_kept > MaxKept && _sets.Count > 2 && _sets.First() is { Value.IsSettled: true } oldest)
        {
            _kept -= oldest.Value.Count;
            _discardedResult += oldest.Value.Result;
            _sets.Remove(oldest.Key);
        }
    }
}
