namespace Quorate.Checking.Checkers;

/// <summary>
/// Collects the first violation of each rule, with a diagram. Later violations of a rule are dropped, because they are
/// usually consequences of the first violation.
/// </summary>
/// <param name="history">Supplies the faults for the diagram.</param>
/// <param name="options">Supplies the width of the diagram.</param>
internal sealed class Findings(History history, CheckOptions options)
{
    private readonly List<Violation> _violations = [];

    /// <summary>The violations, in the order in which they were found.</summary>
    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>Records a violation, unless a violation of the same rule is already recorded.</summary>
    /// <param name="rule">The rule's short name.</param>
    /// <param name="message">What was observed and why it is illegal.</param>
    /// <param name="operations">The operations that show the violation, with their labels.</param>
    public void Add(string rule, string message, params ReadOnlySpan<(HistoryOperation Operation, string Label)> operations)
    {
        if (_violations.Any(v => v.Rule == rule)) { return; }
        var bars = new List<DiagramBar>();
        var shown = new List<HistoryOperation>();
        var labels = new List<string>();
        foreach ((HistoryOperation operation, string label) in operations)
        {
            if (shown.Contains(operation)) { continue; }
            shown.Add(operation);
            labels.Add(label);
            bars.Add(DiagramBar.Of(operation, label));
        }

        string diagram = TimeDiagram.Draw(bars, history.Faults, options.Width);
        _violations.Add(new(rule, $"{message}\n\n{diagram}", shown) { Sentence = message, Labels = labels });
    }
}
