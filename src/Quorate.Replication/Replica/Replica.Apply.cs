using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>Applies committed entries, installs snapshots, and publishes the result to readers.</summary>
internal sealed partial class Replica
{
    private const int MaxPrefetches = 1024; // Per call, because a full disk queue blocks the event loop.

    private bool _isRemoved;
    private bool _isFlushWanted;
    private int _appliedLevel; // The highest feature level of any applied entry.
    private int _logLevel; // The minimum feature level of new entries, given the entries in the log.
    private LogPosition _unpublished; // The last fully applied entry, if a partly applied entry delays its publish.

    /// <summary>On a standby member, delays entries until their dependencies in other shards are applied.</summary>
    public StandbyGate Gate { get; }

    /// <summary>The term and the timestamp of the current or most recently applied command entry.</summary>
    public (Term Term, HybridTime Stamp) CurrentEntry { get; private set; }

    /// <summary>Prefetches the data that the newly appended entries will read when they are applied.</summary>
    public void PrefetchAppended()
    {
        if (IsHalted) { _toPrefetch.Clear(); } // A halted replica applies nothing, and must not read corrupt data.
        if (_steps.IsActive) { _toPrefetch.Clear(); } // The state machine is in the middle of a command.
        long end = _engine.Prefetches + MaxPrefetches;
        foreach (LogEntry entry in _toPrefetch)
        {
            var reader = new EntryPayload.Reader(entry.Payload.Span);
            while (_engine.Prefetches < end && reader.TryNext(out _, out _, out _, out ReadOnlySpan<byte> command))
            {
                _machine.PrefetchFor(command, _engine);
            }
        }

        _toPrefetch.Clear();
    }

    /// <summary>Applies committed entries until the byte or time budget is spent, or no entry is left.</summary>
    public void ApplyCommitted(long budget, TurnBudget? time)
    {
        Invariant.Holds(!IsHalted && !_isDiscarded, $"{Shard} applies entries while it is out of service");
        if (_steps.IsActive && !_steps.TryFinish())
        {
            Probes.CommandSuspended.Hit();
            _jobs.Start();
            if (!_steps.IsBlocked) { MarkDirty(); }
            return;
        }

        if (_restore.AwaitsFlush)
        {
            RequestFlush(); // The end of the flush, or the next tick, resumes applying.
            return;
        }

        LogPosition position = _unpublished;
        _unpublished = default;

        // Stop after a paused entry. If every call ended within an entry, nothing would ever be published.
        if (Buggify("apply-one-entry") || _applier.IsPaused) { budget = 1; }

        // Bounds the unflushed writes of a multi-step command. A finished flush or the next tick resumes the command.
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
                    _clock.OnTermStartApplied(entry.Term);
                    RequestEntryIfEpochDue();
                    break;
                case EntryKind.Command:
                    if (_applier.TryApply(entry, MayPauseInEntry ? time : null)) { break; }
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
            _log.OnApplied(entry);
            position = entry.Position;
            AppliedBytes += entry.Payload.Length;
            if (_engine.IsMemTableFull) { budget = 0; } // A short command may write a lot, and a flush needs a publish.
            if (_engine.IsSpilling || _replies.UsesMuchMemory) { budget = 0; }
            if (_restore.AwaitsFlush || (_committed.Count > 0 && time?.IsExhaustedAfterStep() == true)) { budget = 0; }
            if (_consistencyCheck.BeginsAt(entry.Index))
            {
                // A view shows the published state, and all replicas must hash the state at exactly this entry.
                Publish(position);
                position = default;
                _consistencyCheck.BeginHash();
            }
        }

        if (position != default) { Publish(position); }
        if (_engine.Applied.Index - LogIndex.Max(_engine.Flushed.Index, _flushRequestedAt) > Config.FlushEntries || _isFlushWanted || Buggify("flush-early")) { RequestFlush(); }
        FlushIfLogTooLarge();
        _isFlushWanted = false;
        if (Buggify("compact-all")) { _engine.RequestCompactAll(); }
        _jobs.Start();
        MarkDirty();
    }

    /// <summary>The payload bytes that the replica has applied since it was opened.</summary>
    public long AppliedBytes { get; private set; }

    /// <summary>True while an entry is partly applied.</summary>
    public bool IsEntryPartlyApplied => _machine.IsUnfinished || _steps.IsActive || _applier.IsPaused;

    /// <summary>True while the replica is in its loop's <see cref="ApplyQueue"/>.</summary>
    public bool IsInApplyQueue { get; set; }

    /// <summary>The <see cref="IStateMachine.Revision"/> of the published state.</summary>
    public long Revision { get; private set; }

    /// <summary>Changes whenever the published state does, except for entries that only advance the clock.</summary>
    public ulong ChangeCounter { get; private set; }

    /// <summary>The transactions in the published state.</summary>
    public TransactionCounts Transactions { get; private set; }

    // The shard with the member records never pauses within an entry: membership changes are validated against it.
    private bool MayPauseInEntry => !IsSystem || _records.State == ClusterRecordsState.Given;

    /// <summary>Requests a flush of all applied entries, unless a requested flush is still pending.</summary>
    public void RequestFlush()
    {
        if (_flushRequestedAt > _engine.Flushed.Index) { return; }
        _flushRequestedAt = _engine.Applied.Index;
        _engine.RequestFlush();
        _jobs.Start();
    }

    /// <summary>Requests a flush once the entries that are being applied are published.</summary>
    public void FlushAfterPublish() => _isFlushWanted = true;

    // Commands that write little, such as pub/sub, never fill a memtable, but only a flush lets the log drop them.
    private void FlushIfLogTooLarge()
    {
        if (_log.IsFlushDue(_engine.Flushed.Index)) { RequestFlush(); }
    }

    private void Publish(LogPosition position)
    {
        Invariant.Holds(!_steps.IsActive && !_applier.IsPaused, $"a half-applied entry follows {position}");
        _machine.FlushBufferedWrites(_engine);
        _engine.Publish(position);
        _machine.OnPublished(position.Index, _engine);
        _restore.OnPublished();
        _raft.Applied(position.Index);
        _loop.WriteMemory.Track(this);
        PublishMetadata();
        ReclaimIfDue();

        // Replies go out only after the publish, so that a client finds its write in the next view.
        _replies.Send();
        _loop.Host.Applied(Shard, position.Index);
        _reads.Serve();
        _loop.Host.Published(Shard);
        _loop.RetryStandbyGates();
    }

    /// <inheritdoc cref="ShardStatus.IsReceivingSnapshot"/>
    public bool IsReceivingSnapshot => _snapshots.IsReceiving;

    /// <summary>Abandons the snapshot that this replica is receiving.</summary>
    public void AbandonSnapshot() => _snapshots.AbandonReceiver();

    /// <inheritdoc cref="ProposalQueue.FailAll"/>
    public void FailProposals() => _proposals.FailAll();

    /// <summary>The <see cref="IStateMachine.Access"/> of the published state. Thread-safe.</summary>
    public AccessVersion Access { get; private set; } = AccessVersion.None;

    /// <summary>The last result of <see cref="MeasureSize"/>. Thread-safe.</summary>
    public long LastSize { get; private set; }

    /// <summary>False if the shard is being restored, is closed, or still keeps the rows of a split's child.</summary>
    public bool OwnsAllRows => !_restore.IsActiveOrClosed && !Splits.RetainsChildRows;

    /// <summary>Measures the files and memtables, without the dead parts of value files.</summary>
    public long MeasureSize() => LastSize = _engine.DiskBytes - _engine.DeadValueBytes + _engine.UnflushedBytes;

    /// <summary>
    /// True if the cluster requires authentication (<c>IsLocked</c>), and this new, restored or recovered replica has
    /// not applied that setting yet. Clients must not reach the replica meanwhile. Thread-safe.
    /// </summary>
    public bool AwaitsAuthEnable(KeyspaceList list) => list.IsLocked && (Shard == ShardId.First
        ? !Access.RequiresLogin
        : !Access.IsLocked && list.Find(Shard) is { } keyspace && list.Find(keyspace.Name)?.Shard == Shard);

    /// <summary>The replica's <see cref="QuotaGate.ContentBytesOf"/> in the node's last load report.</summary>
    public long ReportedContentSize { get; set; }

    /// <inheritdoc cref="IStateMachine.ChangesAccess"/>
    public bool ChangesAccess(ReadOnlySpan<byte> command) => _machine.ChangesAccess(command);

    /// <summary>True for a plain write, which a backup pauses. Lease renewals are not paused.</summary>
    public bool IsPausable(ReadOnlySpan<byte> command) =>
        !HostCommand.IsHostCommand(command) && _machine.Transactions?.UrgencyOf(command) is null
        && _machine.UrgencyOf(command) != CommandUrgency.MovesDeadline;

    private void PublishMetadata()
    {
        (Access, Revision, Transactions) =
            (_machine.Access, _machine.Revision, _machine.Transactions?.Counts ?? default);
        ChangeCounter = unchecked(_engine.Writes - _applied.EngineWrites);
        Volume?.OnPublished();
        bool storesClusterRecords = Shard == _loop.Map.MapShard ? _records.State is ClusterRecordsState.Kept or ClusterRecordsState.Frozen
            : Shard == ShardId.Cluster && _records.State == ClusterRecordsState.Kept;
        if (!storesClusterRecords) { return; }
        (ShardMap currentMap, KeyspaceList keyspaces) = (_loop.Map, _cluster?.Keyspaces ?? KeyspaceList.Empty);
        PlacementTable? table = StoresPlacementMap ? _cluster?.Placements : null;
        bool isUnchanged = Shard == currentMap.MapShard && ReferenceEquals(keyspaces, currentMap.Keyspaces)
            && ReferenceEquals(table, currentMap.Placements) && Members.Placements == currentMap.Members;
        if (!isUnchanged)
        {
            _loop.MapPublished(new(Shard, keyspaces, table, Members.Placements, _engine.Applied.Index));
        }
    }

    /// <summary>Prepares to apply the commands of an entry.</summary>
    public void BeginEntry(Term term, HybridTime stamp, int level)
    {
        _applied.BeginRecord(stamp);
        CurrentEntry = (term, stamp);
        StoreLevel(level);
        if (_isEpochDue) { BeginEpoch(EntryMilliseconds); }
    }

    // Stores the feature level, so that a later leader knows it even if a member is down and cannot be polled.
    private void StoreLevel(int level)
    {
        if (level <= _appliedLevel) { return; }
        _engine.Level = _appliedLevel = level;
        _scratch.Clear();
        _scratch.VarUInt((ulong)level);
        _engine.Put(HostRecords.LevelKey, _scratch.Written);
        RaiseLevel();
    }

    private void RaiseLevel() => _loop.RaiseLevel(Math.Max(_appliedLevel, _logLevel));

    // The engine will not be published again, so the commands since the last publish have no known outcome.
    private void AbandonCommand()
    {
        _steps.End();
        _applier.Abandon();
        _unpublished = default;
        _replies.FailUnpublished();
    }

    /// <summary>Applies a command that bypasses the state machine. Returns false for any other command.</summary>
    public bool TryApplyInternal(LogIndex index, ReadOnlySpan<byte> command, int level, ByteWriter reply)
    {
        if (HostCommand.IsHostCommand(command)) { ApplyHostCommand(index, command, level, reply); }
        else if (TargetsRecordsElsewhere(command)) { _cluster!.RejectClusterCommand(reply); }
        else { return false; }
        return true;
    }

    private void ApplyHostCommand(LogIndex index, ReadOnlySpan<byte> command, int level, ByteWriter reply)
    {
        if (RestoreStep.IsRestoreStep(command)) { reply.U8((byte)_restore.Apply(command, index, level)); }
        if (level >= FeatureLevel.ClusterGroup) { ApplyRecordsMove(command); }
        if (level >= FeatureLevel.Placements) { ApplyPlacementChange(command, index, level); }
        if (level >= FeatureLevel.Splits) { Splits.Apply(command, index, level); }
        if (level >= FeatureLevel.HostChecks) { _consistencyCheck.Apply(command, index, _scratch); }
        if (level >= FeatureLevel.Cleanups) { _cleanup.Apply(command, _clock.Applied); }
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
        _firstShard.RecordPromotions(before);
        if (StoresPlacementMap) { Members.UpdateStandbys(before, change.Transition, _cluster!.Placements); }
        Members.StoreChange(_raft.LastIndex);
        if (HostCommand.ReadEpoch(command.GetValueOrDefault().Command.Span) is { } now) { BeginEpoch(now); }
        else if (command is { } attached) { _applier.ApplyWithMembership(entry, attached); }

        if (change.Transition == JointTransition.Forced)
        {
            Recovery.RecordForcedChange(entry.Index);
            if (StoresPlacementMap) { ChangePlacementMap(new PlacementChange.SkipIds(), entry.Index); }
        }

        if (StoresPlacementMap)
        {
            var members = new PlacementChange.Cluster(Members.Placements, ActivatesMap: false)
            {
                UsesDrainedVoters = AppliedLevel >= FeatureLevel.DrainedLastVoters,
            };
            ChangePlacementMap(members, entry.Index);
        }

        // The next entry records on every disk of the new group that this entry is committed. A group that shrank from
        // two replicas to one could otherwise need the departed replica to confirm the commit.
        _clock.WantsEntry = _raft.Role == Role.Leader;

        _machine.FlushBufferedWrites(_engine); // The engine may flush exactly what is published here.
        _engine.Publish(entry.Position);
        Members.NotifyChanged();
        string voters = string.Join(',', after.Voters);
        string others = string.Join(',', after.All.Except(after.Voters));
        _loop.Report(Shard, "membership-changed", $"index={entry.Index} voters={voters} others={others}");

        // A later forced change may restore a replica whose removal is in the log.
        _isRemoved |= before.Contains(Id) && !after.Contains(Id) &&
            !_raft.UnappliedChanges().Any(later => later.Result.Contains(Id));
    }

    private void ReadAppliedRecords()
    {
        _engine.Level = _appliedLevel = _engine.TryGet(HostRecords.LevelKey, out ReadOnlySpan<byte> level)
            ? new ByteReader(level).ReadCount(int.MaxValue)
            : FeatureLevel.First;
        _applied.Load(_engine, Directory, _clock);
        ReadEpoch();
    }

    // Installs the snapshot that Raft accepted (Raft paper, section 7): replaces the engine and resets the log.
    private void InstallReceivedSnapshot(SnapshotMeta snapshot, WalBatch batch)
    {
        AbandonCommand();
        StorageEngine old = _engine;
        int oldGeneration = _generation;
        (_engine, _generation) = _snapshots.TakeReceived(snapshot.Position);
        old.Dispose();
        _snapshots.DeleteGeneration(oldGeneration);
        (IsBlank, Damage, IsHalted) = (false, null, false); // The snapshot replaces any corrupt files.
        Unrepairable.Clear();

        if (_committed.Count > 0) { Probes.SnapshotOverLog.Hit(); }
        _committed.Clear();
        _log.Reset();
        Members.LoadSnapshot();
        _consistencyCheck.EndHash();
        _consistencyCheck.Load();
        _restore.Open();
        _machine.OnPublished(snapshot.Position.Index, _engine);
        ReadClusterRecords();
        Splits.Load();
        ResetObsoleteCount();
        ReadAppliedRecords();
        batch.AddReset(Shard, snapshot.Position);
        RaiseLevel();
        _raft.Applied(snapshot.Position.Index);
        PublishMetadata();
        _proposals.CompleteFromSnapshot();
        _reads.Serve();
        _loop.Host.Published(Shard);
        Splits.CreateChildWhenFlushed();
        _loop.Report(Shard, "snapshot-installed", $"index={snapshot.Position.Index} term={snapshot.Position.Term}");
    }
}
