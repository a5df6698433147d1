using System.Globalization;

namespace Quorate.Checking.Checkers;

/// <summary>The outcome of a check.</summary>
public enum VerdictKind
{
    /// <summary>The history satisfies the model.</summary>
    Legal,

    /// <summary>The history violates the model.</summary>
    Violated,

    /// <summary>The search reached its limit on explored states without a result.</summary>
    Undecided,
}

/// <summary>One violation of a model.</summary>
/// <param name="Rule">The rule's name, such as "stale read".</param>
/// <param name="Text">An explanation of what was observed and why it is illegal. It may have several lines.</param>
/// <param name="Operations">The operations that demonstrate the violation.</param>
public sealed record Violation(string Rule, string Text, IReadOnlyList<HistoryOperation> Operations)
{
    /// <summary>
    /// The sentence of <see cref="Text"/> that states what was observed, or empty if the model does not provide that
    /// sentence separately.
    /// </summary>
    public string Sentence { get; init; } = "";

    /// <summary>A label for each of the operations, or none if the model does not provide them separately.</summary>
    public IReadOnlyList<string> Labels { get; init; } = [];
}

/// <summary>The result of checking a history, with statistics that show how much was checked.</summary>
public sealed record Verdict
{
    /// <summary>The model's name.</summary>
    public required string Model { get; init; }

    /// <summary>The number of operations checked, including failed ones.</summary>
    public required int Operations { get; init; }

    /// <summary>The number of operations with an unknown outcome.</summary>
    public required int UnknownCount { get; init; }

    /// <summary>The number of distinct objects, such as registers, lists, locks or partitions.</summary>
    public required int Keys { get; init; }

    /// <summary>The violations. <see cref="Explanation"/> shows the first violation.</summary>
    public IReadOnlyList<Violation> Violations { get; init; } = [];

    /// <summary>The reason why the check was inconclusive, or null.</summary>
    public string? Undecided { get; init; }

    /// <summary>Model-specific statistics, each a number and its unit, such as "3 committed transactions".</summary>
    public IReadOnlyList<string> Statistics { get; init; } = [];

    /// <summary>The outcome.</summary>
    public VerdictKind Kind => Violations.Count > 0 ? VerdictKind.Violated : Undecided is not null ? VerdictKind.Undecided : VerdictKind.Legal;

    /// <summary>True if the history satisfies the model.</summary>
    public bool IsLegal => Kind == VerdictKind.Legal;

    /// <summary>A one-line summary with the outcome and the statistics.</summary>
    public string Summary => string.Create(
        CultureInfo.InvariantCulture,
        $"{Outcome}: {string.Join(", ", [Values.FormatCount(Operations, "operation"), Values.FormatCount(Keys, "key"), $"{UnknownCount:N0} unknown", .. Statistics])}; {Model}");

    private string Outcome => Kind switch
    {
        VerdictKind.Legal => "legal",
        VerdictKind.Undecided => "undecided",
        _ => "VIOLATED (" + string.Join(", ", Violations.CountBy(v => v.Rule).Select(r => r.Value == 1 ? r.Key : $"{r.Value} x {r.Key}")) + ")",
    };

    /// <summary>The summary, followed by the first violation or the reason for an undecided verdict.</summary>
    public string Explanation => Kind switch
    {
        VerdictKind.Legal => Summary,
        VerdictKind.Violated => $"{Summary}\n{Violations[0].Text}",
        _ => $"{Summary}\n{Undecided}",
    };

    /// <summary>Throws unless the history is legal.</summary>
    /// <exception cref="CheckFailedException">
    /// The verdict is violated or undecided. The exception's message is <see cref="Explanation"/>.
    /// </exception>
    public void ThrowIfNotLegal()
    {
        if (!IsLegal) { throw new CheckFailedException(Explanation); }
    }
}

/// <summary>A history violates its model, or the check was undecided.</summary>
public sealed class CheckFailedException : Exception
{
    /// <summary>Creates the exception.</summary>
    public CheckFailedException(string message)
        : base(message)
    {
    }
}
