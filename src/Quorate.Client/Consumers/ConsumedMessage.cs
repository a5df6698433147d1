using System.Collections.ObjectModel;
using System.Text.Json;
using static Quorate.Client.Calls.TransactionRpc;

namespace Quorate.Client;

/// <summary>A record of a topic, or a message of a queue.</summary>
public sealed class ConsumedMessage
{
    private ConsumedMessage()
    {
    }

    /// <summary>The record's key, or null if there is none.</summary>
    public Blob? Key { get; private init; }

    /// <summary>The record's value or the message's body. It is null for a tombstone.</summary>
    public Blob? Value { get; private init; }

    /// <summary>The value as text.</summary>
    /// <exception cref="InvalidOperationException">The value is null, or is not UTF-8.</exception>
    public string Text => Value?.ToText() ?? throw new InvalidOperationException("The record has no value.");

    /// <summary>The headers. The value of a record's header may be null.</summary>
    public IReadOnlyDictionary<string, Blob?> Headers { get; private init; } = ReadOnlyDictionary<string, Blob?>.Empty;

    /// <summary>The topic, partition and offset of a record. It is null for a message of a queue.</summary>
    public RecordPosition? Position { get; private init; }

    /// <summary>The timestamp of a record, or null if there is none.</summary>
    public DateTimeOffset? Timestamp { get; private init; }

    /// <summary>The id of a queue's message, or null if there is none.</summary>
    public string? MessageId { get; private init; }

    /// <summary>The group of a message in a FIFO queue, or null if there is none.</summary>
    public string? Group { get; private init; }

    /// <summary>How often the message was delivered, from 1. A record counts the consumers that began at it.</summary>
    public long? Deliveries { get; private init; }

    /// <summary>The queue for replies to a queue's message, or null if there is none.</summary>
    public string? ReplyTo { get; private init; }

    /// <summary>The id of the request that a queue's message answers, or null if there is none.</summary>
    public string? CorrelationId { get; private init; }

    /// <summary>The MIME type of a queue's message, or null if there is none.</summary>
    public string? ContentType { get; private init; }

    /// <summary>The encoding of a queue's message, such as <c>gzip</c>, or null if there is none.</summary>
    public string? ContentEncoding { get; private init; }

    /// <summary>The application's name for the type of a queue's message, or null if there is none.</summary>
    public string? Type { get; private init; }

    /// <summary>The message as the server has sent it, with its receipt and its acknowledgement.</summary>
    internal JsonElement Json { get; private init; }

    /// <summary>Returns the topic, partition and offset, or the queue and the id, for logs.</summary>
    public override string ToString() => Position?.ToString() ?? $"'{MessageId}' of the queue '{Field(Json, "queue")}'";

    internal static ConsumedMessage Of(JsonElement json)
    {
        var headers = new Dictionary<string, Blob?>();
        if (Field(json, "headers") is { ValueKind: JsonValueKind.Object } fields)
        {
            foreach (JsonProperty header in fields.EnumerateObject()) { headers[header.Name] = BlobOf(header.Value); }
        }

        return new()
        {
            Key = BlobOf(Field(json, "key")),
            Value = BlobOf(Field(json, "value")),
            Headers = headers.AsReadOnly(),
            Position = NumberOf("offset") is { } offset
                ? new(json.GetProperty("topic").GetString()!, json.GetProperty("partition").GetInt32(), offset)
                : null,

            // A producer can send any number.
            Timestamp = NumberOf("timestamp") is >= 0 and long time
                && time <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
                    ? DateTimeOffset.FromUnixTimeMilliseconds(time)
                    : null,
            MessageId = TextOf("messageId"),
            Group = TextOf("group"),
            Deliveries = NumberOf("deliveries"),
            ReplyTo = TextOf("replyTo"),
            CorrelationId = TextOf("correlationId"),
            ContentType = TextOf("contentType"),
            ContentEncoding = TextOf("contentEncoding"),
            Type = TextOf("type"),
            Json = json,
        };

        string? TextOf(string name) => BlobOf(Field(json, name))?.ToString();

        long? NumberOf(string name) =>
            Field(json, name) is { ValueKind: JsonValueKind.Number } number ? number.GetInt64() : null;
    }

    private static Blob? BlobOf(JsonElement value) => value.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined
        ? default(Blob?)
        : TransactionPart.ToBlob(value);
}
