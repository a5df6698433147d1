using System.Text.Json;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions that create, describe, tag and delete topics.</summary>
internal static class TopicActions
{
    private const string Resource = "ResourceArn";

    // Amazon shows this default for every topic. It applies only to HTTP endpoints.
    private const string DeliveryPolicy =
        """{"http":{"defaultHealthyRetryPolicy":{"minDelayTarget":20,"maxDelayTarget":20,"numRetries":3,"""
        + """ "numMaxDelayRetries":0,"numNoDelayRetries":0,"numMinDelayRetries":0,"backoffFunction":"linear"},"""
        + """ "disableSubscriptionOverrides":false,"""
        + """ "defaultRequestPolicy":{"headerContentType":"text/plain; charset=UTF-8"}}}""";

    public static async ValueTask CreateAsync(SqsCall call)
    {
        string name = call.Input.Text("Name") ?? "";
        if (!SnsCalls.IsTopicName(name)) { throw SnsErrors.Invalid("Topic Name"); }
        if (call.Input.Text("DataProtectionPolicy") is { Length: > 0 })
        {
            throw SnsErrors.Invalid("DataProtectionPolicy", "The server does not inspect messages for sensitive data.");
        }

        string arn = call.TopicArn(call.AboutTopic(name));
        FieldTable attributes = SnsAttributes.OfTopic(name, [("FifoTopic", "false"), .. call.GivenAttributes()])
            .With(SnsTopic.Arn, FieldValue.Of(arn));
        if (call.Session.Keyspace.Node.Level >= FeatureLevel.RegionalTopics)
        {
            attributes = attributes.With(SnsTopic.Regional, FieldValue.Of("true"));
        }

        await call.DefineAsync(batch => batch.CreateTopic(name, attributes, TagsOf(call))).ConfigureAwait(false);
        call.Output.Text("TopicArn", arn);
    }

    public static async ValueTask DeleteAsync(SqsCall call) =>
        await call.RunAsync(batch => batch.DeleteTopic(call.TopicName())).ConfigureAwait(false);

    public static async ValueTask ListAsync(SqsCall call)
    {
        string from = call.Input.Text("NextToken") is not { Length: > 0 } token ? ""
            : token is ['=', .. var first] && SnsCalls.IsTopicName(first) ? first
            : throw SnsErrors.Invalid("NextToken", "No earlier call has returned it.");
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        QueueRights rights = call.Rights(view);
        call.Output.WritePage(
            "Topics",
            SnsTopic.All(view, from).Select(static one => one.Name).Where(name => rights.MaySee(SqsCall.Host, name)),
            static name => $"={name}", name => call.Output.Text("TopicArn", call.TopicArn(name)));
    }

    public static async ValueTask GetAsync(SqsCall call)
    {
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        SnsTopic topic = call.VisibleTopic(view, call.TopicName());
        string arn = call.Input.Required("TopicArn");
        List<(string, string)> attributes =
        [
            (SnsTopic.Arn, arn), .. topic.Attributes, ("Owner", SqsCall.Account), ("DisplayName", ""),
            ("Policy", DefaultPolicy(arn)), ("SubscriptionsConfirmed", $"{SnsSubscription.All(view, topic).Count()}"),
            ("SubscriptionsPending", "0"), ("SubscriptionsDeleted", "0"), ("EffectiveDeliveryPolicy", DeliveryPolicy),
        ];
        if (topic.IsFifo) { attributes.Add(("ContentBasedDeduplication", "false")); }
        call.Output.WriteAttributes(attributes);
    }

    public static async ValueTask SetAsync(SqsCall call)
    {
        string name = call.TopicName();
        if (call.Input.Text("AttributeName") == "FifoTopic") { throw SnsErrors.Invalid("AttributeName"); }
        FieldTable attributes = SnsAttributes.OfTopic(name, call.GivenAttributes());
        await call.DefineAsync(batch => batch.ChangeTopic(name, attributes)).ConfigureAwait(false);
    }

    public static ValueTask TagAsync(SqsCall call) => ChangeTagsAsync(call, TagsOf(call));

    public static ValueTask UntagAsync(SqsCall call) => ChangeTagsAsync(
        call, call.Input.Members("TagKeys").ConvertAll(static key => QueueActions.Tag(key.Value, value: null)));

    public static async ValueTask ListTagsAsync(SqsCall call)
    {
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        call.Output.Wrapped("Tags", "member", call.VisibleTopic(view, call.TopicName(Resource)).Tags, tag =>
        {
            call.Output.Text("Key", tag.Key);
            call.Output.Text("Value", tag.Value);
        });
    }

    private static async ValueTask ChangeTagsAsync(SqsCall call, List<(string, string?)> tags) =>
        await call.DefineAsync(batch => batch.ChangeTopic(call.TopicName(Resource), default, tags))
            .ConfigureAwait(false);

    private static List<(string, string?)> TagsOf(SqsCall call)
    {
        List<(string Key, string?)> tags = call.Input.Members("Tags")
            .ConvertAll(static tag => QueueActions.Tag(tag.Required("Key"), tag.Text("Value") ?? ""));
        return tags.DistinctBy(static tag => tag.Key).Count() == tags.Count
            ? tags
            : throw SnsErrors.Invalid("Duplicated keys are not allowed.");
    }

    // Terraform parses the policy of every topic.
    private static string DefaultPolicy(string arn) => $$$"""
        {"Version":"2008-10-17","Id":"__default_policy_ID","Statement":[{"Sid":"__default_statement_ID",
        "Effect":"Allow","Principal":{"AWS":"*"},"Action":["SNS:GetTopicAttributes","SNS:SetTopicAttributes",
        "SNS:AddPermission","SNS:RemovePermission","SNS:DeleteTopic","SNS:Subscribe","SNS:ListSubscriptionsByTopic",
        "SNS:Publish"],"Condition":{"StringEquals":{"AWS:SourceOwner":"{{{SqsCall.Account}}}"}},
        "Resource":"{{{JsonEncodedText.Encode(arn)}}}"}]}
        """.ReplaceLineEndings("");
}
