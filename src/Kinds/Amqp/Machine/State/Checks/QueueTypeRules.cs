namespace Quorate.Amqp.Machine;

/// <summary>Refuses what the type of a queue with <see cref="Traits.Typed"/> does not support.</summary>
internal static class QueueTypeRules
{
    private const string Strategy = "x-dead-letter-strategy";
    private const string Locator = "x-queue-leader-locator";

    private static readonly string[] OfClassic =
        ["x-max-priority", "x-queue-mode", "x-queue-version", "x-queue-master-locator"];

    private static readonly string[] OfQuorum =
        [Strategy, "x-max-in-memory-length", "x-max-in-memory-bytes", "x-quorum-initial-group-size"];

    // These belong to streams, and to versions of RabbitMQ after 4.2.
    private static readonly string[] OfNeither =
    [
        "x-max-age", "x-stream-max-segment-size-bytes", "x-stream-filter-size-bytes", "x-initial-cluster-size",
        "x-delayed-retry-type", "x-delayed-retry-min", "x-delayed-retry-max", "x-consumer-disconnected-timeout",
        "x-member-placement-tag",
    ];

    private static readonly string[] OfStreamConsumers =
        ["x-stream-offset", "x-stream-filter", "x-stream-match-unfiltered"];

    private static readonly (string Name, long Min, long Max)[] Numbers =
    [
        ("x-max-in-memory-length", 0, long.MaxValue), ("x-max-in-memory-bytes", 0, long.MaxValue),
        ("x-quorum-initial-group-size", 1, long.MaxValue), ("x-queue-version", 1, 2),
    ];

    private static readonly (string Name, string Reason, string[] Values)[] Choices =
    [
        (Strategy, "invalid_dlx_strategy", ["at-most-once", "at-least-once"]),
        ("x-queue-mode", "invalid_queue_mode", ["default", "lazy"]),
        (Locator, "invalid_queue_locator_arg", ["client-local", "balanced", "random", "least-leaders", "min-masters"]),
    ];

    /// <summary>Returns the further arguments in which a second declare must agree.</summary>
    public static string[] Compared(LiveQueue queue) =>
        queue.Settings.IsTyped ? [Locator, .. OfClassic, .. OfQuorum, .. OfNeither] : [];

    public static OpResult? CheckDefinition(QueueState state, QueueDefinition queue)
    {
        QueueSettings settings = queue.Settings();
        if (!settings.IsTyped) { return null; }
        if (settings.IsQuorum && queue.Traits.HasFlag(Traits.ServerNamed))
        {
            return Refuse("Cannot declare a server-named queue for type rabbit_quorum_queue");
        }

        string what = Refusals.Queue(state, queue.Name);
        string? property = !settings.IsQuorum ? null
            : queue.Traits.HasFlag(Traits.AutoDelete) ? "auto-delete"
            : queue.Traits.HasFlag(Traits.Exclusive) ? "exclusive-owner"
            : queue.Traits.HasFlag(Traits.Durable) ? null
            : "non-durable";
        bool lacksExchange = queue.Arguments[Strategy]?.Text == "at-least-once" && settings.DeadLetterExchange is null;
        return CheckNames(what, settings, queue.Arguments, OfNeither.Concat(settings.IsQuorum ? OfClassic : OfQuorum))
            ?? CheckValues(what, queue.Arguments) ?? CheckValues(what, queue.Policy)
            ?? (property is not null ? Refuse($"invalid property '{property}' for {what}")
                : lacksExchange ? Invalid(what, Strategy, "at-least-once needs x-dead-letter-exchange")
                : null);
    }

    public static OpResult? CheckConsumer(QueueState state, LiveQueue queue, FieldTable arguments)
    {
        if (!queue.Settings.IsTyped) { return null; }
        string what = Refusals.Queue(state, queue.Definition.Name);
        return CheckNames(what, queue.Settings, arguments, OfStreamConsumers)
            ?? CheckNumber(what, arguments, ("x-consumer-timeout", 1, QueueLimits.Duration))
            ?? (queue.Settings.IsQuorum && state.Sessions.CurrentChannel().Prefetch > 0
                ? new OpResult(ReplyCode.NotImplemented, $"{what} does not support global qos")
                : null);
    }

    /// <summary>Checks a request for messages from a client that is no consumer.</summary>
    public static OpResult? CheckGet(QueueState state, LiveQueue queue) =>
        queue.Settings is not { IsQuorum: true, HasSingleConsumer: true } ? null : new OpResult(
            ReplyCode.ResourceLocked,
            $"cannot obtain access to locked {Refusals.Queue(state, queue.Definition.Name)}. basic.get operations are "
            + "not supported by <<\"quorum\">> queues with single active consumer");

    private static OpResult? CheckNames(
        string what, QueueSettings settings, FieldTable arguments, IEnumerable<string> refused) =>
        refused.FirstOrDefault(name => arguments[name] is not null) is { } found
            ? Refuse($"invalid arg '{found}' for {what} of queue type rabbit_{settings.Type}_queue")
            : null;

    private static OpResult? CheckValues(string what, FieldTable arguments)
    {
        foreach ((string name, string reason, string[] values) in Choices)
        {
            if (arguments[name] is not { } value || Array.IndexOf(values, value.Text) >= 0) { continue; }
            return Invalid(what, name, value.Text is null ? $"{{unacceptable_type,{value.TypeName}}}" : reason);
        }

        return Numbers.Select(rule => CheckNumber(what, arguments, rule)).FirstOrDefault(static one => one is not null);
    }

    private static OpResult? CheckNumber(string what, FieldTable arguments, (string Name, long Min, long Max) rule) =>
        QueueSettings.ProblemOf(arguments[rule.Name], rule.Min, rule.Max) is { } reason
            ? Invalid(what, rule.Name, reason)
            : null;

    private static OpResult Invalid(string what, string name, string reason) =>
        Refuse($"invalid arg '{name}' for {what}: {reason}");

    private static OpResult Refuse(string text) => new(ReplyCode.PreconditionFailed, text);
}
