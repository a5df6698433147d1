using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.FrontDoors.Transactions;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Amqp.Door.Transactions;

/// <summary>
/// Plans the queue part of <c>POST /v1/transactions</c>. It reads no state, because the keyspace's only shard is the
/// coordinator, which checks rights, receipts and routes when it decides.
/// </summary>
internal sealed class QueuePartPlanner : IPartPlanner
{
    private const byte Persistent = 2;

    private static readonly ImmutableArray<(string Option, MessageProperty Property)> Texts =
    [
        ("contentType", MessageProperty.ContentType), ("contentEncoding", MessageProperty.ContentEncoding),
        ("messageId", MessageProperty.MessageId), ("correlationId", MessageProperty.CorrelationId),
        ("replyTo", MessageProperty.ReplyTo), ("type", MessageProperty.Type),
        ("expiration", MessageProperty.Expiration),
    ];

    /// <inheritdoc/>
    public ImmutableArray<ShardPlan> Plan(IReadView view, PartRequest request)
    {
        if (!request.Conditions.IsEmpty)
        {
            throw new PartRefusedException("A queue part has no \"if\". The operation \"ack\" is its own condition.");
        }

        var part = new QueuePart(request.Caller ?? KvCaller.Nobody, [.. request.Operations.Select(ReadOperation)]);
        return
        [
            new(
                new(request.Keyspace.Shard, part.Encode()) { Rank = PartRank.Decides }, Conditions: [],
                [.. Enumerable.Range(0, part.Steps.Length)]),
        ];
    }

    /// <inheritdoc/>
    public IEnumerable<JsonNode?> ResultsOf(ReadOnlyMemory<byte> results) => QueuePart.ReadResults(results.Span)
        .Select(static JsonNode? (copies) => copies is null ? null : new JsonObject { ["queues"] = copies });

    private static PartStep ReadOperation(JsonElement operation) =>
        (operation[0].GetString(), operation.GetArrayLength()) switch
        {
            ("ack", 2) => Receipt.TryParse(Encoding.UTF8.GetString(JsonBytes.Read(operation[1])), out Receipt receipt)
                ? new AckStep(receipt)
                : throw new PartRefusedException(
                    $"The receipt is malformed. Send the header {Receipt.Header} of a delivery, or an SQS receipt "
                    + "handle."),
            ("publish", 4 or 5) => ReadPublish(operation),
            _ => throw new PartRefusedException(
                """An operation is ["ack", RECEIPT] or ["publish", EXCHANGE, ROUTING_KEY, BODY, OPTIONS]."""),
        };

    private static PublishStep ReadPublish(JsonElement operation)
    {
        (string host, bool isMandatory) = (QueueQueries.DefaultHost, false);
        MessageProperties properties = default(MessageProperties).With(MessageProperty.DeliveryMode, [Persistent]);
        foreach (JsonProperty option in operation.GetArrayLength() == 5 ? FieldsOf(operation[4], "options") : [])
        {
            if (option.Name == "vhost") { host = Encoding.UTF8.GetString(ShortText(option.Value, "vhost")); }
            else if (option.Name != "mandatory") { properties = With(properties, option); }
            else if (option.Value.ValueKind is JsonValueKind.True or JsonValueKind.False)
            {
                isMandatory = option.Value.GetBoolean();
            }
            else { throw new PartRefusedException("The option mandatory must be true or false."); }
        }

        if (properties[MessageProperty.ReplyTo].SequenceEqual("amq.rabbitmq.reply-to"u8))
        {
            throw new PartRefusedException("Direct reply-to needs an AMQP channel. Name a queue in replyTo.");
        }

        var encoded = new ByteWriter();
        new Message
        {
            Exchange = ShortText(operation[1], "exchange"),
            RoutingKey = ShortText(operation[2], "routing key"),
            Properties = properties,
            Body = JsonBytes.Read(operation[3]),
        }.Write(encoded);
        return new(host, isMandatory, encoded.WrittenMemory);
    }

    private static MessageProperties With(MessageProperties properties, JsonProperty option)
    {
        (string name, JsonElement value) = (option.Name, option.Value);
        if (name == "headers") { return properties.With(FieldTable.Of(FieldsOf(value, name).Select(ReadHeader))); }
        if (name == "priority")
        {
            return value.ValueKind == JsonValueKind.Number && value.TryGetByte(out byte priority)
                ? properties.With(MessageProperty.Priority, [priority])
                : throw new PartRefusedException("The priority must be an integer from 0 to 255.");
        }

        return Texts.FirstOrDefault(text => text.Option == name) is ({ }, var property)
            ? properties.With(property, ShortText(value, name))
            : throw new PartRefusedException(
                $"The option {PartRequest.Quote(name)} is unknown. The options are: vhost, mandatory, headers, "
                + $"priority, {string.Join(", ", Texts.Select(static text => text.Option))}.");
    }

    private static (string Name, FieldValue Value) ReadHeader(JsonProperty header) =>
        Encoding.UTF8.GetByteCount(header.Name) > QueueLimits.NameBytes ? throw TooLong("name of a header")
        : (header.Name, header.Value.ValueKind switch
        {
            JsonValueKind.True or JsonValueKind.False => FieldValue.Of(header.Value.GetBoolean()),
            JsonValueKind.Number when header.Value.TryGetInt64(out long number) => FieldValue.Of(number),
            JsonValueKind.String or JsonValueKind.Object => FieldValue.OfText(JsonBytes.Read(header.Value)),
            _ => throw new PartRefusedException(
                $"The header {PartRequest.Quote(header.Name)} must be a string, an integer or a Boolean."),
        });

    private static JsonProperty[] FieldsOf(JsonElement value, string what) => value.ValueKind == JsonValueKind.Object
        ? [.. value.EnumerateObject()]
        : throw new PartRefusedException($"The {what} of a message must be an object.");

    private static byte[] ShortText(JsonElement value, string what) =>
        JsonBytes.Read(value) is { Length: <= QueueLimits.NameBytes } text ? text : throw TooLong(what);

    private static PartRefusedException TooLong(string what) =>
        new($"The {what} can have at most {QueueLimits.NameBytes} bytes.");
}
