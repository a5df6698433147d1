using System.Collections.Immutable;

namespace Quorate.Storage.Engine;

/// <summary>
/// The plan of one compaction. All its files belong to one <see cref="TableSet"/>, to which the job holds a reference.
/// "Deleted ranges" are range tombstones, and higher levels have lower numbers.
/// </summary>
internal sealed class Compaction
{
    private readonly ImmutableArray<ImmutableArray<TableFile>> _inputs; // By level; level 0 newest first.
    private readonly ImmutableArray<ImmutableArray<TableFile>> _otherFiles; // By level: the files that are not inputs.

    public Compaction(TableSet tables, int fromLevel, int toLevel, ImmutableArray<ImmutableArray<TableFile>> inputs)
    {
        FromLevel = fromLevel;
        ToLevel = toLevel;
        _inputs = inputs;
        Inputs = [.. inputs.SelectMany(level => level)];
        var inputNumbers = new SortedSet<ulong>(Inputs.Select(table => table.Info.Number));
        _otherFiles = [.. tables.Levels.Select(level => level.Where(table => !inputNumbers.Contains(table.Info.Number)).ToImmutableArray())];
        (Smallest, End) = RangeOf(Inputs);
        IsBottommost = toLevel > 0 && tables.Levels.Skip(toLevel + 1)
            .All(level => level.All(table => !table.Info.Overlaps(Smallest, End)));
    }

    public int FromLevel { get; }

    public int ToLevel { get; }

    public ImmutableArray<TableFile> Inputs { get; }

    // Files of the target level that lie between the inputs but are not rewritten, in key order. No input has a record
    // or a deleted range within their bounds.
    public ImmutableArray<TableFile> Skipped { get; init; } = [];

    // True if an output file is cut after a streak: a long sequence of records in which the two input levels do not
    // interleave. Later compactions can probably skip such a file.
    public bool CutsAfterSingleLevelSequences { get; init; }

    public byte[] Smallest { get; }

    public byte[] End { get; }

    // True if no lower level overlaps the key range, so tombstones can be dropped. Older overlapping files of level 0
    // are always inputs, except in a compaction within level 0, which is never bottommost.
    public bool IsBottommost { get; }

    // A trivial move: a single file that overlaps no file in the target level can move there without being rewritten.
    public bool IsTrivialMove => Inputs.Length == 1 && Skipped.IsEmpty;

    // True if the inputs have range tombstones, or many point tombstones, that a rewrite would drop.
    public bool HasObsoleteDeletions => IsBottommost && Inputs.Any(static table => !table.RangeTombstones.IsEmpty || table.Properties.Tombstones > table.Info.Records / 8);

    // The files of the next non-empty level below the target (LevelDB's grandparents). Empty if the target is level 0.
    public ImmutableArray<TableFile> Grandparents => ToLevel == 0 ? [] : _otherFiles.Skip(ToLevel + 1).FirstOrDefault(static level => !level.IsEmpty, []);

    public long Bytes => Inputs.Sum(static table => table.CompactionBytes);

    public ImmutableArray<TableFile> InputsOf(int level) => _inputs[level];

    // Returns how many file numbers to reserve for the outputs. Each skipped file and each streak can end an output
    // early.
    public int FileNumbersNeeded(EngineOptions options)
    {
        bool hasStreaks = CutsAfterSingleLevelSequences && Inputs.Any(options.IsSkippable);
        long records = hasStreaks ? Inputs.Sum(static table => (long)table.Info.Records) : 0;
        return FileNumbersFor(Bytes, options) + Skipped.Length + (int)(records / options.MinSkippableRecords);
    }

    // Returns a cursor over the input records, tombstones included, and the deleted ranges that the outputs must keep.
    public MergingCursor OpenCursor(out KeyRanges ranges)
    {
        var sources = new List<SourceCursor>();
        KeyRanges inputRanges = KeyRanges.None;

        // Range tombstones in higher levels also remove input records. Those range tombstones need not be copied to the
        // outputs, because their own levels keep them while older files lie below.
        KeyRanges above = RangeTombstonesAbove();
        if (!above.IsEmpty) { sources.Add(new LevelCursor([], BlockUse.Sequential, above)); }
        foreach (TableFile table in _inputs[0])
        {
            sources.Add(new LevelCursor([table], BlockUse.Sequential, table.RangeTombstones));
            inputRanges = inputRanges.Union(table.RangeTombstones);
        }

        foreach (ImmutableArray<TableFile> level in _inputs.AsSpan()[1..])
        {
            if (level.IsEmpty) { continue; }
            KeyRanges deleted = TableSet.RangeTombstonesOf(level);
            sources.Add(new LevelCursor(level, BlockUse.Sequential, deleted));
            inputRanges = inputRanges.Union(deleted);
        }

        ranges = ToLevel == 0 ? inputRanges : inputRanges.Where(OverlapsLowerLevel);
        return new([.. sources]);
    }

    // True if no file outside this compaction may hold a key with the prefix. Higher levels count too: the keys of one
    // prefix can span files that move down separately, so a version that the state machine regards as older may lie
    // above a newer version.
    public bool InputsCoverPrefix(ReadOnlySpan<byte> prefix)
    {
        ulong hash = BloomFilter.Hash(prefix);
        foreach (TableFile table in _otherFiles[0])
        {
            if (MayContainPrefix(table, prefix, hash)) { return false; }
        }

        foreach (ImmutableArray<TableFile> level in _otherFiles.AsSpan()[1..])
        {
            // The keys of a prefix may span several files of a level.
            for (int at = TableSet.FindFile(level, prefix); at < level.Length && StartsAtOrBefore(level[at].Info.Smallest, prefix); at++)
            {
                if (level[at].MayContain(hash)) { return false; }
            }
        }

        return true;
    }

    private KeyRanges RangeTombstonesAbove()
    {
        KeyRanges above = KeyRanges.None;
        foreach (ImmutableArray<TableFile> level in _otherFiles.AsSpan()[..FromLevel])
        {
            foreach (TableFile table in level) { above = above.Union(table.RangeTombstones.Within(Smallest, End)); }
        }

        return above;
    }

    // True if a file below the target level overlaps the range.
    private bool OverlapsLowerLevel(KeyRange range)
    {
        foreach (ImmutableArray<TableFile> level in _otherFiles.AsSpan()[(ToLevel + 1)..])
        {
            int at = TableSet.FindFile(level, range.Lower);
            if (at < level.Length && level[at].Info.Smallest.AsSpan().SequenceCompareTo(range.Upper) < 0) { return true; }
        }

        return false;
    }

    private static bool MayContainPrefix(TableFile table, ReadOnlySpan<byte> prefix, ulong hash) =>
        StartsAtOrBefore(table.Info.Smallest, prefix) && prefix.SequenceCompareTo(table.Info.End) < 0 && table.MayContain(hash);

    // True unless the key is greater than every key that has the prefix.
    public static bool StartsAtOrBefore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix) =>
        key[..Math.Min(key.Length, prefix.Length)].SequenceCompareTo(prefix) <= 0;

    // Returns twice as many file numbers as the input would fill, plus a margin. Outputs are seldom larger than their
    // inputs.
    public static int FileNumbersFor(long inputBytes, EngineOptions options) => (int)Math.Min(1_000_000, 16 + (2 * inputBytes / options.FileBytes));

    // Returns the inclusive lower and the exclusive upper bound of the tables' keys.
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
