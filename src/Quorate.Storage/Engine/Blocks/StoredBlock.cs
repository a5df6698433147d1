using System.Buffers.Binary;
using K4os.Compression.LZ4;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>Encodes and decodes the on-disk form of a block: compression and checksum.</summary>
/// <remarks>
/// A <see cref="BlockHandle"/> is a block's offset and length. Format version 1: bytes | crc32c u32. From version 2 on:
/// bytes | kind u8 | crc32c u32. For kind 1 the bytes are length varint | LZ4 block. The checksum covers the file
/// number, the offset, the bytes and the kind. A handle's length counts only the bytes.
/// </remarks>
internal static class StoredBlock
{
    public const int ChecksumBytes = sizeof(uint);
    public const byte Raw = 0;
    public const byte Compressed = 1;
    public const long MaxRatio = 255; // The maximum compression ratio of LZ4.

    private const int MinSavingDivisor = 8; // Decompression is worth its time only if the block shrinks by an eighth.
    private const int MaxLengthBytes = 5;

    /// <summary>Returns the size on disk, including the trailer, for a handle's length.</summary>
    public static int SizeOnDisk(uint version, int length) => checked(length + (version == TableFormat.PlainVersion ? 0 : 1) + ChecksumBytes);

    /// <summary>Verifies a block that was read from a file, and decompresses it.</summary>
    /// <param name="block">
    /// The block with its trailer. The caller owns the block. If it is compressed, it is released and replaced by the
    /// decompressed block.
    /// </param>
    /// <param name="file">The file's number.</param>
    /// <param name="handle">The block's location.</param>
    /// <param name="version">The file's format version.</param>
    /// <param name="pool">Provides the memory for decompression; null to allocate it.</param>
    /// <returns>
    /// A description of the defect, which completes a sentence that starts with "the block"; null if the block is
    /// valid.
    /// </returns>
    public static string? VerifyAndDecode(
        ref Block block, ulong file, BlockHandle handle, uint version, BlockPool? pool)
    {
        ReadOnlySpan<byte> checksummed = block.Span[..^ChecksumBytes];
        uint expected = BinaryPrimitives.ReadUInt32LittleEndian(block.Span[^ChecksumBytes..]);
        if (expected != Checksum(file, handle.Offset, checksummed)) { return "has a wrong checksum"; }
        byte kind = version == TableFormat.PlainVersion ? Raw : checksummed[^1];
        block.Truncate(handle.Length);
        return kind switch
        {
            Raw => null,
            Compressed => Decompress(ref block, pool),
            _ => $"is of kind {kind}, which is not known",
        };
    }

    /// <summary>Appends a block to a file's write buffer.</summary>
    /// <param name="writer">The buffer.</param>
    /// <param name="file">The file's number.</param>
    /// <param name="offset">The block's offset in the file.</param>
    /// <param name="block">The block.</param>
    /// <param name="version">The file's format version.</param>
    /// <param name="compresses">True to compress the block if that saves enough.</param>
    public static BlockHandle Write(ByteWriter writer, ulong file, long offset, ReadOnlySpan<byte> block, uint version, bool compresses)
    {
        int start = writer.Length;
        byte kind = compresses && TryCompress(writer, block) ? Compressed : Raw;
        if (kind == Raw) { writer.Raw(block); }
        int length = writer.Length - start;
        if (version != TableFormat.PlainVersion) { writer.U8(kind); }
        writer.U32(Checksum(file, offset, writer.Written[start..]));
        return new(offset, length);
    }

    private static bool TryCompress(ByteWriter writer, ReadOnlySpan<byte> block)
    {
        int start = writer.Length;
        int limit = block.Length - (block.Length / MinSavingDivisor) - MaxLengthBytes;
        if (limit <= 0) { return false; }
        writer.VarUInt((ulong)block.Length);
        int dataStart = writer.Length;
        int compressed = LZ4Codec.Encode(block, writer.Reserve(limit));
        writer.Truncate(compressed > 0 ? dataStart + compressed : start);
        return compressed > 0;
    }

    // The stored length is untrusted, so it is checked against the maximum ratio before memory is allocated.
    private static string? Decompress(ref Block block, BlockPool? pool)
    {
        var reader = new ByteReader(block.Span);
        ulong length = reader.VarUInt();
        ReadOnlySpan<byte> compressed = block.Span[reader.Offset..];
        if (reader.Failed || length > int.MaxValue || (long)length > MaxRatio * compressed.Length) { return $"says it has {length} bytes"; }
        Block decompressed = pool?.Rent((int)length) ?? new Block((int)length);
        if (LZ4Codec.Decode(compressed, decompressed.Span) != (int)length)
        {
            decompressed.Release();
            return $"cannot be unpacked to {length} bytes";
        }

        block.Release();
        block = decompressed;
        return null;
    }

    // The checksum covers the block's location, which detects misdirected reads and writes.
    private static uint Checksum(ulong file, long offset, ReadOnlySpan<byte> bytes)
    {
        Span<byte> location = stackalloc byte[16];
        BinaryPrimitives.WriteUInt64LittleEndian(location, file);
        BinaryPrimitives.WriteInt64LittleEndian(location[8..], offset);
        return Crc32C.Append(Crc32C.Compute(location), bytes);
    }
}
