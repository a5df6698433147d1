using System.Buffers;
using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>The manifest's entry for a table file.</summary>
/// <param name="Number">
/// The file number, which determines the file name and is covered by each checksum. An engine never reuses a number
/// that its manifest has listed.
/// </param>
/// <param name="Length">The file size in bytes.</param>
/// <param name="Records">The number of records, including tombstones.</param>
/// <param name="Smallest">The inclusive lower bound of the table's visible keys and range tombstones.</param>
/// <param name="End">
/// The exclusive upper bound. After a shard split, the bounds may be narrower than the file's contents, and the keys
/// outside them are not visible.
/// </param>
internal sealed record TableInfo(ulong Number, long Length, ulong Records, byte[] Smallest, byte[] End)
{
    public string Name => TableFormat.NameOf(Number);

    // Narrows the bounds, or returns null if nothing remains. An empty upper bound means no bound.
    public TableInfo? ClipTo(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        byte[] smallest = lower.SequenceCompareTo(Smallest) > 0 ? lower.ToArray() : Smallest;
        byte[] end = !upper.IsEmpty && upper.SequenceCompareTo(End) < 0 ? upper.ToArray() : End;
        return smallest.AsSpan().SequenceCompareTo(end) < 0 ? this with { Smallest = smallest, End = end } : null;
    }

    public bool Overlaps(TableInfo other) => Overlaps(other.Smallest, other.End);

    public bool Overlaps(ReadOnlySpan<byte> smallest, ReadOnlySpan<byte> end) =>
        Smallest.AsSpan().SequenceCompareTo(end) < 0 && smallest.SequenceCompareTo(End) < 0;

    public bool IsInBounds(ReadOnlySpan<byte> key) => Smallest.AsSpan().SequenceCompareTo(key) <= 0 && key.SequenceCompareTo(End) < 0;
}

/// <summary>The location of a block. The length excludes the trailer.</summary>
internal readonly record struct BlockHandle(long Offset, int Length)
{
    public void Write(ByteWriter writer)
    {
        writer.VarUInt((ulong)Offset);
        writer.VarUInt((ulong)Length);
    }

    // Returns false unless the bytes are the handle of a block that ends within the limit.
    public static bool TryRead(ReadOnlySpan<byte> bytes, long limit, out BlockHandle handle)
    {
        var reader = new ByteReader(bytes);
        ulong offset = reader.VarUInt();
        ulong length = reader.VarUInt();
        bool fits = reader.AtEnd && IsWithin(offset, length, limit);
        handle = fits ? new BlockHandle((long)offset, (int)length) : default;
        return fits;
    }

    public static bool IsWithin(ulong offset, ulong length, long limit) =>
        limit >= StoredBlock.ChecksumBytes && length <= int.MaxValue - 1 - StoredBlock.ChecksumBytes
        && offset <= (ulong)limit && length + StoredBlock.ChecksumBytes <= (ulong)limit - offset;
}

/// <summary>The end of a table file, which locates the filter, the properties and the index.</summary>
internal readonly record struct TableFooter(BlockHandle Filter, BlockHandle Properties, BlockHandle Index, int IndexDepth, uint Version)
{
    public const int Bytes = 64;

    public void Write(ByteWriter writer, ulong number)
    {
        int start = writer.Length;
        writer.U64((ulong)Filter.Offset);
        writer.U32((uint)Filter.Length);
        writer.U64((ulong)Properties.Offset);
        writer.U32((uint)Properties.Length);
        writer.U64((ulong)Index.Offset);
        writer.U32((uint)Index.Length);
        writer.U32((uint)IndexDepth);
        writer.U64(number);
        writer.U32(Version);
        writer.U32(Crc32C.Compute(writer.Written[start..]));
        writer.U64(TableFormat.Magic);
    }

    // Returns a description of the footer's defect, or null if it is valid.
    public static string? TryRead(ReadOnlySpan<byte> bytes, ulong number, long fileLength, out TableFooter footer)
    {
        footer = default;
        if (BinaryPrimitives.ReadUInt64LittleEndian(bytes[56..]) != TableFormat.Magic)
        {
            return "the file does not end with a table footer";
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[52..]) != Crc32C.Compute(bytes[..52]))
        {
            return "the footer's checksum does not match";
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(bytes[48..]);
        if (version is < TableFormat.PlainVersion or > TableFormat.ValueHeadsVersion)
        {
            return $"format version {version} is not known, only {TableFormat.PlainVersion} to {TableFormat.ValueHeadsVersion}";
        }

        ulong storedNumber = BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..]);
        if (storedNumber != number) { return $"this is file {storedNumber:x16}, expected {number:x16}"; }

        long limit = fileLength - Bytes;
        uint depth = BinaryPrimitives.ReadUInt32LittleEndian(bytes[36..]);
        if (!TryReadHandle(bytes, limit, out BlockHandle filter)
            || !TryReadHandle(bytes[12..], limit, out BlockHandle properties)
            || !TryReadHandle(bytes[24..], limit, out BlockHandle index) || depth is < 1 or > TableFormat.MaxIndexDepth)
        {
            return "the footer points outside of the file";
        }

        footer = new TableFooter(filter, properties, index, (int)depth, version);
        return null;
    }

    private static bool TryReadHandle(ReadOnlySpan<byte> bytes, long limit, out BlockHandle handle)
    {
        ulong offset = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        bool fits = BlockHandle.IsWithin(offset, length, limit);
        handle = fits ? new BlockHandle((long)offset, (int)length) : default;
        return fits;
    }
}

/// <summary>The statistics and bounds that a table file stores about itself.</summary>
/// <param name="Records">The number of records, including tombstones.</param>
/// <param name="Tombstones">The number of tombstones.</param>
/// <param name="DataBlocks">The number of blocks that hold records.</param>
/// <param name="KeyBytes">The total uncompressed size of the keys in bytes.</param>
/// <param name="ValueBytes">The total size of the values in bytes, including the values in value files.</param>
/// <param name="Smallest">The first key.</param>
/// <param name="Largest">The last key.</param>
/// <param name="Ranges">
/// The range tombstones. They hide only the records of older files, never those of this file.
/// </param>
internal sealed record TableProperties(
    ulong Records, ulong Tombstones, ulong DataBlocks, ulong KeyBytes, ulong ValueBytes, byte[] Smallest, byte[] Largest, KeyRanges Ranges)
{
    // The latest logical write time, such as an MVCC revision, that the state machine has encoded in this table's keys,
    // or ulong.MaxValue if that time is unknown.
    public ulong MaxWriteTime { get; init; } = ulong.MaxValue;

    // The value files (blob files) that the table points into, sorted by file number.
    public ValueFileUsage[] Values { get; init; } = [];

    // Returns the inclusive lower and the exclusive upper bound of the keys and range tombstones.
    public (byte[] Smallest, byte[] End) Bounds()
    {
        byte[] end = [.. Largest, 0];
        if (Ranges.IsEmpty) { return (Smallest, end); }
        byte[] lower = Ranges[0].Lower;
        byte[] upper = Ranges[^1].Upper;
        return (lower.AsSpan().SequenceCompareTo(Smallest) < 0 ? lower : Smallest, upper.AsSpan().SequenceCompareTo(end) > 0 ? upper : end);
    }

    public void Write(ByteWriter writer, uint version)
    {
        writer.VarUInt(Records);
        writer.VarUInt(Tombstones);
        writer.VarUInt(DataBlocks);
        writer.VarUInt(KeyBytes);
        writer.VarUInt(ValueBytes);
        writer.Bytes(Smallest);
        writer.Bytes(Largest);
        if (version >= TableFormat.RangeTombstonesVersion) { Ranges.Write(writer); }
        if (version >= TableFormat.WriteTimeVersion) { writer.VarUInt(MaxWriteTime); }
        if (version < TableFormat.ValuePointersVersion) { return; }
        writer.VarUInt((ulong)Values.Length);
        foreach (ValueFileUsage use in Values) { use.Write(writer); }
    }

    public static TableProperties? TryRead(ReadOnlySpan<byte> bytes, uint version)
    {
        var reader = new ByteReader(bytes);
        TableProperties? properties = new(
            reader.VarUInt(), reader.VarUInt(), reader.VarUInt(), reader.VarUInt(), reader.VarUInt(),
            reader.Bytes().ToArray(), reader.Bytes().ToArray(), KeyRanges.None);
        if (version >= TableFormat.RangeTombstonesVersion) { properties = KeyRanges.TryRead(ref reader) is { } ranges ? properties with { Ranges = ranges } : null; }
        if (version >= TableFormat.WriteTimeVersion && properties is not null) { properties = properties with { MaxWriteTime = reader.VarUInt() }; }
        if (version >= TableFormat.ValuePointersVersion && properties is not null) { properties = ValueFileUsage.TryRead(ref reader) is { } values ? properties with { Values = values } : null; }
        return reader.AtEnd ? properties : null;
    }
}

/// <summary>The constants of the table file format. Files.md describes the whole format.</summary>
internal static class TableFormat
{
    public const ulong Magic = 0x315453534D4C5251; // "QRLMSST1"
    public const uint PlainVersion = 1;  // No block is compressed.
    public const uint CompressionVersion = 2; // Each block has a byte that says whether it is compressed.
    public const uint RangeTombstonesVersion = 3; // Adds range tombstones.
    public const uint WriteTimeVersion = 4;  // Adds TableProperties.MaxWriteTime.
    public const uint ValuePointersVersion = 5; // Adds pointers into value files.
    public const uint ValueHeadsVersion = 6;  // Adds pointers that are followed by the value's first bytes.
    public const int MaxIndexDepth = 32; // Each index level has at most half as many blocks as the level below it.
    public const string Extension = ".sst";

    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdef");

    public static string NameOf(ulong number) => $"{number:x16}{Extension}";

    public static bool IsTableFileName(string name) => IsNumberedFileName(name, Extension);

    public static bool IsNumberedFileName(string name, string extension) =>
        name.Length == 16 + extension.Length && name.EndsWith(extension, StringComparison.Ordinal)
        && !name.AsSpan(0, 16).ContainsAnyExcept(HexDigits);
}
