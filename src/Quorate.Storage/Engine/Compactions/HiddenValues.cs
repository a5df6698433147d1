using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Estimates the bytes in value files (blob files) whose keys are covered by newer range tombstones. A range tombstone
/// takes a few bytes however much it covers, so size-triggered compactions would take a long time to drop those keys.
/// </summary>
internal static class HiddenValues
{
    /// <summary>
    /// Returns the covered bytes, to the nearest block of each table. It reads only indexes. After a read error it
    /// returns the sum so far, and leaves the error to the reader that needs the file.
    /// </summary>
    public static long Estimate(TableSet tables)
    {
        if (tables.RangeHull.IsEmpty || tables.Values.Bytes == 0) { return 0; }
        var cursor = new TableCursor(BlockUse.Sequential);
        long hidden = 0;
        KeyRanges above = KeyRanges.None;
        try
        {
            for (int run = 0; run < tables.Runs.Length; run++)
            {
                foreach (TableFile table in tables.Runs[run])
                {
                    if (!above.IsEmpty && !table.Values.IsEmpty) { hidden += HiddenOf(table, above.Within(table.Info.Smallest, table.Info.End), cursor); }
                }

                above = above.Union(tables.Ranges[run]);
            }
        }
        catch (Exception failure) when (failure is DiskException or CorruptFileException) { }
        finally
        {
            cursor.Release();
        }

        return hidden;
    }

    private static long HiddenOf(TableFile table, KeyRanges ranges, TableCursor cursor)
    {
        long covered = 0;
        for (int i = 0; i < ranges.Count; i++) { covered += table.OffsetOf(ranges[i].Upper, cursor) - table.OffsetOf(ranges[i].Lower, cursor); }
        Int128 values = table.Properties.Values.Sum(static use => use.Bytes);
        return (long)(values * covered / table.Length);
    }
}
