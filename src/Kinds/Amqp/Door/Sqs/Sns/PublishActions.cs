using System.Text;
using System.Text.Json;
using Quorate.Amqp.Machine;
using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions that publish to a topic.</summary>
internal static class PublishActions
{
    private const int MaxSubjectLength = 100;
    private const int MaxFields = 150;

    public static ValueTask PublishAsync(SqsCall call) => call.Input.Field("PhoneNumber") is null
        ? BatchEntry.ServeOneAsync(call, PublishAsync)
        : throw SnsErrors.Invalid("PhoneNumber", "The server does not send SMS. Publish to a topic.");

    public static ValueTask PublishBatchAsync(SqsCall call) => BatchEntry.ServeAllAsync(call, PublishAsync);

    /// <summary>Validates the content of a message.</summary>
    /// <param name="body">Its text in UTF-8.</param>
    /// <param name="subject">Its subject, or null.</param>
    /// <param name="fields">The client's attributes.</param>
    /// <param name="added">The server's attributes, which count for no limit.</param>
    /// <exception cref="AwsException">The content is invalid.</exception>
    public static TopicMessage MessageOf(
        byte[] body, string? subject, List<MessageField> fields, params List<MessageField> added)
    {
        if (subject is not null && (subject.Length is 0 or > MaxSubjectLength || subject.Any(char.IsControl)))
        {
            throw SnsErrors.Invalid("Subject", $"It must be one line of 1 to {MaxSubjectLength} characters.");
        }

        string? problem = fields.Count > MaxFields ? $"A message can have at most {MaxFields} attributes."
            : fields.DistinctBy(static one => one.Name).Count() < fields.Count
                ? "The names of message attributes must be distinct."
            : fields.Select(static one => one.Problem()).FirstOrDefault(static one => one is not null);
        if (problem is not null) { throw new AwsException("ParameterValueInvalid", problem); }
        return new(body, body.Length + fields.Sum(static one => one.Size))
        {
            Fields = [.. fields.Concat(added).Select(static one => (one.Name, one.Type, one.Value))],
            AddedFields = added.Count,
            Headers = SqsMessage.HeadersOf(fields.Concat(added)),
            Subject = subject ?? "",
            RawObjection = fields.Count > MessageField.MaxCount
                ? $"Raw delivery allows at most {MessageField.MaxCount} message attributes."
                : SqsText.IsText(body) ? "" : "Raw delivery needs a text that has only the characters of XML.",
        };
    }

    private static async ValueTask PublishAsync(SqsCall call, List<BatchEntry> entries)
    {
        bool isBatch = entries is not [{ Id: "" }];
        string target = call.Input.Field("TopicArn") is null && call.Input.Field("TargetArn") is not null
            ? "TargetArn"
            : "TopicArn";
        string topic = call.TopicName(target);
        List<(BatchEntry Entry, TopicMessage Message)> valid =
            BatchEntry.Parse(entries, entry => Read(call, entry.Input) with { Arn = call.Input.Required(target) });
        if (valid.Sum(static one => (long)one.Message.Size) > SqsAttributes.MaxMessageBytes)
        {
            throw new AwsException(
                isBatch ? "BatchRequestTooLong" : "InvalidParameter", "Message too long. No topic takes over 1 MiB.");
        }

        OpResult all = await call
            .RunAsync(batch => batch.PublishToTopic(topic, isBatch, valid.Select(static one => one.Message)))
            .ConfigureAwait(false);
        foreach (((BatchEntry entry, _), OpResult result) in valid.Zip(TopicOperations.Published(all)))
        {
            entry.Error = SqsCall.ErrorOf(result);
            entry.Result = output =>
            {
                long number = result.Numbers[1];
                output.Text("MessageId", TopicMessage.IdOf(result.Numbers[0], number));
                output.Text("SequenceNumber", SnsTopic.IsFifoName(topic) ? SqsIds.SequenceNumber(number) : null);
            };
        }
    }

    private static TopicMessage Read(SqsCall call, Parameters input)
    {
        string text = input.Text("Message") is { Length: > 0 } given
            ? given
            : throw new AwsException("InvalidParameter", "Empty message");
        if (input.Text("MessageStructure") == "json") { text = TextForQueues(text); }
        else if (input.Text("MessageStructure") is not (null or "" or "string"))
        {
            throw SnsErrors.Invalid("MessageStructure", "Its only value is json.");
        }

        List<MessageField> fields = input.MapEntries("MessageAttributes").ConvertAll(static one =>
            MessageField.Parse(one.Text("Name") ?? "", one.Field("Value") ?? new FormParameters()));
        return MessageOf(Encoding.UTF8.GetBytes(text), input.Text("Subject"), fields) with
        {
            Group = SendActions.Token(input, "MessageGroupId") ?? "",
            Deduplication = SendActions.Token(input, "MessageDeduplicationId") ?? "",
            Sender = call.Caller.Name,
            Trace = call.Header("x-amzn-trace-id") ?? "",
        };
    }

    private static string TextForQueues(string structure)
    {
        var texts = new Dictionary<string, string>(StringComparer.Ordinal);
        var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(structure));
        try
        {
            while (reader.Read())
            {
                if (reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 }
                    && reader.GetString() is ("default" or "sqs") and var key && reader.Read()
                    && reader.TokenType == JsonTokenType.String && !texts.TryAdd(key, reader.GetString()!))
                {
                    throw SnsErrors.Invalid("Message Structure", $"The key {key} is repeated.");
                }
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw SnsErrors.Invalid("Message Structure", "JSON message body failed to parse.");
        }

        return texts.TryGetValue("default", out string? text)
            ? texts.GetValueOrDefault("sqs", text)
            : throw SnsErrors.Invalid("Message Structure", "No default entry in JSON message body.");
    }
}
