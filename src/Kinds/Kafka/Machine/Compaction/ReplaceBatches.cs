using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Compaction;

/// <summary>
/// Puts batches with fewer records in the place of others, as <see cref="CompactionPass"/> has made them of a view. topic | partition varuint | for each: last offset varint | the old
/// batch's checksum u32 and length varuint | the new batch, or nothing. Reply: error u16. One that is no longer as the pass has seen it ends the command.
/// </summary>
internal static class ReplaceBatches
{
    /// <summary>First byte of the command.</summary>
    public const byte Number = 0x18;

    /// <summary>Begins the command.</summary>
    public static void Begin(ByteWriter to, Topic topic, uint partition)
    {
        to.U8(Number);
        to.Text(topic.Name);
        to.VarUInt(partition);
    }

    /// <summary>Adds a batch.</summary>
    /// <param name="to">The command.</param>
    /// <param name="last">Its last offset, which stays.</param>
    /// <param name="old">The header of the one that is there.</param>
    /// <param name="batch">What comes in its place; empty: nothing.</param>
    public static void Add(ByteWriter to, long last, in BatchHeader old, ReadOnlySpan<byte> batch)
    {
        to.VarInt(last);
        to.U32(old.Checksum);
        to.VarUInt((ulong)old.Length);
        to.Bytes(batch);
    }

    /// <summary>The partition that a command on compaction speaks of; null if it is gone.</summary>
    public static Partition? Find(ref ByteReader command, StreamState state)
    {
        Topic? topic = state.Topics.Find(state.Store, Encoding.UTF8.GetBytes(command.Text()));
        uint number = (uint)Math.Min(command.VarUInt(), uint.MaxValue);
        bool isHere = topic is not null && topic.Has(number) && state.Holds(number);
        return isHere ? state.Partitions.Of(state.Store, number) : null;
    }

    /// <summary>Does it.</summary>
    public static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        Partition? partition = Find(ref command, state);
        bool isDone = partition is not null;
        while (isDone && command.Remaining > 0)
        {
            long last = command.VarInt();
            uint checksum = command.U32();
            int length = command.ReadCount(int.MaxValue);
            ReadOnlySpan<byte> batch = command.Bytes();
            isDone = !command.Failed && TryReplace(state, partition!, last, checksum, length, batch);
        }

        reply.U16((ushort)(partition is null ? StreamError.UnknownTopicOrPartition : isDone ? StreamError.None : StreamError.InvalidRequest));
    }

    private static bool TryReplace(StreamState state, Partition partition, long last, uint checksum, int length, ReadOnlySpan<byte> batch)
    {
        // The last batch always stays: who reads to the end would wait for ever for a record behind the last one there is.
        byte[] row = StreamRows.Batch(partition.Number, last);
        if (last < partition.Extent.Start || last >= partition.Extent.Next - 1 || !state.Store.TryGet(row, out ReadOnlySpan<byte> value)) { return false; }
        if (!BatchHeader.TryRead(value, out BatchHeader old) || old.Checksum != checksum || old.Length != length) { return false; }
        bool isGood = batch.IsEmpty || (BatchHeader.TryRead(batch, out BatchHeader header) && header.FirstOffset == old.FirstOffset && header.LastDelta == old.LastDelta);
        if (!isGood) { return false; }
        int epoch = BatchHeader.LeaderEpochOf(value);
        if (!batch.IsEmpty) { BatchHeader.PutInEpoch(state.Store, row, batch, epoch); }
        else
        {
            state.Store.Delete(row);
            if ((old.Attributes & BatchAttributes.Control) != 0) { state.Store.Delete(StreamRows.Aborted(partition.Number, last)); }
        }

        long saved = length - batch.Length;
        partition.Extent = partition.Extent with { Bytes = partition.Extent.Bytes - saved };
        state.Partitions.Change(partition);
        if (Segment.Find(state.Store, partition.Number, last, out long end) is { } segment)
        {
            var changed = new ByteWriter(32);
            (segment with { Bytes = segment.Bytes - saved }).Write(changed);
            state.Store.Put(StreamRows.Segment(partition.Number, end), changed.Written);
        }
        else
        {
            partition.Segment = partition.Segment with { Bytes = partition.Segment.Bytes - saved };
        }

        return true;
    }
}
