using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

// How memtables become files and files become fewer: jobs out, results in, one edit of the manifest for each change.
public sealed partial class StorageEngine
{
    private readonly ManifestWriter _manifest;
    private readonly List<(MemTable Table, LogPosition Position)> _waiting = []; // For their flush; the oldest first.
    private readonly List<TableChange> _pending = [];  // Done, but not in the manifest yet.
    private readonly List<EngineFile> _unused = [];    // In no version and held by no one. Under the gate.
    private readonly List<ulong> _leftOver = [];       // Numbers of files that failed jobs may have begun.
    private readonly Reclaimer _reclaimer;
    private readonly List<MemTable> _spilled = [];     // Those of the waiting memtables that end within a publish.
    private TableSet _tables;
    private TableSet? _durable; // What the manifest holds, while it is behind because of spilled writes.
    private TableSet? _settled; // Of these nothing is to be merged by size.
    private ulong _nextFile;
    private ulong _level0Next; // Numbers before that of the flush that is out, for files of a merge within level 0: it is older.
    private ulong _level0End;
    private bool _flushRequested;
    private bool _compactAllRequested;
    private LogIndex? _reclaimAfter; // What is to be reclaimed counts from this flush on.
    private int _reclaimLevel = TableSet.LevelCount; // Whose files go down, or are rewritten, now.
    private ulong _reclaimBefore; // Of that level, files with lower numbers,
    private ulong _reclaimStart;  // and of the lowest level those with numbers below this.
    private long _heldBytes;
    private long _writtenBytes; // Since the last look for garbage. The active memtable's bytes are still to be added.
    private bool _isFlushing;    // From the job until its edit is durable; the same for the others.
    private bool _isCompacting;
    private bool _wasPurgeLast;
    private bool _isManifestOut;
    private bool _hasEditFailed;
    private bool _isCleaning;

    /// <summary>
    /// Asks for a flush of everything published, though the memtable is not full. If something is written but not published, the
    /// flush waits for the next publish and contains it too.
    /// </summary>
    public void RequestFlush()
    {
        LogPosition last = _waiting.Count > 0 ? _waiting[^1].Position : Flushed;
        if (_sequence != _publishedSequence) { _flushRequested = true; }
        else if (_active.Count > 0 || Applied != last) { Rotate(); }
    }

    /// <summary>Asks for one merge of all files into the lowest level: drops everything that can be dropped. Needs as much free space as the files have.</summary>
    public void RequestCompaction() => _compactAllRequested = true;

    /// <summary>
    /// Asks for a flush of everything published, and then that all files be merged down, a few at a time, so that all is dropped that
    /// can be. Merges that are needed more come first, and free space is needed for some files only. Asked again, it starts anew.
    /// </summary>
    /// <param name="erasure">The dead values that must leave the disk too.</param>
    public void RequestReclaim(ValueErasure erasure = ValueErasure.None)
    {
        if (erasure != ValueErasure.None) { _reclaimer.RequestErasure(erasure); }
        RequestFlush();
        _reclaimAfter = Applied.Index;
    }

    /// <summary>
    /// Starts to return the space of deleted and overwritten rows, if there may be enough. The owner calls it every
    /// few seconds and then asks for jobs.
    /// </summary>
    /// <param name="hasForgotten">True if the compaction filter drops more than it did at the last call.</param>
    /// <param name="isShortOfSpace">True if the disk is nearly full: less garbage is worth a rewrite then.</param>
    public void LookForGarbage(bool hasForgotten, bool isShortOfSpace)
    {
        if (_isDisposed) { return; }
        if (hasForgotten) { _reclaimer.NoteGarbage(); }
        _reclaimer.Begin(_writtenBytes + ActiveBytes, DiskBytes + UnflushedBytes, Records, isShortOfSpace);
        _writtenBytes = -ActiveBytes;
        _dead.Age();
    }

    /// <summary>True from <see cref="RequestReclaim"/> until its last merge has ended.</summary>
    public bool IsReclaiming => _reclaimAfter is not null || _reclaimLevel < TableSet.LevelCount;

    /// <summary>Bytes of files that are in no version any more, but not deleted yet: views and checkpoints hold them.</summary>
    public long HeldBytes => _heldBytes;

    /// <summary>Bytes that flushes have written to files since the engine was opened.</summary>
    public long FlushedBytes { get; private set; }

    /// <summary>Bytes that merges have written since the engine was opened. By <see cref="FlushedBytes"/>: the write amplification but one.</summary>
    public long MergedBytes { get; private set; }

    /// <summary>Records in files and in memory, deletions included.</summary>
    public long Records => _tables.Records + _active.Count + _waiting.Sum(static entry => (long)entry.Table.Count);

    // A pass cannot advance during a spill, and the command that spills may wait for a merge.
    private bool PurgesGoFirst => !IsSpilling && _reclaimer.IsUnderWay && _reclaimer.GoesFirst(Pressure);

    // Under a load that always has a compaction due, the two take turns, so that the garbage stays bounded.
    private bool CollectionGoesFirst =>
        !IsSpilling && (!_wasPurgeLast || _tables.Level0Runs < _context.Options.Level0Files);

    // A job keeps the level with which it has started.
    private EngineContext JobContext => _context with { SeparatesLargeValues = Level >= FeatureLevel.FifthRelease };

    /// <summary>The next work to be run, or null. Several jobs may be out at once; the engine gives only such as may overlap.</summary>
    /// <exception cref="CorruptFileException">A file that a compaction filter reads is damaged.</exception>
    /// <exception cref="DiskException">A file that a compaction filter reads could not be read.</exception>
    public EngineJob? NextJob()
    {
        if (_isDisposed) { return null; }
        EngineJob? job = NextFlush();
        job ??= PurgesGoFirst ? NextPurge() : CollectionGoesFirst ? NextPurge(onlyValues: true) : null;
        job ??= NextCompaction();
        job ??= NextPurge();
        job ??= NextSurvey();
        job ??= NextManifest();
        return job ?? NextClean();
    }

    /// <summary>The same without merges: for who only wants in files what was written.</summary>
    public EngineJob? NextFlushJob() => _isDisposed ? null : NextFlush() ?? (EngineJob?)NextManifest();

    /// <summary>As <see cref="NextFlushJob"/>, but it also deletes unused files.</summary>
    public EngineJob? NextJobWithoutMerges() => _isDisposed ? null : NextFlushJob() ?? NextClean();

    /// <summary>Takes a finished job's result. Ask for <see cref="NextJob"/> afterwards.</summary>
    /// <param name="job">The job.</param>
    /// <param name="failed">
    /// True if Run threw: its output is dropped and the work will be offered again, at once; wait a while before asking.
    /// </param>
    public void Complete(EngineJob job, bool failed)
    {
        IsResting = false;
        switch (job)
        {
            case FlushJob flush: CompleteFlush(flush, failed); break;
            case CompactJob compact: CompleteCompaction(compact, failed); break;
            case SurveyJob survey: CompleteSurvey(survey, failed); break;
            case PurgeJob purge: CompletePurge(purge, failed); break;
            case ManifestJob manifest: CompleteManifest(manifest, failed); break;
            case ScrubJob scrub: CompleteScrub(scrub, failed); break;
            case CleanJob clean: CompleteClean(clean, failed); break;
            default: throw Invariant.Unreachable(job);
        }

        job.ReleaseInputs();
    }

    /// <summary>
    /// Keeps later jobs from copying values out of a file in which a job has met damage. They then need not read it.
    /// </summary>
    /// <returns>False if that does not help, because the file is a table or was avoided already.</returns>
    public bool TryAvoid(CorruptFileException damage) =>
        _tables.Values.Files.FirstOrDefault(file => file.Path == damage.FilePath) is { } damaged
        && _reclaimer.Avoid(damaged.Number);

    /// <summary>Pins the files of the flushed state. The log still has the entries after its position.</summary>
    public EngineCheckpoint OpenCheckpoint() => new Checkpoint(_context, _durable ?? _tables, _nextFile, Flushed);

    // The active memtable is full: it waits for its flush, and a new one begins.
    private void Rotate()
    {
        _flushRequested = false;
        _writtenBytes += ActiveBytes;
        _waiting.Add((_active, Applied));
        _active = new(_context.Keys.FilterPrefixLength, expected: _active.Count) { After = _sequence };
        SwitchState();
    }

    private void SwitchState()
    {
        ImmutableArray<MemTable> waiting = [.. _waiting.Select(entry => entry.Table).Reverse()];
        var next = new ReadState(_active, waiting, _tables);
        ReadState before = _state;
        using (Exclusive.Enter(_gate)) { _state = next; }
        before.Release();
    }

    private FlushJob? NextFlush()
    {
        if (_isFlushing || _waiting.Count == 0) { return null; }
        _isFlushing = true;
        _level0Next = _level0End = _nextFile;
        (MemTable table, LogPosition position) = _waiting[0];
        if (table.Count > 0)
        {
            if (_tables.Level0Runs > 1 || _reclaimer.IsUnderWay)
            {
                _level0End = _nextFile += (ulong)Compaction.ReservedNumbers(_tables.BytesOf(0), _context.Options);
            }

            return new FlushJob(JobContext, table, position, _nextFile++);
        }

        // Entries without effect: only the position moves.
        Probes.EmptyFlush.Hit();
        _pending.Add(new TableChange([], [], position));
        return null;
    }

    private CompactJob? NextCompaction()
    {
        if (_isCompacting) { return null; }
        if (_reclaimAfter <= Flushed.Index)
        {
            (_reclaimLevel, _reclaimBefore, _reclaimStart) = (0, _nextFile, _nextFile);
            _reclaimAfter = null;
        }

        if (Sink() || DropHidden() || PurgesGoFirst) { return null; }
        Compaction? compaction = _compactAllRequested ? CompactionPicker.PickAll(_tables)
            : _settled == _tables ? null
            : CompactionPicker.Pick(_tables, _context.Options);
        bool isRewrite = compaction is null || _compactAllRequested;
        if (compaction is null)
        {
            _settled = _tables;
            compaction = NextReclaim() ?? CompactionPicker.PickHiding(_tables) ?? CompactionPicker.PickHidden(_tables);
        }

        if (compaction is null)
        {
            _compactAllRequested = false;
            return null;
        }

        // The merge's files must count as older than that of a flush that is out.
        ulong reserved = (ulong)compaction.NumbersNeeded(_context.Options);
        bool isBehindFlush = compaction.ToLevel == 0 && _isFlushing;
        if (isBehindFlush && _level0End - _level0Next < reserved) { return null; }
        ICompactionFilter? filter;
        using (ReadView flushed = OpenFlushed())
        {
            filter = _context.Keys.CreateFilter(flushed);
        }

        (_isCompacting, _wasPurgeLast) = (true, false);
        if (compaction.IsMove && filter is null && !isRewrite && !compaction.HasIdleDeletions)
        {
            Probes.FileMoved.Hit();
            _pending.Add(new TableChange(compaction.Inputs, [(compaction.ToLevel, compaction.Inputs[0])]));
            return null;
        }

        _compactAllRequested = false;
        if (compaction.ToLevel == 0) { Probes.MergedWithinLevel0.Hit(); }
        ref ulong next = ref (isBehindFlush ? ref _level0Next : ref _nextFile);
        var job = new CompactJob(JobContext, _tables, compaction, filter, next, (int)reserved)
        {
            DamagedValueFiles = _reclaimer.DamagedValueFiles,
        };
        next += reserved;
        if (compaction.ToLevel == 0 && _reclaimLevel == 0) { _reclaimBefore = Math.Max(_reclaimBefore, next); } // What was to go down is in the new files now.
        return job;
    }

    // An older build filled the levels from the top, and a merge may leave nothing of the lowest. The bottom decides the sizes of all
    // others, so everything goes down until the bottom has files, as it is.
    private bool Sink()
    {
        int by = 0;
        while (by < TableSet.Bottom && _tables.Levels[TableSet.Bottom - by].IsEmpty) { by++; }
        if (by is 0 or TableSet.Bottom) { return false; }
        _isCompacting = true;
        IEnumerable<(int Level, TableFile Table)> sunk = _tables.Levels.Skip(1).SelectMany((level, above) => level.Select(table => (above + 1 + by, table)));
        _pending.Add(new TableChange([.. _tables.Levels.Skip(1).SelectMany(level => level)], [.. sunk]));
        return true;
    }

    // Nothing of these files can be seen, whatever becomes of those above them: they need not be read to go.
    private bool DropHidden()
    {
        if (_tables.Hidden.IsEmpty) { return false; }
        _isCompacting = true;
        _pending.Add(new TableChange(_tables.Hidden, []));
        return true;
    }

    // Level by level to the lowest: only where all versions of a key meet can all be dropped that may be.
    private Compaction? NextReclaim()
    {
        for (; _reclaimLevel < TableSet.LevelCount; _reclaimLevel++, _reclaimBefore = _nextFile)
        {
            ulong before = _tables.IsLowest(_reclaimLevel) ? _reclaimStart : _reclaimBefore;
            if (CompactionPicker.PickOld(_tables, _reclaimLevel, before) is { } compaction) { return compaction; }
            if (_reclaimLevel == TableSet.Bottom && _reclaimAfter is null) { _reclaimer.NoteFullCompaction(_tables); }
        }

        return null;
    }

    private SurveyJob? NextSurvey()
    {
        if (IsSpilling || _reclaimer.NextSurvey(Flushed.Index, DiskBytes) is not { } survey) { return null; }
        IsResting = false;
        if (survey.WithMemory) { _state.Acquire(); }
        ReadView view = survey.WithMemory
            ? new ReadView(_readers).Open(OwnState, _publishedSequence, Applied.Index)
            : OpenFlushed();
        return new(_context, view, survey.Part, survey.Seed);
    }

    private PurgeJob? NextPurge(bool onlyValues = false)
    {
        if (_isCompacting || (!_reclaimer.IsUnderWay && _tables.Values.DeadBytes == 0)) { return null; }
        using (Exclusive.Enter(_gate))
        {
            // The purge may need the room of these files. A collection that waited for it would lose its turn.
            bool mayWait = !onlyValues || _reclaimer.LacksSpace;
            if (mayWait && (_isCleaning || _unused.Count + _leftOver.Count > 0)) { return null; }
        }

        var next = onlyValues ? _reclaimer.NextCollection(_tables) : _reclaimer.NextPurge(_tables);
        if (next is not { } purge) { return null; }

        // As in a merge within level 0, the new file must count as older than that of a flush that is out.
        bool isBehindFlush = purge.Level == 0 && _isFlushing;
        if (isBehindFlush && _level0Next == _level0End) { return null; }
        (_isCompacting, _wasPurgeLast) = (true, true);
        int reserved = isBehindFlush ? 1 : 1 + (int)(purge.Table.ValueBytes / _context.Options.FileBytes);
        ulong number = isBehindFlush ? _level0Next++ : _nextFile;
        if (!isBehindFlush) { _nextFile += (ulong)reserved; }
        if (purge.Level == 0 && _reclaimLevel == 0) { _reclaimBefore = Math.Max(_reclaimBefore, number + 1); }
        return new(JobContext, OpenFlushed(), purge.Table, purge.Level, purge.Evacuated, number, reserved);
    }

    private ReadView OpenFlushed() => new ReadView(_readers).Open(new ReadState(_tables), 0, Flushed.Index);

    private ManifestJob? NextManifest()
    {
        if (_isManifestOut || _pending.Count == 0) { return null; }
        _isManifestOut = true;

        // A failed edit may be on the disk already, so it must become durable before edits stay in memory.
        List<TableChange> taken = _pending[..(_hasEditFailed && _spilled.Count > 0 ? 1 : _pending.Count)];
        var change = new TableChange(
            [.. taken.SelectMany(change => change.Removed)], [.. taken.SelectMany(change => change.Added)],
            taken.Select(change => change.Position).SingleOrDefault(position => position is not null));
        _pending.RemoveRange(0, taken.Count);
        return new ManifestJob(_context.Options, _manifest, change, _tables, _nextFile, change.Position ?? Flushed)
        {
            IsDurable = change.Position is null ? _durable is null : !_spilled.Contains(_waiting[0].Table),
        };
    }

    private CleanJob? NextClean()
    {
        if (_isCleaning) { return null; }
        using (Exclusive.Enter(_gate))
        {
            if (_unused.Count == 0 && _leftOver.Count == 0) { return null; }
            var job = new CleanJob(_context, [.. _unused], [.. _leftOver]);
            _unused.Clear();
            _leftOver.Clear();
            _isCleaning = true;
            return job;
        }
    }

    private void CompleteFlush(FlushJob job, bool failed)
    {
        if (TakeOutputs(job.Outputs, failed))
        {
            FlushedBytes += job.Outputs.Bytes;
            _pending.Add(new TableChange([], [.. job.Outputs.Tables.Select(table => (0, table))], job.Position));
        }
        else { _isFlushing = false; }
    }

    private void CompleteCompaction(CompactJob job, bool failed)
    {
        Compaction done = job.Compaction;
        _reclaimer.Merged(failed);
        if (TakeOutputs(job.Outputs, failed))
        {
            MergedBytes += job.Outputs.Bytes;
            _pending.Add(new TableChange(done.Inputs, [.. job.Outputs.Tables.Select(table => (done.ToLevel, table))]));
        }
        else { _isCompacting = false; }
    }

    private void CompleteSurvey(SurveyJob job, bool failed)
    {
        if (!_isDisposed && _reclaimer.Surveyed(job, failed, Applied.Index)) { RequestFlush(); }
    }

    private void CompletePurge(PurgeJob job, bool failed)
    {
        _reclaimer.Purged(failed);
        if (TakeOutputs(job.Outputs, failed))
        {
            Probes.Purged.Hit();
            MergedBytes += job.Outputs.Bytes;
            _pending.Add(new TableChange([job.Table], [.. job.Outputs.Tables.Select(table => (job.Level, table))]));
        }
        else { _isCompacting = false; }
    }

    // True if the job's files are to go into the manifest.
    private bool TakeOutputs(TableOutputs outputs, bool failed)
    {
        if (!failed && !_isDisposed) { return true; }
        Probes.Leftovers.Hit();
        outputs.Dispose();
        for (int i = 0; i < outputs.Begun; i++) { _leftOver.Add(outputs.FirstNumber + (ulong)i); }
        return false;
    }

    private void CompleteManifest(ManifestJob job, bool failed)
    {
        TableChange change = job.Change;
        (_isManifestOut, _hasEditFailed) = (false, failed);
        if (_isDisposed)
        {
            change.ReleaseAdded();
            return;
        }

        if (failed)
        {
            Probes.ManifestRetried.Hit();
            _pending.Insert(0, change);
            return;
        }

        MemTable? flushed = null;
        if (change.Position is { } position)
        {
            Invariant.Holds(_waiting[0].Position == position, $"flushed up to {position}, expected {_waiting[0].Position}");
            flushed = _waiting[0].Table;
            _waiting.RemoveAt(0);
            _spilled.Remove(flushed);
            if (job.IsDurable) { Flushed = position; }
            _isFlushing = false;
        }

        if (change.Removed.Count > 0) { _isCompacting = false; }
        foreach (TableFile table in change.Removed)
        {
            if (!change.Added.Any(added => added.Table == table)) { Retire(table); }
        }

        foreach (ValueFile file in _tables.Values.GoneFrom(job.Next.Values)) { Retire(file); }
        TableSet before = _tables;
        KeepDurable(job.IsDurable);
        job.Next.Acquire();
        _tables = job.Next;
        DebtBytes = CompactionPicker.DebtOf(_tables, _context.Options);
        SwitchState();
        before.Release();
        change.ReleaseAdded();
        flushed?.Release();
    }

    // The files that the manifest names must stay until it names others.
    private void KeepDurable(bool isManifestCurrent)
    {
        if (isManifestCurrent)
        {
            _durable?.Release();
            _durable = null;
        }
        else if (_durable is null)
        {
            _tables.Acquire();
            _durable = _tables;
        }
    }

    private void CompleteClean(CleanJob job, bool failed)
    {
        _isCleaning = false;
        if (!failed)
        {
            _heldBytes -= job.Files.Sum(static file => file.Length);
            return;
        }

        foreach (EngineFile file in job.Files) { AddUnused(file); }
        _leftOver.AddRange(job.Numbers);
    }

    // It is in no version any more.
    private void Retire(EngineFile file)
    {
        _heldBytes += file.Length;
        file.MarkUnused(AddUnused);
    }

    // On whatever thread held the file last.
    private void AddUnused(EngineFile file)
    {
        using (Exclusive.Enter(_gate))
        {
            if (!_isDisposed)
            {
                _unused.Add(file);
                return;
            }
        }

        file.Close(); // The next opening deletes it.
    }
}
