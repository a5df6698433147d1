using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Reads all records of a table file, including those outside the manifest's bounds. Verifies the block checksums, the
/// order of the keys, and the totals in the file's properties.
/// </summary>
internal static class TableVerifier
{
    /// <exception cref="CorruptFileException">The file is damaged.</exception>
    public static void Verify(TableFile table)
    {
        var cursor = new TableCursor(BlockUse.Check);
        try { Verify(table, cursor); }
        finally { cursor.Release(); }
    }

    private static void Verify(TableFile table, TableCursor cursor)
    {
        var lastKey = new ByteWriter();
        ulong records = 0;
        ulong tombstones = 0;
        ulong keyBytes = 0;
        ulong valueBytes = 0;
        var valueFileUses = new SortedDictionary<ulong, (long Values, long Bytes)>();
        cursor.SetTable(table).SeekFirst();
        for (; cursor.IsValid; cursor.Next())
        {
            bool isAscending = records == 0
                ? cursor.Key.SequenceEqual(table.Properties.Smallest)
                : cursor.Key.SequenceCompareTo(lastKey.Written) > 0;
            if (!isAscending) { throw new CorruptFileException(table.Path, 0, $"record {records} is out of order"); }
            lastKey.Clear();
            lastKey.Raw(cursor.Key);
            records++;
            keyBytes += (ulong)cursor.Key.Length;
            ValuePointer pointer = cursor.Pointer;
            valueBytes += (ulong)cursor.Head.Length;
            if (!pointer.IsNone)
            {
                (long values, long bytes) = valueFileUses.GetValueOrDefault(pointer.File);
                valueFileUses[pointer.File] = (values + 1, bytes + pointer.StoredBytes);
            }

            if (cursor.IsTombstone) { tombstones++; }
        }

        TableProperties expected = table.Properties;
        if (records != expected.Records || tombstones != expected.Tombstones || keyBytes != expected.KeyBytes || valueBytes != expected.ValueBytes
            || !lastKey.Written.SequenceEqual(expected.Largest)
            || !expected.Values.Select(static use => (use.File, (use.Values, use.Bytes))).SequenceEqual(valueFileUses.Select(static use => (use.Key, use.Value))))
        {
            throw new CorruptFileException(table.Path, table.Footer.Properties.Offset, "the properties and the records disagree");
        }
    }
}
