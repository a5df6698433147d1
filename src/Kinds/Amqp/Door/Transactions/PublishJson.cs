using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Traces;
using Quorate.Doors.Transactions;

namespace Quorate.Amqp.Door.Transactions;

/// <summary>Reads the operation "publish". All methods throw <see cref="PartRefusedException"/>.</summary>
internal static class PublishJson
{
    private const byte Persistent = 2;

    private static readonly ImmutableArray<(string Option, MessageProperty Property)> Texts =
    [
        ("contentType", MessageProperty.ContentType), ("contentEncoding", MessageProperty.ContentEncoding),
        ("messageId", MessageProperty.MessageId), ("correlationId", MessageProperty.CorrelationId),
        ("replyTo", MessageProperty.ReplyTo), ("type", MessageProperty.Type),
        ("expiration", MessageProperty.Expiration),
    ];

    /// <summary>Reads an operation of four or five elements.</summary>
    public static PublishStep Read(JsonElement operation, PartRequest request)
    {
        // Nobody can name a group for a relayed event, so it follows the rules of an AMQP publish.
        bool hasTerms = request is { Level: >= FeatureLevel.TransactionPublishOptions, IsRelayed: false };
        (string host, string trace) = (QueueQueries.DefaultHost, "");
        (bool? isMandatory, string? group, string? deduplication, int? delay) = (null, null, null, null);
        MessageProperties properties = default(MessageProperties).With(MessageProperty.DeliveryMode, [Persistent]);
        foreach (JsonProperty option in operation.GetArrayLength() == 5 ? FieldsOf(operation[4], "options") : [])
        {
            if (!hasTerms && option.Name is "deduplicationId" or "delaySeconds")
            {
                throw new PartRefusedException($"The option {option.Name} works once all members are upgraded.");
            }

            switch (option.Name)
            {
                case "vhost": host = Encoding.UTF8.GetString(ShortText(option.Value, "vhost")); break;
                case "mandatory": isMandatory = Flag(option); break;
                case "group": group = Token(option); break;
                case "deduplicationId": deduplication = Token(option); break;
                case "delaySeconds": delay = Integer(option, QueueAttributes.MaxDelay); break;
                case "trace" when request.IsRelayed: trace = option.Value.GetString()!; break;
                default: properties = With(properties, option); break;
            }
        }

        if (properties[MessageProperty.ReplyTo].SequenceEqual("amq.rabbitmq.reply-to"u8))
        {
            throw new PartRefusedException("Direct reply-to needs an AMQP channel. Name a queue in replyTo.");
        }

        (byte[] exchange, byte[] body) = (ShortText(operation[1], "exchange"), JsonBytes.Read(operation[3]));
        bool isHash = hasTerms && group is not null && deduplication is null;
        deduplication ??= isHash ? Convert.ToHexStringLower(SHA256.HashData(body)) : "";
        var encoded = new ByteWriter();
        new Message
        {
            Exchange = exchange,
            RoutingKey = ShortText(operation[2], "routing key"),
            Properties = WithTrace(properties, request.Trace),
            Notes = SqsMessage.NotesOf(deduplication, trace),
            Group = group,
            Body = body,
        }.Write(encoded);

        // Without terms, the machine refuses every mandatory message that an exchange delays.
        isMandatory ??= hasTerms || exchange.Length == 0 || !properties.HasHeader("x-delay"u8);
        var step = new PublishStep(host, isMandatory.Value, encoded.WrittenMemory);
        if (!hasTerms) { return step; }
        (int size, string objection) = SqsMessage.Judge(body, properties.Headers);
        return step with { Terms = new(size, objection, delay, deduplication, isHash) };
    }

    // Tracing must not be the reason for a refusal, so its headers count for no limit of the message.
    private static MessageProperties WithTrace(MessageProperties properties, TraceHeaders? trace)
    {
        if (trace is null || properties.Headers[TraceHeaders.ParentName] is not null) { return properties; }
        FieldTable headers = properties.Headers;
        foreach ((string name, string value) in trace.All)
        {
            if (headers[name] is null) { headers = headers.With(name, FieldValue.Of(value)); }
        }

        MessageProperties traced = properties.With(headers);
        return traced.Bytes.Length <= QueueLimits.PropertyBytes ? traced : properties;
    }

    private static MessageProperties With(MessageProperties properties, JsonProperty option)
    {
        (string name, JsonElement value) = (option.Name, option.Value);
        if (name == "headers") { return properties.With(FieldTable.Of(FieldsOf(value, name).Select(ReadHeader))); }
        if (name == "priority")
        {
            return properties.With(MessageProperty.Priority, [(byte)Integer(option, byte.MaxValue)]);
        }

        return Texts.FirstOrDefault(text => text.Option == name) is ({ }, var property)
            ? properties.With(property, ShortText(value, name))
            : throw new PartRefusedException(
                $"The option {PartRequest.Quote(name)} is unknown. The options are: vhost, mandatory, headers, "
                + "group, deduplicationId, delaySeconds, priority, "
                + $"{string.Join(", ", Texts.Select(static text => text.Option))}.");
    }

    private static (string Name, FieldValue Value) ReadHeader(JsonProperty header) =>
        Encoding.UTF8.GetByteCount(header.Name) > QueueLimits.NameBytes ? throw TooLong("name of a header")
        : (header.Name, header.Value.ValueKind switch
        {
            JsonValueKind.True or JsonValueKind.False => FieldValue.Of(header.Value.GetBoolean()),
            JsonValueKind.Number when header.Value.TryGetInt64(out long number) => FieldValue.Of(number),
            JsonValueKind.Null => throw new PartRefusedException(
                $"The header {PartRequest.Quote(header.Name)} must be a value other than null."),
            _ => FieldValue.OfText(JsonBytes.Read(header.Value)),
        });

    private static bool Flag(JsonProperty option) => option.Value.ValueKind is JsonValueKind.True or JsonValueKind.False
        ? option.Value.GetBoolean()
        : throw new PartRefusedException($"The option {option.Name} must be true or false.");

    private static int Integer(JsonProperty option, int max) =>
        option.Value.ValueKind == JsonValueKind.Number && option.Value.TryGetInt32(out int number)
        && number >= 0 && number <= max
            ? number
            : throw new PartRefusedException($"The option {option.Name} must be an integer from 0 to {max}.");

    /// <summary>Reads a message group or a deduplication id.</summary>
    public static string Token(JsonProperty option) =>
        Encoding.UTF8.GetString(JsonBytes.ReadName(option.Value)) is var text && SqsText.IsToken(text)
            ? text
            : throw new PartRefusedException(
                $"The option {option.Name} must have 1 to 128 ASCII letters, digits or punctuation marks.");

    /// <summary>Reads an object.</summary>
    public static JsonProperty[] FieldsOf(JsonElement value, string what) => value.ValueKind == JsonValueKind.Object
        ? [.. value.EnumerateObject()]
        : throw new PartRefusedException($"The {what} of a message must be an object.");

    private static byte[] ShortText(JsonElement value, string what) =>
        JsonBytes.ReadName(value) is { Length: <= QueueLimits.NameBytes } text ? text : throw TooLong(what);

    private static PartRefusedException TooLong(string what) =>
        new($"The {what} can have at most {QueueLimits.NameBytes} bytes.");
}
