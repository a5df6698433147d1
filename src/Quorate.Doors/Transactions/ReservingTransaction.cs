using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>
/// A transaction whose door computes new parts for each attempt, from what it reads. It can reserve its keys before it
/// reads them, and keeps its age, so it wins in the end. One caller at a time; <see cref="EndAsync"/> comes last.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "EndAsync disposes of the wait.")]
internal sealed class ReservingTransaction
{
    private readonly TransactionDriver _driver;
    private readonly INodeClient _node;
    private readonly DoorScheduler _scheduler;
    private readonly ulong _age;
    private readonly long _began;
    private readonly List<ShardCommand> _settles = [];
    private readonly LockWait _wait;
    private HeldReservation? _reservation;
    private ShardId? _refusedBy; // The shard whose lock or gate has ended the last attempt.
    private TransactionTrace? _trace;
    private TransactionOutcome? _last;
    private bool _hasTried;

    /// <summary>False from the start of a release until its shards have answered it in time.</summary>
    public bool IsSettled { get; private set; } = true;

    /// <summary>Begins a transaction; see <see cref="TransactionDriver.BeginReserving"/>.</summary>
    public ReservingTransaction(TransactionDriver driver, INodeClient node, DoorScheduler scheduler, ulong age)
    {
        (_driver, _node, _scheduler, _age, _began) = (driver, node, scheduler, age, scheduler.GetTimestamp());
        _wait = new(node, scheduler, age) { OutlastsLiveLocks = true };
    }

    /// <inheritdoc cref="LockWait.HasTime"/>
    public bool HasTime => _wait.HasTime;

    /// <inheritdoc cref="LockWait.Extend"/>
    public void Extend() => _wait.Extend();

    /// <inheritdoc cref="LockWait.Exclude"/>
    public void Exclude(TimeSpan time) => _wait.Exclude(time);

    /// <inheritdoc cref="LockWait.PauseAfterAsync"/>
    public async ValueTask<bool> PauseAfterAsync(TransactionStatus status)
    {
        if (_refusedBy is { } shard) { await _wait.ProbeAsync(shard).ConfigureAwait(false); }
        _refusedBy = null;
        return await _wait.PauseAfterAsync(status).ConfigureAwait(false);
    }

    /// <summary>Prepares parts that only take locks, and keeps renewing them. It must hold no reservation.</summary>
    public async Task<TransactionOutcome> ReserveAsync(ImmutableArray<PlannedPart> parts)
    {
        AttemptId id = _driver.NextAttempt();
        var attempt = TransactionAttempt.Reserve(id, _age, parts);

        // While it waits for one shard, its locks in the others are not renewed.
        TransactionOutcome outcome = await RunAsync(attempt, HeldReservation.Period).ConfigureAwait(false);
        if (outcome.Status == TransactionStatus.Done)
        {
            _reservation = new(_driver, _node, _scheduler, _age);
            _reservation.Start(id, parts, attempt.Prepared);
        }

        return outcome;
    }

    /// <summary>Makes one attempt to commit. Without a reservation, it gives up at the first lock.</summary>
    /// <param name="id">From <see cref="TransactionDriver.NextAttempt"/>.</param>
    /// <param name="parts">The parts.</param>
    /// <param name="dependent">The shards whose parts are right only if their reservations have held.</param>
    public async Task<TransactionOutcome> CommitAsync(
        AttemptId id, ImmutableArray<PlannedPart> parts, IReadOnlySet<ShardId> dependent)
    {
        if (_hasTried) { _driver.Meter.NoteRetry(); }
        _hasTried = true;
        if (_reservation is not null) { await _reservation.StopAsync().ConfigureAwait(false); }
        IDictionary<ShardId, Settlement>? reserved = _reservation?.Held;
        TimeSpan maxWait = TimeSpan.FromMilliseconds(reserved is null ? 0 : TransactionLimits.StaleMilliseconds);
        var attempt = new TransactionAttempt(id, _age, [.. parts.Select(WithReservation)], null);
        TransactionOutcome outcome = await RunAsync(attempt, maxWait).ConfigureAwait(false);
        foreach (PlannedPart part in outcome.Status == TransactionStatus.Done ? parts : [])
        {
            reserved?.Remove(part.Shard);
        }

        return outcome;

        PlannedPart WithReservation(PlannedPart part) => dependent.Contains(part.Shard)
            ? part with { Reservation = reserved![part.Shard] }
            : reserved is not null && reserved.TryGetValue(part.Shard, out Settlement held)
                ? part with { Reservation = held with { PreparedIn = LogIndex.Zero } }
                : part;
    }

    /// <summary>
    /// Settles the last attempt and releases the reservation. Recovery does so if a command is lost. It waits for up to
    /// a second, because the next attempt would meet those locks.
    /// </summary>
    public async Task ReleaseAsync()
    {
        if (_reservation is not null) { await _reservation.StopAsync().ConfigureAwait(false); }
        ImmutableArray<ShardCommand> settles = [.. _settles, .. _reservation?.Releases ?? []];
        _settles.Clear();
        _reservation = null;
        if (settles.IsEmpty) { return; }
        IsSettled = false;
        Task<TransactionReply[]> round = _driver.SettleAsync(settles, SendAsync(settles));
        IsSettled = await _driver.InTimeAsync(round).ConfigureAwait(false) && round.IsCompletedSuccessfully
            && !Array.Exists(
                round.Result, static one => one.Status is TransactionStatus.Unavailable or TransactionStatus.Unknown);
    }

    /// <summary>Ends the transaction, and releases what it holds.</summary>
    public Task EndAsync()
    {
        _wait.Dispose();
        Task released = ReleaseAsync();
        if (_last is null) { return released; }
        _driver.Meter.NoteOutcome(_last, _scheduler.GetElapsedTime(_began));
        _ = _trace?.EndAsync(_last);
        return released;
    }

    // The node's threads collect the replies, so a round wakes the pool once and not for each shard.
    private async Task<TransactionReply[]> SendAsync(ImmutableArray<ShardCommand> commands)
    {
        Task<TransactionReply[]> sent;
        using (new CallerScope(_driver)) { sent = _trace?.SendAsync(commands) ?? _node.SendAsync(commands); }
        TransactionReply[] replies = await sent.ConfigureAwait(false);
        await new ThreadChange(_scheduler.HasThreads);
        return replies;
    }

    private async Task<TransactionOutcome> RunAsync(TransactionAttempt attempt, TimeSpan maxLockWait)
    {
        long began = _scheduler.GetTimestamp();
        if (_last is null) { _trace = TransactionTrace.Begin(_node, _driver.Meter.Traces, null); }
        while (attempt.Outcome is null)
        {
            bool resolves = attempt.Commands[0].Command is TransactionCommand.Resolve;
            if (attempt.WaitsFor is { } shard)
            {
                await _wait.PauseAsync(resolves ? null : shard).ConfigureAwait(false);
            }

            TransactionReply[] replies = await SendAsync(attempt.Commands).ConfigureAwait(false);
            int refusal = Array.FindIndex(
                replies, static reply => reply.Status is TransactionStatus.Wait or TransactionStatus.Conflict);
            _refusedBy = refusal < 0 ? null : attempt.Commands[refusal].Shard;
            bool waitsForLocks = _scheduler.GetElapsedTime(began) < maxLockWait;
            attempt.Advance(replies, mayWait: (waitsForLocks || resolves) && _wait.HasTime);
        }

        if (attempt.Outcome.Status == TransactionStatus.Unavailable) { _refusedBy = null; }
        _settles.AddRange(attempt.Commands);
        return _last = attempt.Outcome;
    }
}
