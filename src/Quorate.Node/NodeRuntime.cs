using System.Collections.Immutable;
using System.Net;
using System.Runtime.ExceptionServices;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Node.Health;
using Quorate.Node.Logging;
using Quorate.Node.Loop;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.Storage.Wal;

namespace Quorate.Node;

/// <summary>
/// The operating system services that the node uses. The defaults are the real services, and tests replace them.
/// </summary>
public sealed record NodeEnvironment
{
    /// <summary>Creates the file system of a data directory. Default: <see cref="RealFileSystem"/>.</summary>
    public Func<string, IFileSystem>? Files { get; init; }

    /// <summary>Measures the disk's free space. Default: <see cref="RealFileSystem.GetDiskSpace"/>.</summary>
    public Func<DiskSpace>? Space { get; init; }

    /// <summary>The wall clock, which is this member's input to the <see cref="AgreedClock"/>.</summary>
    public TimeProvider Clock { get => field ?? Time; init; }

    /// <summary>The clock of all timers. This clock is also the default of <see cref="Clock"/>.</summary>
    public MemberClock Time { get; init; } = MemberClock.Real;

    /// <summary>
    /// True if the node may encrypt its data directory with a throwaway key, as a development server does. See
    /// <see cref="KeysFile.CreateThrowaway"/>.
    /// </summary>
    public bool UsesThrowawayKey { get; init; }
}

/// <summary>
/// A running node: the threads, peer links and files around <see cref="NodeCore"/>. This class provides I/O and time,
/// and NodeCore makes all protocol decisions. Stop the protocol servers (doors) before the node, because their read
/// views must not be used after the node has stopped. The shards run on one or more event loops. Loop 0, the system
/// loop, hosts the cluster's metadata and runs the administrative calls.
/// </summary>
public sealed partial class NodeRuntime : INodeClient, IRecoverableNode, IReaderThread, IAsyncDisposable
{
    private readonly NodeRuntimeOptions _options;
    private readonly INodeLog _log;
    private readonly NodeEnvironment _environment;
    private readonly LatencyCounter _syncLatency = new();
    private readonly RoundTrips _roundTrips = new();
    private readonly TaskCompletionSource<FatalError> _fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _stopGate = new();
    private readonly DataDirectoryLock _lock;
    private readonly NodeLoops _loops;
    private readonly PeerNetwork _network;
    private readonly NodeCore _core;
    private readonly WriteAheadLog _wal;
    private readonly SyncThread _sync;
    private readonly JobThreads _jobs;
    private readonly JobRateLimiter _limiter;
    private readonly SpaceMonitor _space;
    private readonly NodeHealth _health;
    private readonly DirectoryMonitor _directory;
    private readonly LineLimiter _descriptorLogLimiter = new(TimeSpan.FromMinutes(1));
    private IDisposable? _loopChecks;
    private IDisposable? _directoryChecks;
    private Task? _stopped;
    private int _isFailing;
    private volatile bool _isStopping;

    private NodeRuntime(NodeRuntimeOptions options, INodeLog log, NodeEnvironment environment, DataDirectoryLock? directoryLock)
    {
        _options = options;
        _log = log;
        _environment = environment;
        Supervisor = new(log, environment.Time);

        var disk = new RealFileSystem(options.DataDirectory);
        _lock = directoryLock ?? DataDirectoryLock.Acquire(disk.Root);
        try
        {
            _loops = new NodeLoops(options, log, environment, Fail);
            var self = PeerIdentity.New(options.Node.Cluster, options.Node.Node);
            _network = new PeerNetwork(self, options.Peer, _loops, log, environment.Time);
            try
            {
                // The session ID identifies this incarnation of the process when commands are deduplicated. The ID in
                // `self` also identifies the incarnation, but the peer handshake reveals that ID, so the session ID is
                // a separate random number.
                _core = NodeCore.Open(
                    ApplyEncryption(environment.Files?.Invoke(disk.Root) ?? disk),
                    WithDiskCallbacks(options.Node) with
                    {
                        RunInParallel = RunInParallel,
                        Wal = FitSegmentsToDisk(options.Node.Wal, disk),
                    },
                    index => _loops.All[index], PeerHandshake.NewNonce(), new Prng(PeerHandshake.NewNonce()), out _wal);
            }
            catch
            {
                _network.Dispose();
                throw;
            }
        }
        catch
        {
            _lock.Dispose();
            throw;
        }

        _limiter = new JobRateLimiter(options.SyncTarget, _syncLatency, CompactionPressure);
        _jobs = new JobThreads(options.JobThreads, _loops.JobDone, _limiter);
        _sync = new SyncThread(_wal, new(options.Node), _syncLatency, _limiter, _jobs.Watch, OnPersisted, Fail);
        Func<DiskSpace> measure =
            environment.Space ?? (() => disk.Reserve.Refill(disk.GetDiskSpace(), options.ReserveBytes));
        _space = new SpaceMonitor(
            options.ReserveBytes, measure, log, isNearlyFull => Post(core => core.DiskNearlyFull = isNearlyFull))
        {
            LevelChanged = level => Post(core => core.Space = level),
        };
        _health = new NodeHealth(_core, _loops, _jobs.Watch, _space, Supervisor, log);
        _directory = new DirectoryMonitor(disk.Root, _core, _wal, Fail);
        disk.Reserve.OnDiskFull = _space.MeasureSoon;
        disk.WaitForDescriptor = WaitForDescriptor;
    }

    private IFileSystem ApplyEncryption(IFileSystem files)
    {
        DataKeys? keys = KeysFile.Open(files, _options.EncryptionKeys)
            ?? (_environment.UsesThrowawayKey ? KeysFile.CreateThrowaway(files) : null);
        HasThrowawayKey = _environment.UsesThrowawayKey && keys is { IsThrowaway: true };
        if (keys is null or { IsThrowaway: true }) { return keys?.WrapFileSystem(files) ?? files; }
        var master = new LogField("master-key", _options.EncryptionKeys!.Current.ToString());
        _log.Write(LogSeverity.Info, "encryption-at-rest", master);
        if (keys.ReplacedMaster is { } old)
        {
            _log.Write(LogSeverity.Info, "master-key-rotated", master, new LogField("replaced", MasterKey.Format(old)));
        }

        return keys.WrapFileSystem(files);
    }

    // A busy write-ahead log keeps about ten segments, which must not fill a small disk, so the default segment size is
    // capped at 1/64 of the disk. A segment size other than the default is not changed.
    private static WalOptions FitSegmentsToDisk(WalOptions walOptions, RealFileSystem disk)
    {
        const long MiB = 1024 * 1024;
        try
        {
            long total = walOptions.SegmentBytes == new WalOptions().SegmentBytes ? disk.GetDiskSpace().TotalBytes : 0;
            long bytes = Math.Min(walOptions.SegmentBytes, Math.Max(1, total / 64 / MiB) * MiB);
            return total == 0 ? walOptions : walOptions with { SegmentBytes = (int)bytes };
        }
        catch (DiskException)
        {
            return walOptions; // SpaceMonitor reports the failure.
        }
    }

    // Called when the process is out of file descriptors. Pauses briefly, and returns true if the caller should try
    // again to open the file. The calling log thread or event loop stalls meanwhile, and the node reports that stall in
    // the same way as a slow disk.
    private bool WaitForDescriptor(DiskException error)
    {
        if (_descriptorLogLimiter.MayWrite("wait", out _))
        {
            _log.Write(
                LogSeverity.Error, "out-of-file-descriptors", new LogField("reason", error.Message),
                new LogField("effect", "requests wait until files are closed or the limit of open files is raised"));
        }

        DoorThread.BeforeBlocking();
        Thread.Sleep(10);
        return !_isStopping && !_loops.HasFailed;
    }

    // NodeCore calls these callbacks only after the node has started, and _space is set by then.
    private NodeConfig WithDiskCallbacks(NodeConfig node) => node with
    {
        DefersQuarantine = !Platform.RenamesOpenDirectories,
        HasSpaceForDefault = () => _space.HasSpaceForDefault,
        VolumeFiles =
            files => new GuardedFileSystem(files, bytes => _space.AdmitsWrite(bytes), () => _space.AdmitsFile()),
        Placement = node.Placement is { DiskSpace: null } placement
            ? placement with { DiskSpace = () => (_space.TotalBytes, _space.UsableBytes) }
            : node.Placement,
    };

    // Runs the actions on twice as many threads as there are processors, because a node that opens thousands of shards
    // spends half of its startup time waiting for the disk.
    private static void RunInParallel(IReadOnlyList<Action> actions)
    {
        try
        {
            Parallel.ForEach(actions, new ParallelOptions { MaxDegreeOfParallelism = 2 * Environment.ProcessorCount }, static work => work());
        }
        catch (AggregateException failures)
        {
            ExceptionDispatchInfo.Throw(failures.InnerExceptions[0]);
        }
    }

    /// <inheritdoc/>
    public ClusterId Cluster => _options.Node.Cluster;

    /// <inheritdoc/>
    public string Zone => _options.Node.Placement?.Zone ?? "";

    /// <inheritdoc/>
    public NodeId Node => _options.Node.Node;

    /// <inheritdoc/>
    public int ElectionMilliseconds => _options.Node.Raft.ElectionTicks * _options.Node.TickMilliseconds;

    /// <inheritdoc/>
    public DateTimeOffset AgreedTime
    {
        get
        {
            // The local clock has a finer resolution, so it is used while it is within 2 ms of the agreed time.
            DateTimeOffset localTime = _environment.Clock.GetUtcNow();
            return _core.Clock.At(Libc.MillisecondsSinceBoot()) is { } agreed
                && Math.Abs(localTime.ToUnixTimeMilliseconds() - agreed) > 2
                    ? DateTimeOffset.FromUnixTimeMilliseconds(agreed)
                    : localTime;
        }
    }

    /// <inheritdoc/>
    public DateTimeOffset MajorityReachedTime =>
        DateTimeOffset.FromUnixTimeMilliseconds(_core.Clock.MajorityReachedTime);

    /// <inheritdoc/>
    public TimeSpan ClockOffset => TimeSpan.FromMilliseconds(_core.Clock.Offset);

    /// <inheritdoc/>
    public MemberClock Time => _environment.Time;

    /// <inheritdoc/>
    public Supervisor Supervisor { get; }

    /// <inheritdoc/>
    public IReadOnlyList<HealthProblem> Problems => _health.Problems();

    /// <inheritdoc/>
    public bool IsOverQuota(ShardId shard) => Volumes.IsOverQuota(shard);

    /// <inheritdoc/>
    public void AddHealthCheck(Func<IEnumerable<HealthProblem>> check) => _health.DoorChecks.Enqueue(check);

    /// <summary>The address on which the node listens for peers.</summary>
    public IPEndPoint PeerEndPoint => _network.LocalEndPoint;

    /// <summary>
    /// Completes if the node stops itself because of a failed write or fsync, corruption, or a bug. The process must
    /// then exit.
    /// </summary>
    public Task<FatalError> Fatal => _fatal.Task;

    /// <summary>
    /// Completes if a peer ignores this node because the peer has recorded a different data directory ID for this node.
    /// That happens, for example, after this node's disk was replaced.
    /// </summary>
    public Task DirectoryMismatch => _loops.DirectoryMismatch;

    /// <summary>
    /// Completes if a forced recovery from quorum loss has declared this member lost. The process must then exit.
    /// </summary>
    public Task DeclaredLost => _loops.DeclaredLost;

    /// <inheritdoc cref="NodeCore.LostMembers"/>
    public ImmutableSortedSet<NodeId> LostMembers => _core.LostMembers;

    /// <summary>True if this member has declared the given member lost in a recovery. Thread-safe.</summary>
    public bool HasDeclaredLost(NodeId member) => _core.LostMembers.Contains(member);

    /// <summary>
    /// See <see cref="NodeCore.GetRecoveryReport"/>. A connected peer counts as reachable, even if the peer sends no
    /// Raft messages.
    /// </summary>
    /// <exception cref="OperationCanceledException">The node stopped before the call ran.</exception>
    public async Task<RecoveryReport> GetRecoveryReportAsync() =>
        (await CallAsync(static core => core.GetRecoveryReport()).ConfigureAwait(false)).WithReachablePeers(
            ConnectedPeers());

    /// <inheritdoc cref="NodeCore.Recover"/>
    /// <exception cref="OperationCanceledException">The node stopped before the call ran.</exception>
    public Task<string?> RecoverAsync(RecoveryOrder order) => CallAsync(core => core.Recover(order));

    /// <inheritdoc cref="NodeCore.LearnDeclaredLost"/>
    /// <exception cref="OperationCanceledException">The node stopped before the call ran.</exception>
    public Task LearnDeclaredLostAsync(NodeId by, ImmutableArray<NodeId> members) => CallSystemLoopAsync(core =>
    {
        core.LearnDeclaredLost(by, members);
        return true;
    });

    /// <inheritdoc cref="NodeCore.YieldToSurvivors"/>
    /// <exception cref="OperationCanceledException">The node stopped before the call ran.</exception>
    public Task YieldToSurvivorsAsync(NodeId by, ImmutableArray<NodeId> members) => CallSystemLoopAsync(core =>
    {
        core.YieldToSurvivors(by, members);
        return true;
    });

    /// <inheritdoc cref="NodeCore.IsCampaignBlocked"/>
    public bool IsCampaignBlocked => _core.IsCampaignBlocked;

    /// <inheritdoc cref="NodeCore.AwaitsTakeoverCheck"/>
    public bool AwaitsStandby => _core.AwaitsTakeoverCheck;

    /// <inheritdoc/>
    public string? StandbyWaitReason
    {
        get => AwaitsStandby ? Volatile.Read(ref field) : null;
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc cref="NodeCore.RuleOutTakeover"/>
    /// <exception cref="OperationCanceledException">The node stopped before the call ran.</exception>
    public Task RuleOutTakeoverAsync() => CallSystemLoopAsync(static core =>
    {
        core.RuleOutTakeover();
        return true;
    });

    /// <inheritdoc/>
    public ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        Propose(shard, command, null, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ProposeResult> ProposeAsync(ShardId shard, ProposalBuffers buffers, CancellationToken cancellationToken = default) =>
        Propose(shard, buffers.Command.WrittenMemory, buffers, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ProposeResult> ProposeAsync(OrphanedProposal command, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(command);
        return Propose(command.Shard, command.Command, null, cancellationToken, command.Identity);
    }

    /// <inheritdoc/>
    public Func<OrphanedProposal, CancellationToken, ValueTask<ProposeResult>>? ProposalForwarder
    {
        set
        {
            foreach (NodeLoop loop in _loops.All) { loop.Context.ProposalForwarder = value; }
        }
    }

    /// <inheritdoc/>
    public IShardCalls? ShardCalls { get; set; }

    /// <inheritdoc/>
    public ValueTask<ReadResult> ReadAsync(ShardId shard, ReadLevel level, CancellationToken cancellationToken = default)
    {
        if (level.Kind != ReadKind.Linearizable)
        {
            ReadResult local = ReadLocally(shard, level);
            if (local.Outcome != RequestOutcome.NoShard || level.Kind == ReadKind.Local) { return new(local); }
        }

        NodeLoop loop = _loops.Of(shard) ?? _loops.System;
        PendingRead request = loop.Context.Reads.Take() ?? new PendingRead(loop.Context);
        request.Begin(shard, level, cancellationToken);
        RequestOutcome? refusal = loop.Inbox.PostRequest(
            new(InboxKind.Read, request), shard, 0, out bool runsInline, DoorThread.TryDeferWake(loop));
        if (refusal is { } outcome) { request.Refuse(outcome); }
        if (runsInline) { loop.RunInlineOrDefer(); }
        return request.Task;
    }

    /// <inheritdoc/>
    IReadView? IReaderThread.Open(ShardId shard) => _core.OpenLocalView(shard);

    /// <inheritdoc/>
    long IReaderThread.Milliseconds => Libc.MillisecondsSinceBoot();

    /// <inheritdoc/>
    public void Reclaim(ShardId shard) => Post(core => core.Reclaim(shard));

    /// <inheritdoc/>
    public void ReportCorruption(ShardId shard, CorruptFileException damage) =>
        Post(core => core.ReportCorruption(shard, damage));

    /// <inheritdoc/>
    public ShardStatus? StatusOf(ShardId shard) => _loops.Statuses.GetValueOrDefault(shard);

    /// <inheritdoc/>
    public bool IsConnectedTo(NodeId member) =>
        member == Node || (_network.Links.TryGetValue(member, out PeerLink? link) && link.Counts.IsConnected);

    /// <inheritdoc/>
    public bool CanServe(ShardId shard) => _core.CanServe(shard);

    /// <inheritdoc/>
    public AccessVersion? AccessVersionOf(ShardId shard) => _core.AccessOf(shard);

    /// <inheritdoc/>
    public IReadOnlyList<NodeId> NodesHosting(ShardId shard) => _core.NodesHosting(shard);

    /// <inheritdoc/>
    public bool IsAssigned(ShardId shard) => _core.Map.ShouldHost(Node, shard);

    /// <inheritdoc/>
    public int ReplicationFactorOf(ShardId shard) => _core.Map.Placements?.Find(shard)?.ReplicationFactor ?? 0;

    /// <inheritdoc/>
    public PlacementTable? PlacementMap => _core.Map.Placements;

    /// <inheritdoc/>
    public string? MasterKeyId => _options.EncryptionKeys?.Current.ToString();

    /// <inheritdoc/>
    public bool HasThrowawayKey { get; private set; }

    /// <inheritdoc/>
    public bool AllowsUnencryptedSnapshots => _options.AllowsUnencryptedSnapshots;

    /// <inheritdoc/>
    public async ValueTask<PlacementReport?> PlacementsAsync()
    {
        try
        {
            return (await CallSystemLoopAsync(static core => core.GetPlacementReport()).ConfigureAwait(
                false))?.WithoutStaleLoad();
        }
        catch (OperationCanceledException)
        {
            return null; // The node is stopping.
        }
    }

    /// <inheritdoc/>
    public INodeVolumes Volumes => _core.Volumes;

    /// <inheritdoc/>
    public ValueTask<RequestOutcome> AddVolumeAsync(Keyspace keyspace, bool isCoded) =>
        ChangeMapAsync((core, completed) => core.AddVolume(keyspace, isCoded, IsConnectedTo, completed));

    /// <inheritdoc/>
    public ValueTask<RequestOutcome> MoveReplicaAsync(PlacementChange.Move move) =>
        ChangeMapAsync((core, completed) => core.Move(move, completed));

    /// <inheritdoc/>
    public TimeSpan? StandbyLag => _core.StandbyLag;

    /// <inheritdoc/>
    public ValueTask<RequestOutcome> BeginSwitchoverAsync(NodeId standby) =>
        ChangeMapAsync((core, completed) => core.BeginSwitchover(standby, completed));

    /// <inheritdoc/>
    public ValueTask<RequestOutcome> ReplaceSiteAsync(ShardId site) =>
        ChangeMapAsync((core, completed) => core.ReplaceSite(site, completed));

    private async ValueTask<RequestOutcome> ChangeMapAsync(Action<NodeCore, Action<RequestOutcome>> change)
    {
        var done = new TaskCompletionSource<RequestOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await CallSystemLoopAsync(core =>
            {
                change(core, outcome => done.TrySetResult(outcome));
                return true;
            }).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return RequestOutcome.Stopping;
        }

        return await done.Task.ConfigureAwait(false); // NodeCore completes the task at the latest on shutdown.
    }

    /// <inheritdoc/>
    public ICallConnections? CallConnections => _network;

    /// <inheritdoc/>
    public ICallConnections? BulkConnections => _network.Bulk;

    /// <inheritdoc/>
    public IDisposable Subscribe(ShardId shard, Action published) => _loops.Listeners.Add(shard, published);

    /// <inheritdoc/>
    public KeyspaceList Keyspaces => _core.Keyspaces;

    /// <inheritdoc/>
    public ShardId ClusterShard => _core.Map.MapShard;

    /// <inheritdoc/>
    public bool IsCatchingUp
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc/>
    public string? NotReadyReason
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc/>
    public bool IsJoining
    {
        get => Volatile.Read(ref field) && StatusOf(ClusterShard) is { IsLearner: true } && !this.IsStandby();
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc/>
    public HashSet<NodeId> ConnectedPeers() =>
        [.. _network.Links.Values.Where(static link => link.Counts.IsConnected).Select(static link => link.Peer)];

    /// <summary>The statuses of all shards on this node. A status may be about ten Raft ticks old.</summary>
    public IReadOnlyCollection<ShardStatus> Statuses => [.. _loops.Statuses.Select(static pair => pair.Value)];

    /// <summary>Returns the details of each shard, or null for a shard that has no replica on this node.</summary>
    /// <param name="shards">The shards.</param>
    /// <param name="entries">The number of each shard's latest log entries to include.</param>
    /// <exception cref="OperationCanceledException">The node stopped before the call ran.</exception>
    public Task<ImmutableArray<ShardDetail?>> DetailsAsync(ImmutableArray<ShardId> shards, int entries) =>
        CallAsync(core => ImmutableArray.CreateRange(shards, shard => core.DetailOf(shard, entries)));

    /// <summary>
    /// True if timings are recorded for every request, which tracing requires. By default, timings are recorded only
    /// for slow and failed requests.
    /// </summary>
    public bool TimesAllRequests
    {
        get => _loops.System.Context.Times.RecordsAllRequests;
        set
        {
            foreach (NodeLoop loop in _loops.All) { loop.Context.Times.RecordsAllRequests = value; }
        }
    }

    /// <summary>Returns when log entries reached each stage on this node.</summary>
    /// <param name="entries">
    /// The entries to look up. After the first call for a shard, the shard retains the timestamps of its last 4,096
    /// entries.
    /// </param>
    /// <exception cref="OperationCanceledException">The node stopped before the call ran.</exception>
    public async Task<ImmutableArray<EntryTimestamps>> EntryTimestampsAsync(
        ImmutableArray<(ShardId Shard, LogIndex Entry)> entries)
    {
        return [.. await Task.WhenAll(entries.Select(item => TimestampsOf(item.Shard, item.Entry))).ConfigureAwait(
            false)];

        Task<EntryTimestamps> TimestampsOf(ShardId shard, LogIndex entry)
        {
            NodeLoop loop = _loops.Of(shard) ?? _loops.System;
            return loop.CallAsync(() => loop.Context.Times.TimestampsOf(shard, entry));
        }
    }

    /// <summary>Adds a peer, or changes its address. An established connection is kept.</summary>
    public void SetPeer(PeerAddress address) => _network.SetPeer(address);

    /// <inheritdoc/>
    public int Level => _core.Level;

    /// <inheritdoc/>
    public ImmutableArray<MemberLevel> MemberLevels { get; set; } = [];

    /// <summary>Raises the feature level that all members support; see <see cref="NodeCore.Level"/>.</summary>
    public void SetLevel(int level) => Post(core => core.Level = Math.Max(core.Level, level));

    /// <inheritdoc/>
    public Task RaiseLevelAsync(int level) => CallSystemLoopAsync(core => core.Level = Math.Max(core.Level, level));

    /// <summary>Closes the link to a peer, and refuses the peer's connections from now on.</summary>
    public void RemovePeer(NodeId peer) => _network.RemovePeer(peer);

    /// <inheritdoc/>
    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to)
    {
        var request = new PendingLeaderTransfer { Shard = shard, To = to };
        return Post(core => core.TransferAndPinLeadership(request)) ? new(request.Task) : new(false);
    }

    /// <summary>
    /// True if this node was removed from the shard's Raft group, and will never take part in that group again.
    /// Thread-safe.
    /// </summary>
    public bool IsRemovedFrom(ShardId shard) => _core.IsRemovedFrom(shard);

    /// <inheritdoc cref="NodeCore.IsDeletingReplicas"/>
    public bool IsDeletingReplicas => _core.IsDeletingReplicas;

    /// <summary>
    /// Returns the hash of a shard's state; see <see cref="NodeCore.HashOf"/>. All event loops pause while the hash is
    /// computed.
    /// </summary>
    /// <exception cref="OperationCanceledException">The node stopped before the call ran.</exception>
    public Task<(LogIndex Applied, ulong Hash)> HashAsync(ShardId shard) => CallAsync(core => core.HashOf(shard));

    /// <summary>
    /// The number of times that a sleeping (quiesced) replica has closed its files to release memory.
    /// </summary>
    internal long IdleCloseCount => _core.IdleCloseCount;

    /// <summary>The number of proposals and reads that have been submitted to the event loops.</summary>
    internal long Requests => _loops.All.Sum(static loop => loop.Inbox.Requests);

    /// <inheritdoc cref="NodeCore.UnflushedBytes"/>
    internal long UnflushedBytes => _core.UnflushedBytes;

    /// <summary>Makes the block cache leave this many bytes of its budget unused.</summary>
    internal void ShrinkCacheBy(long bytes) => _core.Cache.ShrinkBy(bytes);

    /// <summary>Makes an idle node release the buffers that it keeps for the next request.</summary>
    internal void FreeBuffers() => Post(static core => core.ReleaseBuffers());

    /// <summary>Returns a snapshot of the node's metrics.</summary>
    public NodeCounters Counters()
    {
        (int syncBatches, long syncBytes) = _sync.Waiting;
        (int Requests, long Bytes)[] inboxes = [.. _loops.All.Select(static loop => loop.Inbox.Waiting)];
        (int waiting, int running) = _jobs.Counts;
        LoopCounters[] loops =
        [
            .. _loops.All.Zip(_core.Loops, static (a, b) => new LoopCounters(b.ReplicaCount, a.Turns, a.CpuTime)),
        ];
        return new NodeCounters(
            _syncLatency.Read(), syncBatches, syncBytes, inboxes.Sum(static inbox => inbox.Requests),
            inboxes.Sum(static inbox => inbox.Bytes), waiting, running, loops.Sum(static loop => loop.Turns),
            _loops.All.Max(static loop => loop.SkippedTicks), _space.FreeBytes, _space.IsNearlyFull, _limiter.Rate,
            _limiter.TotalWaitTime,
            [.. _network.Links.Values.Select(link =>
                Counters(link.Peer, link.Counts) with { RoundTrips = _roundTrips.Sample(link.Peer, link.RoundTrip) })])
        {
            LoopCpuTime = new(loops.Sum(static loop => loop.CpuTime.Ticks)),
            Loops = loops,
            SyncCpuTime = _sync.CpuTime,
            ControlTurns = _core.ControlCost.Count,
            ControlTime = TimeSpan.FromMicroseconds(_core.ControlCost.Microseconds),
            FreeInodes = _space.FreeInodes,
        };
    }

    // Compactions are urgent on a nearly full disk, because writes wait for the space that compactions free.
    private int CompactionPressure() => _space.IsNearlyFull ? RateTuner.UrgentPressure : _loops.MaxPressure;

    private ValueTask<ProposeResult> Propose(
        ShardId shard, ReadOnlyMemory<byte> command, ProposalBuffers? buffers, CancellationToken cancellationToken, CommandIdentity? identity = null)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(command.Length, _options.MaxCommandBytes, nameof(command));
        NodeLoop? owner = _loops.Of(shard);
        NodeLoop loop = owner ?? _loops.System;
        PendingProposal request = loop.Context.Proposals.Take() ?? new PendingProposal(loop.Context);
        request.Begin(shard, command, buffers, cancellationToken);
        request.Identity = identity;

        // A command for a shard that is assigned to no loop is refused here. If the command waited in the system loop's
        // inbox, the shard could be assigned to another loop meanwhile, and the client's next command could overtake
        // the waiting command.
        bool runsInline = false;
        RequestOutcome? refusal = owner is null ? (_isStopping ? RequestOutcome.Stopping : RequestOutcome.NoShard)
            : ProposalBatcher.TryBuffer(loop, request) ? null
            : loop.Inbox.PostRequest(
                new(InboxKind.Proposal, request), shard, command.Length, out runsInline, DoorThread.TryDeferWake(loop));
        if (refusal is { } outcome) { request.Refuse(outcome); }
        if (runsInline) { loop.RunInlineOrDefer(); }
        DoorThread.CountProposal(loop, command.Length);
        return request.Task;
    }

    private void OnPersisted(List<LogBatch> batches)
    {
        foreach (LogBatch batch in batches) { _space.RecordLogWrite(batch.Records.Bytes); }
        _loops.Persisted(batches);
    }

    // Reads from the local replica on the calling thread. The result has no view if this node has no replica of the
    // shard, or cannot verify without contacting its peers that the replica is fresh enough.
    private ReadResult ReadLocally(ShardId shard, in ReadLevel level)
    {
        while (!_isStopping && !_loops.HasFailed)
        {
            try
            {
                LocalRead read = _core.ReadLocal(shard, level, this);
                if (read.NeedsRenewal) { RefreshReadIndex(shard); }
                return new ReadResult(read.View is null ? RequestOutcome.NoShard : RequestOutcome.Done, read.View) { Served = read.Served };
            }
            catch (ObjectDisposedException)
            {
                // A snapshot has just replaced the state, or the node is stopping. Try again.
                Thread.Yield();
            }
        }

        return new ReadResult(RequestOutcome.Stopping, null);
    }

    // Starts a ReadIndex round in the background, so that later reads can still be served locally.
    private void RefreshReadIndex(ShardId shard) => Post(core => core.RenewReadProof(shard));

    // Runs an action on the system loop (loop 0). Returns false if that loop has ended.
    private bool Post(Action<NodeCore> action) =>
        _loops.System.Inbox.Post(new(InboxKind.Action, new Action(() => action(_core))));

    /// <summary>
    /// Calls the core on the system loop while all other loops are paused, so that the function may use every replica.
    /// </summary>
    /// <exception cref="OperationCanceledException">The node stopped before the call ran.</exception>
    internal Task<T> CallAsync<T>(Func<NodeCore, T> function) =>
        _loops.System.CallAsync(() => function(_core), pausesOtherLoops: true);

    private Task<T> CallSystemLoopAsync<T>(Func<NodeCore, T> function) =>
        _loops.System.CallAsync(() => function(_core));

    private static PeerCounters Counters(NodeId peer, PeerLinkCounts counts) => new(
        peer, counts.IsConnected, counts.QueuedBytes, counts.SentBytes, counts.SentFrames, counts.ReceivedBytes,
        counts.ReceivedFrames, counts.DroppedFrames, counts.Connects);
}
