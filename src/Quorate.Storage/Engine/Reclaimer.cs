using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Decides when the engine returns the space of deleted rows, although nothing is written that would cause a merge. A
/// pass surveys the store, flushes, purges tables, empties sparse value files, and repeats while the store shrinks.
/// </summary>
internal sealed class Reclaimer(EngineOptions options)
{
    private const int MinPart = 2;
    private const int MaxPart = 32;
    private const int SmallStoreFiles = 16;

    private readonly Queue<ulong> _victims = [];
    private ImmutableArray<ulong> _evacuated = [];
    private Step _step;
    private LogIndex _flushThrough;
    private int _part = MaxPart;
    private long _surveyedBytes;
    private ulong _surveys;
    private bool _isWanted = true; // An earlier run may have left garbage.
    private bool _isShortOfSpace;
    private bool _hasMergeFailed;
    private bool _hasPurgeFailed;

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

    /// <summary>Rows were deleted, or a filter may drop more than before.</summary>
    public void NoteGarbage() => _isWanted = true;

    /// <summary>A merge has ended. If it lacked room, purges go first, because they need less.</summary>
    public void Merged(bool failed) => (_hasMergeFailed, _isWanted) = (failed, _isWanted || failed);

    /// <summary>True if other merges have to wait for a pass that is under way.</summary>
    public bool GoesFirst(int pressure) => _hasMergeFailed || (_isShortOfSpace && pressure < 500);

    /// <summary>Begins a pass if there may be garbage.</summary>
    /// <param name="written">Bytes that were written since the last call.</param>
    /// <param name="stored">Bytes of files and memtables.</param>
    /// <param name="isShortOfSpace">True if the disk is nearly full.</param>
    public void Begin(long written, long stored, bool isShortOfSpace)
    {
        // Under load, merges by size drop garbage anyway, and a purge would duplicate their work.
        bool isBusy = !isShortOfSpace && written >= options.MemTableBytes / 64;
        _part = isBusy ? (written >= options.MemTableBytes ? MinPart : 4)
            : isShortOfSpace || stored <= (long)SmallStoreFiles * options.FileBytes ? MaxPart : 8;
        _isWanted |= (isShortOfSpace && !_isShortOfSpace) || (isBusy && IsUnderWay);
        _isShortOfSpace = isShortOfSpace;
        if (_step == Step.Flush)
        {
            // The flush may lack the room that a purge would free.
            (_step, _isWanted) = (Step.SurveyFiles, true);
        }
        else if (_step == Step.None && _isWanted)
        {
            (_isWanted, _hasPurgeFailed) = (isBusy, false);
            if (stored >= options.MinGarbageBytes) { _step = Step.SurveyAll; }
        }
    }

    /// <summary>Returns the survey that is due, or null.</summary>
    public (bool WithMemory, int Part, ulong Seed)? NextSurvey(LogIndex flushed, long diskBytes)
    {
        bool isDue = _step is Step.SurveyAll or Step.SurveyFiles || (_step == Step.Flush && flushed >= _flushThrough);
        if (!isDue) { return null; }
        bool withMemory = _step == Step.SurveyAll;
        (_step, _surveyedBytes) = (Step.Wait, diskBytes);
        return (withMemory, _part, ++_surveys);
    }

    /// <summary>Takes the result of a survey. Returns true if the engine has to flush what it has applied.</summary>
    public bool Surveyed(SurveyJob job, bool failed, LogIndex applied)
    {
        if (failed)
        {
            (_step, _isWanted) = (Step.None, true);
            return false;
        }

        // A purge relies on durable records only.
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
        if (_step != Step.Purge) { return null; }
        for (; _victims.Count > 0 || TryEvacuate(tables); _victims.Dequeue())
        {
            for (int level = 0; level < TableSet.LevelCount; level++)
            {
                TableFile? table = tables.Levels[level].FirstOrDefault(one => one.Info.Number == _victims.Peek());
                if (table is not null) { return (table, level, _evacuated); }
            }
        }

        bool hasShrunk = tables.Bytes + tables.Values.Bytes <= _surveyedBytes - options.MinGarbageBytes;
        (_step, _hasPurgeFailed) = (hasShrunk ? Step.SurveyFiles : Step.None, false);
        return null;
    }

    /// <summary>A purge has ended. After a failure the next table gets its turn, and may make room.</summary>
    public void Purged(bool failed)
    {
        _victims.Dequeue();
        if (failed) { (_isWanted, _hasPurgeFailed) = (true, true); }
    }

    // A value file goes when all tables that point into it have copied their values. So a few files go at a time.
    private bool TryEvacuate(TableSet tables)
    {
        bool isStuck = _hasPurgeFailed && !_evacuated.IsEmpty;
        _evacuated = [];
        if (isStuck) { return false; }
        long maxLive = _isShortOfSpace || _hasMergeFailed ? options.FileBytes / 4 : 4L * options.FileBytes;
        (ImmutableArray<ulong> files, long dead) = tables.Values.Sparsest(_part, options.MinGarbageBytes, maxLive);
        if (files.IsEmpty) { return false; }
        TableFile[] holders = [.. tables.Levels.SelectMany(static level => level)
            .Where(table => table.Values.Any(file => files.Contains(file.Number)))];
        if (holders.Sum(static table => table.Bytes) / _part > dead) { return false; }
        _evacuated = files;
        foreach (TableFile table in holders) { _victims.Enqueue(table.Info.Number); }
        return true;
    }
}
