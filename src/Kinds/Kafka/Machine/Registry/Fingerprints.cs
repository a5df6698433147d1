using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>Converts the hashes that identify schemas.</summary>
public static class Fingerprints
{
    internal const int Length = 16;

    /// <summary>Returns the fingerprint in the first 16 bytes.</summary>
    public static UInt128 Of(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadUInt128LittleEndian(bytes);

    /// <summary>Returns the 16 bytes of a fingerprint.</summary>
    public static byte[] BytesOf(UInt128 fingerprint)
    {
        byte[] bytes = new byte[Length];
        BinaryPrimitives.WriteUInt128LittleEndian(bytes, fingerprint);
        return bytes;
    }

    internal static UInt128 Read(ref ByteReader from) => from.Raw(Length) is { IsEmpty: false } bytes ? Of(bytes) : 0;
}
