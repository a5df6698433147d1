using System.Text.Json.Nodes;
using Quorate.Admin.Dashboard.Reports;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>What nodes tell of themselves, made up. Nodes are n1, n2, ...</summary>
internal static class Told
{
    /// <summary>A cluster of one group in which all is well, led by n1; then changed.</summary>
    public static SeenNode[] Cluster(int count, Action<JsonObject[]>? change = null)
    {
        string[] names = [.. Enumerable.Range(1, count).Select(static i => $"n{i}")];
        JsonObject[] reports = [.. names.Select(name => new JsonObject
        {
            ["id"] = name,
            ["node"] = new JsonObject
            {
                ["groups"] = new JsonObject { ["1"] = new JsonObject { ["role"] = name == "n1" ? "leader" : "follower", ["term"] = 4, ["last"] = 100 } },
                ["disk"] = new JsonObject { ["free"] = 81_000_000_000, ["nearlyFull"] = false },
                ["sync"] = new JsonObject { ["count"] = 10, ["p50"] = 0.2, ["p99"] = 1.4 },
                ["queues"] = new JsonObject { ["pressure"] = 0 },
            },
            ["groups"] = new JsonObject { ["1"] = new JsonObject { ["keyspace"] = "default", ["kind"] = "etcd", ["leader"] = "n1", ["members"] = new JsonArray([.. names.Select(static one => JsonValue.Create(one))]) } },
            ["peers"] = new JsonObject(names.Where(other => other != name).Select(static other => KeyValuePair.Create(other, (JsonNode?)new JsonObject { ["up"] = true, ["roundTrip"] = 0.2 }))),
            ["load"] = new JsonObject { ["requests"] = 100, ["failed"] = 0, ["times"] = new JsonArray(0, 50, 50) },
        })];
        change?.Invoke(reports);
        return [.. names.Select((name, i) => new SeenNode(name, IsUp: true, reports[i]))];
    }

    /// <summary>Three nodes, each of which also has a site of the keyspace carts.</summary>
    public static SeenNode[] Sites(int write) => Cluster(3, nodes =>
    {
        for (int i = 1; i <= nodes.Length; i++)
        {
            nodes[i - 1]["node"]!["groups"]![$"1{i}"] = new JsonObject { ["role"] = "leader", ["term"] = 1 };
            nodes[i - 1]["groups"]![$"1{i}"] =
                JsonNode.Parse($$"""{"keyspace":"carts","sites":3,"members":["n{{i}}"],"writeSites":{{write}}}""");
        }
    });

    /// <summary>The same nodes, some of which do not answer any more.</summary>
    public static SeenNode[] Without(this SeenNode[] nodes, params int[] gone) =>
        [.. nodes.Select((node, i) => gone.Contains(i + 1) ? node with { IsUp = false, Since = 1000, Silence = 500 } : node)];

    /// <summary>A node's part of its group.</summary>
    public static JsonObject Replica(this JsonObject report) => report["node"]!["groups"]!["1"]!.AsObject();
}
