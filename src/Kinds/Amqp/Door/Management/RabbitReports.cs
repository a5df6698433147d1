using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management;

/// <summary>Describes a keyspace in the JSON of RabbitMQ's management API.</summary>
internal static class RabbitReports
{
    /// <summary>Returns the version, and the totals of what the sender may see.</summary>
    public static JsonObject Overview(AdminCall call)
    {
        string[] hosts = [.. call.VirtualHosts()];
        QueueCounts[] queues = [.. hosts.SelectMany(host => call.QueuesOf(host)).Select(call.CountsOf)];
        return new()
        {
            ["product_name"] = "RabbitMQ",
            ["product_version"] = QueueKeyspace.RabbitMqVersion,
            ["rabbitmq_version"] = QueueKeyspace.RabbitMqVersion,
            ["management_version"] = QueueKeyspace.RabbitMqVersion,
            ["cluster_name"] = QueueKeyspace.ClusterName,
            ["disable_stats"] = false,
            ["rates_mode"] = "none",
            ["default_queue_type"] = "classic",
            ["object_totals"] = new JsonObject
            {
                ["exchanges"] = hosts.Sum(host => call.ExchangesOf(host).Count()),
                ["queues"] = queues.Length,
                ["consumers"] = queues.Sum(static queue => queue.Consumers),
            },
            ["queue_totals"] = WithMessages(
                [], queues.Sum(static queue => queue.Ready), queues.Sum(static queue => queue.Taken)),
        };
    }

    /// <summary>Returns the feature flags that clients look for.</summary>
    /// <remarks>NServiceBus demands <c>stream_queue</c> as a sign of a recent broker, and declares no stream.</remarks>
    public static IEnumerable<JsonNode> FeatureFlags() => ((string[])["quorum_queue", "stream_queue"]).Select(
        static name => new JsonObject { ["name"] = name, ["state"] = "enabled", ["stability"] = "required" });

    /// <summary>Describes a queue. It has a <c>delivery_limit</c> only if one is set.</summary>
    public static JsonObject Queue(AdminCall call, QueueDefinition queue)
    {
        (QueueSettings settings, QueueCounts counts) = (queue.Settings(), call.CountsOf(queue));
        JsonObject json = Resource(queue.VirtualHost, queue.Name, settings.Type, queue.Traits, queue.Arguments);
        json["exclusive"] = queue.Traits.HasFlag(Traits.Exclusive);
        json["state"] = "running";
        json["effective_policy_definition"] = PolicyOf(queue.Policy);
        json["consumers"] = counts.Consumers;
        json["message_bytes_ready"] = counts.ReadyBytes;
        if (settings.DeliveryLimit is { } limit) { json["delivery_limit"] = limit; }
        return WithMessages(json, counts.Ready, counts.Taken);
    }

    /// <summary>Describes an exchange.</summary>
    public static JsonObject Exchange(ExchangeDefinition exchange)
    {
        JsonObject json =
            Resource(exchange.VirtualHost, exchange.Name, exchange.Type, exchange.Traits, exchange.Arguments);
        json["internal"] = exchange.Traits.HasFlag(Traits.Internal);
        return json;
    }

    /// <summary>Describes a binding.</summary>
    public static JsonObject Binding(BindingDefinition binding) => new()
    {
        ["source"] = binding.Source,
        ["vhost"] = binding.VirtualHost,
        ["destination"] = binding.Destination,
        ["destination_type"] = binding.IsToExchange ? "exchange" : "queue",
        ["routing_key"] = binding.RoutingKey,
        ["arguments"] = FieldJson.Of(binding.Arguments),
    };

    /// <summary>Returns the fields that a queue and an exchange have in common.</summary>
    public static JsonObject Resource(
        string host, string name, string type, Traits traits, FieldTable arguments) => new()
        {
            ["name"] = name,
            ["vhost"] = host,
            ["type"] = type,
            ["durable"] = traits.HasFlag(Traits.Durable),
            ["auto_delete"] = traits.HasFlag(Traits.AutoDelete),
            ["arguments"] = FieldJson.Of(arguments),
        };

    /// <summary>Returns the definition of a policy, whose keys are the arguments without <c>x-</c>.</summary>
    public static JsonObject PolicyOf(FieldTable policy) => FieldJson.Of(FieldTable.Of(
        from field in policy.Without("x-queue-type").Fields()
        select (field.Name.StartsWith("x-", StringComparison.Ordinal) ? field.Name[2..] : field.Name, field.Value)));

    private static JsonObject WithMessages(JsonObject json, long ready, long taken)
    {
        (json["messages"], json["messages_ready"], json["messages_unacknowledged"]) = (ready + taken, ready, taken);
        return json;
    }
}
