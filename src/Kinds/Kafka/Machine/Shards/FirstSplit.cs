using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>The split that ends a <see cref="Conversion"/>. It gives all partitions to the new shard.</summary>
internal static class FirstSplit
{
    /// <summary>Makes the shard the first of two. Returns the rows that the other needs beside its slots.</summary>
    public static ImmutableArray<(byte[] Key, byte[] Value)> Apply(StreamState state)
    {
        IStoreWriter store = state.Store;
        foreach ((string id, Transaction open) in TransactionQueries.All(store, TransactionState.Ongoing))
        {
            TransactionBook.Put(state, id, OpenTurnOf(state, state.Conversion.Current(store, open)));
        }

        state.SetSync(new(Sequence: 1, IsStale: false)); // Doors cache topics by this number.
        state.Finish(store);
        return
        [
            .. ShardSlots.Split(default, SlotRange.MinSplitSlot, store),
            .. ShardSlots.RowsWith(store, StreamRows.Topics),
            .. TimersOfPartitions(store),
            .. StreamReset.CutRows(store),
        ];
    }

    // Leaves the partitions as OpenTurn would have. Those that are still in slot 0 belong to deleted topics.
    private static Transaction OpenTurnOf(StreamState state, Transaction open)
    {
        foreach (TransactionPartition each in open.Partitions)
        {
            Partition partition = state.Partitions.Of(state.Store, each.Number);
            if (ProducerState.Find(state.Store, partition, open.Producer) is not { } producer) { continue; }
            (producer.OpenedTurn, producer.IsChanged) = (open.Turn, true);
            state.Partitions.Change(partition);
        }

        return open with { Partitions = [.. open.Partitions.Where(one => PartitionSlots.SlotOf(one.Number) != 0)] };
    }

    private static List<(byte[] Key, byte[] Value)> TimersOfPartitions(IStoreReader store)
    {
        int kindAt = StreamRows.Agenda.Length + sizeof(long);
        List<(byte[] Key, byte[] Value)> timers = ShardSlots.RowsWith(store, StreamRows.Agenda);
        timers.RemoveAll(timer =>
            timer.Key[kindAt] is not (ProducerState.AgendaKind or Trimmer.PartitionAgenda or Trimmer.TopicAgenda));
        foreach ((byte[] key, _) in timers.Where(timer => timer.Key[kindAt] != Trimmer.TopicAgenda))
        {
            Span<byte> number = key.AsSpan(kindAt + 1);
            uint slotted = PartitionSlots.Slotted(BinaryPrimitives.ReadUInt32BigEndian(number));
            BinaryPrimitives.WriteUInt32BigEndian(number, slotted);
        }

        return timers;
    }
}
