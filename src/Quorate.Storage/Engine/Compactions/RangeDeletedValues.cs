using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Estimates the bytes in value files (blob files) whose keys are covered by newer range tombstones. A range tombstone
/// takes a few bytes however much it covers, so size-triggered compactions would take a long time to drop those keys.
/// </summary>
internal static class RangeDeletedValues
{
    /// <summary>
    /// Returns the covered bytes, to the nearest block of each table. It reads only index blocks. After a read error it
    /// returns the sum so far, and leaves the error to the reader that needs the file.
    /// </summary>
    public static long Estimate(TableSet tables)
    {
        if (tables.RangeTombstoneSpan.IsEmpty || tables.Values.Bytes == 0) { return 0; }
        var cursor = new TableCursor(BlockUse.Sequential);
        long total = 0;
        KeyRanges newerRanges = KeyRanges.None;
        try
        {
            for (int run = 0; run < tables.Runs.Length; run++)
            {
                foreach (TableFile table in tables.Runs[run])
                {
                    if (!newerRanges.IsEmpty && !table.ReferencedValueFiles.IsEmpty) { total += CoveredValueBytes(table, newerRanges.Within(table.Info.Smallest, table.Info.End), cursor); }
                }

                newerRanges = newerRanges.Union(tables.RangeTombstones[run]);
            }
        }
        catch (Exception failure) when (failure is DiskException or CorruptFileException) { }
        finally
        {
            cursor.Release();
        }

        return total;
    }

    private static long CoveredValueBytes(TableFile table, KeyRanges ranges, TableCursor cursor)
    {
        long covered = 0;
        for (int i = 0; i < ranges.Count; i++) { covered += table.OffsetOf(ranges[i].Upper, cursor) - table.OffsetOf(ranges[i].Lower, cursor); }
        Int128 valueBytes = table.Properties.Values.Sum(static use => use.Bytes);
        return (long)(valueBytes * covered / table.Length);
    }
}
