using Quorate.Core;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.StateMachines.Transactions;

/// <summary>
/// The order in which a standby member applies the steps of a transaction across its shards: Prepare, Decide or
/// Resolve, Settle, Forget. If the logs end after any of them, <see cref="TransactionRecovery"/> commits all parts or
/// none.
/// </summary>
internal static class StepOrder
{
    /// <inheritdoc cref="IShardTransactions.IsInTurn"/>
    public static bool IsInTurn(TransactionCommand? command, IStoreReader store, IOtherShards others) => command switch
    {
        Decide decide => decide.Participants.All(
            one => others.Shows(one.Shard, view => view.AppliedIndex >= one.PreparedIn)),
        Settle settle => settle.Attempts.All(one => IsDecided(one, store, others)),
        Forget forget => forget.Attempts.All(attempt => IsSettled(attempt, store, others)),
        _ => true,
    };

    private static bool IsDecided(Settlement settlement, IStoreReader store, IOtherShards others)
    {
        AttemptId attempt = settlement.Attempt;
        if (StoredPart.Find(store, attempt)?.Header is not { } part) { return true; }

        // A driver on a standby member outlives a takeover. Without the fence, its Decide would then commit.
        if (settlement.PreparedIn == Settlement.Fenced)
        {
            return others.Shows(part.Coordinator, view => Fence.Of(view, attempt.Driver).Sequence >= attempt.Sequence);
        }

        // No Decide follows any other abort. A Decide cannot commit behind its driver's forgotten number.
        return part.PreparedIn != settlement.PreparedIn
            || others.Shows(part.Coordinator, view => CommitRecord.Find(view, attempt) is not null
                || Fence.Of(view, attempt.Driver).Forgotten >= attempt.Sequence);
    }

    private static bool IsSettled(AttemptId attempt, IStoreReader store, IOtherShards others) =>
        CommitRecord.Find(store, attempt) is not { } record || record.Reply.Participants.All(
            one => others.Shows(one.Shard, view => HasSettled(view, attempt, one.PreparedIn)));

    // After a restart, the part is also absent until the participant has replayed its Prepare.
    private static bool HasSettled(IReadView participant, AttemptId attempt, LogIndex preparedIn) =>
        participant.AppliedIndex >= preparedIn
        && StoredPart.Find(participant, attempt)?.Header.PreparedIn != preparedIn;
}
