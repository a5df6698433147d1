using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>
/// The pauses of one request that has met the lock of a transaction. They grow from 1 to 32 ms. A request that keeps
/// meeting locks closes the shard's gate, so that a stream of new transactions cannot starve it.
/// </summary>
/// <remarks>
/// It does not wait for the shard to publish, because the shard may be on another member, and because each refused
/// command publishes too: two waiters would keep waking each other.
/// </remarks>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="age">The age of a transaction that waits, which the gate lets pass; 0 for any other request.</param>
internal sealed class LockWait(INodeClient node, DoorScheduler scheduler, ulong age = 0) : IDisposable
{
    /// <summary>
    /// How long a request waits. Recovery needs about 3 s to release the locks of a driver that died.
    /// </summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(7);

    /// <summary>How long a request waits in all, if its time is extended.</summary>
    public static readonly TimeSpan ExtendedLimit = TimeSpan.FromMinutes(5);

    private const int MaxDoublings = 5;
    private const int MaxDoublingsAfterRefusal = 9;
    private const int MinPausesBeforeGate = 3;

    private static readonly TimeSpan MinWaitBeforeGate = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ProbePeriod = TimeSpan.FromSeconds(1);

    private readonly long _began = scheduler.GetTimestamp();
    private List<(ShardId Shard, Task Sent)>? _closed;
    private int _pauses;
    private int _refusals;
    private TimeSpan _limit = Limit;
    private TimeSpan _probedAt;

    /// <summary>
    /// True if only the locks of a failed transaction use up the time. A Redis client expects to wait for a slow
    /// command, and does not retry.
    /// </summary>
    public bool OutlastsLiveLocks { get; init; }

    /// <summary>True until the request has waited for <see cref="Limit"/> and its extensions.</summary>
    public bool HasTime => Elapsed < _limit && Elapsed < ExtendedLimit;

    private TimeSpan Elapsed => scheduler.GetElapsedTime(_began);

    /// <summary>Lets the request wait for <see cref="Limit"/> from now on.</summary>
    public void Extend() => _limit = Elapsed + Limit;

    /// <summary>Does not count a time in which the request has worked.</summary>
    public void Exclude(TimeSpan time) => _limit += time;

    /// <summary>
    /// Asks a shard once a second whether all its locks are recent or renewed, and extends the time if so. A shard
    /// closes its gate only then. The request renews its own gate, or closes one that lets every transaction pass.
    /// </summary>
    public async ValueTask ProbeAsync(ShardId shard)
    {
        if (!OutlastsLiveLocks || Elapsed - _probedAt < ProbePeriod) { return; }
        ulong passes = _closed?.Exists(gate => gate.Shard == shard) == true ? age : ulong.MaxValue;
        var close = new TransactionCommand.CloseGate(Gate.DrainOwner, GateLevel.Prepare) { Age = passes };
        TransactionReply reply = await node.SendAsync(shard, close).ConfigureAwait(false);
        _probedAt = Elapsed;

        // The lock of a driver that has just died still counts as recent.
        TimeSpan limit = _probedAt + Limit - TimeSpan.FromMilliseconds(TransactionLimits.StaleMilliseconds);
        if (reply.Status == TransactionStatus.Done && limit > _limit) { _limit = limit; }
    }

    /// <summary>Pauses before the request is sent again.</summary>
    /// <param name="locked">The shard whose lock the request has met; null if it waits for another reason.</param>
    /// <param name="stop">Ends the wait.</param>
    /// <returns>False if the request must give up.</returns>
    public async ValueTask<bool> PauseAsync(ShardId? locked, CancellationToken stop = default)
    {
        if (locked is { } probed) { await ProbeAsync(probed).ConfigureAwait(false); }
        if (!HasTime || stop.IsCancellationRequested) { return false; }
        if (locked is { } shard && _pauses >= MinPausesBeforeGate
            && Elapsed >= MinWaitBeforeGate
            && !(_closed ??= []).Exists(gate => gate.Shard == shard))
        {
            var close = new TransactionCommand.CloseGate(Gate.DrainOwner, GateLevel.Prepare) { Age = age };
            _closed.Add((shard, node.SendAsync(shard, close, CancellationToken.None)));
        }

        await DelayAsync(Math.Min(_pauses++, MaxDoublings)).ConfigureAwait(false);
        return !stop.IsCancellationRequested;
    }

    /// <summary>
    /// Pauses before a transaction's next attempt, and returns false if it must give up. If shards keep refusing it,
    /// the pauses grow to 512 ms. Each attempt writes to the other shards, so quick ones would keep them all busy.
    /// </summary>
    /// <param name="status">How the last attempt has ended.</param>
    public async ValueTask<bool> PauseAfterAsync(TransactionStatus status)
    {
        if (status != TransactionStatus.Unavailable || ++_refusals <= MaxDoublings + 1 || !HasTime)
        {
            return await PauseAsync(locked: null).ConfigureAwait(false);
        }

        await DelayAsync(Math.Min(_refusals - 1, MaxDoublingsAfterRefusal)).ConfigureAwait(false);
        return true;
    }

    /// <summary>Opens the gates that it has closed. If that fails, they open by themselves.</summary>
    public void Dispose()
    {
        foreach ((ShardId shard, Task sent) in _closed ?? []) { _ = OpenAsync(shard, sent); }
        _closed = null;
    }

    private Task DelayAsync(int doublings)
    {
        ulong longest = 1UL << doublings;
        TimeSpan pause = TimeSpan.FromMilliseconds((long)(longest - (scheduler.NextRandom() % ((longest + 1) / 2))));
        return scheduler.DelayAsync(pause, CancellationToken.None);
    }

    private async Task OpenAsync(ShardId shard, Task closing)
    {
        await closing.ConfigureAwait(false);
        await node.SendAsync(shard, new TransactionCommand.OpenGate(Gate.DrainOwner)).ConfigureAwait(false);
    }
}
