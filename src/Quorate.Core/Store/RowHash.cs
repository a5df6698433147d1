using System.Buffers.Binary;
using System.IO.Hashing;

namespace Quorate.Core;

/// <summary>
/// The hashes by which incremental backups detect unchanged rows. SST files and backups store these hashes, so the
/// algorithms must not change.
/// </summary>
public static class RowHash
{
    /// <summary>The length of a row's fingerprint, in bytes.</summary>
    public const int Bytes = 16;

    /// <summary>Hashes a value.</summary>
    public static ulong OfValue(ReadOnlySpan<byte> value) => XxHash3.HashToUInt64(value);

    /// <summary>
    /// Returns the fingerprint of a row: the row's length in the high 32 bits, and a hash in the low 96 bits.
    /// </summary>
    public static UInt128 Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Of(key, value.Length, OfValue(value));

    /// <summary>Returns the fingerprint of a row, given its key and the length and hash of its value.</summary>
    public static UInt128 Of(ReadOnlySpan<byte> key, int valueLength, ulong valueHash)
    {
        Span<byte> combined = stackalloc byte[Bytes + sizeof(ulong)];
        BinaryPrimitives.WriteUInt128LittleEndian(combined, XxHash128.HashToUInt128(key));
        BinaryPrimitives.WriteUInt64LittleEndian(combined[Bytes..], valueHash);
        return (XxHash128.HashToUInt128(combined) >> 32) | ((UInt128)(key.Length + valueLength) << 96);
    }

    /// <summary>Returns the combined length of a row's key and value, from the row's fingerprint.</summary>
    public static long LengthOf(UInt128 fingerprint) => (long)(fingerprint >> 96);

    /// <summary>Hashes the fingerprints of consecutive rows, or other bytes.</summary>
    public static UInt128 Digest(ReadOnlySpan<byte> bytes) => XxHash128.HashToUInt128(bytes);

    /// <summary>Appends a fingerprint or a digest.</summary>
    public static void Write(ByteWriter to, UInt128 hash) =>
        BinaryPrimitives.WriteUInt128LittleEndian(to.Reserve(Bytes), hash);

    /// <summary>Reads a fingerprint or a digest.</summary>
    public static UInt128 Read(ref ByteReader from) => new(lower: from.U64(), upper: from.U64());
}
