using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Management;

/// <summary>Describes queues from their counts and their first messages, so a backlog costs nothing.</summary>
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
            "messages" => [.. found.OrderByDescending(static row => row.Counts.Total)],
            "deadLetters" => [.. found.OrderByDescending(static row => row.Counts.ReadyDeadLetters)],
            "age" => [.. found.OrderByDescending(row =>
                Math.Max(OldestAge(call, row.Counts) ?? -1, HeldAge(call, row.Counts) ?? -1))],
            _ => throw ManagementException.Invalid("'sort' must be name, messages, age or deadLetters."),
        };
        call.Json.WriteStartObject();
        call.WriteArray("queues", rows.Take(count).Select(row => Summary(call, row.Queue, row.Counts)));
        if (from == default) { call.WriteArray("delayedExchanges", ExchangeReports.Delaying(call, find)); }
        if (from == default && sort is null && call.Rights.IsRoot) { call.WriteArray("pausedRoutes", Paused(call)); }
        if (sort is not null) { call.Json.WriteNumber("matching", rows.Length); }
        else if (rows.Length > count)
        {
            call.Json.WriteString("next", new Target(rows[count].Queue.VirtualHost, rows[count].Queue.Name).ToKey());
        }

        call.Json.WriteEndObject();
        return default;
    }

    /// <summary>Returns a queue with its arguments, first consumers and bindings, and its dead-letter queues.</summary>
    public static ValueTask Show(AdminCall call)
    {
        QueueDefinition queue = call.Queue();
        QueueCounts counts = call.CountsOf(queue);
        JsonObject json = Summary(call, queue, counts);
        json["exclusive"] = queue.Traits.HasFlag(Traits.Exclusive);
        json["autoDelete"] = queue.Traits.HasFlag(Traits.AutoDelete);
        (json["deadLettered"], json["dropped"]) = (counts.DeadLettered, counts.Dropped);
        json["pendingDeadLetters"] = counts.Dying;
        (json["arguments"], json["policy"]) = (FieldJson.Of(queue.Arguments), FieldJson.Of(queue.EffectivePolicy()));
        json["consumerDetails"] = new JsonArray([.. QueueQueries.Consumers(call.View)
            .Where(consumer => consumer.Queue == queue.Id).OrderBy(one => call.Held.Since(one) ?? long.MaxValue)
            .Take(MaxDetails).Select(one => Describe(call, one))]);
        BindingDefinition[] bindings =
            [.. call.BindingsOf(queue.VirtualHost).Where(one => !one.IsToExchange && one.Destination == queue.Name)];
        json["bindings"] =
            new JsonArray([.. bindings.Take(MaxDetails).Select(one => RabbitReports.KeyedBinding(call, one))]);
        json["bindingCount"] = bindings.Length;
        json["deadLetterQueues"] = new JsonArray([.. DeadLetterQueues(call, queue)
            .Where(name => call.Rights.MaySee(queue.VirtualHost, name))
            .Select(name => QueueQueries.Queue(call.View, queue.VirtualHost, name)).OfType<QueueDefinition>()
            .Take(MaxDetails).Select(one => Summary(call, one, call.CountsOf(one)))]);
        return call.Reply(json);
    }

    private static IEnumerable<JsonObject> Paused(AdminCall call) => call.VirtualHosts()
        .SelectMany(host => call.Routes.Paused(call.View, host), static (host, one) => new JsonObject
        {
            ["vhost"] = host,
            ["name"] = one.Name,
            ["author"] = one.Author,
            ["lacks"] = one.Lacks,
        })
        .Take(MaxDetails);

    private static long? OldestAge(AdminCall call, QueueCounts counts) =>
        call.AgeOf(QueueQueries.ReadySince(call.View, counts));

    private static long? HeldAge(AdminCall call, QueueCounts counts) =>
        counts.Taken == 0 ? null : call.AgeOf(call.Held.Since(counts.Id));

    private static double? Rate(AdminCall call, QueueCounts counts, Flow flow) =>
        counts.Traffic?.Rate(flow, call.Now) ?? (call.HasRates ? 0 : null);

    private static JsonObject Summary(AdminCall call, QueueDefinition queue, QueueCounts counts) => new()
    {
        ["vhost"] = queue.VirtualHost,
        ["name"] = queue.Name,
        ["ready"] = counts.Ready,
        ["unacknowledged"] = counts.Taken,
        ["delayed"] = counts.Delayed,
        ["consumers"] = counts.Consumers,
        ["deadLetters"] = counts.ReadyDeadLetters,
        ["bytes"] = counts.ReadyBytes,
        ["oldestMs"] = OldestAge(call, counts),
        ["heldMs"] = HeldAge(call, counts),
        ["publishRate"] = Rate(call, counts, Flow.Published),
        ["deliverRate"] = Rate(call, counts, Flow.Delivered),
        ["redeliverRate"] = Rate(call, counts, Flow.Redelivered),
        ["ackRate"] = Rate(call, counts, Flow.Acknowledged),
    };

    private static JsonObject Describe(AdminCall call, Consumer consumer)
    {
        Connection? connection = QueueQueries.Connection(call.View, consumer.Connection);
        bool isShown = call.MaySee(connection);
        return new()
        {
            ["tag"] = isShown ? consumer.Tag : "(another user's)",
            ["connection"] = isShown ? connection?.Description : "",
            ["user"] = isShown ? ClusterUser.Shown(connection?.Caller.User ?? "") : "",
            ["prefetch"] = consumer.Prefetch,
            ["unacknowledged"] = consumer.Unacknowledged,
            ["autoAck"] = consumer.IsAutoAck,
            ["heldMs"] = call.AgeOf(call.Held.Since(consumer)),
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
