using System.Text.Json.Nodes;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>Puts together what the nodes tell of themselves: the scene of Dashboard.md, but for its events.</summary>
public static class ClusterView
{
    /// <summary>The scene; a new object.</summary>
    /// <param name="from">Whose view it is: a node's name, or <c>above</c>.</param>
    /// <param name="nodes">All nodes, in the order in which they are shown.</param>
    public static JsonObject Scene(string from, IReadOnlyList<SeenNode> nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        List<SeenGroup> groups = SeenGroup.All(nodes);
        var scene = new JsonObject
        {
            ["from"] = from,
            ["summary"] = ClusterWords.Summary(nodes, groups),
            ["attention"] = ClusterWords.Attention(nodes, groups),
            ["nodes"] = new JsonObject(nodes.Select(static node => KeyValuePair.Create(node.Name, (JsonNode?)Node(node)))),
            ["groups"] = new JsonObject(groups.Select(static group => KeyValuePair.Create(group.Number, (JsonNode?)Group(group)))),
            ["links"] = Links(nodes),
            ["rates"] = Rates(nodes),
        };
        if (TransactionRates.Sum(nodes) is { } transactions) { scene[TransactionRates.Part] = transactions; }
        return scene;
    }

    private static JsonObject Node(SeenNode seen)
    {
        JsonObject node = seen.Report?["node"] is JsonObject told ? told.DeepClone().AsObject() : [];
        if (seen.IsUp is { } isUp) { node["up"] = isUp; }
        if (seen.IsUp == false) { node["since"] = seen.Since; }
        if (seen.Report is { Count: > 0 }) { node["clock"] = Math.Round(seen.Clock); }
        return node;
    }

    private static JsonObject Group(SeenGroup seen)
    {
        JsonObject group = seen.About.DeepClone().AsObject();
        group.Remove("leader");
        if (seen.Leader is { } leader) { group["leader"] = leader; }
        return group;
    }

    // A node tells of its own end. Of one that does not answer the others tell.
    private static JsonObject Links(IReadOnlyList<SeenNode> nodes)
    {
        var links = new JsonObject();
        foreach (SeenNode from in nodes)
        {
            foreach (SeenNode to in nodes.Where(to => to != from))
            {
                JsonObject link = from.Now.Object("peers").Object(to.Name) is { Count: > 0 } own ? own : to.Now.Object("peers").Object(from.Name);
                if (link.Count == 0) { continue; }
                var shown = new JsonObject { ["state"] = link.Is("up") ? "up" : "down" };
                if (link.ContainsKey("roundTrip")) { shown["roundTrip"] = link.Number("roundTrip"); }
                links[$"{from.Name}>{to.Name}"] = shown;
            }
        }

        return links;
    }

    private static JsonObject Rates(IReadOnlyList<SeenNode> nodes)
    {
        JsonObject[] loads = [.. nodes.Select(static node => node.Now.Object("load"))];
        var rates = new JsonObject();
        foreach (string name in (string[])["requests", "failed", "writes"]) { rates[name] = loads.Sum(load => load.Number(name)); }
        return CallCounts.AddPercentiles(rates, CallCounts.SumTimes(loads));
    }
}
