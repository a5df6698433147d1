using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>Ends transactions: markers in all partitions and offsets of all groups are in the entry that ends it, so nobody ever sees a part.</summary>
/// <remarks>In a sharded keyspace, that entry only records the markers. <see cref="WriteMarkers"/> follows.</remarks>
internal static class TransactionEnd
{
    private const short LastEpoch = 32766; // Its successor shuts the last producer out, and is never used.

    /// <summary>Commits or aborts the open transaction.</summary>
    /// <param name="state">The state.</param>
    /// <param name="transaction">One that is open.</param>
    /// <param name="commits">Whether it is kept.</param>
    /// <param name="epoch">The least that the producer must have from now on where it has taken part.</param>
    /// <param name="time">Of the markers, in milliseconds since 1970.</param>
    /// <returns>What has become of the id; still to be kept.</returns>
    public static Transaction Do(StreamState state, Transaction transaction, bool commits, short epoch, long time)
    {
        transaction = state.Conversion.Current(state.Store, transaction);
        foreach (TransactionPartition joined in transaction.Partitions)
        {
            if (state.Holds(joined.Number) && TopicOf(state, joined) is { } topic) { EndIn(state, topic, state.Partitions.Of(state.Store, joined.Number), transaction.Producer, commits, epoch, time); }
        }

        foreach (string group in transaction.Groups) { StagedOffsets.End(state, group, transaction.Producer, commits, setsBack: transaction.LastUndone == transaction.Turn); }
        return transaction with
        {
            State = commits ? TransactionState.CompleteCommit : TransactionState.CompleteAbort,
            LastUndone = commits ? transaction.LastUndone : transaction.Turn,
            Markers = state.IsFirstOfSeveral && !transaction.Partitions.IsEmpty
                ? new(transaction.Producer, epoch, transaction.Turn, transaction.Partitions)
                {
                    Commits = commits,
                    Time = time,
                }
                : null,
            Partitions = [],
            Groups = [],
            SeenAt = state.Clock,
        };
    }

    /// <summary>Shuts out whoever uses the id now: its transaction is aborted, and its epoch is no longer the right one.</summary>
    public static Transaction Fence(StreamState state, Transaction transaction, long time)
    {
        short next = (short)(transaction.Epoch + 1);
        if (transaction.State == TransactionState.Ongoing) { transaction = Do(state, transaction, commits: false, next, time); }
        transaction = transaction with { Epoch = next, Before = (-1, -1), LastUndone = 0 };
        if (next <= LastEpoch) { return transaction; }
        state.IsHeadChanged = true;
        return transaction with { Producer = ++state.Head.LastProducer, Epoch = 0 };
    }

    /// <summary>True if the open transaction has records or offsets, or may have records in another shard.</summary>
    public static bool HasContent(StreamState state, Transaction transaction) =>
        transaction.Groups.Any(group => state.Store.TryGet(StreamRows.StagedOffsets(group, transaction.Producer), out _))
        || (state.IsFirstOfSeveral && !transaction.Partitions.IsEmpty)
        || state.Conversion.Current(state.Store, transaction).Partitions.Any(joined =>
            TopicOf(state, joined) is not null
            && ProducerState.Find(state.Store, state.Partitions.Of(state.Store, joined.Number), transaction.Producer) is { FirstOpen: not null });

    // Null if it was deleted meanwhile.
    private static Topic? TopicOf(StreamState state, TransactionPartition joined) =>
        state.Topics.Find(state.Store, Encoding.ASCII.GetBytes(joined.Topic)) is { } topic && topic.Has(joined.Number) ? topic : null;

    /// <summary>Ends a producer's open transaction in one partition, if it has one there.</summary>
    public static void EndIn(
        StreamState state, Topic topic, Partition partition, long id, bool commits, short epoch, long time)
    {
        if (ProducerState.Find(state.Store, partition, id) is not { IsInTransaction: true } producer) { return; }
        long? opened = producer.FirstOpen;
        producer.Leave(epoch);
        state.Partitions.Change(partition);
        if (opened is not { } first) { return; } // Nobody could tell whether nothing was kept.

        if (partition.Extent.FirstOpen == first) { HeldRecords.Release(state, partition, first); }
        long end = partition.Extent.Next;
        long marker = Reservation.NextFree(state, partition);
        var batch = new ByteWriter();
        RecordBatch.Write(batch, [EndMarker.Record(commits, time)], id, epoch, sequence: -1, BatchAttributes.Transactional | BatchAttributes.Control);
        BatchHeader.Place(batch.Patch(0, batch.Length), marker, state.Epoch.Number);
        state.Store.Put(StreamRows.Batch(partition.Number, marker), batch.Written);
        state.Store.Delete(StreamRows.Open(partition.Number, first));
        PartitionExtent extent = partition.Extent with { Next = marker + 1, Bytes = partition.Extent.Bytes + batch.Length };
        if (extent.FirstOpen == first) { extent = extent with { FirstOpen = NextOpen(state.Store, partition.Number, first) }; }
        partition.Extent = extent;
        Segment.Note(state, topic, partition, end, batch.Length, time);
        if (commits) { return; }
        var aborted = new ByteWriter();
        new AbortedTransaction(id, first, partition.Extent.Stable).Write(aborted);
        state.Store.Put(StreamRows.Aborted(partition.Number, marker), aborted.Written);
    }

    // Where the next open transaction begins. What was open before the one that ends cannot be there: it was the first.
    private static long? NextOpen(IStoreReader store, uint partition, long first)
    {
        using ICursor rows = store.OpenCursor(StreamRows.Open(partition, first + 1), StreamRows.Open(partition, long.MaxValue));
        return rows.SeekFirst() ? StreamRows.NumberIn(rows.Key) : null;
    }
}
