namespace Quorate.Amqp.Machine;

/// <summary>What a queue's arguments and policy mean. As in RabbitMQ, the smaller of two limits counts.</summary>
public sealed class QueueSettings
{
    /// <summary>In a policy: expired messages are deleted, and a missing dead-letter queue loses no message.</summary>
    public const string Sqs = "x-sqs";

    /// <summary>In a policy: the messages of a group are delivered in order, one receive at a time.</summary>
    public const string Fifo = "x-sqs-fifo";

    /// <summary>In a policy: the milliseconds for which new messages are delayed.</summary>
    public const string DefaultDelay = "x-sqs-delay";

    private const long DefaultDeliveryLimit = 20;

    private static readonly (string Name, long Least, long Most)[] Numbers =
    [
        ("x-message-ttl", 0, QueueLimits.Duration), ("x-expires", 1, QueueLimits.Duration),
        ("x-max-length", 0, long.MaxValue), ("x-max-length-bytes", 0, long.MaxValue), ("x-max-priority", 0, 255),
        ("x-delivery-limit", long.MinValue, long.MaxValue), ("x-consumer-timeout", 1, QueueLimits.Duration),
        (DefaultDelay, 0, QueueLimits.Duration),
    ];

    private static readonly string[] Texts =
        ["x-dead-letter-exchange", "x-dead-letter-routing-key", "x-overflow", "x-queue-type"];

    internal QueueSettings(FieldTable arguments, FieldTable policy, bool isTyped)
    {
        FieldValue? Either(string name) => arguments[name] ?? policy[name];
        long? Least(string name) => new[] { arguments[name]?.Number, policy[name]?.Number }.Where(n => n >= 0).Min();

        MessageTtl = Least("x-message-ttl");
        Expires = Least("x-expires");
        MaxLength = Least("x-max-length") ?? long.MaxValue;
        MaxBytes = Least("x-max-length-bytes") ?? long.MaxValue;
        DeliveryLimit = Least("x-delivery-limit");
        ConsumerTimeout = Least("x-consumer-timeout") ?? 0;
        MaxPriority = Least("x-max-priority") is { } highest ? (int)Math.Max(highest, isTyped ? 1 : 0) : 0;
        DeadLetterExchange = Either("x-dead-letter-exchange")?.Text;
        DeadLetterKey = Either("x-dead-letter-routing-key")?.Text;
        Overflow = Either("x-overflow")?.Text ?? "drop-head";
        Type = arguments["x-queue-type"]?.Text ?? "classic";
        HasSingleConsumer = arguments["x-single-active-consumer"]?.Flag == true;
        (IsSqs, IsFifo) = (policy[Sqs]?.Flag == true, policy[Fifo]?.Flag == true);
        Delay = policy[DefaultDelay]?.Number ?? 0;
        (RejectsPublish, CountsDeliveries) = (Overflow != "drop-head", Type == "quorum" || DeliveryLimit is not null);
        (IsTyped, IsQuorum) = (isTyped, isTyped && Type == "quorum");
        HasDefaultLimit = IsQuorum && Either("x-delivery-limit") is null;
        if (HasDefaultLimit) { DeliveryLimit = DefaultDeliveryLimit; }
        FieldValue? strategy = isTyped ? Either("x-dead-letter-strategy") : policy["x-dead-letter-strategy"];
        KeepsDeadLetters = IsSqs || strategy?.Text == "at-least-once";
    }

    /// <summary>The milliseconds after which a message expires; null for never.</summary>
    public long? MessageTtl { get; }

    /// <summary>The milliseconds without use after which the queue is deleted; null for never.</summary>
    public long? Expires { get; }

    /// <summary>The limit of ready messages.</summary>
    public long MaxLength { get; }

    /// <summary>The limit of the bytes of their bodies.</summary>
    public long MaxBytes { get; }

    /// <summary>How often a message may be delivered again; null for no limit.</summary>
    public long? DeliveryLimit { get; }

    /// <summary>The milliseconds within which a consumer must acknowledge; 0 for the default.</summary>
    public long ConsumerTimeout { get; }

    /// <summary>The same, or the default of a quorum queue.</summary>
    public long EffectiveConsumerTimeout =>
        IsQuorum && ConsumerTimeout == 0 ? DefaultTimeouts.Milliseconds : ConsumerTimeout;

    /// <summary>The highest priority. As in RabbitMQ, an argument of 0 means 1.</summary>
    public int MaxPriority { get; }

    /// <summary>The exchange for dead letters, or null.</summary>
    public string? DeadLetterExchange { get; }

    /// <summary>The routing key of dead letters; null if they keep their own.</summary>
    public string? DeadLetterKey { get; }

    /// <summary>The value of <c>x-overflow</c>.</summary>
    public string Overflow { get; }

    /// <summary>The value of <c>x-queue-type</c>.</summary>
    public string Type { get; }

    /// <summary>True if only the first consumer gets messages.</summary>
    public bool HasSingleConsumer { get; }

    /// <summary>See <see cref="Sqs"/>.</summary>
    public bool IsSqs { get; }

    /// <summary>See <see cref="Fifo"/>.</summary>
    public bool IsFifo { get; }

    /// <summary>See <see cref="DefaultDelay"/>.</summary>
    public long Delay { get; }

    internal bool RejectsPublish { get; }

    internal bool CountsDeliveries { get; }

    /// <summary>See <see cref="Traits.Typed"/>.</summary>
    internal bool IsTyped { get; }

    /// <summary>True if it has the rules of quorum queues. One from an earlier release has only their type.</summary>
    public bool IsQuorum { get; }

    internal bool HasDefaultLimit { get; }

    /// <summary>True if a dead letter waits until its targets take it.</summary>
    internal bool KeepsDeadLetters { get; }

    /// <summary>True if the queue's other messages decide what becomes of a new one.</summary>
    internal bool PublishDependsOnBacklog =>
        MaxLength < long.MaxValue || MaxBytes < long.MaxValue || MessageTtl == 0 || IsFifo;

    /// <summary>True if it drops or refuses a part of a burst unless consumers take that at once.</summary>
    internal bool LosesBursts => MessageTtl == 0
        || MaxLength < QueueLimits.BurstFactor * QueueLimits.UnsentMessages
        || MaxBytes < QueueLimits.BurstFactor * QueueLimits.UnsentBytes;

    /// <summary>Returns the first invalid argument and RabbitMQ's reason, or null.</summary>
    public static (string Name, string Reason)? FindInvalid(FieldTable arguments)
    {
        foreach ((string name, long least, long most) in Numbers)
        {
            if (ProblemOf(arguments[name], least, most) is { } reason) { return (name, reason); }
        }

        foreach (string name in Texts)
        {
            if (arguments[name] is not { } value) { continue; }
            if (value.Text is null) { return (name, $"{{unacceptable_type,{value.TypeName}}}"); }
            if (value.Data.Length > QueueLimits.NameBytes) { return (name, "value_too_long"); }
        }

        return arguments["x-single-active-consumer"] is { Flag: null } flag
            ? ("x-single-active-consumer", $"{{unacceptable_type,{flag.TypeName}}}")
            : arguments["x-overflow"]?.Text is not (null or "drop-head" or "reject-publish" or "reject-publish-dlx")
            ? ("x-overflow", "invalid_overflow")
            : arguments["x-queue-type"]?.Text is not (null or "classic" or "quorum") and var type
            ? ("x-queue-type", $"unsupported queue type '{type}'; use a quorum queue, or a Kafka topic for a stream")
            : null;
    }

    internal static string? ProblemOf(FieldValue? argument, long min, long max) => argument is not { } value ? null
        : value.Number is not { } number ? $"{{unacceptable_type,{value.TypeName}}}"
        : number < min ? $"{{{(number < 0 ? "value_negative" : "value_zero")},{value}}}"
        : number > max ? $"{{value_too_large,{value}}}"
        : null;

    /// <summary>Returns the arguments in which a second declare must agree, other than the type.</summary>
    internal static IEnumerable<string> Compared() => Numbers[..^2].Select(static one => one.Name).Concat(Texts[..^1])
        .Append("x-single-active-consumer");
}
