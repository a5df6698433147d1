using System.Collections.Immutable;

namespace Quorate.Storage.Engine;

/// <summary>Decides which files are merged next. Depends on nothing but the files and the sizes, so the plan can be tested without a disk.</summary>
internal static class CompactionPicker
{
    private const int DearFactor = 4; // Bytes of the base rewritten for each of level 0 above which it waits and is merged within itself.
    private const int OverheadPart = 16; // Of a full file: the fixed cost of a compaction, where files are grouped.

    // The merge that is needed most, or null.
    public static Compaction? Pick(TableSet tables, EngineOptions options)
    {
        LevelShape shape = ShapeOf(tables, options);
        int from = -1;
        Int128 most = 999;
        for (int level = 0; level < TableSet.Bottom; level++)
        {
            Int128 score = ScoreOf(tables, level, shape, options);
            if (score > most)
            {
                from = level;
                most = score;
            }
        }

        return from switch
        {
            < 0 => null,
            0 => PickLevel0(tables, options, shape),
            _ => PickFiles(tables, options, from, NextUsed(tables, from, shape.Base)),
        };
    }

    public static LevelShape ShapeOf(TableSet tables, EngineOptions options)
    {
        long largest = 0;
        for (int level = 1; level < TableSet.LevelCount; level++) { largest = Math.Max(largest, tables.BytesOf(level)); }
        return new(largest, options.Level1Bytes);
    }

    // The files of the level that receives level 0, if a compaction of level 0 is due. Otherwise none.
    public static ImmutableArray<TableFile> DueBelowLevel0(TableSet tables, EngineOptions options)
    {
        LevelShape shape = ShapeOf(tables, options);
        return ScoreOf(tables, 0, shape, options) > 999 ? tables.Levels[NextUsed(tables, 0, shape.Base)] : [];
    }

    // Bytes that the levels hold beyond what they should: they will be merged though nothing more is written.
    public static long DebtOf(TableSet tables, EngineOptions options)
    {
        LevelShape shape = ShapeOf(tables, options);
        Int128 debt = ScoreOf(tables, 0, shape, options) > 999 ? tables.BytesOf(0) : 0;
        for (int level = 1; level < TableSet.Bottom; level++) { debt += Int128.Max(0, tables.BytesOf(level) - shape.TargetOf(level)); }
        return (long)debt;
    }

    // Everything into one level, the lowest in use. Null if there is nothing.
    public static Compaction? PickAll(TableSet tables)
    {
        int first = NextUsed(tables, -1, TableSet.LevelCount);
        return first == TableSet.LevelCount ? null : new(tables, first, LowestOf(tables), tables.Levels);
    }

    // The first file of a level that is older than a number, to be merged into the next level that has files, or rewritten where it
    // is if there is none. All of level 0 at once. Null if all are newer.
    public static Compaction? PickOld(TableSet tables, int level, ulong before) =>
        tables.Levels[level].FirstOrDefault(table => table.Info.Number < before) is { } old ? Rewrite(tables, level, old) : null;

    // A file with deleted ranges, to go down, if such ranges hide much of value files.
    public static Compaction? PickHiding(TableSet tables)
    {
        for (int level = 0; tables.HidesValues && (level == 0 || !tables.IsLowest(level)); level++)
        {
            if (tables.Levels[level].FirstOrDefault(static table => !table.Ranges.IsEmpty) is { } found) { return Rewrite(tables, level, found); }
        }

        return null;
    }

    // Files at the bottom of which newer deleted ranges hide most, to be rewritten without that.
    public static Compaction? PickHidden(TableSet tables) =>
        tables.MostlyHidden.IsEmpty ? null : Merge(tables, TableSet.Bottom, tables.MostlyHidden, TableSet.Bottom);

    private static Compaction Rewrite(TableSet tables, int level, TableFile file)
    {
        int toLevel = tables.IsLowest(level) && level > 0 ? level : NextUsed(tables, level, TableSet.Bottom);
        return Merge(tables, level, level == 0 ? tables.Levels[0] : [file], toLevel);
    }

    // Thousandths of what the level should hold. Level 0 counts by its runs, for the sake of readers; by its files, which cost memory
    // though they may be one run; and by its bytes.
    private static Int128 ScoreOf(TableSet tables, int level, LevelShape shape, EngineOptions options)
    {
        if (level == 0)
        {
            Int128 count = Int128.Max(tables.Level0Runs, tables.Levels[0].Length / 4);
            return Int128.Max(count * 1000 / options.Level0Files, (Int128)tables.BytesOf(level) * 1000 / options.Level1Bytes);
        }

        // Files above the base are from when there was more data: they go when nothing else is to do.
        Int128 weight = tables.WeightOf(level);
        return weight == 0 ? 0 : level < shape.Base ? Int128.Max(1000, weight * 1000 / options.Level1Bytes) : weight * 1000 / shape.TargetOf(level);
    }

    private static Compaction PickLevel0(TableSet tables, EngineOptions options, LevelShape shape)
    {
        int toLevel = NextUsed(tables, 0, shape.Base);
        if (tables.Level0Runs < options.Level0Files)
        {
            return LoneFile(tables, options, toLevel) ?? MergeTouched(tables, tables.Levels[0], toLevel);
        }

        Compaction down = MergeTouched(tables, Deepest(tables), toLevel);
        bool isDear = BytesOf(down.InputsOf(toLevel)) > DearFactor * BytesOf(down.InputsOf(0));
        return isDear && tables.Level0Runs > 1 ? Merge(tables, 0, NewestRuns(tables), 0) : down;
    }

    // A file of good size that no other meets, as ascending keys give them, goes down alone: it need not be rewritten.
    private static Compaction? LoneFile(TableSet tables, EngineOptions options, int toLevel)
    {
        foreach (TableFile table in tables.Levels[0])
        {
            if (table.LevelBytes < options.FileBytes / 2) { continue; }
            if (tables.Levels[0].Count(other => Meet(table, other)) > 1) { continue; }
            Compaction alone = Merge(tables, 0, [table], toLevel);
            if (alone.IsMove) { return alone; }
        }

        return null;
    }

    // The file that most others lie under, and whatever is connected with it.
    private static ImmutableArray<TableFile> Deepest(TableSet tables)
    {
        ImmutableArray<TableFile> connected = [tables.Runs[0][0]];
        while (true)
        {
            ImmutableArray<TableFile> more = Overlapping(tables.Levels[0], connected);
            if (more.Length == connected.Length) { return more; }
            connected = more;
        }
    }

    // The newest runs, at least two, as long as the next is not much larger than those before it together: so each byte is rewritten
    // only a few times, while the run grows to be worth its merge with the base.
    private static ImmutableArray<TableFile> NewestRuns(TableSet tables)
    {
        int count = 0;
        for (long bytes = 0; count < tables.Level0Runs; count++)
        {
            long next = BytesOf(tables.Runs[count]);
            if (count >= 2 && next > 2 * bytes) { break; }
            bytes += next;
        }

        var chosen = new SortedSet<ulong>(tables.Runs[..count].SelectMany(run => run).Select(table => table.Info.Number));
        return [.. tables.Levels[0].Where(table => chosen.Contains(table.Info.Number))];
    }

    // The file that costs least for what it brings down. Skipping leaves small files in the base level. Neighbors go
    // down together, up to the size of one file, and a fixed cost favors large groups: lower levels keep large files.
    private static Compaction PickFiles(TableSet tables, EngineOptions options, int from, int to)
    {
        ImmutableArray<TableFile> upper = tables.Levels[from];
        ImmutableArray<TableFile> lower = tables.Levels[to];
        long groupBytes = upper.Any(options.IsSkippable) ? options.FileBytes : 0;
        (int First, int Count) best = default;
        long least = long.MaxValue;
        for (int first = 0; first < upper.Length; first++)
        {
            int at = TableSet.FirstNotBefore(lower, upper[first].Info.Smallest);
            long rewritten = groupBytes / OverheadPart;
            long bytes = 0;
            long weight = 0;
            for (int last = first; last < upper.Length; last++)
            {
                TableFile table = upper[last];
                bytes += table.LevelBytes;
                if (last > first && bytes > groupBytes) { break; }
                for (; at < lower.Length && StartsBeforeEnd(lower[at], table); at++)
                {
                    rewritten += lower[at].LevelBytes;
                }

                weight += tables.WeightOf(table);
                long cost = rewritten * 1000 / weight;
                if (cost >= least) { continue; }
                least = cost;
                best = (first, last - first + 1);
            }
        }

        return Merge(tables, from, upper.Slice(best.First, best.Count), to);
    }

    // Files of level 0 and the files below them, except those in which they change nothing.
    private static Compaction MergeTouched(TableSet tables, ImmutableArray<TableFile> upper, int to)
    {
        ImmutableArray<TableFile> skipped = Overlapping(tables.Untouched, upper);
        var numbers = new SortedSet<ulong>(skipped.Select(static table => table.Info.Number));
        var inputs = new ImmutableArray<TableFile>[TableSet.LevelCount];
        Array.Fill(inputs, []);
        inputs[0] = upper;
        inputs[to] = [.. Overlapping(tables.Levels[to], upper).Where(table => !numbers.Contains(table.Info.Number))];
        return new(tables, 0, to, [.. inputs]) { Skipped = skipped, SplitsAtStreaks = !inputs[to].IsEmpty };
    }

    private static Compaction Merge(TableSet tables, int from, ImmutableArray<TableFile> upper, int to)
    {
        var inputs = new ImmutableArray<TableFile>[TableSet.LevelCount];
        Array.Fill(inputs, []);
        inputs[from] = upper;
        if (to > from) { inputs[to] = Overlapping(tables.Levels[to], upper); }
        return new(tables, from, to, [.. inputs]);
    }

    // The first level below that has files or, empty or not, is this one.
    private static int NextUsed(TableSet tables, int level, int atMost)
    {
        do { level++; }
        while (level < atMost && tables.Levels[level].IsEmpty);
        return level;
    }

    private static int LowestOf(TableSet tables)
    {
        int level = TableSet.Bottom;
        while (level > 0 && tables.Levels[level].IsEmpty) { level--; }
        return level == 0 ? TableSet.Bottom : level;
    }

    // Those that meet the range from the first of some files to the end of the last.
    private static ImmutableArray<TableFile> Overlapping(ImmutableArray<TableFile> tables, ImmutableArray<TableFile> others)
    {
        (byte[] smallest, byte[] end) = Compaction.RangeOf(others);
        return [.. tables.Where(table => table.Info.Overlaps(smallest, end))];
    }

    private static bool Meet(TableFile one, TableFile other) => one.Info.Overlaps(other.Info);

    private static bool StartsBeforeEnd(TableFile one, TableFile other) =>
        one.Info.Smallest.AsSpan().SequenceCompareTo(other.Info.End) < 0;

    private static long BytesOf(ImmutableArray<TableFile> tables) => tables.Sum(static table => table.LevelBytes);
}
