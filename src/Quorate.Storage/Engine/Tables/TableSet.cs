using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// An immutable set of tables (LevelDB's Version), which keeps its files on disk while it is referenced. The files of
/// level 0 may overlap, and are ordered newest first. The files of each lower level are sorted and disjoint. If two
/// levels have a record of the same key, the record in the higher level (the level with the lower number) is newer.
/// Large values may be stored in value files (blob files), to which the tables point.
/// </summary>
internal sealed class TableSet : RefCounted
{
    public const int LevelCount = 7; // With default options, the bottom level can hold 64 MiB * 10^5.
    public const int BottomLevel = LevelCount - 1;

    private readonly long[] _bytes = new long[LevelCount];
    private readonly long[] _compensatedBytes = new long[LevelCount];
    private readonly long _bottomRecordBytes; // The average size of a record in the bottom level.

    // Acquires a reference to every table. Each table in turn holds references to its value files.
    public TableSet(ImmutableArray<ImmutableArray<TableFile>> levels, LiveValues? values = null)
    {
        Levels = levels;
        Values = values ?? LiveValues.None.With([], levels.SelectMany(static level => level));
        for (int level = 0; level < LevelCount; level++)
        {
            foreach (TableFile table in levels[level])
            {
                table.Acquire();
                _bytes[level] += table.CompactionBytes;
                Bytes += table.Bytes;
                ValueBytes += table.ValueBytes;
                HasLargeValues |= table.HasLargeValues;
                Records += (long)table.Info.Records;
            }
        }

        _bottomRecordBytes = levels[BottomLevel].IsEmpty ? 0 : _bytes[BottomLevel] / levels[BottomLevel].Sum(static table => (long)table.Info.Records);
        for (int level = 1; level < BottomLevel; level++)
        {
            _compensatedBytes[level] = levels[level].Sum(table => CompensatedBytesOf(table));
        }

        ImmutableArray<ImmutableArray<TableFile>> level0 = RunsOf(levels[0]);
        Level0Runs = level0.Length;
        Runs = [.. level0, .. levels.Skip(1).Where(static level => !level.IsEmpty)];
        RangeTombstones = [.. Runs.Select(RangeTombstonesOf)];
        MaxWriteTimeFrom = [.. Runs.Select((_, first) => Runs.Skip(first).Max(static run => run.Max(static table => table.Properties.MaxWriteTime)))];
        RangeTombstoneSpan = RangeTombstones.Aggregate(KeyRanges.None, static (span, ranges) => ranges.IsEmpty ? span : span.BoundingRangeWith(ranges[0].Lower, ranges[^1].Upper));
        FullyRangeDeletedFiles = RangeTombstoneSpan.IsEmpty ? [] : FindRangeDeletedFiles();
    }

    public ImmutableArray<ImmutableArray<TableFile>> Levels { get; }

    // The sorted runs in the order in which readers search them, newest first: the runs of level 0, then the non-empty
    // levels. The files of a run are sorted and disjoint.
    public ImmutableArray<ImmutableArray<TableFile>> Runs { get; }

    // For each run, the latest logical write time (such as an MVCC revision) of any key in that run or in an older run.
    public ImmutableArray<ulong> MaxWriteTimeFrom { get; }

    // For each run, its range tombstones, which hide the records of older runs.
    public ImmutableArray<KeyRanges> RangeTombstones { get; }

    // One range that covers all range tombstones, so that most reads need no search.
    public KeyRanges RangeTombstoneSpan { get; }

    public LiveValues Values { get; }

    // The bytes in value files that newer range tombstones cover. AnalyzeForCompaction sets it.
    public long RangeDeletedValueBytes { get; private set; }

    // True if RangeDeletedValueBytes justifies a compaction: it exceeds both an eighth of the size of the value files,
    // and four times the size of the tables that the compaction might rewrite.
    public bool HasManyRangeDeletedValues => RangeDeletedValueBytes > Math.Max(Values.Bytes / 8, 4 * Bytes);

    // Adjacent files of the bottom level that newer range tombstones mostly cover. AnalyzeForCompaction sets this
    // property.
    public ImmutableArray<TableFile> MostlyRangeDeletedFiles { get; private set; } = [];

    // The files that a compaction of level 0 need not rewrite, because no newer key falls into them.
    // AnalyzeForCompaction sets it.
    public ImmutableArray<TableFile> SkippableFiles { get; private set; } = [];

    // The files that newer range tombstones cover entirely.
    public ImmutableArray<TableFile> FullyRangeDeletedFiles { get; }

    // The number of sorted runs (Pebble's sublevels) in level 0. A point read consults at most one file of each run.
    public int Level0Runs { get; }

    public long Bytes { get; }

    // Bytes of value files that the tables point to.
    public long ValueBytes { get; }

    public bool HasLargeValues { get; }

    public long DiskBytes => Bytes + Values.Bytes + Values.HashBytes;

    public long Records { get; }

    // True if no other table set and no job holds a reference to any table of this set.
    public bool IsSoleOwner => Levels.All(static level => level.All(static table => table.HasRefCount(1)));

    // Reopens the files that CloseFiles has closed.
    public void ReopenFiles()
    {
        foreach (EngineFile file in Levels.SelectMany(static level => level).Concat<EngineFile>(Values.Files)) { file.EnsureOpen(); }
    }

    // Closes all files. Each file is reopened by its next read. Returns true if any file was open.
    public bool CloseFiles()
    {
        bool wereOpen = Values.CloseHandles();
        foreach (ImmutableArray<TableFile> level in Levels)
        {
            foreach (TableFile table in level) { wereOpen |= table.CloseHandle(); }
        }

        return wereOpen;
    }

    // True if no level below has files.
    public bool IsBottommost(int level) => Levels.Skip(level + 1).All(static below => below.IsEmpty);

    // Returns the sum of TableFile.CompactionBytes over the tables of a level.
    public long BytesOf(int level) => _bytes[level];

    // Returns the compensated size of a table. If most of the table's records are tombstones, the size includes an
    // estimate of the space that the tombstones will free. Judged by its actual size, such a table would wait too long
    // for a compaction.
    public long CompensatedBytesOf(TableFile table) =>
        table.CompactionBytes
        + (Math.Max(0, (2 * (long)table.Properties.Tombstones) - (long)table.Info.Records) * _bottomRecordBytes);

    // Returns the compensated size of a level, or 0 for level 0 and the bottom level.
    public long CompensatedBytesOf(int level) => _compensatedBytes[level];

    // Returns the index of the first file in a sorted level that ends after the key.
    public static int FindFile(ImmutableArray<TableFile> level, ReadOnlySpan<byte> key)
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

    // Recovery would reject a manifest that violates these invariants, so ManifestJob checks them before it writes an
    // edit.
    public void CheckInvariants(ulong nextFile)
    {
        for (int level = 0; level < LevelCount; level++)
        {
            TableInfo? previous = null;
            foreach (TableFile file in Levels[level])
            {
                TableInfo table = file.Info;
                Invariant.Holds(table.Number < nextFile, $"table {table.Number}, but the next number is {nextFile}");
                Invariant.Holds(
                    level == 0 || previous is null || previous.End.AsSpan().SequenceCompareTo(table.Smallest) <= 0,
                    $"tables {previous?.Number} and {table.Number} overlap in level {level}");
                previous = table;
            }
        }
    }

    // Computes those inputs of the compaction picker that require reading files. This method must run before the set is
    // shared with other threads.
    public void AnalyzeForCompaction(EngineOptions options)
    {
        RangeDeletedValueBytes = RangeDeletedValues.Estimate(this);
        MostlyRangeDeletedFiles = RangeDeletedFiles.Find(this, options.FileBytes / 4);
        SkippableFiles = UntouchedFiles.Find(this, options);
    }

    // Returns a new set, which the caller owns. This method does not mark the removed files as obsolete.
    public TableSet With(IReadOnlyCollection<TableFile> removed, IReadOnlyCollection<(int Level, TableFile Table)> added)
    {
        var levels = new List<TableFile>[LevelCount];
        for (int level = 0; level < LevelCount; level++) { levels[level] = [.. Levels[level].Where(table => !removed.Contains(table))]; }
        int missing = removed.Count - (Levels.Sum(static all => all.Length) - levels.Sum(static kept => kept.Count));
        Invariant.Holds(missing == 0, $"{missing} of {removed.Count} removed tables are not in the set");
        foreach ((int level, TableFile table) in added) { levels[level].Add(table); }
        return Of(levels, Values.With(removed, added.Select(static entry => entry.Table)));
    }

    public static TableSet Of(IReadOnlyList<List<TableFile>> levels, LiveValues? values = null)
    {
        levels[0].Sort(static (a, b) => b.Info.Number.CompareTo(a.Info.Number));
        return new TableSet([[.. levels[0]], .. levels.Skip(1).Select(Sorted)], values);
    }

    // Places each file one run above the highest older file that it overlaps. Returns the newest run first.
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

    // The files must be sorted and disjoint.
    public static KeyRanges RangeTombstonesOf(ImmutableArray<TableFile> files) => KeyRanges.Join(files.Select(static file => file.RangeTombstones));

    private ImmutableArray<TableFile> FindRangeDeletedFiles()
    {
        var covered = new List<TableFile>();
        KeyRanges newerTombstones = KeyRanges.None;
        for (int run = 0; run < Runs.Length; run++)
        {
            if (!newerTombstones.IsEmpty) { covered.AddRange(Runs[run].Where(file => newerTombstones.Covers(file.Info.Smallest, file.Info.End))); }
            newerTombstones = newerTombstones.Union(RangeTombstones[run]);
        }

        return [.. covered];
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

/// <summary>Iterates over the files of a sorted run as one source.</summary>
/// <param name="tables">The files.</param>
/// <param name="use">The purpose of the cursor's block reads.</param>
/// <param name="rangeTombstones">The run's range tombstones, which hide the records of older sources.</param>
internal class LevelCursor(ImmutableArray<TableFile> tables, BlockUse use, KeyRanges rangeTombstones) : SourceCursor
{
    private readonly TableCursor _cursor = new(use);
    private int _fileIndex = -1;
    private int _searchHint; // The search hint for the range tombstones.

    public override bool IsValid => _fileIndex >= 0 && _cursor.IsValid;

    public override ReadOnlySpan<byte> Key => _cursor.Key;

    public override ReadOnlySpan<byte> Value => _cursor.Value;

    public override bool IsTombstone => _cursor.IsTombstone;

    public override ValuePointer Pointer => _cursor.Pointer;

    public override ValueHead Head => _cursor.Head;

    public override ReadOnlySpan<byte> StoredValue => _cursor.StoredValue;

    public override ulong ValueHash => _cursor.ValueHash;

    public override void SeekFirst()
    {
        if (TryMoveToFile(0)) { _cursor.SeekFirst(); }
        SkipEmptyForward();
    }

    public override void SeekLast()
    {
        if (TryMoveToFile(tables.Length - 1)) { _cursor.SeekLast(); }
        SkipEmptyBackward();
    }

    public override void Seek(ReadOnlySpan<byte> key)
    {
        if (TryMoveToFile(TableSet.FindFile(tables, key))) { _cursor.Seek(key); }
        SkipEmptyForward();
    }

    public override void SeekBefore(ReadOnlySpan<byte> key)
    {
        int fileIndex = TableSet.FindFile(tables, key);
        if (fileIndex == tables.Length || tables[fileIndex].Info.Smallest.AsSpan().SequenceCompareTo(key) >= 0)
        {
            fileIndex--;
        }

        if (TryMoveToFile(fileIndex)) { _cursor.SeekBefore(key); }
        SkipEmptyBackward();
    }

    public override void Next()
    {
        _cursor.Next();
        SkipEmptyForward();
    }

    public override void Previous()
    {
        _cursor.Previous();
        SkipEmptyBackward();
    }

    public override bool HasRangeTombstones => !rangeTombstones.IsEmpty;

    public override bool TrySkipCoveredRange(SourceCursor older, bool isForward)
    {
        int range = rangeTombstones.Find(older.Key, ref _searchHint);
        if (range < 0) { return false; }
        if (isForward) { older.Seek(rangeTombstones[range].Upper); }
        else { older.SeekBefore(rangeTombstones[range].Lower); }
        return true;
    }

    public override void Release()
    {
        _fileIndex = -1;
        _cursor.Release();
    }

    /// <inheritdoc cref="TableCursor.TakeDamagedBlockLastKey"/>
    protected byte[]? TakeDamagedBlockLastKey() => _cursor.TakeDamagedBlockLastKey();

    // A file may have no record in the direction of the move, because a range tombstone extends its bounds or a shard
    // split has narrowed them.
    private void SkipEmptyForward()
    {
        while (_fileIndex >= 0 && !_cursor.IsValid && TryMoveToFile(_fileIndex + 1)) { _cursor.SeekFirst(); }
    }

    private void SkipEmptyBackward()
    {
        while (_fileIndex >= 0 && !_cursor.IsValid && TryMoveToFile(_fileIndex - 1)) { _cursor.SeekLast(); }
    }

    private bool TryMoveToFile(int fileIndex)
    {
        _fileIndex = fileIndex < tables.Length ? fileIndex : -1;
        if (_fileIndex >= 0) { _cursor.SetTable(tables[_fileIndex]); }
        return _fileIndex >= 0;
    }
}
