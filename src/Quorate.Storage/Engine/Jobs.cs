using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// The dependencies that all parts of one engine share. A value file is a blob file: it holds long values, to which the
/// tables point.
/// </summary>
internal sealed record EngineContext(IFileSystem Files, string Directory, EngineOptions Options, EngineKeys Keys, BlockCache Cache)
{
    public TableFile OpenTable(TableInfo info, ValueFiles values) =>
        TableFile.Open(Files, Directory, info, Cache, values, Keys.HasCacheReserve);

    // True if large values may be stored in value files. The table then keeps a pointer to the value and the value's
    // first bytes (its head). False while any cluster member may run a release that cannot read such tables.
    public bool SeparatesLargeValues { get; init; }

    // The hashes of key ranges from the last backup, which let the next backup skip unchanged ranges.
    public RangeDigestCache DigestCache { get; } = new();

    // Maps recent Raft log indexes to the engine's sequence numbers.
    public PublishHistory Publishes { get; } = new();

    // True if value files store a hash of each value. That format requires the same feature level as
    // SeparatesLargeValues.
    public bool HashesValues => SeparatesLargeValues && Options.HashesValues;

    // Returns the length of the head to keep in the table, or null if the value is not separated as a large value.
    public int? HeadLength(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        SeparatesLargeValues && value.Length >= Options.LargeValueBytes ? Keys.HeadLength?.Invoke(key, value) : null;

    // True if the value goes to a value file as a bulk value, which has no head and is neither compressed nor cached.
    public bool IsBulk(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => value.Length >= Options.BulkBytes && Keys.IsBulk?.Invoke(key) == true;
}

/// <summary>The tables that one manifest edit removes and adds.</summary>
internal sealed record TableChange(
    IReadOnlyList<TableFile> Removed, IReadOnlyList<(int Level, TableFile Table)> Added, LogPosition? Position = null)
{
    // Releases the initial reference to each newly written table. The TableSet holds its own reference.
    public void ReleaseAdded()
    {
        foreach ((int _, TableFile table) in Added)
        {
            if (!Removed.Contains(table)) { table.Release(); }
        }
    }
}

/// <summary>
/// Writes a memtable to a file in level 0. The job writes only the newest version of each key, because a read view that
/// needs an older version keeps the memtable alive.
/// </summary>
internal sealed class FlushJob : EngineJob
{
    private readonly MemTable _memTable;
    private readonly RangeDigestCache _digestCache;

    public FlushJob(EngineContext context, MemTable memTable, LogPosition position, ulong number)
    {
        _memTable = memTable;
        _digestCache = context.DigestCache;
        Position = position;
        Outputs = new(context, level: 0, number, reservedNumbers: 1);
        memTable.Acquire();
    }

    public override string Name => "flush";

    public LogPosition Position { get; }

    public TableOutputs Outputs { get; }

    public override void Run()
    {
        try
        {
            Outputs.RangeTombstones = _memTable.ReadRanges();
            var cursor = new MemTableCursor(_memTable, ulong.MaxValue);
            RangeWriteTracker writes = _digestCache.BeginFlush();
            for (cursor.SeekFirst(); cursor.IsValid; cursor.Next())
            {
                Outputs.Add(cursor, isDeleted: false);
                writes.Add(cursor.Key, cursor.Sequence);
            }

            _memTable.AddRangesTo(writes);
            _digestCache.EndFlush(writes);
            Outputs.Finish();
        }
        catch
        {
            Outputs.Dispose();
            throw;
        }
    }

    internal override void ReleaseInputs() => _memTable.Release();
}

/// <summary>Merges the inputs of a compaction into new files of its target level.</summary>
internal sealed class CompactJob : EngineJob
{
    // An output file ends at a gap (see IsAfterGap) if it has reached 1/16 of FileBytes.
    private const int MinSizeDivisor = 16;

    // A gap between two keys spans more than this many files of the level below the target level.
    private const int MaxSpannedFiles = 4;

    private readonly EngineContext _context;
    private readonly TableSet _tables;
    private readonly ICompactionFilter? _filter;
    private readonly ByteWriter _prefix = new(); // The previous key's filter prefix.
    private bool _hasPrefix;
    private bool _inputsCoverPrefix;

    // The first file of the level below the target level that ends after the previous key.
    private int _grandparentIndex;

    public CompactJob(EngineContext context, TableSet tables, Compaction compaction, ICompactionFilter? filter, ulong firstNumber, int reservedNumbers)
    {
        _context = context;
        _tables = tables;
        _filter = filter;
        Compaction = compaction;
        Outputs = new(context, compaction.ToLevel, firstNumber, reservedNumbers)
        {
            SkippedTables = compaction.Skipped,
            MaxStreak = compaction.CutsAfterSingleLevelSequences ? context.Options.MinSkippableRecords : long.MaxValue,
        };
        tables.Acquire();
    }

    public override string Name => $"compact {Compaction.FromLevel} -> {Compaction.ToLevel}";

    public override bool IsLowPriority => true;

    public Compaction Compaction { get; }

    public ImmutableSortedSet<ulong> DamagedValueFiles { get; init; } = [];

    public TableOutputs Outputs { get; }

    public override void Run()
    {
        MergingCursor cursor = Compaction.OpenCursor(out KeyRanges ranges);
        Outputs.RangeTombstones = ranges;
        Outputs.ValueFilesToRewrite = ValueCollector.FilesToCopy(Compaction, _context.Options, DamagedValueFiles);
        ImmutableArray<TableFile> grandparents = Compaction.Grandparents;
        try
        {
            foreach (ValueFile file in Compaction.Inputs.SelectMany(static table => table.ReferencedValueFiles)) { Outputs.AddValueFile(file); }
            for (cursor.SeekFirst(); cursor.IsValid; cursor.Next())
            {
                Outputs.TrackInputLevel(isFromLowerLevel: cursor.IsFromOldestSource);
                bool drop = cursor.IsTombstone || !PassesFilter(cursor);
                if (drop && Compaction.IsBottommost) { continue; }

                // A filtered record becomes a tombstone, because omitting it could expose an older version.
                long endAtBytes = IsAfterGap(cursor.Key, grandparents) ? _context.Options.FileBytes / MinSizeDivisor : _context.Options.FileBytes;
                Outputs.Add(cursor, drop, endAtBytes);
            }

            Outputs.Finish();
        }
        catch
        {
            Outputs.Dispose();
            throw;
        }
        finally
        {
            cursor.Release();
        }
    }

    internal override void ReleaseInputs() => _tables.Release();

    // True if there is a gap: many grandparents (files of the level below the target level) lie between the previous
    // key and this key, as they do between the head and the tail of a queue. An output file that contained both keys
    // would later have to be compacted with all of those files.
    private bool IsAfterGap(ReadOnlySpan<byte> key, ImmutableArray<TableFile> grandparents)
    {
        if (_grandparentIndex == grandparents.Length
            || key.SequenceCompareTo(grandparents[_grandparentIndex].Info.End) < 0)
        {
            return false;
        }

        int previous = _grandparentIndex;
        _grandparentIndex = TableSet.FindFile(grandparents, key);
        return _grandparentIndex - previous > MaxSpannedFiles;
    }

    private bool PassesFilter(MergingCursor record)
    {
        if (_filter is null) { return true; }
        ReadOnlySpan<byte> key = record.Key;
        ReadOnlySpan<byte> prefix = EngineFiles.FilterPrefix(_context.Keys.FilterPrefixLength, key);
        if (!_hasPrefix || !prefix.SequenceEqual(_prefix.Written))
        {
            _hasPrefix = true;
            _prefix.Clear();
            _prefix.Raw(prefix);
            _inputsCoverPrefix = Compaction.InputsCoverPrefix(prefix);
        }

        return _filter.Keep(key, record.Head.Bytes, _inputsCoverPrefix);
    }
}

/// <summary>
/// Writes a <see cref="TableChange"/> to the manifest, and builds the resulting <see cref="TableSet"/>. Building the
/// set is slow if there are many files or deleted ranges.
/// </summary>
internal sealed class ManifestJob : EngineJob
{
    private readonly EngineOptions _options;
    private readonly ManifestWriter _writer;
    private readonly TableSet _baseTables;
    private readonly ulong _nextFile;
    private readonly LogPosition _position;
    private TableSet? _newTables;

    public ManifestJob(EngineOptions options, ManifestWriter writer, TableChange change, TableSet before, ulong nextFile, LogPosition position)
    {
        _options = options;
        _writer = writer;
        _baseTables = before;
        _nextFile = nextFile;
        _position = position;
        Change = change;
        before.Acquire();
    }

    public override string Name => "manifest";

    public TableChange Change { get; }

    public TableSet BaseTables => _baseTables;

    // False if the tables contain only a part of a command's writes (see StorageEngine.Suspend), which recovery must
    // not see. The change is then made in memory only.
    public bool IsDurable { get; init; } = true;

    // Valid after Run.
    public TableSet NewTables => _newTables!;

    public override void Run()
    {
        TableSet next = _newTables = _baseTables.With(Change.Removed, Change.Added);
        next.CheckInvariants(_nextFile);
        if (IsDurable) { Write(next); }
        else { _writer.RequireRewrite(); }
        next.AnalyzeForCompaction(_options);
    }

    private void Write(TableSet next) => _writer.Append(
        new ManifestEdit(
            _nextFile, Change.Position, [.. Change.Removed.Select(table => table.Info.Number)],
            [.. Change.Added.Select(added => (added.Level, added.Table.Info))]),
        () => SnapshotEdit(next, _nextFile, _position));

    // Returns a single edit that describes the whole state.
    public static ManifestEdit SnapshotEdit(TableSet tables, ulong nextFile, LogPosition position) => new(
        nextFile, position, [],
        [.. tables.Levels.SelectMany((level, number) => level.Select(table => (number, table.Info)))]);

    internal override void ReleaseInputs()
    {
        _baseTables.Release();
        _newTables?.Release();
    }
}

/// <summary>Deletes obsolete files and the partial outputs of failed jobs.</summary>
internal sealed class CleanupJob(EngineContext context, IReadOnlyList<EngineFile> files, IReadOnlyList<ulong> orphanNumbers) : EngineJob
{
    public override string Name => "clean";

    public IReadOnlyList<EngineFile> Files => files;

    // The numbers of the files that failed jobs may have created.
    public IReadOnlyList<ulong> OrphanNumbers => orphanNumbers;

    public override void Run()
    {
        foreach (EngineFile file in files)
        {
            file.Close();
            file.DropCachedBlocks();
            Delete(file.Name);
        }

        foreach (ulong number in orphanNumbers)
        {
            Delete(TableFormat.NameOf(number));
            Delete(ValueFormat.NameOf(number));
        }
    }

    internal override void ReleaseInputs()
    {
    }

    // The file may not exist: a failed job may not have used all of its reserved file numbers, and a failed CleanupJob
    // is retried from the beginning.
    private void Delete(string name)
    {
        string path = EngineFiles.PathOf(context.Directory, name);
        if (context.Files.Exists(path)) { context.Files.Delete(path); }
    }
}
