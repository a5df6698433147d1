using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>Questions about transactions to a view. Any thread.</summary>
public static class TransactionQueries
{
    /// <summary>A transactional id; null if it is not known.</summary>
    public static Transaction? Find(IStoreReader store, string id) => TransactionBook.Find(store, id);

    /// <summary>True if the open transaction of a producer has offsets for a consumer group.</summary>
    public static bool HasOffsets(IStoreReader store, string group, long producer) =>
        store.TryGet(StreamRows.StagedOffsets(group, producer), out _);

    /// <summary>All transactional ids, or those in one state, in order.</summary>
    public static List<(string Id, Transaction Transaction)> All(IStoreReader store, TransactionState? only = null)
    {
        var all = new List<(string, Transaction)>();
        (byte[] lower, byte[] upper) = StreamRows.TransactionRange;
        using ICursor rows = store.OpenCursor(lower, upper);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            var found = Transaction.Read(rows.Value);
            if (only is null || found.State == only) { all.Add((StreamRows.TransactionIn(rows.Key), found)); }
        }

        return all;
    }

    /// <summary>Those that were aborted and have a record among these offsets, by their first record: their producers' records are dropped from there to the marker.</summary>
    /// <param name="store">The view.</param>
    /// <param name="partition">The partition's number.</param>
    /// <param name="from">The first offset.</param>
    /// <param name="until">Behind the last one.</param>
    public static List<AbortedTransaction> AbortedIn(IStoreReader store, uint partition, long from, long until)
    {
        var all = new List<AbortedTransaction>();
        using ICursor rows = store.OpenCursor(StreamRows.Aborted(partition, from), StreamRows.Aborted(partition, long.MaxValue));
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            var aborted = AbortedTransaction.Read(rows.Value);
            if (aborted.First < until) { all.Add(aborted); }
            if (aborted.Stable >= until) { break; }
        }

        all.Sort(static (one, other) => one.First.CompareTo(other.First));
        return all;
    }

    /// <summary>Who has numbered his batches in a partition lately, by id.</summary>
    public static List<KnownProducer> ProducersOf(IStoreReader store, uint partition)
    {
        var all = new List<KnownProducer>();
        using ICursor rows = store.OpenCursor(StreamRows.Producer(partition, 0), StreamRows.Producer(partition, long.MaxValue));
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            var producer = ProducerState.Read(rows.Value);
            all.Add(new(StreamRows.NumberIn(rows.Key), producer.Epoch, producer.LastSequence, producer.LastTime, producer.FirstOpen)
            {
                IsInTransaction = producer.IsInTransaction,
            });
        }

        return all;
    }
}

/// <summary>A producer as a partition knows it.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Epoch">Its epoch.</param>
/// <param name="LastSequence">The last number that it gave a record; -1 if there was none.</param>
/// <param name="LastTime">The time of its last batch, in milliseconds since 1970; -1 if there was none.</param>
/// <param name="FirstOpen">Where its open transaction begins in the partition; null if it has written nothing there.</param>
public readonly record struct KnownProducer(long Id, short Epoch, int LastSequence, long LastTime, long? FirstOpen)
{
    /// <summary>True if it has a transaction open in the partition, with or without records.</summary>
    public bool IsInTransaction { get; init; }
}
