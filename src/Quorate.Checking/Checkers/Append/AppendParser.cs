using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>
/// Parses the transactions of a list-append history. Each step of a transaction appends a value to a list or reads a
/// whole list. The parser also reports reads that contradict an earlier step of the same transaction.
/// </summary>
internal sealed class AppendParser
{
    private readonly AppendFindings _findings;
    private readonly Dictionary<string, AppendList> _lists = [];

    public AppendParser(AppendFindings findings) => _findings = findings;

    public IReadOnlyCollection<AppendList> Lists => _lists.Values;

    public List<Transaction> Transactions { get; } = [];

    /// <exception cref="HistoryException">The operation is not a transaction over lists.</exception>
    public void Parse(HistoryOperation operation)
    {
        if (operation.Function != "txn")
        {
            throw new HistoryException(operation.Invoke.Line, $"the append model knows txn, and this is \"{operation.Function}\".");
        }

        var transaction = new Transaction(operation);
        Transactions.Add(transaction);
        bool isAnswered = operation.Outcome == HistoryOutcome.Ok;
        HistoryEvent line = isAnswered ? operation.Completion! : operation.Invoke;
        var views = new Dictionary<AppendList, ListView>();
        foreach ((bool isAppend, string key, JsonElement value) in StepsOf(line))
        {
            if (!_lists.TryGetValue(key, out AppendList? list)) { _lists.Add(key, list = new AppendList(key)); }
            if (!views.TryGetValue(list, out ListView? view)) { views.Add(list, view = new ListView()); }
            if (isAppend) { AddAppend(transaction, list, view, value, line); }
            else if (isAnswered) { AddRead(transaction, list, view, value, line); }
        }
    }

    /// <summary>Formats a transaction's steps on one line: "append x 1, r y [2 3]".</summary>
    public static string LabelOf(HistoryOperation operation)
    {
        bool isAnswered = operation.Outcome == HistoryOutcome.Ok;
        IEnumerable<string> steps = StepsOf(isAnswered ? operation.Completion! : operation.Invoke).Select(step => step.IsAppend
            ? $"append {step.Key} {Values.CanonicalText(step.Value)}"
            : isAnswered ? $"r {step.Key} {FormatList(step.Value)}" : $"r {step.Key}");
        string end = operation.Outcome switch { HistoryOutcome.Ok => "", HistoryOutcome.Failed => ": aborted", _ => ": no answer" };
        return string.Join(", ", steps) + end;
    }

    private static string FormatList(JsonElement list)
    {
        if (list.ValueKind != JsonValueKind.Array) { return "[]"; }
        string[] values = [.. list.EnumerateArray().Select(v => Values.CanonicalText(v) ?? Values.None)];
        return values.Length <= 6 ? $"[{string.Join(' ', values)}]" : $"[.. {values.Length - 5} .. {string.Join(' ', values[^5..])}]";
    }

    private static IEnumerable<(bool IsAppend, string Key, JsonElement Value)> StepsOf(HistoryEvent line)
    {
        if (line.Value.ValueKind != JsonValueKind.Array) { throw InvalidSteps(line); }
        foreach (JsonElement step in line.Value.EnumerateArray())
        {
            if (step.ValueKind != JsonValueKind.Array || step.GetArrayLength() != 3 || step[0].ValueKind != JsonValueKind.String) { throw InvalidSteps(line); }
            string key = step[1].ValueKind switch
            {
                JsonValueKind.String => step[1].GetString()!,
                JsonValueKind.Number => step[1].GetRawText(),
                _ => throw InvalidSteps(line),
            };
            yield return step[0].GetString() switch
            {
                "append" => (true, key, step[2]),
                "r" => (false, key, step[2]),
                _ => throw InvalidSteps(line),
            };
        }
    }

    private static HistoryException InvalidSteps(HistoryEvent line) => new(
        line.Line, "the \"value\" of txn must be a list of steps, each [\"append\", key, value] or [\"r\", key, null], in the answer [\"r\", key, [values]].");

    private static void AddAppend(Transaction transaction, AppendList list, ListView view, JsonElement value, HistoryEvent line)
    {
        string text = Values.CanonicalText(value) ?? throw new HistoryException(line.Line, "null cannot be appended.");
        var append = new ListAppend(transaction, list, text);
        if (!list.Appends.TryAdd(text, append))
        {
            throw new HistoryException(
                line.Line,
                $"{text} is appended to {list.Name} a second time{Values.LineSuffix(list.Appends[text].Txn.Source.Invoke)}; give every append to a list a value of its own.");
        }

        if (view.LastAppend is { } earlier) { earlier.IsFinal = false; }
        view.LastAppend = append;
        view.OwnAppends.Add(text);
        transaction.Appends.Add(append);
    }

    private void AddRead(Transaction transaction, AppendList list, ListView view, JsonElement value, HistoryEvent line)
    {
        string[] observed = value.ValueKind switch
        {
            JsonValueKind.Null => [], // Null represents an empty list.
            JsonValueKind.Array =>
                [.. value.EnumerateArray().Select(v => Values.CanonicalText(v) ?? throw InvalidSteps(line))],
            _ => throw InvalidSteps(line),
        };
        int externalCount = observed.Length - view.OwnAppends.Count;
        bool endsWithOwnAppends =
            externalCount >= 0 && observed.AsSpan(externalCount).SequenceEqual(view.OwnAppends.ToArray());
        bool isConsistent = endsWithOwnAppends
            && (view.ExternalValues is null || observed.AsSpan(0, externalCount).SequenceEqual(view.ExternalValues));
        if (!isConsistent)
        {
            string expected = view.ExternalValues is null ? $"ends in what it had appended itself, {string.Join(' ', view.OwnAppends)}" : $"is {string.Join(' ', [.. view.ExternalValues, .. view.OwnAppends])}";
            _findings.Add(
                "internal inconsistency",
                $"A transaction reads {list.Name} and does not find its own past: after what it did before, the list {expected}.",
                transaction);
            return;
        }

        view.ExternalValues ??= observed[..externalCount];
        var read = new ListRead(transaction, list, view.ExternalValues);
        if (transaction.Reads.Any(r => r.List == list)) { return; } // A repeated read adds no information.
        transaction.Reads.Add(read);
        list.Reads.Add(read);
    }

    /// <summary>
    /// One transaction's view of one list: the values that other transactions appended, as the transaction's first read
    /// returned them, and the transaction's own appends.
    /// </summary>
    private sealed class ListView
    {
        public string[]? ExternalValues { get; set; }

        public List<string> OwnAppends { get; } = [];

        public ListAppend? LastAppend { get; set; }
    }
}
