using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>What all parts of one engine are given.</summary>
internal sealed record EngineContext(IFileSystem Files, string Directory, EngineOptions Options, EngineKeys Keys, BlockCache Cache)
{
    public TableFile OpenTable(TableInfo info, ValueFiles values) =>
        TableFile.Open(Files, Directory, info, Cache, values, Keys.HasCacheReserve);

    // False while a member may run a release that cannot read tables with heads.
    public bool SeparatesLargeValues { get; init; }

    public RangeNotes Notes { get; } = new();

    public PublishHistory Publishes { get; } = new();

    // Hashes need the same feature level as heads.
    public bool HashesValues => SeparatesLargeValues && Options.HashesValues;

    // The length of the head, if the value goes to a value file as a large one.
    public int? HeadLength(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        SeparatesLargeValues && value.Length >= Options.LargeValueBytes ? Keys.HeadLength?.Invoke(key, value) : null;

    // True if a value is to be kept out of merges.
    public bool IsBulk(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => value.Length >= Options.BulkBytes && Keys.IsBulk?.Invoke(key) == true;
}

/// <summary>Files that come and go in one manifest edit.</summary>
internal sealed record TableChange(
    IReadOnlyList<TableFile> Removed, IReadOnlyList<(int Level, TableFile Table)> Added, LogPosition? Position = null)
{
    // The reference that each new file was born with; the set of tables has its own.
    public void ReleaseAdded()
    {
        foreach ((int _, TableFile table) in Added)
        {
            if (!Removed.Contains(table)) { table.Release(); }
        }
    }
}

/// <summary>Writes a full memtable to a file of level 0. Of each key only the newest version: older ones are for views that hold the memtable.</summary>
internal sealed class FlushJob : EngineJob
{
    private readonly MemTable _memTable;
    private readonly RangeNotes _notes;

    public FlushJob(EngineContext context, MemTable memTable, LogPosition position, ulong number)
    {
        _memTable = memTable;
        _notes = context.Notes;
        Position = position;
        Outputs = new(context, level: 0, number, reserved: 1);
        memTable.Acquire();
    }

    public override string Name => "flush";

    public LogPosition Position { get; }

    public TableOutputs Outputs { get; }

    public override void Run()
    {
        try
        {
            Outputs.Ranges = _memTable.ReadRanges();
            var cursor = new MemTableCursor(_memTable, ulong.MaxValue);
            LastWrites writes = _notes.BeginFlush();
            for (cursor.SeekFirst(); cursor.IsValid; cursor.Next())
            {
                Outputs.Add(cursor, isDeleted: false);
                writes.Add(cursor.Key, cursor.Sequence);
            }

            _memTable.AddRangesTo(writes);
            _notes.EndFlush(writes);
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

/// <summary>Merges files of a level with those below them into new files of the level below.</summary>
internal sealed class CompactJob : EngineJob
{
    private const int LeastPart = 16; // Of the target size: what a file must have to end before a gap.
    private const int MostSpanned = 4; // Files of the level below, in a gap between two records.

    private readonly EngineContext _context;
    private readonly TableSet _tables;
    private readonly ICompactionFilter? _filter;
    private readonly ByteWriter _prefix = new(); // Of the key before, with what is known of it.
    private bool _hasPrefix;
    private bool _holdsAllOfPrefix;
    private int _below; // Of the files below, the first that does not end before the last record.

    public CompactJob(EngineContext context, TableSet tables, Compaction compaction, ICompactionFilter? filter, ulong firstNumber, int reserved)
    {
        _context = context;
        _tables = tables;
        _filter = filter;
        Compaction = compaction;
        Outputs = new(context, compaction.ToLevel, firstNumber, reserved)
        {
            Skipped = compaction.Skipped,
            MaxStreak = compaction.SplitsAtStreaks ? context.Options.SkipRecords : long.MaxValue,
        };
        tables.Acquire();
    }

    public override string Name => $"compact {Compaction.FromLevel} -> {Compaction.ToLevel}";

    public override bool IsMerge => true;

    public Compaction Compaction { get; }

    public ImmutableSortedSet<ulong> DamagedValueFiles { get; init; } = [];

    public TableOutputs Outputs { get; }

    public override void Run()
    {
        MergingCursor cursor = Compaction.OpenCursor(out KeyRanges ranges);
        Outputs.Ranges = ranges;
        Outputs.Evacuated = ValueCollector.GatheredBy(Compaction, _context.Options, DamagedValueFiles);
        ImmutableArray<TableFile> below = Compaction.Below;
        try
        {
            foreach (ValueFile file in Compaction.Inputs.SelectMany(static table => table.Values)) { Outputs.Know(file); }
            for (cursor.SeekFirst(); cursor.IsValid; cursor.Next())
            {
                Outputs.NoteSource(isLower: cursor.IsInOldest);
                bool drop = cursor.IsTombstone || !IsKept(cursor);
                if (drop && Compaction.IsBottommost) { continue; }

                // Where an older record of the key may be below, leaving this one out would bring that one back.
                long endAtBytes = IsBehindGap(cursor.Key, below) ? _context.Options.FileBytes / LeastPart : _context.Options.FileBytes;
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

    // True if much lies below between the record before and this one, as between the two ends of a queue: a file with both would take long to merge with all of that.
    private bool IsBehindGap(ReadOnlySpan<byte> key, ImmutableArray<TableFile> below)
    {
        if (_below == below.Length || key.SequenceCompareTo(below[_below].Info.End) < 0) { return false; }
        int before = _below;
        _below = TableSet.FirstNotBefore(below, key);
        return _below - before > MostSpanned;
    }

    private bool IsKept(MergingCursor record)
    {
        if (_filter is null) { return true; }
        ReadOnlySpan<byte> key = record.Key;
        ReadOnlySpan<byte> prefix = EngineFiles.FilterPrefix(_context.Keys.FilterPrefixLength, key);
        if (!_hasPrefix || !prefix.SequenceEqual(_prefix.Written))
        {
            _hasPrefix = true;
            _prefix.Clear();
            _prefix.Raw(prefix);
            _holdsAllOfPrefix = Compaction.HoldsAllOf(prefix);
        }

        return _filter.Keep(key, record.Head.Bytes, _holdsAllOfPrefix);
    }
}

/// <summary>Makes a change of files durable, and the set of tables that there will be: with many files, or deleted ranges, that takes its time.</summary>
internal sealed class ManifestJob : EngineJob
{
    private readonly EngineOptions _options;
    private readonly ManifestWriter _writer;
    private readonly TableSet _before;
    private readonly ulong _nextFile;
    private readonly LogPosition _position;
    private TableSet? _next;

    public ManifestJob(EngineOptions options, ManifestWriter writer, TableChange change, TableSet before, ulong nextFile, LogPosition position)
    {
        _options = options;
        _writer = writer;
        _before = before;
        _nextFile = nextFile;
        _position = position;
        Change = change;
        before.Acquire();
    }

    public override string Name => "manifest";

    public TableChange Change { get; }

    // False if the tables hold half of a publish. The change is then made in memory only.
    public bool IsDurable { get; init; } = true;

    // Once it has run.
    public TableSet Next => _next!;

    public override void Run()
    {
        TableSet next = _next = _before.With(Change.Removed, Change.Added);
        if (IsDurable) { Write(next); }
        else { _writer.Skip(); }
        next.FindHiddenParts(_options);
    }

    private void Write(TableSet next) => _writer.Append(
        new ManifestEdit(
            _nextFile, Change.Position, [.. Change.Removed.Select(table => table.Info.Number)],
            [.. Change.Added.Select(added => (added.Level, added.Table.Info))]),
        () => WholeEdit(next, _nextFile, _position));

    public static ManifestEdit WholeEdit(TableSet tables, ulong nextFile, LogPosition position) => new(
        nextFile, position, [],
        [.. tables.Levels.SelectMany((level, number) => level.Select(table => (number, table.Info)))]);

    internal override void ReleaseInputs()
    {
        _before.Release();
        _next?.Release();
    }
}

/// <summary>Deletes files that nobody uses any more, or that a failed job left.</summary>
internal sealed class CleanJob(EngineContext context, IReadOnlyList<EngineFile> files, IReadOnlyList<ulong> numbers) : EngineJob
{
    public override string Name => "clean";

    public IReadOnlyList<EngineFile> Files => files;

    public IReadOnlyList<ulong> Numbers => numbers;

    public override void Run()
    {
        foreach (EngineFile file in files)
        {
            file.Close();
            file.DropCachedBlocks();
            Delete(file.Name);
        }

        foreach (ulong number in numbers)
        {
            Delete(TableFormat.NameOf(number));
            Delete(ValueFormat.NameOf(number));
        }
    }

    internal override void ReleaseInputs()
    {
    }

    // It may be gone: of a failed job's numbers some were never used, and a failed cleaning is done again from the start.
    private void Delete(string name)
    {
        string path = EngineFiles.PathOf(context.Directory, name);
        if (context.Files.Exists(path)) { context.Files.Delete(path); }
    }
}
