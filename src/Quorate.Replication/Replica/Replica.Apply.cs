using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>Applies committed entries and installs snapshots: the two ways in which the state changes.</summary>
internal sealed partial class Replica
{
    private const int MaxPrefetches = 1024; // For one turn, because the loop waits when the disk's queue is full.

    private bool _isRemoved;
    private bool _isFlushWanted;
    private int _level; // The highest of all entries applied.
    private int _logLevel; // No entry after those in the log may have a lower level.
    private LogPosition _unpublished; // The last entry before an unfinished one, unless it is published.

    /// <summary>Holds committed entries back on a standby member.</summary>
    public StandbyGate Gate { get; }

    /// <summary>The term and the timestamp of the entry whose commands are applied, or were applied last.</summary>
    public (Term Term, HybridTime Stamp) Applying { get; private set; }

    /// <summary>Lets the disk begin with what the entries that are on their way to the log will look up.</summary>
    public void PrefetchFor()
    {
        if (IsHalted) { _foreseen.Clear(); } // It applies nothing, and the damage may be what it would look at.
        if (_steps.IsActive) { _foreseen.Clear(); } // The machine is in the middle of a command.
        long end = _engine.Prefetches + MaxPrefetches;
        foreach (LogEntry entry in _foreseen)
        {
            var reader = new EntryPayload.Reader(entry.Payload.Span);
            while (_engine.Prefetches < end && reader.TryNext(out _, out _, out _, out ReadOnlySpan<byte> command))
            {
                _machine.PrefetchFor(command, _engine);
            }
        }

        _foreseen.Clear();
    }

    /// <summary>Applies committed entries until the bytes or the time are used up, or none is left.</summary>
    public void ApplySlice(long budget, TurnBudget? time)
    {
        if (_steps.IsActive && !_steps.TryFinish())
        {
            Probes.Deferred.Hit();
            _jobs.Start();
            if (!_steps.IsWaiting) { MarkDirty(); }
            return;
        }

        if (_restore.AwaitsFlush)
        {
            RequestFlush(); // The end of the flush, or a tick, comes back to it.
            return;
        }

        LogPosition position = _unpublished;
        _unpublished = default;

        // If every slice ended within an entry, nothing would ever be published.
        if (Buggify("apply-one-entry") || _applier.IsPaused) { budget = 1; }

        // What steps write must not pile up in memory; the end of a flush, or a tick, comes back to it.
        if (_machine.IsUnfinished && _engine.UnflushedBytes > Config.Engine.MaxWaitingMemTables * (long)Config.Engine.MemTableBytes)
        {
            _jobs.Start();
            return;
        }

        while (budget > 0 && _committed.TryPeek(out LogEntry entry) && Gate.Admits(entry))
        {
            Invariant.Holds(
                entry.Index == (position == default ? _engine.Applied.Index : position.Index).Next,
                $"entry {entry.Index} comes after {_engine.Applied.Index}, {position}");
            budget -= 64 + entry.Payload.Length;
            switch (entry.Kind)
            {
                case EntryKind.Empty:
                    _clock.TermApplied(entry.Term);
                    AskForEpoch();
                    break;
                case EntryKind.Command:
                    if (_applier.TryApply(entry, MayPause ? time : null)) { break; }
                    if (_steps.IsActive || _applier.IsPaused) { _unpublished = position; }
                    else { Publish(position == default ? _engine.Applied : position); }
                    _jobs.Start();
                    MarkDirty();
                    return;
                case EntryKind.Membership:
                    if (position != default) { Publish(position); }
                    ApplyMembership(entry);
                    break;
                default: throw Invariant.Unreachable(entry.Kind);
            }

            _committed.Dequeue();
            _log.Applied(entry);
            position = entry.Position;
            AppliedBytes += entry.Payload.Length;
            if (_engine.IsMemTableFull) { budget = 0; } // A short command may write much, and only a publish gives the memory to a flush.
            if (_engine.IsSpilling || _replies.IsLarge) { budget = 0; }
            if (_restore.AwaitsFlush || (_committed.Count > 0 && time?.IsSpentAfterStep() == true)) { budget = 0; }
            if (_check.BeginsAt(entry.Index))
            {
                // A view shows what is published: all replicas must hash the state at this very entry.
                Publish(position);
                position = default;
                _check.BeginHash();
            }
        }

        if (position != default) { Publish(position); }
        if (_engine.Applied.Index - LogIndex.Max(_engine.Flushed.Index, _flushAskedFor) > Config.FlushEntries || _isFlushWanted || Buggify("flush-early")) { RequestFlush(); }
        FlushForLog();
        _isFlushWanted = false;
        if (Buggify("compact-all")) { _engine.RequestCompaction(); }
        _jobs.Start();
        MarkDirty();
    }

    /// <summary>Bytes of entries that it has applied since it was opened.</summary>
    public long AppliedBytes { get; private set; }

    /// <summary>True while it has applied a part of an entry.</summary>
    public bool IsUnfinished => _machine.IsUnfinished || _steps.IsActive || _applier.IsPaused;

    /// <summary>True while it is in its loop's <see cref="ApplyQueue"/>.</summary>
    public bool WaitsToApply { get; set; }

    /// <summary>The <see cref="IStateMachine.Revision"/> of the published state.</summary>
    public long Revision { get; private set; }

    /// <summary>Changes with the published state, but not with an entry that only carries the time.</summary>
    public ulong Changes { get; private set; }

    /// <summary>The transactions in the published state.</summary>
    public TransactionCounts Transactions { get; private set; }

    // A leader judges changes of members by its store, so the shard that keeps them never shows half an entry there.
    private bool MayPause => !IsSystem || _records.State == ClusterRecordsState.Given;

    /// <summary>Asks for a flush of all that is applied. At most one at a time.</summary>
    public void RequestFlush()
    {
        if (_flushAskedFor > _engine.Flushed.Index) { return; }
        _flushAskedFor = _engine.Applied.Index;
        _engine.RequestFlush();
        _jobs.Start();
    }

    /// <summary>Asks for a flush once the entries that are being applied are published.</summary>
    public void FlushAfterSlice() => _isFlushWanted = true;

    // Commands that write little, such as messages, never fill a memtable. Only a flush lets the log drop them.
    private void FlushForLog()
    {
        if (_log.IsFlushDue(_engine.Flushed.Index)) { RequestFlush(); }
    }

    private void Publish(LogPosition position)
    {
        _machine.Finish(_engine);
        _engine.Publish(position);
        _machine.NoteApplied(position.Index, _engine);
        _restore.Published();
        _raft.Applied(position.Index);
        _loop.WriteMemory.Note(this);
        PublishMap();
        ReclaimIfWorthIt();

        // Only now: a client that gets a reply must find its write in the next view.
        _replies.Send();
        _loop.Host.Applied(Shard, position.Index);
        _reads.Serve();
        _loop.Host.Published(Shard);
        _loop.ReopenGates();
    }

    /// <summary>Stops the snapshot that this replica receives.</summary>
    public void AbandonSnapshot() => _snapshots.AbandonReceiver();

    /// <inheritdoc cref="ProposalQueue.FailAll"/>
    public void FailProposals() => _proposals.FailAll();

    /// <summary>The <see cref="IStateMachine.Access"/> of the published state. Any thread.</summary>
    public AccessMark Access { get; private set; } = AccessMark.None;

    /// <summary>The last result of <see cref="MeasureSize"/>. A gauge.</summary>
    public long LastSize { get; private set; }

    /// <summary>False while a restore fills the shard, or while it keeps the rows of a split's new shard.</summary>
    public bool OwnsAllRows => !_restore.IsUnderWay && !Splits.IsOpen;

    /// <summary>The size of its files and memtables, without the dead parts of value files.</summary>
    public long MeasureSize() => LastSize = _engine.DiskBytes - _engine.DeadValueBytes + _engine.UnflushedBytes;

    /// <summary>
    /// True if the cluster is locked and this new, restored or recovered replica has not applied the lock yet. No
    /// client may reach it then. Any thread.
    /// </summary>
    public bool AwaitsLock(KeyspaceList list) => list.IsLocked && (Shard == ShardId.First
        ? !Access.RequiresLogin
        : !Access.IsLocked && list.Find(Shard) is { } keyspace && list.Find(keyspace.Name)?.Shard == Shard);

    /// <summary>Its <see cref="QuotaGate.ContentOf"/> at the node's last report of its load.</summary>
    public long ReportedContent { get; set; }

    /// <inheritdoc cref="IStateMachine.ChangesAccess"/>
    public bool ChangesAccess(ReadOnlySpan<byte> command) => _machine.ChangesAccess(command);

    /// <summary>True for a plain write, which a backup's gate pauses. Renewals go on.</summary>
    public bool IsPausable(ReadOnlySpan<byte> command) =>
        !HostCommand.Is(command) && _machine.Transactions?.UrgencyOf(command) is null
        && _machine.UrgencyOf(command) != CommandUrgency.MovesDeadline;

    private void PublishMap()
    {
        (Access, Revision, Transactions) =
            (_machine.Access, _machine.Revision, _machine.Transactions?.Counts ?? default);
        Changes = unchecked(_engine.Writes - _applied.Writes);
        Volume?.Published();
        bool isKeeper = Shard == _loop.Map.Keeper ? _records.State is ClusterRecordsState.Kept or ClusterRecordsState.Frozen
            : Shard == ShardId.Cluster && _records.State == ClusterRecordsState.Kept;
        if (!isKeeper) { return; }
        (ShardMap known, KeyspaceList keyspaces) = (_loop.Map, _cluster?.Keyspaces ?? KeyspaceList.Empty);
        PlacementTable? table = KeepsMap ? _cluster?.Placements : null;
        bool isSame = Shard == known.Keeper && ReferenceEquals(keyspaces, known.Keyspaces)
            && ReferenceEquals(table, known.Placements) && Members.Placements == known.Members;
        if (!isSame) { _loop.MapPublished(new(Shard, keyspaces, table, Members.Placements, _engine.Applied.Index)); }
    }

    /// <summary>Begins an entry with commands.</summary>
    public void BeginEntry(Term term, HybridTime stamp, int level)
    {
        _applied.BeginRecord(stamp);
        Applying = (term, stamp);
        NoteLevel(level);
        if (_isEpochDue) { BeginEpoch(EntryMilliseconds); }
    }

    // What all members could do once is not forgotten by whoever leads next, though a member may be away and cannot be asked.
    private void NoteLevel(int level)
    {
        if (level <= _level) { return; }
        _engine.Level = _level = level;
        _scratch.Clear();
        _scratch.VarUInt((ulong)level);
        _engine.Put(HostRecords.LevelKey, _scratch.Written);
        RaiseLevel();
    }

    private void RaiseLevel() => _loop.RaiseLevel(Math.Max(_level, _logLevel));

    // The engine will not be published again, so the commands since the last publish have no known outcome.
    private void AbandonCommand()
    {
        _steps.End();
        _applier.Abandon();
        _unpublished = default;
        _replies.FailUnpublished();
    }

    /// <summary>Applies a command, unless it is for the state machine. Returns true if it has.</summary>
    public bool TryApplyOwn(LogIndex index, ReadOnlySpan<byte> command, int level, ByteWriter reply)
    {
        if (HostCommand.Is(command)) { ApplyHostCommand(index, command, level, reply); }
        else if (IsKeptElsewhere(command)) { _cluster!.RefuseElsewhere(reply); }
        else { return false; }
        return true;
    }

    private void ApplyHostCommand(LogIndex index, ReadOnlySpan<byte> command, int level, ByteWriter reply)
    {
        if (RestoreStep.Is(command)) { reply.U8((byte)_restore.Apply(command, index, level)); }
        if (level >= FeatureLevel.ClusterGroup) { ApplyMove(command); }
        if (level >= FeatureLevel.Placements) { ApplyPlacementChange(command, index, level); }
        if (level >= FeatureLevel.Splits) { Splits.Apply(command, index, level); }
        if (level >= FeatureLevel.HostChecks) { _check.Apply(command, index, _scratch); }
        if (level >= FeatureLevel.FifthRelease) { _cleanup.Apply(command, _clock.Applied); }
    }

    private void ApplyMembership(in LogEntry entry)
    {
        if (!MembershipCodec.TryDecode(entry.Payload.Span, out MembershipChange? change))
        {
            throw new InvariantException(
                $"membership entry {entry.Index} of {entry.Payload.Length} bytes is malformed");
        }

        QueuedCommand? command = Members.ReadContext(change);
        Membership before = _raft.Membership;
        _raft.Applied(entry.Index);
        Membership after = _raft.Membership;
        _firstShard.NotePromotions(before);
        if (KeepsMap) { Members.UpdateStandbys(before, change.Transition, _cluster!.Placements); }
        Members.StoreChange(_raft.LastIndex);
        if (HostCommand.ReadEpoch(command.GetValueOrDefault().Command.Span) is { } now) { BeginEpoch(now); }
        else if (command is { } known) { _applier.ApplyWithMembership(entry, known); }

        if (change.Transition == JointTransition.Forced)
        {
            Recovery.NoteForced(entry.Index);
            if (KeepsMap) { ChangeMap(new PlacementChange.SkipIds(), entry.Index); }
        }

        if (KeepsMap) { ChangeMap(new PlacementChange.Cluster(Members.Placements, Begins: false), entry.Index); }

        // The next entry records on every disk of the new group that this one is committed. A group that shrank from
        // two replicas to one could otherwise need the departed replica to learn that.
        _clock.WantsEntry = _raft.Role == Role.Leader;

        _engine.Publish(entry.Position);
        Members.ReportChange();
        string voters = string.Join(',', after.Voters);
        string others = string.Join(',', after.All.Except(after.Voters));
        _loop.Report(Shard, "membership-changed", $"index={entry.Index} voters={voters} others={others}");

        // A forced change may take a replica back whose removal is in the log.
        _isRemoved |= before.Contains(Id) && !after.Contains(Id) &&
            !_raft.UnappliedChanges().Any(later => later.Result.Contains(Id));
    }

    private void ReadAppliedRecords()
    {
        _engine.Level = _level = _engine.TryGet(HostRecords.LevelKey, out ReadOnlySpan<byte> level)
            ? new ByteReader(level).Count(int.MaxValue)
            : FeatureLevel.First;
        _applied.Load(_engine, Directory, _clock);
        ReadEpoch();
    }

    // The Raft core took the snapshot: its engine replaces ours, its log starts behind it.
    private void UseSnapshot(SnapshotMeta snapshot, WalBatch batch)
    {
        AbandonCommand();
        StorageEngine old = _engine;
        int oldGeneration = _generation;
        (_engine, _generation) = _snapshots.TakeReceived(snapshot.Position);
        old.Dispose();
        _snapshots.DeleteGeneration(oldGeneration);
        IsBlank = false;
        ForgetDamage();

        if (_committed.Count > 0) { Probes.SnapshotOverLog.Hit(); }
        _committed.Clear();
        _log.Reset();
        Members.LoadSnapshot();
        _check.EndHash();
        _check.Load();
        _restore.Open();
        _machine.NoteApplied(snapshot.Position.Index, _engine);
        ReadClusterRecords();
        Splits.Load();
        ResetForgotten();
        ReadAppliedRecords();
        batch.AddReset(Shard, snapshot.Position);
        RaiseLevel();
        _raft.Applied(snapshot.Position.Index);
        PublishMap();
        _proposals.CompleteFromSnapshot();
        _reads.Serve();
        _loop.Host.Published(Shard);
        Splits.OfferHalf();
        _loop.Report(Shard, "snapshot-installed", $"index={snapshot.Position.Index} term={snapshot.Position.Term}");
    }
}
