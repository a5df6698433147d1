using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>
/// The model of grow-only sets. An operation's key names a set. <c>add</c> adds a value that is unique in the history,
/// and <c>read</c> returns all values.
/// </summary>
/// <remarks>
/// The check is exact and needs no search. A read follows the adds that it observed, and precedes all other adds. The
/// results of the reads must therefore be totally ordered by set inclusion, and each add belongs just before the first
/// read that observed it. One pass then checks that this order agrees with the real-time order. Failed and unanswered
/// reads are ignored, as are unanswered adds that were never observed.
/// </remarks>
internal sealed class SetModel : IModel
{
    public string Name => "set";

    public string Description =>
        "A grow-only set is linearizable. No acknowledged add is lost, reads return only added values, "
        + "and a value that was read never disappears.";

    public Verdict Check(History history, CheckOptions options)
    {
        var keys = new SortedDictionary<string, SetHistory>(StringComparer.Ordinal);
        foreach (HistoryOperation operation in history.Operations)
        {
            string key = operation.Key ?? "";
            if (!keys.TryGetValue(key, out SetHistory? set)) { keys.Add(key, set = new SetHistory(key)); }
            set.Record(operation);
        }

        return new Verdict
        {
            Model = Name,
            Operations = history.Operations.Count,
            UnknownCount = history.UnknownCount,
            Keys = keys.Count,
            Statistics = [Values.FormatCount(keys.Values.Sum(set => set.ReadCount), "read"), Values.FormatCount(keys.Values.Sum(set => set.AcknowledgedCount), "acknowledged add")],
            Violations = [.. keys.Values.SelectMany(set => set.FindViolations())],
        };
    }
}

/// <summary>The operations of one grow-only set.</summary>
internal sealed class SetHistory
{
    private readonly string _nameSuffix;
    private readonly Dictionary<string, Element> _elements = [];
    private readonly List<SetRead> _reads = [];
    private readonly Dictionary<(string Rule, string Message), Finding> _findings = [];

    public SetHistory(string key) => _nameSuffix = key.Length == 0 ? "" : $" of {key}";

    /// <summary>The number of answered reads.</summary>
    public int ReadCount => _reads.Count;

    /// <summary>The number of acknowledged adds.</summary>
    public int AcknowledgedCount => _elements.Values.Count(e => e.Add is { Outcome: HistoryOutcome.Ok });

    public void Record(HistoryOperation operation)
    {
        switch (operation.Function)
        {
            case "add":
                string value = Values.CanonicalText(operation.Invoke.Value)
                    ?? throw new HistoryException(operation.Invoke.Line, "add has no \"value\"; it must name the value to be added.");
                Element element = ElementOf(value);
                if (element.Add is { } earlier)
                {
                    throw new HistoryException(
                        operation.Invoke.Line,
                        $"{value} is added a second time{Values.LineSuffix(earlier.Invoke)}; give every add a value of its own, or a read does not tell which it saw.");
                }

                element.Add = operation;
                break;
            case "read" when operation.Outcome == HistoryOutcome.Ok:
                _reads.Add(new SetRead(operation, Observed(operation)));
                break;
            case "read":
                break;
            default:
                throw new HistoryException(operation.Invoke.Line, $"the set model knows add and read, and this is \"{operation.Function}\".");
        }
    }

    /// <summary>Checks the set and returns its violations.</summary>
    public IEnumerable<Violation> FindViolations()
    {
        CheckReadValues();
        CheckLostAdds();
        CheckInclusion();
        if (_findings.Count == 0) { CheckRealTime(); }
        return _findings.Select(f => f.Value.ToViolation(f.Key.Rule, f.Key.Message));
    }

    private List<Element> Observed(HistoryOperation read)
    {
        JsonElement list = read.Completion!.Value;
        if (list.ValueKind != JsonValueKind.Array)
        {
            throw new HistoryException(read.Completion.Line, "the \"value\" of a set's read must be a list of all its values.");
        }

        var seen = new List<Element>(list.GetArrayLength());
        foreach (JsonElement item in list.EnumerateArray())
        {
            seen.Add(ElementOf(Values.CanonicalText(item) ?? throw new HistoryException(read.Completion.Line, "null is no value of a set.")));
        }

        return seen;
    }

    private void CheckReadValues()
    {
        foreach (SetRead read in _reads)
        {
            foreach (Element element in read.Observed)
            {
                if (element.LastSeenIn == read)
                {
                    Report("doubled value", $"A read of the set{_nameSuffix} shows a value twice.", element,
                        read.Operation);
                }
                else if (element.Add is null)
                {
                    Report(
                        "invented value", $"A read of the set{_nameSuffix} shows a value that no client added.",
                        element, read.Operation);
                }
                else if (element.Add.Outcome == HistoryOutcome.Failed)
                {
                    Report("refused value", $"A read of the set{_nameSuffix} shows a value whose add was refused as without effect.", element, element.Add, read.Operation);
                }
                else if (element.Add.Invoked > read.Operation.Returned)
                {
                    Report(
                        "value from the future",
                        $"A read of the set{_nameSuffix} shows a value before any client tried to add it.",
                        element, read.Operation, element.Add);
                }

                element.LastSeenIn = read;
            }
        }
    }

    // A read must contain every add that was acknowledged before the read began. The method compares counts before it
    // searches for missing elements, so it runs in linear time if no add is lost.
    private void CheckLostAdds()
    {
        Element[] acknowledged = [.. _elements.Values.Where(e => e.Add is { Outcome: HistoryOutcome.Ok }).OrderBy(e => e.Add!.Returned)];
        long[] returns = [.. acknowledged.Select(e => e.Add!.Returned)];
        HistoryOperation? last = _reads.MaxBy(read => read.Operation.Invoked)?.Operation;
        foreach (SetRead read in _reads.OrderByDescending(read => read.Operation.Invoked))
        {
            int requiredCount = LowerBound(returns, read.Operation.Invoked);
            foreach (Element element in read.Observed) { element.LastSeenIn = read; }
            if (requiredCount == read.Observed.Distinct().Count(e => e.Add is { Outcome: HistoryOutcome.Ok } add && add.Returned < read.Operation.Invoked)) { continue; }
            foreach (Element element in acknowledged.AsSpan(0, requiredCount))
            {
                if (element.LastSeenIn == read || element.IsLost) { continue; }
                element.IsLost = true;
                bool isFinal = read.Operation == last;
                Report(
                    isFinal ? "lost add" : "stale read",
                    isFinal
                        ? $"An add to the set{_nameSuffix} was acknowledged, and the last read, which began later, does not show it: the value is lost."
                        : $"An add to the set{_nameSuffix} was acknowledged, and a read that began "
                            + "later does not show it.",
                    element, element.Add!, read.Operation);
            }
        }
    }

    // Every read returns a state of the same growing set, so one of any two results must be a subset of the other.
    private void CheckInclusion()
    {
        _reads.Sort((a, b) => a.Observed.Count != b.Observed.Count ? a.Observed.Count.CompareTo(b.Observed.Count) : a.Operation.Invoked.CompareTo(b.Operation.Invoked));
        SetRead? smaller = null;
        foreach (SetRead read in _reads)
        {
            foreach (Element element in read.Observed) { element.LastSeenIn = read; }
            if (smaller?.Observed.Find(e => e.LastSeenIn != read) is { } missing)
            {
                if (smaller.Operation.Returned < read.Operation.Invoked)
                {
                    ReportVanished(smaller, missing, read);
                }
                else
                {
                    Report(
                        "forked reads",
                        $"Two reads of the set{_nameSuffix} each show a value that the other lacks: they did not see the same set grow.",
                        missing, smaller.Operation, read.Operation);
                }
            }

            smaller = read;
        }
    }

    // Checks the inferred order against the real-time order. Reads get the ranks 1, 3, 5 and so on in order of result
    // size, and reads with equal results share a rank. An add ranks just before the first read that observed it.
    private void CheckRealTime()
    {
        var ranked = new List<(HistoryOperation Operation, int Rank)>();
        int rank = -1;
        int size = -1;
        foreach (SetRead read in _reads)
        {
            if (read.Observed.Count > size) { (rank, size) = (rank + 2, read.Observed.Count); }
            ranked.Add((read.Operation, rank));
            foreach (Element element in read.Observed.Where(e => e.Rank < 0))
            {
                element.Rank = rank - 1;
                ranked.Add((element.Add!, element.Rank));
            }
        }

        ranked.AddRange(_elements.Values.Where(e => e.Rank < 0 && e.Add is { Outcome: HistoryOutcome.Ok }).Select(e => (e.Add!, rank + 1)));
        ranked.Sort((a, b) => a.Operation.Invoked.CompareTo(b.Operation.Invoked));
        (HistoryOperation Operation, int Rank)[] byReturn = [.. ranked.OrderBy(r => r.Operation.Returned)];
        (HistoryOperation Operation, int Rank) highest =
            (byReturn.Length > 0 ? byReturn[0].Operation : null!, int.MinValue);
        int next = 0;
        foreach ((HistoryOperation operation, int ownRank) in ranked)
        {
            for (; byReturn[next].Operation.Returned < operation.Invoked; next++)
            {
                if (byReturn[next].Rank > highest.Rank) { highest = byReturn[next]; }
            }

            if (highest.Rank <= ownRank) { continue; }
            if (_reads.Find(read => read.Operation == operation) is { } later && _reads.Find(read => read.Operation == highest.Operation) is { } earlier)
            {
                ReportVanished(earlier, earlier.Observed.Except(later.Observed).First(), later);
            }
            else
            {
                Report(
                    "order turned round",
                    $"Two operations on the set{_nameSuffix} ran one after the other, but the reads show them in the opposite order.",
                    null, highest.Operation, operation);
            }

            return;
        }
    }

    private void ReportVanished(SetRead earlier, Element missing, SetRead later) => Report(
        "vanished value",
        $"A read of the set{_nameSuffix} shows a value that a later read does not show any more.",
        missing, earlier.Operation, later.Operation);

    internal static int LowerBound(long[] sorted, long time)
    {
        int low = 0;
        int high = sorted.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (sorted[middle] < time) { low = middle + 1; } else { high = middle; }
        }

        return low;
    }

    private Element ElementOf(string value)
    {
        if (!_elements.TryGetValue(value, out Element? element)) { _elements.Add(value, element = new Element(value)); }
        return element;
    }

    private void Report(string rule, string message, Element? element, params HistoryOperation[] operations)
    {
        if (!_findings.TryGetValue((rule, message), out Finding? finding)) { _findings.Add((rule, message), finding = new Finding(operations)); }
        if (element is not null) { finding.Values.Add(element.Value); }
    }

    private sealed class Element
    {
        public Element(string value) => Value = value;

        public string Value { get; }

        public HistoryOperation? Add { get; set; }

        /// <summary>The most recently examined read that contains this value.</summary>
        public SetRead? LastSeenIn { get; set; }

        public bool IsLost { get; set; }

        /// <summary>
        /// The position of this element's add in the inferred order, or -1 if no position is assigned.
        /// </summary>
        public int Rank { get; set; } = -1;
    }

    private sealed record SetRead(HistoryOperation Operation, List<Element> Observed);

    // All occurrences of one violation: the operations of the first occurrence, and the values of all occurrences.
    private sealed class Finding
    {
        private readonly HistoryOperation[] _operations;

        public Finding(HistoryOperation[] first) => _operations = first;

        public SortedSet<string> Values { get; } = new(StringComparer.Ordinal);

        public Violation ToViolation(string rule, string message)
        {
            string values = Values.Count == 0 ? "" : $" {Checkers.Values.FormatCount(Values.Count, "value")}: {Checkers.Values.FormatList(Values)}.";
            return new(rule, message + values, _operations);
        }
    }
}
