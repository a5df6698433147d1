using Quorate.Amqp.Machine;
using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>Validates the attributes of topics and subscriptions, and returns them as they are stored.</summary>
internal static class SnsAttributes
{
    private const int MaxFilterLength = 256 * 1024;

    /// <summary>Reads attributes of the topic with this name.</summary>
    /// <exception cref="AwsException">One is invalid, or the server cannot honor it.</exception>
    public static FieldTable OfTopic(string topic, IEnumerable<(string Name, string Value)> given) =>
        SqsAttributes.Table(Distinct(given)
            .Select(one => (one.Name, OfTopic(one.Name, one.Value, SnsTopic.IsFifoName(topic)))));

    /// <summary>Reads attributes of a subscription. The machine checks that a filter policy fits its scope.</summary>
    /// <exception cref="AwsException">One is invalid, or the server cannot honor it.</exception>
    public static FieldTable OfSubscription(IEnumerable<(string Name, string Value)> given)
    {
        FieldTable stored =
            SqsAttributes.Table(Distinct(given).Select(static one => (one.Name, OfSubscription(one.Name, one.Value))));
        if (stored[SqsAttributes.RedrivePolicy]?.Text is not { } policy) { return stored; }
        return stored.With(SnsSubscription.DeadLetterQueue, FieldValue.Of(DeadLetterQueueOf(policy)));
    }

    private static string DeadLetterQueueOf(string policy)
    {
        string arn;
        try
        {
            arn = QueueAttributes.FromJson(
                SqsAttributes.RedrivePolicy, policy,
                static json => new JsonParameters(json).Text("deadLetterTargetArn") ?? "");
        }
        catch (AwsException)
        {
            throw SnsErrors.Invalid("RedrivePolicy: failed to parse JSON.");
        }

        return policy.Length == 0 ? ""
            : SqsCall.QueueIn(arn) ?? throw SnsErrors.Invalid("RedrivePolicy: deadLetterTargetArn is an invalid arn");
    }

    private static IEnumerable<(string Name, string Value)> Distinct(IEnumerable<(string Name, string Value)> given) =>
        given.GroupBy(static one => one.Name).Select(static same => same.Last());

    private static string OfTopic(string name, string value, bool isFifo) => name switch
    {
        "DisplayName" => value.Length <= 100 ? value : throw SnsErrors.Invalid(name, "It exceeds 100 characters."),
        "Policy" => QueueAttributes.Policy(value),
        "MaximumMessageSize" => QueueAttributes.Number(name, value, 1024, SqsAttributes.MaxMessageBytes),
        "FifoTopic" when Flag(name, value) == "true" == isFifo => isFifo ? "true" : "",
        "FifoTopic" => throw SnsErrors.Invalid(name, "It must be true exactly if the topic's name ends with .fifo."),
        "ContentBasedDeduplication" when isFifo => Flag(name, value),
        "ContentBasedDeduplication" when Flag(name, value) == "false" => "",
        "FifoThroughputScope" when isFifo => QueueAttributes.OneOf(name, value, "Topic", "MessageGroup"),
        "ContentBasedDeduplication" or "FifoThroughputScope" => Unset(name, value, "It needs a FIFO topic."),
        "TracingConfig" => value == "PassThrough" ? value : Unset(name, value, "The server has only PassThrough."),
        "KmsMasterKeyId" => Unset(name, value, "The server has no KMS keys. Enable encryption at rest instead."),
        "SignatureVersion" => Unset(name, value, "The server does not sign notifications."),
        "ArchivePolicy" => Unset(name, value, "Topics have no archive. Subscribe a queue to keep their messages."),
        _ when name.Length < 50 && name.Split("Feedback") is [_, "RoleArn" or "SampleRate"] =>
            Unset(name, value, "The server does not log deliveries. A failed delivery fails its publish instead."),
        _ => OfEither(name, value),
    };

    private static string OfSubscription(string name, string value) => name switch
    {
        "RawMessageDelivery" => Choice(name, value, "Must be true or false.", "true", "false"),
        "FilterPolicyScope" when value.Length == 0 => "",
        "FilterPolicyScope" => Choice(
            name, value, "Please use either MessageBody or MessageAttributes", "MessageAttributes", "MessageBody"),
        "FilterPolicy" when value.Length > MaxFilterLength => throw SnsErrors.Invalid(name, "It exceeds 256 KiB."),
        "FilterPolicy" when !IsEmpty(value) && SnsSubscription.FilterProblem(value) is { } problem =>
            throw SnsErrors.Invalid($"FilterPolicy: {problem}"),
        "FilterPolicy" or SqsAttributes.RedrivePolicy => IsEmpty(value) ? "" : value,
        "ReplayPolicy" => Unset(name, value, "Topics have no archive."),
        "SubscriptionRoleArn" => Unset(name, value, "It applies only to Firehose, which is not supported."),
        _ => OfEither(name, value),
    };

    private static string OfEither(string name, string value) => name == "DeliveryPolicy"
        ? Unset(name, value, "It applies only to HTTP endpoints, which are not supported.")
        : throw SnsErrors.Invalid("AttributeName", $"The attribute {SqsErrors.Quote(name)} is unknown.");

    private static string Choice(string name, string value, string advice, params string[] choices) =>
        choices.FirstOrDefault(one => one.Equals(value, StringComparison.OrdinalIgnoreCase))
        ?? throw SnsErrors.Invalid($"{name}: Invalid value [{value}]. {advice}");

    private static string Flag(string name, string value) => QueueAttributes.OneOf(name, value, "true", "false");

    private static bool IsEmpty(string json) => json.AsSpan().Trim() is var text
        && (text.IsEmpty || (text is ['{', .. var inner, '}'] && inner.IsWhiteSpace()));

    // Tools send these values for a feature that is off.
    private static string Unset(string name, string value, string reason) =>
        value == "0" || IsEmpty(value) ? "" : throw SnsErrors.Invalid(name, reason);
}
