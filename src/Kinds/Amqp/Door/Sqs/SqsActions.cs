using System.Collections.Frozen;
using System.Collections.Immutable;
using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>An action of SQS.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Type">What it does.</param>
/// <param name="Serve">Writes its result. If it is denied, it must change nothing, because it can run again.</param>
internal sealed record SqsAction(string Name, CallType Type, Func<SqsCall, ValueTask> Serve);

/// <summary>The table of actions.</summary>
internal static class SqsActions
{
    /// <summary>All actions.</summary>
    public static readonly ImmutableArray<SqsAction> All =
    [
        new("CreateQueue", CallType.Writes, QueueActions.CreateAsync),
        new("GetQueueUrl", CallType.Reads, QueueActions.GetUrlAsync),
        new("ListQueues", CallType.Reads, QueueActions.ListAsync),
        new("ListDeadLetterSourceQueues", CallType.Reads, QueueActions.ListSourcesAsync),
        new("DeleteQueue", CallType.Writes, QueueActions.DeleteAsync),
        new("PurgeQueue", CallType.Writes, QueueActions.PurgeAsync),
        new("GetQueueAttributes", CallType.Reads, QueueAttributes.GetAsync),
        new("SetQueueAttributes", CallType.Writes, QueueAttributes.SetAsync),
        new("TagQueue", CallType.Writes, QueueActions.TagAsync),
        new("UntagQueue", CallType.Writes, QueueActions.UntagAsync),
        new("ListQueueTags", CallType.Reads, QueueActions.ListTagsAsync),
        new("SendMessage", CallType.Writes, SendActions.SendAsync),
        new("SendMessageBatch", CallType.Writes, SendActions.SendBatchAsync),
        new("ReceiveMessage", CallType.Waits, ReceiveAction.ServeAsync),
        new("DeleteMessage", CallType.Writes, ReceiptActions.DeleteAsync),
        new("DeleteMessageBatch", CallType.Writes, ReceiptActions.DeleteBatchAsync),
        new("ChangeMessageVisibility", CallType.Writes, ReceiptActions.ChangeAsync),
        new("ChangeMessageVisibilityBatch", CallType.Writes, ReceiptActions.ChangeBatchAsync),
        new("StartMessageMoveTask", CallType.Writes, MoveActions.StartAsync),
        new("ListMessageMoveTasks", CallType.Reads, MoveActions.ListAsync),
        new("CancelMessageMoveTask", CallType.Writes, MoveActions.CancelAsync),
    ];

    private static readonly FrozenDictionary<string, SqsAction> ByName =
        All.ToFrozenDictionary(static action => action.Name, StringComparer.Ordinal);

    /// <summary>Returns an action.</summary>
    /// <exception cref="AwsException">There is none of this name.</exception>
    public static SqsAction Find(string name) => ByName.GetValueOrDefault(name) ?? throw (
        name is "AddPermission" or "RemovePermission"
            ? new AwsException("UnsupportedOperation", "Queue policies grant no access here. Use roles instead.")
            : new("UnknownOperationException", $"The action {SqsErrors.Quote(name)} is not valid for this endpoint."));
}
