using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>
/// Keeps a reservation from recovery while its door computes. Twice a second, a new attempt prepares the same parts and
/// takes the locks over, so they hold without a gap. The locks of a member that dies expire as usual.
/// </summary>
/// <param name="driver">Numbers the attempts.</param>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="age">The transaction's age.</param>
internal sealed class HeldReservation(TransactionDriver driver, INodeClient node, DoorScheduler scheduler, ulong age)
{
    /// <summary>The time between two renewals.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(TransactionLimits.StaleMilliseconds / 4);

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<ShardId, Settlement> _held = [];
    private readonly List<ShardCommand> _doubtful = []; // Discards the renewals whose replies were lost.
    private ImmutableArray<PlannedPart> _parts;
    private ITimer? _timer; // Null once the renewals have stopped.
    private TaskCompletionSource? _renewal;

    /// <summary>The part that each shard holds. Use it only after <see cref="StopAsync"/>.</summary>
    public IDictionary<ShardId, Settlement> Held => _held;

    /// <summary>The commands that release all its locks. Use them only after <see cref="StopAsync"/>.</summary>
    public IEnumerable<ShardCommand> Releases =>
        _doubtful.Concat(_held.Select(static one => Discard(one.Key, one.Value.Attempt)));

    /// <summary>Begins to renew the parts that an attempt has prepared.</summary>
    public void Start(AttemptId attempt, ImmutableArray<PlannedPart> parts, ImmutableArray<Participant> prepared)
    {
        _parts = parts;
        foreach (Participant one in prepared) { _held.Add(one.Shard, new(attempt, one.PreparedIn)); }
        lock (_gate)
        {
            _timer = scheduler.CreateTimer(state => _ = RenewAsync(), null, Period, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Stops the renewals, and waits for one that is in flight.</summary>
    public Task StopAsync()
    {
        lock (_gate)
        {
            _timer?.Dispose();
            _timer = null;
            return _renewal?.Task ?? Task.CompletedTask;
        }
    }

    private static ShardCommand Discard(ShardId shard, AttemptId attempt) =>
        new(shard, new TransactionCommand.Settle([new(attempt, LogIndex.Zero)]));

    private async Task RenewAsync()
    {
        var renewal = new TaskCompletionSource();
        lock (_gate)
        {
            if (_timer is null) { return; }
            _renewal = renewal;
        }

        try
        {
            AttemptId id = driver.NextAttempt();
            var attempt = TransactionAttempt.Reserve(
                id, age, [.. _parts.Select(part => part with { Reservation = _held[part.Shard] })]);
            TransactionReply[] replies = await node.SendAsync(attempt.Commands).ConfigureAwait(false);
            foreach ((PlannedPart part, TransactionReply reply) in _parts.Zip(replies))
            {
                if (reply.Status == TransactionStatus.Done) { _held[part.Shard] = new(id, reply.PreparedIn); }
                if (reply.Status == TransactionStatus.Unknown) { _doubtful.Add(Discard(part.Shard, id)); }
            }

            lock (_gate) { _timer?.Change(Period, Timeout.InfiniteTimeSpan); }
        }
        finally
        {
            renewal.SetResult();
        }
    }
}
