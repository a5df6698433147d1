using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.S3.Machine.Bodies;

/// <summary>Identifies the bytes of one PUT or one part. An id is never used twice.</summary>
/// <param name="Slot">The hash slot of the bucket's name.</param>
/// <param name="Epoch">The epoch of the index when the upload began.</param>
/// <param name="Run">A random number that identifies the run of the member that took the upload.</param>
/// <param name="Counter">Counts the uploads of that run.</param>
public readonly record struct BodyId(ushort Slot, uint Epoch, ulong Run, ulong Counter)
{
    /// <summary>The length of an encoded id.</summary>
    public const int Bytes = 22;

    /// <summary>Reads an id. A failure shows in the reader.</summary>
    public static BodyId Read(ref ByteReader reader) => reader.Raw(Bytes) is { Length: Bytes } bytes
        ? new(
            BinaryPrimitives.ReadUInt16BigEndian(bytes), BinaryPrimitives.ReadUInt32BigEndian(bytes[2..]),
            BinaryPrimitives.ReadUInt64BigEndian(bytes[6..]), BinaryPrimitives.ReadUInt64BigEndian(bytes[14..]))
        : default;

    /// <summary>Writes the id in big-endian order, so that it can be part of a row's key.</summary>
    public void Write(ByteWriter writer)
    {
        Span<byte> bytes = writer.Reserve(Bytes);
        BinaryPrimitives.WriteUInt16BigEndian(bytes, Slot);
        BinaryPrimitives.WriteUInt32BigEndian(bytes[2..], Epoch);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[6..], Run);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[14..], Counter);
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Slot:x}-{Epoch:x}-{Run:x16}-{Counter:x}";
}
