using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static IEnumerable<PlantedBug> InTransactions =>
        InTwoPhaseCommit.Select(static bug => bug with { Scenario = "transactions", Seeds = 200 });

    private static ImmutableArray<PlantedBug> InTwoPhaseCommit =>
    [
        new("2pc-resolve-does-not-fence", 0, "TransactionBook.ApplyResolve",
            "(fence with { Sequence = attempt.Sequence }).Write(store);", "fence.Write(store);"),
        new("2pc-settle-ignores-the-prepare-index", 0, "TransactionBook.ApplySettle",
            "part.Header.PreparedIn == preparedIn", "preparedIn != LogIndex.Zero && preparedIn != Settlement.Fenced"),
        new("2pc-a-false-condition-is-not-recorded", 0, "TransactionAttempt.CountVotes",
            "(isRefusal && _client", "(isRefusal && vote == TransactionStatus.Invalid && _client"),
        new("2pc-the-driver-aborts-after-an-unknown-decide", 0, "TransactionAttempt.Decided",
            "Commands = [new(_coordinator.Shard, new Resolve(_id))];", "Abort(new(TransactionStatus.Unknown, []));"),
        new("2pc-a-participant-aborts-on-its-own-timeout", 0, "TransactionRecovery.SettlementOf",
            "_ => null,", "_ => new(attempt, LogIndex.Zero),"),
        new("2pc-forget-comes-before-all-have-settled", 0, "TransactionReconciler.ForgetAsync",
            "(replies[i].Status == TransactionStatus.Done ? settled : silent).Add", "settled.Add"),
        new("2pc-forget-does-not-fence", 0, "TransactionBook.ApplyForget",
            "Math.Max(fence.Sequence, last)", "fence.Sequence"),
        new("2pc-an-etcd-read-ignores-a-lock", 0, "ServedKeyspace.IsLocked",
            "KvLocks.BlocksRead(view, needs)", "false"),
        new("2pc-a-lease-expires-despite-a-lock", 0, "LeaseBook.EndDue", "KvLocks.HoldsLease(store, id)", "id == 0"),
        new("2pc-the-quota-refuses-a-settle", 0, "QuotaGate.Refuses",
            "urgency == CommandUrgency.Ordinary && replica.Machine.Transactions.NeedsQuota(request.Command.Span)",
            "urgency != CommandUrgency.FreesSpace"),
        new("2pc-a-split-leaves-a-prepared-part-behind", 0, "ReplicaSplits.ApplySplit",
            "Counts.Prepared: > 0", "Counts.Prepared: < 0"),
        new("2pc-a-restarted-replica-forgets-its-locks", 15, "TransactionBook.Open",
            "_locks += part.Locks;", "_locks += 0;"),
        new("2pc-a-read-only-transaction-ignores-changes", 0, "PartReading.OutcomeOf",
            "one.End != ReadEnd.Answered", "one.End == ReadEnd.NeedsLog"),
    ];
}
