using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Checking.Live;

/// <summary>How many clients ask the nodes of a lab, how often, and what. The page and files write it alike.</summary>
public sealed record LoadSettings
{
    /// <summary>Any node may be asked.</summary>
    public const string AnyNode = "any";

    private const int MostClients = 64;
    private const int MostRate = 1000;

    /// <summary>The clients ask.</summary>
    public bool IsOn { get; init; }

    /// <summary>Clients, each with one question at a time. Default: 8.</summary>
    public int Clients { get; init; } = 8;

    /// <summary>Questions a second of each client, if the answers are quick enough. Default: 50.</summary>
    public int Rate { get; init; } = 50;

    /// <summary>Reads may be answered by any replica as it is, without asking a majority.</summary>
    public bool HasEventualReads { get; init; }

    /// <summary>The node that all ask, or <see cref="AnyNode"/>.</summary>
    public string Ask { get; init; } = AnyNode;

    /// <summary>The node that a question goes to, or <see cref="AnyNode"/>. Writes beside eventual reads go to any: where nobody can write, nothing would become old.</summary>
    public string NodeFor(in LoadQuestion question) => question.IsLast || (HasEventualReads && question.Kind == LoadKind.Write) ? AnyNode : Ask;

    /// <summary>As the page and files have it.</summary>
    public JsonObject ToJson() => new()
    {
        ["on"] = IsOn,
        ["clients"] = Clients,
        ["rate"] = Rate,
        ["reads"] = HasEventualReads ? "eventual" : "linearizable",
        ["ask"] = Ask,
    };

    /// <summary>These settings with what an object names of them; mistakes are added to the problems.</summary>
    /// <param name="changes">An object; what it does not name stays.</param>
    /// <param name="nodes">Names of the nodes.</param>
    /// <param name="problems">Gets a sentence for each mistake.</param>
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
                case "on":
                    Wrong("true or false");
                    break;
                case "clients" when IsWithin(MostClients, out int clients):
                    changed = changed with { Clients = clients };
                    break;
                case "clients":
                    Wrong($"a whole number from 1 to {MostClients}");
                    break;
                case "rate" when IsWithin(MostRate, out int rate):
                    changed = changed with { Rate = rate };
                    break;
                case "rate":
                    Wrong($"a whole number from 1 to {MostRate} (requests per second per client)");
                    break;
                case "reads" when IsText("linearizable") || IsText("eventual"):
                    changed = changed with { HasEventualReads = IsText("eventual") };
                    break;
                case "reads":
                    Wrong("linearizable or eventual");
                    break;
                case "ask" when IsText(AnyNode) || nodes.Any(IsText):
                    changed = changed with { Ask = value.GetString()! };
                    break;
                case "ask":
                    Wrong($"one of {AnyNode}, {string.Join(", ", nodes)}");
                    break;
                case "at" or "do" or "in": // Of a step, and of a request.
                    break;
                default:
                    problems.Add(
                        $"load: unknown field '{Shortened(member.Name)}'. Use on, clients, rate, reads or ask.");
                    break;
            }

            bool IsText(string text) => value.ValueKind == JsonValueKind.String && value.ValueEquals(text);
            bool IsWithin(int most, out int number)
            {
                number = 0;
                return value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out number) && number >= 1 && number <= most;
            }

            void Wrong(string rule) => problems.Add($"load: '{member.Name}' is {Shortened(value.GetRawText())}; it must be {rule}.");
        }

        return changed;
    }

    private static string Shortened(string text) => text.Length <= 40 ? text : text[..37] + "...";
}
