using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>
/// Converts a linearizability violation to JSON for the dashboard's timeline: the clients' operations and the faults as
/// bars, and sentences that explain the contradiction.
/// </summary>
internal static class ViolationPicture
{
    /// <summary>Returns the <c>picture</c> field of a verdict.</summary>
    /// <param name="violation">A violation of a register whose values are unique.</param>
    /// <param name="faults">The faults. Those that overlap the operations are drawn.</param>
    public static JsonObject Of(Violation violation, IReadOnlyList<LoadFault> faults)
    {
        HistoryOperation[] operations = [.. violation.Operations.OrderBy(static operation => operation.Invoked)];
        long first = operations[0].Invoked;
        long last = operations.Max(static operation => operation.IsUnknown ? operation.Invoked : operation.Returned);
        (HistoryOperation offending, string[] order) = Contradiction(operations);
        return new JsonObject
        {
            ["sentence"] = UseClientWording(violation.Sentence),
            ["operations"] = new JsonArray([.. operations.Select(operation => Bar(
                new JsonObject { ["client"] = $"client {operation.Process}", ["text"] = RegisterExplanation.LabelOf(operation), ["isOdd"] = operation == offending },
                operation.Invoked,
                operation.Returned))]),
            ["faults"] = new JsonArray([.. faults.Where(fault => fault.From <= last && fault.To >= first)
                .Select(static fault => Bar(new JsonObject { ["text"] = fault.Text }, fault.From, fault.To))]),
            ["order"] = new JsonArray([.. order.Select(static sentence => (JsonNode)UseClientWording(sentence))]),
        };
    }

    private static JsonObject Bar(JsonObject bar, long from, long to)
    {
        bar["from"] = LoadFigures.Seconds(from);
        if (to != long.MaxValue) { bar["to"] = LoadFigures.Seconds(to); }
        return bar;
    }

    private static string UseClientWording(string text) =>
        text.Replace("process ", "client ", StringComparison.Ordinal);

    /// <summary>
    /// Finds two values that must each precede the other. If values are unique, any cycle of ordering constraints
    /// between values contains such a pair (see <see cref="Zones"/>).
    /// </summary>
    /// <returns>The operation that reveals the contradiction, and the sentences that explain it.</returns>
    private static (HistoryOperation Offending, string[] Order) Contradiction(HistoryOperation[] operations)
    {
        ILookup<string, HistoryOperation> byValue = operations.ToLookup(ValueOf);
        foreach (IGrouping<string, HistoryOperation> one in byValue)
        {
            foreach (IGrouping<string, HistoryOperation> other in byValue.Where(other => other.Key != one.Key))
            {
                if (FindPrecedingPair(other, one) is not { } back) { continue; }
                if (one.Key == Values.None)
                {
                    return (back.Later,
                    [
                        "The key did not exist at first, and no client deletes it.",
                        Sentence(back, "the key had a value"),
                        "The read therefore had to return a value.",
                    ]);
                }

                if (FindPrecedingPair(one, other) is { } forth && forth.Later.Invoked <= back.Later.Invoked)
                {
                    return (back.Later,
                    [
                        Sentence(forth, $"{one.Key} came before {other.Key}"),
                        Sentence(back, $"{other.Key} came before {one.Key}"),
                        "Each value was written once, so both orders cannot be true.",
                    ]);
                }
            }
        }

        return (operations[^1], []);
    }

    // Returns an operation on the first value that ended before an operation on the second began, or null.
    private static (HistoryOperation Earlier, HistoryOperation Later)? FindPrecedingPair(
        IGrouping<string, HistoryOperation> one, IGrouping<string, HistoryOperation> other)
    {
        HistoryOperation earlier = one.MinBy(static operation => operation.Returned)!;
        HistoryOperation later = other.MaxBy(static operation => operation.Invoked)!;
        return earlier.Returned < later.Invoked ? (earlier, later) : null;
    }

    private static string Sentence((HistoryOperation Earlier, HistoryOperation Later) pair, string conclusion) =>
        $"{Name(pair.Earlier)} had ended before {Name(pair.Later)} began: {conclusion}.";

    private static string Name(HistoryOperation operation) => $"'{RegisterExplanation.LabelOf(operation)}' of process {operation.Process}";

    private static string ValueOf(HistoryOperation operation) =>
        Values.TextOf(operation.Function == "read" ? operation.Completion!.Value : operation.Invoke.Value) ?? Values.None;
}
