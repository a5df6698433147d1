using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>
/// Converts a violation to JSON for the dashboard's timeline: the clients' operations and the faults as
/// bars, and sentences that explain the contradiction.
/// </summary>
internal static class ViolationDiagram
{
    /// <summary>Returns the <c>picture</c> field of a verdict.</summary>
    /// <param name="violation">A violation of a <see cref="LoadModel"/>.</param>
    /// <param name="faults">
    /// The injected faults. Only faults that overlap the time range of the operations are drawn.
    /// </param>
    public static JsonObject ToJson(Violation violation, IReadOnlyList<LoadFault> faults)
    {
        HistoryOperation[] operations = [.. violation.Operations.OrderBy(static operation => operation.Invoked)];
        long first = operations[0].Invoked;
        long last = operations.Max(static operation => operation.IsUnknown ? operation.Invoked : operation.Returned);
        Dictionary<HistoryOperation, string> labels = violation.Operations.Zip(violation.Labels).ToDictionary();

        // Only the register model leaves the labels and the order to its caller.
        (HistoryOperation offending, string[] order) =
            labels.Count == 0 ? FindContradiction(operations) : (violation.Operations[^1], []);
        return new JsonObject
        {
            ["sentence"] = UseClientWording(violation.Sentence),
            ["operations"] = new JsonArray([.. operations.Select(operation => Bar(
                new JsonObject
                {
                    ["client"] = $"client {operation.Process}",
                    ["text"] = labels.GetValueOrDefault(operation) ?? RegisterExplanation.LabelOf(operation),
                    ["isOdd"] = operation == offending,
                },
                operation.Invoked,
                operation.Returned))]),
            ["faults"] = new JsonArray([.. faults.Where(fault => fault.From <= last && fault.To >= first)
                .Select(static fault => Bar(new JsonObject { ["text"] = fault.Text }, fault.From, fault.To))]),
            ["order"] = new JsonArray([.. order.Select(static sentence => (JsonNode)UseClientWording(sentence))]),
        };
    }

    private static JsonObject Bar(JsonObject bar, long from, long to)
    {
        bar["from"] = LoadStatistics.ToSeconds(from);
        if (to != long.MaxValue) { bar["to"] = LoadStatistics.ToSeconds(to); }
        return bar;
    }

    private static string UseClientWording(string text) =>
        text.Replace("process ", "client ", StringComparison.Ordinal);

    /// <summary>
    /// Finds two values that must each precede the other. If values are unique, any cycle of ordering constraints
    /// between values contains such a pair (see <see cref="Zones"/>).
    /// </summary>
    /// <returns>The operation that reveals the contradiction, and the sentences that explain it.</returns>
    private static (HistoryOperation Offending, string[] Order) FindContradiction(HistoryOperation[] operations)
    {
        ILookup<string, HistoryOperation> byValue = operations.ToLookup(ValueOf);
        foreach (IGrouping<string, HistoryOperation> firstValue in byValue)
        {
            foreach (IGrouping<string, HistoryOperation> secondValue in byValue.Where(
                secondValue => secondValue.Key != firstValue.Key))
            {
                if (FindPrecedingPair(secondValue, firstValue) is not { } backward) { continue; }
                if (firstValue.Key == Values.None)
                {
                    return (backward.Later,
                    [
                        "The key did not exist at first, and no client deletes it.",
                        DescribeOrder(backward, "the key had a value"),
                        "The read therefore had to return a value.",
                    ]);
                }

                if (FindPrecedingPair(firstValue, secondValue) is { } forward
                    && forward.Later.Invoked <= backward.Later.Invoked)
                {
                    return (backward.Later,
                    [
                        DescribeOrder(forward, $"{firstValue.Key} came before {secondValue.Key}"),
                        DescribeOrder(backward, $"{secondValue.Key} came before {firstValue.Key}"),
                        "Each value was written once, so both orders cannot be true.",
                    ]);
                }
            }
        }

        return (operations[^1], []);
    }

    // Returns an operation on the first value and an operation on the second value, such that the first operation ended
    // before the second operation began. Returns null if there is no such pair.
    private static (HistoryOperation Earlier, HistoryOperation Later)? FindPrecedingPair(
        IGrouping<string, HistoryOperation> firstValue, IGrouping<string, HistoryOperation> secondValue)
    {
        HistoryOperation earlier = firstValue.MinBy(static operation => operation.Returned)!;
        HistoryOperation later = secondValue.MaxBy(static operation => operation.Invoked)!;
        return earlier.Returned < later.Invoked ? (earlier, later) : null;
    }

    private static string DescribeOrder((HistoryOperation Earlier, HistoryOperation Later) pair, string conclusion) =>
        $"{Describe(pair.Earlier)} had ended before {Describe(pair.Later)} began: {conclusion}.";

    private static string Describe(HistoryOperation operation) => $"'{RegisterExplanation.LabelOf(operation)}' of process {operation.Process}";

    private static string ValueOf(HistoryOperation operation) =>
        Values.CanonicalText(operation.Function == "read" ? operation.Completion!.Value : operation.Invoke.Value) ?? Values.None;
}
