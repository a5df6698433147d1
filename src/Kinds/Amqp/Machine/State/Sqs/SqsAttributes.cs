using System.Globalization;

namespace Quorate.Amqp.Machine;

/// <summary>The attributes and tags of a queue. They are texts in its policy, so they end with the queue.</summary>
public sealed class SqsAttributes(QueueDefinition queue)
{
    /// <summary>The largest message, and the largest batch.</summary>
    public const int MaxMessageBytes = 1024 * 1024;

    /// <summary>Its value has two lines: the maximum number of receives, and the dead-letter queue.</summary>
    public const string RedrivePolicy = "RedrivePolicy";

    /// <summary>Its first line is the permission, and each further line a source queue.</summary>
    public const string RedriveAllowPolicy = "RedriveAllowPolicy";

    /// <summary>Its value is <c>true</c> or empty.</summary>
    public const string FifoQueue = "FifoQueue";

    /// <summary>After the name of a redrive policy, it names that policy's ARNs as the client wrote them.</summary>
    public const string Arns = ".Arns";

    /// <summary>Unless a client has set it, the door reports whether the cluster encrypts at rest.</summary>
    public const string Encryption = "SqsManagedSseEnabled";

    internal const string Retention = "MessageRetentionPeriod";

    private const string AttributesField = "x-sqs-attributes";
    private const string TagsField = "x-sqs-tags";

    private static readonly FieldTable Defaults = Table(
        ("VisibilityTimeout", "30"), ("MaximumMessageSize", "1048576"), ("DelaySeconds", "0"),
        ("ReceiveMessageWaitTimeSeconds", "0"), (Encryption, "false"));

    private static readonly FieldTable FifoDefaults = Table(
        ("ContentBasedDeduplication", "false"), ("DeduplicationScope", "queue"), ("FifoThroughputLimit", "perQueue"));

    private readonly FieldTable _stored = queue.Policy[AttributesField]?.Table ?? default;

    /// <summary>True for a FIFO queue.</summary>
    public bool IsFifo => _stored[FifoQueue] is not null;

    /// <summary>The queue that its redrive policy names, or null.</summary>
    public string? DeadLetterQueue => this[RedrivePolicy].Split('\n') is [_, var name] ? name : null;

    /// <summary>The value of an attribute, or its default. It is empty if there is neither.</summary>
    public string this[string name] =>
        (_stored[name] ?? Defaults[name] ?? (IsFifo ? FifoDefaults[name] : null))?.Text ?? "";

    /// <summary>Returns a table of texts.</summary>
    public static FieldTable Table(params IEnumerable<(string Name, string Value)> texts) =>
        FieldTable.Of(texts.Select(static text => (text.Name, FieldValue.Of(text.Value))));

    /// <summary>Returns the value of a numeric attribute.</summary>
    public int Number(string name) => Parse(this[name]);

    /// <summary>Returns the tags.</summary>
    public SortedDictionary<string, string> Tags() => TagsIn(queue.Policy);

    /// <summary>Returns the tags that <see cref="WithTags"/> has put into a table.</summary>
    internal static SortedDictionary<string, string> TagsIn(FieldTable table)
    {
        var tags = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (FieldValue[] pair in (table[TagsField]?.Items() ?? []).Chunk(2))
        {
            tags[pair[0].ToString()] = pair[^1].ToString();
        }

        return tags;
    }

    /// <summary>True if an SQS client has set the attribute.</summary>
    public bool IsSet(string name) => _stored[name] is not null;

    /// <summary>Returns the group within which a FIFO queue deduplicates a message; empty for all groups.</summary>
    internal string ScopeOf(string? group) => this["DeduplicationScope"] == "messageGroup" ? group ?? "" : "";

    /// <summary>True if a queue only has this attribute if it is a FIFO queue.</summary>
    internal static bool IsOfFifo(string name) => FifoDefaults[name] is not null;

    /// <summary>Returns a policy with other tags. They form a list, because a key can be longer than a name.</summary>
    internal static FieldTable WithTags(FieldTable policy, SortedDictionary<string, string> tags) => tags.Count == 0
        ? policy.Without(TagsField)
        : policy.With(
            TagsField,
            FieldValue.Of(tags.SelectMany(static tag => new[] { FieldValue.Of(tag.Key), FieldValue.Of(tag.Value) })));

    /// <summary>Returns a policy with changed attributes, and with the settings that they stand for.</summary>
    internal static FieldTable WithChanges(FieldTable policy, FieldTable changes, long now)
    {
        FieldTable stored = policy[AttributesField]?.Table ?? default;
        foreach ((string name, FieldValue value) in changes.Fields())
        {
            string text = value.ToString();
            stored = text.Length == 0 ? stored.Without(name) : stored.With(name, FieldValue.Of(text));
            policy = name switch
            {
                "DelaySeconds" => policy.With(QueueSettings.DefaultDelay, FieldValue.Of(1000L * Parse(text))),
                Retention => policy.With("x-message-ttl", FieldValue.Of(1000L * Parse(text))),
                FifoQueue when text.Length > 0 => policy.With(QueueSettings.Fifo, FieldValue.Of(true)),
                RedrivePolicy when text.Split('\n') is [var count, var target] => policy
                    .With(QueueSettings.Sqs, FieldValue.Of(true))
                    .With("x-delivery-limit", FieldValue.Of(Parse(count) - 1L))
                    .With("x-dead-letter-exchange", FieldValue.Of(""))
                    .With("x-dead-letter-routing-key", FieldValue.Of(target)),
                RedrivePolicy when policy[QueueSettings.Sqs] is not null => policy
                    .Without("x-delivery-limit").Without("x-dead-letter-exchange").Without("x-dead-letter-routing-key"),
                _ => policy,
            };
        }

        string seconds = (now / 1000).ToString(CultureInfo.InvariantCulture);
        stored = stored.With("LastModifiedTimestamp", FieldValue.Of(seconds));
        return policy.With(AttributesField, FieldValue.Of(stored));
    }

    private static int Parse(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : 0;
}
