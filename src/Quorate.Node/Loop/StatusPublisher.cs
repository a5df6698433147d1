using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Loop;

/// <summary>
/// Copies the statuses of an event loop's shards into the dictionary that other threads read, at a limited rate.
/// </summary>
internal sealed class StatusPublisher(ConcurrentDictionary<ShardId, ShardStatus> published, TurnTimes times)
{
    // If more statuses than this change per tick, statuses are published less often.
    private const int StatusesPerTick = 8;

    private readonly List<(ShardId Shard, ShardStatus? Status)> _changes = [];

    // The write pressure of each shard whose flushes or compactions are behind.
    private readonly Dictionary<ShardId, int> _pressures = [];
    private volatile int _maxPressure;
    private int _ticksUntilPublish;

    /// <summary>True if a change, such as a new leader, must be published without waiting for a tick.</summary>
    public bool IsUrgent { get; set; }

    /// <summary>The highest <see cref="ShardStatus.WritePressure"/> of the loop's shards. Thread-safe.</summary>
    public int MaxPressure => _maxPressure;

    public void EndTurn(ShardLoop loop, int ticks)
    {
        _ticksUntilPublish = Math.Max(0, _ticksUntilPublish - ticks);
        if (IsUrgent || (ticks > 0 && _ticksUntilPublish == 0)) { Publish(loop); }
    }

    public void Publish(ShardLoop loop)
    {
        IsUrgent = false;
        loop.DrainChangedStatuses(_changes);
        foreach ((ShardId shard, ShardStatus? status) in _changes)
        {
            if (status is null)
            {
                published.TryRemove(shard, out _);
                times.Forget(shard);
            }
            else if (!ReferenceEquals(status, published.GetValueOrDefault(shard))) { published[shard] = status; }

            if (status is { WritePressure: > 0 and var pressure }) { _pressures[shard] = pressure; }
            else { _pressures.Remove(shard); }
        }

        _ticksUntilPublish = Math.Min(_changes.Count / StatusesPerTick, TickClock.MaxCatchUpTicks);
        _changes.Clear();
        _maxPressure = _pressures.Count == 0 ? 0 : _pressures.Values.Max();
    }
}
