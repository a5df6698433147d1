using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Finds files of the bottom level in which newer range tombstones cover most records. A range tombstone takes a few
/// bytes however much it covers. In key ranges without further writes, such as the rows of deleted Redis collections,
/// no size-triggered compaction would move the range tombstone down and free the space.
/// </summary>
internal static class RangeDeletedFiles
{
    // The limit per compaction. The live records of these files fill only a few output files.
    private const int MaxFiles = 16;

    /// <summary>
    /// Returns adjacent files that are worth rewriting without their covered records, if there are any.
    /// </summary>
    /// <param name="tables">All files.</param>
    /// <param name="minBytes">
    /// The minimum total size, unless <see cref="MaxFiles"/> files qualify. A small shard is flushed often to free log
    /// segments, and would otherwise be rewritten after each flush.
    /// </param>
    public static ImmutableArray<TableFile> Find(TableSet tables, long minBytes)
    {
        if (tables.RangeTombstoneSpan.IsEmpty || tables.BytesOf(TableSet.BottomLevel) < minBytes) { return []; }
        KeyRanges newerRanges =
            tables.RangeTombstones[..^1].Aggregate(KeyRanges.None, static (all, ranges) => all.Union(ranges));
        var found = new List<TableFile>();
        foreach (TableFile table in tables.Levels[TableSet.BottomLevel])
        {
            if (IsMostlyCovered(table, newerRanges)) { found.Add(table); }
            else if (IsWorthRewriting()) { break; }
            else { found.Clear(); }
            if (found.Count == MaxFiles) { break; }
        }

        return IsWorthRewriting() ? [.. found] : [];

        bool IsWorthRewriting() => found.Count == MaxFiles || found.Sum(static table => table.Bytes) >= minBytes;
    }

    // Tests only the keys in the root block of the table's index, because there may be a million ranges.
    // RangeDeletedValues handles the tables that point into value files.
    private static bool IsMostlyCovered(TableFile table, KeyRanges newerRanges)
    {
        if (!table.ReferencedValueFiles.IsEmpty || !newerRanges.Overlaps(table.Info.Smallest, table.Info.End))
        {
            return false;
        }

        try
        {
            (int all, int covered) = table.CountRootEntries(newerRanges.Contains);
            return covered > all / 2;
        }
        catch (Exception failure) when (failure is DiskException or CorruptFileException)
        {
            return false; // The reader that needs the file reports the error.
        }
    }
}
