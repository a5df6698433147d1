using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// A pointer from a table to a value in a value file (a blob file). Such a value is either bulk
/// (<see cref="EngineKeys.IsBulk"/>) or large (<see cref="EngineKeys.HeadLength"/>).
/// </summary>
/// <param name="File">The number of the value file.</param>
/// <param name="Offset">The offset of the value's prefix (length and checksum).</param>
/// <param name="Length">The stored size of the value in bytes; 0 if the pointer refers to no value.</param>
/// <param name="LargeLength">The uncompressed length of a large value; 0 for a bulk value.</param>
internal readonly record struct ValuePointer(ulong File, long Offset, int Length, int LargeLength = 0)
{
    public bool IsNone => Length == 0;

    // A large value keeps its first bytes (its head) in the table, may be compressed, and is cached. A bulk value has
    // no head, and is neither compressed nor cached.
    public bool IsLarge => LargeLength > 0;

    public bool IsCompressed => LargeLength > Length;

    public int ValueLength => IsLarge ? LargeLength : Length;

    // The size in the file, including the length and checksum prefix.
    public int StoredBytes => checked(ValueFormat.PrefixBytes + Length);

    public void Write(ByteWriter writer, ReadOnlySpan<byte> head)
    {
        writer.VarUInt(File);
        writer.VarUInt((ulong)Offset);
        writer.VarUInt((ulong)Length);
        if (!IsLarge) { return; }
        writer.VarUInt((ulong)(LargeLength - Length));
        writer.Raw(head);
    }

    public static bool TryRead(ReadOnlySpan<byte> bytes, out ValuePointer pointer, out ReadOnlySpan<byte> head)
    {
        var reader = new ByteReader(bytes);
        ulong file = reader.VarUInt();
        ulong offset = reader.VarUInt();
        int length = reader.ReadCount(BlockBuilder.SeparatedFlag - 1);
        int largeLength = reader.AtEnd ? 0 : length + reader.ReadCount(BlockBuilder.SeparatedFlag - 1);
        head = reader.Raw(reader.Remaining);
        bool isValid = !reader.Failed && length > 0 && offset <= long.MaxValue / 2
            && head.Length <= largeLength && largeLength <= StoredBlock.MaxRatio * length;
        pointer = isValid ? new(file, (long)offset, length, largeLength) : default;
        return isValid;
    }
}

/// <summary>A table's references to one value file.</summary>
/// <param name="File">The file's number.</param>
/// <param name="Length">The file's size.</param>
/// <param name="Values">The number of the file's values that the table points to.</param>
/// <param name="Bytes">The stored size of those values, including their prefixes.</param>
internal readonly record struct ValueFileUsage(ulong File, long Length, long Values, long Bytes)
{
    public void Write(ByteWriter writer)
    {
        writer.VarUInt(File);
        writer.VarUInt((ulong)Length);
        writer.VarUInt((ulong)Values);
        writer.VarUInt((ulong)Bytes);
    }

    // Returns null unless the entries are consistent and sorted by file number.
    public static ValueFileUsage[]? TryRead(ref ByteReader reader)
    {
        var uses = new ValueFileUsage[reader.ReadCount(reader.Remaining / 4)];
        for (int i = 0; i < uses.Length; i++)
        {
            (ulong file, ulong length, ulong values, ulong bytes) = (reader.VarUInt(), reader.VarUInt(), reader.VarUInt(), reader.VarUInt());
            bool isValid = length <= long.MaxValue && bytes <= length && values <= bytes && (i == 0 || file > uses[i - 1].File);
            if (!isValid) { return null; }
            uses[i] = new(file, (long)length, (long)values, (long)bytes);
        }

        return uses;
    }
}

/// <summary>The format of a value file: a header, then the values in key order, then optionally their hashes.</summary>
/// <remarks>
/// Header: magic u64 | version u32 | number u64 | crc u32.
/// Value: length u32 | crc32c u32 of (number u64, offset u64, length u32, bytes) | bytes.
/// Each value is preceded by its length, so a file can be read without the tables that point into it.
/// </remarks>
internal static class ValueFormat
{
    public const ulong Magic = 0x314C41564D4C5251; // "QRLMVAL1"
    public const uint Version = 1;
    public const uint HashesVersion = 2; // Adds the hashes of the values, which are stored after the last value.
    public const int HeaderBytes = 24;
    public const int PrefixBytes = 8; // The length and the checksum before each value.
    public const string Extension = ".val";

    public static string NameOf(ulong number) => $"{number:x16}{Extension}";

    public static bool IsName(string name) => TableFormat.IsNumberedFileName(name, Extension);

    public static void WriteHeader(ByteWriter writer, ulong number, bool hasHashes)
    {
        int start = writer.Length;
        writer.U64(Magic);
        writer.U32(hasHashes ? HashesVersion : Version);
        writer.U64(number);
        writer.U32(Crc32C.Compute(writer.Written[start..]));
    }

    public static bool HasHashes(ReadOnlySpan<byte> header) =>
        BinaryPrimitives.ReadUInt32LittleEndian(header[8..]) == HashesVersion;

    // Returns a description of the header's defect, or null if it is valid.
    public static string? CheckHeader(ReadOnlySpan<byte> header, ulong number)
    {
        if (header.Length < HeaderBytes) { return "the header is cut short"; }
        if (BinaryPrimitives.ReadUInt64LittleEndian(header) != Magic) { return "the file is not a value file"; }
        if (BinaryPrimitives.ReadUInt32LittleEndian(header[20..]) != Crc32C.Compute(header[..20]))
        {
            return "the header's checksum does not match";
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(header[8..]);
        if (version is not (Version or HashesVersion))
        {
            return $"format version {version} is not known, only {Version} to {HashesVersion}";
        }

        ulong headerNumber = BinaryPrimitives.ReadUInt64LittleEndian(header[12..]);
        return headerNumber == number ? null : $"this is file {headerNumber:x16}, expected {number:x16}";
    }

    public static void WritePrefix(ByteWriter writer, ulong number, long offset, ReadOnlySpan<byte> value)
    {
        writer.U32((uint)value.Length);
        writer.U32(Checksum(number, offset, value));
    }

    // Returns null if the stored value is valid, or else its defect as a phrase that completes a message beginning with
    // "the value".
    public static string? CheckValue(ReadOnlySpan<byte> stored, ulong number, long offset)
    {
        if (stored.Length < PrefixBytes) { return "is cut short"; }
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(stored);
        if (length != (uint)(stored.Length - PrefixBytes)) { return $"says it has {length} bytes, not {stored.Length - PrefixBytes}"; }
        uint expected = BinaryPrimitives.ReadUInt32LittleEndian(stored[4..]);
        return expected == Checksum(number, offset, stored[PrefixBytes..]) ? null : "has a wrong checksum";
    }

    // The checksum covers the value's location, which detects misdirected reads and writes.
    private static uint Checksum(ulong number, long offset, ReadOnlySpan<byte> value)
    {
        Span<byte> location = stackalloc byte[20];
        BinaryPrimitives.WriteUInt64LittleEndian(location, number);
        BinaryPrimitives.WriteInt64LittleEndian(location[8..], offset);
        BinaryPrimitives.WriteInt32LittleEndian(location[16..], value.Length);
        return Crc32C.Append(Crc32C.Compute(location), value);
    }
}
