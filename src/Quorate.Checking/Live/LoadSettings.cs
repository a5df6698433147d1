using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Checking.Live;

/// <summary>
/// The settings of the workload of the lab, Quorate's interactive fault-injection tool. The dashboard and the lab's
/// files represent the settings in the same JSON format.
/// </summary>
public sealed record LoadSettings
{
    /// <summary>The value of <see cref="TargetNode"/> that allows any node.</summary>
    public const string AnyNode = "any";

    /// <summary>The load that runs unless another one is named.</summary>
    public const string DefaultName = "etcd";

    private const int MaxClients = 64;
    private const int MaxRate = 1000;

    /// <summary>Which load runs: that of a protocol, or the transfers. The lab has the list of names.</summary>
    public string Name { get; init; } = DefaultName;

    /// <summary>True if some writes are acknowledged without being sent, to show that the check can fail.</summary>
    public bool HasPlantedBug { get; init; }

    /// <summary>True while the clients send requests.</summary>
    public bool IsOn { get; init; }

    /// <summary>The number of clients. Each client has at most one request in flight. Default: 8.</summary>
    public int Clients { get; init; } = 8;

    /// <summary>The target number of requests per second for each client. Default: 50.</summary>
    public int Rate { get; init; } = 50;

    /// <summary>True if any replica may serve reads from its local state, without a quorum.</summary>
    public bool HasEventualReads { get; init; }

    /// <summary>The node that all clients use, or <see cref="AnyNode"/>.</summary>
    public string TargetNode { get; init; } = AnyNode;

    /// <summary>
    /// Returns the target node of a request, or <see cref="AnyNode"/>. Final reads
    /// (<see cref="LoadRequest.IsFinalRead"/>) go to any node. If reads are eventually consistent, writes also go to
    /// any node. Otherwise a partitioned target node would block all writes, and no read could return a stale value.
    /// </summary>
    public string NodeFor(in LoadRequest request) => request.IsFinalRead || (HasEventualReads && request.Kind == LoadKind.Write) ? AnyNode : TargetNode;

    /// <summary>Returns the JSON form.</summary>
    public JsonObject ToJson() => new()
    {
        ["name"] = Name,
        ["on"] = IsOn,
        ["clients"] = Clients,
        ["rate"] = Rate,
        ["reads"] = HasEventualReads ? "eventual" : "linearizable",
        ["ask"] = TargetNode,
        ["bug"] = HasPlantedBug,
    };

    /// <summary>Returns these settings with the changes applied.</summary>
    /// <param name="changes">A JSON object. Settings that it omits keep their values.</param>
    /// <param name="nodes">The names of the nodes.</param>
    /// <param name="problems">Receives an error message for each invalid field.</param>
    public LoadSettings With(JsonElement changes, IReadOnlyCollection<string> nodes, ICollection<string> problems)
    {
        if (changes.ValueKind != JsonValueKind.Object)
        {
            problems.Add("'load' must be an object, such as {\"clients\":8,\"rate\":50,\"reads\":\"linearizable\"}.");
            return this;
        }

        LoadSettings changed = this;
        foreach (JsonProperty member in changes.EnumerateObject())
        {
            JsonElement value = member.Value;
            switch (member.Name)
            {
                case "on" when value.ValueKind is JsonValueKind.True or JsonValueKind.False:
                    changed = changed with { IsOn = value.GetBoolean() };
                    break;
                case "bug" when value.ValueKind is JsonValueKind.True or JsonValueKind.False:
                    changed = changed with { HasPlantedBug = value.GetBoolean() };
                    break;
                case "on" or "bug":
                    ReportInvalid("true or false");
                    break;
                case "name" when value.ValueKind == JsonValueKind.String:
                    changed = changed with { Name = Truncate(value.GetString()!) };
                    break;
                case "name":
                    ReportInvalid($"the name of a load, such as {DefaultName}");
                    break;
                case "clients" when TryGetInRange(MaxClients, out int clients):
                    changed = changed with { Clients = clients };
                    break;
                case "clients":
                    ReportInvalid($"a whole number from 1 to {MaxClients}");
                    break;
                case "rate" when TryGetInRange(MaxRate, out int rate):
                    changed = changed with { Rate = rate };
                    break;
                case "rate":
                    ReportInvalid($"a whole number from 1 to {MaxRate} (requests per second per client)");
                    break;
                case "reads" when IsText("linearizable") || IsText("eventual"):
                    changed = changed with { HasEventualReads = IsText("eventual") };
                    break;
                case "reads":
                    ReportInvalid("linearizable or eventual");
                    break;
                case "ask" when IsText(AnyNode) || nodes.Any(IsText):
                    changed = changed with { TargetNode = value.GetString()! };
                    break;
                case "ask":
                    ReportInvalid($"one of {AnyNode}, {string.Join(", ", nodes)}");
                    break;
                case "at" or "do" or "in": // These fields belong to the enclosing step or request.
                    break;
                default:
                    problems.Add($"load: unknown field '{Truncate(member.Name)}'. "
                        + "Use name, on, clients, rate, reads, ask or bug.");
                    break;
            }

            bool IsText(string text) => value.ValueKind == JsonValueKind.String && value.ValueEquals(text);
            bool TryGetInRange(int max, out int number)
            {
                number = 0;
                return value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out number) && number >= 1 && number <= max;
            }

            void ReportInvalid(string rule) => problems.Add($"load: '{member.Name}' is {Truncate(value.GetRawText())}; it must be {rule}.");
        }

        return changed;
    }

    private static string Truncate(string text) => text.Length <= 40 ? text : text[..37] + "...";
}
