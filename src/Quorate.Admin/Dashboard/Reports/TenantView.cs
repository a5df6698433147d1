using System.Text.Json.Nodes;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>
/// Builds the scene for a user who is not root: the health of the members, and the user's keyspaces. It copies only
/// listed fields, so a new field stays hidden until it is added here. The scene has no events, slow requests or traces,
/// because those name clients, users and keys without naming their keyspace.
/// </summary>
internal static class TenantView
{
    private static readonly string[] MemberFields =
        ["id", "version", "started", "disk", "queues", "memory", "sync", "clientUrls"];

    /// <summary>The scene; a new object. Its sentences are made from the reduced reports.</summary>
    /// <param name="from">The member whose view it is.</param>
    /// <param name="nodes">All members.</param>
    /// <param name="sees">True for the names of the user's keyspaces.</param>
    public static JsonObject Scene(string from, IReadOnlyList<SeenNode> nodes, Func<string, bool> sees)
    {
        JsonObject scene = ClusterView.Scene(
            from,
            [.. nodes.Select(node => node.Report is { Count: > 0 } all ? node with { Report = Of(all, sees) } : node)]);
        scene.Remove("rates");
        return scene;
    }

    private static JsonObject Of(JsonObject report, Func<string, bool> sees)
    {
        (JsonObject node, JsonObject groups) = (report.Object("node"), report.Object("groups"));
        JsonObject self = Copy(node, MemberFields.Contains);
        self["groups"] = Copy(node.Object("groups"), SeesShard);
        self["calls"] = Copy(node.Object("calls"), name => name.Split(' ') is [_, var keyspace, ..] && sees(keyspace));
        if (node.ContainsKey("keyspaces")) { self["keyspaces"] = Copy(node.Object("keyspaces"), sees); }
        JsonObject dead = node.Object(DeadLetterReport.Field);
        if (Copy(dead, number => sees(dead[number].Text("keyspace"))) is { Count: > 0 } own)
        {
            self[DeadLetterReport.Field] = own;
        }

        if (ProblemsOf(node, sees) is { Count: > 0 } problems) { self["problems"] = problems; }
        return new()
        {
            ["node"] = self,
            ["groups"] = Copy(groups, SeesShard),
            ["peers"] = report.Object("peers").DeepClone(),
        };

        bool SeesShard(string number) => groups[number].Text("keyspace") is [_, ..] keyspace && sees(keyspace);
    }

    // The reason of a check of the whole member can name any keyspace.
    private static JsonObject ProblemsOf(JsonObject node, Func<string, bool> sees)
    {
        var problems = new JsonObject();
        foreach ((string key, JsonNode? reason) in node.Object("problems"))
        {
            if (key.Split(' ', 2) is not [_, var keyspace]) { problems[key] = $"the health check {key} fails"; }
            else if (sees(keyspace)) { problems[key] = reason?.DeepClone(); }
        }

        return problems;
    }

    private static JsonObject Copy(JsonObject json, Func<string, bool> keeps) => new(
        json.Where(one => keeps(one.Key)).Select(static one => KeyValuePair.Create(one.Key, one.Value?.DeepClone())));
}
