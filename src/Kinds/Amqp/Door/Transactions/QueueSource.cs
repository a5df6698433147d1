using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Transactions;

/// <summary>Serves <c>/v1/messages</c> for queues. As in SQS, a received message is hidden for some time.</summary>
/// <param name="keyspaceOf">Returns the door's state of a keyspace.</param>
internal sealed class QueueSource(Func<string, QueueKeyspace> keyspaceOf) : IMessageSource
{
    private const int HeaderCopies = 4; // The objects of small headers are larger than their text.

    private static readonly (string Name, MessageProperty Property)[] Properties =
    [
        ("contentType", MessageProperty.ContentType), ("contentEncoding", MessageProperty.ContentEncoding),
        ("correlationId", MessageProperty.CorrelationId), ("replyTo", MessageProperty.ReplyTo),
        ("type", MessageProperty.Type),
    ];

    /// <inheritdoc/>
    public ImmutableArray<string> Fields => ["queue", "vhost", "visibilitySeconds"];

    /// <inheritdoc/>
    public async Task<(string Cursor, List<ReceivedMessage> Messages)> ReceiveAsync(MessageCall call)
    {
        QueueCall queue = QueueOf(call);
        (List<Entry> taken, int seconds) = await PollAsync(queue).ConfigureAwait(false);
        if (taken.Count == 0) { return ("", []); }

        // A message that was purged meanwhile is left out.
        using IReadView view = await queue.ViewAsync(ReadLevel.Local).ConfigureAwait(false);
        await call.ReserveAsync(taken.Count, taken.Sum(entry => SizeOf(view, entry))).ConfigureAwait(false);
        return ("", [.. taken.Select(entry => MessageOf(queue, view, entry, seconds)).OfType<ReceivedMessage>()]);
    }

    /// <inheritdoc/>
    public Task<string> RejectAsync(MessageCall call)
    {
        var from = new ByteReader(call.Request.Receipt);
        (string host, string name, var receipt) = (from.Text(), from.Text(), Receipt.Read(ref from));
        return from.AtEnd && IsName(host) && IsName(name)
            ? QueueRejection.RunAsync(new(keyspaceOf(call.Sender.Keyspace.Name), call, host, name), receipt)
            : throw MessageException.BadReceipt();
    }

    /// <inheritdoc/>
    /// <remarks>A queue does not know its receivers. Their messages return after the visibility timeout.</remarks>
    public async Task LeaveAsync(MessageCall call)
    {
        QueueCall queue = QueueOf(call);
        using IReadView view = await queue.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        queue.Find(view);
    }

    /// <summary>Returns the size of a message in memory; 0 if it is gone.</summary>
    public static long SizeOf(IReadView view, Entry entry) =>
        QueueQueries.TryReadMessage(view, entry.Message, out Message message)
            ? message.Body.Length + (HeaderCopies * message.Properties.Bytes.Length) + message.Notes.Length
            : 0;

    private static bool IsName(string name) => Encoding.UTF8.GetByteCount(name) is > 0 and <= QueueLimits.NameBytes;

    // It proposes only when a view shows a message, so idle consumers write nothing. The exception is a queue with
    // x-expires, which must know that it is in use.
    private static async Task<(List<Entry> Taken, int Seconds)> PollAsync(QueueCall queue)
    {
        (MessageRequest request, QueueKeyspace keyspace) = (queue.Call.Request, queue.Keyspace);
        (int max, TimeSpan wait) = (request.Max ?? 1, request.Wait);
        int? seconds = request.Number("visibilitySeconds", 1, QueueAttributes.MaxVisibility);
        bool repeatsAlone = queue.Call.Sender.Level >= FeatureLevel.UnbatchedRedeliveries;
        long began = keyspace.Scheduler.GetTimestamp();
        while (true)
        {
            queue.Call.Stop.ThrowIfCancellationRequested();
            QueueDefinition found;
            bool hasMessages;
            using (IReadView view = await queue.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false))
            {
                found = queue.Find(view);
                hasMessages = LongPolls.Available(view, found.Id, most: 1) > 0;
            }

            if (found.Settings().HasSingleConsumer)
            {
                throw MessageException.Invalid(
                    "The queue has x-single-active-consumer, which only AMQP consumers obey. Use a FIFO queue.");
            }

            seconds ??= Math.Max(1, new SqsAttributes(found).Number("VisibilityTimeout"));
            long? expires = found.Settings().Expires;
            List<Entry> taken = hasMessages || expires is not null ? await TakeAsync().ConfigureAwait(false) : [];
            TimeSpan left = wait - keyspace.Scheduler.GetElapsedTime(began);
            if (taken.Count > 0 || left <= TimeSpan.Zero) { return (taken, seconds.Value); }
            if (expires / 3 < left.TotalMilliseconds) { left = TimeSpan.FromMilliseconds(1 + (expires!.Value / 3)); }
            taken = await keyspace.Part(static owner => new LongPolls(owner))
                .WaitAsync(found.Id, max, left, TakeAsync, queue.Call.Stop).ConfigureAwait(false);
            if (taken.Count > 0) { return (taken, seconds.Value); }
        }

        async ValueTask<List<Entry>> TakeAsync() => ReceiptOperations.Received(await queue
            .RunAsync(batch => batch.Receive(queue.Name, max, 1000L * seconds!.Value, repeatsAlone))
            .ConfigureAwait(false));
    }

    private static ReceivedMessage? MessageOf(QueueCall queue, IReadView view, Entry entry, int seconds)
    {
        if (!QueueQueries.TryReadMessage(view, entry.Message, out Message stored)) { return null; }
        var shown = SqsMessage.Of(entry, stored);
        var headers = new JsonObject();
        foreach ((string name, FieldValue value) in stored.Properties.Headers.Fields())
        {
            headers[name] = TextOf(value);
        }

        // Some attributes of an SQS message are too large for headers.
        foreach (MessageField field in shown.Fields) { headers[field.Name] ??= ReceivedMessage.JsonOf(field.Value); }
        var receipt = new ByteWriter();
        receipt.Text(queue.Host);
        receipt.Text(queue.Name);
        entry.Receipt.Write(receipt);
        ReadOnlySpan<byte> id = stored.Properties[MessageProperty.MessageId];
        var content = new JsonObject
        {
            ["queue"] = queue.Name,
            ["messageId"] = id.IsEmpty ? shown.Id : Encoding.UTF8.GetString(id),
            ["group"] = stored.Group,
            ["deliveries"] = entry.Deliveries,
            ["visibilitySeconds"] = seconds,
            ["key"] = JsonBytes.Write(stored.RoutingKey),
            ["value"] = ReceivedMessage.JsonOf(stored.Body),
            ["headers"] = headers,
        };
        foreach ((string name, MessageProperty property) in Properties)
        {
            if (!stored.Properties.Has(property)) { continue; }
            content[name] = Encoding.UTF8.GetString(stored.Properties[property]);
        }

        return new(MessageRequest.ReceiptOf(receipt.Written), Condition: null, new("ack", $"{entry.Receipt}"), content);
    }

    // Numbers, Booleans, lists and tables become their JSON text.
    private static JsonNode TextOf(FieldValue value) => value.Type is 'S' or 'x'
        ? JsonBytes.Write(value.Data.Span)
        : JsonValue.Create(FieldJson.Of(FieldTable.Of(("", value)))[""]?.ToJsonString() ?? "");

    private QueueCall QueueOf(MessageCall call) => new(
        keyspaceOf(call.Sender.Keyspace.Name), call,
        call.Request.Text("vhost", QueueLimits.NameBytes) ?? QueueQueries.DefaultHost,
        call.Request.Required("queue", QueueLimits.NameBytes));
}
