using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Kafka.Machine;
using Quorate.Node;

namespace Quorate.Kafka.Door;

/// <summary>Tells consumers on this node that a partition of one shard has more. Thread-safe.</summary>
/// <param name="node">The node.</param>
/// <param name="scheduler">Where they go on.</param>
/// <param name="nextOf">The offset that the next record of a partition gets.</param>
internal sealed class Arrivals(INodeClient node, DoorScheduler scheduler, Func<IReadView, uint, long> nextOf)
    : ShardObserver(node, scheduler), IDisposable
{
    /// <summary>The end offset of a partition that has left its place. Its consumers must look it up again.</summary>
    public const long Gone = long.MaxValue;

    private readonly Lock _gate = new();
    private readonly Dictionary<uint, HashSet<IWatch>> _watches = [];
    private ShardChanges.Reader? _changes;

    /// <summary>A consumer's interest in one partition.</summary>
    internal interface IWatch
    {
        /// <summary>The partition.</summary>
        Place Place { get; }

        /// <summary>Takes the partition's end offset in a view. It may be no news.</summary>
        void Show(IReadView view, long end);
    }

    /// <summary>True if the batches are stored, so that their size is known without making them.</summary>
    public bool HasBatches { get; init; }

    /// <summary>Finds out which partitions change. Default: null, all watched ones are read after each entry.</summary>
    public Func<ShardId, ShardChanges.Reader?>? Follow { get; init; }

    /// <summary>Returns a test for the partitions that have left their places. Default: null, none does.</summary>
    public Func<IReadView, Predicate<uint>?>? FindGone { get; init; }

    /// <summary>Adds a watch. Records may have just come, so <see cref="Check"/> must follow.</summary>
    public void Add(IWatch watch)
    {
        Watch(watch.Place.Shard);
        lock (_gate)
        {
            _changes ??= Follow?.Invoke(watch.Place.Shard);
            if (_watches.TryGetValue(watch.Place.Partition, out HashSet<IWatch>? all)) { all.Add(watch); }
            else { _watches[watch.Place.Partition] = [watch]; }
        }
    }

    /// <summary>Removes a watch.</summary>
    public void Remove(IWatch watch)
    {
        lock (_gate)
        {
            if (_watches.TryGetValue(watch.Place.Partition, out HashSet<IWatch>? all)
                && all.Remove(watch) && all.Count == 0)
            {
                _watches.Remove(watch.Place.Partition);
            }
        }
    }

    /// <summary>Shows the present state to new watches.</summary>
    public void Check(IEnumerable<IWatch> watches) => Look(view =>
    {
        Predicate<uint>? isGone = FindGone?.Invoke(view);
        foreach (IWatch watch in watches) { watch.Show(view, EndOf(view, watch.Place.Partition, isGone)); }
    });

    /// <inheritdoc/>
    public new void Dispose()
    {
        base.Dispose();
        _changes?.Dispose();
    }

    /// <inheritdoc/>
    protected override void LookForAll()
    {
        lock (_gate)
        {
            if (_watches.Count == 0) { return; }
        }

        Look(view =>
        {
            uint[]? changed = _changes?.Take(view.AppliedIndex);
            Predicate<uint>? isGone =
                changed?.Contains(KafkaMachine.SomeTopic) == false ? null : FindGone?.Invoke(view);
            if (isGone is not null) { changed = null; }
            lock (_gate) { changed ??= [.. _watches.Keys]; }
            foreach (uint partition in changed)
            {
                IWatch[] watches;
                lock (_gate) { watches = _watches.TryGetValue(partition, out HashSet<IWatch>? all) ? [.. all] : []; }
                if (watches.Length == 0) { continue; }
                long end = EndOf(view, partition, isGone);
                foreach (IWatch watch in watches) { watch.Show(view, end); }
            }
        });
    }

    private long EndOf(IReadView view, uint partition, Predicate<uint>? isGone) =>
        isGone?.Invoke(partition) == true ? Gone : nextOf(view, partition);

    /// <summary>What a consumer waits for.</summary>
    /// <param name="Hub">What reports it; null if another member has the partition.</param>
    /// <param name="Shard">Where the partition is.</param>
    /// <param name="Partition">Its number there.</param>
    /// <param name="Offset">A record there or behind it is news.</param>
    internal readonly record struct Place(Arrivals? Hub, ShardId Shard, uint Partition, long Offset);
}
