using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Node;

namespace Quorate.Kafka.Door;

/// <summary>Tells consumers on this node that a partition has more.</summary>
/// <param name="node">The node.</param>
/// <param name="scheduler">Where they go on.</param>
/// <param name="nextOf">The offset that the next record of a partition gets.</param>
internal sealed class Arrivals(INodeClient node, DoorScheduler scheduler, Func<IReadView, uint, long> nextOf) : ShardObserver(node, scheduler)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<uint, List<(Waiter Waiter, long Offset)>> _waiters = [];
    private readonly DoorScheduler _scheduler = scheduler;

    /// <summary>Begins to wait for records at or behind an offset in any of these partitions. To be disposed of.</summary>
    public Waiter Wait(ShardId shard, IReadOnlyList<(uint Partition, long Offset)> places)
    {
        var waiter = new Waiter(this, places);
        Watch(shard);
        lock (_gate)
        {
            foreach ((uint partition, long offset) in places)
            {
                if (!_waiters.TryGetValue(partition, out List<(Waiter, long)>? all)) { _waiters[partition] = all = []; }
                all.Add((waiter, offset));
            }
        }

        LookAt([.. places.Select(static place => place.Partition)]); // What has come since the caller looked.
        return waiter;
    }

    /// <inheritdoc/>
    protected override void LookForAll()
    {
        uint[] partitions;
        lock (_gate) { partitions = [.. _waiters.Keys]; }
        LookAt(partitions);
    }

    private void LookAt(uint[] partitions)
    {
        if (partitions.Length == 0) { return; }
        Look(view =>
        {
            foreach (uint partition in partitions)
            {
                long next = nextOf(view, partition);
                lock (_gate)
                {
                    if (!_waiters.TryGetValue(partition, out List<(Waiter Waiter, long Offset)>? all)) { continue; }
                    foreach ((Waiter waiter, long offset) in all)
                    {
                        if (next > offset) { waiter.Tell(); }
                    }
                }
            }
        });
    }

    private void End(Waiter waiter)
    {
        lock (_gate)
        {
            foreach ((uint partition, long offset) in waiter.Places)
            {
                if (_waiters.TryGetValue(partition, out List<(Waiter, long)>? all) && all.Remove((waiter, offset)) && all.Count == 0) { _waiters.Remove(partition); }
            }
        }
    }

    /// <summary>What somebody waits for.</summary>
    /// <param name="Hub">Who tells.</param>
    /// <param name="Shard">Where the partition is.</param>
    /// <param name="Partition">Its number there.</param>
    /// <param name="Offset">A record there or behind it is news.</param>
    internal readonly record struct Place(Arrivals Hub, ShardId Shard, uint Partition, long Offset);

    /// <summary>Somebody who waits.</summary>
    internal sealed class Waiter(Arrivals arrivals, IReadOnlyList<(uint Partition, long Offset)> places) : IDisposable
    {
        private readonly Signal _arrived = new(arrivals._scheduler);

        /// <summary>What for.</summary>
        public IReadOnlyList<(uint Partition, long Offset)> Places { get; } = places;

        /// <summary>Ends when something has come.</summary>
        public Task Arrived => _arrived.Task;

        /// <summary>One of them is farther.</summary>
        public void Tell() => _arrived.Tell();

        /// <inheritdoc/>
        public void Dispose() => arrivals.End(this);
    }
}
