using System.Buffers.Binary;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions on subscriptions. A caller sees those of which it may see the topic and the queue.</summary>
internal static class SubscriptionActions
{
    private const string Arn = "SubscriptionArn";
    private const int MaxEndpointLength = 512;

    public static async ValueTask SubscribeAsync(SqsCall call)
    {
        string topic = call.TopicName();
        string protocol = call.Input.Required("Protocol");
        if (!"sqs".Equals(protocol, StringComparison.OrdinalIgnoreCase))
        {
            throw SnsErrors.Invalid(
                "Protocol", $"The server does not deliver to {SqsErrors.Quote(protocol)}. Subscribe a queue with sqs.");
        }

        string endpoint = call.Input.Required("Endpoint");
        if (endpoint.Length > MaxEndpointLength) { throw SnsErrors.Invalid("Endpoint", "It is too long."); }
        string queue = SqsCall.NameInArn("Endpoint", endpoint);

        // In the ARNs of S3's events, a name in place of the account selects a keyspace.
        string account = endpoint.Split(':')[4];
        if (!account.All(char.IsAsciiDigit) && account != call.Session.Keyspace.Name)
        {
            throw SnsErrors.Invalid(
                "Endpoint", $"A topic delivers only within its own keyspace. Use the account {SqsCall.Account}.");
        }

        FieldTable attributes = SnsAttributes.OfSubscription(call.GivenAttributes())
            .With(SnsSubscription.Endpoint, FieldValue.Of(endpoint));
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
        call.VisibleTopic(view, topic);
        if (SnsSubscription.Find(view, topic, id) is not { } found || !IsVisible(call.Rights(view), found))
        {
            throw SnsErrors.Missing("Subscription");
        }

        string[] filter = found["FilterPolicy"].Length > 0 ? ["FilterPolicy", "FilterPolicyScope"] : [];
        string[] names = ["RawMessageDelivery", SqsAttributes.RedrivePolicy, .. filter];
        call.Output.WriteAttributes(
        [
            .. Summary(topicArn, found), ("PendingConfirmation", "false"), ("ConfirmationWasAuthenticated", "true"),
            .. from name in names where found[name].Length > 0 select (name, found[name]),
        ]);
    }

    public static ValueTask ListAsync(SqsCall call) => ListAsync(call, topic: null);

    public static ValueTask ListByTopicAsync(SqsCall call) => ListAsync(call, call.TopicName());

    private static async ValueTask ListAsync(SqsCall call, string? topic)
    {
        long first = call.Input.Text("NextToken") is not { Length: > 0 } token ? 0
            : IdOf(token) is > 0 and long id ? id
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

    private static bool IsVisible(QueueRights rights, SnsSubscription one) =>
        rights.MaySee(SqsCall.Host, one.Definition.Source) && rights.MaySee(SqsCall.Host, one.Definition.Destination);

    private static List<(string Name, string Value)> Summary(string topicArn, SnsSubscription one) =>
    [
        (Arn, $"{topicArn}:{SnsSubscription.TextOf(one.Definition.Id)}"), ("TopicArn", topicArn),
        ("Owner", SqsCall.Account), ("Protocol", "sqs"), ("Endpoint", one[SnsSubscription.Endpoint]),
    ];

    private static (string TopicArn, string Topic, long Id) Named(SqsCall call)
    {
        string arn = call.Input.Required(Arn);
        int end = arn.LastIndexOf(':');
        return end > 0 && SnsCalls.TopicIn(arn[..end]) is { } topic && IdOf(arn[(end + 1)..]) is { } id
            ? (arn[..end], call.AboutTopic(topic), id)
            : throw SnsErrors.Invalid(Arn, "It is not the ARN of a subscription.");
    }

    // Returns 0 for a UUID that no subscription can have, and null for another text.
    private static long? IdOf(string text)
    {
        if (text.Length != 36 || !Guid.TryParse(text, out Guid uuid)) { return null; }
        byte[] bytes = uuid.ToByteArray(bigEndian: true);
        long id = BinaryPrimitives.ReadInt64BigEndian([.. bytes.AsSpan(0, 4), .. bytes.AsSpan(12)]);
        return id > 0 && SnsSubscription.TextOf(id) == text ? id : 0;
    }
}
