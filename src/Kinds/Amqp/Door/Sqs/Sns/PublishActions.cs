using System.Text;
using System.Text.Json;
using Quorate.Amqp.Machine;
using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions that publish to a topic.</summary>
internal static class PublishActions
{
    private const int MaxSubjectLength = 100;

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

        SnsFields.Check(fields);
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
        if (call.Input.Text(target)?.Contains(":endpoint/", StringComparison.Ordinal) == true)
        {
            throw SnsErrors.Invalid(target, "No endpoint found for the target arn specified");
        }

        string topic = call.TopicName(target);

        // As at Amazon, an invalid structure or attribute fails the whole batch.
        Dictionary<BatchEntry, (string Text, List<MessageField> Fields)> contents = [];
        foreach (BatchEntry entry in entries)
        {
            string path = isBatch ? $"publishBatchRequestEntries.{contents.Count + 1}.member." : "";
            contents[entry] = (TextOf(entry.Input), SnsFields.Read(entry.Input, path));
        }

        List<(BatchEntry Entry, TopicMessage Message)> valid = BatchEntry.Parse(entries, entry =>
            Read(call, entry.Input, contents[entry]) with { Arn = call.Input.Required(target) });
        if (valid.Sum(static one => (long)one.Message.Size) > SqsAttributes.MaxMessageBytes)
        {
            throw isBatch ? new("BatchRequestTooLong", "Batch too long") : SnsErrors.Invalid("Message too long");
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

    private static TopicMessage Read(SqsCall call, Parameters input, (string Text, List<MessageField> Fields) content)
    {
        if (content.Text.Length == 0) { throw SnsErrors.Invalid("Empty message"); }
        return MessageOf(Encoding.UTF8.GetBytes(content.Text), input.Text("Subject"), content.Fields) with
        {
            Group = SendActions.Token(input, "MessageGroupId") ?? "",
            Deduplication = SendActions.Token(input, "MessageDeduplicationId") ?? "",
            Sender = call.Caller.Name,
            Trace = call.Header("x-amzn-trace-id") ?? "",
        };
    }

    private static string TextOf(Parameters input) => input.Text("MessageStructure") switch
    {
        "json" when input.Text("Message") is { Length: > 0 } text => TextForQueues(text),
        null or "" or "string" or "json" => input.Text("Message") ?? "",
        _ => throw SnsErrors.Invalid("MessageStructure", "Its only value is json."),
    };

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
                    && reader.TokenType == JsonTokenType.String)
                {
                    texts[key] = reader.GetString()!;
                }
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw SnsErrors.Invalid("Message Structure - JSON message body failed to parse");
        }

        return texts.TryGetValue("default", out string? text)
            ? texts.GetValueOrDefault("sqs", text)
            : throw SnsErrors.Invalid("Message Structure - No default entry in JSON message body");
    }
}
