using System.Buffers.Binary;
using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines;

namespace Quorate.Kafka.Machine.Commits;

/// <summary>Names the locks of partitions and of committed offsets, and damaged batches, for people.</summary>
internal static class LockTitles
{
    /// <summary>Returns the title of a lock in UTF-8. The lock's name may be cut.</summary>
    public static byte[] Of(IStoreReader store, byte[] name) =>
        Encoding.UTF8.GetBytes(name is [0, 0, _, _, _, _] ? OfPartition(store, name) : OfOffset(name));

    /// <summary>Names a damaged batch. A dump without it has a gap, as after a compaction.</summary>
    public static LostRow? DescribeLoss(IStoreReader store, byte[] row) => StreamRows.IsBatch(row)
        ? new(
            $"the batch that ends at offset {StreamRows.LastOffsetIn(row)} of "
            + OfPartition(store, StreamRows.PartitionIn(row)!.Value))
        : null;

    private static string OfPartition(IStoreReader store, byte[] name) =>
        OfPartition(store, BinaryPrimitives.ReadUInt32BigEndian(name.AsSpan(2)));

    private static string OfPartition(IStoreReader store, uint number)
    {
        foreach ((string title, Topic topic) in StreamQueries.AllTopics(store))
        {
            if (topic.Partitions.IndexOf(number) is >= 0 and int place) { return $"topic {title}, partition {place}"; }
        }

        return "a partition of a deleted topic";
    }

    private static string OfOffset(byte[] name)
    {
        var reader = new ByteReader(name);
        string group = reader.Text();
        reader.U8();
        (string topic, long partition) = (reader.Text(), reader.VarInt());
        return reader.Failed
            ? "an offset of a group with a long name"
            : $"offset of group {group} in topic {topic}, partition {partition}";
    }
}
