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
    // These numbers are sent between standby members.
    private const byte Fenced = 1;
    private const byte Decided = 2;
    private const byte Settled = 3;

    /// <inheritdoc cref="IShardTransactions.AreDependenciesMet"/>
    public static bool IsInTurn(TransactionCommand? command, IStoreReader store, IStandbyShards others) =>
        command switch
        {
            Decide decide => decide.Participants.All(one => others.IsSatisfied(one.Shard, new(one.PreparedIn))),
            Settle settle => settle.Attempts.All(one => IsDecided(one, store, others)),
            Forget forget => forget.Attempts.All(attempt => IsSettled(attempt, store, others)),
            _ => true,
        };

    /// <inheritdoc cref="IShardTransactions.HasStep"/>
    public static bool HasStep(ShardDependency fact, IReadView view)
    {
        var attempt = new AttemptId(fact.Driver, fact.Sequence);
        return fact.Step switch
        {
            Fenced => Fence.Of(view, attempt.Driver).Sequence >= attempt.Sequence,

            // A Decide cannot commit behind its driver's forgotten number.
            Decided => CommitRecord.Find(view, attempt) is not null
                || Fence.Of(view, attempt.Driver).Forgotten >= attempt.Sequence,
            Settled => StoredPart.Find(view, attempt)?.Header.PreparedIn != fact.Applied,
            _ => false,
        };
    }

    private static bool IsDecided(Settlement settlement, IStoreReader store, IStandbyShards others)
    {
        AttemptId attempt = settlement.Attempt;
        if (StoredPart.Find(store, attempt)?.Header is not { } part) { return true; }

        // A driver on a standby member outlives a takeover. Without the fence, its Decide would then commit.
        if (settlement.PreparedIn == Settlement.Fenced)
        {
            return others.IsSatisfied(part.Coordinator, new(LogIndex.Zero, Fenced, attempt.Driver, attempt.Sequence));
        }

        // No Decide follows any other abort.
        return part.PreparedIn != settlement.PreparedIn
            || others.IsSatisfied(part.Coordinator, new(LogIndex.Zero, Decided, attempt.Driver, attempt.Sequence));
    }

    // After a restart, the part is also absent until the participant has replayed its Prepare.
    private static bool IsSettled(AttemptId attempt, IStoreReader store, IStandbyShards others) =>
        CommitRecord.Find(store, attempt) is not { } record || record.Reply.Participants.All(
            one => others.IsSatisfied(one.Shard, new(one.PreparedIn, Settled, attempt.Driver, attempt.Sequence)));
}
