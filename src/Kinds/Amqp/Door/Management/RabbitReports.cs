using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Node.Health;

namespace Quorate.Amqp.Door.Management;

/// <summary>Describes a keyspace in the JSON of RabbitMQ's management API.</summary>
internal static class RabbitReports
{
    private const string Paused = "route_paused";

    private static readonly (string Total, string Rate, Flow Flow)[] Statistics =
    [
        ("publish", "publish_details", Flow.Published), ("deliver_get", "deliver_get_details", Flow.Delivered),
        ("redeliver", "redeliver_details", Flow.Redelivered), ("ack", "ack_details", Flow.Acknowledged),
    ];

    // rabbitmqadmin 2 cannot read a node without these figures of the Erlang runtime.
    private static readonly string[] ErlangFigures =
        ["uptime", "run_queue", "processors", "fd_total", "proc_total", "mem_limit", "disk_free_limit"];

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
            ["node"] = call.Members[call.Node.Node],
            ["disable_stats"] = false,
            ["rates_mode"] = RatesMode(call),
            ["default_queue_type"] = "classic",
            ["object_totals"] = new JsonObject
            {
                ["exchanges"] = hosts.Sum(host => call.ExchangesOf(host).Count()),
                ["connections"] = call.Connections().Count(),
                ["queues"] = queues.Length,
                ["consumers"] = queues.Sum(static queue => queue.Consumers),
            },
            ["queue_totals"] = WithMessages([], queues),
            ["message_stats"] = MessageStats(call, queues),
        };
    }

    /// <summary>Returns the feature flags that clients look for.</summary>
    /// <remarks>NServiceBus demands <c>stream_queue</c> as a sign of a recent broker, and declares no stream.</remarks>
    public static IEnumerable<JsonObject> FeatureFlags() => ((string[])["quorum_queue", "stream_queue"]).Select(
        static name => new JsonObject
        {
            ["name"] = name,
            ["state"] = "enabled",
            ["stability"] = "required",
            ["desc"] = "",
            ["doc_url"] = "",
            ["provided_by"] = "rabbit",
        });

    /// <summary>Describes a queue. It has a <c>delivery_limit</c> only if one is set.</summary>
    public static JsonObject Queue(AdminCall call, QueueDefinition queue)
    {
        (QueueSettings settings, QueueCounts counts) = (queue.Settings(), call.CountsOf(queue));
        JsonObject json = Resource(queue.VirtualHost, queue.Name, settings.Type, queue.Traits, queue.Arguments);
        json["exclusive"] = queue.Traits.HasFlag(Traits.Exclusive);
        json["state"] = "running";
        json["effective_policy_definition"] = PolicyOf(queue.EffectivePolicy());
        if (queue.Applied is { } policy) { json["policy"] = policy.Name; }
        json["consumers"] = counts.Consumers;
        json["message_bytes_ready"] = counts.ReadyBytes;
        if (call.Routes.IsPaused(call.View, queue.Route())) { json[Paused] = true; }
        if (settings.IsQuorum) { json["messages_dlx"] = counts.Dying; }
        if (settings.DeliveryLimit is { } limit) { json["delivery_limit"] = limit; }
        json["message_stats"] = MessageStats(call, [counts]);
        return WithMessages(json, [counts]);
    }

    /// <summary>Describes a virtual host by the queues that the sender may see.</summary>
    public static JsonObject VirtualHost(AdminCall call, string name)
    {
        QueueCounts[] queues = [.. call.QueuesOf(name).Select(call.CountsOf)];
        return WithMessages(new() { ["name"] = name, ["message_stats"] = MessageStats(call, queues) }, queues);
    }

    /// <summary>Describes the members as this one sees them. Only an administrator may ask.</summary>
    public static IEnumerable<JsonObject> Nodes(AdminCall call) => !call.Rights.IsRoot
        ? throw call.Denied("the list of nodes")
        : call.Members.Records.Keys.Union([call.Node.Node]).Select(member =>
            new JsonObject(ErlangFigures.Select(static name => KeyValuePair.Create(name, (JsonNode?)0)))
            {
                ["name"] = call.Members[member],
                ["type"] = "disc",
                ["running"] = call.Node.IsConnectedTo(member),
                ["disk_free_alarm"] = member == call.Node.Node
                    && call.Node.Problems.Any(static one => one.Check == HealthProblem.DiskSpace),
                ["mem_alarm"] = false,
                ["being_drained"] = false,
                ["os_pid"] = "0",
                ["rates_mode"] = RatesMode(call),
                ["partitions"] = new JsonArray(),
                ["enabled_plugins"] = new JsonArray("rabbitmq_management"),
            });

    /// <summary>Describes an exchange with the messages that it delays.</summary>
    public static JsonObject Exchange(AdminCall call, ExchangeDefinition exchange)
    {
        JsonObject json = Exchange(exchange);
        if (call.PolicyOf(exchange) is { } policy) { json["policy"] = policy.Name; }
        if (call.Routes.IsPaused(call.View, exchange.Route())) { json[Paused] = true; }
        if (QueueQueries.Delayed(call.View, exchange) is { } delayed) { json["messages_delayed"] = delayed; }
        return json;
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

    /// <summary>Describes a binding with the key by which a client deletes it.</summary>
    public static JsonObject KeyedBinding(AdminCall call, BindingDefinition binding)
    {
        JsonObject json = Binding(binding);
        json["properties_key"] = KeyOf(binding);
        if (binding.Arguments[SnsSubscription.Endpoint] is not null
            && QueueQueries.Exchange(call.View, binding.VirtualHost, binding.Source) is { IsSns: true })
        {
            json["subscription"] = true;
        }

        if (call.Routes.IsPaused(call.View, binding.Route())) { json[Paused] = true; }
        return json;
    }

    /// <summary>Returns the text that distinguishes a binding from others between the same ends.</summary>
    public static string KeyOf(BindingDefinition binding)
    {
        string key = Uri.EscapeDataString(binding.RoutingKey).Replace("~", "%7E", StringComparison.Ordinal);
        if (binding.Arguments.IsEmpty) { return key.Length == 0 ? "~" : key; }
        return $"{key}~{Convert.ToHexStringLower(SHA256.HashData(binding.Arguments.Bytes.Span), 0, 8)}";
    }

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

    private static string RatesMode(AdminCall call) => call.HasRates ? "basic" : "none";

    private static JsonObject MessageStats(AdminCall call, QueueCounts[] queues)
    {
        var json = new JsonObject();
        foreach ((string total, string rate, Flow flow) in call.HasRates ? Statistics : [])
        {
            json[total] = queues.Sum(queue => queue.Traffic?.Total(flow));
            double perSecond = queues.Sum(queue => queue.Traffic?.Rate(flow, call.Now) ?? 0);
            json[rate] = new JsonObject { ["rate"] = Math.Round(perSecond, 1) };
        }

        return json;
    }

    private static JsonObject WithMessages(JsonObject json, QueueCounts[] queues)
    {
        (long ready, long taken) = (queues.Sum(static one => one.Ready), queues.Sum(static one => one.Taken));
        json["messages"] = queues.Sum(static one => one.Total);
        (json["messages_ready"], json["messages_unacknowledged"]) = (ready, taken);
        return json;
    }
}
