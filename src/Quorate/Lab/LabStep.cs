using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Lab;

/// <summary>What a step is done to.</summary>
internal enum LabTarget
{
    /// <summary>The whole cluster.</summary>
    All,

    /// <summary>A node: <c>n1</c>, <c>leader</c> or <c>follower</c>, who they are when it is done.</summary>
    Node,

    /// <summary>A link between two nodes.</summary>
    Link,
}

/// <summary>Something that can be done to a cluster in the lab.</summary>
/// <param name="Do">Its name in files and requests.</param>
/// <param name="Title">On its button.</param>
/// <param name="Target">What it is done to.</param>
/// <param name="Help">One sentence: what happens, and to what it is like in life.</param>
internal sealed record LabAction(string Do, string Title, LabTarget Target, string Help)
{
    /// <summary>The key that does it in the page, or none.</summary>
    public char? Key { get; init; }

    /// <summary>What its number means, with the unit: <c>ms</c>; null if it takes none.</summary>
    public string? Unit { get; init; }

    /// <summary>The number if none is given, and the least and the most that there may be.</summary>
    public (double Usual, double Least, double Most) Range { get; init; }

    /// <summary>A link can be cut, or slowed, in one direction alone.</summary>
    public bool CanBeOneWay { get; init; }

    /// <summary>The action removes faults instead of injecting one.</summary>
    public bool IsRepair { get; init; }
}

/// <summary>One thing done, as the page sends it and a file keeps it: <c>{"at":5,"do":"isolate","node":"leader"}</c>.</summary>
/// <param name="Action">What.</param>
/// <param name="At">Seconds since the run began.</param>
/// <param name="Node">To which node, or from which end of a link; null: to all.</param>
/// <param name="To">The other end of the link.</param>
/// <param name="Value">The action's number.</param>
/// <param name="IsOneWay">Only what the node sends to the other end.</param>
internal sealed record LabStep(LabAction Action, double At = 0, string? Node = null, string? To = null, double Value = 0, bool IsOneWay = false)
{
    private const string Leader = "leader";

    // The fields of a step. The last three are added by the lab: which lab ran the step, and its result.
    private static readonly ImmutableArray<string> Members = ["at", "do", "node", "to", "value", "oneWay", "in", "was", "text"];

    /// <summary>The node that <c>leader</c> stood for when the step was recorded, or null if that is unknown.</summary>
    public string? RecordedLeader { get; init; }

    /// <summary>
    /// Returns the step as it is recorded. A fault on the current leader is recorded as a fault on <c>leader</c>, so
    /// that a replay applies it to the leader too.
    /// </summary>
    /// <param name="leader">The name of the current leader, or null if there is none.</param>
    public LabStep ByRole(string? leader)
    {
        if (leader is null || Action.IsRepair) { return this; }
        LabStep step = this with { Node = Node == leader ? Leader : Node, To = To == leader ? Leader : To };
        return (step.Node == Leader) == (step.To == Leader) ? this : step with { RecordedLeader = leader };
    }

    /// <summary>As a file has it.</summary>
    public JsonObject ToJson()
    {
        var json = new JsonObject { ["at"] = Math.Round(At, 3), ["do"] = Action.Do };
        if (Node is not null) { json["node"] = Node; }
        if (To is not null) { json["to"] = To; }
        if (Action.Unit is not null) { json["value"] = Value; }
        if (IsOneWay) { json["oneWay"] = true; }
        if (RecordedLeader is not null)
        {
            IEnumerable<string> names = new[] { Node, To }.OfType<string>();
            json["was"] = new JsonArray([.. names.Select(name => (JsonNode)(name == Leader ? RecordedLeader : name))]);
        }

        return json;
    }

    /// <summary>Reads one; null if something is wrong with it, which is then added to the problems.</summary>
    /// <param name="json">The step.</param>
    /// <param name="nodes">Names of the nodes.</param>
    /// <param name="problems">Gets a sentence for each mistake.</param>
    public static LabStep? Read(JsonElement json, ImmutableArray<string> nodes, ICollection<string> problems)
    {
        int before = problems.Count;
        if (json.ValueKind != JsonValueKind.Object)
        {
            problems.Add("A step must be an object, such as {\"at\":5,\"do\":\"kill\",\"node\":\"leader\"}.");
            return null;
        }

        foreach (string unknown in json.EnumerateObject().Select(static member => member.Name).Except(Members))
        {
            problems.Add($"Unknown field '{unknown}'. A step has the fields {string.Join(", ", Members[..6])}.");
        }

        string? name = Text(json, "do", problems);
        if (LabActions.All.FirstOrDefault(one => one.Do == name) is not { } action)
        {
            string actions = string.Join(", ", LabActions.All.Select(static one => one.Do));
            problems.Add($"'do' is {(name is null ? "missing" : $"'{name}'")}; it must be one of {actions}.");
            return null;
        }

        string? node = action.Target == LabTarget.All ? null : NodeName(json, "node", action, nodes, problems);
        string? to = action.Target == LabTarget.Link ? NodeName(json, "to", action, nodes, problems) : null;
        if (to is not null && to == node && to != "follower") { problems.Add($"{action.Do}: 'node' and 'to' are both {node}."); }
        double value = Number(json, "value", action.Range.Usual, problems);
        if (action.Unit is not null && !(value >= action.Range.Least && value <= action.Range.Most))
        {
            problems.Add($"{action.Do}: 'value' is {value}; it must be {action.Range.Least} to {action.Range.Most} {action.Unit}.");
        }

        double at = Number(json, "at", 0, problems);
        if (at is not (>= 0 and <= 86_400)) { problems.Add($"{action.Do}: 'at' is {at}; it must be 0 to 86400 seconds."); }
        bool isOneWay = Switch(json, "oneWay", problems);
        if (isOneWay && !action.CanBeOneWay)
        {
            problems.Add($"{action.Do}: 'oneWay' applies only to the actions cut, slow and thin.");
        }

        if (problems.Count > before) { return null; }
        return new LabStep(action, at, node, to, action.Unit is null ? 0 : value, isOneWay)
        {
            RecordedLeader = node == Leader ? Was(json, 0, nodes) : to == Leader ? Was(json, 1, nodes) : null,
        };
    }

    // Earlier releases accepted any value of 'was', so a value that names no node is ignored.
    private static string? Was(JsonElement json, int index, ImmutableArray<string> nodes) =>
        json.TryGetProperty("was", out JsonElement was) && was.ValueKind == JsonValueKind.Array
        && index < was.GetArrayLength() && was[index].ValueKind == JsonValueKind.String
            ? nodes.FirstOrDefault(name => was[index].ValueEquals(name))
            : null;

    private static string? NodeName(JsonElement json, string member, LabAction action, ImmutableArray<string> nodes, ICollection<string> problems)
    {
        int before = problems.Count;
        string? name = Text(json, member, problems);
        if (name is "leader" or "follower" || (name is not null && nodes.Contains(name))) { return name; }
        if (problems.Count == before) { problems.Add($"{action.Do}: '{member}' is {(name is null ? "missing" : $"'{name}'")}; it must be {string.Join(", ", nodes)}, leader or follower."); }
        return null;
    }

    private static string? Text(JsonElement json, string member, ICollection<string> problems)
    {
        if (!json.TryGetProperty(member, out JsonElement value)) { return null; }
        if (value.ValueKind == JsonValueKind.String) { return value.GetString(); }
        problems.Add($"'{member}' must be a string.");
        return null;
    }

    private static bool Switch(JsonElement json, string member, ICollection<string> problems)
    {
        if (!json.TryGetProperty(member, out JsonElement value)) { return false; }
        if (value.ValueKind is not (JsonValueKind.True or JsonValueKind.False))
        {
            problems.Add($"'{member}' must be true or false.");
        }

        return value.ValueKind == JsonValueKind.True;
    }

    private static double Number(JsonElement json, string member, double usual, ICollection<string> problems)
    {
        if (!json.TryGetProperty(member, out JsonElement value)) { return usual; }
        if (value.ValueKind == JsonValueKind.Number && value.TryGetDouble(out double number) && double.IsFinite(number)) { return number; }
        problems.Add($"'{member}' must be a number.");
        return usual;
    }
}
