using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

// Flushes, compactions and cleanup: this file creates the background jobs, and installs their results through manifest
// edits. Garbage collection (GC) has two more jobs: a SampleJob estimates the garbage in the tables, and a PurgeJob
// rewrites one table without its garbage. Value files are blob files. The owner is the thread that applies Raft
// entries; it publishes its writes to make them visible to readers. A spill is a flush in the middle of a long command,
// whose writes are not published yet (see Suspend).
public sealed partial class StorageEngine
{
    private readonly ManifestWriter _manifest;

    // Immutable memtables awaiting a flush, oldest first.
    private readonly List<(MemTable Table, LogPosition Position)> _immutables = [];
    private readonly List<TableChange> _pendingChanges = [];  // Finished changes that await a manifest edit.
    private readonly List<EngineFile> _obsoleteFiles = [];    // Obsolete files without references. Guarded by _gate.
    private readonly List<ulong> _orphanNumbers = [];       // The numbers of files that failed jobs may have created.
    private readonly GarbageScheduler _garbageScheduler;

    // The immutable memtables that were rotated in the middle of a command, and so contain unpublished writes.
    private readonly List<MemTable> _spilled = [];
    private TableSet _tables;

    // The tables that the manifest lists, kept while a spill prevents updates of the manifest; otherwise null.
    private TableSet? _manifestTables;
    private TableSet? _tablesNeedingNoCompaction; // The last set of tables that needed no size-triggered compaction.
    private ulong _nextFile; // Greater than every used or reserved file number. It never decreases.

    // The file numbers from _level0Next up to _level0End are reserved just below the file number of the running flush.
    // Compactions and purges use them for outputs in level 0, because that level is ordered by file number, and the
    // data of those outputs is older than the data of the flush.
    private ulong _level0Next;
    private ulong _level0End;
    private bool _flushRequested; // The next publish starts a flush.
    private bool _compactAllRequested;
    private LogIndex? _fullCompactAfter; // A requested full compaction starts once Flushed reaches this index.
    // The level that the running full compaction is compacting; LevelCount if no full compaction is running.
    private int _fullCompactLevel = TableSet.LevelCount;

    // The files of _fullCompactLevel with lower numbers than this limit remain to be compacted.
    private ulong _fullCompactLimit;

    // Replaces _fullCompactLimit for the lowest level in use. It is the value of _nextFile at the start of the full
    // compaction.
    private ulong _fullCompactStart;
    private long _obsoleteBytes; // The size of the obsolete files that are not deleted yet. Never negative.
    private long _writtenBytes; // This plus ActiveBytes is the amount written since the last CheckForGarbage.

    // Set from the start of a flush until its manifest edit is installed. _isCompacting is set in the same way.
    private bool _isFlushing;
    // True while a change that removes tables is in progress. At most one such change runs at a time.
    private bool _isCompacting;
    private bool _wasLastRewritePurge; // The last rewrite that was started was a purge, not a compaction.
    private bool _isWritingManifest;     // A ManifestJob is running. Only its completion changes _tables.
    private bool _hasEditFailed;
    private bool _isCleaning;

    /// <summary>
    /// Requests a flush of everything published, even if the memtable is not full. If there are unpublished writes, the
    /// flush waits for the next publish and includes them.
    /// </summary>
    public void RequestFlush()
    {
        LogPosition last = _immutables.Count > 0 ? _immutables[^1].Position : Flushed;
        if (_sequence != _publishedSequence) { _flushRequested = true; }
        else if (_active.Count > 0 || Applied != last) { RotateMemTable(); }
    }

    /// <summary>
    /// Requests one compaction of all files into the lowest level, which drops all garbage. It needs as much free space
    /// as the files take.
    /// </summary>
    public void RequestCompactAll() => _compactAllRequested = true;

    /// <summary>
    /// Requests a flush of everything published, followed by an incremental full compaction that drops all garbage.
    /// Size-triggered compactions take priority, and the full compaction needs free space for only a few files at a
    /// time. A second request restarts the full compaction.
    /// </summary>
    /// <param name="erasure">Which unreferenced values must also be erased from the value files.</param>
    public void RequestFullCompaction(ValueErasure erasure = ValueErasure.None)
    {
        if (erasure != ValueErasure.None) { _garbageScheduler.RequestErasure(erasure); }
        RequestFlush();
        _fullCompactAfter = Applied.Index;
    }

    /// <summary>
    /// Starts to reclaim the space of deleted and overwritten rows, if there may be enough garbage to justify the work.
    /// The thread that owns the engine calls this method periodically, and then calls <see cref="NextJob"/>.
    /// </summary>
    /// <param name="filterDropsMore">
    /// True if the compaction filter now drops more records than it did at the last call.
    /// </param>
    /// <param name="isShortOfSpace">
    /// True if the disk is nearly full, which lowers the amount of garbage that justifies a rewrite.
    /// </param>
    public void CheckForGarbage(bool filterDropsMore, bool isShortOfSpace)
    {
        if (_isDisposed) { return; }
        if (filterDropsMore) { _garbageScheduler.OnDeletion(); }
        _garbageScheduler.StartPassIfDue(
            _writtenBytes + ActiveBytes, DiskBytes + UnflushedBytes, Records, isShortOfSpace);
        _writtenBytes = -ActiveBytes;
        _deadRuns.DropIfUnused();
    }

    /// <summary>True from <see cref="RequestFullCompaction"/> until its last compaction has ended.</summary>
    public bool IsFullCompactionActive => _fullCompactAfter is not null || _fullCompactLevel < TableSet.LevelCount;

    /// <summary>
    /// The size of the obsolete files that are not deleted yet, mostly because views or checkpoints hold them.
    /// </summary>
    public long ObsoleteBytes => _obsoleteBytes;

    /// <summary>Bytes that flushes have written to files since the engine was opened.</summary>
    public long FlushedBytes { get; private set; }

    /// <summary>
    /// The bytes that compactions and purges have written since the engine was opened. This value divided by
    /// <see cref="FlushedBytes"/> is the write amplification minus one.
    /// </summary>
    public long CompactedBytes { get; private set; }

    /// <summary>Records in files and in memory, deletions included.</summary>
    public long Records => _tables.Records + _active.Count + _immutables.Sum(static entry => (long)entry.Table.Count);

    // True if GC has priority over compactions. GC never has priority during a spill, because GC pauses while
    // unpublished writes are flushed, and the spilling command may be waiting for a compaction.
    private bool GcHasPriority =>
        !IsSpilling && _garbageScheduler.IsPassActive && _garbageScheduler.HasPriority(Pressure);

    // True if value-file GC runs before the next compaction. Under a load at which a compaction is always due,
    // value-file GC and compactions alternate, so that the garbage stays bounded.
    private bool ValueGcHasPriority =>
        !IsSpilling && (!_wasLastRewritePurge || _tables.Level0Runs < _context.Options.Level0Files);

    // A job captures the cluster's feature level when the job is created, so its file formats do not change while it
    // runs.
    private EngineContext JobContext =>
        _context with { SeparatesLargeValues = Level >= FeatureLevel.SeparatedLargeValues };

    /// <summary>Returns the next job, or null. All returned jobs may run concurrently.</summary>
    /// <exception cref="CorruptFileException">A file that a compaction filter reads is damaged.</exception>
    /// <exception cref="DiskException">A file that a compaction filter reads could not be read.</exception>
    public EngineJob? NextJob()
    {
        if (_isDisposed) { return null; }
        EngineJob? job = NextFlush();
        job ??= GcHasPriority ? NextPurge() : ValueGcHasPriority ? NextPurge(onlyValues: true) : null;
        job ??= NextCompaction();
        job ??= NextPurge();
        job ??= NextSampleJob();
        job ??= NextManifest();
        return job ?? NextCleanup();
    }

    /// <summary>Like <see cref="NextJob"/>, but returns only flush jobs and manifest jobs.</summary>
    public EngineJob? NextFlushJob() => _isDisposed ? null : NextFlush() ?? (EngineJob?)NextManifest();

    /// <summary>Like <see cref="NextFlushJob"/>, but also returns jobs that delete unused files.</summary>
    public EngineJob? NextFlushOrCleanupJob() => _isDisposed ? null : NextFlushJob() ?? NextCleanup();

    /// <summary>Installs the result of a finished job. Call <see cref="NextJob"/> afterwards.</summary>
    /// <param name="job">The job.</param>
    /// <param name="failed">
    /// True if the job's Run method threw an exception. The job's output is discarded, and <see cref="NextJob"/> may
    /// return the same work again immediately, so the caller should back off.
    /// </param>
    public void Complete(EngineJob job, bool failed)
    {
        IsIdle = false;
        switch (job)
        {
            case FlushJob flush: CompleteFlush(flush, failed); break;
            case CompactJob compact: CompleteCompaction(compact, failed); break;
            case SampleJob sample: CompleteSampleJob(sample, failed); break;
            case PurgeJob purge: CompletePurge(purge, failed); break;
            case ManifestJob manifest: CompleteManifest(manifest, failed); break;
            case ScrubJob scrub: CompleteScrub(scrub, failed); break;
            case CleanupJob clean: CompleteCleanup(clean, failed); break;
            default: throw Invariant.Unreachable(job);
        }

        job.ReleaseInputs();
    }

    /// <summary>
    /// Excludes a corrupt value file from garbage collection, so that later jobs do not fail on it again.
    /// </summary>
    /// <returns>
    /// False if nothing was excluded, because the file is not a live value file or was already excluded.
    /// </returns>
    public bool TryExcludeCorruptFile(CorruptFileException damage) =>
        _tables.Values.Files.FirstOrDefault(file => file.Path == damage.FilePath) is { } damaged
        && _garbageScheduler.ExcludeCorruptFile(damaged.Number);

    /// <summary>
    /// Pins the files of the flushed state as a checkpoint. The Raft log still has the entries after the checkpoint's
    /// position.
    /// </summary>
    public EngineCheckpoint OpenCheckpoint() =>
        new Checkpoint(_context, _manifestTables ?? _tables, _nextFile, Flushed);

    // Queues the active memtable for a flush, and starts a new one.
    private void RotateMemTable()
    {
        Invariant.Holds(
            _sequence == _publishedSequence || IsSpilling,
            $"a memtable ends at write {_sequence}, but the last publish at {_publishedSequence}");
        _flushRequested = false;
        _writtenBytes += ActiveBytes;
        _immutables.Add((_active, Applied));
        _active = new(_context.Keys.FilterPrefixLength, expectedRecords: _active.Count) { BaseSequence = _sequence };
        InstallReadState();
    }

    private void InstallReadState()
    {
        ImmutableArray<MemTable> waiting = [.. _immutables.Select(entry => entry.Table).Reverse()];
        var next = new ReadState(_active, waiting, _tables);
        ReadState before = _state;
        using (LockScope.Enter(_gate)) { _state = next; }
        before.Release();
    }

    private FlushJob? NextFlush()
    {
        if (_isFlushing || _immutables.Count == 0) { return null; }
        _isFlushing = true;
        _level0Next = _level0End = _nextFile;
        (MemTable table, LogPosition position) = _immutables[0];
        if (table.Count > 0)
        {
            if (_tables.Level0Runs > 1 || _garbageScheduler.IsPassActive)
            {
                _level0End = _nextFile += (ulong)Compaction.FileNumbersFor(_tables.BytesOf(0), _context.Options);
            }

            return new FlushJob(JobContext, table, position, _nextFile++);
        }

        // The applied log entries wrote nothing, so only the flushed position advances.
        Probes.EmptyFlush.Hit();
        _pendingChanges.Add(new TableChange([], [], position));
        return null;
    }

    private CompactJob? NextCompaction()
    {
        if (_isCompacting) { return null; }
        if (_fullCompactAfter <= Flushed.Index)
        {
            (_fullCompactLevel, _fullCompactLimit, _fullCompactStart) = (0, _nextFile, _nextFile);
            _fullCompactAfter = null;
        }

        if (MoveLevelsDown() || DropRangeDeletedFiles() || GcHasPriority) { return null; }
        Compaction? compaction = _compactAllRequested ? CompactionPicker.PickAll(_tables)
            : _tablesNeedingNoCompaction == _tables ? null
            : CompactionPicker.Pick(_tables, _context.Options);
        bool isRewrite = compaction is null || _compactAllRequested;
        if (compaction is null)
        {
            _tablesNeedingNoCompaction = _tables;
            compaction = NextFullCompactionStep()
                ?? CompactionPicker.PickForRangeDeletedValues(_tables)
                ?? CompactionPicker.PickMostlyRangeDeleted(_tables);
        }

        if (compaction is null)
        {
            _compactAllRequested = false;
            return null;
        }

        // Outputs in level 0 need lower numbers than the file of a running flush.
        ulong reserved = (ulong)compaction.FileNumbersNeeded(_context.Options);
        bool isDuringFlush = compaction.ToLevel == 0 && _isFlushing;
        if (isDuringFlush && _level0End - _level0Next < reserved) { return null; }
        ICompactionFilter? filter;
        using (ReadView flushed = OpenFlushedView())
        {
            filter = _context.Keys.CreateFilter(flushed);
        }

        (_isCompacting, _wasLastRewritePurge) = (true, false);
        if (compaction.IsTrivialMove && filter is null && !isRewrite && !compaction.HasObsoleteDeletions)
        {
            Probes.FileMoved.Hit();
            _pendingChanges.Add(new TableChange(compaction.Inputs, [(compaction.ToLevel, compaction.Inputs[0])]));
            return null;
        }

        _compactAllRequested = false;
        if (compaction.ToLevel == 0) { Probes.MergedWithinLevel0.Hit(); }
        ref ulong next = ref (isDuringFlush ? ref _level0Next : ref _nextFile);
        var job = new CompactJob(JobContext, _tables, compaction, filter, next, (int)reserved)
        {
            DamagedValueFiles = _garbageScheduler.DamagedValueFiles,
        };
        next += reserved;
        // The full compaction must also move these outputs down.
        if (compaction.ToLevel == 0 && _fullCompactLevel == 0)
        {
            _fullCompactLimit = Math.Max(_fullCompactLimit, next);
        }

        return job;
    }

    // The size of the bottom level determines the target sizes of the other levels, but the bottom level can be empty:
    // older releases filled the levels from the top, and a compaction may drop all records of the bottom level. This
    // method moves all levels except level 0 down, without rewriting any file, until the bottom level has files.
    private bool MoveLevelsDown()
    {
        int distance = 0;
        while (distance < TableSet.BottomLevel && _tables.Levels[TableSet.BottomLevel - distance].IsEmpty)
        {
            distance++;
        }

        if (distance is 0 or TableSet.BottomLevel) { return false; }
        _isCompacting = true;
        IEnumerable<(int Level, TableFile Table)> moved = _tables.Levels.Skip(1).SelectMany((level, above) => level.Select(table => (above + 1 + distance, table)));
        _pendingChanges.Add(new TableChange([.. _tables.Levels.Skip(1).SelectMany(level => level)], [.. moved]));
        return true;
    }

    // Removes the files that newer range tombstones cover entirely. Such files do not have to be read.
    private bool DropRangeDeletedFiles()
    {
        if (_tables.FullyRangeDeletedFiles.IsEmpty) { return false; }
        _isCompacting = true;
        _pendingChanges.Add(new TableChange(_tables.FullyRangeDeletedFiles, []));
        return true;
    }

    // Returns the next step of a full compaction. A full compaction proceeds level by level, because all garbage of a
    // key can be dropped only by a compaction that includes all versions of the key.
    private Compaction? NextFullCompactionStep()
    {
        for (; _fullCompactLevel < TableSet.LevelCount; _fullCompactLevel++, _fullCompactLimit = _nextFile)
        {
            ulong before = _tables.IsBottommost(_fullCompactLevel) ? _fullCompactStart : _fullCompactLimit;
            if (CompactionPicker.PickOlderThan(_tables, _fullCompactLevel, before) is { } compaction)
            {
                return compaction;
            }

            if (_fullCompactLevel == TableSet.BottomLevel && _fullCompactAfter is null)
            {
                _garbageScheduler.OnFullCompactionDone(_tables);
            }
        }

        return null;
    }

    private SampleJob? NextSampleJob()
    {
        if (IsSpilling || _garbageScheduler.NextSample(Flushed.Index, DiskBytes) is not { } sample) { return null; }
        IsIdle = false;
        if (sample.WithMemory) { _state.Acquire(); }
        ReadView view = sample.WithMemory
            ? new ReadView(_readers).Open(OwnerState, _publishedSequence, Applied.Index)
            : OpenFlushedView();
        return new(_context, view, sample.Divisor, sample.Seed);
    }

    private PurgeJob? NextPurge(bool onlyValues = false)
    {
        if (_isCompacting || (!_garbageScheduler.IsPassActive && _tables.Values.DeadBytes == 0)) { return null; }
        using (LockScope.Enter(_gate))
        {
            // Delete obsolete files first, because the purge may need their space. Value-file GC waits for the deletion
            // only if space is low, because otherwise a steady stream of compactions would starve value-file GC.
            bool mayWait = !onlyValues || _garbageScheduler.NeedsSpace;
            if (mayWait && (_isCleaning || _obsoleteFiles.Count + _orphanNumbers.Count > 0)) { return null; }
        }

        var next = onlyValues ? _garbageScheduler.NextValuePurge(_tables) : _garbageScheduler.NextPurge(_tables);
        if (next is not { } purge) { return null; }

        // An output in level 0 needs a lower number than the file of a running flush.
        bool isDuringFlush = purge.Level == 0 && _isFlushing;
        if (isDuringFlush && _level0Next == _level0End) { return null; }
        (_isCompacting, _wasLastRewritePurge) = (true, true);
        int reserved = isDuringFlush ? 1 : 1 + (int)(purge.Table.ValueBytes / _context.Options.FileBytes);
        ulong number = isDuringFlush ? _level0Next++ : _nextFile;
        if (!isDuringFlush) { _nextFile += (ulong)reserved; }
        if (purge.Level == 0 && _fullCompactLevel == 0) { _fullCompactLimit = Math.Max(_fullCompactLimit, number + 1); }
        return new(JobContext, OpenFlushedView(), purge.Table, purge.Level, purge.Evacuated, number, reserved);
    }

    private ReadView OpenFlushedView() => new ReadView(_readers).Open(new ReadState(_tables), 0, Flushed.Index);

    private ManifestJob? NextManifest()
    {
        if (_isWritingManifest || _pendingChanges.Count == 0) { return null; }
        _isWritingManifest = true;

        // A failed edit may already be on disk. During a spill, the failed edit is therefore retried without other
        // changes: if it were combined with a spilled flush, it would be applied in memory only.
        List<TableChange> batch = _pendingChanges[..(_hasEditFailed && _spilled.Count > 0 ? 1 : _pendingChanges.Count)];
        var change = new TableChange(
            [.. batch.SelectMany(change => change.Removed)], [.. batch.SelectMany(change => change.Added)],
            batch.Select(change => change.Position).SingleOrDefault(position => position is not null));
        _pendingChanges.RemoveRange(0, batch.Count);
        return new ManifestJob(_context.Options, _manifest, change, _tables, _nextFile, change.Position ?? Flushed)
        {
            IsDurable = change.Position is null ? _manifestTables is null : !_spilled.Contains(_immutables[0].Table),
        };
    }

    private CleanupJob? NextCleanup()
    {
        if (_isCleaning) { return null; }
        using (LockScope.Enter(_gate))
        {
            if (_obsoleteFiles.Count == 0 && _orphanNumbers.Count == 0) { return null; }
            var job = new CleanupJob(_context, [.. _obsoleteFiles], [.. _orphanNumbers]);
            _obsoleteFiles.Clear();
            _orphanNumbers.Clear();
            _isCleaning = true;
            return job;
        }
    }

    private void CompleteFlush(FlushJob job, bool failed)
    {
        if (AcceptOutputs(job.Outputs, failed))
        {
            // Level 0 is ordered by file number, and this file has the newest data.
            ulong newest = _tables.Levels[0] is [var table0, ..] ? table0.Info.Number : 0;
            Invariant.Holds(newest < job.Outputs.FirstNumber, $"flush {job.Outputs.FirstNumber} after table {newest}");
            FlushedBytes += job.Outputs.Bytes;
            _pendingChanges.Add(new TableChange([], [.. job.Outputs.Tables.Select(table => (0, table))], job.Position));
        }
        else { _isFlushing = false; }
    }

    private void CompleteCompaction(CompactJob job, bool failed)
    {
        Compaction compaction = job.Compaction;
        _garbageScheduler.OnCompactionDone(failed);
        if (AcceptOutputs(job.Outputs, failed))
        {
            CompactedBytes += job.Outputs.Bytes;
            _pendingChanges.Add(new TableChange(
                compaction.Inputs, [.. job.Outputs.Tables.Select(table => (compaction.ToLevel, table))]));
        }
        else { _isCompacting = false; }
    }

    private void CompleteSampleJob(SampleJob job, bool failed)
    {
        if (!_isDisposed && _garbageScheduler.OnSampleDone(job, failed, Applied.Index)) { RequestFlush(); }
    }

    private void CompletePurge(PurgeJob job, bool failed)
    {
        _garbageScheduler.OnPurgeDone(failed);
        if (AcceptOutputs(job.Outputs, failed))
        {
            Probes.Purged.Hit();
            CompactedBytes += job.Outputs.Bytes;
            _pendingChanges.Add(
                new TableChange([job.Table], [.. job.Outputs.Tables.Select(table => (job.Level, table))]));
        }
        else { _isCompacting = false; }
    }

    // True if the job's files are to go into the manifest.
    private bool AcceptOutputs(TableOutputs outputs, bool failed)
    {
        if (!failed && !_isDisposed) { return true; }
        Probes.FailedJobLeftFiles.Hit();
        outputs.Dispose();
        for (int i = 0; i < outputs.UsedNumbers; i++) { _orphanNumbers.Add(outputs.FirstNumber + (ulong)i); }
        return false;
    }

    private void CompleteManifest(ManifestJob job, bool failed)
    {
        TableChange change = job.Change;
        Invariant.Holds(
            _isWritingManifest && job.BaseTables == _tables, $"a manifest edit is based on outdated tables");
        (_isWritingManifest, _hasEditFailed) = (false, failed);
        if (_isDisposed)
        {
            change.ReleaseAdded();
            return;
        }

        if (failed)
        {
            Probes.ManifestRetried.Hit();
            _pendingChanges.Insert(0, change);
            return;
        }

        MemTable? flushed = null;
        if (change.Position is { } position)
        {
            Invariant.Holds(_immutables[0].Position == position, $"flushed up to {position}, expected {_immutables[0].Position}");
            Invariant.Holds(
                _isFlushing && Flushed.Index <= position.Index && position.Index <= Applied.Index,
                $"a flush up to {position}; flushed {Flushed}, applied {Applied}, flushing {_isFlushing}");
            flushed = _immutables[0].Table;
            _immutables.RemoveAt(0);
            _spilled.Remove(flushed);
            if (job.IsDurable) { Flushed = position; }
            _isFlushing = false;
        }

        Invariant.Holds(change.Removed.Count == 0 || _isCompacting, $"tables are removed without a compaction");
        if (change.Removed.Count > 0) { _isCompacting = false; }
        foreach (TableFile table in change.Removed)
        {
            if (!change.Added.Any(added => added.Table == table)) { RetireFile(table); }
        }

        foreach (ValueFile file in _tables.Values.FilesMissingFrom(job.NewTables.Values)) { RetireFile(file); }
        TableSet before = _tables;
        PinManifestTables(job.IsDurable);
        job.NewTables.Acquire();
        _tables = job.NewTables;
        CompactionDebtBytes = CompactionPicker.DebtOf(_tables, _context.Options);
        InstallReadState();
        before.Release();
        change.ReleaseAdded();
        flushed?.Release();
    }

    // While edits are applied in memory only, pins the tables that the manifest lists, because recovery needs them.
    private void PinManifestTables(bool isManifestCurrent)
    {
        if (isManifestCurrent)
        {
            _manifestTables?.Release();
            _manifestTables = null;
        }
        else if (_manifestTables is null)
        {
            _tables.Acquire();
            _manifestTables = _tables;
        }
    }

    private void CompleteCleanup(CleanupJob job, bool failed)
    {
        _isCleaning = false;
        if (!failed)
        {
            _obsoleteBytes -= job.Files.Sum(static file => file.Length);
            Invariant.Holds(_obsoleteBytes >= 0, $"{-_obsoleteBytes} more bytes were deleted than retired");
            return;
        }

        foreach (EngineFile file in job.Files) { QueueForDeletion(file); }
        _orphanNumbers.AddRange(job.OrphanNumbers);
    }

    // Marks a file as obsolete after it has been removed from the current set of tables.
    private void RetireFile(EngineFile file)
    {
        _obsoleteBytes += file.Length;
        file.MarkObsolete(QueueForDeletion);
    }

    // Runs on the thread that released the file's last reference.
    private void QueueForDeletion(EngineFile file)
    {
        using (LockScope.Enter(_gate))
        {
            if (!_isDisposed)
            {
                _obsoleteFiles.Add(file);
                return;
            }
        }

        file.Close(); // The next StorageEngine.Open deletes the file.
    }
}
