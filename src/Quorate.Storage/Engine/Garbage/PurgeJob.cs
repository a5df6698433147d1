using System.Collections.Immutable;

namespace Quorate.Storage.Engine;

/// <summary>
/// A purge: rewrites one table without its garbage, and leaves the result in the same level. Unlike a compaction, it
/// needs disk space only for the live records of that table.
/// </summary>
/// <param name="context">The engine's context.</param>
/// <param name="view">A snapshot of the flushed state. The job disposes it.</param>
/// <param name="table">The table.</param>
/// <param name="level">The table's level.</param>
/// <param name="collectedFiles">
/// The value files (blob files) that are being garbage collected. The job copies the table's values from those files to
/// new value files.
/// </param>
/// <param name="number">
/// The new table's number. In level 0 it is greater than the numbers of all existing files.
/// </param>
/// <param name="reservedNumbers">
/// How many file numbers the job may use. All but the first are for additional value files.
/// </param>
internal sealed class PurgeJob(
    EngineContext context, ReadView view, TableFile table, int level, ImmutableArray<ulong> collectedFiles,
    ulong number,
    int reservedNumbers) : EngineJob
{
    public override string Name => "purge";

    public override bool IsLowPriority => true;

    public TableFile Table => table;

    public int Level => level;

    public TableOutputs Outputs { get; } =
        new(context, level, number, reservedNumbers) { ValueFilesToRewrite = collectedFiles };

    public override void Run()
    {
        TableSet tables = view.State.Tables;
        int run = 0;
        KeyRanges newerRanges = KeyRanges.None;
        for (; !tables.Runs[run].Contains(table); run++)
        {
            newerRanges = newerRanges.Union(tables.RangeTombstones[run].Within(table.Info.Smallest, table.Info.End));
        }

        var rows = new TableCursor(BlockUse.Sequential);
        MergingCursor newer = view.State.OpenNewestRuns(level == 0 ? run : 0, view.Sequence);
        try
        {
            using var classifier = new GarbageClassifier(view, table, run, newerRanges, context.Keys);
            Outputs.RangeTombstones = table.RangeTombstones.Where(range => OverlapsOlderRun(tables, run, range));
            IEnumerable<TableFile> sources = level == 0 ? tables.Levels[0] : [table];
            foreach (ValueFile file in sources.SelectMany(static source => source.ReferencedValueFiles))
            {
                Outputs.AddValueFile(file);
            }

            int range = 0;
            newer.Seek(table.Info.Smallest);
            classifier.SeekTo(table.Info.Smallest);
            for (rows.SetTable(table).SeekFirst(); rows.IsValid; rows.Next())
            {
                RecordAction action = classifier.Classify(rows);
                if (action == RecordAction.Drop) { continue; }
                CopyCoveredRecords(newer, ref range, before: rows.Key);
                Outputs.Add(rows, isDeleted: action == RecordAction.WriteTombstone);
            }

            CopyCoveredRecords(newer, ref range, before: table.Info.End);
            Outputs.Finish();
        }
        catch
        {
            Outputs.Dispose();
            throw;
        }
        finally
        {
            rows.Release();
            newer.Release();
        }
    }

    internal override void ReleaseInputs() => view.Dispose();

    private static bool OverlapsOlderRun(TableSet tables, int run, KeyRange range)
    {
        foreach (ImmutableArray<TableFile> older in tables.Runs.AsSpan()[(run + 1)..])
        {
            int at = TableSet.FindFile(older, range.Lower);
            if (at < older.Length && older[at].Info.Overlaps(range.Lower, range.Upper)) { return true; }
        }

        return false;
    }

    // Level 0 is ordered by file number, so in level 0 the new table becomes the newest file. It shares no key with the
    // files that were newer, but its range tombstones would now cover their records. This method copies those records
    // into the new table, where they stay visible: a range tombstone never covers records of its own file.
    private void CopyCoveredRecords(MergingCursor newer, ref int range, ReadOnlySpan<byte> before)
    {
        KeyRanges ranges = Outputs.RangeTombstones;
        while (range < ranges.Count && newer.IsValid && newer.Key.SequenceCompareTo(before) < 0)
        {
            if (newer.Key.SequenceCompareTo(ranges[range].Upper) >= 0) { range++; }
            else if (newer.Key.SequenceCompareTo(ranges[range].Lower) < 0) { newer.Seek(ranges[range].Lower); }
            else
            {
                Outputs.Add(newer, isDeleted: false);
                newer.Next();
            }
        }
    }
}
