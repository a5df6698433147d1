using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Schedules garbage collection, which frees the space of deleted and overwritten rows when no compaction is due. A
/// pass estimates the garbage by sampling (<see cref="SampleJob"/>), flushes the memtable, and rewrites each table with
/// enough garbage (a purge, <see cref="PurgeJob"/>). It then collects value files (blob files), which means copying
/// their live values so that the files can be deleted. The pass repeats while the store shrinks. Value files with much
/// garbage are also collected outside a pass.
/// </summary>
internal sealed class GarbageScheduler(EngineOptions options)
{
    // A file is rewritten when 1/divisor of its bytes is garbage. The less busy the engine is, the larger the divisor.
    private const int BusyDivisor = 2;
    private const int LargeValueDivisor = 4;
    private const int IdleDivisor = 8;
    private const int MaxDivisor = 32;
    private const int SmallStoreFiles = 16;
    private const int MaxChecksAfterPut = 32; // After this many checks, even a single put triggers a pass.

    private readonly Queue<ulong> _tablesToPurge = []; // The numbers of the tables to purge.
    private readonly ValueCollector _values = new(options);
    private Step _step; // The step is Step.Wait if and only if a SampleJob is running.
    private LogIndex _flushThrough; // Step.Flush ends once the engine has flushed this index.
    private int _divisor = MaxDivisor;
    private long _diskBytesAtSample; // The size on disk when the last SampleJob started.
    private long _puts; // The number of puts since the last pass began.
    private long _estimatedGarbage; // An estimate of the garbage that those puts have left.
    private ulong _sampleCount;
    private bool _isPassDue = true; // Initially true, because garbage survives a restart.
    private bool _isShortOfSpace;
    private bool _hasCompactionFailed;
    private bool _hasCollectionFailed;
    private bool _isCollectingValueFiles; // True if the last purge that was returned collects value files.
    // After a full compaction, large values are collected at the threshold of an idle store.
    private bool _isAfterFullCompaction;
    private ValueErasure _erasure;

    // The steps of a pass. SurveyAll samples the memtables and tables, and SurveyFiles only the tables. Flush waits for
    // a flush, and Wait for the running SampleJob.
    private enum Step
    {
        None,
        SurveyAll,
        Flush,
        SurveyFiles,
        Wait,
        Purge,
    }

    /// <summary>True during a pass.</summary>
    public bool IsPassActive => _step != Step.None;

    /// <summary>True if the disk is nearly full, or the last compaction may have failed for that reason.</summary>
    public bool NeedsSpace => _isShortOfSpace || _hasCompactionFailed;

    /// <inheritdoc cref="ValueCollector.CorruptFiles"/>
    public ImmutableSortedSet<ulong> DamagedValueFiles => _values.CorruptFiles;

    /// <inheritdoc cref="ValueCollector.ExcludeCorruptFile"/>
    public bool ExcludeCorruptFile(ulong valueFile) => _values.ExcludeCorruptFile(valueFile);

    /// <summary>Records that rows were deleted, or that the compaction filter may drop more than before.</summary>
    public void OnDeletion() => _isPassDue = true;

    /// <summary>Records a put, which may have replaced a larger row.</summary>
    public void OnPut() => _puts++;

    /// <summary>Requests that unreferenced values be erased from disk after the next full compaction.</summary>
    public void RequestErasure(ValueErasure erasure)
    {
        if (erasure > _erasure) { _erasure = erasure; }
        _values.RetryCorruptFiles();
    }

    /// <summary>Records the end of a full compaction, which lowers the threshold for collecting value files.</summary>
    public void OnFullCompactionDone(TableSet tables)
    {
        bool erases = _erasure == ValueErasure.All || (_erasure == ValueErasure.Large && tables.HasLargeValues);
        if (erases) { _values.MarkForErasure(tables); }
        (_isAfterFullCompaction, _erasure) = (true, ValueErasure.None);
    }

    /// <summary>
    /// Records the end of a compaction. After a failure, purges go first, because they need less space.
    /// </summary>
    public void OnCompactionDone(bool failed) => (_hasCompactionFailed, _isPassDue) = (failed, _isPassDue || failed);

    /// <summary>True if compactions must wait for the current pass.</summary>
    public bool HasPriority(int pressure) => _hasCompactionFailed || (_isShortOfSpace && pressure < 500);

    /// <summary>A periodic check, which starts a pass if there may be enough garbage.</summary>
    /// <param name="writtenBytes">Bytes that were written since the last call.</param>
    /// <param name="storedBytes">Bytes of files and memtables.</param>
    /// <param name="records">The number of records in the files and memtables.</param>
    /// <param name="isShortOfSpace">True if the disk is nearly full.</param>
    public void StartPassIfDue(long writtenBytes, long storedBytes, long records, bool isShortOfSpace)
    {
        // Assume that each put replaced a row of average size. Every call adds the same puts again, so that even a
        // single put eventually triggers a pass.
        long replacedBytes =
            Math.Max(storedBytes / Math.Max(1, records), 1 + (options.MinGarbageBytes / MaxChecksAfterPut));
        _estimatedGarbage += (long)Int128.Min(options.MinGarbageBytes, (Int128)_puts * replacedBytes);
        _isPassDue |= _puts > 0 && _estimatedGarbage >= options.MinGarbageBytes && writtenBytes < options.MemTableBytes;

        // Under load, size-triggered compactions drop garbage anyway, and a purge would duplicate their work.
        bool isBusy = !isShortOfSpace && writtenBytes >= options.MemTableBytes / 64;
        _divisor = isBusy ? (writtenBytes >= options.MemTableBytes ? BusyDivisor : 4)
            : isShortOfSpace || storedBytes <= (long)SmallStoreFiles * options.FileBytes ? MaxDivisor : IdleDivisor;
        _isPassDue |= (isShortOfSpace && !_isShortOfSpace) || (isBusy && IsPassActive);
        if (isShortOfSpace && !_isShortOfSpace) { _values.AbandonRound(); }
        (_isShortOfSpace, _hasCollectionFailed) = (isShortOfSpace, false);
        if (_step == Step.Flush)
        {
            // Stop waiting for the flush, which may need the space that a purge would free.
            (_step, _isPassDue) = (Step.SurveyFiles, true);
        }
        else if (_step == Step.None && _isPassDue)
        {
            (_isPassDue, _puts, _estimatedGarbage) = (isBusy, 0, 0);
            if (storedBytes >= options.MinGarbageBytes) { _step = Step.SurveyAll; }
        }
    }

    /// <summary>Returns the arguments for the next <see cref="SampleJob"/>, or null if none is due.</summary>
    public (bool WithMemory, int Divisor, ulong Seed)? NextSample(LogIndex flushed, long diskBytes)
    {
        bool isDue = _step is Step.SurveyAll or Step.SurveyFiles || (_step == Step.Flush && flushed >= _flushThrough);
        if (!isDue) { return null; }
        bool withMemory = _step == Step.SurveyAll;
        (_step, _diskBytesAtSample) = (Step.Wait, diskBytes);
        return (withMemory, _divisor, ++_sampleCount);
    }

    /// <summary>Records the result of sampling. Returns true if the engine must flush its memtable.</summary>
    public bool OnSampleDone(SampleJob job, bool failed, LogIndex applied)
    {
        Invariant.Holds(_step == Step.Wait, $"a survey ends in step {_step}");
        if (failed)
        {
            (_step, _isPassDue) = (Step.None, true);
            return false;
        }

        // Only flushed records may justify dropping older records, so flush first and then sample again.
        if (job.IncludesMemTables && (job.HasMemTableGarbage || job.TablesToPurge.Any()))
        {
            (_step, _flushThrough) = (Step.Flush, applied);
            return true;
        }

        foreach (ulong number in job.TablesToPurge) { _tablesToPurge.Enqueue(number); }
        _step = Step.Purge;
        return false;
    }

    /// <summary>
    /// Returns the table to purge next, or null. It returns the same table until <see cref="OnPurgeDone"/>.
    /// </summary>
    public (TableFile Table, int Level, ImmutableArray<ulong> Evacuated)? NextPurge(TableSet tables)
    {
        if (_step != Step.Purge)
        {
            if (NextValuePurge(tables) is { } due) { return due; }
            bool erases = !NeedsSpace && !_hasCollectionFailed && _values.TryBeginErasure(tables);
            return erases ? NextValuePurge(tables) : null;
        }

        _isCollectingValueFiles = false;
        for (; _tablesToPurge.Count > 0; _tablesToPurge.Dequeue())
        {
            for (int level = 0; level < TableSet.LevelCount; level++)
            {
                TableFile? table =
                    tables.Levels[level].FirstOrDefault(candidate => candidate.Info.Number == _tablesToPurge.Peek());
                if (table is not null) { return (table, level, []); }
            }
        }

        if (NextValuePurge(tables, _divisor) is { } collection) { return collection; }
        bool hasShrunk = tables.DiskBytes <= _diskBytesAtSample - options.MinGarbageBytes;
        _step = hasShrunk ? Step.SurveyFiles : Step.None;
        _hasCollectionFailed &= !hasShrunk;
        return null;
    }

    /// <summary>Like <see cref="NextPurge"/>, but returns only purges that collect value files.</summary>
    public (TableFile Table, int Level, ImmutableArray<ulong> Evacuated)? NextValuePurge(
        TableSet tables, int divisor = BusyDivisor)
    {
        // Bulk values, such as Kafka batches, are mostly deleted in the order of writing, so their files become
        // unreferenced without copying. Other separated ("large") values are deleted in no particular order, so they
        // are collected sooner.
        if (tables.HasLargeValues)
        {
            divisor = Math.Max(divisor, _isAfterFullCompaction ? IdleDivisor : LargeValueDivisor);
        }

        if (_hasCollectionFailed || _values.Next(tables, divisor, NeedsSpace) is not { } next)
        {
            _isAfterFullCompaction = false;
            return null;
        }

        _isCollectingValueFiles = true;
        return (next.Table, next.Level, _values.RoundFiles);
    }

    /// <summary>Records the end of a purge. After a failure the next table is tried, which may free space.</summary>
    public void OnPurgeDone(bool failed)
    {
        _isPassDue |= failed;
        if (!_isCollectingValueFiles) { _tablesToPurge.Dequeue(); }
        else if (failed)
        {
            _hasCollectionFailed = true;
            _values.AbandonRound();
        }
    }
}
