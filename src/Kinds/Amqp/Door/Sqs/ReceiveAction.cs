using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>ReceiveMessage. It proposes only when a view shows a message, so idle clients write nothing.</summary>
internal static class ReceiveAction
{
    private const int Copies = 3; // A body's text, and its escapes in the response.

    public static async ValueTask ServeAsync(SqsCall call)
    {
        Parameters input = call.Input;
        var request = new Request(
            call.QueueName(), input.Number("MaxNumberOfMessages", 1, SqsMessageOperations.MaxBatch) ?? 1,
            input.Number("VisibilityTimeout", 0, QueueAttributes.MaxVisibility),
            input.Number("WaitTimeSeconds", 0, QueueAttributes.MaxWait, ">= 0 and <= 20"),
            SendActions.Token(input, "ReceiveRequestAttemptId") ?? "", input.Texts("MessageAttributeNames"),
            [.. input.Texts("AttributeNames"), .. input.Texts("MessageSystemAttributeNames")]);
        List<Entry> taken = await PollAsync(call, request).ConfigureAwait(false);
        if (taken.Count == 0) { return; }
        List<Entry> dying = await AnswerAsync(call, request, taken).ConfigureAwait(false);
        if (dying.Count == 0) { return; }
        try
        {
            await call.RunAllAsync(batch => dying.ForEach(one => batch.ChangeDeadline(request.Queue, one.Receipt, 0)))
                .ConfigureAwait(false);
        }
        catch (AwsException)
        {
            // Their timers move them a moment later.
        }
    }

    // Returns the messages with a timeout of 0 whose move to the dead-letter queue has waited for this read.
    private static async ValueTask<List<Entry>> AnswerAsync(SqsCall call, Request request, List<Entry> taken)
    {
        // A message that was purged meanwhile, or deleted by another client, is left out.
        using IReadView view = await call.ViewAsync(ReadLevel.Local).ConfigureAwait(false);
        long bytes = taken.Sum(entry => SizeOf(view, entry));
        taken.RemoveAll(entry => SizeOf(view, entry) == 0);
        await call.ReserveAsync(Copies * bytes).ConfigureAwait(false);
        if (taken.Count > 0) { call.Output.List("Messages", "Message", taken, one => Write(call, request, view, one)); }
        int? seconds = request.Visibility ?? (QueueQueries.Queue(view, SqsCall.Host, request.Queue) is { } queue
            ? new SqsAttributes(queue).Number("VisibilityTimeout")
            : null);
        return seconds == 0 ? taken.FindAll(one => QueueQueries.Taken(view, one.Receipt) is not null) : [];
    }

    private static async ValueTask<List<Entry>> PollAsync(SqsCall call, Request request)
    {
        QueueKeyspace keyspace = call.Session.Keyspace;
        long begun = keyspace.Scheduler.GetTimestamp();
        bool hasWork;
        bool hasWaited = false;
        using (IReadView view = await call.ViewAsync(ReadLevel.Local).ConfigureAwait(false))
        {
            hasWork = QueueQueries.Queue(view, SqsCall.Host, request.Queue) is { } queue
                && HasWork(view, queue, request);
        }

        // The connection's token ends the wait at once, so that no message goes to a client that has hung up.
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(
            call.Session.Stops, call.Gone, call.Session.Connection.ConnectionClosed);
        while (true)
        {
            if (hasWork && await TryAsync().ConfigureAwait(false) is { Count: > 0 } found) { return found; }
            if (hasWork && ends.IsCancellationRequested) { return []; }
            QueueDefinition queue;
            using (IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false))
            {
                queue = call.Queue(view, request.Queue, receives: true);
                hasWork = HasWork(view, queue, request);
            }

            int seconds = request.Wait ?? new SqsAttributes(queue).Number("ReceiveMessageWaitTimeSeconds");
            TimeSpan left = TimeSpan.FromSeconds(seconds) - keyspace.Scheduler.GetElapsedTime(begun);
            if (left <= TimeSpan.Zero) { return hasWork ? await TryAsync().ConfigureAwait(false) : []; }
            if (hasWork) { continue; }
            hasWaited = true;
            call.Memory.Input?.NoteDrained();
            List<Entry> taken = await keyspace.Part(static owner => new LongPolls(owner))
                .WaitAsync(queue.Id, request.Most, left, TryAsync, ends.Token)
                .ConfigureAwait(false);
            if (taken.Count > 0 || ends.IsCancellationRequested) { return taken; }
        }

        // The machine checks only the user, and the access key may have been deleted during the wait.
        async ValueTask<List<Entry>> TryAsync()
        {
            if (hasWaited && !call.Caller.IsOpen)
            {
                await call.Authenticator.IdentifyAsync(call, hasBody: true).ConfigureAwait(false);
            }

            // The client may have closed while the request waited for the keyspace's limits, or for a view.
            if (call.Session.Connection.ConnectionClosed.IsCancellationRequested) { return []; }
            if (call.Memory.Input is { IsAbandoned: true }) { return []; }
            return await TakeAsync(call, request).ConfigureAwait(false);
        }
    }

    private static bool HasWork(IReadView view, QueueDefinition queue, Request request) =>
        LongPolls.Available(view, queue.Id, most: 1) > 0
        || SqsMessageOperations.Attempted(view, queue.Id, request.Attempt) is not null;

    private static async ValueTask<List<Entry>> TakeAsync(SqsCall call, Request request) => ReceiptOperations.Received(
        await call.RunAsync(
            batch => batch.ReceiveMessages(request.Queue, request.Most, request.Visibility, request.Attempt))
            .ConfigureAwait(false));

    private static long SizeOf(IReadView view, Entry entry) =>
        QueueQueries.TryReadMessage(view, entry.Message, out Message message)
            ? message.Body.Length + message.Properties.Bytes.Length + message.Notes.Length
            : 0;

    private static void Write(SqsCall call, Request request, IReadView view, Entry entry)
    {
        QueueQueries.TryReadMessage(view, entry.Message, out Message stored);
        var message = SqsMessage.Of(entry, stored, request.Queue);
        bool isText = SqsText.IsText(stored.Body);
        ReadOnlySpan<byte> body = isText ? stored.Body : SqsMessage.Wrap(stored.Body);
        if (isText && message.Subscription is { } arn) { body = EnvelopeLinks.Add(body, call.Origin, arn); }
        List<MessageField> fields = message.Fields.FindAll(field => request.Fields.Exists(one => Selects(one, field)));
        if (!isText) { fields = [.. fields.Prepend(SqsMessage.Marker).DistinctBy(static field => field.Name)]; }
        bool isFifo = request.Queue.EndsWith(QueueActions.FifoSuffix, StringComparison.Ordinal);
        bool isOfFifoTopic = message is { IsOfTopic: true, Deduplication.Length: > 0 };
        string source = message.Source ?? request.Queue;
        KeyValuePair<string, string>[] system =
        [
            new("SenderId", message.Sender.Length > 0 ? message.Sender : SqsCall.Account),
            new("SentTimestamp", $"{entry.Time}"),
            new("ApproximateReceiveCount", $"{DeathHeaders.ReceiveCount(stored, entry)}"),
            new("ApproximateFirstReceiveTimestamp", $"{entry.FirstReceived}"),
            new("SequenceNumber", isFifo ? SqsIds.SequenceNumber(entry.Message) : ""),
            new("MessageGroupId", isFifo ? message.Group ?? "amqp" : isOfFifoTopic ? "" : message.Group ?? ""),
            new("MessageDeduplicationId", isFifo ? message.Deduplication : ""),
            new("AWSTraceHeader", message.Trace),
            new("DeadLetterQueueSourceArn", source == request.Queue ? "" : call.ArnOf(source)),
        ];
        SqsOutput output = call.Output;
        output.Text("MessageId", message.Id);
        output.Text("ReceiptHandle", $"{entry.Receipt}");
        output.Text("MD5OfBody", MessageField.Digest(body));
        output.Text("Body", body);
        output.Map(
            "Attributes",
            Array.FindAll(system, pair => pair.Value.Length > 0 && request.System.Overlaps(["All", pair.Key])));
        output.Text("MD5OfMessageAttributes", MessageField.Digest(fields));
        output.Attributes(fields);
    }

    // As in SQS, "bar.*" selects the names that begin with "bar".
    private static bool Selects(string pattern, MessageField field) =>
        pattern is "All" or "*" || pattern == field.Name
        || (pattern is [.., '.', '*']
            && field.Name.AsSpan().StartsWith(pattern.AsSpan()[..^2], StringComparison.Ordinal));

    private sealed record Request(
        string Queue, int Most, int? Visibility, int? Wait, string Attempt, List<string> Fields,
        HashSet<string> System);
}
