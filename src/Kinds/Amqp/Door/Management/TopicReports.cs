using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management;

/// <summary>Describes SNS topics and their subscriptions to the console.</summary>
internal static class TopicReports
{
    private const string Host = QueueQueries.DefaultHost;
    private const int MaxRows = 200;
    private const int MaxFilterLength = 1000;

    /// <summary>Returns the first topics and subscriptions with a name that contains a text.</summary>
    public static ValueTask List(AdminCall call)
    {
        string find = call.Text("find") ?? "";
        var counts = call.ExchangesOf(Host).Where(static one => one.IsSns)
            .ToDictionary(static one => one.Name, static _ => 0);
        (List<JsonNode> subscriptions, int matching) = ([], 0);
        foreach (BindingDefinition one in call.BindingsOf(Host).Where(one => counts.ContainsKey(one.Source)))
        {
            counts[one.Source]++;
            if ((Matches(one.Source) || Matches(one.Destination)) && ++matching <= MaxRows)
            {
                subscriptions.Add(Describe(call, new(one)));
            }
        }

        string[] topics = [.. counts.Keys.Where(Matches).Order(StringComparer.Ordinal)];
        return call.Reply(new JsonObject
        {
            ["topics"] = new JsonArray([.. topics.Take(MaxRows).Select(name =>
                new JsonObject { ["name"] = name, ["subscriptions"] = counts[name] })]),
            ["topicCount"] = topics.Length,
            ["subscriptions"] = new JsonArray([.. subscriptions]),
            ["subscriptionCount"] = matching,
        });

        bool Matches(string text) => text.Contains(find, StringComparison.OrdinalIgnoreCase);
    }

    private static JsonObject Describe(AdminCall call, SnsSubscription one) => new()
    {
        ["topic"] = one.Definition.Source,
        ["queue"] = one.Definition.Destination,
        ["missing"] = QueueQueries.Queue(call.View, Host, one.Definition.Destination) is not { Owner: 0 },
        ["paused"] = one.Routes.Any(route => call.Routes.IsPaused(call.View, route)),
        ["raw"] = one["RawMessageDelivery"] == "true",
        ["scope"] = one["FilterPolicyScope"],
        ["filter"] = one["FilterPolicy"] is var text && text.Length > MaxFilterLength
            ? text[..MaxFilterLength] + "..."
            : text,
    };
}
