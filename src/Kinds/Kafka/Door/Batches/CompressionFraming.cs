using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Batches;

/// <summary>
/// Checks what our decompressors tolerate and those of consumers do not: a stream that is cut off behind its last
/// record, bytes behind its end, and options that Kafka's Java client lacks.
/// </summary>
internal static class CompressionFraming
{
    private const uint Lz4Magic = 0x184D2204;

    /// <summary>Whether every consumer can read the records that <see cref="RecordCodec"/> has decompressed.</summary>
    /// <param name="codec">The codec of the batch.</param>
    /// <param name="packed">The compressed records.</param>
    /// <param name="length">Their length after decompression.</param>
    public static bool IsPortable(CompressionCodec codec, ReadOnlySpan<byte> packed, int length) => codec switch
    {
        // A gzip member ends with the length of its content, and librdkafka reads only one member.
        CompressionCodec.Gzip => packed.Length >= 4 && BinaryPrimitives.ReadInt32LittleEndian(packed[^4..]) == length,
        CompressionCodec.Lz4 => IsOneLz4Frame(packed, length),
        _ => true,
    };

    // https://github.com/lz4/lz4/blob/dev/doc/lz4_Frame_format.md
    private static bool IsOneLz4Frame(ReadOnlySpan<byte> packed, int length)
    {
        const int BlockChecksums = 0x10, ContentSize = 0x08, ContentChecksum = 0x04;
        const int Required = 0x60; // Version 1, independent blocks, no dictionary.
        var frame = new ByteReader(packed);
        (uint magic, int flags, int blockSize) = (frame.U32(), frame.U8(), frame.U8());
        if (magic != Lz4Magic || (flags & ~(BlockChecksums | ContentSize | ContentChecksum)) != Required
            || blockSize is not (0x40 or 0x50 or 0x60 or 0x70)
            || ((flags & ContentSize) != 0 && frame.U64() != (ulong)length))
        {
            return false;
        }

        frame.U8(); // The decompressor has verified the checksums.
        for (uint block = frame.U32(); block != 0; block = frame.U32())
        {
            int bytes = (int)(block & int.MaxValue); // The top bit marks a block that is not compressed.
            if (bytes == 0 || bytes > 1 << (8 + (blockSize >> 3))) { return false; }
            frame.Raw(bytes + ((flags & BlockChecksums) != 0 ? 4 : 0));
        }

        if ((flags & ContentChecksum) != 0) { frame.U32(); }
        return frame.AtEnd;
    }
}
