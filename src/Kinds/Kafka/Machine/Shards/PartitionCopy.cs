using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>Copies the rows of a partition to its number in a slot, while <see cref="MirroringStore"/> is on.</summary>
/// <param name="Number">The partition's old number.</param>
/// <param name="End">Its end offset when the copy began. All later rows are mirrored, so the copy ends there.</param>
/// <param name="Kind">The position in <see cref="StreamRows.PartitionKinds"/> of the rows that are next.</param>
/// <param name="Next">The offset or the producer id of the next row.</param>
/// <param name="Deadline">The shard's clock at which it is discarded, unless another step comes first.</param>
internal sealed record PartitionCopy(uint Number, long End, int Kind = 0, long Next = 0, long Deadline = 0)
{
    /// <summary>The size that counts as much as one more row.</summary>
    private const int BytesPerRow = 1024;

    /// <summary>The <see cref="Kind"/> of the batches.</summary>
    private const int Batches = 1;

    /// <summary>True once both numbers have the same rows.</summary>
    public bool IsComplete => Kind == StreamRows.PartitionKinds.Length;

    /// <summary>Reads it.</summary>
    public static PartitionCopy Read(ref ByteReader from) =>
        new(from.U32(), from.VarInt(), from.ReadCount(StreamRows.PartitionKinds.Length), from.VarInt(), from.VarInt());

    /// <summary>Writes it.</summary>
    public void Write(ByteWriter to)
    {
        to.U32(Number);
        to.VarInt(End);
        to.VarUInt((ulong)Kind);
        to.VarInt(Next);
        to.VarInt(Deadline);
    }

    /// <summary>Copies rows until the budget is used up, and returns how far it has come.</summary>
    public PartitionCopy Advance(IStoreWriter store, ref int budget)
    {
        List<(byte[] Key, byte[] Value)> copies = [];
        PartitionCopy copy = this;
        while (!copy.IsComplete && budget > 0) { copy = copy.ReadRows(store, copies, ref budget); }
        foreach ((byte[] key, byte[] value) in copies) { store.Put(key, value); }
        return copy;
    }

    /// <summary>Returns the share of the offsets whose batches are copied.</summary>
    public int PercentIn(IStoreReader store)
    {
        if (Kind != Batches) { return Kind < Batches ? 0 : 100; }
        long start = Partition.Read(store, Number).Extent.Start;
        return Next <= start ? 0 : (int)((Int128)(Next - start) * 100 / (End - start));
    }

    /// <summary>Deletes the rows that were copied.</summary>
    public void Discard(IStoreWriter store)
    {
        uint number = PartitionSlots.Slotted(Number);
        foreach ((byte[] lower, byte[] upper) in StreamRows.AllOf(number, number + 1))
        {
            store.DeleteRange(lower, upper);
        }
    }

    private PartitionCopy ReadRows(IStoreReader store, List<(byte[], byte[])> copies, ref int budget)
    {
        (byte[] lower, byte[] upper) = StreamRows.RangeOf(StreamRows.PartitionKinds[Kind], Number, Next, End);
        using ICursor rows = store.OpenCursor(lower, upper);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            if (budget <= 0) { return this with { Next = StreamRows.NumberIn(rows.Key) }; }
            byte[] value = rows.Value.ToArray();
            copies.Add((StreamRows.Slotted(rows.Key), value));
            budget -= 1 + (value.Length / BytesPerRow);
        }

        budget--;
        return this with { Kind = Kind + 1, Next = 0 };
    }
}
