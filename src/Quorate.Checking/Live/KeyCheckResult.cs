using System.Text.Json;
using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>The result of checking a set of keys.</summary>
/// <param name="Answered">The number of successful operations that were checked.</param>
/// <param name="Unknown">The number of operations with an unknown outcome.</param>
/// <param name="IsUndecided">True if a linearization search reached its limit on explored states.</param>
internal readonly record struct KeyCheckResult(int Answered, int Unknown, bool IsUndecided)
{
    /// <summary>Combines two results.</summary>
    public static KeyCheckResult operator +(KeyCheckResult left, KeyCheckResult right) =>
        new(left.Answered + right.Answered, left.Unknown + right.Unknown, left.IsUndecided || right.IsUndecided);

    /// <summary>Checks the operations of each key.</summary>
    /// <param name="model">What they mean.</param>
    /// <param name="operations">All operations on the keys.</param>
    /// <param name="withEventualReads">
    /// True to check eventually consistent reads too, as if they were linearizable.
    /// </param>
    /// <param name="failing">Receives the operations of each key that violates the model.</param>
    public static KeyCheckResult Check(
        LoadModel model, LoadOperation[] operations, bool withEventualReads, List<LoadOperation[]> failing)
    {
        LoadOperation[] included = withEventualReads ? operations : [.. operations.Where(static operation => operation.Request.Kind != LoadKind.Eventual)];
        bool isUndecided = false;
        foreach (IGrouping<int, LoadOperation> key in included.GroupBy(static operation => operation.Request.Key))
        {
            switch (model.Decide(key))
            {
                case VerdictKind.Violated: failing.Add([.. key]); break;
                case VerdictKind.Undecided: isUndecided = true; break;
                default: break;
            }
        }

        return new(
            included.Count(static operation => operation.Response.Outcome == LoadOutcome.Ok),
            included.Count(static operation => operation.Response.Outcome == LoadOutcome.Unknown),
            isUndecided);
    }

    /// <summary>
    /// Returns the simplest counterexample among the earliest failing keys (at most eight). It prefers a counterexample
    /// with few operations, and prefers a read of a stale value to a read that found no value.
    /// </summary>
    /// <param name="model">What the operations mean.</param>
    /// <param name="failing">The operations of each key that violates the model.</param>
    /// <param name="faults">The faults injected during the run.</param>
    public static Violation Explain(
        LoadModel model, IEnumerable<LoadOperation[]> failing, IReadOnlyList<LoadFault> faults)
    {
        const int MaxCandidates = 8;
        return failing.OrderBy(static key => key[0].Request.Key / LoadPlan.KeysPerSet).ThenBy(static key => key.Length)
            .Take(MaxCandidates).Select(key => model.Check(key, faults).Violations[0])
            .MinBy(static violation => violation.Operations.Count + (violation.Operations.Any(IsEmptyRead) ? 2 : 0))!;

        static bool IsEmptyRead(HistoryOperation operation) =>
            operation is { Function: "read", Completion: { Type: HistoryEventType.Ok, Value.ValueKind: JsonValueKind.Undefined } };
    }
}
