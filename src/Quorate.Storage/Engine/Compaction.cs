using System.Collections.Immutable;

namespace Quorate.Storage.Engine;

/// <summary>Which files are to be merged. All are of one set of tables, which the job holds.</summary>
internal sealed class Compaction
{
    private readonly ImmutableArray<ImmutableArray<TableFile>> _inputs; // By level; level 0 newest first.
    private readonly ImmutableArray<ImmutableArray<TableFile>> _others; // By level, those that take no part.

    public Compaction(TableSet tables, int fromLevel, int toLevel, ImmutableArray<ImmutableArray<TableFile>> inputs)
    {
        FromLevel = fromLevel;
        ToLevel = toLevel;
        _inputs = inputs;
        Inputs = [.. inputs.SelectMany(level => level)];
        var taken = new SortedSet<ulong>(Inputs.Select(table => table.Info.Number));
        _others = [.. tables.Levels.Select(level => level.Where(table => !taken.Contains(table.Info.Number)).ToImmutableArray())];
        (Smallest, End) = RangeOf(Inputs);
        IsBottommost = toLevel > 0 && tables.Levels.Skip(toLevel + 1)
            .All(level => level.All(table => !table.Info.Overlaps(Smallest, End)));
    }

    public int FromLevel { get; }

    public int ToLevel { get; }

    public ImmutableArray<TableFile> Inputs { get; }

    // Files of the target level that lie between the inputs and stay, in key order. No input has a record or a deleted
    // range within their bounds.
    public ImmutableArray<TableFile> Skipped { get; init; } = [];

    // True if an output ends after a streak (see TableOutputs.NoteSource), so that later compactions can skip it.
    public bool SplitsAtStreaks { get; init; }

    public byte[] Smallest { get; }

    public byte[] End { get; }

    // True if no file below holds keys of the range: a deleted key has nothing left to hide. Of level 0 the older files that hold
    // such keys take part, but in a merge within it.
    public bool IsBottommost { get; }

    // A single file that meets none below: it can change its level without being rewritten.
    public bool IsMove => Inputs.Length == 1 && Skipped.IsEmpty;

    // Deleted ranges, or many deleted keys, that have nothing left to hide: they are dropped when the files are rewritten.
    public bool HasIdleDeletions => IsBottommost && Inputs.Any(static table => !table.Ranges.IsEmpty || table.Properties.Tombstones > table.Info.Records / 8);

    // Those that the results will meet when they go down; of a merge within level 0, none yet.
    public ImmutableArray<TableFile> Below => ToLevel == 0 ? [] : _others.Skip(ToLevel + 1).FirstOrDefault(static level => !level.IsEmpty, []);

    public long Bytes => Inputs.Sum(static table => table.LevelBytes);

    public ImmutableArray<TableFile> InputsOf(int level) => _inputs[level];

    // File numbers for the outputs. Each skipped file can end one, and so can each streak.
    public int NumbersNeeded(EngineOptions options)
    {
        bool hasStreaks = SplitsAtStreaks && Inputs.Any(options.IsSkippable);
        long records = hasStreaks ? Inputs.Sum(static table => (long)table.Info.Records) : 0;
        return ReservedNumbers(Bytes, options) + Skipped.Length + (int)(records / options.SkipRecords);
    }

    // All records that are to be kept or deleted, and the ranges that older files still have to be told of.
    public MergingCursor OpenCursor(out KeyRanges ranges)
    {
        var sources = new List<SourceCursor>();
        KeyRanges all = KeyRanges.None;

        // What higher levels have deleted here goes too. They keep their ranges as long as anything older is below.
        KeyRanges above = RangesAbove();
        if (!above.IsEmpty) { sources.Add(new LevelCursor([], BlockUse.Pass, above)); }
        foreach (TableFile table in _inputs[0])
        {
            sources.Add(new LevelCursor([table], BlockUse.Pass, table.Ranges));
            all = all.Union(table.Ranges);
        }

        foreach (ImmutableArray<TableFile> level in _inputs.AsSpan()[1..])
        {
            if (level.IsEmpty) { continue; }
            KeyRanges deleted = TableSet.RangesOf(level);
            sources.Add(new LevelCursor(level, BlockUse.Pass, deleted));
            all = all.Union(deleted);
        }

        ranges = ToLevel == 0 ? all : all.Where(HidesSomething);
        return new([.. sources]);
    }

    // True if no file outside of this merge holds a record that begins with the prefix. Above, too: keys of one prefix are not all
    // in one file, nor go down together, so that what is older by the machine's own order may lie above what is newer.
    public bool HoldsAllOf(ReadOnlySpan<byte> prefix)
    {
        ulong hash = BloomFilter.Hash(prefix);
        foreach (TableFile table in _others[0])
        {
            if (MayHold(table, prefix, hash)) { return false; }
        }

        foreach (ImmutableArray<TableFile> level in _others.AsSpan()[1..])
        {
            // More than one file of a level may: the prefix's keys may end one and begin the next.
            for (int at = TableSet.FirstNotBefore(level, prefix); at < level.Length && StartsAtOrBefore(level[at].Info.Smallest, prefix); at++)
            {
                if (level[at].MayContain(hash)) { return false; }
            }
        }

        return true;
    }

    private KeyRanges RangesAbove()
    {
        KeyRanges above = KeyRanges.None;
        foreach (ImmutableArray<TableFile> level in _others.AsSpan()[..FromLevel])
        {
            foreach (TableFile table in level) { above = above.Union(table.Ranges.Within(Smallest, End)); }
        }

        return above;
    }

    // True if a file below may have keys of the range. There may be many of both.
    private bool HidesSomething(KeyRange range)
    {
        foreach (ImmutableArray<TableFile> level in _others.AsSpan()[(ToLevel + 1)..])
        {
            int at = TableSet.FirstNotBefore(level, range.Lower);
            if (at < level.Length && level[at].Info.Smallest.AsSpan().SequenceCompareTo(range.Upper) < 0) { return true; }
        }

        return false;
    }

    private static bool MayHold(TableFile table, ReadOnlySpan<byte> prefix, ulong hash) =>
        StartsAtOrBefore(table.Info.Smallest, prefix) && prefix.SequenceCompareTo(table.Info.End) < 0 && table.MayContain(hash);

    // True unless all keys from this one on are behind those with the prefix.
    public static bool StartsAtOrBefore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix) =>
        key[..Math.Min(key.Length, prefix.Length)].SequenceCompareTo(prefix) <= 0;

    // Twice as many files as the input would fill, and some: outputs are seldom larger than what they came from.
    public static int ReservedNumbers(long inputBytes, EngineOptions options) => (int)Math.Min(1_000_000, 16 + (2 * inputBytes / options.FileBytes));

    public static (byte[] Smallest, byte[] End) RangeOf(ImmutableArray<TableFile> tables)
    {
        byte[] smallest = tables[0].Info.Smallest;
        byte[] end = tables[0].Info.End;
        foreach (TableFile table in tables)
        {
            if (table.Info.Smallest.AsSpan().SequenceCompareTo(smallest) < 0) { smallest = table.Info.Smallest; }
            if (table.Info.End.AsSpan().SequenceCompareTo(end) > 0) { end = table.Info.End; }
        }

        return (smallest, end);
    }
}
