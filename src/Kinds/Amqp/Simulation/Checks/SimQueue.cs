namespace Quorate.Amqp.Simulation;

/// <summary>How the clients of a queue take its messages.</summary>
internal enum SimReading
{
    /// <summary>The queue has no consumer until the final read.</summary>
    None,

    /// <summary>They consume or get messages, and ack, nack or reject them.</summary>
    Acks,

    /// <summary>They ack each message at once and never leave, so only the door can make them stop.</summary>
    Prompt,

    /// <summary>They hold several messages, ack the oldest one and often die. Each must see the order.</summary>
    InOrder,

    /// <summary>They consume or get messages with auto-ack.</summary>
    AutoAck,

    /// <summary>They ack each message and publish it to the next queue, in one channel transaction.</summary>
    Transactions,

    /// <summary>They receive and delete messages through the SQS API.</summary>
    Receipts,
}

/// <summary>A queue of a workload, with the rules by which messages may leave it.</summary>
internal sealed record SimQueue(string Name, SimReading Reading = SimReading.None)
{
    /// <summary>The key of its binding to the workload's topic exchange. Default: it gets all messages.</summary>
    public string Pattern { get; init; } = "#";

    /// <summary>The queue that gets its dead letters, or what its transactions publish.</summary>
    public SimQueue? Next { get; init; }

    public int? TtlMillis { get; init; }

    public int? MaxLength { get; init; }

    /// <summary>True if the queue refuses publishes when it is full. Default: it drops its oldest message.</summary>
    public bool RefusesWhenFull { get; init; }

    public int? MaxPriority { get; init; }

    /// <summary>With a limit it is a quorum queue, which dead-letters at least once.</summary>
    public int? DeliveryLimit { get; init; }

    /// <summary>True if only one consumer at a time gets messages.</summary>
    public bool HasOneActiveConsumer { get; init; }

    /// <summary>True if a rule may drop a message without a dead letter.</summary>
    public bool MayDrop => Next is null && MaxLength is not null && !RefusesWhenFull;

    /// <summary>The queue and all that follow it.</summary>
    public IEnumerable<SimQueue> Chain() => Next is null ? [this] : Next.Chain().Prepend(this);

    public SimTable Arguments()
    {
        SimTable table = [];
        if (TtlMillis is { } ttl) { table["x-message-ttl"] = ttl; }
        if (MaxLength is { } length) { table["x-max-length"] = length; }
        if (RefusesWhenFull) { table["x-overflow"] = "reject-publish"; }
        if (MaxPriority is { } priority) { table["x-max-priority"] = priority; }
        if (DeliveryLimit is { } limit) { (table["x-queue-type"], table["x-delivery-limit"]) = ("quorum", limit); }
        if (HasOneActiveConsumer) { table["x-single-active-consumer"] = true; }
        if (Next is not null && Reading != SimReading.Transactions)
        {
            (table["x-dead-letter-exchange"], table["x-dead-letter-routing-key"]) = ("", Next.Name);
            if (DeliveryLimit is not null) { table["x-dead-letter-strategy"] = "at-least-once"; }
        }

        return table;
    }
}
