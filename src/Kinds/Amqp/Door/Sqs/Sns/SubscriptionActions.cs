using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions on subscriptions. A caller sees those of which it may see the topic and the queue.</summary>
internal static class SubscriptionActions
{
    private const string Arn = "SubscriptionArn";
    private const int MaxEndpointLength = 512;

    private static readonly string[] OtherProtocols =
        ["http", "https", "email", "email-json", "sms", "application", "lambda", "firehose"];

    public static async ValueTask SubscribeAsync(SqsCall call)
    {
        string topic = call.TopicName();
        (string queue, FieldTable attributes) = ("", default);
        try
        {
            attributes = SnsAttributes.OfSubscription(call.GivenAttributes());
            queue = QueueOf(call);
        }
        catch (AwsException)
        {
            // Amazon reports a missing topic first.
            using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
            call.VisibleTopic(view, topic);
            throw;
        }

        attributes = attributes.With(SnsSubscription.Endpoint, FieldValue.Of(call.Input.Required("Endpoint")));
        OpResult result =
            await call.DefineAsync(batch => batch.Subscribe(topic, queue, attributes)).ConfigureAwait(false);
        call.Output.Text(Arn, $"{call.Input.Required("TopicArn")}:{SnsSubscription.TextOf(result.Numbers[0])}");
    }

    public static async ValueTask UnsubscribeAsync(SqsCall call)
    {
        (_, string topic, long id) = Named(call);
        await call.RunAsync(batch => batch.Unsubscribe(topic, id)).ConfigureAwait(false);
    }

    public static async ValueTask SetAsync(SqsCall call)
    {
        (_, string topic, long id) = Named(call);
        FieldTable attributes = SnsAttributes.OfSubscription(call.GivenAttributes());
        await call.DefineAsync(batch => batch.ChangeSubscription(topic, id, attributes)).ConfigureAwait(false);
    }

    public static async ValueTask GetAsync(SqsCall call)
    {
        (string topicArn, string topic, long id) = Named(call);
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        if (!call.Rights(view).MaySee(SqsCall.Host, topic)) { call.VisibleTopic(view, topic); }
        if (SnsSubscription.Find(view, topic, id) is not { } found || !IsVisible(call.Rights(view), found))
        {
            throw SnsErrors.Missing("Subscription");
        }

        string[] filter = found["FilterPolicy"].Length > 0 ? ["FilterPolicy", "FilterPolicyScope"] : [];
        string[] names = ["RawMessageDelivery", SqsAttributes.RedrivePolicy, .. filter];
        call.Output.WriteAttributes(
        [
            .. Summary(topicArn, found), ("PendingConfirmation", "false"), ("ConfirmationWasAuthenticated", "true"),
            ("SubscriptionPrincipal", $"arn:aws:iam::{SqsCall.Account}:user/{found.Author ?? "anonymous"}"),
            .. from name in names where found[name].Length > 0 select (name, found[name]),
        ]);
    }

    public static ValueTask ListAsync(SqsCall call) => ListAsync(call, topic: null);

    public static ValueTask ListByTopicAsync(SqsCall call) => ListAsync(call, call.TopicName());

    private static async ValueTask ListAsync(SqsCall call, string? topic)
    {
        long first = call.Input.Text("NextToken") is not { Length: > 0 } token ? 0
            : SnsCalls.IdOf(token) is > 0 and long id ? id
            : throw SnsErrors.Invalid("NextToken", "No earlier call has returned it.");
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        QueueRights rights = call.Rights(view);
        call.Output.WritePage(
            "Subscriptions",
            from one in SnsSubscription.All(view, topic is null ? null : call.VisibleTopic(view, topic), first)
            where IsVisible(rights, one)
            let arn = topic is null ? call.TopicArn(one.Definition.Source) : call.Input.Required("TopicArn")
            select (one.Definition.Id, Fields: Summary(arn, one)),
            static one => SnsSubscription.TextOf(one.Id),
            one => one.Fields.ForEach(pair => call.Output.Text(pair.Name, pair.Value)));
    }

    private static string QueueOf(SqsCall call)
    {
        string protocol = SqsErrors.Quote(call.Input.Required("Protocol"));
        if (!"sqs".Equals(protocol, StringComparison.OrdinalIgnoreCase))
        {
            throw OtherProtocols.Contains(protocol, StringComparer.OrdinalIgnoreCase)
                ? SnsErrors.Invalid(
                    "Protocol", $"The server does not deliver to {protocol}. Subscribe a queue with sqs.")
                : SnsErrors.Invalid($"Amazon SNS does not support this protocol string: {protocol}");
        }

        string endpoint = call.Input.Required("Endpoint");
        if (endpoint.Length > MaxEndpointLength || SqsCall.QueueIn(endpoint) is not { } queue)
        {
            throw SnsErrors.Invalid("SQS endpoint ARN");
        }

        // In the ARNs of S3's events, a name in place of the account selects a keyspace.
        string account = endpoint.Split(':')[4];
        return account.All(char.IsAsciiDigit) || account == call.Session.Keyspace.Name
            ? queue
            : throw SnsErrors.Invalid(
                "Endpoint", $"A topic delivers only within its own keyspace. Use the account {SqsCall.Account}.");
    }

    private static bool IsVisible(QueueRights rights, SnsSubscription one) =>
        rights.MaySee(SqsCall.Host, one.Definition.Source) && rights.MaySee(SqsCall.Host, one.Definition.Destination);

    private static List<(string Name, string Value)> Summary(string topicArn, SnsSubscription one) =>
    [
        (Arn, $"{topicArn}:{SnsSubscription.TextOf(one.Definition.Id)}"), ("TopicArn", topicArn),
        ("Owner", SqsCall.Account), ("Protocol", "sqs"), ("Endpoint", one[SnsSubscription.Endpoint]),
    ];

    private static (string TopicArn, string Topic, long Id) Named(SqsCall call)
    {
        string arn = call.Arn(Arn);
        int end = arn.LastIndexOf(':');
        return SnsCalls.TopicIn(arn[..end]) is { } topic && SnsCalls.IdOf(arn[(end + 1)..]) is { } id
            ? (arn[..end], call.AboutTopic(topic), id)
            : throw SnsErrors.Invalid("SubscriptionId");
    }
}
