using Quorate.Core;

namespace Quorate.Kafka.Machine.Partitions;

/// <summary>The partitions that were worked on, in memory; what has changed of them is written once for all commands that are published together.</summary>
/// <param name="listener">Learns which partitions change.</param>
internal sealed class PartitionBook(PartitionListener? listener)
{
    private const int MostKept = 100_000;
    private const int MostProducersKept = 100; // Of each partition.

    private readonly Dictionary<uint, Partition> _kept = [];
    private readonly List<Partition> _changed = []; // In the order of their first change.
    private readonly ByteWriter _value = new();
    private readonly SortedList<uint, Reservation> _heldBack = []; // Exactly those with batches behind a reservation.
    private int _epoch;

    /// <summary>Forgets what is in memory, and takes the leader epoch of the batches to come.</summary>
    public void Open(IStoreReader store, int epoch)
    {
        _epoch = epoch;
        _kept.Clear();
        _changed.Clear();
        _heldBack.Clear();
        foreach (uint number in Reservation.Partitions(store))
        {
            if (Reservation.Find(store, number) is { } held && Partition.Read(store, number).Extent.Next > held.First)
            {
                NoteHeldBack(number, held);
            }
        }

        listener?.Invoke(LogIndex.Zero, KafkaMachine.AllPartitions);
    }

    /// <summary>Notes that consumers will see more of a partition when its reservation ends.</summary>
    public void NoteHeldBack(uint number, Reservation reservation) => _heldBack[number] = reservation;

    /// <summary>Reports and returns the reservations that hid batches and have ended; null if there are none.</summary>
    public List<(uint Number, long First)>? TakeReleased(IStoreReader store, LogIndex entry)
    {
        List<(uint, long)>? released = null;
        for (int i = _heldBack.Count - 1; i >= 0; i--)
        {
            (uint number, Reservation held) = (_heldBack.GetKeyAtIndex(i), _heldBack.GetValueAtIndex(i));
            if (Reservation.Find(store, number) == held) { continue; }
            listener?.Invoke(entry, number);
            _heldBack.RemoveAt(i);
            (released ??= []).Add((number, held.First));
        }

        return released;
    }

    /// <summary>A partition by its number, which is that of one that is there.</summary>
    public Partition Of(IStoreReader store, uint number)
    {
        if (_kept.TryGetValue(number, out Partition? partition)) { return partition; }
        partition = Partition.Read(store, number);
        if (EpochStart.IsNewEpoch(partition.Epochs, _epoch))
        {
            partition.Epochs = partition.Epochs.Add(new(_epoch, partition.Extent.Next));
        }

        _kept[number] = partition;
        return partition;
    }

    /// <summary>It, or one of its producers, has changed.</summary>
    public void Change(Partition partition)
    {
        if (partition.IsChanged) { return; }
        partition.IsChanged = true;
        _changed.Add(partition);
    }

    /// <summary>Removes all of some partitions, whose numbers are ascending. Those of a topic mostly follow on one another, and then they are few ranges.</summary>
    public void Remove(IStoreWriter store, ReadOnlySpan<uint> numbers)
    {
        foreach (uint number in numbers)
        {
            _heldBack.Remove(number);
            if (_kept.Remove(number, out Partition? partition) && partition.IsChanged) { _changed.Remove(partition); }
        }

        for (int begin = 0, end; begin < numbers.Length; begin = end)
        {
            for (end = begin + 1; end < numbers.Length && numbers[end] == numbers[end - 1] + 1;) { end++; }
            foreach ((byte[] lower, byte[] upper) in StreamRows.AllOf(numbers[begin], numbers[end - 1] + 1)) { store.DeleteRange(lower, upper); }
        }
    }

    /// <summary>Like <see cref="Remove"/>, for scattered numbers: unused partitions cost no range deletions.</summary>
    public void RemoveUsed(IStoreWriter store, uint[] numbers) => Remove(
        store,
        Array.FindAll(numbers, number =>
            _kept.GetValueOrDefault(number) is { IsChanged: true }
            || store.TryGet(StreamRows.Partition(number), out _)));

    /// <summary>Writes what has changed.</summary>
    public void Write(IStoreWriter store, LogIndex entry)
    {
        foreach (Partition partition in _changed)
        {
            _value.Clear();
            partition.Write(_value);
            store.Put(StreamRows.Partition(partition.Number), _value.Written);
            foreach ((long id, ProducerState producer) in partition.Producers.OrderBy(static pair => pair.Key))
            {
                if (!producer.IsChanged) { continue; }
                _value.Clear();
                producer.Write(_value);
                store.Put(StreamRows.Producer(partition.Number, id), _value.Written);
                producer.IsChanged = false;
            }

            if (partition.Producers.Count > MostProducersKept) { partition.Producers.Clear(); }
            partition.IsChanged = false;
            listener?.Invoke(entry, partition.Number);
        }

        _changed.Clear();
        if (_kept.Count > MostKept) { _kept.Clear(); }
    }
}
