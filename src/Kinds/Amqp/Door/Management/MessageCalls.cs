using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Management;

/// <summary>The management API's calls that publish and get messages.</summary>
internal static class MessageCalls
{
    /// <summary>The list in which a seed publishes all messages of a queue at once.</summary>
    public const string SeedField = "seed_messages";

    private const int MaxCount = 1000;
    private const int MaxBytes = 4 * 1024 * 1024;
    private const int HoldMilliseconds = 30_000; // The messages return if this member fails before it settles them.

    public static async ValueTask PublishAsync(AdminCall call, string exchange)
    {
        var batch = new BatchWriter(call.VirtualHost(), call.Caller);
        IEnumerable<AdminCall> messages = call.IsOfSeed
            && call.Field(SeedField) is { ValueKind: JsonValueKind.Array } list && list.GetArrayLength() > 0
            ? list.EnumerateArray().Take(MaxCount).Select(one => call with { Fields = one })
            : [call];
        foreach (AdminCall message in messages) { batch.Publish(MessageOf(message, exchange)); }
        OpResult result = (await call.RunAsync(batch).ConfigureAwait(false))
            .MaxBy(static one => one.Outcome != Outcome.Done);
        bool isRouted = result.Outcome switch
        {
            Outcome.Done => true,
            Outcome.Unroutable => false,
            Outcome.Rejected =>
                throw ManagementException.Invalid("A full queue or a paused route has refused the message."),
            _ => throw ManagementException.Of(result),
        };
        new JsonObject { ["routed"] = isRouted }.WriteTo(call.Json);
    }

    /// <summary>Returns the first messages. With a mode that requeues them, it only reads.</summary>
    public static ValueTask GetAsync(AdminCall call)
    {
        QueueDefinition queue = call.ReadableQueue();
        int count = (int)Math.Min(call.Number("count") ?? 1, MaxCount);
        var form = new Form(call.Number("truncate") ?? int.MaxValue, call.Text("encoding") switch
        {
            null or "auto" => false,
            "base64" => true,
            _ => throw ManagementException.Invalid("'encoding' must be auto or base64."),
        });
        return call.Required("ackmode") switch
        {
            "ack_requeue_true" or "reject_requeue_true" => Peek(call, call.CountsOf(queue), count, form),
            "ack_requeue_false" => TakeAsync(call, queue, count, form, rejects: false),
            "reject_requeue_false" => TakeAsync(call, queue, count, form, rejects: true),
            _ => throw ManagementException.Invalid(
                "'ackmode' must be ack_requeue_true, ack_requeue_false, reject_requeue_true or reject_requeue_false."),
        };
    }

    private static Message MessageOf(AdminCall call, string exchange)
    {
        (string payload, FieldTable properties) = (call.Required("payload"), call.Table("properties"));
        if (properties["user_id"] is { Type: not 'V' } claimed
            && ClusterUser.Shown(call.Caller.User) is { Length: > 0 } user && claimed.ToString() != user)
        {
            throw ManagementException.Invalid(
                $"user_id property set to '{claimed}' but authenticated user was '{user}'");
        }

        return new()
        {
            Exchange = Encoding.UTF8.GetBytes(exchange),
            RoutingKey = Encoding.UTF8.GetBytes(call.Required("routing_key")),
            Properties = PropertyJson.From(properties),
            Body = call.Required("payload_encoding") switch
            {
                "string" => Encoding.UTF8.GetBytes(payload),
                "base64" when Base64.IsValid(payload) => Convert.FromBase64String(payload),
                _ => throw ManagementException.Invalid("'payload_encoding' must be string, or base64 with valid data."),
            },
        };
    }

    private static ValueTask Peek(AdminCall call, QueueCounts counts, int count, Form form)
    {
        (long left, long bytes) = (counts.Ready, 0);
        call.Json.WriteStartArray();
        foreach (Entry entry in QueueQueries.Ready(call.View, counts).Take(count))
        {
            Describe(call.View, entry with { Deliveries = entry.Deliveries + 1 }, --left, form)?.WriteTo(call.Json);
            if ((bytes += entry.Size) >= MaxBytes) { break; }
        }

        call.Json.WriteEndArray();
        return default;
    }

    private static async ValueTask TakeAsync(AdminCall call, QueueDefinition queue, int count, Form form, bool rejects)
    {
        if (rejects) { call.Require(FeatureLevel.QueueOperatorCalls); }
        List<Entry> taken = ReceiptOperations.Received(await call.RunAsync(
            queue.VirtualHost, batch => batch.Receive(queue.Name, count, HoldMilliseconds)).ConfigureAwait(false));
        ReadResult read =
            await call.Node.ReadAsync(call.Shard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        using IReadView view = read.View ?? throw ManagementException.Of(read.Outcome);
        long left = (QueueQueries.Counts(view, queue.Id)?.Ready ?? 0) + taken.Count;
        var settle = new BatchWriter(queue.VirtualHost, call.Caller);
        call.Json.WriteStartArray();
        foreach (Entry entry in taken)
        {
            if (Describe(view, entry, --left, form) is not { } json) { continue; }
            json.WriteTo(call.Json);
            if (rejects) { settle.RejectReceived(queue.Name, entry.Receipt); }
            else { settle.DeleteReceived(queue.Name, entry.Receipt); }
        }

        call.Json.WriteEndArray();
        if (settle.Count > 0) { await call.RunAsync(settle).ConfigureAwait(false); }
    }

    private static JsonObject? Describe(IReadView view, in Entry entry, long left, Form form)
    {
        if (!QueueQueries.TryReadMessage(view, entry.Message, out Message message)) { return null; }
        ReadOnlySpan<byte> body = message.Body[..(int)Math.Min(message.Body.Length, form.MaxBodyBytes)];
        bool isText = !form.IsBase64 && Utf8.IsValid(body);
        JsonObject properties = PropertyJson.Of(message.Properties);
        if (message.Properties.Headers is { IsEmpty: false } headers) { properties["headers"] = FieldJson.Of(headers); }
        return new()
        {
            ["payload_bytes"] = message.Body.Length,
            ["redelivered"] = entry.IsRedelivered,
            ["exchange"] = Encoding.UTF8.GetString(message.Exchange),
            ["routing_key"] = Encoding.UTF8.GetString(message.RoutingKey),
            ["message_count"] = left,
            ["properties"] = properties,
            ["payload"] = isText ? Encoding.UTF8.GetString(body) : Convert.ToBase64String(body),
            ["payload_encoding"] = isText ? "string" : "base64",
        };
    }

    private readonly record struct Form(long MaxBodyBytes, bool IsBase64);
}
