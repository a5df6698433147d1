using System.Collections.Immutable;
using System.Diagnostics;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>The parts of a transaction, or why it has none.</summary>
/// <param name="Parts">One for each shard.</param>
/// <param name="Refusal">If it is transient, the driver plans again.</param>
internal sealed record TransactionPlan(ImmutableArray<PlannedPart> Parts, TransactionOutcome? Refusal = null);

/// <summary>A transaction that a door wants to commit.</summary>
/// <param name="Plan">Divides it among the shards. It is called again after a shard has been split or lost.</param>
internal sealed record TransactionRequest(Func<ValueTask<TransactionPlan>> Plan)
{
    /// <summary>
    /// Plans while the <see cref="PlannedPart.Locks"/> of the last plan are reserved. Default: null, no part has any.
    /// </summary>
    public Func<ValueTask<TransactionPlan>>? PlanReserved { get; init; }

    /// <summary>False if the caller counts the outcome in the meter. Default: true.</summary>
    public bool IsCounted { get; init; } = true;

    /// <summary>True if the meter is to count it as a read.</summary>
    public bool IsRead { get; init; }

    /// <summary>The client's id for it.</summary>
    public ClientId? Client { get; init; }

    /// <summary>
    /// The shard that remembers where the outcome of <see cref="Client"/> is stored. It must outlast whatever can
    /// change the coordinator. Default: null, nothing can.
    /// </summary>
    public ShardId? Registry { get; init; }

    /// <summary>
    /// True to wait up to a second for the participants of etcd keyspaces, which then have revisions, and for those
    /// that append, whose records consumers can then fetch. It also waits for parts that a planner has computed,
    /// because the client's next plan would read their keys too early.
    /// </summary>
    public bool AwaitsRevisions { get; init; }

    /// <summary>True to wait up to a second until all participants have applied the decision.</summary>
    public bool AwaitsSettles { get; init; }

    /// <inheritdoc cref="TransactionCommand.Decide.Cursor"/>
    public RelayCursor? Cursor { get; init; }

    /// <summary>Once it is planned, returns a reader if it only reads. Default: null, it takes the log.</summary>
    public Func<ShardReader?>? Reader { get; init; }

    /// <summary>Accounts for large results. Default: null, they are outside the memory budget.</summary>
    public ResultMemory? Memory { get; init; }

    /// <summary>Signals that the client has gone. That ends only the wait for the first attempt.</summary>
    public CancellationToken Stop { get; init; }

    /// <summary>The client's <c>traceparent</c> header, if it sent one.</summary>
    public string? TraceParent { get; init; }

    /// <summary>Called with the transaction's span before it is planned, if this member traces it.</summary>
    public Action<ActivityContext>? OnTraced { get; init; }

    /// <summary>Called with each round's commands. The driver sends them once the task completes.</summary>
    public Func<ImmutableArray<ShardCommand>, ValueTask>? BeforeRound { get; init; }

    /// <summary>Called with each round's commands and replies, and the timestamp at which the round began.</summary>
    public Action<ImmutableArray<ShardCommand>, TransactionReply[], long>? AfterRound { get; init; }
}

/// <summary>
/// Commits transactions. It carries the messages of <see cref="TransactionAttempt"/>, and begins a new attempt after a
/// conflict. A transaction that has begun runs to its end even if its client has gone. Thread-safe.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock and the source of the driver's id.</param>
internal sealed class TransactionDriver(INodeClient node, DoorScheduler scheduler) : IInlineCaller
{
    private const int MaxBriefBytes = 16 * 1024; // Encoding more takes longer than a change of threads.
    private const int MaxSettleRepeats = 6; // Their pauses add up to 630 ms.

    private static readonly TimeSpan MaxSettleWait = TimeSpan.FromSeconds(1);

    private readonly Lazy<ulong> _id = new(scheduler.NextRandom);
    private ulong _attempts;

    /// <summary>The attempts that it has begun.</summary>
    public long Attempts => (long)Volatile.Read(ref _attempts);

    /// <summary>Counts and traces its transactions. A server's drivers share that of their host.</summary>
    public TransactionMeter Meter { get; set; } = new();

    /// <summary>Orders the requests whose computed parts compete for keys.</summary>
    public PlanTurns Turns { get; } = new(scheduler);

    /// <summary>Delays new transactions while their shards are overloaded.</summary>
    public TransactionWindow Window { get; } = new(scheduler);

    /// <summary>Runs a transaction. The caller has checked that all members support transactions.</summary>
    /// <returns>The outcome. If it is transient, the time ran out and nothing happened.</returns>
    public async Task<TransactionOutcome> RunAsync(TransactionRequest request)
    {
        long began = scheduler.GetTimestamp();
        if (request.Memory is { } memory) { await memory.BeginAsync().ConfigureAwait(false); }
        var trace = TransactionTrace.Begin(node, Meter.Traces, request.TraceParent);
        if (trace is not null) { request.OnTraced?.Invoke(trace.Span); }
        TransactionOutcome outcome = await RunAttemptsAsync(request, trace).ConfigureAwait(false);
        request.Memory?.End();
        if (request.IsCounted) { Meter.NoteOutcome(outcome, scheduler.GetElapsedTime(began), request.IsRead); }
        _ = trace?.EndAsync(outcome);
        return outcome;
    }

    /// <summary>Begins a transaction whose attempts the caller makes.</summary>
    public ReservingTransaction BeginReserving() => new(this, node, scheduler, NewAge());

    /// <summary>Counts an attempt, and returns its id.</summary>
    public AttemptId NextAttempt()
    {
        Meter.NoteAttempt();
        return new(_id.Value, Interlocked.Increment(ref _attempts));
    }

    /// <summary>Waits up to a second for a round of Settles. Returns false if it has not ended.</summary>
    public async Task<bool> InTimeAsync(Task task)
    {
        await task.WaitAsync(MaxSettleWait, scheduler).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }

    /// <summary>
    /// Waits for a round of Settles, and repeats those that a busy shard has refused. Their locks would otherwise stay
    /// until recovery, and the retries of other transactions would keep the shard busy.
    /// </summary>
    public async Task<TransactionReply[]> SettleAsync(
        ImmutableArray<ShardCommand> settles, Task<TransactionReply[]> round)
    {
        TransactionReply[] replies = await round.ConfigureAwait(false);
        for (int repeat = 0; repeat < MaxSettleRepeats && Array.Exists(replies, IsRefusal); repeat++)
        {
            await scheduler.DelayAsync(TimeSpan.FromMilliseconds(10 << repeat)).ConfigureAwait(false);
            replies = await Task.WhenAll(
                replies.Select((reply, i) => IsRefusal(reply) ? node.SendAsync(settles[i]) : Task.FromResult(reply)))
                .ConfigureAwait(false);
        }

        return replies;

        static bool IsRefusal(TransactionReply reply) => reply.Status == TransactionStatus.Unavailable;
    }

    private ulong NewAge() => (ulong)Math.Max(1, (scheduler.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / 10);

    private async Task<TransactionOutcome> RunAttemptsAsync(TransactionRequest request, TransactionTrace? trace)
    {
        ulong age = NewAge();
        using var wait = new LockWait(node, scheduler, age);
        using var reservation = new PlanReservation(this, node, scheduler, request, age, wait);
        TransactionPlan? plan = null;
        int givenUp = node.LostMembers.Count;
        (bool hasBegun, bool hasLeftSlotZero) = (false, false);
        ReadOnlyTransaction? reads = null;
        while (true)
        {
            plan ??= await reservation.PlanAsync().ConfigureAwait(false);

            // A transaction that only reads can run again, so its id is not stored even if it takes the log.
            if (reads is null && plan.Refusal is null && request.Reader?.Invoke() is { } reader)
            {
                (reads, request) = (new(reader, this, request.Memory, wait), request with { Client = null });
            }

            // Only the first attempt waits for the window, so a transaction that has begun is never refused there.
            bool waitsForWindow = !hasBegun && reads is null && plan.Refusal is null;
            hasBegun |= waitsForWindow;
            using TransactionWindow.Place? place =
                waitsForWindow ? await Window.EnterAsync(plan.Parts, request.Stop).ConfigureAwait(false) : null;
            wait.Exclude(place?.Waited ?? TimeSpan.Zero);

            // Another member may have refused this id meanwhile, and a recovery may have lost the record of that.
            bool spansRecovery = request.Client is not null && node.LostMembers.Count != givenUp;
            if (spansRecovery || (waitsForWindow && place is null))
            {
                TransactionOutcome refusal = new(TransactionStatus.Unavailable, []) { IsExcess = !spansRecovery };
                await reservation.EndAttemptAsync(plan, refusal).ConfigureAwait(false);
                return refusal;
            }

            TransactionOutcome outcome = plan.Refusal
                ?? (reads is null ? null : await reads.TryAsync(plan.Parts).ConfigureAwait(false))
                ?? await AttemptAsync(request, plan.Parts, age, hasLeftSlotZero, wait, place, trace)
                    .ConfigureAwait(false);
            place?.Dispose();
            outcome = reads?.AfterLog(outcome) ?? outcome;
            if (outcome.Status == TransactionStatus.Displaced)
            {
                PlannedPart coordinator = TransactionAttempt.CoordinatorOf(plan.Parts);
                ClientId id = request.Client!.Value with { Owner = coordinator.Owner };
                bool isConverted = !hasLeftSlotZero && DiffersByConversion(outcome, coordinator);
                bool isKnown = node.Keyspaces.Find(coordinator.Shard) is { IsConverted: true };
                outcome = await RecallAsync(id, outcome).ConfigureAwait(false);
                if (isConverted && outcome.Status == TransactionStatus.Displaced)
                {
                    // Either this plan is the outdated one, or the claim's plan can no longer commit. Another member
                    // may have planned with a conversion that this one does not know yet, which it must await.
                    hasLeftSlotZero = isKnown && coordinator.Slot != 0;
                    outcome = new(TransactionStatus.Moved, []);
                }
            }

            await new ThreadChange(scheduler.HasThreads);
            if (await reservation.EndAttemptAsync(plan, outcome).ConfigureAwait(false)) { plan = null; }
            if (outcome.Status == TransactionStatus.LacksMemory)
            {
                if (!wait.HasTime) { return new(TransactionStatus.Conflict, []); }
                if (await request.Memory!.ReserveAsync(outcome).ConfigureAwait(false) is { } large) { return large; }
                continue;
            }

            if (!outcome.IsTransient || !await wait.PauseAfterAsync(outcome.Status).ConfigureAwait(false))
            {
                return outcome;
            }

            Meter.NoteRetry();
            if (outcome.Status != TransactionStatus.Conflict || plan?.Refusal is not null) { plan = null; }
        }
    }

    private async Task<TransactionOutcome> AttemptAsync(
        TransactionRequest request, ImmutableArray<PlannedPart> parts, ulong age, bool hasLeftSlotZero, LockWait wait,
        TransactionWindow.Place? place, TransactionTrace? trace)
    {
        if (!TryClaim(request, parts, hasLeftSlotZero, out ShardCommand? claim))
        {
            return new(TransactionStatus.Unavailable, []);
        }

        var attempt = new TransactionAttempt(
            NextAttempt(), age, parts, request.Client, request.Memory?.LimitOfEach(parts.Length), claim,
            request.Cursor);

        // The node's thread that ends a round may begin the next, unless that runs a caller's code or takes long.
        bool isBrief = request is { BeforeRound: null, AfterRound: null }
            && parts.Sum(static part => part.Payload.Length) <= MaxBriefBytes;
        while (attempt.Outcome is null)
        {
            if (attempt.WaitsFor is { } shard)
            {
                place?.Dispose(); // A wait for a hot key must not delay the transactions of other keys.
                bool isLocked = attempt.Commands[0].Command is not TransactionCommand.Resolve;
                await wait.PauseAsync(isLocked ? shard : null).ConfigureAwait(false);
            }

            TransactionReply[] replies =
                await RoundAsync(request, attempt.Commands, trace, isBrief).ConfigureAwait(false);
            attempt.Advance(replies, wait.HasTime);
        }

        if (attempt.Commands.IsEmpty) { return attempt.Outcome; }

        // The next attempt would meet this one's locks. Recovery releases them if a Settle is lost.
        Task<TransactionReply[]> settling =
            SettleAsync(attempt.Commands, RoundAsync(request, attempt.Commands, trace, isBrief));
        bool awaitsSettle = request.AwaitsRevisions && attempt.Commands.Any(settle =>
            parts.Any(part => part.Shard == settle.Shard && part is not { Rank: PartRank.Ordinary, Locks: null }));
        if ((awaitsSettle || attempt.Outcome.IsTransient) && await InTimeAsync(settling).ConfigureAwait(false))
        {
            attempt.Advance(await settling.ConfigureAwait(false), mayWait: false);
        }
        else if (request.AwaitsSettles && attempt.Outcome.Status == TransactionStatus.Done)
        {
            await InTimeAsync(settling).ConfigureAwait(false);
        }

        return attempt.Outcome;
    }

    // Returns false if this member does not know the coordinator's keyspace yet.
    private bool TryClaim(
        TransactionRequest request, ImmutableArray<PlannedPart> parts, bool hasLeftSlotZero, out ShardCommand? claim)
    {
        claim = null;
        if (request is not { Client: { } id, Registry: { } registry }) { return true; }
        PlannedPart coordinator = TransactionAttempt.CoordinatorOf(parts);

        // The keyspace default has one shard for ever, and cannot be deleted.
        if (coordinator.Shard == ShardId.First || node.Level < FeatureLevel.StableTransactionIds) { return true; }
        if (node.Keyspaces.Find(coordinator.Shard) is not { } keyspace) { return false; }

        // A second claim ties the request to its new place. A member that lags may still plan it for slot 0.
        if (hasLeftSlotZero && coordinator.Slot != 0) { id = id with { Id = ~id.Id }; }
        claim = new ShardCommand(registry, new TransactionCommand.Claim(id, new(keyspace.Shard, coordinator.Slot)));
        return true;
    }

    // An unsharded keyspace keeps all outcomes in slot 0, so its conversion gives the same request another place.
    private bool DiffersByConversion(TransactionOutcome displaced, PlannedPart coordinator)
    {
        var place = OutcomePlace.In(displaced.Results[0]);
        return node.Keyspaces.Find(coordinator.Shard) is { } keyspace && keyspace.Shard == place.Keyspace
            && (keyspace.IsConverted || keyspace.DataRole.IsOnlyDataShard)
            && (place.Slot == 0 || coordinator.Slot == 0);
    }

    private async Task<TransactionOutcome> RecallAsync(ClientId id, TransactionOutcome displaced)
    {
        var place = OutcomePlace.In(displaced.Results[0]);
        if (node.Keyspaces.Find(place.Keyspace) is not { } keyspace) { return displaced with { Results = [] }; }
        TransactionReply reply = await node
            .SendAsync(keyspace.ShardOf(place.Slot), new TransactionCommand.Recall(id, place.Slot))
            .ConfigureAwait(false);
        return new(
            reply.Status == TransactionStatus.Unknown ? TransactionStatus.Unavailable : reply.Status, reply.Results)
        {
            IsRepeated = reply.IsRepeated,
        };
    }

    private async Task<TransactionReply[]> RoundAsync(
        TransactionRequest request, ImmutableArray<ShardCommand> commands, TransactionTrace? trace, bool isBrief)
    {
        if (request.Memory is { } memory && commands is [{ Command: TransactionCommand.Decide } decide])
        {
            commands = [decide with { AdmitsReply = memory.AdmitsReply }];
        }

        if (request.BeforeRound is { } before) { await before(commands).ConfigureAwait(false); }
        long began = scheduler.GetTimestamp();
        Task<TransactionReply[]> sent;
        using (new CallerScope(isBrief ? this : null))
        {
            sent = trace?.SendAsync(commands) ?? node.SendAsync(commands);
        }

        TransactionReply[] replies = await sent.ConfigureAwait(false);
        request.AfterRound?.Invoke(commands, replies, began);
        return replies;
    }
}
