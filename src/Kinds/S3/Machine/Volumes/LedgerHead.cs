using Quorate.Core;

namespace Quorate.S3.Machine.Volumes;

/// <summary>The epoch and the totals of a volume. The default value is that of a new volume.</summary>
/// <param name="Epoch">The epoch, which replicas write into their files and receipts.</param>
/// <param name="EpochBegan">When the epoch began, in milliseconds of the shard's clock.</param>
/// <param name="Sequence">The number of changes to chunks so far.</param>
/// <param name="Chunks">The number of chunks.</param>
/// <param name="ContentBytes">The size of the chunks without redundancy.</param>
/// <param name="ReplicaBytes">The size of what one complete replica stores of them.</param>
public readonly record struct LedgerHead(
    uint Epoch, long EpochBegan, long Sequence, long Chunks, long ContentBytes, long ReplicaBytes)
{
    /// <summary>Reads a head. A failure shows in the reader.</summary>
    public static LedgerHead Read(ref ByteReader reader) =>
        new(reader.U32(), reader.VarInt(), reader.VarInt(), reader.VarInt(), reader.VarInt(), reader.VarInt());

    /// <summary>Writes the head.</summary>
    public void Write(ByteWriter writer)
    {
        writer.U32(Epoch);
        writer.VarInt(EpochBegan);
        writer.VarInt(Sequence);
        writer.VarInt(Chunks);
        writer.VarInt(ContentBytes);
        writer.VarInt(ReplicaBytes);
    }
}
