using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions that delete received messages, or change their visibility timeout.</summary>
internal static class ReceiptActions
{
    public static ValueTask DeleteAsync(SqsCall call) => BatchEntry.ServeOneAsync(call, DeleteAsync);

    public static ValueTask DeleteBatchAsync(SqsCall call) => BatchEntry.ServeAllAsync(call, DeleteAsync);

    public static ValueTask ChangeAsync(SqsCall call) => BatchEntry.ServeOneAsync(call, ChangeAsync);

    public static ValueTask ChangeBatchAsync(SqsCall call) => BatchEntry.ServeAllAsync(call, ChangeAsync);

    private static ValueTask DeleteAsync(SqsCall call, List<BatchEntry> entries) =>
        RunAsync(call, BatchEntry.Parse(entries, static entry => new Change(ReceiptOf(entry), Seconds: null)));

    private static ValueTask ChangeAsync(SqsCall call, List<BatchEntry> entries) => RunAsync(
        call,
        BatchEntry.Parse(entries, static entry => new Change(
            ReceiptOf(entry),
            entry.Input.Number("VisibilityTimeout", 0, QueueAttributes.MaxVisibility)
                ?? throw SqsErrors.Missing("VisibilityTimeout"))));

    private static async ValueTask RunAsync(SqsCall call, List<(BatchEntry Entry, Change Change)> changes)
    {
        string queue = call.QueueName();
        List<OpResult> results = await call.RunAllAsync(batch =>
        {
            foreach ((_, (Receipt receipt, int? seconds)) in changes)
            {
                if (seconds is null) { batch.DeleteReceived(queue, receipt); }
                else { batch.ChangeDeadline(queue, receipt, 1000L * seconds.Value); }
            }

            // A missing queue comes before invalid receipts.
            if (changes.Count == 0) { batch.CheckQueue(queue); }
        }).ConfigureAwait(false);
        if (SqsCall.ErrorOf(results[0]) is { } error) { throw error; }
        if (!results.Exists(static result => result.Outcome != Outcome.Done)) { return; }

        // Deleting a message that is gone succeeds, but a receipt of another queue is the client's mistake.
        using IReadView view = await call.ViewAsync(ReadLevel.Local).ConfigureAwait(false);
        long? id = QueueQueries.Queue(view, SqsCall.Host, queue)?.Id;
        foreach (((BatchEntry entry, Change change), OpResult result) in changes.Zip(results))
        {
            entry.Error = result.Outcome == Outcome.Done ? null
                : result.Outcome == Outcome.Rejected ? Unusable(change, "The receipt handle has expired.")
                : change.Receipt.Owner != id ? Invalid(entry)
                : change.Seconds is null ? null
                : Unusable(change, "Message does not exist or is not available for visibility timeout change.");
        }

        static AwsException Unusable(Change change, string reason) =>
            SqsErrors.Invalid("ReceiptHandle", $"{change.Receipt}", reason);
    }

    private static Receipt ReceiptOf(BatchEntry entry) =>
        Receipt.TryParse(entry.Input.Required("ReceiptHandle"), out Receipt receipt) ? receipt : throw Invalid(entry);

    private static AwsException Invalid(BatchEntry entry) => new(
        "ReceiptHandleIsInvalid",
        $"The input receipt handle \"{SqsErrors.Quote(entry.Input.Required("ReceiptHandle"))}\" is not a valid "
        + "receipt handle.");

    // Without seconds, it deletes the message.
    private readonly record struct Change(Receipt Receipt, int? Seconds);
}
