using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>Moves the partitions of an unsharded keyspace into slots, one at a time. See Shards.md.</summary>
internal sealed class Conversion
{
    private const long MaxPauseMilliseconds = 10 * 60 * 1000;

    private ConversionState? _stored;

    /// <summary>True from the first step on.</summary>
    public bool HasBegun => _stored is not null;

    /// <inheritdoc cref="ConversionState.Percent"/>
    public int Percent => _stored?.Percent ?? 0;

    /// <summary>The partition that is being copied; null if there is none.</summary>
    public PartitionCopy? Copy => _stored?.Copy;

    /// <summary>Discards an unfinished copy, because the restored keyspace may never be converted.</summary>
    public static void CompleteRestore(IStoreWriter store)
    {
        if (ConversionState.Read(store) is not { Copy: { } copy } restored) { return; }
        copy.Discard(store);
        (restored with { Copy = null }).Write(store);
    }

    /// <summary>Reads its state.</summary>
    public void Open(IStoreReader store) => _stored = ConversionState.Read(store);

    /// <summary>Returns the store to which the machine must write.</summary>
    public IStoreWriter Mirror(IStoreWriter store) => Copy is null ? store : new MirroringStore(store, this);

    /// <summary>Returns the present number of a partition. Timers and transactions keep the one that it had.</summary>
    public uint Current(IStoreReader store, uint number) => HasBegun ? PartitionSlots.Current(store, number) : number;

    /// <summary>Returns a transaction with the present numbers of its partitions.</summary>
    public Transaction Current(IStoreReader store, Transaction open) => !HasBegun ? open : open with
    {
        Partitions = [.. open.Partitions.Select(each => each with { Number = Current(store, each.Number) })],
    };

    /// <summary>Discards the copy if it belongs to a topic that is being deleted.</summary>
    public void Forget(IStoreWriter store, Topic topic)
    {
        if (_stored?.Topic == topic.Name) { DiscardCopy(store); }
    }

    /// <summary>Discards the copy of a stopped conversion, which would double its partition for ever.</summary>
    public void Expire(IStoreWriter store, long clock)
    {
        if (Copy?.Deadline <= clock) { DiscardCopy(store); }
    }

    /// <summary>Copies about this many rows, and switches the partitions that are complete.</summary>
    public void Step(StreamState state, int budget)
    {
        state.Partitions.Write(state.Store, state.Index);
        _stored ??= new(Percent: 0, Moved: 0, Topic: "", Copy: null);
        List<uint> moved = [];
        Topic? topic;
        while ((topic = FirstTopicFrom(state.Store, _stored.Topic)) is not null && budget > 0)
        {
            _stored = _stored with { Topic = topic.Name };
            if (!MoveTopic(state, topic, moved, ref budget)) { break; }
            _stored = _stored with { Topic = topic.Name + '\0' };
            budget--;
        }

        state.Partitions.Remove(state.Store, [.. moved.Order()]);
        state.Partitions.Write(state.Store, state.Index);
        int count = _stored.Moved + moved.Count;
        int done = (count * 100) + (Copy?.PercentIn(state.Store) ?? 0);
        int percent = topic is null ? 100 : Math.Min(99, done / Math.Max(1, state.Head.Partitions));
        _stored = _stored with { Moved = count, Percent = percent };
        _stored.Write(state.Store);
    }

    private static Topic? FirstTopicFrom(IStoreReader store, string name)
    {
        using ICursor rows = store.OpenCursor(StreamRows.Topic(name), StreamRows.TopicsEnd);
        return rows.SeekFirst() ? Topic.Read(StreamRows.TopicIn(rows.Key), rows.Value) : null;
    }

    private void DiscardCopy(IStoreWriter store)
    {
        CompleteRestore(store);
        Open(store);
    }

    // Returns true if all its partitions are in slots.
    private bool MoveTopic(StreamState state, Topic topic, List<uint> moved, ref int budget)
    {
        uint[] numbers = [.. topic.Partitions];
        (int index, int before) = (0, moved.Count);
        for (; index < numbers.Length; index++)
        {
            if (PartitionSlots.SlotOf(numbers[index]) != 0) { continue; }
            if (budget <= 0 || !TryCopy(state, numbers[index], ref budget)) { break; }
            moved.Add(numbers[index]);
            numbers[index] = PartitionSlots.Slotted(numbers[index]);

            // Even an unused partition gets its row, which shows that it has moved.
            state.Partitions.Change(state.Partitions.Of(state.Store, numbers[index]));
        }

        if (moved.Count > before) { state.Topics.Put(state.Store, topic with { Partitions = [.. numbers] }); }
        return index == numbers.Length;
    }

    // Returns true if the partition can take its new number. The lock of a reservation names the old one.
    private bool TryCopy(StreamState state, uint number, ref int budget)
    {
        PartitionCopy copy = Copy ?? new(number, Partition.Read(state.Store, number).Extent.Next);
        copy = copy.Advance(state.Store, ref budget) with { Deadline = state.Clock + MaxPauseMilliseconds };
        bool isDone = copy.IsComplete && Reservation.Find(state.Store, number) is null;
        _stored = _stored! with { Copy = isDone ? null : copy };
        return isDone;
    }
}
