using System.Collections.Immutable;
using Quorate.Core;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.StateMachines.Transactions;

/// <summary>
/// The decisions by which a shard's leader ends transactions without their driver. Each is safe on a stale view, and
/// when several members take it at once.
/// </summary>
public static class TransactionRecovery
{
    /// <summary>The parts whose coordinators are asked for the outcome.</summary>
    public static List<PreparedPart> StaleParts(IStoreReader view)
    {
        long clock = TransactionHead.Read(view).ReviewedAt;
        return PreparedPart.ReadAll(view).FindAll(part => clock - part.Clock >= TransactionLimits.StaleMilliseconds);
    }

    /// <summary>How a participant ends a part; null while its coordinator has not answered.</summary>
    /// <param name="participant">The participant's shard.</param>
    /// <param name="attempt">The part's attempt.</param>
    /// <param name="resolved">The coordinator's reply to Resolve.</param>
    public static Settlement? SettlementOf(ShardId participant, AttemptId attempt, TransactionReply resolved) =>
        resolved.Status switch
        {
            TransactionStatus.Done =>
                new(attempt, resolved.Participants.FirstOrDefault(one => one.Shard == participant).PreparedIn),
            TransactionStatus.Aborted or TransactionStatus.Forgotten => new(attempt, Settlement.Fenced),
            _ => null,
        };

    /// <summary>The commit records that are old enough to be removed, in the order of their attempts.</summary>
    /// <param name="view">The coordinator's state.</param>
    /// <param name="from">The first attempt to consider.</param>
    /// <param name="max">The maximum number of records.</param>
    public static List<CommitRecord> OldRecords(IStoreReader view, AttemptId from, int max)
    {
        var records = new List<CommitRecord>();
        TransactionHead head = TransactionHead.Read(view);

        // A keyspace that is about to be deleted waits for its records.
        bool isClosing = head.Gates.Any(static gate => gate is { Level: >= GateLevel.Decide, Until: long.MaxValue });
        long clock = isClosing ? long.MaxValue : head.ReviewedAt - TransactionLimits.OverdueMilliseconds;
        using ICursor rows = view.OpenCursor(TransactionRows.Record(from), TransactionRows.AfterRecords);
        for (bool isValid = rows.SeekFirst(); isValid && records.Count < max;)
        {
            CommitRecord record = CommitRecord.Read(TransactionRows.AttemptIn(rows.Key), rows.Value);
            if (record.Clock <= clock)
            {
                records.Add(record with { Reply = record.Reply with { Results = [] } });
                isValid = rows.Next();
            }
            else
            {
                // A driver's later attempts are younger, or follow soon.
                isValid = rows.Seek([.. TransactionRows.Record(record.Attempt with { Sequence = ulong.MaxValue }), 0]);
            }
        }

        return records;
    }

    /// <summary>One Settle for each participant of some commit records.</summary>
    public static ImmutableArray<ShardCommand> Settles(IEnumerable<CommitRecord> records) =>
    [
        .. records
            .SelectMany(
                static record => record.Reply.Participants,
                static (record, one) => (one.Shard, Settlement: new Settlement(record.Attempt, one.PreparedIn)))
            .GroupBy(static one => one.Shard, static one => one.Settlement)
            .Select(static shard => new ShardCommand(shard.Key, new Settle([.. shard]))),
    ];

    /// <summary>The command that removes the records whose participants have all settled.</summary>
    /// <param name="records">The records.</param>
    /// <param name="settled">The shards that have applied their Settle, or have been deleted.</param>
    public static Forget Forgetting(IEnumerable<CommitRecord> records, IReadOnlySet<ShardId> settled) =>
        new([.. records.Where(record => record.Reply.Participants.All(one => settled.Contains(one.Shard)))
            .Select(static record => record.Attempt)]);
}
