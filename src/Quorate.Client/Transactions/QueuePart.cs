using System.Globalization;
using System.Text.Json.Nodes;

namespace Quorate.Client;

/// <summary>How <see cref="QueuePart.Publish"/> routes a message, and the message's AMQP properties.</summary>
public sealed class PublishOptions
{
    /// <summary>The virtual host of the exchange. Default: <c>/</c>.</summary>
    public string? VirtualHost { get; init; }

    /// <summary>
    /// False to drop a message that reaches no queue. Default: true, so such a message refuses the transaction.
    /// </summary>
    public bool Mandatory
    {
        get => ExplicitMandatory ?? true;
        init => ExplicitMandatory = value;
    }

    /// <summary>The message group, which a FIFO queue requires. SQS calls it <c>MessageGroupId</c>.</summary>
    public string? Group { get; init; }

    /// <summary>The id by which a FIFO queue recognizes a duplicate.</summary>
    public string? DeduplicationId { get; init; }

    /// <summary>How long the message stays invisible. It is rounded up to whole seconds.</summary>
    public TimeSpan? Delay { get; init; }

    /// <summary>The headers. A value is a string, a byte array, a Boolean, an int or a long.</summary>
    public IReadOnlyDictionary<string, object>? Headers { get; init; }

    /// <summary>The MIME type of the body.</summary>
    public string? ContentType { get; init; }

    /// <summary>The encoding of the body, such as <c>gzip</c>.</summary>
    public string? ContentEncoding { get; init; }

    /// <summary>The application's id for the message.</summary>
    public string? MessageId { get; init; }

    /// <summary>The id of the request that the message answers.</summary>
    public string? CorrelationId { get; init; }

    /// <summary>The queue for replies.</summary>
    public string? ReplyTo { get; init; }

    /// <summary>The application's name for the type of the message.</summary>
    public string? Type { get; init; }

    /// <summary>The priority, in a queue that has <c>x-max-priority</c>.</summary>
    public byte? Priority { get; init; }

    /// <summary>The TTL of the message.</summary>
    public TimeSpan? Expiration { get; init; }

    internal bool? ExplicitMandatory { get; private init; }
}

/// <summary>The optional parts of a message for <see cref="QueuePart.PublishToTopic"/>.</summary>
public sealed class TopicMessageOptions
{
    /// <summary>The subject in the JSON envelope.</summary>
    public string? Subject { get; init; }

    /// <summary>The message attributes. A value is a string, a number, a byte array or a list of strings.</summary>
    public IReadOnlyDictionary<string, object>? Attributes { get; init; }

    /// <summary>The message group, which a FIFO topic requires.</summary>
    public string? Group { get; init; }

    /// <summary>The id by which a FIFO topic recognizes a duplicate.</summary>
    public string? DeduplicationId { get; init; }
}

/// <summary>
/// The part of a queue keyspace in a <see cref="QuorateTransaction"/>. It acknowledges and publishes messages.
/// </summary>
public sealed class QueuePart : TransactionPart
{
    internal QueuePart(QuorateTransaction transaction, string keyspace)
        : base(transaction, keyspace)
    {
    }

    /// <summary>
    /// Acknowledges a delivery at the commit. If the delivery has ended by then, its receipt is stale. That counts as
    /// a false condition, so the transaction changes nothing.
    /// </summary>
    /// <param name="receipt">The header <c>x-receipt</c> of an AMQP delivery, or an SQS receipt handle.</param>
    public void Acknowledge(Blob receipt) => AddOperation(new("ack", ToJson(receipt)));

    /// <summary>
    /// Publishes a message at the commit. The server refuses the transaction if the message reaches no queue, or if a
    /// full queue rejects it. The result is the number of queues that got the message.
    /// </summary>
    /// <param name="exchange">The exchange. The empty name routes to the queue that the routing key names.</param>
    /// <param name="routingKey">The routing key.</param>
    /// <param name="body">The message's body.</param>
    /// <param name="options">How the message is routed, and its properties.</param>
    /// <exception cref="ArgumentException">A header has a value of an unsupported type.</exception>
    public PendingResult<int> Publish(string exchange, string routingKey, Blob body, PublishOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(exchange);
        ArgumentNullException.ThrowIfNull(routingKey);
        return AddOperation(
            new("publish", exchange, routingKey, ToJson(body), ToJson(options ?? new())),
            static result => result.GetProperty("queues").GetInt32());
    }

    /// <summary>
    /// Publishes to an SNS topic at the commit. The result is the number of queues that got the message, which is 0
    /// if no subscription wants it.
    /// </summary>
    /// <param name="topic">The topic's name or ARN.</param>
    /// <param name="message">The message's text.</param>
    /// <param name="options">Its subject, attributes and FIFO ids.</param>
    /// <exception cref="ArgumentException">An attribute has a value of an unsupported type.</exception>
    public PendingResult<int> PublishToTopic(string topic, Blob message, TopicMessageOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(topic);
        Dictionary<string, JsonNode?> all = new()
        {
            ["subject"] = options?.Subject,
            ["attributes"] = options?.Attributes is { } attributes ? ToJson(attributes, AttributeOf) : null,
            ["group"] = options?.Group,
            ["deduplicationId"] = options?.DeduplicationId,
        };
        return AddOperation(
            new("publishToTopic", topic, ToJson(message), new JsonObject(all.Where(static one => one.Value is { }))),
            static result => result.GetProperty("queues").GetInt32());
    }

    private static JsonNode AttributeOf(object value) => value switch
    {
        string or int or long => HeaderOf(value),
        double number when double.IsFinite(number) => number,
        decimal number => number,
        byte[] bytes => new JsonObject { ["base64"] = Convert.ToBase64String(bytes) },
        IEnumerable<string> texts => new JsonArray([.. texts.Select(HeaderOf)]),
        _ => throw new ArgumentException("An attribute must be a string, a number, a byte array or a list of strings."),
    };

    private static JsonObject ToJson(PublishOptions options)
    {
        double? milliseconds = options.Expiration is { } ttl ? Math.Ceiling(ttl.TotalMilliseconds) : null;
        Dictionary<string, JsonNode?> all = new()
        {
            ["vhost"] = options.VirtualHost,
            ["mandatory"] = options.ExplicitMandatory,
            ["group"] = options.Group,
            ["deduplicationId"] = options.DeduplicationId,
            ["delaySeconds"] = options.Delay is { } delay ? (long)Math.Ceiling(delay.TotalSeconds) : null,
            ["headers"] = options.Headers is { } headers ? ToJson(headers, HeaderOf) : null,
            ["contentType"] = options.ContentType,
            ["contentEncoding"] = options.ContentEncoding,
            ["messageId"] = options.MessageId,
            ["correlationId"] = options.CorrelationId,
            ["replyTo"] = options.ReplyTo,
            ["type"] = options.Type,
            ["priority"] = options.Priority,
            ["expiration"] = milliseconds?.ToString("F0", CultureInfo.InvariantCulture),
        };
        return new(all.Where(static option => option.Value is not null));
    }

    private static JsonNode HeaderOf(object value) => value switch
    {
        string text => text,
        byte[] bytes => ToJson(bytes),
        bool flag => flag,
        int number => number,
        long number => number,
        _ => throw new ArgumentException("A header must be a string, a byte array, a Boolean, an int or a long."),
    };
}
