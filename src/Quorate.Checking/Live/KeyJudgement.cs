using System.Text.Json;
using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>What is known of some keys.</summary>
/// <param name="Answered">Operations that were answered and judged.</param>
/// <param name="Unknown">Those without an answer.</param>
/// <param name="IsUndecided">The search for an order was given up.</param>
internal readonly record struct KeyJudgement(int Answered, int Unknown, bool IsUndecided)
{
    /// <summary>What is known of both.</summary>
    public static KeyJudgement operator +(KeyJudgement one, KeyJudgement other) =>
        new(one.Answered + other.Answered, one.Unknown + other.Unknown, one.IsUndecided || other.IsUndecided);

    /// <summary>Judges operations.</summary>
    /// <param name="operations">All that was asked of the keys.</param>
    /// <param name="withEventualReads">Eventual reads are judged too, as if they promised as much as the others.</param>
    /// <param name="failing">Gets the operations of each key that have no order.</param>
    public static KeyJudgement Of(LoadOperation[] operations, bool withEventualReads, List<LoadOperation[]> failing)
    {
        LoadOperation[] judged = withEventualReads ? operations : [.. operations.Where(static operation => operation.Question.Kind != LoadKind.Eventual)];
        int maxStates = new CheckOptions().MaxStates;
        bool isUndecided = false;
        foreach (IGrouping<int, LoadOperation> key in judged.GroupBy(static operation => operation.Question.Key))
        {
            switch (RegisterCheck.Decide([.. key.Select(static operation => operation.ToRegister()).OfType<RegisterOperation>()], maxStates).Kind)
            {
                case VerdictKind.Violated: failing.Add([.. key]); break;
                case VerdictKind.Undecided: isUndecided = true; break;
                default: break;
            }
        }

        return new(
            judged.Count(static operation => operation.Answer.Outcome == LoadOutcome.Ok),
            judged.Count(static operation => operation.Answer.Outcome == LoadOutcome.Unknown),
            isUndecided);
    }

    /// <summary>The counter-example that is easiest to understand, of those that the first few keys give: few operations, and rather an old value than none.</summary>
    /// <param name="failing">The operations of keys, each without an order.</param>
    /// <param name="faults">What was done meanwhile.</param>
    public static Violation Explain(IEnumerable<LoadOperation[]> failing, IReadOnlyList<LoadFault> faults)
    {
        const int Tried = 8;
        return failing.OrderBy(static key => key[0].Question.Key / LoadPlan.Keys).ThenBy(static key => key.Length).Take(Tried).Select(key =>
        {
            var history = new History();
            foreach (HistoryEvent line in faults.SelectMany(static fault => fault.ToHistory()).Concat(key.SelectMany(static operation => operation.ToHistory())))
            {
                history.Add(line);
            }

            return Models.Register.Check(history, new()).Violations[0];
        }).MinBy(static violation => violation.Operations.Count + (violation.Operations.Any(FoundNothing) ? 2 : 0))!;

        static bool FoundNothing(HistoryOperation operation) =>
            operation is { Function: "read", Completion: { Type: HistoryEventType.Ok, Value.ValueKind: JsonValueKind.Undefined } };
    }
}
