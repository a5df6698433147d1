using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The table files that together are the flushed state. Level 0: the newest file first, ranges overlap. Below: sorted, without
/// overlap; of a key, whatever is in a higher level is newer. Immutable; keeps its files on disk while anybody holds it.
/// </summary>
internal sealed class TableSet : Shared
{
    public const int LevelCount = 7; // 64 MiB * 10^5 at the bottom: never reached.
    public const int Bottom = LevelCount - 1;

    private readonly long[] _bytes = new long[LevelCount];
    private readonly long[] _weights = new long[LevelCount];
    private readonly long _bottomRecordBytes; // Of one, on average.

    // Takes a reference on every table, which holds its value files.
    public TableSet(ImmutableArray<ImmutableArray<TableFile>> levels, LiveValues? values = null)
    {
        Levels = levels;
        Values = values ?? LiveValues.None.With([], levels.SelectMany(static level => level));
        for (int level = 0; level < LevelCount; level++)
        {
            foreach (TableFile table in levels[level])
            {
                table.Acquire();
                _bytes[level] += table.LevelBytes;
                Bytes += table.Bytes;
                ValueBytes += table.ValueBytes;
                HasLargeValues |= table.HasLargeValues;
                Records += (long)table.Info.Records;
            }
        }

        _bottomRecordBytes = levels[Bottom].IsEmpty ? 0 : _bytes[Bottom] / levels[Bottom].Sum(static table => (long)table.Info.Records);
        for (int level = 1; level < Bottom; level++) { _weights[level] = levels[level].Sum(table => WeightOf(table)); }
        ImmutableArray<ImmutableArray<TableFile>> level0 = RunsOf(levels[0]);
        Level0Runs = level0.Length;
        Runs = [.. level0, .. levels.Skip(1).Where(static level => !level.IsEmpty)];
        Ranges = [.. Runs.Select(RangesOf)];
        NewestFrom = [.. Runs.Select((_, first) => Runs.Skip(first).Max(static run => run.Max(static table => table.Properties.Newest)))];
        RangeHull = Ranges.Aggregate(KeyRanges.None, static (hull, ranges) => ranges.IsEmpty ? hull : hull.HullWith(ranges[0].Lower, ranges[^1].Upper));
        Hidden = RangeHull.IsEmpty ? [] : FindHidden();
    }

    public ImmutableArray<ImmutableArray<TableFile>> Levels { get; }

    // What readers ask one after another: the runs of level 0, then the levels that have files. Each is sorted and without overlap,
    // and newer than those behind it.
    public ImmutableArray<ImmutableArray<TableFile>> Runs { get; }

    // The latest time at which a key of the run, or of one behind it, was written.
    public ImmutableArray<ulong> NewestFrom { get; }

    // What was deleted by ranges in each run: it hides what the runs behind it have there.
    public ImmutableArray<KeyRanges> Ranges { get; }

    // One range that has them all: most reads are elsewhere, and ask no further.
    public KeyRanges RangeHull { get; }

    public LiveValues Values { get; }

    // Of value files, what newer deleted ranges hide; 0 until it was looked for.
    public long HiddenValueBytes { get; private set; }

    // True if it is worth a merge to have it gone: that writes a quarter of it at most, since tables are all that it rewrites.
    public bool HidesValues => HiddenValueBytes > Math.Max(Values.Bytes / 8, 4 * Bytes);

    // Neighbours at the bottom of which such ranges hide most; none until it was looked for.
    public ImmutableArray<TableFile> MostlyHidden { get; private set; } = [];

    // Files that a compaction of level 0 may skip; none until they were looked for.
    public ImmutableArray<TableFile> Untouched { get; private set; } = [];

    // Files of which nothing can be seen: newer ranges cover them whole.
    public ImmutableArray<TableFile> Hidden { get; }

    // Sub-levels of level 0: of so many files of it a key may have to be looked for.
    public int Level0Runs { get; }

    public long Bytes { get; }

    // Bytes of value files that the tables point to.
    public long ValueBytes { get; }

    public bool HasLargeValues { get; }

    public long DiskBytes => Bytes + Values.Bytes + Values.HashBytes;

    public long Records { get; }

    // True if no other set, and no job, has any of its tables.
    public bool HoldsAlone => Levels.All(static level => level.All(static table => table.IsHeldBy(1)));

    // Opens what rests.
    public void Wake()
    {
        foreach (EngineFile file in Levels.SelectMany(static level => level).Concat<EngineFile>(Values.Files)) { file.Wake(); }
    }

    // As EngineFile.Rest.
    public bool Rest()
    {
        bool wereOpen = Values.Rest();
        foreach (ImmutableArray<TableFile> level in Levels)
        {
            foreach (TableFile table in level) { wereOpen |= table.Rest(); }
        }

        return wereOpen;
    }

    // True if no level below has files.
    public bool IsLowest(int level) => Levels.Skip(level + 1).All(static below => below.IsEmpty);

    // As TableFile.LevelBytes counts them.
    public long BytesOf(int level) => _bytes[level];

    // Its bytes, and if most of it are deleted keys also what those will free below, about: by its size alone such a file would wait for long.
    public long WeightOf(TableFile table) =>
        table.LevelBytes
        + (Math.Max(0, (2 * (long)table.Properties.Tombstones) - (long)table.Info.Records) * _bottomRecordBytes);

    // Of all files of a level between the first and the last.
    public long WeightOf(int level) => _weights[level];

    // The first file of a sorted level that does not end before the key.
    public static int FirstNotBefore(ImmutableArray<TableFile> level, ReadOnlySpan<byte> key)
    {
        int low = 0;
        int high = level.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (level[middle].Info.End.AsSpan().SequenceCompareTo(key) <= 0) { low = middle + 1; }
            else { high = middle; }
        }

        return low;
    }

    // Before others see the set. Reads files.
    public void FindHiddenParts(EngineOptions options)
    {
        HiddenValueBytes = HiddenValues.Estimate(this);
        MostlyHidden = HiddenRecords.Find(this, options.FileBytes / 4);
        Untouched = UntouchedFiles.Find(this, options);
    }

    // The set after files went and came. The new one is the caller's; files that went are not told so here.
    public TableSet With(IReadOnlyCollection<TableFile> removed, IReadOnlyCollection<(int Level, TableFile Table)> added)
    {
        var levels = new List<TableFile>[LevelCount];
        for (int level = 0; level < LevelCount; level++) { levels[level] = [.. Levels[level].Where(table => !removed.Contains(table))]; }
        foreach ((int level, TableFile table) in added) { levels[level].Add(table); }
        return Of(levels, Values.With(removed, added.Select(static entry => entry.Table)));
    }

    public static TableSet Of(IReadOnlyList<List<TableFile>> levels, LiveValues? values = null)
    {
        levels[0].Sort(static (a, b) => b.Info.Number.CompareTo(a.Info.Number));
        return new TableSet([[.. levels[0]], .. levels.Skip(1).Select(Sorted)], values);
    }

    // Each file lies on the highest run of those that it overlaps and that are older; so what is newer is in a higher run. The highest first.
    private static ImmutableArray<ImmutableArray<TableFile>> RunsOf(ImmutableArray<TableFile> newestFirst)
    {
        var runs = new List<List<TableFile>>();
        for (int i = newestFirst.Length - 1; i >= 0; i--)
        {
            TableInfo info = newestFirst[i].Info;
            int run = runs.FindLastIndex(files => files.Exists(file => file.Info.Overlaps(info))) + 1;
            if (run == runs.Count) { runs.Add([]); }
            runs[run].Add(newestFirst[i]);
        }

        runs.Reverse();
        return [.. runs.Select(Sorted)];
    }

    // Of files in order, without overlap.
    public static KeyRanges RangesOf(ImmutableArray<TableFile> files) => KeyRanges.Join(files.Select(static file => file.Ranges));

    private ImmutableArray<TableFile> FindHidden()
    {
        var hidden = new List<TableFile>();
        KeyRanges above = KeyRanges.None;
        for (int run = 0; run < Runs.Length; run++)
        {
            if (!above.IsEmpty) { hidden.AddRange(Runs[run].Where(file => above.Cover(file.Info.Smallest, file.Info.End))); }
            above = above.Union(Ranges[run]);
        }

        return [.. hidden];
    }

    private static ImmutableArray<TableFile> Sorted(List<TableFile> files)
    {
        files.Sort(static (a, b) => a.Info.Smallest.AsSpan().SequenceCompareTo(b.Info.Smallest));
        return [.. files];
    }

    protected override void Free()
    {
        foreach (ImmutableArray<TableFile> level in Levels)
        {
            foreach (TableFile table in level) { table.Release(); }
        }
    }
}

/// <summary>Walks a sorted level, or a run of its files, as one.</summary>
/// <param name="tables">The files.</param>
/// <param name="use">What blocks are read for.</param>
/// <param name="deleted">Ranges that hide what older sources have.</param>
internal class LevelCursor(ImmutableArray<TableFile> tables, BlockUse use, KeyRanges deleted) : SourceCursor
{
    private readonly TableCursor _cursor = new(use);
    private int _at = -1;
    private int _near; // Of the ranges, where the last key was looked for.

    public override bool IsValid => _at >= 0 && _cursor.IsValid;

    public override ReadOnlySpan<byte> Key => _cursor.Key;

    public override ReadOnlySpan<byte> Value => _cursor.Value;

    public override bool IsTombstone => _cursor.IsTombstone;

    public override ValuePlace Place => _cursor.Place;

    public override ValueHead Head => _cursor.Head;

    public override ReadOnlySpan<byte> StoredValue => _cursor.StoredValue;

    public override ulong ValueHash => _cursor.ValueHash;

    public override void SeekFirst()
    {
        if (To(0)) { _cursor.SeekFirst(); }
        PassEmptyForward();
    }

    public override void SeekLast()
    {
        if (To(tables.Length - 1)) { _cursor.SeekLast(); }
        PassEmptyBackward();
    }

    public override void Seek(ReadOnlySpan<byte> key)
    {
        if (To(TableSet.FirstNotBefore(tables, key))) { _cursor.Seek(key); }
        PassEmptyForward();
    }

    public override void SeekBefore(ReadOnlySpan<byte> key)
    {
        int at = TableSet.FirstNotBefore(tables, key);
        if (at == tables.Length || tables[at].Info.Smallest.AsSpan().SequenceCompareTo(key) >= 0) { at--; }
        if (To(at)) { _cursor.SeekBefore(key); }
        PassEmptyBackward();
    }

    public override void Next()
    {
        _cursor.Next();
        PassEmptyForward();
    }

    public override void Previous()
    {
        _cursor.Previous();
        PassEmptyBackward();
    }

    public override bool HidesOlder => !deleted.IsEmpty;

    public override bool Pass(SourceCursor older, bool isForward)
    {
        int range = deleted.Find(older.Key, ref _near);
        if (range < 0) { return false; }
        if (isForward) { older.Seek(deleted[range].Upper); }
        else { older.SeekBefore(deleted[range].Lower); }
        return true;
    }

    public override void Release()
    {
        _at = -1;
        _cursor.Release();
    }

    /// <inheritdoc cref="TableCursor.TakeDamagedEnd"/>
    protected byte[]? TakeDamagedEnd() => _cursor.TakeDamagedEnd();

    // A file may end, or begin, with a deleted range; of one that was cut perhaps nothing is left to be seen.
    private void PassEmptyForward()
    {
        while (_at >= 0 && !_cursor.IsValid && To(_at + 1)) { _cursor.SeekFirst(); }
    }

    private void PassEmptyBackward()
    {
        while (_at >= 0 && !_cursor.IsValid && To(_at - 1)) { _cursor.SeekLast(); }
    }

    private bool To(int at)
    {
        _at = at < tables.Length ? at : -1;
        if (_at >= 0) { _cursor.On(tables[_at]); }
        return _at >= 0;
    }
}
