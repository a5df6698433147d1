using System.Collections.Immutable;

namespace Quorate.Checking.Checkers;

/// <summary>
/// Checks that the transactions in the history of a partitioned log are atomic. Sends with the same <c>txn</c> form one
/// transaction, which may span several partitions. A drain is a read of a whole partition. Once any record of a
/// transaction is acknowledged or read, every later drain must show all of the transaction's records for that
/// partition.
/// </summary>
/// <remarks>
/// Aborted reads need no separate rule, because the sends of an aborted transaction are recorded as failed.
/// </remarks>
internal static class LogTransactions
{
    public static void Check(IReadOnlyCollection<LogPartition> partitions, Findings findings)
    {
        ImmutableArray<TxnRecord> records = [.. partitions.SelectMany(static partition =>
        {
            Dictionary<string, HistoryOperation> confirmations = partition.FirstConfirmations();
            return partition.Sends.Where(
                static send => Values.CanonicalText(send.Value.Invoke.GetField("txn")) is not null)
                .Select(
                    send => new TxnRecord(partition, send.Key, send.Value, confirmations.GetValueOrDefault(send.Key)));
        })];
        var drains = partitions.ToDictionary(static partition => partition, static partition => partition.Drains.ToArray());
        foreach (IGrouping<string, TxnRecord> transaction in records.GroupBy(static record => Values.CanonicalText(record.Send.Invoke.GetField("txn"))!))
        {
            if (transaction.Where(static record => record.Confirmation is not null).MinBy(static record => record.Confirmation!.Returned) is not { } first) { continue; }
            foreach (TxnRecord record in transaction)
            {
                (HistoryOperation? drain, _) = Array.Find(drains[record.Partition], drain => drain.Operation.Invoked > first.Confirmation!.Returned && !drain.Values.Contains(record.Value));
                if (drain is null) { continue; }
                findings.Add(
                    "torn transaction",
                    $"{first.Value} in the log {first.Partition.Name} and {record.Value} in the log {record.Partition.Name} are of one transaction, and only the first is there.",
                    LogPartition.Labeled(first.Confirmation!),
                    LogPartition.Labeled(record.Send),
                    LogPartition.Labeled(drain));
            }
        }
    }

    // A record sent in a transaction. Confirmation is the first operation that acknowledged or read the record, or
    // null.
    private sealed record TxnRecord(
        LogPartition Partition, string Value, HistoryOperation Send, HistoryOperation? Confirmation);
}
