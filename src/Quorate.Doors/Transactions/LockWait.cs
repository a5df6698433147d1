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

    private const int MaxDoublings = 5;
    private const int MinPausesBeforeGate = 3;

    private static readonly TimeSpan MinWaitBeforeGate = TimeSpan.FromMilliseconds(100);

    private readonly long _began = scheduler.GetTimestamp();
    private List<(ShardId Shard, Task Sent)>? _closed;
    private int _pauses;

    /// <summary>True until the request has waited for <see cref="Limit"/>.</summary>
    public bool HasTime => scheduler.GetElapsedTime(_began) < Limit;

    /// <summary>Pauses before the request is sent again.</summary>
    /// <param name="locked">The shard whose lock the request has met; null if it waits for another reason.</param>
    /// <param name="stop">Ends the wait.</param>
    /// <returns>False if the request must give up.</returns>
    public async ValueTask<bool> PauseAsync(ShardId? locked, CancellationToken stop = default)
    {
        if (!HasTime || stop.IsCancellationRequested) { return false; }
        if (locked is { } shard && _pauses >= MinPausesBeforeGate
            && scheduler.GetElapsedTime(_began) >= MinWaitBeforeGate
            && !(_closed ??= []).Exists(gate => gate.Shard == shard))
        {
            var close = new TransactionCommand.CloseGate(Gate.DrainOwner, GateLevel.Prepare) { Age = age };
            _closed.Add((shard, node.SendAsync(shard, close, CancellationToken.None)));
        }

        ulong longest = 1UL << Math.Min(_pauses++, MaxDoublings);
        TimeSpan pause = TimeSpan.FromMilliseconds((long)(longest - (scheduler.NextRandom() % ((longest + 1) / 2))));
        await scheduler.DelayAsync(pause, CancellationToken.None).ConfigureAwait(false);
        return !stop.IsCancellationRequested;
    }

    /// <summary>Opens the gates that it has closed. If that fails, they open by themselves.</summary>
    public void Dispose()
    {
        foreach ((ShardId shard, Task sent) in _closed ?? []) { _ = OpenAsync(shard, sent); }
        _closed = null;
    }

    private async Task OpenAsync(ShardId shard, Task closing)
    {
        await closing.ConfigureAwait(false);
        await node.SendAsync(shard, new TransactionCommand.OpenGate(Gate.DrainOwner)).ConfigureAwait(false);
    }
}
