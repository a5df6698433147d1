using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>What is in a value file.</summary>
/// <param name="Path">The file.</param>
/// <param name="Length">Bytes.</param>
/// <param name="Number">The number it was written under.</param>
/// <param name="Values">Values in it, whether or not a table still points to them.</param>
/// <param name="ValueBytes">Bytes of them, without what stands before each.</param>
/// <param name="Damage">Empty if every byte is as it was written.</param>
public sealed record ValueFileReport(string Path, long Length, ulong Number, long Values, long ValueBytes, ImmutableArray<FileDamage> Damage);

/// <summary>Reads a value file for people, without its engine: what is damaged is told, and the rest is read as far as it can be found.</summary>
public static class ValueInspector
{
    /// <summary>True if a file is named as value files are.</summary>
    public static bool IsName(string name) => ValueFormat.IsName(name);

    /// <summary>Reads the whole file.</summary>
    /// <exception cref="DiskException">The disk refused. Damage of the file is no exception but an item of the report.</exception>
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
        if (ValueFormat.CheckHeader(header.AsSpan(0, count), number) is { } wrong) { damage.Add(new(0, wrong)); }

        long? end = ValueFormat.HasHashes(header) ? ValueHashes.ReadStart(file, number) : length;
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
