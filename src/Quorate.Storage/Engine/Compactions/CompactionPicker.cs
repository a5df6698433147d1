using System.Collections.Immutable;

namespace Quorate.Storage.Engine;

/// <summary>
/// Chooses the next compaction. It uses only the metadata of the files and the options, and reads no blocks. The base
/// level is the level into which level 0 is compacted. A run is a sorted run, and a deleted range is a range tombstone,
/// which hides older records.
/// </summary>
internal static class CompactionPicker
{
    // Level 0 is compacted within itself if each of its bytes would rewrite more than this many bytes of the base
    // level.
    private const int MaxRewriteFactor = 4;
    private const int OverheadDivisor = 16; // PickFiles adds 1/16 of FileBytes to the cost of each group of files.

    // Returns the compaction of the level with the highest score, or null if no level has reached its target.
    public static Compaction? Pick(TableSet tables, EngineOptions options)
    {
        LevelTargets targets = TargetsOf(tables, options);
        int from = -1;
        Int128 maxScore = 999;
        for (int level = 0; level < TableSet.BottomLevel; level++)
        {
            Int128 score = ScoreOf(tables, level, targets, options);
            if (score > maxScore)
            {
                from = level;
                maxScore = score;
            }
        }

        return from switch
        {
            < 0 => null,
            0 => PickLevel0(tables, options, targets),
            _ => PickFiles(tables, options, from, NextNonEmptyLevel(tables, from, targets.Base)),
        };
    }

    public static LevelTargets TargetsOf(TableSet tables, EngineOptions options)
    {
        long largest = 0;
        for (int level = 1; level < TableSet.LevelCount; level++) { largest = Math.Max(largest, tables.BytesOf(level)); }
        return new(largest, options.Level1Bytes);
    }

    // Returns the files of level 0's target level if a compaction of level 0 is due, and otherwise no files.
    public static ImmutableArray<TableFile> Level0TargetFilesIfDue(TableSet tables, EngineOptions options)
    {
        LevelTargets targets = TargetsOf(tables, options);
        return ScoreOf(tables, 0, targets, options) > 999
            ? tables.Levels[NextNonEmptyLevel(tables, 0, targets.Base)]
            : [];
    }

    // The compaction debt: the bytes by which the levels exceed their targets, plus level 0 if it is due.
    public static long DebtOf(TableSet tables, EngineOptions options)
    {
        LevelTargets targets = TargetsOf(tables, options);
        Int128 debt = ScoreOf(tables, 0, targets, options) > 999 ? tables.BytesOf(0) : 0;
        for (int level = 1; level < TableSet.BottomLevel; level++) { debt += Int128.Max(0, tables.BytesOf(level) - targets.TargetOf(level)); }
        return (long)debt;
    }

    // Compacts all files into the lowest level in use. Returns null if there are no files.
    public static Compaction? PickAll(TableSet tables)
    {
        int first = NextNonEmptyLevel(tables, -1, TableSet.LevelCount);
        return first == TableSet.LevelCount ? null : new(tables, first, LowestUsedLevel(tables), tables.Levels);
    }

    // Picks the first file of a level whose number is below the limit, or returns null. The file goes to the next
    // non-empty level, or is rewritten in place if there is no such level. Level 0 is compacted as a whole.
    public static Compaction? PickOlderThan(TableSet tables, int level, ulong numberLimit) =>
        tables.Levels[level].FirstOrDefault(table => table.Info.Number < numberLimit) is { } old ? PlanRewrite(tables, level, old) : null;

    // Picks a file with deleted ranges, if range tombstones cover records whose values make up a large part of the
    // value files (blob files). Compacting the file drops the pointers to those values, so that the values can be
    // freed.
    public static Compaction? PickForRangeDeletedValues(TableSet tables)
    {
        for (int level = 0; tables.HasManyRangeDeletedValues && (level == 0 || !tables.IsBottommost(level)); level++)
        {
            if (tables.Levels[level].FirstOrDefault(static table => !table.RangeTombstones.IsEmpty) is { } found) { return PlanRewrite(tables, level, found); }
        }

        return null;
    }

    // Picks files of the bottom level whose records are mostly hidden by newer deleted ranges, to rewrite them without
    // the hidden records.
    public static Compaction? PickMostlyRangeDeleted(TableSet tables) =>
        tables.MostlyRangeDeletedFiles.IsEmpty
            ? null
            : PlanMerge(tables, TableSet.BottomLevel, tables.MostlyRangeDeletedFiles, TableSet.BottomLevel);

    private static Compaction PlanRewrite(TableSet tables, int level, TableFile file)
    {
        int toLevel =
            tables.IsBottommost(level) && level > 0 ? level : NextNonEmptyLevel(tables, level, TableSet.BottomLevel);
        return PlanMerge(tables, level, level == 0 ? tables.Levels[0] : [file], toLevel);
    }

    // The size of a level in thousandths of its target. Level 0 is scored by its runs, which slow down reads; by its
    // files, which take memory even if they form one run; and by its bytes.
    private static Int128 ScoreOf(TableSet tables, int level, LevelTargets targets, EngineOptions options)
    {
        if (level == 0)
        {
            Int128 count = Int128.Max(tables.Level0Runs, tables.Levels[0].Length / 4);
            return Int128.Max(count * 1000 / options.Level0Files, (Int128)tables.BytesOf(level) * 1000 / options.Level1Bytes);
        }

        // Files above the base level remain from when the store was larger. They are always due, at a low priority.
        Int128 weight = tables.CompensatedBytesOf(level);
        return weight == 0 ? 0 : level < targets.Base ? Int128.Max(1000, weight * 1000 / options.Level1Bytes) : weight * 1000 / targets.TargetOf(level);
    }

    private static Compaction PickLevel0(TableSet tables, EngineOptions options, LevelTargets targets)
    {
        int toLevel = NextNonEmptyLevel(tables, 0, targets.Base);
        if (tables.Level0Runs < options.Level0Files)
        {
            return FindTrivialMove(tables, options, toLevel) ?? PlanLevel0Merge(tables, tables.Levels[0], toLevel);
        }

        Compaction intoBase = PlanLevel0Merge(tables, DeepestOverlapGroup(tables), toLevel);
        bool isCostly = BytesOf(intoBase.InputsOf(toLevel)) > MaxRewriteFactor * BytesOf(intoBase.InputsOf(0));
        return isCostly && tables.Level0Runs > 1 ? PlanMerge(tables, 0, NewestRuns(tables), 0) : intoBase;
    }

    // Finds a large file of level 0 that overlaps no other file, as is typical when keys are written in ascending
    // order. Such a file can move down without being rewritten.
    private static Compaction? FindTrivialMove(TableSet tables, EngineOptions options, int toLevel)
    {
        foreach (TableFile table in tables.Levels[0])
        {
            if (table.CompactionBytes < options.FileBytes / 2) { continue; }
            if (tables.Levels[0].Count(other => Overlap(table, other)) > 1) { continue; }
            Compaction candidate = PlanMerge(tables, 0, [table], toLevel);
            if (candidate.IsTrivialMove) { return candidate; }
        }

        return null;
    }

    // Returns a file of level 0's newest run, where the most files overlap, and all files of level 0 that overlap it
    // directly or transitively.
    private static ImmutableArray<TableFile> DeepestOverlapGroup(TableSet tables)
    {
        ImmutableArray<TableFile> connected = [tables.Runs[0][0]];
        while (true)
        {
            ImmutableArray<TableFile> expanded = Overlapping(tables.Levels[0], connected);
            if (expanded.Length == connected.Length) { return expanded; }
            connected = expanded;
        }
    }

    // Returns the newest runs: at least two, and more while the next run is at most twice as large as all chosen runs
    // together. Each byte is thus rewritten only a few times until the run is large enough for a compaction into the
    // base level.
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

    // Picks the files that rewrite the fewest bytes of the lower level per byte moved down. Compactions that skip files
    // (see UntouchedFiles) leave small files in the base level. Adjacent small files are therefore compacted together,
    // up to FileBytes, and a fixed cost per compaction favors large groups. This keeps the files of lower levels large.
    private static Compaction PickFiles(TableSet tables, EngineOptions options, int from, int to)
    {
        ImmutableArray<TableFile> upper = tables.Levels[from];
        ImmutableArray<TableFile> lower = tables.Levels[to];
        long groupBytes = upper.Any(options.IsSkippable) ? options.FileBytes : 0;
        (int First, int Count) best = default;
        long minCost = long.MaxValue;
        for (int first = 0; first < upper.Length; first++)
        {
            int at = TableSet.FindFile(lower, upper[first].Info.Smallest);
            long rewritten = groupBytes / OverheadDivisor;
            long bytes = 0;
            long weight = 0;
            for (int last = first; last < upper.Length; last++)
            {
                TableFile table = upper[last];
                bytes += table.CompactionBytes;
                if (last > first && bytes > groupBytes) { break; }
                for (; at < lower.Length && StartsBeforeEnd(lower[at], table); at++)
                {
                    rewritten += lower[at].CompactionBytes;
                }

                weight += tables.CompensatedBytesOf(table);
                long cost = rewritten * 1000 / weight;
                if (cost >= minCost) { continue; }
                minCost = cost;
                best = (first, last - first + 1);
            }
        }

        return PlanMerge(tables, from, upper.Slice(best.First, best.Count), to);
    }

    // Compacts files of level 0 with the overlapping files of the target level. It leaves out those target files within
    // whose bounds level 0 has no record and no deleted range (see UntouchedFiles).
    private static Compaction PlanLevel0Merge(TableSet tables, ImmutableArray<TableFile> upper, int to)
    {
        ImmutableArray<TableFile> skipped = Overlapping(tables.SkippableFiles, upper);
        var numbers = new SortedSet<ulong>(skipped.Select(static table => table.Info.Number));
        var inputs = new ImmutableArray<TableFile>[TableSet.LevelCount];
        Array.Fill(inputs, []);
        inputs[0] = upper;
        inputs[to] = [.. Overlapping(tables.Levels[to], upper).Where(table => !numbers.Contains(table.Info.Number))];
        return new(tables, 0, to, [.. inputs])
        {
            Skipped = skipped,
            CutsAfterSingleLevelSequences = !inputs[to].IsEmpty,
        };
    }

    private static Compaction PlanMerge(TableSet tables, int from, ImmutableArray<TableFile> upper, int to)
    {
        var inputs = new ImmutableArray<TableFile>[TableSet.LevelCount];
        Array.Fill(inputs, []);
        inputs[from] = upper;
        if (to > from) { inputs[to] = Overlapping(tables.Levels[to], upper); }
        return new(tables, from, to, [.. inputs]);
    }

    // Returns the first non-empty level below the given level, or the limit if no level before the limit has files.
    private static int NextNonEmptyLevel(TableSet tables, int level, int limit)
    {
        do { level++; }
        while (level < limit && tables.Levels[level].IsEmpty);
        return level;
    }

    private static int LowestUsedLevel(TableSet tables)
    {
        int level = TableSet.BottomLevel;
        while (level > 0 && tables.Levels[level].IsEmpty) { level--; }
        return level == 0 ? TableSet.BottomLevel : level;
    }

    // Returns the tables that overlap any part of the key range from the smallest to the largest key of the other
    // tables.
    private static ImmutableArray<TableFile> Overlapping(ImmutableArray<TableFile> tables, ImmutableArray<TableFile> others)
    {
        (byte[] smallest, byte[] end) = Compaction.RangeOf(others);
        return [.. tables.Where(table => table.Info.Overlaps(smallest, end))];
    }

    private static bool Overlap(TableFile table, TableFile other) => table.Info.Overlaps(other.Info);

    private static bool StartsBeforeEnd(TableFile table, TableFile other) =>
        table.Info.Smallest.AsSpan().SequenceCompareTo(other.Info.End) < 0;

    private static long BytesOf(ImmutableArray<TableFile> tables) => tables.Sum(static table => table.CompactionBytes);
}
