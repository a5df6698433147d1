using System.Buffers.Binary;
using System.IO.Hashing;

namespace Quorate.Core;

/// <summary>
/// The hashes by which incremental backups detect unchanged rows. SST files and backups store them, so the algorithms
/// must not change.
/// </summary>
public static class RowHash
{
    /// <summary>The length of a fingerprint.</summary>
    public const int Bytes = 16;

    /// <summary>Hashes a value.</summary>
    public static ulong OfValue(ReadOnlySpan<byte> value) => XxHash3.HashToUInt64(value);

    /// <summary>Returns the fingerprint of a row: its length in the high 32 bits, and a hash in the others.</summary>
    public static UInt128 Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Of(key, value.Length, OfValue(value));

    /// <summary>Returns the same fingerprint from the value's length and hash.</summary>
    public static UInt128 Of(ReadOnlySpan<byte> key, int valueLength, ulong valueHash)
    {
        Span<byte> combined = stackalloc byte[Bytes + sizeof(ulong)];
        BinaryPrimitives.WriteUInt128LittleEndian(combined, XxHash128.HashToUInt128(key));
        BinaryPrimitives.WriteUInt64LittleEndian(combined[Bytes..], valueHash);
        return (XxHash128.HashToUInt128(combined) >> 32) | ((UInt128)(key.Length + valueLength) << 96);
    }

    /// <summary>The length of the key and the value of a row.</summary>
    public static long LengthOf(UInt128 fingerprint) => (long)(fingerprint >> 96);

    /// <summary>Hashes the fingerprints of consecutive rows, or other bytes.</summary>
    public static UInt128 Digest(ReadOnlySpan<byte> bytes) => XxHash128.HashToUInt128(bytes);

    /// <summary>Appends a fingerprint or a digest.</summary>
    public static void Write(ByteWriter to, UInt128 hash) =>
        BinaryPrimitives.WriteUInt128LittleEndian(to.Reserve(Bytes), hash);

    /// <summary>Reads a fingerprint or a digest.</summary>
    public static UInt128 Read(ref ByteReader from) => new(lower: from.U64(), upper: from.U64());
}
