using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Writes the output of a flush or compaction: tables, and value files (blob files) for values that are stored apart
/// from their keys. The files use the numbers that were reserved for the job. The first value file of a table has the
/// table's number. In a compaction, a streak is a sequence of keys in which the two input levels do not interleave:
/// records from the lower (output) level, followed by records from the upper level, as when a queue is appended to. An
/// output file ends after a long streak. New writes are unlikely to fall into the key range of such a file, so later
/// compactions can skip the file (<see cref="UntouchedFiles"/>).
/// </summary>
internal sealed class TableOutputs(EngineContext context, int level, ulong firstNumber, int reservedNumbers)
    : IDisposable
{
    // The value files that the outputs may point into.
    private readonly ValueFiles _valueFiles = new(context.Files, context.Directory);
    private TableWriter? _writer;
    private ValueWriter? _valueWriter;
    private byte[] _outputLowerBound = []; // The lower bound of the current output.
    private int _nextSkippedIndex; // The number of SkippedTables that lie before _outputLowerBound.
    private long _streakLength; // The number of records of the current streak in the current output.
    private bool _isFromLowerLevel; // The current record comes from the lower level.

    // The files of the target level that the compaction does not rewrite, in key order. No output file may span a
    // skipped file, so each skipped file requires one more reserved file number.
    public ImmutableArray<TableFile> SkippedTables { get; init; } = [];

    // The sorted numbers of the value files that are being garbage collected. Their values are copied to new files.
    public ImmutableArray<ulong> ValueFilesToRewrite { get; set; } = [];

    // After a streak of this many records, a file ends before the next record of the lower level.
    public long MaxStreak { get; init; } = long.MaxValue;

    // The range tombstones to write. Each output gets the part within its bounds.
    public KeyRanges RangeTombstones { get; set; } = KeyRanges.None;

    // The number of reserved file numbers that are in use. If the job fails, the files with those file numbers are
    // deleted.
    public int UsedNumbers { get; private set; }

    public List<TableFile> Tables { get; } = [];

    public ulong FirstNumber => firstNumber;

    // The total size of the finished files.
    public long Bytes { get; private set; }

    // True if a reserved file number is available for another output. If none is, the current output grows beyond its
    // target size.
    private bool HasSpareNumber => UsedNumbers + SkippedTables.Length - _nextSkippedIndex < reservedNumbers;

    // Registers an existing value file that added records may point into.
    public void AddValueFile(ValueFile file) => _valueFiles.Add(file);

    // Called for each record that a compaction reads. A record from the lower level that follows a record from the
    // upper level starts a new streak, unless the current streak is already long enough to end the output file.
    public void TrackInputLevel(bool isFromLowerLevel)
    {
        if (isFromLowerLevel && !_isFromLowerLevel && _streakLength < MaxStreak) { _streakLength = 0; }
        _isFromLowerLevel = isFromLowerLevel;
    }

    // Writes the cursor's current record, or a tombstone for its key if isDeleted is true.
    public void Add(SourceCursor record, bool isDeleted, long targetFileBytes = long.MaxValue)
    {
        ReadOnlySpan<byte> key = record.Key;
        if (isDeleted || record.IsTombstone)
        {
            if (!RangeTombstones.Contains(key))
            {
                GetTableWriter(key, targetFileBytes).Add(key, default, isTombstone: true);
            }

            return;
        }

        TableWriter table = GetTableWriter(key, targetFileBytes);
        ValuePointer pointer = record.Pointer;
        if (pointer.IsNone)
        {
            AddValue(table, key, record.Value);
            return;
        }

        if (ValueFilesToRewrite.AsSpan().BinarySearch(pointer.File) >= 0)
        {
            ulong? hash = pointer.IsCompressed && context.HashesValues ? record.ValueHash : null;
            pointer = GetValueWriter().Add(record.StoredValue, hash) with { LargeLength = pointer.LargeLength };
        }

        table.Add(key, pointer, record.Head.Bytes);
    }

    private void AddValue(TableWriter table, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        // A large value goes to a value file, and the table keeps the value's first bytes. A bulk value (a value whose
        // key the state machine has marked for separation) also goes to a value file, but the table keeps none of its
        // bytes.
        if (context.HeadLength(key, value) is { } headLength && headLength < value.Length)
        {
            bool compresses = context.Options.CompressFromLevel < TableSet.LevelCount;
            ValuePointer pointer = compresses ? GetValueWriter().AddCompressed(value) : GetValueWriter().Add(value);
            table.Add(key, pointer with { LargeLength = value.Length }, value[..headLength]);
        }
        else if (context.IsBulk(key, value)) { table.Add(key, GetValueWriter().Add(value), head: default); }
        else { table.Add(key, value, isTombstone: false); }
    }

    // Value files are kept small, because garbage collecting a value file needs free space for a copy of its live
    // values, and that must be possible even on a nearly full disk.
    private ValueWriter GetValueWriter()
    {
        if (_valueWriter?.Bytes >= context.Options.FileBytes && HasSpareNumber)
        {
            FinishValueFile();
            UsedNumbers++;
        }

        return _valueWriter ??=
            new(context.Files, context.Directory, firstNumber + (ulong)UsedNumbers - 1, context.HashesValues);
    }

    private void FinishValueFile()
    {
        if (_valueWriter is null) { return; }
        long length = _valueWriter.Finish();
        _valueWriter.Dispose();
        Bytes += _valueFiles.Open(_valueWriter.Number, length).Length;
        _valueWriter = null;
    }

    private TableWriter GetTableWriter(ReadOnlySpan<byte> key, long targetFileBytes)
    {
        if (context.Options.ChecksKeyOrder) { CheckOrder(key); }
        while (_nextSkippedIndex < SkippedTables.Length
            && key.SequenceCompareTo(SkippedTables[_nextSkippedIndex].Info.Smallest) >= 0)
        {
            TableInfo skipped = SkippedTables[_nextSkippedIndex++].Info;
            Invariant.Holds(!skipped.IsInBounds(key), $"a record lies within the skipped table {skipped.Number}");
            FinishOutputBefore(skipped.End);
        }

        bool isFull = _writer is not null
            && (_writer.SizeForSplitting >= targetFileBytes || (_isFromLowerLevel && _streakLength >= MaxStreak));
        if (isFull && HasSpareNumber && CanSplitBefore(key, targetFileBytes)) { FinishOutputBefore(key); }
        _streakLength++;
        return _writer ??= StartTable();
    }

    public void Finish()
    {
        while (_nextSkippedIndex < SkippedTables.Length)
        {
            FinishOutputBefore(SkippedTables[_nextSkippedIndex++].Info.End);
        }

        FinishOutputBefore(default);
        if (UsedNumbers > 0) { context.Files.SyncDirectory(context.Directory); }
        _valueFiles.Dispose();
    }

    // Closes the open files after a failure. A CleanupJob deletes the files later.
    public void Dispose()
    {
        _writer?.Dispose();
        _writer = null;
        _valueWriter?.Dispose();
        _valueWriter = null;
        _valueFiles.Dispose();
        foreach (TableFile table in Tables) { table.Release(); }
        Tables.Clear();
    }

    // True if the output may end before this key. Records with the same Bloom filter prefix stay in one file, up to
    // four times the size limit, because a compaction filter can drop more records when it sees all records of a
    // prefix.
    private bool CanSplitBefore(ReadOnlySpan<byte> key, long targetFileBytes) =>
        _writer!.SizeForSplitting / 4 >= targetFileBytes
        || (_isFromLowerLevel && _streakLength / 4 >= MaxStreak)
        || !key.StartsWith(EngineFiles.FilterPrefix(context.Keys.FilterPrefixLength, _writer.LastKey));

    private TableWriter StartTable()
    {
        Invariant.Holds(
            UsedNumbers < reservedNumbers,
            $"a job needs more than its {reservedNumbers} file numbers from {firstNumber}");
        return new(
            context.Files, context.Directory, firstNumber + (ulong)UsedNumbers++, context.Options, context.Keys, level,
            mayHaveRangesOrPointers: !RangeTombstones.IsEmpty || context.Keys.IsBulk is not null
                || context.SeparatesLargeValues
                || _valueFiles.All.Any());
    }

    private void CheckOrder(ReadOnlySpan<byte> key) => Invariant.Holds(
        _writer is null ? key.SequenceCompareTo(_outputLowerBound) >= 0 : key.SequenceCompareTo(_writer.LastKey) > 0,
        $"key {Convert.ToHexString(key)} is out of order in level {level}");

    // Finishes the current output file, with the range tombstones before the key that are not in a finished file yet.
    // An empty key means no upper bound.
    private void FinishOutputBefore(ReadOnlySpan<byte> key)
    {
        KeyRanges ranges = RangeTombstones.Within(_outputLowerBound, key);
        if (!ranges.IsEmpty) { _writer ??= StartTable(); }
        if (_writer is not null) { FinishTable(ranges); }
        _outputLowerBound = key.ToArray();
        _streakLength = 0;
    }

    private void FinishTable(KeyRanges ranges)
    {
        FinishValueFile();
        TableInfo info = _writer!.Finish(ranges, _valueFiles);
        _writer.Dispose();
        _writer = null;
        Tables.Add(context.OpenTable(info, _valueFiles));
        Bytes += info.Length;
    }
}
