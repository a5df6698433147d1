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

    private readonly Lock _judging = new();
    private readonly Lock _gate = new();
    private readonly SortedDictionary<int, KeySet> _sets = [];

    // Each client's process number in the history. As in Jepsen, it changes after every unknown outcome.
    private readonly List<int> _processes = [];
    private readonly LoadFigures _figures = new();
    private int _lastProcess;
    private int _kept;
    private KeyJudgement _forgotten;
    private int _old;
    private long _oldest;
    private (int Read, int Keys) _again;
    private Violation? _violation;

    /// <summary>True if a violation was found. Checking then stops until <see cref="Begin"/>.</summary>
    public bool IsViolated
    {
        get { lock (_gate) { return _violation is not null; } }
    }

    /// <summary>True if all operations have completed or timed out, and have been checked.</summary>
    public bool IsSettled
    {
        get { lock (_gate) { return _sets.Values.All(static set => set.IsSettled); } }
    }

    /// <summary>
    /// The verdict in a few words: <c>linearizable so far: 12,481 operations</c>, <c>VIOLATED: stale read</c> or
    /// <c>undecided</c>.
    /// </summary>
    public string Sentence
    {
        get { lock (_gate) { return SentenceOf(Sum(), _violation); } }
    }

    /// <summary>The explanation of the violation, with a text diagram, or null if there is none.</summary>
    public string? Explanation
    {
        get { lock (_gate) { return _violation?.Text; } }
    }

    /// <summary>Records a request that a client is about to send.</summary>
    /// <param name="question">The request.</param>
    /// <param name="node">The target node.</param>
    /// <param name="now">The time before the request is sent.</param>
    /// <returns>The operation to pass to <see cref="Ended"/>.</returns>
    public LoadOperation Asked(in LoadQuestion question, string node, long now)
    {
        lock (_gate)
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
            if (++_kept > MaxKept) { Forget(); }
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
        lock (_gate)
        {
            long late = operation.Set.End(operation, answer, now);
            _figures.Ended(operation, late > 0);
            if (late > 0) { _old++; }
            _oldest = Math.Max(_oldest, late);
            if (answer.Outcome == LoadOutcome.Unknown) { _processes[operation.Question.Client] = ++_lastProcess; }
            if (operation.Question.IsLast && answer.Outcome == LoadOutcome.Ok) { _again.Read++; }
        }
    }

    /// <summary>Records that the load has paused.</summary>
    public void Stopped(long now)
    {
        lock (_gate) { _figures.Stopped(now); }
    }

    /// <summary>
    /// Returns the keys to read once more after all faults are healed, and at the end
    /// (<see cref="LoadPlan.ReadAgain"/>). Those reads reveal lost writes.
    /// </summary>
    /// <param name="firstKey">Keys below this number are left out, because the load has deleted them.</param>
    public ImmutableArray<int> KeysToReadAgain(int firstKey = 0)
    {
        lock (_gate)
        {
            ImmutableArray<int> keys = [.. _sets.Values.SelectMany(static set => set.Keys).Where(k => k >= firstKey)];
            _again = (0, keys.Length);
            return keys;
        }
    }

    /// <summary>Checks all key sets that have changed since the last call.</summary>
    public void Judge()
    {
        lock (_judging)
        {
            List<(KeySet Set, int Changes, LoadOperation[] Operations)> looks = [];
            lock (_gate)
            {
                if (_violation is not null) { return; }
                foreach (KeySet set in _sets.Values.Where(static set => set.IsChanged)) { looks.Add((set, set.Changes, set.Look())); }
            }

            List<LoadOperation[]> failing = [];
            KeyJudgement[] judgements = [.. looks.Select(look => KeyJudgement.Of(look.Operations, withEventualReads: false, failing))];
            Violation? violation = failing.Count == 0 ? null : KeyJudgement.Explain(failing, faults());
            lock (_gate)
            {
                for (int i = 0; i < looks.Count; i++) { looks[i].Set.Judged(looks[i].Changes, judgements[i]); }
                _violation = violation;
            }
        }
    }

    /// <summary>Checks the eventually consistent reads as if they were linearizable.</summary>
    /// <returns>The resulting <c>verdict</c> field for the dashboard.</returns>
    public JsonObject JudgeEventualReads()
    {
        List<LoadOperation[]> looks;
        KeyJudgement sum;
        lock (_gate)
        {
            looks = [.. _sets.Values.Where(static set => set.HasEventualReads).Select(static set => set.Look())];
            sum = _sets.Values.Where(static set => !set.HasEventualReads).Aggregate(_forgotten, static (sum, set) => sum + set.Judgement);
        }

        List<LoadOperation[]> failing = [];
        foreach (LoadOperation[] look in looks) { sum += KeyJudgement.Of(look, withEventualReads: true, failing); }
        return ToJson(sum, failing.Count == 0 ? null : KeyJudgement.Explain(failing, faults()));
    }

    /// <summary>Discards all state. Later requests must use new keys (<see cref="LoadPlan.ChangeKeys"/>).</summary>
    public void Begin()
    {
        lock (_judging)
        {
            lock (_gate)
            {
                _sets.Clear();
                (_kept, _forgotten, _old, _oldest, _again, _violation) = (0, default, 0, 0, default, null);
            }
        }
    }

    /// <summary>
    /// Adds the fields <c>load</c> and <c>verdict</c> to a scene, which is the JSON document that the dashboard
    /// renders.
    /// </summary>
    public void AddTo(JsonObject scene, LoadSettings load, long now)
    {
        lock (_gate)
        {
            scene["load"] = _figures.ToJson(load, now);
            KeyJudgement sum = Sum();
            if (sum == default && _violation is null) { return; }
            JsonObject verdict = ToJson(sum, _violation);
            (verdict["old"], verdict["oldest"]) = (_old, _oldest / 1000);
            if (_again.Keys > 0) { verdict["again"] = new JsonArray(_again.Read, _again.Keys); }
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
        lock (_gate) { operations = [.. _sets.Values.SelectMany(static set => set.Look())]; }
        if (!withEventualReads) { operations.RemoveAll(static operation => operation.Question.Kind == LoadKind.Eventual); }

        // Final reads come much later than their key set, and each process's events must be in time order.
        operations.Sort(static (a, b) => a.Invoked.CompareTo(b.Invoked));
        using var writer = new HistoryWriter(stream, Models.Register.Name, about);
        foreach (HistoryEvent line in faults().SelectMany(static fault => fault.ToHistory())) { writer.Write(line); }
        foreach (HistoryEvent line in operations.SelectMany(static operation => operation.ToHistory())) { writer.Write(line); }
    }

    private JsonObject ToJson(KeyJudgement sum, Violation? violation)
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

    private static string SentenceOf(KeyJudgement sum, Violation? violation) =>
        violation is not null ? $"VIOLATED: {violation.Rule}"
        : sum.IsUndecided ? "undecided"
        : string.Create(CultureInfo.InvariantCulture, $"linearizable so far: {sum.Answered:N0} operation{(sum.Answered == 1 ? "" : "s")}");

    private KeyJudgement Sum() => _sets.Values.Aggregate(_forgotten, static (sum, set) => sum + set.Judgement);

    // Discards the oldest key sets once they are settled. The newest two may still receive requests.
    private void Forget()
    {
        while (_kept > MaxKept && _sets.Count > 2 && _sets.First() is { Value.IsSettled: true } oldest)
        {
            _kept -= oldest.Value.Count;
            _forgotten += oldest.Value.Judgement;
            _sets.Remove(oldest.Key);
        }
    }
}
