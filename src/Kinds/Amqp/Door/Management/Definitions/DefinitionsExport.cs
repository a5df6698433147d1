using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>Writes RabbitMQ's definitions. It leaves out exclusive, server-named and SQS queues.</summary>
internal static class DefinitionsExport
{
    /// <summary>Writes the definitions of the target's virtual host, or of all.</summary>
    public static ValueTask Write(AdminCall call)
    {
        string[] hosts = [.. call.VirtualHosts()];
        ExchangeDefinition[] exchanges = [.. hosts.SelectMany(call.ExchangesOf)];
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

    /// <summary>Returns the imported policies that are in effect.</summary>
    public static IEnumerable<JsonObject> Policies(AdminCall call) =>
    [
        .. PoliciesOf(
            "exchanges",
            call.VirtualHosts().SelectMany(call.ExchangesOf)
                .Select(static one => (one.VirtualHost, one.Name, one.Policy))),
        .. PoliciesOf("queues", Queues(call).Select(static one => (one.VirtualHost, one.Name, one.Policy))),
    ];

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
        string applyTo, IEnumerable<(string Host, string Name, FieldTable Policy)> resources) => resources
        .GroupBy(static one => (one.Host, Definition: RabbitReports.PolicyOf(one.Policy).ToJsonString()))
        .Where(static group => group.Key.Definition != "{}")
        .Select((group, index) => new JsonObject
        {
            ["vhost"] = group.Key.Host,
            ["name"] = $"{applyTo}-{index + 1}",
            ["pattern"] = $"^({string.Join('|', group.Select(static one => Regex.Escape(one.Name)))})$",
            ["apply-to"] = applyTo,
            ["priority"] = 0,
            ["definition"] = JsonNode.Parse(group.Key.Definition),
        });
}
