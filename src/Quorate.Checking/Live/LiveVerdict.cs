using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>
/// Judges a load while it runs: does all that its clients were told fit linearizable registers? It hears of each question before it is sent and of each answer after it has
/// come; <see cref="Judge"/> is to be called once a second. Times are microseconds since the run began. Any thread.
/// </summary>
/// <param name="faults">Tells what was done to the nodes so far, for pictures and histories.</param>
public sealed class LiveVerdict(Func<IReadOnlyList<LoadFault>> faults)
{
    // Some 100 MB. What is older has been judged, and is forgotten.
    private const int MostKept = 1_000_000;

    private readonly Lock _judging = new();
    private readonly Lock _gate = new();
    private readonly SortedDictionary<int, KeySet> _sets = [];
    private readonly List<int> _processes = []; // By client: a new number after each question without an answer.
    private readonly LoadFigures _figures = new();
    private int _lastProcess;
    private int _kept;
    private KeyJudgement _forgotten;
    private int _old;
    private long _oldest;
    private (int Read, int Keys) _again;
    private Violation? _violation;

    /// <summary>Something was seen that cannot be. Nothing more is judged until <see cref="Begin"/>.</summary>
    public bool IsViolated
    {
        get { lock (_gate) { return _violation is not null; } }
    }

    /// <summary>All that was asked is answered or given up, and judged.</summary>
    public bool IsSettled
    {
        get { lock (_gate) { return _sets.Values.All(static set => set.IsSettled); } }
    }

    /// <summary>The verdict in a few words: <c>linearizable so far: 12,481 operations</c>, <c>VIOLATED: stale read</c> or <c>undecided</c>.</summary>
    public string Sentence
    {
        get { lock (_gate) { return SentenceOf(Sum(), _violation); } }
    }

    /// <summary>What cannot be, with a diagram for a terminal; null if all fits.</summary>
    public string? Explanation
    {
        get { lock (_gate) { return _violation?.Text; } }
    }

    /// <summary>A client is about to ask.</summary>
    /// <param name="question">What.</param>
    /// <param name="node">Whom.</param>
    /// <param name="now">The time, before it is sent.</param>
    /// <returns>To tell of the answer.</returns>
    public LoadOperation Asked(in LoadQuestion question, string node, long now)
    {
        lock (_gate)
        {
            int number = question.Key / LoadPlan.Keys;
            if (!_sets.TryGetValue(number, out KeySet? set))
            {
                // Of keys that are forgotten nobody knows what may be read: their last reads are not judged.
                set = new();
                if (!question.IsLast) { _sets.Add(number, set); }
            }

            while (_processes.Count <= question.Client) { _processes.Add(++_lastProcess); }
            var operation = new LoadOperation(set, question, node, _processes[question.Client], now);
            set.Add(operation);
            _figures.Asked(question.Kind, now);
            if (++_kept > MostKept) { Forget(); }
            return operation;
        }
    }

    /// <summary>The client has its answer, or waits no longer: what comes later is not told.</summary>
    /// <param name="operation">What <see cref="Asked"/> gave.</param>
    /// <param name="answer">What came of it.</param>
    /// <param name="now">The time, after all of the answer has come.</param>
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

    /// <summary>Nobody asks any more, until somebody does.</summary>
    public void Stopped(long now)
    {
        lock (_gate) { _figures.Stopped(now); }
    }

    /// <summary>The keys that are to be read once more when all is mended, and at the end (<see cref="LoadPlan.ReadAgain"/>): if an acknowledged write is gone by then, it shows.</summary>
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

    /// <summary>Judges all keys of which something is new: those in use, and those whose last answer has just come.</summary>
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

    /// <summary>Judges the eventual reads as if they promised as much as the others.</summary>
    /// <returns>The member <c>verdict</c> that this gives.</returns>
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

    /// <summary>Forgets all. The questions from now on are about other keys (<see cref="LoadPlan.ChangeKeys"/>).</summary>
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

    /// <summary>Adds the members <c>load</c> and <c>verdict</c> to a scene of the dashboard.</summary>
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

    /// <summary>Writes what was asked and heard, for <c>quorate check</c>.</summary>
    /// <param name="stream">Where to; it is closed.</param>
    /// <param name="about">What a reader should know of the run.</param>
    /// <param name="withEventualReads">Also the eventual reads, which then are judged like the others.</param>
    public void WriteHistory(Stream stream, JsonObject about, bool withEventualReads)
    {
        List<LoadOperation> operations;
        lock (_gate) { operations = [.. _sets.Values.SelectMany(static set => set.Look())]; }
        if (!withEventualReads) { operations.RemoveAll(static operation => operation.Question.Kind == LoadKind.Eventual); }
        operations.Sort(static (a, b) => a.Invoked.CompareTo(b.Invoked)); // Keys are read again much later, and a process's lines are in order.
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

    // The oldest, if they are judged; the last two may still be asked about.
    private void Forget()
    {
        while (_kept > MostKept && _sets.Count > 2 && _sets.First() is { Value.IsSettled: true } oldest)
        {
            _kept -= oldest.Value.Count;
            _forgotten += oldest.Value.Judgement;
            _sets.Remove(oldest.Key);
        }
    }
}
