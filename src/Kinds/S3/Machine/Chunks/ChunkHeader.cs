using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Chunks;

/// <summary>The start of a chunk file. The bytes of the chunk, or of one fragment of it, follow unchanged.</summary>
/// <remarks>The header's own checksum binds the checksum of each block to the id and to the block's offset.</remarks>
/// <param name="Id">The chunk.</param>
/// <param name="Fragment">The fragment in the file; 0 in a replicated volume.</param>
/// <param name="Epoch">The epoch of the volume when the file was written.</param>
/// <param name="Length">The number of bytes after the header.</param>
/// <param name="Blocks">The CRC-32C of each block of those bytes.</param>
public sealed record ChunkHeader(ChunkId Id, int Fragment, uint Epoch, int Length, ImmutableArray<uint> Blocks)
{
    /// <summary>The size of each block but the last.</summary>
    public const int BlockBytes = 64 * 1024;

    /// <summary>The largest <see cref="Length"/>.</summary>
    public const int MaxLength = 64 * BlockBytes;

    /// <summary>The size of the largest header.</summary>
    public const int MaxBytes = FixedBytes + (MaxLength / BlockBytes * sizeof(uint));

    private const int FixedBytes = 18 + ChunkId.Bytes;

    /// <summary>The size of this header in a file.</summary>
    public int Bytes => FixedBytes + (Blocks.Length * sizeof(uint));

    /// <summary>The CRC-32C of all bytes after the header.</summary>
    public uint Crc
    {
        get
        {
            uint crc = 0;
            for (int i = 0; i < Blocks.Length; i++)
            {
                crc = Crc32C.Combine(crc, Blocks[i], Math.Min(BlockBytes, Length - (i * BlockBytes)));
            }

            return crc;
        }
    }

    // The last byte is the version of the format.
    private static ReadOnlySpan<byte> Magic => "QCHK\u0001"u8;

    /// <summary>Returns the number of blocks for a length.</summary>
    public static int BlocksOf(int length) => (length + BlockBytes - 1) / BlockBytes;

    /// <summary>Computes the header for some bytes, with epoch 0.</summary>
    public static ChunkHeader For(ChunkId id, int fragment, IReadOnlyList<ArraySegment<byte>> segments)
    {
        int length = segments.Sum(static segment => segment.Count);
        Invariant.Holds(length is > 0 and <= MaxLength, $"a chunk has {length} bytes");
        uint[] blocks = new uint[BlocksOf(length)];
        int offset = 0;
        foreach (ArraySegment<byte> segment in segments)
        {
            for (ReadOnlySpan<byte> rest = segment; !rest.IsEmpty;)
            {
                int count = Math.Min(rest.Length, BlockBytes - (offset % BlockBytes));
                blocks[offset / BlockBytes] = Crc32C.Append(blocks[offset / BlockBytes], rest[..count]);
                rest = rest[count..];
                offset += count;
            }
        }

        return new(id, fragment, 0, length, ImmutableCollectionsMarshal.AsImmutableArray(blocks));
    }

    /// <summary>Reads the header at the start of some bytes. Returns null if it is damaged.</summary>
    public static ChunkHeader? Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (!reader.Raw(Magic.Length).SequenceEqual(Magic)) { return null; }
        var id = ChunkId.Read(ref reader);
        (byte fragment, uint epoch, uint length) = (reader.U8(), reader.U32(), reader.U32());
        if (length is 0 or > MaxLength) { return null; }
        uint[] blocks = new uint[BlocksOf((int)length)];
        for (int i = 0; i < blocks.Length; i++) { blocks[i] = reader.U32(); }
        return Crc32C.Compute(bytes[..reader.Offset]) == reader.U32() && !reader.Failed
            ? new(id, fragment, epoch, (int)length, ImmutableCollectionsMarshal.AsImmutableArray(blocks))
            : null;
    }

    /// <summary>Writes the header.</summary>
    public void Write(ByteWriter writer)
    {
        int start = writer.Length;
        writer.Raw(Magic);
        Id.Write(writer);
        writer.U8((byte)Fragment);
        writer.U32(Epoch);
        writer.U32((uint)Length);
        foreach (uint block in Blocks) { writer.U32(block); }
        writer.U32(Crc32C.Compute(writer.Written[start..]));
    }

    /// <summary>Returns how many of the bytes precede the first damaged or incomplete block.</summary>
    /// <param name="offset">The position of the bytes, at the start of a block.</param>
    /// <param name="bytes">The bytes to check.</param>
    public int CountIntact(int offset, ReadOnlySpan<byte> bytes)
    {
        int intact = 0;
        while (Math.Min(BlockBytes, Length - offset - intact) is > 0 and int count && count <= bytes.Length - intact
            && Crc32C.Compute(bytes.Slice(intact, count)) == Blocks[(offset + intact) / BlockBytes])
        {
            intact += count;
        }

        return intact;
    }
}
