namespace Quorate.Amqp.Machine;

/// <summary>RabbitMQ's headers of a dead letter: <c>x-death</c>, and those of its first and last death.</summary>
public static class DeathHeaders
{
    private const string Receives = "x-last-death-receives";

    /// <summary>Returns how often a copy was received, including in the SQS queues in which it has died.</summary>
    public static long ReceiveCount(Message message, in Entry entry) => entry.Deliveries
        + (message.HasDied ? Math.Clamp(message.Properties.Headers[Receives]?.Number ?? 0, 0, int.MaxValue) : 0);

    /// <summary>Returns the message with one more death, and without its TTL and its earlier route.</summary>
    /// <param name="message">The message, with the exchange and the routing key that brought it to the queue.</param>
    /// <param name="queue">The queue in which it dies.</param>
    /// <param name="reason">RabbitMQ's name for the reason.</param>
    /// <param name="now">The Unix time in milliseconds.</param>
    /// <remarks>Like RabbitMQ 4, this replaces an x-death header that a client has published.</remarks>
    public static Message Add(Message message, string queue, string reason, long now)
    {
        FieldTable headers = message.Properties.Headers;
        (string Name, FieldValue Value)[] facts =
        [
            ("reason", FieldValue.Of(reason)), ("queue", FieldValue.Of(queue)),
            ("exchange", FieldValue.OfText(message.Exchange)),
        ];
        List<FieldValue> deaths = message.HasDied ? headers["x-death"]?.Items() ?? [] : [];
        int earlier = deaths.FindIndex(one => one.Table is { } table
            && table["reason"]?.Text == reason && table["queue"]?.Text == queue);
        FieldTable death = earlier < 0 ? FirstDeath(message, facts, now) : deaths[earlier].Table!.Value;
        if (earlier >= 0) { deaths.RemoveAt(earlier); }
        deaths.Insert(0, FieldValue.Of(death.With("count", FieldValue.Of((death["count"]?.Number ?? 0) + 1))));
        headers = headers.With("x-death", FieldValue.Of(deaths));
        foreach ((string name, FieldValue value) in facts)
        {
            if (!message.HasDied) { headers = headers.With($"x-first-death-{name}", value); }
            headers = headers.With($"x-last-death-{name}", value);
        }

        return message with
        {
            Properties = message.Properties.Without(MessageProperty.Expiration).With(headers),
            HasDied = true,
            Visited = null,
            HiddenKeys = null,
        };
    }

    internal static Message WithReceives(Message message, scoped in Entry entry) => message with
    {
        Properties = message.Properties.With(
            message.Properties.Headers.With(Receives, FieldValue.Of(ReceiveCount(message, entry)))),
    };

    internal static Message WithoutReceives(Message message) => message.Properties.Headers[Receives] is null
        ? message
        : message with { Properties = message.Properties.With(message.Properties.Headers.Without(Receives)) };

    internal static bool HasDiedIn(scoped in Message letter, string queue) =>
        letter.Properties.Headers["x-death"]?.Items().Exists(death => death.Table?["queue"]?.Text == queue) == true;

    private static FieldTable FirstDeath(Message message, (string, FieldValue)[] facts, long now)
    {
        FieldValue[] keys = [FieldValue.OfText(message.RoutingKey), .. message.Properties.Headers["CC"]?.Items() ?? []];
        FieldTable death = FieldTable.Of(
            [.. facts, ("routing-keys", FieldValue.Of(keys)), ("time", FieldValue.OfSeconds(now / 1000))]);
        return message.Properties.Has(MessageProperty.Expiration)
            ? death.With("original-expiration", FieldValue.OfText(message.Properties[MessageProperty.Expiration]))
            : death;
    }
}
