using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Makes this node's replicas match the <see cref="ShardMap"/>. This class creates new replicas, and deletes the
/// replicas that have been removed or whose keyspace is deleted. Keyspaces.md and Placements.md list the steps, and
/// explain why a crash between any two steps is safe.
/// </summary>
/// <remarks>
/// Background jobs create and delete the files, a few shards at a time, so that many changes do not block the loop. The
/// cluster group is the Raft group that stores the map. A standby member holds non-voting replicas in another region,
/// which can take over from the primary region. A split creates a child shard from the files of its parent.
/// </remarks>
internal sealed class ReplicaReconciler(NodeCore node)
{
    private const int MaxJobs = 8; // These jobs mostly wait for the disk.

    private readonly SortedDictionary<ShardId, ReplicaId> _toCreate = [];

    // The discarded replicas whose files await deletion. Each value is the shard that stores the map, and the log index
    // at which the map dropped the replica.
    private readonly SortedDictionary<ShardId, (ShardId Keeper, LogIndex At)> _toDelete = [];
    private readonly SortedSet<ShardId> _toCompare = [];
    private readonly SortedSet<ShardId> _inProgress = []; // The shards with a running or imminent file job.

    // Split children that a standby takeover creates from their parents' files.
    private readonly SortedSet<ShardId> _rebuilt = [];
    // Discarded replicas that still have a job that receives a snapshot. Such a job would recreate a deleted directory.
    private readonly List<Replica> _receiving = [];
    private Keyspace? _cluster; // Describes the cluster group like a keyspace.
    private ShardMap? _lastMap;
    private long _retryTick;

    /// <summary>True if the map or a replica has changed since the last comparison.</summary>
    public bool HasPendingChanges => _toCompare.Count > 0 || !ReferenceEquals(_lastMap, node.Map);

    /// <summary>
    /// True while a replica awaits comparison with the map, a file job is running, or files await deletion.
    /// </summary>
    public bool IsBusy => _toCompare.Count + _toDelete.Count + _inProgress.Count > 0;

    private bool IsRemovedStandby => node.View.Standby is StandbyState.CatchingUp or StandbyState.Consistent
        && node.Peek(ShardId.Cluster) is { IsTombstoned: true };

    /// <summary>
    /// Compares the replicas with the map, and starts the necessary jobs. Must be called in a control turn, in which
    /// all data loops are paused.
    /// </summary>
    public void Reconcile()
    {
        if (!HasPendingChanges) { return; }
        ShardMap map = node.Map;
        IEnumerable<ShardId> shards = (_lastMap is null ? null : map.ChangedSince(_lastMap)) ?? [.. node.Shards, .. map.Keyspaces.Shards, ShardId.First];
        _lastMap = map;
        ShardId[] compared = [.. _toCompare.Union(IsRemovedStandby ? node.Shards : shards)];
        _toCompare.Clear();
        foreach (ShardId shard in compared) { Compare(shard); }
        StartPendingJobs();
    }

    /// <summary>
    /// Schedules the deletion of files that need no flush of the map: those of a failed creation, or of a replica that
    /// was found at startup and that the flushed map has dropped.
    /// </summary>
    public void ScheduleDeletion(ShardId shard) => _toDelete[shard] = (node.Map.MapShard, LogIndex.Zero);

    /// <summary>Schedules another comparison of a shard, even if the map has not changed.</summary>
    public void ScheduleComparison(ShardId shard) => _toCompare.Add(shard);

    /// <summary>
    /// Creates this node's replica as an initial voter of the cluster group, unless the replica exists.
    /// </summary>
    public void CreateInitialClusterVoter(ImmutableArray<ReplicaLocation> voters, ReplicaId self)
    {
        _cluster ??= new("", ShardId.Cluster, node.Config.ClusterMachine, voters, QuotaBytes: 0);
        RequestCreation(ShardId.Cluster, self);
    }

    /// <summary>
    /// Creates a missing replica to which a peer has sent a message. Such a replica was added to its group after the
    /// keyspace was created. The call does nothing for an unknown or deleted keyspace, and the peer then resends its
    /// message. The call also does nothing if the map controls the shard's placement, because the message may be for a
    /// replica that has been removed.
    /// </summary>
    public void OnMessageForMissingReplica(ShardId shard, ReplicaId self)
    {
        if (shard == ShardId.Cluster)
        {
            // A member of the first shard finds the initial voters in that shard's log, possibly in the current turn. A
            // node that joins later starts with an empty membership, and learns the membership from the leader.
            if (node.Config.ClusterMachine == 0 || MayBeInitialClusterVoter(node.Find(ShardId.First))) { return; }
            _cluster ??= new("", ShardId.Cluster, node.Config.ClusterMachine, [], QuotaBytes: 0);
        }

        if (node.Map.ControlsPlacementOf(shard) || KeyspaceOf(shard) is not { } keyspace || keyspace.Voters.Any(voter => voter.Node == node.Config.Node)) { return; }
        RequestCreation(shard, self);
    }

    /// <summary>
    /// True if this standby member has no data for the child of a split, but a replica of an ancestor shard on this
    /// node still has the child's rows.
    /// </summary>
    public bool CanRebuild(ShardId shard) =>
        node.Keyspaces.Find(shard)?.SplitThatCreated(shard) is { Voters.IsEmpty: false } split
        && node.Map.ShouldHost(node.Config.Node, shard)
        && node.Peek(shard) is null or { IsUninitialized: true, IsBlank: false, IsTombstoned: false }
        && ((node.Peek(split.Parent) is { IsTombstoned: false } parent && parent.Splits.CanSupplyRowsOf(shard))
            || CanRebuild(split.Parent));

    /// <summary>
    /// In a takeover by the standby region, recreates a missing or empty child replica from its parent's files. Does
    /// nothing until the parent has applied the split. An empty learner has not voted or acknowledged anything, so the
    /// recreated replica keeps the same ID. Must be called in a control turn.
    /// </summary>
    public void Rebuild(ShardId shard)
    {
        if (!CanRebuild(shard) || KeyspaceOf(shard)?.SplitThatCreated(shard) is not { } split) { return; }
        if (node.Find(split.Parent)?.Splits.HasFlushedRowsOf(shard) != true) { return; }
        _rebuilt.Add(shard);
        if (node.Find(shard) is { } empty) { Discard(empty); }
        Compare(shard);
        StartPendingJobs();
    }

    /// <summary>Retries the pending creations and deletions once per heartbeat interval.</summary>
    public void Tick()
    {
        bool hasWork = _toCreate.Count + _toDelete.Count > 0;
        if (hasWork && node.Now % node.Config.Raft.HeartbeatTicks == 0) { node.RunWithLoopsPaused(StartPendingJobs); }
    }

    private void RequestCreation(ShardId shard, ReplicaId self) => node.RunWithLoopsPaused(() =>
    {
        ScheduleCreation(shard, self);
        StartPendingJobs();
    });

    // A replica of the first shard that has an empty membership joined after the initial voters were chosen, so it is
    // not an initial voter.
    private bool MayBeInitialClusterVoter(Replica? first) =>
        (first is { ClusterRecords.State: ClusterRecordsState.Kept } && first.Membership.All.Any())
        || first?.ClusterRecords.ClusterGroupVoters.Any(voter => voter.Node == node.Config.Node) == true;

    private Keyspace? KeyspaceOf(ShardId shard) =>
        shard == ShardId.Cluster ? _cluster
        : shard == ShardId.First ? new("default", shard, node.Config.Bootstrap.First(static bootstrap => bootstrap.Shard == ShardId.First).Machine, [], QuotaBytes: 0)
        : node.Keyspaces.Find(shard);

    private void Compare(ShardId shard)
    {
        if (node.FindAny(shard) is { } local && node.Map.MayDiscard(node.Config.Node, shard, local.Id, local.IsTombstoned)) { Discard(local); }
        if (IsRemovedStandby)
        {
            // This standby member has been removed from the cluster. No quorum needs its replicas, so the member
            // discards them without waiting until each shard has replicated the removal.
            Replica? removed = node.Map.ControlsPlacementOf(shard) ? node.FindAny(shard) : null;
            if (removed is { IsVoter: false, Volume: null or { IsRedundant: true } }) { Discard(removed); }
            return;
        }

        if (node.Map.ReplicaToCreateOn(node.Config.Node, shard) is { IsNone: false } self)
        {
            ScheduleCreation(shard, self);
        }
    }

    // A replica is not created while the files of the shard's previous replica exist. The shard is compared with the
    // map again after those files are deleted.
    private void ScheduleCreation(ShardId shard, ReplicaId self)
    {
        if (!node.HasReplica(shard) && !_inProgress.Contains(shard) && !_toDelete.ContainsKey(shard)
            && HasInitialState(shard, self))
        {
            _toCreate[shard] = self;
        }
    }

    // An initial voter of a split's new shard starts from the parent's files, so the voter waits until the parent has
    // applied and flushed the split.
    private bool HasInitialState(ShardId shard, ReplicaId self) =>
        SplitFor(shard, self) is not { } split || node.Find(split.Parent)?.Splits.HasFlushedRowsOf(shard) == true;

    // Returns the split whose parent supplies the replica's initial files, or null. Once the new shard has a leader, a
    // node that no longer has the parent starts with an empty replica, like a node that joins later.
    private GroupSplit? SplitFor(ShardId shard, ReplicaId self) => StandbySplitFor(shard) ?? VoterSplitFor(shard, self);

    // A standby member also starts the child from the parent's files. If the member waited for a snapshot instead, it
    // would have no copy of the child's hash slots meanwhile.
    private GroupSplit? StandbySplitFor(ShardId shard) =>
        node.View.Standby != StandbyState.None
            && KeyspaceOf(shard)?.SplitThatCreated(shard) is { Voters.IsEmpty: false } split
        && node.Find(split.Parent) is { } parent && parent.Splits.CanSupplyRowsOf(shard)
        && (_rebuilt.Contains(shard) || !SkipsSplit(parent, split))
            ? split
            : null;

    // True if the child must not start from the parent's files. A snapshot that the parent waits to install may lack
    // the child's rows, so the child needs a snapshot of its own first. After a takeover, the parent may repeat the
    // split, with rows that differ from the child's data on another member.
    private bool SkipsSplit(Replica parent, GroupSplit split) => node.View.Standby == StandbyState.Sealed
        ? split.Stage != SplitStage.Begun
        : parent.Gate.DelaysSnapshot && !parent.Splits.HasSplitOff(split.Child.Shard) && split.Stage >= SplitStage.Held;

    private GroupSplit? VoterSplitFor(ShardId shard, ReplicaId self) =>
        KeyspaceOf(shard)?.SplitThatCreated(shard) is { Stage: < SplitStage.Held } split
        && split.Voters.Contains(new(self, node.Config.Node))
        && (split.Stage == SplitStage.Begun || node.Find(split.Parent) is not null) ? split : null;

    // The map may have assigned the replica to another node meanwhile.
    private bool IsWanted(ShardId shard, ReplicaId self) => !node.Map.ControlsPlacementOf(shard) || node.Map.ReplicaToCreateOn(node.Config.Node, shard) == self;

    private void StartPendingJobs()
    {
        if (node.IsStopping || node.Now < _retryTick) { return; }
        if (_toDelete.Count > 0) { DeleteDiscarded(); }

        // A map replica that is being rebuilt may be older than the map that this node had before, and could recreate a
        // replica that has been removed.
        if (node.FindAny(node.Map.MapShard) is { IsRepaired: false }) { return; }
        while (_toCreate.Count > 0 && _inProgress.Count < MaxJobs)
        {
            (ShardId shard, ReplicaId self) = _toCreate.First();
            _toCreate.Remove(shard);
            if (node.HasReplica(shard)) { continue; }
            if (KeyspaceOf(shard) is { } keyspace && IsWanted(shard, self)) { Create(shard, keyspace, self); }
            else
            {
                // The replica is no longer wanted. A creation that failed on a full disk may have left files, but those
                // files hold no votes or entries.
                RunFileJob(shard, "delete", () => ReplicaStore.DeleteShard(node.Files, shard), succeeded =>
                {
                    if (!succeeded) { _toCreate.TryAdd(shard, self); }
                });
            }
        }
    }

    // All initial voters write the same voters into their descriptors. Other replicas start with an empty membership.
    private void Create(ShardId shard, Keyspace keyspace, ReplicaId self)
    {
        GroupSplit? split = SplitFor(shard, self);
        ImmutableArray<ReplicaLocation> voters =
            split?.Voters ?? (keyspace.SplitThatCreated(shard) is null ? keyspace.VotersOf(shard) : []);
        bool isInitialVoter = voters.Contains(new(self, node.Config.Node));
        if (!isInitialVoter && split is null) { voters = []; }
        var descriptor = new ShardDescriptor(shard, keyspace.MachineOf(shard), voters)
        {
            Slots = keyspace.InitialSlotsOf(shard),
        };
        if (node.Config.Machines(descriptor.Shard, descriptor.Machine) is null)
        {
            node.Report(
                descriptor.Shard, "keyspace-refused",
                $"reason=\"this version does not support keyspaces of kind {descriptor.Machine}\"");
            return;
        }

        Prng random = node.SplitRandom(descriptor.Shard.Value);
        if (split is not null)
        {
            CreateFromParent(split, descriptor, self, random);
            return;
        }

        ShardLoop loop = node.AssignLoop(shard);
        UsedReplicaIds used = loop.UsedNumbersOf(shard);
        Replica? created = null;
        RunFileJob(
            descriptor.Shard,
            "create",
            () =>
            {
                // An earlier attempt to start from the parent's files may have left partial files.
                if (keyspace.SplitThatCreated(shard) is not null) { ReplicaStore.DeleteShard(node.Files, shard); }
                ReplicaStore.Create(node.Files, descriptor, self);
                created = new Replica(loop, descriptor, self, recovered: null, incarnation: 0, random, used);
            },
            succeeded =>
            {
                if (!succeeded)
                {
                    // The next attempt for a split's child may wait for the parent, until the split is cancelled.
                    if (keyspace.SplitThatCreated(shard) is not null) { ScheduleDeletion(shard); }
                    else { _toCreate.TryAdd(shard, self); }
                    return;
                }

                // ShardLoop.TryHandOff may have allocated sequence numbers while the job ran.
                if (used.Requests is not null) { created!.ContinueAfter(used); }
                node.AddReplica(created!);
                if (isInitialVoter) { loop.FirstElections.Add(created!, voters); }
                if (used.Generation > 0) { Probes.ShardReturned.Hit(); }
                node.Report(descriptor.Shard, "replica-created", $"replica={self} keyspace={keyspace.Name}");
            });
    }

    // The descriptor is written last. Without a descriptor, the child's files are ignored, and are created again from
    // the parent's files.
    private void CreateFromParent(GroupSplit split, ShardDescriptor descriptor, ReplicaId self, Prng random)
    {
        // The parent notifies this class once the child's rows are flushed.
        if (node.Find(split.Parent)?.Splits.OpenChildState(descriptor.Shard) is not { } childState) { return; }
        ShardLoop loop = node.AssignLoop(descriptor.Shard);
        Replica? created = null;
        Exception? sourceFailure = null;
        RunFileJob(
            descriptor.Shard,
            "create",
            () =>
            {
                try
                {
                    childState.Write(node.Files, node.Config, descriptor);
                    created = new Replica(loop, descriptor, self, recovered: null, incarnation: 0, random);
                    ReplicaStore.Create(node.Files, descriptor, self);
                }
                catch (Exception error) when (error is CorruptFileException or DiskException { Fault: DiskFault.NotFound })
                {
                    sourceFailure = error; // The parent's files are corrupt, or a snapshot has replaced them.
                }
            },
            succeeded =>
            {
                childState.Dispose();
                if (!succeeded || sourceFailure is not null)
                {
                    created?.Discard();
                    ScheduleDeletion(descriptor.Shard); // A takeover may cancel the split before the next attempt.
                    if (succeeded) { _retryTick = node.Now + node.Config.Raft.ElectionTicks; }
                    if (sourceFailure is not CorruptFileException) { return; }
                    Probes.SplitSourceDamaged.Hit();
                    node.Find(split.Parent)?.Loop.Scrubber.ScrubNow(split.Parent); // The scrub locates the damage.
                    return;
                }

                if (loop.UsedNumbersOf(descriptor.Shard) is { Requests: not null } used)
                {
                    created!.ContinueAfter(used);
                }

                created!.Gate.MarkCheckedByParent();
                node.AddReplica(created!);
                node.Report(descriptor.Shard, "replica-created", $"replica={self} from={split.Parent.Value}");
            });
    }

    // Removes the replica from the node. Its files stay until the map that drops the replica is flushed. Otherwise the
    // node might create the replica again after a restart, without the votes and acknowledgements of the old replica.
    private void Discard(Replica replica)
    {
        ShardId shard = replica.Shard;
        bool isDeleted = node.Keyspaces.IsDeleted(shard);
        node.RemoveReplica(replica);
        if (replica.ReceivingJobs > 0) { _receiving.Add(replica); }
        _toDelete[shard] = (node.Map.MapShard, node.Map.AsOf);
        if (!isDeleted) { replica.Loop.SaveUsedNumbers(replica); }

        // The child of the active split can no longer be created from this parent, so compare the child with the map
        // again.
        if (KeyspaceOf(shard)?.ActiveSplit is { } split && split.Parent == shard)
        {
            ScheduleComparison(split.Child.Shard);
        }

        node.Report(
            shard, isDeleted ? "keyspace-deleted" : "replica-left",
            $"replica={replica.Id} files=\"deleted once the placement map is on disk\"");
    }

    // Deletes the replicas that the flushed map has dropped, and requests a flush of the map for the remaining
    // discarded replicas.
    private void DeleteDiscarded()
    {
        _receiving.RemoveAll(static replica => replica.ReceivingJobs == 0);
        foreach ((ShardId shard, (ShardId, LogIndex) droppedAt) in _toDelete
            .Where(
                pending => IsMapFlushed(pending.Value) && !_receiving.Exists(replica => replica.Shard == pending.Key))
            .Take(MaxJobs - _inProgress.Count).ToArray())
        {
            _toDelete.Remove(shard);
            _inProgress.Add(shard);

            // The WAL record that drops the shard goes through the shard's own WAL lane, so that record follows all
            // records of the removed replica.
            ShardLoop loop = node.LoopOf(shard) ?? node.SystemLoop;
            LogBatch batch = loop.LogOf(shard).OpenBatch;
            Invariant.Holds(!node.HasReplica(shard), $"the WAL would drop the records of {shard}, which is in use");
            batch.Records.AddForget(shard);
            batch.OnDurable(() => loop.RunOnSystemLoop(() => RunFileJob(
                shard, "delete", () => ReplicaStore.DeleteShard(node.Files, shard), succeeded =>
                {
                    if (!succeeded) { _toDelete[shard] = droppedAt; }
                    else if (node.Keyspaces.IsDeleted(shard)) { node.UnassignLoop(shard); }
                })));
        }

        foreach ((_, (ShardId Keeper, LogIndex) droppedAt) in _toDelete)
        {
            if (!IsMapFlushed(droppedAt)) { node.FindAny(droppedAt.Keeper)?.RequestFlush(); }
        }
    }

    private bool IsMapFlushed((ShardId Keeper, LogIndex At) entry) => entry.At <= (node.FindAny(entry.Keeper)?.Engine.Flushed.Index ?? LogIndex.Zero);

    private void RunFileJob(ShardId shard, string operation, Action run, Action<bool> done)
    {
        _inProgress.Add(shard);
        string name = $"{shard} {operation}";
        node.SystemLoop.Run(new FileJob(name, run, failure => node.RunWithLoopsPaused(() =>
        {
            _inProgress.Remove(shard);
            if (failure is not null && !FileJob.IsTransient(failure)) { throw failure; }
            if (failure is not null)
            {
                Probes.KeyspaceJobFailed.Hit();
                node.Report(default, "keyspace-job-refused", $"job=\"{name}\" reason=\"{failure.Message}\"");
                _retryTick = node.Now + node.Config.Raft.ElectionTicks;
            }

            done(failure is null);
            Compare(shard); // The map may have changed meanwhile.
            StartPendingJobs();
        })));
    }
}
