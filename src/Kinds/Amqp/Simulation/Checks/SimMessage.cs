namespace Quorate.Amqp.Simulation;

/// <summary>A message that a client has published. The body begins with the name, which is unique in a run.</summary>
internal sealed class SimMessage(string name, int paddingBytes)
{
    public string Body { get; } = $"{name} {new string((char)('a' + (paddingBytes % 26)), paddingBytes)}";

    public string Key { get; init; } = "";

    public int Priority { get; init; }

    public int DelayMillis { get; init; }

    public int? TtlMillis { get; init; }

    /// <summary>The time of the publish, in simulated microseconds.</summary>
    public long SentAt { get; init; }

    /// <summary>Identifies the publisher's channel.</summary>
    public int Channel { get; init; }

    /// <summary>True after an ack, false after a nack, and null while the outcome is unknown.</summary>
    public bool? IsConfirmed { get; set; }

    public override string ToString() => name;
}

/// <summary>What clients know about one message in one queue.</summary>
internal sealed class SimCopy(SimMessage message, SimQueue queue)
{
    public SimMessage Message => message;

    public SimQueue Queue => queue;

    public int Deliveries { get; set; }

    /// <summary>True once a delivery has arrived without the flag <c>redelivered</c>.</summary>
    public bool HasFirstDelivery { get; set; }

    /// <summary>True once a client has sent an ack, or the server has written an auto-ack delivery.</summary>
    public bool MayBeAcknowledged { get; set; }

    /// <summary>When a client learned that its ack had taken effect, or null.</summary>
    public long? AcknowledgedAt { get; set; }

    /// <summary>True once a client has rejected the message, or has tried to commit its move.</summary>
    public bool MayBePassedOn { get; set; }

    /// <summary>True if a client knows that it has moved the message to the next queue.</summary>
    public bool IsPassedOn { get; set; }

    /// <summary>True if the final read found it.</summary>
    public bool IsLeft { get; set; }

    /// <summary>The receipts that SQS clients got for it.</summary>
    public List<SimReceipt> Receipts { get; } = [];

    public bool IsSeen => Deliveries > 0 || MayBeAcknowledged;

    public override string ToString() => $"{message} in {queue.Name}";
}

/// <summary>One delivery to an SQS client.</summary>
/// <param name="Handle">The receipt handle.</param>
/// <param name="Count">The receive count of the message.</param>
/// <param name="AskedAt">The earliest time at which its visibility timeout may have begun.</param>
internal sealed record SimReceipt(string Handle, int Count, long AskedAt);
