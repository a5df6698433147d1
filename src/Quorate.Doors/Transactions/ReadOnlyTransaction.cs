using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>
/// The attempts of a transaction that only reads, which need no log. With several shards, a first round marks how far
/// each shard is. A second one reads, and proves that nothing which it has read was written since. All results then
/// held at the moment between the rounds.
/// </summary>
/// <param name="shards">Runs the parts.</param>
/// <param name="driver">Counts the attempts.</param>
/// <param name="memory">Accounts for large results; or null.</param>
/// <param name="wait">The request's time.</param>
internal sealed class ReadOnlyTransaction(
    ShardReader shards, TransactionDriver driver, ResultMemory? memory, LockWait wait)
{
    private const int MaxConflicts = 5;

    private int _conflicts;

    /// <summary>Reads the parts, and waits for the transactions that have locked their keys.</summary>
    /// <returns>Null if the log must answer, whose locks also keep a reader from starving.</returns>
    public async ValueTask<TransactionOutcome?> TryAsync(ImmutableArray<PlannedPart> parts)
    {
        while (_conflicts < MaxConflicts && parts.All(part => part.Reservation is null && shards.Reaches(part.Shard)))
        {
            AttemptId id = driver.NextAttempt();
            ShardMark?[] marks = parts.Length == 1
                ? [null]
                : await Task.WhenAll(parts.Select(part => shards.MarkAsync(part.Shard))).ConfigureAwait(false);
            if (parts.Length > 1 && marks.Contains(null)) { return new(TransactionStatus.Unavailable, []); }
            int limit = memory?.LimitOfEach(parts.Length) ?? int.MaxValue;
            PartReading[] readings = await Task.WhenAll(
                parts.Zip(marks, (part, mark) => shards.ReadAsync(part.Shard, new(part.Payload, mark, limit, id.Seed))))
                .ConfigureAwait(false);
            if (Array.Exists(readings, static one => one.End == ReadEnd.NeedsLog)) { return null; }
            TransactionOutcome? outcome = PartReading.OutcomeOf(parts, readings);
            if (outcome is null) { _conflicts++; }
            else if (outcome.Status != TransactionStatus.Wait
                || !await wait.PauseAsync(LockedShard(parts, readings)).ConfigureAwait(false))
            {
                return outcome;
            }

            driver.Meter.NoteRetry();
        }

        return null;
    }

    /// <summary>Takes the outcome of an attempt in the log. If a full disk has refused that, it reads again.</summary>
    public TransactionOutcome AfterLog(TransactionOutcome outcome)
    {
        if (outcome.Status != TransactionStatus.NoSpace || _conflicts < MaxConflicts) { return outcome; }
        _conflicts = 0;
        return new(TransactionStatus.Conflict, []);
    }

    private static ShardId LockedShard(ImmutableArray<PlannedPart> parts, PartReading[] readings) =>
        parts[Array.FindIndex(readings, static one => one.Reply.Status == TransactionStatus.Wait)].Shard;
}
