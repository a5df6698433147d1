using System.Collections.Frozen;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The table of the actions of SNS, which has only the form dialect.</summary>
internal static class SnsActions
{
    /// <summary>All actions.</summary>
    public static readonly ImmutableArray<SqsAction> All =
    [
        new("CreateTopic", CallType.Writes, AuditClass.Admin, TopicActions.CreateAsync),
        new("DeleteTopic", CallType.Writes, AuditClass.Admin, TopicActions.DeleteAsync),
        new("ListTopics", CallType.Reads, AuditClass.Read, TopicActions.ListAsync),
        new("GetTopicAttributes", CallType.Reads, AuditClass.Read, TopicActions.GetAsync),
        new("SetTopicAttributes", CallType.Writes, AuditClass.Admin, TopicActions.SetAsync),
        new("TagResource", CallType.Writes, AuditClass.Admin, TopicActions.TagAsync),
        new("UntagResource", CallType.Writes, AuditClass.Admin, TopicActions.UntagAsync),
        new("ListTagsForResource", CallType.Reads, AuditClass.Read, TopicActions.ListTagsAsync),
        new("Subscribe", CallType.Writes, AuditClass.Admin, SubscriptionActions.SubscribeAsync),
        new("Unsubscribe", CallType.Writes, AuditClass.Admin, SubscriptionActions.UnsubscribeAsync),
        new("ListSubscriptions", CallType.Reads, AuditClass.Read, SubscriptionActions.ListAsync),
        new("ListSubscriptionsByTopic", CallType.Reads, AuditClass.Read, SubscriptionActions.ListByTopicAsync),
        new("GetSubscriptionAttributes", CallType.Reads, AuditClass.Read, SubscriptionActions.GetAsync),
        new("SetSubscriptionAttributes", CallType.Writes, AuditClass.Admin, SubscriptionActions.SetAsync),
        new("Publish", CallType.Writes, AuditClass.Write, PublishActions.PublishAsync),
        new("PublishBatch", CallType.Writes, AuditClass.Write, PublishActions.PublishBatchAsync),
    ];

    private static readonly FrozenDictionary<string, SqsAction> ByName =
        All.ToFrozenDictionary(static action => action.Name, StringComparer.Ordinal);

    /// <summary>True if a form is meant for SNS, whether it is signed or not.</summary>
    public static bool Claims(Parameters form) =>
        form.Text("Version") == "2010-03-31" || ByName.ContainsKey(form.Text("Action") ?? "");

    /// <summary>Returns an action.</summary>
    /// <exception cref="AwsException">There is none of this name, or not at this feature level.</exception>
    public static SqsAction Find(string name, int level) =>
        (level < FeatureLevel.SnsTopics ? null : ByName.GetValueOrDefault(name)) ?? throw new AwsException(
            "UnknownOperationException",
            level < FeatureLevel.SnsTopics ? "SNS works once all members are upgraded."
            : name is "AddPermission" or "RemovePermission" ? "Topic policies grant no access here. Use roles instead."
            : $"The action {SqsErrors.Quote(name)} is not supported. SNS delivers only to SQS queues here.");
}
