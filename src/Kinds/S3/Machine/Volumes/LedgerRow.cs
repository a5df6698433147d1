using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Volumes;

/// <summary>What a volume's ledger records about one chunk.</summary>
/// <param name="Id">The chunk.</param>
/// <param name="Shape">Its length, code and checksums.</param>
/// <param name="Holders">In the order of their replica ids. Some may have left the group.</param>
public sealed record LedgerRow(ChunkId Id, ChunkShape Shape, ImmutableArray<Holder> Holders)
{
    /// <summary>The holders with the rules about them.</summary>
    public HolderSet Set => new(Shape.Erasure, Holders);

    /// <summary>Reads a row with its id. A failure shows in the reader.</summary>
    public static LedgerRow Read(ref ByteReader reader) => ReadValue(ChunkId.Read(ref reader), ref reader);

    /// <summary>Writes the row with its id.</summary>
    public void Write(ByteWriter writer)
    {
        Id.Write(writer);
        WriteValue(writer);
    }

    internal static LedgerRow ReadValue(ChunkId id, ref ByteReader reader) =>
        new(id, ChunkShape.Read(ref reader), HolderSet.ReadHolders(ref reader));

    internal void WriteValue(ByteWriter writer)
    {
        Shape.Write(writer);
        Set.WriteHolders(writer);
    }
}
