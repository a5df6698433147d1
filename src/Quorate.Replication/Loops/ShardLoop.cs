using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// A deterministic event loop that serves some of a node's replicas. Its inputs are requests, peer frames, ticks and
/// I/O results. Its outputs are frames, WAL batches, jobs and completions, through its <see cref="INodeHost"/>. Only
/// one thread may call the loop at a time. One iteration is called a turn, and consists of <see cref="BeginTurn"/>, any
/// other calls, and <see cref="Flush"/>. A tombstone is a replica that was removed from its Raft group but is not
/// discarded yet. See Loops.md.
/// </summary>
public sealed partial class ShardLoop
{
    private readonly NodeCore _member;
    private readonly Prng _random;

    // Invariant: each replica here has this loop as its owner, until Close empties the table.
    private readonly Dictionary<ShardId, Replica> _replicas = [];
    private readonly Dictionary<ShardId, UsedReplicaIds> _usedNumbersOfRemovedReplicas = [];
    private readonly List<Replica> _statusChanged = [];
    private readonly ApplyQueue _applyQueue = new();
    private readonly TurnBudget _budget;
    private List<Replica> _dirty = [];
    private List<Replica> _dirtySpare = [];
    private ulong _uniqueIdCount;
    private long _lastTrimTick;
    private bool _isInTurn;
    private bool _isClosed;

    internal ShardLoop(NodeCore member, int index, INodeHost host, Prng random)
    {
        (_member, Index, Host, _random) = (member, index, host, random);
        (Config, View) = (member.Config, member.View);
        _budget = new(host, Config.ApplyBudgetMicroseconds);
        PayloadPool = new(Config.OverwritesFreedPayloads);
        SystemLog = new(host, index, isSystem: true);
        DataLog = new(host, index, isSystem: false);
        _urgentOutbox = new(this, member.DirectoryId, isUrgent: true);
        _bulkOutbox = new(this, member.DirectoryId, isUrgent: false);
        (Liveness, Sleep, Scrubber, Quota) = (new(this), new(this), new(this), new(this));
        (Cleanup, FirstElections, WriteMemory, Windows) = (new(this), new(this), new(Config), new(this));
    }

    /// <summary>This loop's position in <see cref="NodeCore.Loops"/>.</summary>
    public int Index { get; }

    /// <summary>True for the loop that holds the system shards and runs the controllers.</summary>
    public bool IsSystem => Index == 0;

    /// <summary>The number of this loop's replicas. Thread-safe.</summary>
    public int ReplicaCount { get; private set; }

    /// <summary>
    /// True while all replicas sleep (are quiescent) and no work is pending. The host may then postpone up to
    /// <see cref="TicksBeforeHeartbeat"/> ticks.
    /// </summary>
    public bool IsDormant =>
        Sleep.IsIdle && IsLogIdle && !View.IsStopping && !(IsSystem && _member.ControlTurns.HasWork);

    /// <summary>The number of ticks before the tick that sends the next heartbeat.</summary>
    public int TicksBeforeHeartbeat => (int)(Config.Raft.HeartbeatTicks - 1 - (Now % Config.Raft.HeartbeatTicks));

    /// <summary>
    /// True if the node is stopping, and the loop has no leadership to transfer and no batch in flight.
    /// </summary>
    public bool IsReadyToStop =>
        View.IsStopping && IsLogIdle && !Replicas.Any(static replica => replica.CanTransferLeadership);

    /// <summary>
    /// True if the last <see cref="Flush"/> used up its time budget. A caller that runs the loop inline should then
    /// hand the loop over to another thread.
    /// </summary>
    public bool IsBusy { get; private set; }

    /// <summary>
    /// True if the next <see cref="Flush"/> has work, such as work that the system loop queued while this loop was
    /// paused.
    /// </summary>
    internal bool HasWork => _dirty.Count > 0 || SystemLog.HasWork || DataLog.HasWork;

    internal INodeHost Host { get; }

    internal NodeConfig Config { get; }

    /// <summary>The number of ticks that this loop has run. Each loop has its own count.</summary>
    internal long Now { get; private set; }

    /// <summary>
    /// <see cref="Now"/> plus the ticks that a test has skipped. Periodic work uses this clock. Timeouts do not use
    /// this clock, because no peer could answer during a skip.
    /// </summary>
    internal long TicksWithSkips { get; private set; }

    /// <summary>The node's monotonic clock as of the last tick.</summary>
    internal long Milliseconds { get; private set; }

    /// <summary>The node's monotonic clock at the start of this turn.</summary>
    internal long TurnMilliseconds { get; private set; }

    /// <summary>This loop's replicas, including tombstones, ordered by shard.</summary>
    internal IEnumerable<Replica> Replicas => _member.Replicas.Where(replica => replica.Loop == this);

    /// <summary>The total number of dirty replicas that all calls of <see cref="Flush"/> have processed.</summary>
    internal long Visits { get; private set; }

    internal int AssignedShards { get; set; }

    internal LogLane SystemLog { get; }

    internal LogLane DataLog { get; }

    internal PeerLiveness Liveness { get; }

    internal SleepScheduler Sleep { get; }

    internal Scrubber Scrubber { get; }

    internal QuotaGate Quota { get; }

    internal FileCleanup Cleanup { get; }

    internal FirstElections FirstElections { get; }

    internal WriteMemory WriteMemory { get; }

    internal KeyspaceWindows Windows { get; }

    internal PayloadPool PayloadPool { get; }

    /// <summary>
    /// This loop's long-running commands that need a large amount of memory, in arrival order. Only the first command
    /// may run.
    /// </summary>
    internal List<CommandSteps> LargeCommands { get; } = [];

    private bool IsLogIdle => SystemLog.IsIdle && DataLog.IsIdle;

    /// <summary>True for the cluster group and the shard of <c>default</c>, which have priority.</summary>
    public static bool IsSystemShard(ShardId shard) => shard == ShardId.First || shard == ShardId.Cluster;

    /// <summary>
    /// Begins a turn. The host must already have dequeued the turn's requests, so that each request observes every
    /// write that was acknowledged before the request was sent.
    /// </summary>
    public void BeginTurn()
    {
        _isInTurn = true;
        TurnMilliseconds = Host.Milliseconds;
        UpdateView(_member.View);
    }

    /// <summary>Advances the loop and its replicas by one tick.</summary>
    /// <param name="unixMilliseconds">This member's wall clock, which is one input of the agreed clock.</param>
    /// <param name="milliseconds">
    /// A monotonic clock that counts all time, including pauses whose ticks were skipped. This clock is used to compute
    /// the staleness of reads.
    /// </param>
    public void Tick(long unixMilliseconds, long milliseconds)
    {
        Now++;
        long ticksWithSkips = Now + (Host.SkippedMilliseconds / Config.TickMilliseconds);
        if (ticksWithSkips > TicksWithSkips + 1) { Sleep.ForceFullTick(); }
        TicksWithSkips = ticksWithSkips;
        Milliseconds = milliseconds;
        if (IsSystem) { _member.BeginTick(unixMilliseconds); }
        Quota.InvalidateTotals();
        FirstElections.Tick();
        Sleep.Tick();
        WriteMemory.Tick(_member.Loops);
        if (WriteMemory.IsUnderPressure) { Sleep.ForceFullTick(); }
        Windows.Tick();
        Cleanup.Tick();
        if (IsSystem) { _member.EndTick(); }
        // Repeat the transfers, because an earlier transfer's target may have failed.
        if (View.IsStopping && Now % Config.Raft.HeartbeatTicks == 0) { TransferAllLeaderships(); }
        Scrubber.Tick(CountScrubbingLoops());
        if (TicksWithSkips - _lastTrimTick < 60L * Config.Raft.ElectionTicks) { return; }
        _lastTrimTick = TicksWithSkips;
        PayloadPool.Trim();
        _applyQueue.Trim();
    }

    /// <summary>
    /// Proposes a command. A follower forwards the command to the leader. The command takes effect at most once.
    /// </summary>
    public void Propose(ProposeRequest request)
    {
        Invariant.Holds(
            !HostCommand.IsHostCommand(request.Command.Span) || RestoreStep.IsRestoreStep(request.Command.Span),
            $"a command for {request.Shard} is one of the host's");
        if (request.Identity is { } identity) { RaiseLevel(FeatureLevel.FloorOf(identity.Level)); }
        Replica? replica = _replicas.GetValueOrDefault(request.Shard);
        if (View.IsStopping) { request.Complete(RequestOutcome.Stopping, default); }
        else if (replica?.AwaitsAuthEnable(Keyspaces) == true && !replica.ChangesAccess(request.Command.Span))
        {
            request.Reject(RequestOutcome.NoShard);
        }
        else if (request.Identity is null && AwaitsTakeoverCheck(request.Shard))
        {
            request.Reject(RequestOutcome.NoLeader);
        }
        else if (replica is { IsTombstoned: false }) { replica.Propose(request); }
        else if (request.Identity is not null || !TryHandOff(request, replica))
        {
            request.Reject(RequestOutcome.NoShard);
        }
    }

    /// <summary>Queues a read that <see cref="NodeCore.ReadLocal"/> could not serve.</summary>
    public void Read(ReadRequest request)
    {
        bool isDeleted = request.Level.Kind == ReadKind.Session && Keyspaces.IsDeleted(request.Shard);
        if (View.IsStopping) { request.Complete(RequestOutcome.Stopping, null); }
        else if (request.Level.Kind == ReadKind.Linearizable && AwaitsTakeoverCheck(request.Shard))
        {
            request.Complete(RequestOutcome.NoLeader, null);
        }
        else if (request.Level.Seen is { } seen && seen.IsAheadOf(Keyspaces)) { ReadMapFirst(request); }
        else if (!isDeleted && Find(request.Shard) is { } replica && !replica.AwaitsAuthEnable(Keyspaces))
        {
            replica.Read(request);
        }
        else { request.Complete(RequestOutcome.NoShard, null); }
    }

    /// <summary>Reports that a batch that was passed to <see cref="INodeHost.Persist"/> is durable.</summary>
    public void Persisted(LogBatch batch) => (batch.IsSystem ? SystemLog : DataLog).Persisted(batch);

    /// <summary>Completes a job that the host has run.</summary>
    /// <param name="job">The job.</param>
    /// <param name="failure">The job's exception, or null. A fatal exception is rethrown.</param>
    public void JobDone(NodeJob job, Exception? failure)
    {
        if (!_isClosed) { ((CoreJob)job).Finished(failure); }
    }

    /// <summary>
    /// Ends a turn: submits WAL writes, sends messages, applies committed entries within a time budget, and completes
    /// requests.
    /// </summary>
    /// <returns>True if work remains, so another turn must follow soon.</returns>
    public bool Flush()
    {
        if (IsSystem) { _member.RunControllers(); }
        List<Replica> dirty = DrainDirty();
        Visits += dirty.Count;
        Collect(dirty, SystemLog);
        Collect(dirty, DataLog);
        SendFrames();
        Apply(dirty);
        SendFrames();
        _isInTurn = false;
        return _dirty.Count > 0 || !_applyQueue.IsEmpty || (IsSystem && _member.HasControllerWork);
    }

    /// <summary>
    /// Adds the statuses that may have changed since the last call. The status is null for a shard whose replica has
    /// been removed.
    /// </summary>
    public void DrainChangedStatuses(ICollection<(ShardId Shard, ShardStatus? Status)> changed)
    {
        foreach (Replica replica in _statusChanged)
        {
            replica.IsStatusDirty = false;
            changed.Add((replica.Shard, Find(replica.Shard)?.Status()));
        }

        _statusChanged.Clear();
    }

    /// <summary>Finds one of this loop's replicas; null if the replica is missing or is a tombstone.</summary>
    internal Replica? Find(ShardId shard) =>
        _replicas.TryGetValue(shard, out Replica? replica) && !replica.IsTombstoned ? replica : null;

    internal LogLane LogOf(ShardId shard) => IsSystemShard(shard) ? SystemLog : DataLog;

    /// <summary>Adds a replica that has been opened.</summary>
    internal void Add(Replica replica)
    {
        Invariant.Holds(replica.Loop == this, $"loop {Index} adds {replica.Shard} of loop {replica.Loop.Index}");
        _replicas.Add(replica.Shard, replica);
        ReplicaCount++;
        replica.AfterOpen();
        MembersChanged(replica);
        MarkStatusChanged(replica);
        Sleep.KeepAwake(replica);
        MarkDirty(replica);
        if (replica.Unrepairable.AwaitsScrub) { Scrubber.Recheck(replica.Shard); }
        // Campaigning may have been unblocked while a background job was creating the replica.
        if (!View.IsCampaignBlocked) { replica.AllowCampaigns(); }
    }

    /// <summary>Discards a replica.</summary>
    internal void Remove(Replica replica)
    {
        Invariant.Holds(
            _isClosed || _replicas.GetValueOrDefault(replica.Shard) == replica,
            $"loop {Index} removes a replica of {replica.Shard} that it does not have");
        _replicas.Remove(replica.Shard);
        ReplicaCount--;
        Sleep.Awake.Remove(replica);
        MarkStatusChanged(replica);
        replica.Discard();
        if (Keyspaces.IsDeleted(replica.Shard)) { return; }
        Host.Published(replica.Shard); // Tells the watchers that no more changes will follow.
    }

    /// <summary>
    /// Remembers the sequence numbers and IDs that a removed replica has used, because its shard may be assigned to
    /// this node again.
    /// </summary>
    internal void SaveUsedNumbers(Replica departed) =>
        _usedNumbersOfRemovedReplicas[departed.Shard] = departed.UsedIdentifiers;

    /// <summary>
    /// Returns the sequence numbers and IDs that the shard's previous replica has used. Returns the default value if no
    /// replica of the shard has been removed since the node started.
    /// </summary>
    internal UsedReplicaIds UsedNumbersOf(ShardId shard) => _usedNumbersOfRemovedReplicas.GetValueOrDefault(shard);

    /// <summary>Marks the replica for processing in the next <see cref="Flush"/>.</summary>
    internal void MarkDirty(Replica replica)
    {
        if (replica.IsDirty) { return; }
        CheckOwner();
        replica.IsDirty = true;
        _dirty.Add(replica);
    }

    /// <summary>Records that a replica's status may have changed.</summary>
    internal void MarkStatusChanged(Replica replica)
    {
        if (replica.IsStatusDirty) { return; }
        replica.IsStatusDirty = true;
        _statusChanged.Add(replica);
    }

    internal void Run(NodeJob job)
    {
        job.Loop = Index;
        Host.Run(job);
    }

    internal void Report(ShardId shard, string name, string detail) => Host.Report(new(shard, name, detail));

    internal void ReportAlarming(ShardId shard, string name, string detail) =>
        Host.Report(new(shard, name, detail) { IsAlarming = true });

    /// <summary>
    /// Returns an ID for a snapshot stream or a replica's incarnation. The ID is unique across loops and across
    /// restarts.
    /// </summary>
    internal ulong NextUniqueId() =>
        unchecked(Session + (((++_uniqueIdCount * (ulong)Config.Loops) + (ulong)Index) * 0x9E3779B97F4A7C15));

    /// <summary>Returns an ID for a new member. The ID is random, so that no ID is ever reused.</summary>
    internal NodeId NewNodeId() => Config.NewNodeId?.Invoke() ?? new(Math.Max(1, _random.Next()));

    /// <summary>Frees the buffers that the loop keeps for the next request.</summary>
    internal void ReleaseBuffers()
    {
        // The first call frees the chunks that were not used recently, and the second call frees the rest.
        PayloadPool.Trim();
        PayloadPool.Trim();
        SystemLog.ReleaseBuffers();
        DataLog.ReleaseBuffers();
    }

    /// <summary>Stops the loop permanently, before the node closes the replicas.</summary>
    internal void Close()
    {
        (View, _isClosed) = (View with { IsStopping = true }, true);
        _replicas.Clear();
    }

    private void CheckOwner() => Invariant.Holds(
        IsSystem || _isInTurn || _member.ControlTurns.AreDataLoopsPaused,
        $"a replica of loop {Index} is used outside its turn");

    private void TransferAllLeaderships()
    {
        foreach (Replica replica in Replicas) { replica.TransferToBestVoter(); }
    }

    private int CountScrubbingLoops()
    {
        int count = 1;
        foreach (ShardLoop other in _member.Loops) { count += other != this && other.Scrubber.IsInPass ? 1 : 0; }
        return count;
    }

    private List<Replica> DrainDirty()
    {
        (_dirty, _dirtySpare) = (_dirtySpare, _dirty);
        _dirty.Clear();
        foreach (Replica replica in _dirtySpare)
        {
            replica.IsDirty = false;
            MarkStatusChanged(replica);
        }

        return _dirtySpare;
    }

    private static void Collect(List<Replica> dirty, LogLane lane)
    {
        foreach (Replica replica in dirty)
        {
            if (replica.WalLane != lane) { continue; }
            replica.CollectReady();
            lane.SubmitIfFull();
        }

        lane.Submit();
    }

    // Forwards a command to another member, because the client may not know yet that the shard's replica has just been
    // removed from this node.
    private bool TryHandOff(ProposeRequest request, Replica? tombstone)
    {
        UsedReplicaIds used = tombstone?.UsedIdentifiers ?? UsedNumbersOf(request.Shard);
        if (used.Requests is not { } numbers || !CanHandOffCommands(request.Shard)) { return false; }
        ulong sequence = numbers.SkipSequence();
        // If the shard is assigned to this node again meanwhile, the new replica must not let a later command overtake
        // this command.
        request.Order?.LastSequence = sequence;
        return request.TryHandOff(new(Session, sequence, used.Applied, Level), wasSent: false);
    }
}
