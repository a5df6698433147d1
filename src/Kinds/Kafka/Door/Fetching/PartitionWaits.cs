using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Fetching;

/// <summary>A partition that a fetch has read to its end, or to the end of its room.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Place">Where more records would arrive.</param>
/// <param name="Room">The bytes that they could add to the response.</param>
/// <param name="IsQuiet">True if the response has nothing to say about it.</param>
internal readonly record struct AwaitedPartition(
    FetchedPartition Partition, Arrivals.Place Place, int Room, bool IsQuiet);

/// <summary>
/// The partitions of a fetch session, or of one fetch without a session. A partition is due, or quiet until records
/// arrive. A fetch reads only those that are due. One fetch uses it at a time. The owner disposes of it.
/// </summary>
/// <param name="scheduler">The clock, and where a fetch goes on.</param>
internal sealed class PartitionWaits(DoorScheduler scheduler) : IDisposable
{
    // Nothing announces a change of a quiet partition's leader, topic or permissions.
    private static readonly TimeSpan MaxQuietTime = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<FetchedPartition> _due = [];
    private readonly Dictionary<FetchedPartition, Watch> _watches = [];
    private long _allReadAt;
    private bool _countsBytes;
    private bool _hasNews;
    private bool _hasUncountedNews;
    private long _arrivedBytes;
    private (Signal Signal, int Bytes)? _waiting;
    private bool _isDisposed;

    /// <summary>The number of partitions.</summary>
    public int Count { get; private set; }

    /// <summary>The sum of their <see cref="FetchedPartition.MaxBytes"/>.</summary>
    public long MaxBytes { get; private set; }

    /// <summary>The size of the batches that have arrived since <see cref="TakeDue"/>, if they are counted.</summary>
    public long ArrivedBytes
    {
        get { lock (_gate) { return _arrivedBytes; } }
    }

    /// <summary>Adds a partition, which is due.</summary>
    public void Add(FetchedPartition partition)
    {
        (Count, MaxBytes) = (Count + 1, MaxBytes + Math.Max(0, partition.MaxBytes));
        lock (_gate) { _due.Add(partition); }
    }

    /// <summary>Removes a partition that was added.</summary>
    public void Remove(FetchedPartition partition)
    {
        (Count, MaxBytes) = (Count - 1, MaxBytes - Math.Max(0, partition.MaxBytes));
        lock (_gate)
        {
            _due.Remove(partition);
            Unwatch(partition);
            if (Count >= Math.Max(_due.Capacity, _watches.Capacity) / 4) { return; }
            _due.TrimExcess();
            _watches.TrimExcess();
        }
    }

    /// <summary>Returns the partitions to read, by rank. They stay due until a wait finds them quiet.</summary>
    /// <param name="includesQuiet">True for all partitions.</param>
    /// <param name="countsBytes">True to count the bytes that arrive from now on.</param>
    public List<FetchedPartition> TakeDue(bool includesQuiet, bool countsBytes)
    {
        lock (_gate)
        {
            if (includesQuiet || scheduler.GetElapsedTime(_allReadAt) >= MaxQuietTime)
            {
                _allReadAt = scheduler.GetTimestamp();
                _due.UnionWith(_watches.Keys);
            }

            foreach (FetchedPartition partition in _due) { Unwatch(partition); }
            (_countsBytes, _hasNews, _hasUncountedNews, _arrivedBytes, _waiting) = (countsBytes, false, false, 0, null);
            return [.. _due.OrderBy(static partition => partition.Rank)];
        }
    }

    /// <summary>Watches partitions that a fetch has read.</summary>
    public void WatchAll(IEnumerable<AwaitedPartition> partitions)
    {
        var added = new List<Watch>();
        lock (_gate)
        {
            foreach (AwaitedPartition awaited in _isDisposed ? [] : partitions)
            {
                if (awaited.Place.Hub is not { } hub) { continue; }
                if (awaited.IsQuiet) { _due.Remove(awaited.Partition); }
                added.Add(_watches[awaited.Partition] = new(this, awaited));
                hub.Add(added[^1]);
            }
        }

        foreach (IGrouping<Arrivals, Watch> ofHub in added.GroupBy(static watch => watch.Place.Hub!))
        {
            ofHub.Key.Check(ofHub);
        }
    }

    /// <summary>Returns a task that ends when a fetch should read again.</summary>
    /// <param name="bytes">The size of the batches to wait for; 0 for any record.</param>
    public Task WaitAsync(int bytes)
    {
        lock (_gate)
        {
            if (HasEnough(bytes)) { return Task.CompletedTask; }
            _waiting = (new(scheduler), bytes);
            return _waiting.Value.Signal.Task;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            foreach (Watch watch in _watches.Values) { watch.Place.Hub!.Remove(watch); }
            _watches.Clear();
        }
    }

    private bool HasEnough(int bytes) => bytes == 0 ? _hasNews : _hasUncountedNews || _arrivedBytes >= bytes;

    private void Unwatch(FetchedPartition partition)
    {
        if (_watches.Remove(partition, out Watch? watch)) { watch.Place.Hub!.Remove(watch); }
    }

    private void Show(Watch watch, IReadView view, long end)
    {
        lock (_gate)
        {
            if (end <= watch.End || _watches.GetValueOrDefault(watch.Partition) != watch) { return; }
            _due.Add(watch.Partition);
            _hasNews = true;
            if (_countsBytes && watch.Place.Hub!.HasBatches && end != Arrivals.Gone)
            {
                int bytes = StreamQueries.BytesIn(view, watch.Place.Partition, watch.End, end, watch.Room);
                (watch.Room, _arrivedBytes) = (watch.Room - bytes, _arrivedBytes + bytes);
            }
            else { _hasUncountedNews = true; }

            watch.End = end;
            if (_waiting is not { } waiting || !HasEnough(waiting.Bytes)) { return; }
            _waiting = null;
            waiting.Signal.Tell();
        }
    }

    private sealed class Watch(PartitionWaits owner, AwaitedPartition awaited) : Arrivals.IWatch
    {
        public FetchedPartition Partition { get; } = awaited.Partition;

        public Arrivals.Place Place { get; } = awaited.Place;

        public long End { get; set; } = awaited.Place.Offset;

        public int Room { get; set; } = awaited.Room;

        public void Show(IReadView view, long end) => owner.Show(this, view, end);
    }
}
