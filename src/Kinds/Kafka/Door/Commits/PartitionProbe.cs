using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Batches;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Commits;

/// <summary>The planner's questions to the shards that hold a topic's partitions, and their answers.</summary>
/// <remarks>
/// <code>
/// end   01 | partition u32                                      end offset varint
/// keys  02 | partitions varuint | each: index varuint, number u32    for each key, the hashes that fit u8
/// </code>
/// </remarks>
internal static class PartitionProbe
{
    private const byte End = 1;
    private const byte Keys = 2;
    private const int SampledPartitions = 8;
    private const int SampledOffsets = 16;
    private const int SampledBytes = BatchValidator.OrdinaryBytes;

    /// <summary>Returns the offset of a partition's next record. A local read may return an earlier one.</summary>
    public static async ValueTask<long> EndAsync(
        PlannerShards shards, Keyspace keyspace, uint partition, bool isLinearizable)
    {
        var question = new ByteWriter(5);
        question.U8(End);
        question.U32(partition);
        ReadOnlyMemory<byte> answer = await shards
            .AskAsync(PartitionSlots.ShardOf(keyspace, partition), question.WrittenMemory, isLinearizable)
            .ConfigureAwait(false);
        return new ByteReader(answer.Span).VarInt();
    }

    /// <summary>
    /// Returns the hashes that have placed the last records of some partitions. It returns none if a key fits no hash,
    /// because the others may then fit by chance.
    /// </summary>
    public static async ValueTask<KeyHashes> SampleAsync(PlannerShards shards, Keyspace keyspace, Topic topic)
    {
        var fits = new HashSet<KeyHashes>();
        foreach (IGrouping<ShardId, (int Index, uint Item)> shard in
            topic.Partitions.Index().GroupBy(one => PartitionSlots.ShardOf(keyspace, one.Item)))
        {
            var question = new ByteWriter();
            question.U8(Keys);
            question.VarUInt((ulong)topic.Partitions.Length);
            foreach ((int index, uint number) in shard)
            {
                question.VarUInt((ulong)index);
                question.U32(number);
            }

            ReadOnlyMemory<byte> answer =
                await shards.AskAsync(shard.Key, question.WrittenMemory, isLinearizable: true).ConfigureAwait(false);
            fits.UnionWith(answer.ToArray().Select(static one => (KeyHashes)one));
        }

        fits.Remove(KeyHashes.Both);
        return fits.Contains(KeyHashes.None)
            ? KeyHashes.None
            : fits.Aggregate(KeyHashes.None, static (all, one) => all | one);
    }

    /// <summary>Answers a question. Returns null if it is malformed, or if a split has taken a partition.</summary>
    public static byte[]? Answer(IReadView view, ReadOnlySpan<byte> bytes)
    {
        var question = new ByteReader(bytes);
        var answer = new ByteWriter();
        byte kind = question.U8();
        if (kind == End && PartitionSlots.Current(view, question.U32()) is var partition && Holds(view, partition))
        {
            answer.VarInt(EndOf(view, partition));
        }
        else if (kind != Keys || !TryAddKeys(view, ref question, answer))
        {
            return null;
        }

        return question.AtEnd ? answer.ToArray() : null;
    }

    private static bool Holds(IReadView view, uint partition) =>
        PartitionSlots.SlotOf(partition) <= (ShardSlots.Read(view)?.Last ?? SlotRange.Count);

    // A client can know the reserved offsets of a transaction that has committed, and those behind them.
    private static long EndOf(IReadView view, uint partition)
    {
        PartitionExtent extent = StreamQueries.Extent(view, partition);
        Reservation reserved = Reservation.Find(view, partition) ?? default;
        return Math.Max(extent.Next + extent.Held, reserved.First + reserved.Count);
    }

    private static bool TryAddKeys(IReadView view, ref ByteReader question, ByteWriter answer)
    {
        int count = question.ReadCount(int.MaxValue);
        (ByteWriter batches, ByteWriter unpacked) = (new(), new());
        for (int sampled = 0; question.Remaining > 0;)
        {
            (int index, uint number) = (question.ReadCount(int.MaxValue), PartitionSlots.Current(view, question.U32()));
            if (question.Failed || index >= count || !Holds(view, number)) { return false; }
            if (sampled == SampledPartitions) { continue; }
            PartitionExtent extent = StreamQueries.Extent(view, number);
            if (extent.Start == extent.Next) { continue; }
            sampled++;
            batches.Clear();
            long from = Math.Max(extent.Start, extent.Next - SampledOffsets);
            StreamQueries.CopyBatches(view, number, from, extent.Next, SampledBytes, hasOneAtLeast: false, batches);
            ReadOnlyMemory<byte> rest = batches.WrittenMemory;
            for (; BatchHeader.TryRead(rest.Span, out BatchHeader header); rest = rest[header.Length..])
            {
                var walk = new RecordWalk(header, RecordsOf(header, rest[BatchHeader.Bytes..header.Length], unpacked));
                for (int i = 0; i < KeyWitness.RecordsPerBatch && walk.Next(); i++)
                {
                    if (!walk.Key.IsEmpty) { answer.U8((byte)new HashedKey(walk.Key).Fits(index, count)); }
                }
            }
        }

        return true;
    }

    // Returns nothing for a marker, or for a batch that is too large.
    private static ReadOnlySpan<byte> RecordsOf(BatchHeader header, ReadOnlyMemory<byte> body, ByteWriter unpacked)
    {
        if ((header.Attributes & BatchAttributes.Control) != 0) { return []; }
        if (header.Codec == CompressionCodec.None) { return body.Span; }
        unpacked.Clear();
        return RecordCodec.Unpack(header.Codec, body, unpacked, SampledBytes) == StreamError.None
            ? unpacked.Written
            : [];
    }
}
