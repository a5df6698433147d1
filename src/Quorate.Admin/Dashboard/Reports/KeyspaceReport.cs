using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Limits;
using Quorate.Node;
using Quorate.Rpc.Metrics;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>
/// What the clients of each keyspace have used on a member lately, and the keyspace's limits. One thread at a time.
/// </summary>
/// <param name="node">The member.</param>
internal sealed class KeyspaceReport(INodeClient node)
{
    private const int MaxKeyspaces = 100;

    private static readonly string[] Rates = ["requests", "received", "sent"]; // The counts of throttling follow.
    private static readonly ThrottleReason[] Reasons = Enum.GetValues<ThrottleReason>();

    private readonly RecentCounts _recent = new();

    /// <summary>The field <c>keyspaces</c> of a node, with throttled and busy keyspaces first.</summary>
    /// <param name="now">A time in milliseconds.</param>
    public JsonObject Make(long now)
    {
        KeyspaceList list = node.Keyspaces;
        Dictionary<string, KeyspaceUsage> used =
            KeyspaceThrottles.Of(node).All.ToDictionary(static one => one.Name, static one => one.Usage);
        _recent.Look(now, used.ToDictionary(static one => one.Key, static one => CountsOf(one.Value)));
        IEnumerable<Row> rows = list.All.Select(static keyspace => keyspace.Name).Prepend(KeyspaceRules.DefaultName)
            .Select(name => new Row(name, used.GetValueOrDefault(name)?.Connections ?? 0, RatesOf(name)))
            .OrderByDescending(static row => row.Throttled.Any())
            .ThenByDescending(static row => row.PerSecond[0])
            .ThenByDescending(static row => row.Connections)
            .ThenByDescending(row => list.Limits.ContainsKey(row.Name));
        return new(rows.Take(MaxKeyspaces).Select(
            row => KeyValuePair.Create(row.Name, (JsonNode?)Describe(row, list))));
    }

    private static long[] CountsOf(KeyspaceUsage usage) =>
        [usage.Requests, usage.ReceivedBytes, usage.SentBytes, .. Reasons.Select(usage.Throttled)];

    private static JsonObject Describe(Row row, KeyspaceList list)
    {
        KeyspaceLimits limits = list.LimitsOf(row.Name);
        var json = new JsonObject
        {
            ["connections"] = row.Connections,
            ["limits"] = new JsonObject
            {
                ["connections"] = limits.Connections,
                ["requestsPerSecond"] = limits.RequestsPerSecond,
                ["bytesPerSecond"] = limits.BytesPerSecond,
                ["weight"] = limits.Weight,
            },
        };
        foreach ((string name, double rate) in Rates.Zip(row.PerSecond))
        {
            json[name] = rate < 10 ? Math.Round(rate, 1) : Brief.Rough(rate);
        }

        if (list.Find(row.Name)?.AutoSplit is { IsEnabled: true } policy)
        {
            json["autoSplit"] = new JsonObject { ["bytes"] = policy.Bytes, ["bytesPerSecond"] = policy.BytesPerSecond };
        }

        if (row.Throttled.Any())
        {
            json["throttled"] = new JsonArray([.. row.Throttled.Select(static name => (JsonNode?)name)]);
        }

        return json;
    }

    private double[] RatesOf(string name) => _recent.Since(name) is var (grown, seconds)
        ? [.. grown.Select(count => count / seconds)]
        : new double[Rates.Length + Reasons.Length];

    private sealed record Row(string Name, int Connections, double[] PerSecond)
    {
        public IEnumerable<string> Throttled =>
            Reasons.Where((_, i) => PerSecond[Rates.Length + i] > 0).Select(KeyspaceMetrics.NameOf);
    }
}
