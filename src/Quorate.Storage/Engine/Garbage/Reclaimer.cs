using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Schedules garbage collection, which frees the space of deleted and overwritten rows when no compaction is due. A
/// pass estimates the garbage by sampling (<see cref="SurveyJob"/>), flushes the memtable, and rewrites each table with
/// enough garbage (a purge, <see cref="PurgeJob"/>). It then collects value files (blob files), which means copying
/// their live values so that they can be deleted. The pass repeats while the store shrinks. Value files with much
/// garbage are also collected outside a pass.
/// </summary>
internal sealed class Reclaimer(EngineOptions options)
{
    // A file is rewritten when 1/divisor of it is garbage. The less busy the engine is, the larger the divisor.
    private const int BusyDivisor = 2;
    private const int LargeValueDivisor = 4;
    private const int IdleDivisor = 8;
    private const int MaxDivisor = 32;
    private const int SmallStoreFiles = 16;
    private const int MaxChecksAfterPut = 32; // After this many checks, even a single put triggers a pass.

    private readonly Queue<ulong> _victims = []; // The numbers of the tables to purge.
    private readonly ValueCollector _values = new(options);
    private Step _step; // It is Step.Wait if and only if a SampleJob is running.
    private LogIndex _flushThrough; // Step.Flush ends once the engine has flushed this index.
    private int _divisor = MaxDivisor;
    private long _surveyedBytes; // The size on disk when the last SampleJob started.
    private long _puts; // Since the last pass began.
    private long _suspectedBytes; // An estimate of the garbage that those puts have left.
    private ulong _surveys;
    private bool _isPassDue = true; // A pass is due. Initially true, because garbage survives a restart.
    private bool _isShortOfSpace;
    private bool _hasMergeFailed;
    private bool _hasCollectionFailed;
    private bool _isCollecting; // The last purge that was returned collects value files.
    private bool _isThorough; // Large values are then collected as in an idle store.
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
    public bool IsUnderWay => _step != Step.None;

    /// <summary>True if the disk is nearly full, or the last compaction may have failed for that reason.</summary>
    public bool LacksSpace => _isShortOfSpace || _hasMergeFailed;

    /// <inheritdoc cref="ValueCollector.Damaged"/>
    public ImmutableSortedSet<ulong> DamagedValueFiles => _values.Damaged;

    /// <inheritdoc cref="ValueCollector.Avoid"/>
    public bool Avoid(ulong valueFile) => _values.Avoid(valueFile);

    /// <summary>Records that rows were deleted, or that the compaction filter may drop more than before.</summary>
    public void NoteGarbage() => _isPassDue = true;

    /// <summary>Records a put, which may have replaced a larger row.</summary>
    public void NotePut() => _puts++;

    /// <summary>Requests that unreferenced values be erased from disk after the next full compaction.</summary>
    public void RequestErasure(ValueErasure erasure)
    {
        if (erasure > _erasure) { _erasure = erasure; }
        _values.ForgetDamage();
    }

    /// <summary>Records the end of a full compaction, which lowers the threshold for collecting value files.</summary>
    public void NoteFullCompaction(TableSet tables)
    {
        bool erases = _erasure == ValueErasure.All || (_erasure == ValueErasure.Large && tables.HasLargeValues);
        if (erases) { _values.MarkGarbage(tables); }
        (_isThorough, _erasure) = (true, ValueErasure.None);
    }

    /// <summary>
    /// Records the end of a compaction. After a failure, purges go first, because they need less space.
    /// </summary>
    public void Merged(bool failed) => (_hasMergeFailed, _isPassDue) = (failed, _isPassDue || failed);

    /// <summary>True if compactions must wait for the current pass.</summary>
    public bool GoesFirst(int pressure) => _hasMergeFailed || (_isShortOfSpace && pressure < 500);

    /// <summary>A periodic check, which starts a pass if there may be enough garbage.</summary>
    /// <param name="written">Bytes that were written since the last call.</param>
    /// <param name="stored">Bytes of files and memtables.</param>
    /// <param name="records">The number of records in the files and memtables.</param>
    /// <param name="isShortOfSpace">True if the disk is nearly full.</param>
    public void Begin(long written, long stored, long records, bool isShortOfSpace)
    {
        // Assume that each put replaced a row of average size. Every call adds the same puts again, so that even a
        // single put eventually triggers a pass.
        long replaced = Math.Max(stored / Math.Max(1, records), 1 + (options.MinGarbageBytes / MaxChecksAfterPut));
        _suspectedBytes += (long)Int128.Min(options.MinGarbageBytes, (Int128)_puts * replaced);
        _isPassDue |= _puts > 0 && _suspectedBytes >= options.MinGarbageBytes && written < options.MemTableBytes;

        // Under load, size-triggered compactions drop garbage anyway, and a purge would duplicate their work.
        bool isBusy = !isShortOfSpace && written >= options.MemTableBytes / 64;
        _divisor = isBusy ? (written >= options.MemTableBytes ? BusyDivisor : 4)
            : isShortOfSpace || stored <= (long)SmallStoreFiles * options.FileBytes ? MaxDivisor : IdleDivisor;
        _isPassDue |= (isShortOfSpace && !_isShortOfSpace) || (isBusy && IsUnderWay);
        if (isShortOfSpace && !_isShortOfSpace) { _values.Abandon(); }
        (_isShortOfSpace, _hasCollectionFailed) = (isShortOfSpace, false);
        if (_step == Step.Flush)
        {
            // Stop waiting for the flush, which may need the space that a purge would free.
            (_step, _isPassDue) = (Step.SurveyFiles, true);
        }
        else if (_step == Step.None && _isPassDue)
        {
            (_isPassDue, _puts, _suspectedBytes) = (isBusy, 0, 0);
            if (stored >= options.MinGarbageBytes) { _step = Step.SurveyAll; }
        }
    }

    /// <summary>Returns the arguments for the next <see cref="SurveyJob"/>, or null if none is due.</summary>
    public (bool WithMemory, int Divisor, ulong Seed)? NextSurvey(LogIndex flushed, long diskBytes)
    {
        bool isDue = _step is Step.SurveyAll or Step.SurveyFiles || (_step == Step.Flush && flushed >= _flushThrough);
        if (!isDue) { return null; }
        bool withMemory = _step == Step.SurveyAll;
        (_step, _surveyedBytes) = (Step.Wait, diskBytes);
        return (withMemory, _divisor, ++_surveys);
    }

    /// <summary>Records the result of sampling. Returns true if the engine must flush its memtable.</summary>
    public bool Surveyed(SurveyJob job, bool failed, LogIndex applied)
    {
        Invariant.Holds(_step == Step.Wait, $"a survey ends in step {_step}");
        if (failed)
        {
            (_step, _isPassDue) = (Step.None, true);
            return false;
        }

        // Only flushed records may justify dropping older ones, so flush first and then sample again.
        if (job.SeesMemory && (job.FoundInMemory || job.Victims.Any()))
        {
            (_step, _flushThrough) = (Step.Flush, applied);
            return true;
        }

        foreach (ulong number in job.Victims) { _victims.Enqueue(number); }
        _step = Step.Purge;
        return false;
    }

    /// <summary>Returns the table to purge next, or null. It returns the same one until <see cref="Purged"/>.</summary>
    public (TableFile Table, int Level, ImmutableArray<ulong> Evacuated)? NextPurge(TableSet tables)
    {
        if (_step != Step.Purge)
        {
            if (NextCollection(tables) is { } due) { return due; }
            bool erases = !LacksSpace && !_hasCollectionFailed && _values.TryBeginErasure(tables);
            return erases ? NextCollection(tables) : null;
        }

        _isCollecting = false;
        for (; _victims.Count > 0; _victims.Dequeue())
        {
            for (int level = 0; level < TableSet.LevelCount; level++)
            {
                TableFile? table = tables.Levels[level].FirstOrDefault(one => one.Info.Number == _victims.Peek());
                if (table is not null) { return (table, level, []); }
            }
        }

        if (NextCollection(tables, _divisor) is { } collection) { return collection; }
        bool hasShrunk = tables.DiskBytes <= _surveyedBytes - options.MinGarbageBytes;
        _step = hasShrunk ? Step.SurveyFiles : Step.None;
        _hasCollectionFailed &= !hasShrunk;
        return null;
    }

    /// <summary>As <see cref="NextPurge"/>, but returns only purges that collect value files.</summary>
    public (TableFile Table, int Level, ImmutableArray<ulong> Evacuated)? NextCollection(
        TableSet tables, int divisor = BusyDivisor)
    {
        // Bulk values, such as Kafka batches, are mostly deleted in the order of writing, so their files become
        // unreferenced without copying. Other separated ("large") values are not, so they are collected sooner.
        if (tables.HasLargeValues) { divisor = Math.Max(divisor, _isThorough ? IdleDivisor : LargeValueDivisor); }
        if (_hasCollectionFailed || _values.Next(tables, divisor, LacksSpace) is not { } next)
        {
            _isThorough = false;
            return null;
        }

        _isCollecting = true;
        return (next.Table, next.Level, _values.Files);
    }

    /// <summary>Records the end of a purge. After a failure the next table is tried, which may free space.</summary>
    public void Purged(bool failed)
    {
        _isPassDue |= failed;
        if (!_isCollecting) { _victims.Dequeue(); }
        else if (failed)
        {
            _hasCollectionFailed = true;
            _values.Abandon();
        }
    }
}
