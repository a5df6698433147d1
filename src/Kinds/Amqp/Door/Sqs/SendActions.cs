using System.Security.Cryptography;
using System.Text;
using Quorate.Amqp.Machine;
using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions that send messages.</summary>
internal static class SendActions
{
    public static ValueTask SendAsync(SqsCall call) => BatchEntry.ServeOneAsync(call, SendAsync);

    public static ValueTask SendBatchAsync(SqsCall call) => BatchEntry.ServeAllAsync(call, SendAsync);

    /// <summary>Returns the id of a group, of a deduplication or of an attempt, or null.</summary>
    public static string? Token(Parameters input, string name) =>
        input.Text(name) is not { } text ? null
        : SqsText.IsToken(text) ? text
        : throw SqsErrors.Invalid(
            name, text, $"{name} can only include alphanumeric and punctuation characters. 1 to 128 in length.");

    private static async ValueTask SendAsync(SqsCall call, List<BatchEntry> entries)
    {
        string queue = call.QueueName();
        List<(BatchEntry Entry, SqsSend Send)> sends = BatchEntry.Parse(entries, entry => Read(call, queue, entry));
        if (sends.Sum(static one => (long)one.Send.Size) is > SqsAttributes.MaxMessageBytes and var size)
        {
            throw entries is [{ Id: "" }] ? TooLarge(SqsAttributes.MaxMessageBytes) : new(
                "BatchRequestTooLong",
                $"Batch requests cannot be longer than 1048576 bytes. You have sent {size} bytes.");
        }

        List<OpResult> results = await call.RunAllAsync(batch =>
        {
            // Only a seed has more messages than fit into one operation.
            for (int first = 0; first == 0 || first < sends.Count; first += SqsMessageOperations.MaxBatch)
            {
                batch.Send(queue, sends.Skip(first).Take(SqsMessageOperations.MaxBatch).Select(static one => one.Send));
            }
        }).ConfigureAwait(false);
        if (SqsCall.ErrorOf(results[0]) is { } error)
        {
            throw error.Code == "MissingParameter" && entries is not [{ Id: "" }]
                ? SqsErrors.Invalid(error.Message)
                : error;
        }

        foreach (((BatchEntry entry, _), SqsSent sent) in sends.Zip(results.SelectMany(SqsMessageOperations.Sent)))
        {
            entry.Error = sent.Outcome switch
            {
                Outcome.Done => null,
                Outcome.Failed => TooLarge(sent.Number),
                _ => new("OverLimit", "The queue has reached its maximum length.") { Status = 403 },
            };
            entry.Result += output =>
            {
                output.Text("MessageId", SqsIds.TextOf(sent.Id));
                output.Text("SequenceNumber", sent.Number == 0 ? null : SqsIds.SequenceNumber(sent.Number));
            };
        }
    }

    private static SqsSend Read(SqsCall call, string queue, BatchEntry entry)
    {
        Parameters input = entry.Input;
        byte[] body = Encoding.UTF8.GetBytes(input.Required("MessageBody"));
        if (!SqsText.IsText(body))
        {
            throw new AwsException(
                "InvalidMessageContents",
                "The message body has an invalid character. The set of allowed characters is #x9 | #xA | #xD | "
                + "#x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF");
        }

        (List<MessageField> fields, List<MessageField> system) = (MessageField.Read(input), SystemFields(input));
        string? given = Token(input, "MessageDeduplicationId");
        bool isHash = given is null && queue.EndsWith(QueueActions.FifoSuffix, StringComparison.Ordinal);
        string deduplication = isHash ? Convert.ToHexStringLower(SHA256.HashData(body)) : given ?? "";
        UInt128 id = SqsCall.NewId(call.Session.Keyspace.Scheduler);
        var message = new SqsMessage(SqsIds.TextOf(id), fields)
        {
            Group = Token(input, "MessageGroupId"),
            Deduplication = deduplication,
            Sender = call.Caller.Name,
            Trace = system is [var trace] ? Encoding.UTF8.GetString(trace.Value) : call.Header("x-amzn-trace-id") ?? "",
        };
        string digest = MessageField.Digest(body);
        entry.Result = output =>
        {
            output.Text("MD5OfMessageBody", digest);
            output.Text("MD5OfMessageAttributes", MessageField.Digest(fields));
            output.Text("MD5OfMessageSystemAttributes", MessageField.Digest(system));
        };
        int size = body.Length + fields.Sum(static field => field.Size);
        bool fits = size <= SqsAttributes.MaxMessageBytes; // Otherwise the whole request fails.
        return new(id, fits ? message.Encode(queue, body) : default, size)
        {
            Delay = input.Number("DelaySeconds", 0, QueueAttributes.MaxDelay),
            Deduplication = deduplication,
            IsHash = isHash,
        };
    }

    private static List<MessageField> SystemFields(Parameters input) => input.Pairs("MessageSystemAttributes") switch
    {
        [] => [],
        [("AWSTraceHeader", var value)]
            when MessageField.Read("AWSTraceHeader", value) is { Type: "String", Value.Length: <= 4096 } trace =>
            [trace],
        _ => throw SqsErrors.Invalid(
            "The only message system attribute is AWSTraceHeader, which is a String of at most 4096 bytes."),
    };

    private static AwsException TooLarge(long limit) =>
        SqsErrors.Invalid($"One or more parameters are invalid. Reason: Message must be shorter than {limit} bytes.");
}
