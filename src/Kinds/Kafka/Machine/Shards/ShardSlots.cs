using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>The slots of a shard, and their division by a split.</summary>
public sealed class ShardSlots : ISlotLayout
{
    /// <inheritdoc/>
    public ReadOnlySpan<byte> EndOfSlots => [0x03];

    /// <inheritdoc/>
    public bool FirstShardHasData => false;

    /// <summary>True if an unsharded keyspace has begun to move its partitions into slots.</summary>
    public static bool IsConverting(IStoreReader shard) =>
        shard.TryGet(StreamRows.Conversion, out _) && Read(shard) is null;

    /// <summary>Returns a test for the numbers that a split or a conversion has taken away; null if none has.</summary>
    public static Predicate<uint>? FindGone(IStoreReader shard) =>
        Read(shard) is { } slots ? number => PartitionSlots.SlotOf(PartitionSlots.Slotted(number)) > slots.Last
        : IsConverting(shard) ? number => PartitionSlots.Current(shard, number) != number
        : null;

    /// <summary>Returns the slots of a shard that was split; null while it has all that it began with.</summary>
    public static SlotRange? Read(IStoreReader shard)
    {
        if (!shard.TryGet(StreamRows.Slots, out ReadOnlySpan<byte> value)) { return null; }
        var reader = new ByteReader(value);
        return new(reader.U16(), reader.U16());
    }

    /// <inheritdoc/>
    public int? SlotOf(ReadOnlySpan<byte> row) => row is [0x02, var high, var low, ..] ? (high << 8) | low : null;

    /// <inheritdoc/>
    public SlotRange? SlotsOf(IStoreReader shard) => Read(shard);

    /// <inheritdoc/>
    public bool MaySplit(IStoreReader shard) => StreamHead.Read(shard).LastPartition <= PartitionSlots.MaxConvertible;

    /// <summary>Gives away the slots from one on. Returns the rows that the new shard needs beside them.</summary>
    internal static ImmutableArray<(byte[] Key, byte[] Value)> Split(SlotRange slots, int slot, IStoreWriter store)
    {
        var kept = new ByteWriter(4);
        kept.U16((ushort)slots.First);
        kept.U16((ushort)(slot - 1));
        store.Put(StreamRows.Slots, kept.Written);

        // The first shard has no partitions, so its new shard needs no topic that exists already.
        TopicSync sync = TopicSync.Read(store);
        if (slots.First == 0)
        {
            byte[] current = (sync with { IsStale = false }).Encode();
            return [(StreamRows.TopicSync.ToArray(), current), .. RowsWith(store, StreamRows.Head)];
        }

        // Both shards get all timers. Each drops those of the other's partitions when they are due.
        return
        [
            (StreamRows.TopicSync.ToArray(), sync.Encode()),
            .. RowsWith(store, StreamRows.Head),
            .. RowsWith(store, StreamRows.ResyncedAt),
            .. RowsWith(store, StreamRows.Topics),
            .. RowsWith(store, StreamRows.Agenda),
            .. StreamReset.CutRows(store),
        ];
    }

    /// <summary>Returns copies of the rows with a prefix.</summary>
    internal static List<(byte[] Key, byte[] Value)> RowsWith(IStoreReader store, ReadOnlySpan<byte> prefix)
    {
        var all = new List<(byte[], byte[])>();
        using ICursor rows = store.OpenCursor(prefix, [.. prefix[..^1], (byte)(prefix[^1] + 1)]);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            all.Add((rows.Key.ToArray(), rows.Value.ToArray()));
        }

        return all;
    }
}
