using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Machine.Volumes;

/// <summary>What a copy of a chunk is checked against. It never changes.</summary>
/// <param name="Length">The length of the chunk's bytes.</param>
/// <param name="Crc">The checksum of the chunk's bytes.</param>
/// <param name="Erasure">How the chunk is coded.</param>
/// <param name="FragmentCrcs">The checksum of each fragment. Empty for a replicated or an adopted chunk.</param>
public readonly record struct ChunkShape(int Length, uint Crc, ErasureScheme Erasure, ImmutableArray<uint> FragmentCrcs)
{
    /// <summary>The maximum number of fragments, which the field GF(2^8) sets.</summary>
    public const int MaxFragments = 255;

    /// <summary>Describes a replicated chunk.</summary>
    public ChunkShape(int length, uint crc)
        : this(length, crc, default, [])
    {
    }

    /// <summary>The number of bytes that one holder stores, without the file's header and checksums.</summary>
    public int StoredBytes => Erasure.IsNone ? Length : ((Length - 1) / Erasure.Data) + 1;

    /// <summary>True if a ledger accepts it.</summary>
    public bool IsValid => Length > 0 && Erasure.Fragments <= MaxFragments && (!Erasure.IsNone || Erasure.Parity == 0)
        && (FragmentCrcs.IsDefaultOrEmpty || FragmentCrcs.Length == Erasure.Fragments);

    /// <summary>Reads a shape. A failure shows in the reader.</summary>
    public static ChunkShape Read(ref ByteReader reader) => new(
        reader.ReadCount(int.MaxValue), reader.U32(), new(reader.U8(), reader.U8()),
        ListCodec.Read(ref reader, MaxFragments, static (ref from) => from.U32()));

    /// <summary>True if the chunk has a fragment with this number. A whole copy is fragment 0.</summary>
    public bool HasFragment(int fragment) => fragment >= 0 && fragment < Math.Max(1, Erasure.Fragments);

    /// <summary>True if both describe the same bytes in the same code.</summary>
    public bool Matches(ChunkShape other) => (Length, Crc, Erasure) == (other.Length, other.Crc, other.Erasure);

    /// <summary>True if a file with this header has the chunk or one of its fragments.</summary>
    public bool Accepts(ChunkHeader header) => header.Length == StoredBytes && HasFragment(header.Fragment)
        && (Erasure.IsNone
            ? header.Crc == Crc
            : FragmentCrcs.IsDefaultOrEmpty || header.Crc == FragmentCrcs[header.Fragment]);

    /// <summary>Writes the shape.</summary>
    public void Write(ByteWriter writer)
    {
        writer.VarUInt((ulong)Length);
        writer.U32(Crc);
        writer.U8((byte)Erasure.Data);
        writer.U8((byte)Erasure.Parity);
        ListCodec.Write(writer, FragmentCrcs.IsDefault ? [] : FragmentCrcs, static (crc, to) => to.U32(crc));
    }
}
