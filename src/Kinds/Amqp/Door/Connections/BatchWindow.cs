using System.Runtime.CompilerServices;
using Quorate.Doors.Common;
using Quorate.Node;

namespace Quorate.Amqp.Door.Connections;

/// <summary>The lines in which batches wait for the <see cref="BatchWindow"/>, in their order of priority.</summary>
internal enum Lane
{
    /// <summary>The batch has no message.</summary>
    Control,

    /// <summary>It publishes.</summary>
    Publish,

    /// <summary>It publishes, and the machine has cut the connection's last batch short.</summary>
    Bulk,
}

/// <summary>
/// Limits the batches that a member has in flight in a keyspace. Nothing can pass them in the log, so a burst must wait
/// here. Thread-safe.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class BatchWindow(QueueKeyspace keyspace)
{
    /// <summary>The size of the window after a calm period. It grows while batches are answered quickly.</summary>
    public const int MinSize = 64;

    /// <summary>So many batches of each lane may always be in flight. The bulk lane never has more.</summary>
    public const int LaneReserve = 4;

    private const int PeriodMilliseconds = 1000;

    private readonly Lock _gate = new();
    private readonly DoorScheduler _scheduler = keyspace.Scheduler.ForConnections;
    private readonly int _slowMilliseconds = Math.Max(1000, keyspace.Node.ElectionMilliseconds) / 2;
    private readonly Queue<Signal>[] _waiting = [[], [], []];
    private readonly int[] _flying = new int[3];
    private int _total;
    private int _size = MinSize;
    private int _peak; // Of the total, in the current period.
    private long _period;

    /// <summary>Proposes a batch when it has a place. That is within this call if there is one now.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ProposeResult> RunAsync(Lane lane, Func<ValueTask<ProposeResult>> propose)
    {
        if (Enter(lane) is { } turn) { await turn.Task.ConfigureAwait(false); }
        long begun = _scheduler.CoarseMilliseconds;
        try
        {
            return await propose().ConfigureAwait(false);
        }
        finally
        {
            Leave(lane, isSlow: _scheduler.CoarseMilliseconds - begun > _slowMilliseconds);
        }
    }

    private Signal? Enter(Lane lane)
    {
        long period = _scheduler.CoarseMilliseconds / PeriodMilliseconds;
        lock (_gate)
        {
            if (period > _period)
            {
                // Room that is not in use would admit the next burst as a whole.
                _size = Math.Clamp(period == _period + 1 ? 2 * _peak : _total, MinSize, _size);
                (_period, _peak) = (period, _total);
            }

            if (TryTake(lane)) { return null; }
            var turn = new Signal(_scheduler);
            _waiting[(int)lane].Enqueue(turn);
            return turn;
        }
    }

    private void Leave(Lane lane, bool isSlow)
    {
        lock (_gate)
        {
            if (isSlow) { _size = Math.Max(MinSize, _size - 1); }
            else if (lane != Lane.Bulk && _waiting[(int)lane].Count > 0) { _size++; }
            _flying[(int)lane]--;
            _total--;
            for (Lane next = Lane.Control; next <= Lane.Bulk; next++)
            {
                while (_waiting[(int)next].Count > 0 && TryTake(next)) { _waiting[(int)next].Dequeue().Tell(); }
            }
        }
    }

    private bool TryTake(Lane lane)
    {
        if (_flying[(int)lane] >= LaneReserve && (lane == Lane.Bulk || _total >= _size)) { return false; }
        _flying[(int)lane]++;
        _peak = Math.Max(_peak, ++_total);
        return true;
    }
}
