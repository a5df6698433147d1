using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Transactions;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>Reports the transactions that a member drives, and adds up such reports. One thread at a time.</summary>
internal sealed class TransactionRates
{
    /// <summary>The name of its part in a report and in a scene.</summary>
    public const string Part = "transactions";

    private const string Attempts = "attempts";

    private static readonly string[] Counters =
        [.. TransactionMeter.Endings, Attempts, .. TransactionMeter.DetailNames];

    private readonly RecentCounts _recent = new();

    /// <summary>The sum of the members that report now; null if none does.</summary>
    public static JsonObject? Sum(IReadOnlyList<SeenNode> nodes)
    {
        ILookup<bool, SeenNode> reporting = nodes.ToLookup(static node => node.Now.ContainsKey(Part));
        JsonObject[] parts = [.. reporting[true].Select(static node => node.Now.Object(Part))];
        if (parts.Length == 0) { return null; }

        // The sum has the details only if all members report them.
        int known = Counters.TakeWhile(name => parts.All(part => part.Object("totals").ContainsKey(name))).Count();
        known = Math.Max(known, TransactionMeter.Endings.Length + 1);
        var sum = new JsonObject
        {
            ["rates"] = Each(known, (name, _) => parts.Sum(part => part.Object("rates").Number(name))),
            ["totals"] = Each(known, (name, _) => parts.Sum(part => part.Object("totals").Number(name))),
            ["without"] = new JsonArray([.. reporting[false].Select(static node => (JsonNode)node.Name)]),
        };
        return CallCounts.AddPercentiles(sum, CallCounts.SumTimes(parts));
    }

    /// <summary>A member's part: the rates and latencies of the last second, and the totals since its start.</summary>
    public JsonObject Report(TransactionMeter meter, long now, int level = FeatureLevel.ConsoleDetails)
    {
        long[] counts = [.. meter.Counts, .. meter.Details, .. meter.Latencies];
        int known = Counters.Length - (level < FeatureLevel.ConsoleDetails ? TransactionMeter.DetailNames.Length : 0);
        _recent.Look(now, new Dictionary<string, long[]>(StringComparer.Ordinal) { [Part] = counts });
        (long[] grown, double seconds) = _recent.Since(Part, RecentCounts.Shortest) ?? (new long[counts.Length], 1);
        return new()
        {
            ["rates"] = Each(known, (_, i) => grown[i] / seconds),
            ["totals"] = Each(known, (_, i) => counts[i]),
            ["times"] = new JsonArray([.. grown.Skip(Counters.Length).Select(static count => (JsonNode)count)]),
        };
    }

    private static JsonObject Each(int known, Func<string, int, double> value) => new(
        Counters.Take(known).Select((name, i) => KeyValuePair.Create(name, (JsonNode?)Math.Round(value(name, i), 1))));
}
