using Quorate.Core;

namespace Quorate.Kafka.Door.Topics;

/// <summary>Waits until one of several partitions has more, wherever its records come from. To be disposed of.</summary>
internal sealed class PartitionWaits : IDisposable
{
    private const long PollMilliseconds = 100;

    private readonly Arrivals.Waiter[] _waiters;

    /// <summary>Begins to wait.</summary>
    public PartitionWaits(IEnumerable<Arrivals.Place> places)
    {
        _waiters =
        [
            .. places.Where(static place => place.Hub is not null)
                .GroupBy(static place => (place.Hub!, place.Shard)).Select(Wait),
        ];
        MaxMilliseconds = places.Any(static place => place.Hub is null) ? PollMilliseconds : long.MaxValue;
    }

    /// <summary>How long the caller may wait. Nothing announces the records that other members hold.</summary>
    public long MaxMilliseconds { get; }

    /// <summary>Ends when something has come; never if nothing is waited for.</summary>
    public Task Arrived => _waiters.Length switch
    {
        0 => new TaskCompletionSource().Task,
        1 => _waiters[0].Arrived,
        _ => Task.WhenAny(_waiters.Select(static waiter => waiter.Arrived)),
    };

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Arrivals.Waiter waiter in _waiters) { waiter.Dispose(); }
    }

    private static Arrivals.Waiter Wait(IGrouping<(Arrivals Hub, ShardId Shard), Arrivals.Place> places)
    {
        (Arrivals hub, ShardId shard) = places.Key;
        Arrivals.Waiter waiter = hub.Wait(shard, [.. places.Select(static place => (place.Partition, place.Offset))]);
        hub.Check([.. places.Select(static place => place.Partition)]); // Records may have come since the caller read.
        return waiter;
    }
}
