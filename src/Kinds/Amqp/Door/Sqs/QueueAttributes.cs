using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>Translates the attributes of queues between the API and <see cref="SqsAttributes"/>.</summary>
internal static class QueueAttributes
{
    /// <summary>The longest visibility timeout, in seconds.</summary>
    public const int MaxVisibility = 12 * 60 * 60;

    /// <summary>The longest delay, in seconds.</summary>
    public const int MaxDelay = 15 * 60;

    /// <summary>The longest wait of a receive, in seconds.</summary>
    public const int MaxWait = 20;

    private const int MaxLength = 20 * 1024;

    private static readonly string[] Names =
    [
        "QueueArn", "ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible",
        "ApproximateNumberOfMessagesDelayed", "CreatedTimestamp", "LastModifiedTimestamp", "VisibilityTimeout",
        "MaximumMessageSize", "MessageRetentionPeriod", "DelaySeconds", "ReceiveMessageWaitTimeSeconds", "Policy",
        SqsAttributes.RedrivePolicy, SqsAttributes.RedriveAllowPolicy, SqsAttributes.FifoQueue,
        "ContentBasedDeduplication", "DeduplicationScope", "FifoThroughputLimit", "SqsManagedSseEnabled",
        "KmsMasterKeyId", "KmsDataKeyReusePeriodSeconds",
    ];

    public static async ValueTask GetAsync(SqsCall call)
    {
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        QueueDefinition queue = call.Queue(view, call.QueueName());
        List<string> wanted = call.Input.Texts("AttributeNames");
        if (wanted.Except([.. Names, "All"]).FirstOrDefault() is { } name) { throw SqsErrors.UnknownAttribute(name); }
        QueueCounts counts = QueueQueries.Counts(view, queue.Id)!;
        call.Output.Map(
            "Attributes",
            [
                .. (wanted.Contains("All") ? Names : Names.Intersect(wanted))
                    .Select(one => KeyValuePair.Create(one, Show(call, queue, counts, one)))
                    .Where(static pair => pair.Value.Length > 0),
            ]);
    }

    public static async ValueTask SetAsync(SqsCall call)
    {
        FieldTable attributes = Read(call);
        if (attributes.IsEmpty) { throw SqsErrors.Missing("Attributes"); }
        if (!SnsTopic.IsFifoName(call.QueueName())) { CheckStandard(attributes); }
        await call.DefineAsync(batch => batch.ChangeQueue(call.QueueName(), attributes)).ConfigureAwait(false);
    }

    /// <summary>Throws if a standard queue cannot have one of these attributes, whatever its value.</summary>
    public static void CheckStandard(FieldTable attributes)
    {
        foreach ((string name, _) in attributes.Fields())
        {
            if (name is SqsAttributes.FifoQueue or "ContentBasedDeduplication")
            {
                throw SqsErrors.UnknownAttribute(name);
            }

            if (name is "DeduplicationScope" or "FifoThroughputLimit")
            {
                throw new AwsException(
                    "InvalidAttributeName", $"You can specify the {name} only when FifoQueue is set to true.");
            }
        }
    }

    /// <summary>Validates the attributes of a request, and returns them in the form in which they are stored.</summary>
    public static FieldTable Read(Parameters input, bool isEncrypted = false) => SqsAttributes.Table(
        input.Pairs("Attributes").Select(pair => (pair.Name, Store(pair.Name, pair.Value.Value, isEncrypted))));

    /// <summary>The same, with the ARNs of redrive policies, which tools compare with what they have set.</summary>
    public static FieldTable Read(SqsCall call)
    {
        INodeClient node = call.Session.Keyspace.Node;
        FieldTable attributes = Read(call.Input, node.RequiresEncryption);
        if (node.Level < FeatureLevel.SqsDetails) { return attributes; }
        foreach ((string name, Parameters value) in call.Input.Pairs("Attributes"))
        {
            if (name is not (SqsAttributes.RedrivePolicy or SqsAttributes.RedriveAllowPolicy)) { continue; }
            string arns = FromJson(name, value.Value, json => name == SqsAttributes.RedrivePolicy
                ? new JsonParameters(json).Required("deadLetterTargetArn")
                : string.Join('\n', new JsonParameters(json).Texts("sourceQueueArns")));
            attributes = attributes.With(name + SqsAttributes.Arns, FieldValue.Of(arns));
        }

        return attributes;
    }

    private static string Show(SqsCall call, QueueDefinition queue, QueueCounts counts, string name)
    {
        string stored = new SqsAttributes(queue)[name];
        return (name, stored.Split('\n')) switch
        {
            ("QueueArn", _) => call.ArnOf(queue.Name),
            ("ApproximateNumberOfMessages", _) => $"{counts.Ready}",
            ("ApproximateNumberOfMessagesNotVisible", _) => $"{counts.Taken}",
            ("ApproximateNumberOfMessagesDelayed", _) => $"{counts.Delayed}",
            ("CreatedTimestamp", _) or ("LastModifiedTimestamp", [""]) => $"{queue.Created / 1000}",
            (SqsAttributes.RedrivePolicy, [var count, var target]) =>
                $$"""{"deadLetterTargetArn":{{Arn(target)}},"maxReceiveCount":{{count}}}""",
            (SqsAttributes.RedriveAllowPolicy, ["byQueue", .. var sources]) =>
                $$"""{"redrivePermission":"byQueue","sourceQueueArns":[{{string.Join(',', sources.Select(Arn))}}]}""",
            (SqsAttributes.RedriveAllowPolicy, [not ""]) => $$"""{"redrivePermission":"{{stored}}"}""",

            // The queue may have been restored into a cluster that does not encrypt.
            ("SqsManagedSseEnabled", _) when !call.Session.Keyspace.Node.RequiresEncryption => "false",
            ("SqsManagedSseEnabled", _) when !new SqsAttributes(queue).IsSet(name)
                && call.Session.Keyspace.Node.Level >= FeatureLevel.AmazonQueueRules => "true",
            _ => stored,
        };

        string Arn(string other)
        {
            string arn = new SqsAttributes(queue)[name + SqsAttributes.Arns].Split('\n')
                .FirstOrDefault(one => one.Split(':', 6).ElementAtOrDefault(5) == other) ?? call.ArnOf(other);
            return $"\"{JsonEncodedText.Encode(arn, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";
        }
    }

    /// <summary>Validates one attribute, and returns it as it is stored.</summary>
    public static string Store(string name, string value, bool isEncrypted) => name switch
    {
        "VisibilityTimeout" => Number(name, value, 0, MaxVisibility),
        "MaximumMessageSize" => Number(name, value, 1024, SqsAttributes.MaxMessageBytes),
        "MessageRetentionPeriod" => Number(name, value, 60, 14 * 24 * 60 * 60),
        "DelaySeconds" => Number(name, value, 0, MaxDelay),
        "ReceiveMessageWaitTimeSeconds" => Number(name, value, 0, MaxWait),
        "KmsDataKeyReusePeriodSeconds" => Number(name, value, 60, 24 * 60 * 60),
        SqsAttributes.FifoQueue => OneOf(name, value, "true", "false") == "true" ? "true" : "",
        "ContentBasedDeduplication" => OneOf(name, value, "true", "false"),
        "DeduplicationScope" => OneOf(name, value, "queue", "messageGroup"),
        "FifoThroughputLimit" => OneOf(name, value, "perQueue", "perMessageGroupId"),
        "KmsMasterKeyId" when value.Length == 0 => "",
        "KmsMasterKeyId" => throw Invalid(name, "The server has no KMS keys. Use SqsManagedSseEnabled instead."),
        "SqsManagedSseEnabled" => OneOf(name, value, "true", "false") is var flag && (isEncrypted || flag == "false")
            ? flag
            : throw Invalid(name, "It needs a cluster in which all members encrypt at rest."),
        "Policy" => Policy(value),
        SqsAttributes.RedrivePolicy => FromJson(name, value, static policy => Redrive(new JsonParameters(policy))),
        SqsAttributes.RedriveAllowPolicy => FromJson(name, value, static policy => Allow(new JsonParameters(policy))),
        _ => throw SqsErrors.UnknownAttribute(name),
    };

    /// <summary>Validates an access policy, which is stored and grants nothing.</summary>
    public static string Policy(string value) => FromJson("Policy", value, policy => Denies(policy)
        ? throw Invalid("Policy", "The server does not enforce policies, so they cannot deny. Use roles instead.")
        : value);

    public static string Number(string name, string value, int min, int max) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
        && number >= min && number <= max
            ? $"{number}"
            : throw Invalid(name, $"It must be an integer from {min} to {max}.");

    public static string OneOf(string name, string value, params string[] choices) =>
        choices.FirstOrDefault(choice => choice.Equals(value, StringComparison.OrdinalIgnoreCase))
        ?? throw Invalid(name, $"It must be one of: {string.Join(", ", choices)}.");

    // An empty text and an empty object remove the attribute.
    public static string FromJson(string name, string value, Func<JsonElement, string> read)
    {
        if (value.Length > MaxLength) { throw Invalid(name, $"It can have at most {MaxLength} characters."); }
        try
        {
            using var document = JsonDocument.Parse(value.Length == 0 ? "{}" : value);
            return document.RootElement.EnumerateObject().Any() ? read(document.RootElement) : "";
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw Invalid(name, "It is not a valid JSON object.");
        }
    }

    private static bool Denies(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Array => json.EnumerateArray().Any(Denies),
        JsonValueKind.Object => json.EnumerateObject().Any(static field => field.NameEquals("Effect")
            ? !field.Value.ValueEquals("Allow")
            : Denies(field.Value)),
        _ => false,
    };

    private static string Redrive(Parameters policy) =>
        policy.Number("maxReceiveCount", 1, 1000) is { } count && policy.Text("deadLetterTargetArn") is { } arn
            ? $"{count}\n{SqsCall.NameInArn("deadLetterTargetArn", arn)}"
            : throw SqsErrors.Invalid("The RedrivePolicy must have a deadLetterTargetArn and a maxReceiveCount.");

    private static string Allow(Parameters policy)
    {
        string permission =
            OneOf("redrivePermission", policy.Text("redrivePermission") ?? "", "allowAll", "denyAll", "byQueue");
        List<string> sources =
            policy.Texts("sourceQueueArns").ConvertAll(static arn => SqsCall.NameInArn("sourceQueueArns", arn));
        return (permission == "byQueue" ? sources.Count is >= 1 and <= 10 : sources.Count == 0)
            ? string.Join('\n', sources.Prepend(permission))
            : throw Invalid(SqsAttributes.RedriveAllowPolicy, "byQueue needs 1 to 10 sourceQueueArns, others none.");
    }

    private static AwsException Invalid(string name, string reason) =>
        new("InvalidAttributeValue", $"Invalid value for the parameter {name}. Reason: {reason}");
}
