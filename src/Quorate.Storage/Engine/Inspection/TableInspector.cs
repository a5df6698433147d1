using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>A defect in a file.</summary>
/// <param name="Offset">The offset of the defect.</param>
/// <param name="Defect">A description of the defect.</param>
public sealed record FileDamage(long Offset, string Defect);

/// <summary>A block of a table file.</summary>
/// <param name="Offset">The offset of the block in the file.</param>
/// <param name="Length">The stored size of the block in bytes, without its checksum.</param>
/// <param name="Kind">"data", "index", "filter" or "properties".</param>
/// <param name="Records">
/// The number of records in a data block or of entries in an index block; 0 for other blocks.
/// </param>
/// <param name="UncompressedLength">
/// The size of the block in memory, which exceeds the stored size if the block is compressed.
/// </param>
public sealed record InspectedBlock(long Offset, int Length, string Kind, int Records, int UncompressedLength);

/// <summary>A record of a table file.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value; null for a tombstone or a value in a value file.</param>
/// <param name="Separated">The pointer to the value, if it is in a value file.</param>
public sealed record InspectedRecord(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value, InspectedPointer? Separated = null);

/// <summary>A pointer to a value in a value file.</summary>
/// <param name="File">The name of the value file.</param>
/// <param name="Offset">The offset in that file.</param>
/// <param name="Length">The stored size of the value in bytes.</param>
public sealed record InspectedPointer(string File, long Offset, int Length);

/// <summary>A table's references to one value file (a blob file).</summary>
/// <param name="Name">The file name, relative to the engine's directory.</param>
/// <param name="Length">The file size in bytes.</param>
/// <param name="Values">The number of values that the table points to.</param>
/// <param name="Bytes">The stored size of those values.</param>
public sealed record InspectedValueFileUse(string Name, long Length, long Values, long Bytes);

/// <summary>A deleted range.</summary>
/// <param name="Lower">The inclusive lower bound.</param>
/// <param name="Upper">The exclusive upper bound.</param>
public sealed record InspectedRange(ReadOnlyMemory<byte> Lower, ReadOnlyMemory<byte> Upper);

/// <summary>The contents of a table file.</summary>
/// <param name="Path">The file.</param>
/// <param name="Length">The file size in bytes.</param>
/// <param name="Number">The file number, from its name or else its footer; 0 if the footer cannot be read.</param>
/// <param name="Records">The record count from the properties block; 0 if that block is damaged.</param>
/// <param name="Tombstones">The number of those records that are tombstones.</param>
/// <param name="KeyBytes">The total size of the keys in bytes.</param>
/// <param name="ValueBytes">The total size of the values in bytes, including the values in value files.</param>
/// <param name="Smallest">The first key.</param>
/// <param name="Largest">The last key.</param>
/// <param name="RangeTombstones">The range tombstones, which hide the records of older files.</param>
/// <param name="Separated">The value files that the table's records point to.</param>
/// <param name="Blocks">All readable blocks. An index block follows its children.</param>
/// <param name="Damage">The defects found; empty if the file is intact.</param>
public sealed record TableReport(
    string Path, long Length, ulong Number, ulong Records, ulong Tombstones, ulong KeyBytes, ulong ValueBytes,
    ReadOnlyMemory<byte> Smallest, ReadOnlyMemory<byte> Largest, ImmutableArray<InspectedRange> RangeTombstones, ImmutableArray<InspectedValueFileUse> Separated,
    ImmutableArray<InspectedBlock> Blocks, ImmutableArray<FileDamage> Damage);

/// <summary>Reads a table file for display, without opening its engine. It reports damage and continues.</summary>
public static class TableInspector
{
    /// <summary>Reads a whole file, one block at a time.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The file. If its name has a file number, the footer must have the same number.</param>
    /// <param name="onRecord">
    /// Called for each readable record, in order; null if the caller needs only the report.
    /// </param>
    /// <exception cref="DiskException">An I/O operation failed. Damage is reported in the result instead.</exception>
    public static TableReport Inspect(IFileSystem files, string path, Action<InspectedRecord>? onRecord = null)
    {
        using IFile file = files.Open(path, OpenMode.Read);
        return new TableWalker(file, onRecord).Report();
    }

    // Returns the number in a file name, or null if it is not the name of a table or value file.
    internal static ulong? NumberOf(string path)
    {
        string name = path[(path.LastIndexOf('/') + 1)..];
        return EngineFiles.IsDataFileName(name) ? ulong.Parse(name.AsSpan(0, 16), NumberStyles.HexNumber, CultureInfo.InvariantCulture) : null;
    }

    private sealed class TableWalker(IFile file, Action<InspectedRecord>? onRecord)
    {
        private readonly List<InspectedBlock> _blocks = [];
        private readonly List<FileDamage> _damage = [];
        private readonly long _length = file.Length;
        private ulong _number;
        private uint _version;
        private TableProperties? _properties;
        private byte[]? _lastKey;

        public TableReport Report()
        {
            if (ReadFooter() is { } footer)
            {
                if (footer.Index.Length > 0) { VisitBlock(footer.Index, footer.IndexDepth); }
                ReadBlock(footer.Filter, "filter", 0)?.Release();
                ReadProperties(footer.Properties);
                CheckRecordCount(footer);
            }

            TableProperties properties = _properties ?? new(0, 0, 0, 0, 0, [], [], KeyRanges.None);
            return new(
                file.Path, _length, _number, properties.Records, properties.Tombstones, properties.KeyBytes, properties.ValueBytes, properties.Smallest,
                properties.Largest, [.. RangesOf(properties)], [.. properties.Values.Select(static use => new InspectedValueFileUse(ValueFormat.NameOf(use.File), use.Length, use.Values, use.Bytes))],
                [.. _blocks], [.. _damage]);
        }

        private static IEnumerable<InspectedRange> RangesOf(TableProperties properties)
        {
            for (int i = 0; i < properties.Ranges.Count; i++) { yield return new(properties.Ranges[i].Lower, properties.Ranges[i].Upper); }
        }

        private TableFooter? ReadFooter()
        {
            byte[] end = new byte[TableFooter.Bytes];
            if (_length < end.Length)
            {
                AddDamage(0, $"{_length} bytes are too short for a table file");
                return null;
            }

            if (ReadExactly(_length - end.Length, end) is { } unreadable)
            {
                AddDamage(_length - end.Length, $"the footer {unreadable}");
                return null;
            }

            // No manifest is available here, so the number comes from the file name, or else from the footer itself.
            ulong footerNumber = BinaryPrimitives.ReadUInt64LittleEndian(end.AsSpan(40));
            _number = NumberOf(file.Path) ?? footerNumber;
            string? defect = TableFooter.TryRead(end, _number, _length, out TableFooter footer);
            _version = footer.Version;
            if (defect is null) { return footer; }
            AddDamage(_length - end.Length, defect);
            return null;
        }

        private void VisitBlock(BlockHandle handle, int depth)
        {
            if (ReadBlock(handle, depth > 0 ? "index" : "data", depth) is not { } block) { return; }
            int records = 0;
            int uncompressedLength = block.Length;
            var cursor = new BlockCursor();
            try
            {
                cursor.Reset(block, file.Path, handle.Offset);
                for (cursor.SeekFirst(); cursor.IsValid; cursor.Next())
                {
                    records++;
                    if (depth == 0) { VisitRecord(cursor, handle.Offset); }
                    else if (BlockHandle.TryRead(cursor.Value, _length - TableFooter.Bytes, out BlockHandle child)) { VisitBlock(child, depth - 1); }
                    else { AddDamage(handle.Offset, $"entry {records} points outside of the file"); }
                }
            }
            catch (CorruptFileException damage)
            {
                AddDamage(damage.Offset, damage.Defect);
            }
            finally
            {
                cursor.Clear();
            }

            _blocks.Add(new(handle.Offset, handle.Length, depth > 0 ? "index" : "data", records, uncompressedLength));
        }

        private void VisitRecord(BlockCursor cursor, long offset)
        {
            if (_lastKey is not null && cursor.Key.SequenceCompareTo(_lastKey) <= 0) { AddDamage(offset, "a record is out of order"); }
            _lastKey = cursor.Key.ToArray();
            if (!cursor.IsSeparated) { onRecord?.Invoke(new(_lastKey, cursor.IsTombstone ? (ReadOnlyMemory<byte>?)null : cursor.Value.ToArray())); }
            else if (!ValuePointer.TryRead(cursor.Value, out ValuePointer pointer, out _))
            {
                AddDamage(offset, "a record points to no value");
            }
            else { onRecord?.Invoke(new(_lastKey, null, new(ValueFormat.NameOf(pointer.File), pointer.Offset, pointer.Length))); }
        }

        private void ReadProperties(BlockHandle handle)
        {
            if (ReadBlock(handle, "properties", 0) is not { } block) { return; }
            _properties = TableProperties.TryRead(block.Span, _version);
            block.Release();
            if (_properties is null) { AddDamage(handle.Offset, "the properties are malformed"); }
        }

        // Returns a verified block, or null if the block is damaged. This method adds filter and properties blocks to
        // the report. VisitBlock adds data and index blocks, after it has counted their records.
        private Block? ReadBlock(BlockHandle handle, string kind, int depth)
        {
            int bytes = StoredBlock.SizeOnDisk(_version, handle.Length);
            var block = new Block(bytes);
            string? defect = ReadExactly(handle.Offset, block.Span)
                ?? StoredBlock.VerifyAndDecode(ref block, _number, handle, _version, pool: null);
            if (defect is not null)
            {
                AddDamage(handle.Offset, $"a block of {kind} {defect}{(depth > 0 ? "; what it points to is not read" : "")}");
                block.Release();
                return null;
            }

            if (kind is "filter" or "properties") { _blocks.Add(new(handle.Offset, handle.Length, kind, 0, block.Length)); }
            return block;
        }

        // Returns why the bytes cannot be read, or null on success.
        private string? ReadExactly(long offset, Span<byte> bytes)
        {
            try { return file.Read(offset, bytes) == bytes.Length ? null : "is cut short"; }
            catch (CorruptFileException damage) { return $"cannot be decrypted ({damage.Defect})"; }
        }

        private void CheckRecordCount(TableFooter footer)
        {
            long records = _blocks.Where(block => block.Kind == "data").Sum(block => (long)block.Records);
            if (_damage.Count == 0 && _properties is { } properties && (long)properties.Records != records)
            {
                AddDamage(
                    footer.Properties.Offset, $"the properties say {properties.Records} records, {records} are there");
            }
        }

        private void AddDamage(long offset, string defect) => _damage.Add(new(offset, defect));
    }
}
