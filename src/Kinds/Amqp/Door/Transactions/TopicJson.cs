using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Doors.Traces;
using Quorate.Doors.Transactions;

namespace Quorate.Amqp.Door.Transactions;

/// <summary>Reads the operation that publishes to an SNS topic.</summary>
internal static class TopicJson
{
    /// <summary>The name of the operation.</summary>
    public const string Operation = "publishToTopic";

    /// <summary>Reads an operation of three or four elements.</summary>
    /// <exception cref="PartRefusedException">It is invalid.</exception>
    public static TopicStep Read(JsonElement operation, PartRequest request)
    {
        if (request.Level < FeatureLevel.SnsTopics)
        {
            throw new PartRefusedException("SNS topics work once all members are upgraded.");
        }

        string given = Encoding.UTF8.GetString(JsonBytes.ReadName(operation[1]));
        string topic = SnsCalls.IsTopicName(given) ? given : SnsCalls.TopicIn(given)
            ?? throw new PartRefusedException($"{PartRequest.Quote(given)} is not the name or the ARN of a topic.");
        (string? subject, string group, string deduplication, List<MessageField> fields) = (null, "", "", []);
        string trace = "";
        JsonProperty[] options = operation.GetArrayLength() == 4 ? PublishJson.FieldsOf(operation[3], "options") : [];
        foreach (JsonProperty option in options)
        {
            switch (option.Name)
            {
                case "subject": subject = Encoding.UTF8.GetString(JsonBytes.ReadName(option.Value)); break;
                case "group": group = PublishJson.Token(option); break;
                case "deduplicationId": deduplication = PublishJson.Token(option); break;
                case "attributes": fields = [.. PublishJson.FieldsOf(option.Value, option.Name).Select(FieldOf)]; break;
                case "trace" when request.IsRelayed: trace = option.Value.GetString()!; break;
                default:
                    throw new PartRefusedException(
                        $"The option {PartRequest.Quote(option.Name)} is unknown. The options are: subject, "
                        + "attributes, group, deduplicationId.");
            }
        }

        byte[] body = JsonBytes.Read(operation[2]);
        if (body.Length == 0 || !Utf8.IsValid(body))
        {
            throw new PartRefusedException("A message for a topic must be Unicode text that is not empty.");
        }

        try
        {
            return new(topic, PublishActions.MessageOf(body, subject, fields, TraceOf(request.Trace, fields)) with
            {
                Arn = given == topic ? "" : given,
                Group = group,
                Deduplication = deduplication,
                Trace = trace,
            });
        }
        catch (AwsException e)
        {
            throw new PartRefusedException(e.Message);
        }
    }

    private static List<MessageField> TraceOf(TraceHeaders? trace, List<MessageField> own)
    {
        List<MessageField> added = [];
        if (trace is null || own.Exists(static one => one.Name == TraceHeaders.ParentName)) { return added; }
        foreach ((string name, string value) in trace.All)
        {
            if (!own.Exists(one => one.Name == name)) { added.Add(new(name, "String", Encoding.UTF8.GetBytes(value))); }
        }

        return added;
    }

    private static MessageField FieldOf(JsonProperty one) => one.Value.ValueKind switch
    {
        JsonValueKind.String => new(one.Name, "String", JsonBytes.Read(one.Value)),
        JsonValueKind.Object => new(one.Name, "Binary", JsonBytes.Read(one.Value)),
        JsonValueKind.Number => new(one.Name, "Number", Encoding.UTF8.GetBytes(one.Value.GetRawText())),
        JsonValueKind.Array => new(one.Name, "String.Array", Encoding.UTF8.GetBytes(one.Value.GetRawText())),
        _ => throw new PartRefusedException(
            $"The attribute {PartRequest.Quote(one.Name)} must be a string, a number, an array or bytes."),
    };
}
