using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>Writes RabbitMQ's definitions, without exclusive, server-named and SQS queues, and SNS topics.</summary>
internal static class DefinitionsExport
{
    /// <summary>Writes the definitions of the target's virtual host, or of all.</summary>
    public static ValueTask Write(AdminCall call)
    {
        string[] hosts = [.. call.VirtualHosts()];
        ExchangeDefinition[] exchanges = [.. hosts.SelectMany(call.ExchangesOf).Where(static one => !one.IsSns)];
        QueueDefinition[] queues = [.. Queues(call)];
        HashSet<(string Host, string Name, bool IsExchange)> shown =
        [
            .. exchanges.Select(static one => (one.VirtualHost, one.Name, true)),
            .. queues.Select(static one => (one.VirtualHost, one.Name, false)),
        ];
        HashSet<string> quorum =
            [.. from queue in queues where queue.Policy["x-queue-type"] is not null select queue.VirtualHost];

        call.Json.WriteStartObject();
        call.Json.WriteString("rabbit_version", QueueKeyspace.RabbitMqVersion);
        call.WriteArray("vhosts", hosts.Select(name => new JsonObject
        {
            ["name"] = name,
            ["metadata"] = new JsonObject { ["default_queue_type"] = quorum.Contains(name) ? "quorum" : "classic" },
        }));
        call.WriteArray("policies", Policies(call));
        call.WriteArray("exchanges", exchanges.Where(static one => one.Id != 0).Select(RabbitReports.Exchange));
        call.WriteArray("queues", queues.Select(Describe));
        call.WriteArray("bindings", hosts.SelectMany(host => QueueQueries.Bindings(call.View, host))
            .Where(one => shown.Contains((one.VirtualHost, one.Source, true))
                && shown.Contains((one.VirtualHost, one.Destination, one.IsToExchange)))
            .Select(RabbitReports.Binding));
        call.Json.WriteEndObject();
        return default;
    }

    /// <summary>Returns the standing policies, and those that an import has turned into arguments.</summary>
    public static IEnumerable<JsonObject> Policies(AdminCall call) =>
    [
        .. call.VirtualHosts().SelectMany(host => StandingPolicies(call, host)).Select(static one =>
            Describe(one.VirtualHost, one.Name, one.Pattern, one.ApplyTo, one.Priority, FieldJson.Of(one.Definition))),
        .. PoliciesOf(
            call, "exchanges",
            call.VirtualHosts().SelectMany(call.ExchangesOf)
                .Where(one => !one.Policy.IsEmpty && call.PolicyOf(one)?.Definition[StandingPolicy.ExchangeKey] is null)
                .Select(static one => (one.VirtualHost, one.Name, one.Policy))),
        .. PoliciesOf(
            call, "queues",
            Queues(call).Where(static one => RabbitReports.PolicyOf(one.Policy).Count > 0)
                .Select(static one => (one.VirtualHost, one.Name, one.EffectivePolicy()))),
    ];

    // A user with a part of a virtual host sees only the policies of that part.
    private static IEnumerable<StandingPolicy> StandingPolicies(AdminCall call, string host)
    {
        if (call.Rights.MaySee(host, "")) { return call.PoliciesOf(host); }
        HashSet<string?> used =
        [
            .. call.QueuesOf(host).Select(static one => one.Applied?.Name),
            .. call.ExchangesOf(host).Select(one => call.PolicyOf(one)?.Name),
        ];
        return call.PoliciesOf(host).Where(one => used.Contains(one.Name));
    }

    private static IEnumerable<QueueDefinition> Queues(AdminCall call) =>
        call.VirtualHosts().SelectMany(host => call.QueuesOf(host)).Where(static queue =>
            queue.Owner == 0 && !queue.Traits.HasFlag(Traits.ServerNamed) && queue.Policy[QueueSettings.Sqs] is null);

    private static JsonObject Describe(QueueDefinition queue)
    {
        string type = queue.Settings().Type;
        FieldTable arguments = queue.Arguments.With("x-queue-type", FieldValue.Of(type));
        return RabbitReports.Resource(queue.VirtualHost, queue.Name, type, queue.Traits, arguments);
    }

    // The patterns of the imported policies are not stored, so each distinct definition lists its names.
    private static IEnumerable<JsonObject> PoliciesOf(
        AdminCall call, string applyTo, IEnumerable<(string Host, string Name, FieldTable Policy)> all) => all
        .GroupBy(static one => (one.Host, Definition: RabbitReports.PolicyOf(one.Policy).ToJsonString()))
        .Select((group, index) => Describe(
            group.Key.Host, $"{applyTo}-{index + 1}",
            $"^({string.Join('|', group.Select(static one => Regex.Escape(one.Name)))})$", applyTo,
            call.PoliciesOf(group.Key.Host) is [var first, ..] ? Math.Min(first.Priority, long.MaxValue - 1) + 1 : 0,
            JsonNode.Parse(group.Key.Definition)));

    private static JsonObject Describe(
        string host, string name, string pattern, string applyTo, long priority, JsonNode? definition) => new()
        {
            ["vhost"] = host,
            ["name"] = name,
            ["pattern"] = pattern,
            ["apply-to"] = applyTo,
            ["priority"] = priority,
            ["definition"] = definition,
        };
}
