using System.Buffers.Binary;
using System.IO.Compression;
using System.Runtime.InteropServices;
using K4os.Compression.LZ4.Streams;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Snappier;
using ZstdSharp;

namespace Quorate.Kafka.Machine.Records;

/// <summary>
/// Compresses and decompresses the records of batches. To be asked before the log or beside it, never where a command is applied: another version of a library may read what this
/// one does not, and replicas would differ.
/// </summary>
public static class RecordCodec
{
    /// <summary>Most bytes of records that are decompressed: of a few bytes some codecs make a gigabyte.</summary>
    public const int MostBytes = 64 * 1024 * 1024;

    private const int PieceBytes = 64 * 1024;
    private const int MaxDoubledBytes = 4 * 1024 * 1024;
    internal const int MaxSnappyRatio = 32; // The densest element of a block makes 64 bytes of 3.

    // What Java's snappy puts in front: its name, its version and the first one that reads it. Blocks follow, each behind its length.
    private static ReadOnlySpan<byte> SnappyHeader => [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1];

    /// <summary>The records of a batch, no longer compressed.</summary>
    /// <param name="header">Its header.</param>
    /// <param name="batch">All of it.</param>
    /// <param name="records">A part of the batch, if it is not compressed.</param>
    /// <returns>False if they cannot be read, or are too many.</returns>
    public static bool TryUnpack(scoped in BatchHeader header, ReadOnlySpan<byte> batch, out ReadOnlySpan<byte> records)
    {
        records = batch[BatchHeader.Bytes..header.Length];
        if ((header.Attributes & BatchAttributes.Codec) == 0) { return true; }
        var unpacked = new ByteWriter();
        if (Unpack(header.Codec, records.ToArray(), unpacked, MostBytes) != StreamError.None) { return false; }
        records = unpacked.Written;
        return true;
    }

    /// <summary>Decompresses records.</summary>
    /// <param name="codec">How they are compressed.</param>
    /// <param name="packed">What follows the header of the batch.</param>
    /// <param name="to">An empty writer, which receives them.</param>
    /// <param name="limit">The maximum number of bytes to write.</param>
    /// <returns>MessageTooLarge if they exceed the limit, InvalidRecord if they cannot be read, or None.</returns>
    public static StreamError Unpack(CompressionCodec codec, ReadOnlyMemory<byte> packed, ByteWriter to, int limit)
    {
        try
        {
            bool fits = codec == CompressionCodec.Snappy
                ? UnpackSnappy(packed.Span, to, limit)
                : UnpackStream(codec, packed, to, limit);
            return fits ? StreamError.None : StreamError.MessageTooLarge;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return StreamError.InvalidRecord; // Each library has exceptions of its own for what is not in its format.
        }
    }

    /// <summary>Compresses records as a batch's attributes say.</summary>
    public static byte[] Pack(BatchAttributes attributes, ReadOnlySpan<byte> records)
    {
        var packed = new MemoryStream();
        switch ((int)(attributes & BatchAttributes.Codec))
        {
            case 0:
                return records.ToArray();
            case 1:
                using (var gzip = new GZipStream(packed, CompressionLevel.Optimal, leaveOpen: true)) { gzip.Write(records); }
                return packed.ToArray();
            case 2:
                byte[] block = Snappy.CompressToArray(records);
                byte[] length = new byte[4];
                BinaryPrimitives.WriteInt32BigEndian(length, block.Length);
                return [.. SnappyHeader, .. length, .. block];
            case 3:
                // Java reads no other frames: blocks that stand alone, no length of the whole.
                using (LZ4EncoderStream lz4 = LZ4Stream.Encode(packed, new LZ4EncoderSettings { ChainBlocks = false, BlockSize = PieceBytes }, leaveOpen: true)) { lz4.Write(records); }
                return packed.ToArray();
            case 4:
                using (var zstd = new Compressor()) { return zstd.Wrap(records).ToArray(); }
            default:
                throw new NotSupportedException($"no codec {attributes}");
        }
    }

    /// <summary>Opens a stream of decompressed records, for every codec but Snappy.</summary>
    internal static Stream Decompress(CompressionCodec codec, ReadOnlyMemory<byte> packed)
    {
        if (!MemoryMarshal.TryGetArray(packed, out ArraySegment<byte> bytes)) { bytes = packed.ToArray(); }
        var source = new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false);
        return codec switch
        {
            CompressionCodec.Gzip => new GZipStream(source, CompressionMode.Decompress),
            CompressionCodec.Lz4 => LZ4Stream.Decode(source),
            CompressionCodec.Zstd => new DecompressionStream(source),
            _ => throw new InvalidDataException($"no codec {codec}"),
        };
    }

    private static bool UnpackStream(CompressionCodec codec, ReadOnlyMemory<byte> packed, ByteWriter to, int limit)
    {
        using Stream unpacked = Decompress(codec, packed);
        bool isMeasured = false;
        while (to.Length < limit)
        {
            if (!isMeasured && to.Length >= MaxDoubledBytes)
            {
                // Further doubling would hold one and a half times the records at once.
                isMeasured = true;
                to.GetSpan(Math.Min(limit, Measure(codec, packed, limit) + 1) - to.Length);
            }

            Span<byte> room = to.GetSpan(1);
            int read = unpacked.Read(room[..Math.Min(room.Length, limit - to.Length)]);
            if (read == 0) { return true; }
            to.Advance(read);
        }

        return unpacked.ReadByte() < 0;
    }

    private static int Measure(CompressionCodec codec, ReadOnlyMemory<byte> packed, int limit)
    {
        using Stream unpacked = Decompress(codec, packed);
        byte[] piece = new byte[PieceBytes];
        int length = 0;
        while (length < limit && unpacked.Read(piece) is > 0 and int read) { length += read; }
        return length;
    }

    // Of Java clients with their header; other clients write one block without any.
    private static bool UnpackSnappy(ReadOnlySpan<byte> packed, ByteWriter to, int limit)
    {
        if (!packed.StartsWith(SnappyHeader[..8])) { return UnpackBlock(packed, to, limit); }
        for (packed = packed[SnappyHeader.Length..]; packed.Length > 0;)
        {
            int length = BinaryPrimitives.ReadInt32BigEndian(packed);
            if (!UnpackBlock(packed.Slice(4, length), to, limit)) { return false; }
            packed = packed[(4 + length)..];
        }

        return true;
    }

    private static bool UnpackBlock(ReadOnlySpan<byte> block, ByteWriter to, int limit)
    {
        int length = Snappy.GetUncompressedLength(block);
        if (length < 0 || length / MaxSnappyRatio > block.Length) { throw new InvalidDataException("wrong length"); }
        if (length > limit - to.Length) { return false; }
        if (Snappy.Decompress(block, to.Reserve(length)) != length) { throw new InvalidDataException("cut off"); }
        return true;
    }
}
