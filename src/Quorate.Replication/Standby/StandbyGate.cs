using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Makes a standby member (a non-voting member for disaster recovery) apply entries in dependency order across shards,
/// so that a takeover keeps transactions atomic. A committed entry waits until the standby region has applied the
/// entries of other shards that it depends on. On any other member, the gate admits every entry. See Standby.md.
/// </summary>
/// <param name="loop">The replica's loop.</param>
/// <param name="replica">The replica.</param>
/// <param name="raft">The replica's Raft core.</param>
/// <param name="committed">The replica's committed entries that wait to be applied.</param>
internal sealed class StandbyGate(ShardLoop loop, Replica replica, RaftCore raft, Queue<LogEntry> committed)
    : IStandbyShards
{
    // The number of election timeouts for which an entry of the placement map waits for the data of a split's child.
    private const int SplitTimeouts = 10;

    // The number of entries whose dependency queries are sent to the other members in one round trip.
    private const int EntriesPerQuery = 64;

    private readonly RemoteDependencies _remote = new(loop, replica);

    // The last entry that the gate checked and admitted, and the last earlier entry that was applied without that
    // check.
    private (LogIndex Last, LogIndex Skipped) _checkedRange;
    private LogIndex _lastEnqueued;
    private LogIndex _savedCommit = raft.Commit; // The commit index on the disk.
    private LogIndex _admitted; // Entries up to this index pass without a further check.
    // The entries up to Through were committed before the time Since, at which the current wait began.
    private (LogIndex Through, long Since) _wait;
    private long _queuedBytes; // Counted from the moment at which the queue was last empty.
    private long _admittedBytes;

    // Snapshots up to the index Through had been offered by the time Since.
    private (LogIndex Through, long Since) _offered;
    private bool _isSaving;

    /// <summary>
    /// True if the gate checks entries: the member is an unsealed standby, and this replica has no vote.
    /// </summary>
    public bool IsEnabled =>
        loop.View.Standby is StandbyState.CatchingUp or StandbyState.Consistent && !replica.IsVoter;

    /// <summary>
    /// True if the replica has an applied state, so that it can answer other shards' dependency checks. Thread-safe.
    /// </summary>
    public bool HasData => replica is { IsBlank: false, IsTombstoned: false, IsUninitialized: false };

    /// <summary>
    /// The last entry that was applied without the dependency check, for example as part of a snapshot.
    /// </summary>
    public LogIndex LastUnchecked => replica.Applied > _checkedRange.Last ? replica.Applied : _checkedRange.Skipped;

    /// <summary>
    /// True if the replica applied entries before the gate was enabled, and their commit index is not on disk yet. A
    /// restart might not replay those entries.
    /// </summary>
    public bool HasUnsavedCommit =>
        IsEnabled && !replica.IsHalted && replica.Applied > LogIndex.Max(_savedCommit, replica.Engine.Flushed.Index);

    /// <summary>
    /// The query that other members must confirm for the next entry, as of the last attempt to apply that entry.
    /// </summary>
    public DependencyQuery? PendingQuery { get => committed.Count > 0 && IsEnabled ? field : null; private set; }

    /// <summary>
    /// Delays entries until the chunks (object data files) that they refer to have arrived; null unless the shard is an
    /// object index. Thread-safe.
    /// </summary>
    public ChunkGate? Chunks { get; private set; } = ChunkGateOf(replica);

    /// <summary>True if <see cref="Chunks"/> is in use. Thread-safe.</summary>
    public bool AwaitsChunks => Chunks is not null && IsEnabled && loop.Level >= FeatureLevel.StandbyChunks;

    /// <summary>
    /// True if the next entry is blocked. It is not checked again until <see cref="Unblock"/> is called.
    /// </summary>
    public bool IsBlocked { get; private set; }

    /// <summary>True if the replica must accept no more entries. The leader resends them or sends a snapshot.</summary>
    public bool IsFull => LacksSpace || (IsOverdue && _queuedBytes - _admittedBytes > loop.Config.LogRetainBytes);

    /// <summary>
    /// True if the disk is nearly full. The cluster group is exempt, because its entries may delete a keyspace.
    /// </summary>
    public bool LacksSpace => loop.View.DiskNearlyFull && IsEnabled && replica.Shard != ShardId.Cluster;

    /// <summary>
    /// True if the replica needs a snapshot, and <see cref="AdmitsSnapshot"/> has delayed that snapshot.
    /// </summary>
    public bool DelaysSnapshot { get; private set; }

    /// <summary>True if an entry has waited for another shard for longer than an election timeout.</summary>
    public bool IsOverdue => IsEnabled && committed.TryPeek(out LogEntry next) && next.Index <= _wait.Through
        && loop.Milliseconds - _wait.Since > Timeout;

    /// <summary>
    /// True if the replica can apply nothing more until it receives new entries, or a dependency is met.
    /// </summary>
    public bool IsQuiescent => !replica.IsEntryPartlyApplied && !raft.HasReady && replica.ReceivingJobs == 0
        && (!committed.TryPeek(out LogEntry next) || next.Index > Chunks?.ApplyLimit
            || (IsEnabled && next.Index <= _savedCommit && !AreDependenciesMet(next)));

    private long Timeout => (long)loop.Config.Raft.ElectionTicks * loop.Config.TickMilliseconds;

    // True if this consistent member is assigned an object index shard that only some standby members hold. Even an
    // empty replica must then wait for chunks, because a takeover may already rely on this member.
    private bool JoinsDistributedIndex => loop.View.Standby == StandbyState.Consistent
        && loop.Map.Placements is { DistributesStandby: true } map
        && map.Find(replica.Shard) is { ReplicationFactor: > 0 } placed
        && placed.ReplicationFactor < map.StandbyMembers.Count();

    // The highest commit index that may be persisted. It stays below any entry that waits for chunks, so a restart
    // replays only released entries.
    private LogIndex MaxSavableCommit => Chunks?.ApplyLimit ?? _lastEnqueued;

    /// <summary>
    /// Returns the hard state to persist. A restart applies all entries up to the persisted commit index, so that index
    /// is capped below any entry that waits for chunks.
    /// </summary>
    public HardState HardStateToPersist(HardState state)
    {
        if (!AwaitsChunks) { return state; }
        LogIndex released = LogIndex.Max(MaxSavableCommit, LogIndex.Max(_savedCommit, replica.Engine.Applied.Index));
        return new(state.Term, state.Vote, LogIndex.Min(state.Commit, released));
    }

    /// <summary>Queues a committed entry.</summary>
    public void Enqueue(in LogEntry entry)
    {
        Invariant.Holds(
            committed.Count == 0 || entry.Index == _lastEnqueued.Next, $"entry {entry.Index} follows {_lastEnqueued}");
        if (committed.Count == 0) { (_queuedBytes, _admittedBytes) = (0, 0); }
        committed.Enqueue(entry);
        if (AwaitsChunks && entry.Index > _savedCommit) { Chunks!.Add(entry); }
        _lastEnqueued = entry.Index;
        DelaysSnapshot = false;
        _queuedBytes += entry.Payload.Length;
    }

    /// <summary>True if the replica may apply its next entry. Otherwise the gate is blocked.</summary>
    public bool Admits(in LogEntry entry)
    {
        if (entry.Index <= _admitted) { return true; }
        if (IsEnabled && !(IsSaved(entry) && CheckDependencies(entry)))
        {
            IsBlocked = true;
            return false;
        }

        if (IsEnabled)
        {
            _checkedRange =
                (entry.Index, entry.Index == _checkedRange.Last.Next ? _checkedRange.Skipped : entry.Index.Previous);
        }
        _admitted = entry.Index;
        _admittedBytes += entry.Payload.Length;
        return true;
    }

    /// <summary>
    /// True if a snapshot may replace the replica's files. The snapshot may lack slots that splits have moved to child
    /// shards, so those children must have their data first. A linearizable read of the map after the offer reveals all
    /// such splits. An empty child also waits until the map assigns the child its slots, because until then a takeover
    /// leaves those slots with the parent.
    /// </summary>
    public bool AdmitsSnapshot(LogIndex index)
    {
        if (AwaitsChunks && (!replica.IsUninitialized || JoinsDistributedIndex) && !replica.IsHalted
            && index > Chunks!.ReleasedSnapshot && index > replica.Applied)
        {
            Chunks.OfferedSnapshot = index;
            return false;
        }

        GroupSplit? origin = loop.Keyspaces.Find(replica.Shard)?.SplitThatCreated(replica.Shard);

        // An empty child shard waits too, because its parent may hold the only rows of shards that were split from the
        // child. An unsharded keyspace also waits, because it may have been sharded since this member's version of the
        // map.
        bool hasSlots = IsEnabled && (!replica.IsUninitialized || origin is not null)
            && replica.Machine is ISplitMachine
            && loop.Keyspaces.Find(replica.Shard) is { IsSharded: true } or { HasOneShard: true };
        if (hasSlots && index > _offered.Through) { _offered = (index, loop.Milliseconds); }
        DelaysSnapshot = hasSlots && !(loop.Peek(ShardId.Cluster)?.LastServedRound?.RequestedAt > _offered.Since
            && !(replica.IsUninitialized && origin?.Stage == SplitStage.Begun)
            && SplitsOf(replica.Shard).All(split => split.Stage < SplitStage.Held || HasSlotsOf(split.Child.Shard)));
        return !DelaysSnapshot;
    }

    /// <summary>
    /// Marks the initial state of a split's child as checked, because its entries passed the parent's gate.
    /// </summary>
    public void MarkCheckedByParent() => _checkedRange = (replica.Applied, LogIndex.Zero);

    /// <summary>Records that enough other members have confirmed the query.</summary>
    public void Confirm(DependencyQuery query)
    {
        _remote.Confirm(query);
        if (query == PendingQuery) { Unblock(); }
    }

    /// <summary>Makes the replica try its next entry again.</summary>
    public void Unblock()
    {
        if (!IsBlocked || replica.IsTombstoned) { return; }
        IsBlocked = false;
        replica.MarkDirty();
    }

    /// <summary>
    /// Retries the next entry. A later forced membership change (a recovery) ends the wait, because the awaited entries
    /// may be lost.
    /// </summary>
    public void Tick()
    {
        Chunks?.Advance(replica.Applied);
        Chunks?.IsFull = IsFull && !LacksSpace;
        if (loop.Now % loop.Config.Raft.HeartbeatTicks == 0) { _remote.Resend(); }
        if (!_isSaving && HasUnsavedCommit)
        {
            Save(replica.Applied);
            replica.MarkDirty();
        }

        if (!IsBlocked) { return; }
        bool isDue = IsOverdue && loop.Now % loop.Config.Raft.HeartbeatTicks == 0;
        foreach ((LogIndex index, MembershipChange change, _) in isDue ? raft.UnappliedChanges() : [])
        {
            if (change.Transition == JointTransition.Forced && index <= _lastEnqueued) { _admitted = index; }
        }

        Unblock();
    }

    /// <summary>
    /// Drops the unapplied entries from the log, for a takeover. <see cref="IsQuiescent"/> must be true.
    /// </summary>
    /// <param name="onDurable">Runs on the replica's loop once the truncation is durable.</param>
    public void TruncateUnapplied(Action onDurable)
    {
        Invariant.Holds(!replica.IsEntryPartlyApplied, $"the entry after {replica.Applied} is half applied");
        replica.AbandonSnapshot();
        Chunks = ChunkGateOf(replica);
        LogPosition applied = replica.Engine.Applied;
        long dropped = raft.LastIndex - applied.Index;
        LogBatch batch = replica.WalLane.OpenBatch;
        if (dropped > 0)
        {
            // Writing an entry again drops all later entries from the log.
            LogEntry? last = raft.DropUnapplied();
            batch.Records.AddHardState(replica.Shard, new(raft.Term, raft.Vote, applied.Index));
            if (applied.Index > replica.Engine.Flushed.Index) { batch.Records.AddEntry(replica.Shard, last!.Value); }
            else { batch.Records.AddReset(replica.Shard, applied); }
            committed.Clear();
            (_lastEnqueued, _savedCommit, _admitted, _wait) = (applied.Index, applied.Index, applied.Index, default);
            IsBlocked = false;
            loop.Report(replica.Shard, "entries-dropped", $"after={applied.Index} count={dropped}");
        }

        batch.OnDurable(onDurable);

        // A waiting command may rely on an entry of another shard that the takeover loses.
        replica.FailProposals();
        replica.MarkDirty();
    }

    /// <inheritdoc/>
    public bool IsSatisfied(ShardId shard, ShardDependency dependency)
    {
        if (shard == replica.Shard || loop.Keyspaces.IsDeleted(shard)) { return true; }
        if (_remote.IsRemote(shard))
        {
            PendingQuery = _remote.IsConfirmed(new(shard, dependency)) ? null : new(shard, dependency);
            return PendingQuery is null;
        }

        if (loop.Peek(shard) is not { IsBlank: false } other) { return false; }

        // Stop waiting if the other replica has caught up with its leader since the wait began. The step will then
        // never come: a recovery has lost it, or an operator has overridden it.
        bool isWaiting = committed.Peek().Index <= _wait.Through;
        return (isWaiting && other.LastServedRound?.RequestedAt > _wait.Since + Timeout)
            || other.Gate.HasApplied(dependency, out _);
    }

    /// <summary>
    /// True if this replica's published state includes the given index and transaction step. Thread-safe.
    /// </summary>
    public bool HasApplied(ShardDependency fact, out LogIndex applied)
    {
        applied = LogIndex.Zero;
        try
        {
            using IReadView view = replica.Engine.OpenReadView();
            applied = view.AppliedIndex;
            return applied >= fact.Applied
                && (fact.Step == 0 || replica.Machine.Transactions?.HasStep(fact, view) == true);
        }
        catch (Exception failure) when (failure is ObjectDisposedException or CorruptFileException or DiskException)
        {
            // Either a snapshot has replaced the replica's files, or the replica's own reads will report the failure.
            return false;
        }
    }

    private static ChunkGate? ChunkGateOf(Replica owner) =>
        owner.Machine is IChunkIndexMachine index ? new(index) : null;

    // An entry is applied only once a commit index that covers it is on disk. A restart must replay at least as far,
    // because other shards may have relied on the entry.
    private bool IsSaved(in LogEntry entry)
    {
        if (!_isSaving && MaxSavableCommit > _savedCommit) { Save(MaxSavableCommit); }
        if (entry.Index > Chunks?.ApplyLimit && entry.Index > _wait.Through)
        {
            _wait = (_lastEnqueued, loop.Milliseconds);
        }

        return entry.Index <= _savedCommit;
    }

    private void Save(LogIndex commit)
    {
        _isSaving = true;
        replica.WalLane.OpenBatch.Records.AddHardState(replica.Shard, new(raft.Term, raft.Vote, commit));
        replica.WalLane.OpenBatch.OnDurable(() =>
        {
            (_isSaving, _savedCommit) = (false, LogIndex.Min(commit, _lastEnqueued));
            Unblock();
        });
    }

    private bool CheckDependencies(in LogEntry entry)
    {
        if (AreDependenciesMet(entry)) { return true; }
        if (entry.Index > _wait.Through) { _wait = (_lastEnqueued, loop.Milliseconds); }
        if (PendingQuery is not { } query) { loop.AwaitOtherShards(replica.Shard); }
        else if (!_remote.IsTracked(query)) { QueryAhead(entry.Index, query); }
        return false;
    }

    private void QueryAhead(LogIndex next, DependencyQuery first)
    {
        _remote.Entry = next;
        _remote.IsSatisfied(first.Shard, first.Fact);
        foreach (LogEntry entry in committed.Take(EntriesPerQuery).Where(
            static queued => queued.Kind == EntryKind.Command))
        {
            _remote.Entry = entry.Index;
            var reader = new EntryPayload.Reader(entry.Payload.Span);
            while (reader.TryNext(out _, out _, out _, out ReadOnlySpan<byte> command))
            {
                if (!HostCommand.IsHostCommand(command)) { AreStepDependenciesMet(command, _remote); }
            }
        }

        _remote.Send();
    }

    private bool AreStepDependenciesMet(ReadOnlySpan<byte> command, IStandbyShards others) =>
        replica.Machine.AreDependenciesMet(command, others)
        && replica.Machine.Transactions?.AreDependenciesMet(command, replica.Engine, others) != false;

    private bool AreDependenciesMet(in LogEntry entry)
    {
        PendingQuery = null;
        if (entry.Kind != EntryKind.Command || entry.Index <= _admitted) { return true; }
        var reader = new EntryPayload.Reader(entry.Payload.Span);
        while (reader.TryNext(out _, out _, out _, out ReadOnlySpan<byte> command))
        {
            bool areMet = HostCommand.IsHostCommand(command)
                ? AreSplitDependenciesMet(command, entry.Index)
                : AreStepDependenciesMet(command, this);
            if (!areMet) { return false; }
        }

        return true;
    }

    // A split must be applied in this order: the map begins it, the parent splits, this member creates the child's
    // replica, and then the later stages follow.
    private bool AreSplitDependenciesMet(ReadOnlySpan<byte> command, LogIndex index)
    {
        if (HostCommand.ReadSplitReport(command) is { Stage: not SplitStage.Refused } reported)
        {
            // The check below needs the published map to include all earlier entries. They are published when this
            // batch ends.
            if (index > replica.Applied.Next) { return false; }
            if (loop.Keyspaces.Find(reported.Child)?.SplitThatCreated(reported.Child) is not { } split
                || !LacksDataOf(reported.Child))
            {
                return true;
            }

            // A delayed snapshot waits for the map, so the map must not wait for that snapshot.
            Replica? awaited = loop.Peek(reported.Child) ?? loop.Peek(split.Parent);
            if (awaited?.Gate.DelaysSnapshot == true) { return true; }

            // Stop waiting after a timeout, because a later entry of the map may delete this keyspace, or delete
            // another keyspace to make space for the child.
            return index <= _wait.Through
                && loop.Milliseconds - _wait.Since > SplitTimeouts * Timeout && replica.Peers.HasLeaderContact;
        }

        return HostCommand.ReadSplit(command) switch
        {
            { Kind: SplitStepKind.Split } step => loop.Keyspaces.Next.Value > step.Child.Value,
            { Kind: SplitStepKind.Trim } step => !replica.Splits.HasSplitOff(step.Child)
                || (HasSlotsOf(step.Child) && !LacksDataOf(step.Child)),
            _ => true,
        };
    }

    private bool LacksDataOf(ShardId child) => loop.Map.ShouldHost(loop.Config.Node, child)
        ? loop.Peek(child) is not { IsUninitialized: false }
        : _remote.IsRemote(child) && !IsSatisfied(child, new(LogIndex.Zero));

    // True if the member has data for all slots that the shard began with, even if the shard was split again since.
    private bool HasSlotsOf(ShardId shard)
    {
        if (loop.Keyspaces.Find(shard) is null) { return loop.Keyspaces.IsDeleted(shard); }
        if (!loop.Map.ShouldHost(loop.Config.Node, shard)) { return true; }
        if (loop.Peek(shard) is not { IsUninitialized: false } holder) { return false; }
        return holder.Splits.LastChild.Value < loop.Keyspaces.Next.Value && SplitsOf(shard)
            .All(split => holder.Splits.HasRowsOf(split.Child.Shard) || HasSlotsOf(split.Child.Shard));
    }

    // Uses the latest map, because the loop's view may be older than the map that has served the linearizable read.
    private IEnumerable<GroupSplit> SplitsOf(ShardId parent) =>
        loop.LatestKeyspaces.Find(parent)?.Splits.Where(split => split.Parent == parent) ?? [];
}
