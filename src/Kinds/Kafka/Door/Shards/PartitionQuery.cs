using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>Reads partitions of one shard. <see cref="RemotePartition.ReadAll"/> decodes the answer.</summary>
/// <remarks>
/// <code>
/// question  linearizable bool | committed bool | room varuint | each: number u32 | offset | max bytes | time
/// answer    for each that the shard has: number u32 | extent bytes | time | offset | batches bytes | aborted bytes...
/// extent    PartitionExtent | epoch varuint | n x EpochStart; only the first part in epoch 0
/// </code>
/// From <see cref="FeatureLevel.HeldRecords"/> on, a question sets bit 1 of its second byte. Each answer then ends
/// with held offsets varint | holder text.
/// </remarks>
internal sealed class PartitionQuery(
    bool isLinearizable, bool isCommitted, bool hasHolds, int room,
    IEnumerable<(uint Number, long Offset, int MaxBytes, long Time)> reads)
    : BytesQuery(Code, isLinearizable ? ReadLevel.Linearizable : ReadLevel.Local)
{
    public const byte Code = 2;

    private const int CommittedFlag = 1;
    private const int HoldsFlag = 2;

    public static PartitionQuery Read(ref ByteReader from)
    {
        (bool isLinearizable, byte flags, int room) = (from.Bool(), from.U8(), from.ReadCount(int.MaxValue));
        List<(uint, long, int, long)> reads = [];
        while (from.Remaining > 0) { reads.Add((from.U32(), from.VarInt(), from.VarInt32(), from.VarInt())); }
        return new(isLinearizable, (flags & CommittedFlag) != 0, (flags & HoldsFlag) != 0, room, reads);
    }

    public override ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source)
    {
        IReadView view = source.View;
        int lastSlot = ShardSlots.Read(view)?.Last ?? SlotRange.Count;
        (int epoch, int copied) = (LeaderEpoch.Of(view), 0);
        (ByteWriter answer, ByteWriter field) = (new(), new());
        foreach ((uint number, long offset, int wantedBytes, long time) in reads)
        {
            if (PartitionSlots.SlotOf(number) > lastSlot) { continue; }
            int maxBytes = Math.Min(wantedBytes, room - copied);
            PartitionExtent extent = StreamQueries.Extent(view, number);
            answer.U32(number);
            AddField(to =>
            {
                extent.Write(to);
                if (epoch == 0) { return; }
                to.VarUInt((ulong)epoch);
                EpochStart.WriteAll(to, StreamQueries.EpochStarts(view, number));
            });
            (long Time, long Offset) found = time is < 0 and not StreamQueries.MaxTimestamp
                ? (-1, -1)
                : StreamQueries.FindTime(view, number, extent, time);
            answer.VarInt(found.Time);
            answer.VarInt(found.Offset);

            field.Clear();
            long end = isCommitted ? extent.Stable : extent.Next;
            if (maxBytes > 0 && offset >= extent.Start && offset < end)
            {
                copied += StreamQueries.CopyBatches(view, number, offset, end, maxBytes, copied == 0, field);
            }

            answer.Bytes(field.Written);
            List<AbortedTransaction> aborted = isCommitted && field.Length > 0
                ? TransactionQueries.AbortedIn(view, number, offset, BatchHeader.EndOf(field.Written))
                : [];
            answer.VarUInt((ulong)aborted.Count);
            aborted.ForEach(each => AddField(each.Write));
            if (!hasHolds) { continue; }
            answer.VarInt(extent.Held);
            answer.Text(PartitionHold.Read(view, number, extent)?.Holder ?? "");
        }

        return new(Done(answer.WrittenMemory));

        void AddField(Action<ByteWriter> write)
        {
            field.Clear();
            write(field);
            answer.Bytes(field.Written);
        }
    }

    protected override void Write(ByteWriter to)
    {
        to.Bool(Consistency == ReadLevel.Linearizable);
        to.U8((byte)((isCommitted ? CommittedFlag : 0) | (hasHolds ? HoldsFlag : 0)));
        to.VarUInt((ulong)room);
        foreach ((uint number, long offset, int maxBytes, long time) in reads)
        {
            to.U32(number);
            to.VarInt(offset);
            to.VarInt(maxBytes);
            to.VarInt(time);
        }
    }
}
