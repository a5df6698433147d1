using System.Collections.Immutable;

namespace Quorate.Storage.Engine;

/// <summary>
/// A purge: rewrites one table without its garbage, and leaves the result in the same level. Unlike a compaction, it
/// needs disk space only for the live records of that table.
/// </summary>
/// <param name="context">The engine's context.</param>
/// <param name="view">A snapshot of the flushed state. The job disposes it.</param>
/// <param name="table">The table.</param>
/// <param name="level">Its level.</param>
/// <param name="evacuated">
/// The value files (blob files) that are being garbage collected. The job copies the table's values from them to new
/// files.
/// </param>
/// <param name="number">The new table's number. In level 0 it is greater than those of all existing files.</param>
/// <param name="reserved">How many file numbers it may use. All but the first are for further value files.</param>
internal sealed class PurgeJob(
    EngineContext context, ReadView view, TableFile table, int level, ImmutableArray<ulong> evacuated, ulong number,
    int reserved) : EngineJob
{
    public override string Name => "purge";

    public override bool IsMerge => true;

    public TableFile Table => table;

    public int Level => level;

    public TableOutputs Outputs { get; } = new(context, level, number, reserved) { Evacuated = evacuated };

    public override void Run()
    {
        TableSet tables = view.State.Tables;
        int run = 0;
        KeyRanges hidden = KeyRanges.None;
        for (; !tables.Runs[run].Contains(table); run++)
        {
            hidden = hidden.Union(tables.Ranges[run].Within(table.Info.Smallest, table.Info.End));
        }

        var rows = new TableCursor(BlockUse.Sequential);
        MergingCursor newer = view.State.OpenNewest(level == 0 ? run : 0, view.Sequence);
        try
        {
            using var judge = new GarbageJudge(view, table, run, hidden, context.Keys);
            Outputs.Ranges = table.Ranges.Where(range => OlderMayHold(tables, run, range));
            IEnumerable<TableFile> sources = level == 0 ? tables.Levels[0] : [table];
            foreach (ValueFile file in sources.SelectMany(static source => source.Values)) { Outputs.AddSource(file); }
            int range = 0;
            newer.Seek(table.Info.Smallest);
            judge.Begin(table.Info.Smallest);
            for (rows.On(table).SeekFirst(); rows.IsValid; rows.Next())
            {
                Verdict verdict = judge.Judge(rows);
                if (verdict == Verdict.Drop) { continue; }
                CopyCovered(newer, ref range, before: rows.Key);
                Outputs.Add(rows, isDeleted: verdict == Verdict.Delete);
            }

            CopyCovered(newer, ref range, before: table.Info.End);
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

    private static bool OlderMayHold(TableSet tables, int run, KeyRange range)
    {
        foreach (ImmutableArray<TableFile> older in tables.Runs.AsSpan()[(run + 1)..])
        {
            int at = TableSet.FirstNotBefore(older, range.Lower);
            if (at < older.Length && older[at].Info.Overlaps(range.Lower, range.Upper)) { return true; }
        }

        return false;
    }

    // Level 0 is ordered by file number, so there the new table becomes the newest. It shares no key with the files
    // that were newer, but its range tombstones would now cover their records. This method copies those records into
    // the new table, where they stay visible: a range tombstone never covers records of its own file.
    private void CopyCovered(MergingCursor newer, ref int range, ReadOnlySpan<byte> before)
    {
        KeyRanges ranges = Outputs.Ranges;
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
