using System.Buffers.Binary;
using System.IO.Compression;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>
/// A definitions file as the command line sends it: length i32 | Brotli. Ten thousand queues with their bindings would
/// otherwise exceed the client port's limit for a request.
/// </summary>
internal static class PackedFile
{
    private const int Quality = 5;
    private const int Window = 22;

    /// <summary>Compresses a file.</summary>
    public static byte[] Pack(ReadOnlyMemory<byte> file)
    {
        byte[] packed = new byte[sizeof(int) + BrotliEncoder.GetMaxCompressedLength(file.Length)];
        BinaryPrimitives.WriteInt32LittleEndian(packed, file.Length);
        return BrotliEncoder.TryCompress(file.Span, packed.AsSpan(sizeof(int)), out int length, Quality, Window)
            ? packed[..(sizeof(int) + length)]
            : throw new IOException("The file cannot be compressed.");
    }

    /// <summary>Returns the file.</summary>
    /// <exception cref="ManagementException">The bytes are not a packed file.</exception>
    public static byte[] Unpack(ReadOnlySpan<byte> packed)
    {
        if (BinaryPrimitives.TryReadInt32LittleEndian(packed, out int size)
            && size is >= 0 and <= DefinitionsFile.MaxBytes)
        {
            byte[] file = new byte[size];
            bool isWhole = BrotliDecoder.TryDecompress(packed[sizeof(int)..], file, out int length) && length == size;
            if (isWhole || size == 0) { return file; }
        }

        throw ManagementException.Invalid("The request is malformed.");
    }
}
