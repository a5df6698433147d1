namespace Quorate.Checking.Checkers;

/// <summary>
/// Collects the violations in a history of transactions. It reports the first violation of each rule in full, and
/// counts the others.
/// </summary>
internal sealed class AppendFindings
{
    private readonly History _history;
    private readonly CheckOptions _options;
    private readonly List<(string Rule, string Message, Transaction[] Transactions)> _first = [];
    private readonly Dictionary<string, int> _counts = [];

    public AppendFindings(History history, CheckOptions options)
    {
        _history = history;
        _options = options;
    }

    /// <summary>Records a violation.</summary>
    public void Add(string rule, string message, params IReadOnlyList<Transaction> transactions)
    {
        int count = _counts[rule] = _counts.GetValueOrDefault(rule) + 1;
        if (count == 1) { _first.Add((rule, message, [.. transactions])); }
    }

    /// <summary>True if the rule has been violated.</summary>
    public bool Has(string rule) => _counts.ContainsKey(rule);

    /// <summary>Returns one violation for each violated rule.</summary>
    public IReadOnlyList<Violation> ToViolations() => [.. _first.Select(f =>
    {
        int more = _counts[f.Rule] - 1;
        string others = more > 0 ? $" ({Values.Count(more, "more case")} of this rule)" : "";
        string diagram = TimeDiagram.Draw(
            [.. f.Transactions.Distinct().Select(t => DiagramBar.Of(t.Source, t.Label))],
            _history.Faults, _options.Width);
        return new Violation(
            f.Rule, $"{f.Rule}. {f.Message}{others}\n\n{diagram}", [.. f.Transactions.Select(t => t.Source)]);
    })];
}
