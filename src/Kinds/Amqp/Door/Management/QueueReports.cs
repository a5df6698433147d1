using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Management;

/// <summary>Describes queues from their counts. It reads no message, so a backlog costs nothing.</summary>
internal static class QueueReports
{
    private const int MaxRows = 2000;
    private const int MaxDetails = 100;

    /// <summary>Returns a page of queues by name, or the first ones in another order.</summary>
    public static ValueTask List(AdminCall call)
    {
        (int count, string find) = (call.Count(MaxRows), call.Text("find") ?? "");
        Target from = Target.FromKey(call.Text("next") ?? "");
        IEnumerable<(QueueDefinition Queue, QueueCounts Counts)> found = call.VirtualHosts()
            .Where(host => string.CompareOrdinal(host, from.VirtualHost) >= 0)
            .SelectMany(host => call.QueuesOf(host, host == from.VirtualHost ? from.Queue ?? "" : ""))
            .Where(queue => queue.Name.Contains(find, StringComparison.OrdinalIgnoreCase))
            .Select(queue => (queue, call.CountsOf(queue)));
        string? sort = call.Text("sort");
        (QueueDefinition Queue, QueueCounts Counts)[] rows = sort switch
        {
            null => [.. found.Take(count + 1)],
            "name" => [.. found],
            "messages" => [.. found.OrderByDescending(static row => row.Counts.Ready + row.Counts.Taken)],
            "deadLetters" => [.. found.OrderByDescending(static row => row.Counts.ReadyDeadLetters)],
            _ => throw ManagementException.Invalid("'sort' must be name, messages or deadLetters."),
        };
        call.Json.WriteStartObject();
        call.WriteArray("queues", rows.Take(count).Select(static row => Summary(row.Queue, row.Counts)));
        if (sort is not null) { call.Json.WriteNumber("matching", rows.Length); }
        else if (rows.Length > count)
        {
            call.Json.WriteString("next", new Target(rows[count].Queue.VirtualHost, rows[count].Queue.Name).ToKey());
        }

        call.Json.WriteEndObject();
        return default;
    }

    /// <summary>Returns one queue with its arguments, its first consumers and its dead-letter queues.</summary>
    public static ValueTask Show(AdminCall call)
    {
        QueueDefinition queue = call.Queue();
        QueueCounts counts = call.CountsOf(queue);
        JsonObject json = Summary(queue, counts);
        json["exclusive"] = queue.Traits.HasFlag(Traits.Exclusive);
        json["autoDelete"] = queue.Traits.HasFlag(Traits.AutoDelete);
        (json["deadLettered"], json["dropped"]) = (counts.DeadLettered, counts.Dropped);
        (json["arguments"], json["policy"]) = (FieldJson.Of(queue.Arguments), FieldJson.Of(queue.Policy));
        json["consumerDetails"] = new JsonArray([.. QueueQueries.Consumers(call.View)
            .Where(consumer => consumer.Queue == queue.Id).Take(MaxDetails).Select(one => Describe(call, one))]);
        json["deadLetterQueues"] = new JsonArray([.. DeadLetterQueues(call, queue)
            .Where(name => call.Rights.MaySee(queue.VirtualHost, name))
            .Select(name => QueueQueries.Queue(call.View, queue.VirtualHost, name)).OfType<QueueDefinition>()
            .Take(MaxDetails).Select(one => Summary(one, call.CountsOf(one)))]);
        return call.Reply(json);
    }

    private static JsonObject Summary(QueueDefinition queue, QueueCounts counts) => new()
    {
        ["vhost"] = queue.VirtualHost,
        ["name"] = queue.Name,
        ["ready"] = counts.Ready,
        ["unacknowledged"] = counts.Taken,
        ["delayed"] = counts.Delayed,
        ["consumers"] = counts.Consumers,
        ["deadLetters"] = counts.ReadyDeadLetters,
        ["bytes"] = counts.ReadyBytes,
    };

    private static JsonObject Describe(AdminCall call, Consumer consumer)
    {
        Connection? connection = QueueQueries.Connection(call.View, consumer.Connection);

        // As in RabbitMQ, only an administrator learns about the connections of other users.
        bool isShown = call.Rights.IsRoot || connection?.Caller.User == call.Caller.User;
        return new()
        {
            ["tag"] = isShown ? consumer.Tag : "(another user's)",
            ["connection"] = isShown ? connection?.Description : "",
            ["user"] = isShown ? ClusterUser.Shown(connection?.Caller.User ?? "") : "",
            ["prefetch"] = consumer.Prefetch,
            ["unacknowledged"] = consumer.Unacknowledged,
            ["autoAck"] = consumer.IsAutoAck,
        };
    }

    // The queues that the dead-letter exchange may reach. It evaluates neither patterns nor headers.
    private static SortedSet<string> DeadLetterQueues(AdminCall call, QueueDefinition queue)
    {
        QueueSettings settings = queue.Settings();
        if (settings.DeadLetterExchange is not { Length: > 0 } first)
        {
            return settings.DeadLetterKey is { } name ? [name] : [];
        }

        HashSet<string> direct = [.. QueueQueries.Exchanges(call.View, queue.VirtualHost)
            .Where(static exchange => exchange.Type == "direct").Select(static exchange => exchange.Name)];
        ILookup<string, BindingDefinition> bindings = QueueQueries.Bindings(call.View, queue.VirtualHost)
            .Where(one => !direct.Contains(one.Source) || one.RoutingKey == (settings.DeadLetterKey ?? one.RoutingKey))
            .ToLookup(static binding => binding.Source);
        HashSet<string> seen = [first];
        SortedSet<string> queues = new(StringComparer.Ordinal);
        for (Queue<string> open = new(seen); open.TryDequeue(out string? exchange);)
        {
            foreach (BindingDefinition binding in bindings[exchange])
            {
                if (!binding.IsToExchange) { queues.Add(binding.Destination); }
                else if (seen.Add(binding.Destination)) { open.Enqueue(binding.Destination); }
            }
        }

        return queues;
    }
}
