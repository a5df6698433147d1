using System.Collections.Frozen;
using System.Collections.Immutable;
using Quorate.Doors.Audit;
using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>An action of SQS.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Type">What it does.</param>
/// <param name="Audit">Its class in the audit log.</param>
/// <param name="Serve">Writes its result. If it is denied, it must change nothing, because it can run again.</param>
internal sealed record SqsAction(string Name, CallType Type, AuditClass Audit, Func<SqsCall, ValueTask> Serve);

/// <summary>The table of actions.</summary>
internal static class SqsActions
{
    /// <summary>All actions.</summary>
    public static readonly ImmutableArray<SqsAction> All =
    [
        new("CreateQueue", CallType.Writes, AuditClass.Admin, QueueActions.CreateAsync),
        new("GetQueueUrl", CallType.Reads, AuditClass.Read, QueueActions.GetUrlAsync),
        new("ListQueues", CallType.Reads, AuditClass.Read, QueueActions.ListAsync),
        new("ListDeadLetterSourceQueues", CallType.Reads, AuditClass.Read, QueueActions.ListSourcesAsync),
        new("DeleteQueue", CallType.Writes, AuditClass.Admin, QueueActions.DeleteAsync),
        new("PurgeQueue", CallType.Writes, AuditClass.Admin, QueueActions.PurgeAsync),
        new("GetQueueAttributes", CallType.Reads, AuditClass.Read, QueueAttributes.GetAsync),
        new("SetQueueAttributes", CallType.Writes, AuditClass.Admin, QueueAttributes.SetAsync),
        new("TagQueue", CallType.Writes, AuditClass.Admin, QueueActions.TagAsync),
        new("UntagQueue", CallType.Writes, AuditClass.Admin, QueueActions.UntagAsync),
        new("ListQueueTags", CallType.Reads, AuditClass.Read, QueueActions.ListTagsAsync),
        new("SendMessage", CallType.Writes, AuditClass.Write, SendActions.SendAsync),
        new("SendMessageBatch", CallType.Writes, AuditClass.Write, SendActions.SendBatchAsync),
        new("ReceiveMessage", CallType.Waits, AuditClass.Read, ReceiveAction.ServeAsync),
        new("DeleteMessage", CallType.Writes, AuditClass.Write, ReceiptActions.DeleteAsync),
        new("DeleteMessageBatch", CallType.Writes, AuditClass.Write, ReceiptActions.DeleteBatchAsync),
        new("ChangeMessageVisibility", CallType.Writes, AuditClass.Write, ReceiptActions.ChangeAsync),
        new("ChangeMessageVisibilityBatch", CallType.Writes, AuditClass.Write, ReceiptActions.ChangeBatchAsync),
        new("StartMessageMoveTask", CallType.Writes, AuditClass.Admin, MoveActions.StartAsync),
        new("ListMessageMoveTasks", CallType.Reads, AuditClass.Read, MoveActions.ListAsync),
        new("CancelMessageMoveTask", CallType.Writes, AuditClass.Admin, MoveActions.CancelAsync),
    ];

    private static readonly FrozenDictionary<string, SqsAction> ByName =
        All.ToFrozenDictionary(static action => action.Name, StringComparer.Ordinal);

    /// <summary>Returns an action.</summary>
    /// <exception cref="AwsException">There is none of this name.</exception>
    public static SqsAction Find(string name) => ByName.GetValueOrDefault(name) ?? throw (
        name is "AddPermission" or "RemovePermission"
            ? new AwsException("UnsupportedOperation", "Queue policies grant no access here. Use roles instead.")
            : SqsErrors.UnknownAction(name));
}
