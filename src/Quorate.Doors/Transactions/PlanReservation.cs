using System.Collections.Immutable;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>
/// Plans the attempts of a request whose planners may compute parts from what they read. The first plan holds no lock.
/// Each later one is made while the <see cref="PlannedPart.Locks"/> are reserved, so the request wins in the end.
/// </summary>
/// <param name="driver">Numbers the attempts.</param>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="request">The request.</param>
/// <param name="age">The transaction's age.</param>
/// <param name="wait">The request's time.</param>
internal sealed class PlanReservation(
    TransactionDriver driver, INodeClient node, DoorScheduler scheduler, TransactionRequest request, ulong age,
    LockWait wait) : IDisposable
{
    private ImmutableArray<PlannedPart> _wanted = [];
    private HeldReservation? _held;
    private PlanTurns.Turn? _turn;
    private bool _isComputed;
    private bool _isStuck;

    /// <summary>Plans an attempt. <see cref="EndAttemptAsync"/> must follow.</summary>
    public async ValueTask<TransactionPlan> PlanAsync()
    {
        ImmutableArray<PlannedPart> reserved = _wanted;
        if (!reserved.IsEmpty && await ReserveAsync().ConfigureAwait(false) is { } refusal) { return new([], refusal); }
        long began = scheduler.GetTimestamp();
        TransactionPlan plan;
        try
        {
            plan = await (_held is null ? request.Plan : request.PlanReserved!)().ConfigureAwait(false);
        }
        finally
        {
            if (_held is not null) { await _held.StopAsync().ConfigureAwait(false); }
        }

        if (plan.Parts.All(static part => part.Locks is null)) { return plan; }
        wait.Exclude(scheduler.GetElapsedTime(began));
        if (_turn is null && (_turn = driver.Turns.Enter([.. plan.Parts.SelectMany(static part => part.WrittenKeys)]))
            .Begun is { } begun)
        {
            plan = new([]); // It is outdated after the wait, and must not keep its memory.
            await begun.Task.ConfigureAwait(false);

            // A long queue is no reason to give up, but a shard that stays locked or unavailable is.
            if (!_turn.FollowsStuck) { wait.Extend(); }
            return wait.HasTime
                ? await PlanAsync().ConfigureAwait(false)
                : plan with { Refusal = new(TransactionStatus.Conflict, []) };
        }

        _isComputed = true;
        _wanted =
        [
            .. plan.Parts.Where(static part => part.Locks is [_, ..])
                .Select(static part => part with { Payload = part.Locks }),
        ];
        long bytes = plan.Parts.Sum(static part => part.Locks is null ? 0L : part.Payload.Length);
        if (request.Memory?.TryHoldParts(bytes) == false) { return new([], new(TransactionStatus.Unavailable, [])); }
        if (_held is not { Held: var held }) { return plan; }

        // The planners have relied on their locks, so each shard must confirm that it has held them all the time.
        return _wanted.All(one => reserved.Any(other => HaveSameLocks(one, other)))
            ? new([.. plan.Parts.Select(Bind)])
            : new([], new(TransactionStatus.Moved, []));

        PlannedPart Bind(PlannedPart part) =>
            held.TryGetValue(part.Shard, out Settlement locks) ? part with { Reservation = locks } : part;
    }

    /// <summary>Releases what an attempt has left. Returns true if its plan must not be used again.</summary>
    public async ValueTask<bool> EndAttemptAsync(TransactionPlan plan, TransactionOutcome outcome)
    {
        _isStuck = outcome.IsTransient || outcome.Status == TransactionStatus.Unknown;
        if (_isComputed && outcome.IsTransient) { request.Memory?.ReleaseParts(); }
        if (_held is { } reservation)
        {
            _held = null;
            bool hasCommitted = outcome is { Status: TransactionStatus.Done, IsRepeated: false };
            foreach (PlannedPart part in hasCommitted ? plan.Parts : []) { reservation.Held.Remove(part.Shard); }
            Task released = SettleAsync([.. reservation.Releases]);
            if (outcome.IsTransient) { await released.ConfigureAwait(false); }
        }

        (bool isComputed, _isComputed) = (_isComputed, false);
        return isComputed;
    }

    /// <summary>Lets the next request with its keys begin.</summary>
    public void Dispose()
    {
        if (_turn is not null) { driver.Turns.Leave(_turn, _isStuck); }
    }

    private static bool HaveSameLocks(PlannedPart one, PlannedPart other) =>
        one.Shard == other.Shard && one.Locks.AsSpan().SequenceEqual(other.Locks);

    // Returns null if it holds all locks, and otherwise none is left.
    private async ValueTask<TransactionOutcome?> ReserveAsync()
    {
        (AttemptId id, long began) = (driver.NextAttempt(), scheduler.GetTimestamp());
        var attempt = TransactionAttempt.Reserve(id, age, _wanted);
        while (attempt.Outcome is null)
        {
            if (attempt.WaitsFor is { } shard) { await wait.PauseAsync(shard).ConfigureAwait(false); }
            TransactionReply[] replies = await node.SendAsync(attempt.Commands).ConfigureAwait(false);

            // While it waits for one shard, its locks in the others are not renewed.
            attempt.Advance(replies, wait.HasTime && scheduler.GetElapsedTime(began) < HeldReservation.Period);
        }

        if (attempt.Outcome.Status == TransactionStatus.Done)
        {
            _held = new(driver, node, scheduler, age);
            _held.Start(id, _wanted, attempt.Prepared);
            return null;
        }

        // Only a new plan knows the shards after a split or a deletion.
        if (attempt.Outcome.Status is not (TransactionStatus.Wait or TransactionStatus.Conflict)) { _wanted = []; }
        await SettleAsync(attempt.Commands).ConfigureAwait(false);
        return attempt.Outcome;
    }

    private Task SettleAsync(ImmutableArray<ShardCommand> settles) => settles.IsEmpty
        ? Task.CompletedTask
        : driver.InTimeAsync(driver.SettleAsync(settles, node.SendAsync(settles)));
}
