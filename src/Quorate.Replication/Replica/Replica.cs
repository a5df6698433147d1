using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>
/// One replica of a shard: its Raft core, state machine, storage engine and pending requests. This file opens the
/// replica, ticks it, and handles each <see cref="Ready"/>; DESIGN.md lists its components. The event loop processes
/// (visits) a replica once it is marked dirty. A quiet (idle) replica skips most ticks; a sleeping one skips all.
/// </summary>
internal sealed partial class Replica
{
    private const int ReclaimDivisor = 8;
    private const int CacheTuningTicks = 10;
    private const int RetainedBufferBytes = 256; // The capacity, in bytes, that a trimmed buffer retains.

    private readonly ShardLoop _loop;
    private readonly EngineKeys _keys;
    private readonly IStateMachine _machine;
    private readonly IClusterMachine? _cluster; // The same object as _machine, if it implements this interface.
    private readonly Queue<LogEntry> _committed = []; // Invariant: consecutive, and not yet applied in full.
    private readonly List<LogEntry> _toPrefetch = []; // Appended entries whose data is yet to be prefetched.
    private readonly ByteWriter _scratch = new();
    private readonly RaftCore _raft;
    private readonly LogRetention _log;
    private readonly ReplicaReports _reports;
    private readonly WriteThrottle _throttle;
    private readonly CommandAdmission _admission;
    private readonly ProposalQueue _proposals;
    private readonly LeaderQueue _leaderQueue;
    private readonly AppliedCommands _applied;
    private readonly ReplyQueue _replies;
    private readonly EntryApplier _applier;
    private readonly ReadQueue _reads;
    private readonly ReplicaClock _clock;
    private readonly SnapshotTransfers _snapshots;
    private readonly ReplicaCheck _consistencyCheck;
    private readonly ShardRestore _restore;
    private readonly StoreMaintenance _upkeep;
    private readonly ReplicaCleanup _cleanup;
    private readonly CommandSteps _steps;
    private readonly ReachabilityMonitor? _reachability;
    private readonly EngineJobs _jobs;
    private readonly FirstShardWatch _firstShard;
    private readonly ReplicaQuarantine _quarantine;
    private StorageEngine _engine; // Invariant: its applied index never decreases or exceeds Raft's commit index.
    private int _generation; // Invariant: it increases with each installed snapshot.
    private LogPosition? _resetLogAt; // Set while opening, if the engine is ahead of the log.
    private LogIndex _flushRequestedAt; // The applied index at the last request for a flush.
    private bool _isDiscarded;
    private bool _isHeartbeatDue; // The next heartbeats are periodic, and are sent in urgent frames.
    private long _obsoleteAtLastReclaim;

    /// <summary>Opens the replica's files. Thread-safe. The loop calls <see cref="AfterOpen"/> next.</summary>
    /// <param name="loop">The loop that will own the replica.</param>
    /// <param name="descriptor">The shard's configuration at its creation.</param>
    /// <param name="self">The replica's id.</param>
    /// <param name="recovered">The replica's records in the node's WAL.</param>
    /// <param name="incarnation">
    /// A unique id; 0 for a new replica, which has no earlier votes or entries.
    /// </param>
    /// <param name="random">Randomizes election timeouts.</param>
    /// <param name="used">The ids that earlier replicas of the shard have used since the node started.</param>
    public Replica(
        ShardLoop loop, ShardDescriptor descriptor, ReplicaId self, RecoveredShard? recovered, ulong incarnation,
        Prng random,
        UsedReplicaIds used = default)
    {
        _loop = loop;
        Shard = descriptor.Shard;
        Id = self;
        (IsSystem, WalLane) = (ShardLoop.IsSystemShard(Shard), loop.LogOf(Shard));
        Directory = ReplicaStore.DirectoryOf(Shard);
        _machine = loop.Config.Machines(descriptor.Shard, descriptor.Machine) ??
            throw new WrongDataDirectoryException(
                $"{Shard} holds a state machine of kind {descriptor.Machine}, which this build does not know; use a newer build");
        if (descriptor.Slots != default) { _machine.SetInitialSlots(descriptor.Slots); }
        _keys = DataDirectorySeed.EngineKeysOf(_machine) with
        {
            CreateFilter = CreateFilter,
            SortsNewestFirst = _machine.SortsNewestFirst,
            HasCacheReserve = descriptor.Shard == ShardId.First || descriptor.Shard == ShardId.Cluster,
        };
        _cluster = _machine as IClusterMachine;
        Volume = _machine is IVolumeMachine volume ? new(loop, this, volume) : null;
        Volume?.CreateDirectory();
        Unrepairable = new(loop, this);
        _quarantine = new(loop, this);
        _quarantine.Open();
        RepairMark? mark = _quarantine.Marker;
        LogIndex released = mark is null && recovered is not null ? recovered.Released.Index : LogIndex.Zero;
        (_engine, _generation) = ReplicaStore.OpenEngine(
            Files, Directory, Config.Engine, _keys, loop.Cache, released,
            first: Math.Max(mark?.LastDamagedGeneration ?? 0, used.Generation) + 1,
            lastDamaged: _quarantine.IsPending ? mark!.LastDamagedGeneration : 0);
        IsBlank = mark is not null && _engine.Flushed.Index == LogIndex.Zero;
        _applied = new(Config.DeduplicationEntries);
        _clock = new(this, _machine);
        _consistencyCheck = new(loop, this, _machine);
        _restore = new(loop, this, _machine, _clock);
        Members = new(loop, this, _scratch);
        Splits = new(loop, this, _machine, _clock);
        Membership membership;
        try
        {
            membership = Members.Open(descriptor);
            _restore.Open();
            ReadClusterRecords();
            Splits.Load();
            ResetObsoleteCount();
            _consistencyCheck.Open(isRepaired: mark is not null);
            ReadAppliedRecords();
            _raft = new(Shard, Id, Config.Raft, StateFrom(recovered, membership) with
            {
                Incarnation = incarnation,
                PermanentVoteFloor = mark?.VoteFloor ?? LogPosition.Zero,
            }, random);
        }
        catch
        {
            _engine.Dispose(); // Corrupt files are quarantined next, and Windows cannot rename open files.
            throw;
        }

        _steps = new(loop, this);
        Gate = new(loop, this, _raft, _committed);
        _jobs = new(loop, this);
        _log = new(loop, _raft);
        _reports = new(loop, this, _raft, _machine, _consistencyCheck);
        _throttle = new(this);
        _upkeep = new(loop, this, _machine, _log);
        _cleanup = new(loop, this, _machine.Cleanups);
        _proposals = new(loop, this, _raft, _applied);
        _leaderQueue = new(loop, this, _raft, _machine, _proposals, new(_applied), _throttle, _clock, _log.Payloads);
        _admission = new(loop, this, _machine, _proposals, _leaderQueue, _throttle);
        _replies = new(this);
        _applier = new(this, _machine, _clock, _steps, _leaderQueue, _applied, _proposals, _replies, _restore);
        _reads = new(loop, this, _raft, _clock);
        _snapshots = new(loop, this, _raft, descriptor.Machine, _keys);
        LeadershipTransfers = new(_loop, this, _raft);
        _reachability = _machine.TracksReachability ? new(loop, this) : null;
        _firstShard = new(loop, this, _raft);
        Peers = new(loop, this, _raft);
        MemberChanges = new(loop, this, _raft, _cluster, _leaderQueue, _applied, _firstShard);
        Recovery = new(this, _raft);
        Sleep = new(loop, this, _raft, _clock, _jobs, _log);
        Quiet = new(loop, this, _raft, _clock, _reports, _cleanup, _upkeep);
        if (used.Requests is not null) { ContinueAfter(used); }
        IsTombstoned = recovered?.Tombstones.Contains(Id) ?? false;
        _raft.IsCampaignDisabled = loop.View.IsCampaignBlocked;
        CampaignIfSoleVoter();
    }

    public ShardId Shard { get; }

    public ReplicaId Id { get; }

    /// <summary>The loop that owns the replica. Other threads may use it only while that loop is paused.</summary>
    public ShardLoop Loop => _loop;

    /// <inheritdoc cref="ShardLoop.IsSystemShard"/>
    public bool IsSystem { get; }

    /// <summary>The WAL lane (ordered sequence of batches) for the replica's records.</summary>
    public LogLane WalLane { get; }

    /// <summary>The shard's directory. The engine's files are in a numbered subdirectory (generation).</summary>
    public string Directory { get; }

    /// <summary>True once the replica was removed or its shard deleted. Its replica id is never used again.</summary>
    public bool IsTombstoned { get; private set; }

    /// <summary>True while the replica is in the loop's list of replicas to process next.</summary>
    public bool IsDirty { get; set; }

    /// <summary>True while the replica is in the loop's list of changed statuses.</summary>
    public bool IsStatusDirty { get; set; }

    public NodeConfig Config => _loop.Config;

    public IFileSystem Files => _loop.Files;

    public long Now => _loop.Now;

    /// <summary>The clock for request deadlines. It stops while a long command is applied.</summary>
    public long RequestTick => _loop.Now - _steps.BusyTicks;

    public StorageEngine Engine => _engine;

    public IStateMachine Machine => _machine;

    public ReplicaMembers Members { get; }

    public ReplicaPeers Peers { get; }

    public MemberChanges MemberChanges { get; }

    public ReplicaRecovery Recovery { get; }

    public ReplicaSleep Sleep { get; }

    public ReplicaQuiet Quiet { get; }

    public ReplicaSplits Splits { get; }

    /// <summary>Null unless the shard is a volume, which stores blobs in files outside its log.</summary>
    public ReplicaVolume? Volume { get; }

    /// <inheritdoc cref="ShardRestore.IsBehind"/>
    public bool IsBehindRestore => _restore.IsBehind;

    /// <inheritdoc cref="ShardRestore.IsRestored"/>
    public bool IsRestored => _restore.IsRestored;

    /// <summary>The number of the directory that holds the engine's files.</summary>
    public int Generation => _generation;

    /// <summary>The bytes that scrubs have read, including those of the replicas that this replica replaced.</summary>
    public long ScrubbedBytes { get; private set; }

    /// <summary>The number of corrupt or unreadable files that scrubs have found.</summary>
    public long ScrubDamage { get; private set; }

    public Role Role => _raft.Role;

    public Term Term => _raft.Term;

    /// <summary>The highest feature level of an applied entry. A build that does not support it must stop.</summary>
    public int AppliedLevel => _appliedLevel;

    /// <summary>The known leader, or none.</summary>
    public ReplicaId Leader => _raft.Leader;

    /// <summary>The membership as of the last applied entry.</summary>
    public Membership Membership => _raft.Membership;

    public bool IsVoter => _raft.Membership.IsVoter(Id);

    public LogIndex Applied => _engine.Applied.Index;

    public HybridTime LastStamp => _clock.LastStamp;

    /// <summary>The size of the in-memory log.</summary>
    public long LogBytes => _raft.LogBytes;

    /// <summary>True while <see cref="WriteMemory"/> tracks this replica.</summary>
    public bool HoldsWriteMemory { get; set; }

    /// <inheritdoc cref="WriteMemory.PressureOn"/>
    public int Pressure => _loop.WriteMemory.PressureOn(this);

    /// <inheritdoc cref="WriteMemory.BacklogPressureOn"/>
    public int BacklogPressure => _loop.WriteMemory.BacklogPressureOn(this);

    /// <inheritdoc cref="LogRetention.IsBacklogged"/>
    public bool IsLogBacklogged => _log.IsBacklogged(_engine.Flushed.Index);

    /// <summary>True if this replica is the leader, and another voter could take over.</summary>
    public bool CanTransferLeadership =>
        !IsTombstoned && _raft.Role == Role.Leader && _raft.Membership.Voters.Length > 1;

    /// <summary>True if this replica is the leader, and no membership change is in progress.</summary>
    public bool CanChangeMembers => _raft.CanChangeMembership;

    /// <summary>True for a new or blank replica that has not received a snapshot yet.</summary>
    public bool IsUninitialized => _raft.Membership.Voters.IsEmpty;

    /// <inheritdoc cref="ReplicaSleep.IsAsleep"/>
    public bool IsAsleep => Sleep.IsAsleep;

    /// <summary>True if a component needs every tick, and the loop must process the replica after each tick.</summary>
    public bool HasWork => !(
        _admission.IsIdle && _proposals.IsIdle && _leaderQueue.IsIdle && _reads.IsIdle && _snapshots.IsIdle &&
        _committed.Count == 0 && LeadershipTransfers.IsIdle && !_replies.HasHeldReplies && !_clock.WantsEntry &&
        !_throttle.IsThrottled && _consistencyCheck.IsIdle && Damage is null && IsRepaired && !_jobs.IsPostponed);

    /// <summary>True if the replica needs no ticks, so that it may sleep.</summary>
    public bool IsIdle => !HasWork && _machine.NextDeadline is null && !_consistencyCheck.IsDue;

    /// <summary>True if a leader should begin a consistency check or a cleanup.</summary>
    public bool IsPeriodicWorkDue => _consistencyCheck.IsDue || _cleanup.IsDue;

    /// <summary>The shard's clock as this replica estimates it, including the time that a leader has slept.</summary>
    public long ClockNow => _clock.Estimate + Sleep.UncountedMilliseconds;

    /// <summary>True if the replica is in service, and has entries or memtables in memory.</summary>
    public bool HasMemoryToRelease => !_isDiscarded && !IsTombstoned && _engine.UnflushedBytes + LogBytes > 0;

    /// <summary>False while a snapshot transfer needs the entries that a flush would release.</summary>
    public bool FlushShortensLog => _engine.Flushed.Index < _snapshots.MaxCompactableIndex;

    /// <summary>True while a requested flush is in progress.</summary>
    public bool IsFlushing => !_isDiscarded && !_jobs.IsPostponed && _flushRequestedAt > _engine.Flushed.Index;

    /// <inheritdoc cref="ReadQueue.LastRound"/>
    public ReadProof? LastRound => _reads.LastRound;

    /// <inheritdoc cref="ReadQueue.LastServedRound"/>
    public ReadProof? LastServedRound => _reads.LastServedRound;

    /// <inheritdoc cref="ReplicaClock.LeaderTime"/>
    public long? LeaderClock => _clock.LeaderTime;

    /// <inheritdoc cref="SnapshotTransfers.Outgoing"/>
    public IEnumerable<SnapshotSendStatus> OutgoingSnapshots => _snapshots.Outgoing;

    public ByteWriter FrameTo(NodeId node) => _loop.FrameTo(node, isUrgent: IsSystem);

    public void Run(CoreJob job)
    {
        (job.Shard, job.Keyspace, job.IsSystem) = (Shard, _loop.Keyspaces.Find(Shard)?.Shard ?? Shard, IsSystem);
        _loop.Run(job);
    }

    /// <summary>See <see cref="FileCleanup"/>.</summary>
    public void CleanUp(string name, Action delete) => _loop.Cleanup.Run(name, delete);

    /// <summary>The number of jobs that are writing a snapshot. They may create this replica's directory.</summary>
    public int ReceivingJobs { get; set; }

    /// <inheritdoc cref="CommandAdmission.Propose"/>
    public void Propose(ProposeRequest request) => _admission.Propose(request);

    /// <summary>Receives commands that another member has forwarded to this replica as the leader.</summary>
    public void OnForwarded(NodeId origin, List<QueuedCommand> commands) =>
        _admission.AdmitForwarded(origin, commands, isTermMismatch: false);

    /// <summary>Receives forwarded commands, some of which are ordered.</summary>
    public void OnForwarded(NodeId origin, ForwardHeader header, List<QueuedCommand> commands) =>
        _admission.AdmitForwarded(origin, header, commands);

    /// <inheritdoc cref="ProposalQueue.OnForwardRefused"/>
    public void OnForwardRefused(List<ulong> sequences) => _proposals.OnForwardRefused(sequences);

    /// <inheritdoc cref="ReadQueue.Read"/>
    public void Read(ReadRequest request) => _reads.Read(request);

    /// <inheritdoc cref="ReadQueue.RefreshReadProof"/>
    public void RefreshReadProof() => _reads.RefreshReadProof();

    /// <summary>The transfers of leadership that operators and the planner have requested.</summary>
    public LeaderTransferQueue LeadershipTransfers { get; }

    /// <summary>Proposes an entry with the current feature level. An older build stops at that entry.</summary>
    public void ProposeLevel()
    {
        _clock.WantsEntry = true;
        MarkDirty();
    }

    /// <inheritdoc cref="ReplicaClock.AdvanceForTest"/>
    public bool PassTime(long until, long date)
    {
        MarkDirty();
        bool isClean = !_cleanup.IsDue;
        return _clock.AdvanceForTest(until, date) && isClean;
    }

    /// <inheritdoc cref="SnapshotTransfers.OnOffer"/>
    public void OnSnapshotOffer(NodeId from, SnapshotOffer offer) => _snapshots.OnOffer(from, offer);

    /// <inheritdoc cref="SnapshotTransfers.OnChunk"/>
    public void OnSnapshotChunk(in SnapshotChunk chunk) => _snapshots.OnChunk(chunk);

    /// <inheritdoc cref="SnapshotTransfers.OnProgress"/>
    public void OnSnapshotProgress(in SnapshotProgress progress) => _snapshots.OnProgress(progress);

    /// <summary>Returns an error if the replica's state differs from that of the others; otherwise null.</summary>
    public CorruptFileException? FindDivergence() => _raft.ReplacedCommit is { } entry && !IsHalted
        ? new(Directory, 0, $"the leader lacks its committed entry {entry.Index}, so other members have lost writes")
        : _consistencyCheck.FindDivergence();

    public void Step(RaftMessage message, NodeId from)
    {
        if (message.To != Id) { return; }
        if (Sleep.TrySleepWithLeader(message)) { return; }
        Sleep.Wake(notifiesLeader: !message.IsFromLeader);
        Members.RecordSender(message.From, from);
        Peers.RecordContact(message.From);
        if (IsTombstoned)
        {
            if (message is RequestVote request) { Send(_raft.RejectVoteAfterRemoval(request)); }
            else if (message is Recall recall) { Send(_raft.BuildRecallReply(recall)); }
            return;
        }

        if (message is not AppendEntries || !Gate.IsFull) { _raft.Step(message); }
        if (Quiet.IsQuiet && message is Heartbeat or HeartbeatReply) { Quiet.MarkDirtyIfNeeded(); }
        else { MarkDirty(); }
    }

    public void Tick()
    {
        if (IsTombstoned)
        {
            _jobs.Retry();
            MarkDirty();
            Sleep.SleepIfIdle();
            return;
        }

        _raft.Tick();
        bool beginsInterval = Now % Config.Raft.HeartbeatTicks == 0;
        _isHeartbeatDue |= beginsInterval;
        if (Quiet.IsQuiet && !beginsInterval) { _clock.Tick(isStopped: false, _raft.Commit); }
        else { TickComponents(); }
        if (Now % CacheTuningTicks == 0) { _engine.TuneRecordCache(minBytes: Config.Buggify is null ? 0 : 16 * 1024); }
        if (!IsDirty && _reachability?.Tick() == true) { MarkDirty(); }
        Quiet.MarkDirtyIfNeeded();
        Sleep.SleepIfIdle();
    }

    private void TickComponents()
    {
        bool hadWork = !Quiet.IsQuiet && (IsDirty || HasWork); // Work that ends in this tick needs a last visit.
        _steps.Tick();
        Gate.Tick();
        _proposals.Tick();
        _reads.Tick();
        if (_snapshots.TryEndCatchUp()) { CompactLog(); } // The next flush may not happen soon.
        _snapshots.Tick();
        _clock.Tick(isStopped: _admission.IsSaturated || IsHalted, _raft.Commit);
        _throttle.Tick();
        TickRepair();
        LeadershipTransfers.Tick();
        _replies.Tick();
        _consistencyCheck.Tick();
        _cleanup.Tick();
        if (_upkeep.Tick()) { _jobs.Start(); }
        _jobs.Retry();
        if (hadWork || HasWork) { MarkDirty(); }
        else { Quiet.BeginUnlessDue(); }
    }

    public void OnDisconnected(NodeId peer)
    {
        if (IsTombstoned) { return; }
        if (NodeOf(_raft.Leader) == peer) { _raft.ReportLeaderUnreachable(); }
        foreach ((ReplicaId replica, NodeId node) in Members.ReplicaNodes)
        {
            if (node == peer && replica != Id) { _raft.ReportUnreachable(replica); }
        }

        MarkDirty();
    }

    /// <summary>Moves Raft's output into the loop's WAL batch, outgoing frames and apply queue.</summary>
    public void CollectReady()
    {
        if (IsTombstoned) { return; }
        WalBatch batch = WalLane.OpenBatch.Records;
        SubmitCommands();
        _reads.BeginRound();
        while (_raft.HasReady)
        {
            Ready ready = _raft.TakeReady();
            if (ready.Snapshot is { } snapshot) { InstallReceivedSnapshot(snapshot, batch); }
            if (ready.HardState is { } state) { batch.AddHardState(Shard, Gate.HardStateToPersist(state)); }
            int levelBefore = _logLevel;
            foreach (LogEntry entry in ready.Entries)
            {
                batch.AddEntry(Shard, entry);
                TrackStampAndLevel(entry);
                if (_engine.IsDiskBound && entry.Kind == EntryKind.Command) { _toPrefetch.Add(entry); }
            }

            if (_logLevel > levelBefore) { RaiseLevel(); }
            bool hasSentHeartbeat = false;
            foreach (RaftMessage message in ready.Messages)
            {
                Send(message);
                hasSentHeartbeat |= message is Heartbeat;
            }

            _isHeartbeatDue &= !hasSentHeartbeat;
            if (ready.PersistToken != 0)
            {
                WalLane.OpenBatch.OnDurable(this, ready.PersistToken, ready.MessagesAfterPersist);
            }

            foreach (LogEntry entry in ready.Committed) { Gate.Enqueue(entry); }
            _reads.HandleReadStates(ready);
            _raft.ReleaseReady();
        }

        ReportChanges();
        _snapshots.Start();
        if (_isRemoved && _committed.Count == 0 && !_replies.HasHeldReplies) { Retire(); }
    }

    // Passes commands to the leader, which may be this replica. If no leader is known, the commands stay queued.
    private void SubmitCommands()
    {
        _admission.ReleaseHeld();
        _reachability?.Check();
        if (_raft.Role == Role.Leader && !IsHalted)
        {
            _leaderQueue.AddUnsent();
            if (_clock.BeginTerm()) { _leaderQueue.BeginTerm(); }
            MemberChanges.ProposeQueued();
            _leaderQueue.Propose();
        }
        else
        {
            _leaderQueue.ReturnToSenders();
        }

        if (_raft.Role != Role.Leader) { _proposals.ForwardUnsent(); }
        _leaderQueue.SendRefusals();
    }

    /// <summary>Called when the writes with this token are durable. Sends the messages that depend on them.</summary>
    public void Persisted(ulong token, ImmutableArray<RaftMessage> messages)
    {
        if (IsTombstoned) { return; }
        foreach (RaftMessage message in messages) { Send(message); }
        _raft.Persisted(token);
        MarkDirty();
    }

    /// <summary>True if committed entries wait to be applied.</summary>
    public bool HasCommitted => _committed.Count > 0 && !IsHalted && !Gate.IsBlocked;

    public void MarkDirty()
    {
        Quiet.End();
        Sleep.Wake();
        _loop.MarkDirty(this);
    }

    public void TransferLeadership(ReplicaId to)
    {
        _raft.TransferLeadership(to);
        MarkDirty();
    }

    /// <summary>Makes this replica campaign before the other voters of a new group.</summary>
    public void CampaignSoon() => _raft.CampaignSoon();

    /// <inheritdoc cref="RaftCore.Campaign"/>
    public void Campaign()
    {
        _raft.Campaign();
        MarkDirty();
    }

    /// <summary>Transfers leadership to the most up-to-date voter, preferring reachable voters.</summary>
    /// <param name="isEligible">Selects the eligible voters; null for all.</param>
    public void TransferToBestVoter(Func<ReplicaId, bool>? isEligible = null)
    {
        if (!CanTransferLeadership) { return; }
        RaftStatus status = _raft.Status;
        if (!status.Transferee.IsNone) { return; }
        FollowerProgress? best = null;
        foreach (FollowerProgress follower in status.Followers)
        {
            if (follower.Id == Id || !status.Membership.Voters.Contains(follower.Id) || isEligible?.Invoke(follower.Id) == false) { continue; }
            bool isBetter = best is not { } current
                || (Peers.IsReachable(follower.Id), follower.Match).CompareTo(
                    (Peers.IsReachable(current.Id), current.Match)) > 0;
            if (isBetter) { best = follower; }
        }

        if (best is { } chosen) { TransferLeadership(chosen.Id); }
    }

    /// <inheritdoc cref="ReplicaReports.Status"/>
    public ShardStatus Status() => _reports.Status(Members.ReplicaNodes.Count, Members.Standbys);

    /// <inheritdoc cref="ReplicaReports.Detail"/>
    public ShardDetail Detail(int entries, PeerLiveness liveness) => _reports.Detail(entries, liveness);

    /// <summary>Hashes the state, without the unpublished part of an entry.</summary>
    public (LogIndex Applied, ulong Hash) Hash()
    {
        using IReadView? view = IsEntryPartlyApplied ? _engine.OpenReadView() : null;
        return (_engine.Applied.Index, StateHash.Of(_machine, (IStoreReader?)view ?? _engine));
    }

    /// <summary>False if a snapshot has replaced the engine, or the replica was discarded.</summary>
    public bool Uses(StorageEngine engine) => engine == _engine && !_isDiscarded;

    /// <summary>Records the result of one scrub job.</summary>
    /// <returns>True if the scrubbed files are still in use.</returns>
    public bool RecordScrub(StorageEngine engine, long bytes, bool isIntact)
    {
        ScrubbedBytes += bytes;
        _loop.MarkStatusChanged(this);
        if (!Uses(engine) || IsTombstoned) { return false; }
        if (!isIntact) { ScrubDamage++; }
        return true;
    }

    /// <summary>
    /// Closes a replica that leaves this node. Its requests are completed, and it sends and writes nothing more.
    /// Running jobs finish like those of an engine that a snapshot has replaced.
    /// </summary>
    public void Discard()
    {
        IsTombstoned = true;
        _isDiscarded = true;
        _committed.Clear();
        _toPrefetch.Clear(); // The replica may still be in the apply queue, but its engine is freed now.
        _snapshots.AbandonReceiver();
        Close();
    }

    public void Close()
    {
        EndPendingWork();
        _engine.Dispose();
    }

    // Called once a removed replica has sent its last messages. A tombstone lets the WAL drop the replica's other
    // records. The removal is flushed first, because a tombstone tells candidates that the removal is committed.
    private void Retire()
    {
        IsTombstoned = true;
        EndPendingWork();
        _loop.Report(Shard, "replica-removed", $"replica={Id}");
        _loop.OnReplicaRemoved(this);
        WriteTombstone();
    }

    // Completes all pending requests. If the shard still exists, other members take over its commands.
    private void EndPendingWork()
    {
        AbandonCommand();
        _replies.Close();
        _admission.AdmitAllHeld();
        bool canHandOff = IsTombstoned && !_loop.View.IsStopping && _loop.CanHandOffCommands(Shard);
        _proposals.Close(canHandOff);
        LeadershipTransfers.Close();
        _reads.Close(canHandOff ? RequestOutcome.NoShard : RequestOutcome.Stopping);
        _snapshots.Close();
        _consistencyCheck.EndHash();
        _machine.TrimMemory();
    }

    private void WriteTombstone()
    {
        if (_engine.Flushed.Index == _engine.Applied.Index) { WalLane.OpenBatch.Records.AddTombstone(Shard, Id); }
        else { RequestFlush(); }
    }

    // During a restore, a compaction filter would drop the records whose owners have not been restored yet.
    private ICompactionFilter? CreateFilter(IStoreReader store) =>
        RestoreState.Read(store) is { IsInProgress: true } ? null : _machine.CreateCompactionFilter(store);

    private RaftState StateFrom(RecoveredShard? recovered, Membership membership)
    {
        if (IsBlank) { return RaftRecovery.Blank(recovered); }
        RaftState state = RaftRecovery.Resume(recovered, _engine.Flushed, membership, out _resetLogAt);
        foreach (LogEntry entry in state.Entries) { TrackStampAndLevel(entry); }
        return state;
    }

    // A new leader appends before it has applied its log, so it must know the timestamps and levels of all entries.
    private void TrackStampAndLevel(in LogEntry entry)
    {
        if (entry.Kind != EntryKind.Command) { return; }
        var header = new EntryPayload.Reader(entry.Payload.Span);
        _clock.ObserveStamp(header.Stamp);
        _logLevel = Math.Max(_logLevel, FeatureLevel.FloorOf(header.Level));
    }

    /// <summary>Publishes the opened state, and resets the log if a snapshot is ahead of it.</summary>
    public void AfterOpen()
    {
        RaiseLevel();
        PublishMetadata();
        if (_resetLogAt is { } position) { WalLane.OpenBatch.Records.AddReset(Shard, position); }
        _resetLogAt = null;
    }

    /// <summary>Fault injection: true if the simulator selects the rare code path with this name.</summary>
    public bool Buggify(string site) => Config.Buggify?.Fires(site) ?? false;

    private void Send(RaftMessage message)
    {
        Invariant.Holds(message is not InstallSnapshot, $"a snapshot to {message.To} goes as files");
        if (NodeOf(message.To) is not { Value: not 0 } node) { return; }

        PeerFrame.AddRaft(_loop.FrameTo(node, IsSystem || IsUrgent(message)), message);
    }

    // Heartbeats and votes never wait behind entries. ReadIndex heartbeats do wait: the leader resends a probing append
    // for each heartbeat reply, and would fill the link with copies of an append that is still queued.
    private bool IsUrgent(RaftMessage message) => message is Heartbeat heartbeat
        ? _isHeartbeatDue || heartbeat.ReadRound is 0 or Heartbeat.SleepRound
        : message is HeartbeatReply or RequestVote or RequestVoteReply;

    /// <inheritdoc cref="ReplicaMembers.NodeOfReplica"/>
    public NodeId NodeOf(ReplicaId replica) => Members.NodeOfReplica(replica);

    private void ReportChanges()
    {
        _reports.ReportProgress();
        _reports.ReportRecall();
        if (!_reports.ReportRole(out bool hasNewLeader)) { return; }
        if (_raft.Role == Role.Leader) { Members.NotifyChanged(); }
        if (!hasNewLeader) { return; }
        _proposals.ResendAll();
        _reads.Retry();
        MarkDirty();
    }

    /// <summary>Flushes early, because the node is short of memory.</summary>
    public void ReleaseMemory()
    {
        if (!IsHalted) { RequestFlush(); }
    }

    /// <summary>Releases the buffers and caches that the replica's components keep for the next request.</summary>
    public void ReleaseBuffers()
    {
        _applied.TrimBuffer(RetainedBufferBytes);
        _replies.TrimBuffer(RetainedBufferBytes);
        _applier.TrimBuffer(RetainedBufferBytes);
        _machine.TrimMemory();
    }

    /// <summary>Starts the engine's background work, which continues while the replica sleeps.</summary>
    public void MaintainFiles()
    {
        if (_upkeep.Tick()) { _jobs.Start(); }
        if (_reports.LastStatus is { PinnedObsoleteBytes: > 0 })
        {
            // Readers release files without notifying the replica.
            _jobs.Start();
            _loop.MarkStatusChanged(this);
        }
    }

    /// <summary>Restarts the count of obsolete records that triggers the next <see cref="Reclaim"/>.</summary>
    public void ResetObsoleteCount() => _obsoleteAtLastReclaim = _machine.GarbageCount;

    /// <summary>Starts compactions that reclaim the space of all obsolete records.</summary>
    public void Reclaim(ValueErasure erasure = ValueErasure.None)
    {
        ResetObsoleteCount();
        _engine.RequestFullCompaction(erasure);
        _jobs.StartAtNextTick();
        MarkDirty();
    }

    // Rewriting all files once an eighth of the records is obsolete costs at most eight writes per dropped record.
    private void ReclaimIfDue()
    {
        long obsolete = _machine.GarbageCount - _obsoleteAtLastReclaim;
        if (obsolete > 0 && obsolete * ReclaimDivisor >= _engine.Records) { Reclaim(); }
    }

    /// <summary>Releases the log entries that a finished flush has made redundant.</summary>
    public void OnFlushed()
    {
        if (IsTombstoned)
        {
            WriteTombstone();
            return;
        }

        WalLane.OpenBatch.Records.AddRelease(Shard, _engine.Flushed);
        CompactLog();
        FlushIfLogTooLarge();
        Splits.CreateChildWhenFlushed();
        if (!IsAsleep) { MarkDirty(); }
    }

    /// <summary>Drops the flushed entries of the log, except for a tail for slow followers.</summary>
    public void CompactLog()
    {
        long retained = Members.ReplicaNodes.Count > 1 ? _loop.WriteMemory.RetainBytes : 0;
        if (Buggify("forget-log")) { retained = int.MinValue; }
        _log.Trim(LogIndex.Min(_engine.Flushed.Index, _snapshots.MaxCompactableIndex), retained);
    }
}
