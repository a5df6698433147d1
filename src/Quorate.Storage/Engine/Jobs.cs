using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>What all parts of one engine are given.</summary>
internal sealed record EngineContext(IFileSystem Files, string Directory, EngineOptions Options, EngineKeys Keys, BlockCache Cache)
{
    public TableFile OpenTable(TableInfo info, ValueFiles values) =>
        TableFile.Open(Files, Directory, info, Cache, values, Keys.HasCacheReserve);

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

/// <summary>Writes a job's table files, one after another, from numbers reserved for it; and the values that it is to write apart, for each table into a file with the table's number.</summary>
internal sealed class TableOutputs(EngineContext context, int level, ulong firstNumber, int reserved) : IDisposable
{
    private readonly ValueFiles _values = new(context.Files, context.Directory); // All that its tables point into.
    private TableWriter? _writer;
    private ValueWriter? _valueWriter;
    private byte[] _from = []; // Where the file being written takes over from the one before.
    private int _passed; // How many of the skipped files lie before that key.
    private long _streak; // Records in the file being written since the compaction last returned to the lower level.
    private bool _isLower; // The current record comes from the lower level.

    // Files that stay in the level, in key order. No output may span one, so each needs a reserved number.
    public ImmutableArray<TableFile> Skipped { get; init; } = [];

    // After a streak of this many records, a file ends before the next record of the lower level.
    public long MaxStreak { get; init; } = long.MaxValue;

    // To be written too: to the files that have the keys around them.
    public KeyRanges Ranges { get; set; } = KeyRanges.None;

    // What the files may be called, complete or not: to be deleted if the job fails.
    public int Begun { get; private set; }

    public List<TableFile> Tables { get; } = [];

    public ulong FirstNumber => firstNumber;

    // Of all files.
    public long Bytes { get; private set; }

    // Places of its values may be added.
    public void Know(ValueFile file) => _values.Add(file);

    // Called for each record that a compaction reads. A streak is old rows followed by new ones, as at a queue's tail.
    public void NoteSource(bool isLower)
    {
        if (isLower && !_isLower && _streak < MaxStreak) { _streak = 0; }
        _isLower = isLower;
    }

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isTombstone, long endAtBytes)
    {
        if (isTombstone && Ranges.Contains(key)) { return; }
        TableFor(key, endAtBytes).Add(key, value, isTombstone);
    }

    // The value goes to a value file.
    public void AddApart(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long endAtBytes)
    {
        TableWriter writer = TableFor(key, endAtBytes);
        _valueWriter ??= new(context.Files, context.Directory, firstNumber + (ulong)Begun - 1);
        writer.Add(key, _valueWriter.Add(value));
    }

    // The value stays where it is.
    public void Add(ReadOnlySpan<byte> key, ValuePlace place, long endAtBytes) => TableFor(key, endAtBytes).Add(key, place);

    private TableWriter TableFor(ReadOnlySpan<byte> key, long endAtBytes)
    {
        while (_passed < Skipped.Length && key.SequenceCompareTo(Skipped[_passed].Info.Smallest) >= 0)
        {
            TableInfo skipped = Skipped[_passed++].Info;
            Invariant.Holds(!skipped.MayHold(key), $"a record lies within the skipped table {skipped.Number}");
            EndBefore(skipped.End);
        }

        // The last number that no skipped file needs takes all the rest, however much it is.
        bool isFull = _writer is not null && (_writer.Bytes >= endAtBytes || (_isLower && _streak >= MaxStreak));
        if (isFull && Begun + Skipped.Length - _passed < reserved && MayEndBefore(key, endAtBytes)) { EndBefore(key); }
        _streak++;
        return _writer ??= Begin();
    }

    public void Finish()
    {
        while (_passed < Skipped.Length) { EndBefore(Skipped[_passed++].Info.End); }
        EndBefore(default);
        if (Begun > 0) { context.Files.SyncDirectory(context.Directory); }
        _values.Dispose();
    }

    // After a failure: closes what is open. The files are deleted by another job.
    public void Dispose()
    {
        _writer?.Dispose();
        _writer = null;
        _valueWriter?.Dispose();
        _valueWriter = null;
        _values.Dispose();
        foreach (TableFile table in Tables) { table.Release(); }
        Tables.Clear();
    }

    // Records of one filter prefix stay together, within reason: then filters of the machine may drop them sooner.
    private bool MayEndBefore(ReadOnlySpan<byte> key, long endAtBytes) =>
        _writer!.Bytes / 4 >= endAtBytes
        || (_isLower && _streak / 4 >= MaxStreak)
        || !key.StartsWith(EngineFiles.FilterPrefix(context.Keys.FilterPrefixLength, _writer.LastKey));

    private TableWriter Begin() => new(
        context.Files, context.Directory, firstNumber + (ulong)Begun++, context.Options, context.Keys, level,
        mayHaveMore: !Ranges.IsEmpty || context.Keys.IsBulk is not null || _values.All.Any());

    // Writes the records and deleted ranges before a key that are in no finished file yet. An empty key means all.
    private void EndBefore(ReadOnlySpan<byte> key)
    {
        KeyRanges ranges = Ranges.Within(_from, key);
        if (!ranges.IsEmpty) { _writer ??= Begin(); }
        if (_writer is not null) { EndFile(ranges); }
        _from = key.ToArray();
        _streak = 0;
    }

    private void EndFile(KeyRanges ranges)
    {
        if (_valueWriter is not null)
        {
            long length = _valueWriter.Finish();
            _valueWriter.Dispose();
            Bytes += _values.Open(_valueWriter.Number, length).Length;
            _valueWriter = null;
        }

        TableInfo info = _writer!.Finish(ranges, _values);
        _writer.Dispose();
        _writer = null;
        Tables.Add(context.OpenTable(info, _values));
        Bytes += info.Length;
    }
}

/// <summary>Writes a full memtable to a file of level 0. Of each key only the newest version: older ones are for views that hold the memtable.</summary>
internal sealed class FlushJob : EngineJob
{
    private readonly EngineContext _context;
    private readonly MemTable _memTable;

    public FlushJob(EngineContext context, MemTable memTable, LogPosition position, ulong number)
    {
        _context = context;
        _memTable = memTable;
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
            for (cursor.SeekFirst(); cursor.IsValid; cursor.Next())
            {
                if (_context.IsBulk(cursor.Key, cursor.Value)) { Outputs.AddApart(cursor.Key, cursor.Value, long.MaxValue); }
                else { Outputs.Add(cursor.Key, cursor.Value, cursor.IsTombstone, long.MaxValue); }
            }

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

/// <summary>Merges files of a level with those below them into new files of the level below. Values in files of their own stay there, unless those are small, or dead for the most part.</summary>
internal sealed class CompactJob : EngineJob
{
    private const long MostMovedBytes = 64L * 1024 * 1024; // Of values: what waits behind a merge must not wait for long. The next one goes on.
    private const int SmallPart = 4; // Of what a file should have: shards that are flushed for the log's sake would have thousands of files.
    private const int LeastPart = 16; // The same, of a file that ends before a gap.
    private const int MostSpanned = 4; // Files of the level below, in a gap between two records.

    private readonly EngineContext _context;
    private readonly TableSet _tables;
    private readonly ICompactionFilter? _filter;
    private readonly ByteWriter _prefix = new(); // Of the key before, with what is known of it.
    private bool _hasPrefix;
    private bool _holdsAllOfPrefix;
    private long _movedBytes;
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

    public TableOutputs Outputs { get; }

    public override void Run()
    {
        MergingCursor cursor = Compaction.OpenCursor(out KeyRanges ranges);
        Outputs.Ranges = ranges;
        ImmutableArray<TableFile> below = Compaction.Below;
        try
        {
            foreach (ValueFile file in Compaction.Inputs.SelectMany(static table => table.Values)) { Outputs.Know(file); }
            for (cursor.SeekFirst(); cursor.IsValid; cursor.Next())
            {
                Outputs.NoteSource(isLower: cursor.IsInOldest);
                ValuePlace place = cursor.Place;
                bool drop = cursor.IsTombstone || !IsKept(cursor.Key, place.IsNone ? cursor.Value : default);
                if (drop && Compaction.IsBottommost) { continue; }

                // Where an older record of the key may be below, leaving this one out would bring that one back.
                long endAtBytes = IsBehindGap(cursor.Key, below) ? _context.Options.FileBytes / LeastPart : _context.Options.FileBytes;
                if (drop || place.IsNone) { Outputs.Add(cursor.Key, drop ? default : cursor.Value, drop, endAtBytes); }
                else if (IsToMove(place)) { Outputs.AddApart(cursor.Key, cursor.Value, endAtBytes); }
                else { Outputs.Add(cursor.Key, place, endAtBytes); }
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

    private bool IsToMove(ValuePlace place)
    {
        LiveValues values = _tables.Values;
        bool isWorthIt = values.LengthOf(place.File) < _context.Options.FileBytes / SmallPart || (values.AreWasteful && values.IsSparse(place.File));
        if (!isWorthIt || _movedBytes >= MostMovedBytes) { return false; }
        _movedBytes += place.StoredBytes;
        return true;
    }

    private bool IsKept(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (_filter is null) { return true; }
        ReadOnlySpan<byte> prefix = EngineFiles.FilterPrefix(_context.Keys.FilterPrefixLength, key);
        if (!_hasPrefix || !prefix.SequenceEqual(_prefix.Written))
        {
            _hasPrefix = true;
            _prefix.Clear();
            _prefix.Raw(prefix);
            _holdsAllOfPrefix = Compaction.HoldsAllOf(prefix);
        }

        return _filter.Keep(key, value, _holdsAllOfPrefix);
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
            if (file is TableFile table) { table.DropCachedBlocks(); }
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
