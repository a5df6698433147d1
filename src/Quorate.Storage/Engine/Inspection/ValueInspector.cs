using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>The contents of a value file (a blob file), which stores long values outside the tables.</summary>
/// <param name="Path">The file.</param>
/// <param name="Length">The file size in bytes.</param>
/// <param name="Number">The file number.</param>
/// <param name="Values">The number of values, whether or not a table still points to them.</param>
/// <param name="ValueBytes">
/// The stored size of the values, excluding the length and checksum that precede each value.
/// </param>
/// <param name="Damage">The defects found; empty if the file is intact.</param>
public sealed record ValueFileReport(string Path, long Length, ulong Number, long Values, long ValueBytes, ImmutableArray<FileDamage> Damage);

/// <summary>
/// Reads a value file for display, without opening its engine. It reports damage and continues where it can.
/// </summary>
public static class ValueInspector
{
    /// <summary>True if the name is that of a value file.</summary>
    public static bool IsValueFileName(string name) => ValueFormat.IsName(name);

    /// <summary>Reads the whole file.</summary>
    /// <exception cref="DiskException">An I/O operation failed. Damage is reported in the result instead.</exception>
    public static ValueFileReport Inspect(IFileSystem files, string path)
    {
        using IFile file = files.Open(path, OpenMode.Read);
        try
        {
            return Inspect(file, path);
        }
        catch (CorruptFileException damage)
        {
            // An encrypted page cannot be read.
            ulong number = TableInspector.NumberOf(path) ?? 0;
            return new(path, file.Length, number, 0, 0, [new(damage.Offset, damage.Defect)]);
        }
    }

    private static ValueFileReport Inspect(IFile file, string path)
    {
        long length = file.Length;
        byte[] header = new byte[ValueFormat.HeaderBytes];
        int count = file.Read(0, header);
        ulong number = TableInspector.NumberOf(path) ?? BinaryPrimitives.ReadUInt64LittleEndian(header.AsSpan(12));
        var damage = new List<FileDamage>();
        if (ValueFormat.CheckHeader(header.AsSpan(0, count), number) is { } headerDefect)
        {
            damage.Add(new(0, headerDefect));
        }

        long? end = ValueFormat.HasHashes(header) ? ValueHashes.ReadHashesOffset(file, number) : length;
        var scan = new ValueScan(file, number, length, ValueFormat.HeaderBytes);
        (long values, long bytes) = (0, 0);
        while (!scan.IsAtEnd)
        {
            long offset = scan.Offset;
            if (scan.Next() is { } defect)
            {
                damage.Add(new(offset, $"a value {defect}"));
                continue;
            }

            if (offset >= end) { continue; }
            values++;
            bytes += scan.Offset - offset - ValueFormat.PrefixBytes;
        }

        if (end is null && damage.Count == 0) { damage.Add(new(length, "the trailer is missing")); }
        return new(path, length, number, values, bytes, [.. damage]);
    }
}
