namespace Quorate.Checking.Checkers;

/// <summary>
/// Collects the violations in a history of transactions. It reports the first violation of each rule in full, and only
/// counts the later violations.
/// </summary>
internal sealed class AppendFindings
{
    private readonly History _history;
    private readonly CheckOptions _options;
    private readonly List<(string Rule, string Message, Transaction[] Transactions)> _firstViolations = [];
    private readonly Dictionary<string, int> _countsByRule = [];

    public AppendFindings(History history, CheckOptions options)
    {
        _history = history;
        _options = options;
    }

    /// <summary>Records a violation.</summary>
    public void Add(string rule, string message, params IReadOnlyList<Transaction> transactions)
    {
        int count = _countsByRule[rule] = _countsByRule.GetValueOrDefault(rule) + 1;
        if (count == 1) { _firstViolations.Add((rule, message, [.. transactions])); }
    }

    /// <summary>True if the rule has been violated.</summary>
    public bool Has(string rule) => _countsByRule.ContainsKey(rule);

    /// <summary>Returns one violation for each violated rule.</summary>
    public IReadOnlyList<Violation> ToViolations() => [.. _firstViolations.Select(f =>
    {
        int additional = _countsByRule[f.Rule] - 1;
        string suffix = additional > 0 ? $" ({Values.FormatCount(additional, "more case")} of this rule)" : "";
        string diagram = TimeDiagram.Draw(
            [.. f.Transactions.Distinct().Select(t => DiagramBar.Of(t.Source, t.Label))],
            _history.Faults, _options.Width);
        return new Violation(
            f.Rule, $"{f.Rule}. {f.Message}{suffix}\n\n{diagram}", [.. f.Transactions.Select(t => t.Source)]);
    })];
}
