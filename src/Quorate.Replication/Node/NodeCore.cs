using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// The core of a cluster member, without threads, sockets or clocks: its event loops, its table of replicas, and the
/// controllers that create, move and remove them. It is deterministic. Unless a method's documentation says otherwise,
/// it must be called in a turn (one iteration) of the system loop, which is loop 0. A control turn is one in which all
/// other loops pause. See Loops.md.
/// </summary>
public sealed partial class NodeCore : IDisposable
{
    private readonly Prng _random;
    private readonly LoopAssignment _assignment;
    private readonly PlacementReconciler _placementReconciler;
    private readonly SplitReconciler _splits;
    private readonly GrowthReconciler _growth;
    private readonly ClusterMove _clusterMove;
    private readonly DiskStallDetector _stalls;
    private readonly SiteWatch _sites;
    private ImmutableSortedDictionary<ShardId, Replica> _replicas = ImmutableSortedDictionary<ShardId, Replica>.Empty;

    private NodeCore(
        IFileSystem files, ulong directory, NodeConfig config, Func<int, INodeHost> hosts, ulong session, Prng random)
    {
        (Files, DirectoryId, Config, _random) = (files, directory, config, random);
        Session = session;
        Cache = new(config.BlockCacheBytes);
        var directories = new PeerDirectories(files);
        View = new(LostMembersFile.Read(files), directories.Known);
        Loops =
        [
            .. Enumerable.Range(0, config.Loops)
                .Select(i => new ShardLoop(this, i, hosts(i), i == 0 ? random : random.Split((ulong)i))),
        ];
        _assignment = new(Loops);
        ControlTurns = new(this);
        Moves = new(config.Loops);
        Peers = new(this, directories);
        Reconciler = new(this);
        _placementReconciler = new(this);
        _splits = new(this);
        _clusterMove = new(this, Reconciler);
        _growth = new(this);
        Runner = config.Placement is { } placement ? new(this, placement) : null;
        _stalls = new(this, Runner);
        _sites = new(this, Runner);
        Recovery = new(this);
        Standby = new(this);
        StartWait = new(this);
        TakeoverWait = new(this);
        Clock = new(this, config.TickMilliseconds, config.Raft.ElectionTicks);
        Quotas = new(this);
        VolumeHost = new(this, Runner);
    }

    /// <summary>The system loop, and then the data loops. Any thread.</summary>
    public ImmutableArray<ShardLoop> Loops { get; }

    /// <summary>The loop of the system shards and the controllers. Without data loops it has all shards.</summary>
    public ShardLoop SystemLoop => Loops[0];

    /// <summary>The shards of this node, ordered by id. Any thread.</summary>
    public ImmutableArray<ShardId> Shards => [.. _replicas.Keys];

    /// <summary>
    /// The keyspaces, as far as this node has applied them. Their replicas may not exist yet. Any thread.
    /// </summary>
    public KeyspaceList Keyspaces => Map.Keyspaces;

    /// <summary>The desired state of all shards, as far as this node has applied it. Any thread.</summary>
    public ShardMap Map => View.Map;

    /// <summary>
    /// While true, ordinary commands (<see cref="CommandUrgency"/>) are refused with
    /// <see cref="RequestOutcome.NoSpace"/>. When it becomes true, the node transfers its leaderships.
    /// </summary>
    public bool DiskNearlyFull
    {
        get => View.DiskNearlyFull;
        set
        {
            HasRefusedForSpace &= value;
            Publish(View with { DiskNearlyFull = value });
        }
    }

    /// <summary>How much room the disk has left. The other members learn of a change at once.</summary>
    public SpaceLevel Space
    {
        get => View.Space;
        set
        {
            Publish(View with { Space = value });
            Runner?.ReportLoadSoon();
        }
    }

    /// <summary>
    /// The <see cref="FeatureLevel"/> that all members support. Entries record it, and are applied by its rules. The
    /// host raises it once every member has reported its own. Any thread may read it.
    /// </summary>
    public int Level
    {
        get => View.Level;
        set => Publish(View with { Level = value });
    }

    /// <summary>True if a command was refused since the disk became nearly full. Any thread.</summary>
    public bool HasRefusedForSpace { get; internal set; }

    /// <summary>True while an fsync of the log exceeds <see cref="NodeConfig.StallTicks"/>. Any thread.</summary>
    public bool DiskStalled => _stalls.IsStalled;

    /// <summary>The names of the keyspaces whose writes this node refuses for their quota. Any thread.</summary>
    public ImmutableArray<string> OverQuota => Quotas.OverQuota;

    /// <summary>
    /// The members that a forced recovery from quorum loss declared permanently lost, as recorded here. Any thread.
    /// </summary>
    public ImmutableSortedSet<NodeId> LostMembers => View.LostMembers.Members;

    /// <summary>
    /// True while no replica may campaign, because the member may have been declared lost. Any thread.
    /// </summary>
    public bool IsCampaignBlocked => View.IsCampaignBlocked;

    /// <summary>
    /// True if <see cref="IsCampaignBlocked"/> has lasted beyond <see cref="NodeConfig.StartWaitTicks"/>, because the
    /// standby region may have taken over. Any thread.
    /// </summary>
    public bool AwaitsTakeoverCheck => View.AwaitsTakeoverCheck;

    /// <summary>The number of sleeping (quiescent) replicas. Any thread.</summary>
    public int SleepingReplicaCount => _replicas.Values.Count(static replica => replica.IsAsleep);

    /// <summary>How often a sleeping replica has closed its files. Any thread.</summary>
    public long IdleCloseCount => Loops.Sum(static loop => loop.Sleep.IdleCloseCount);

    /// <summary>The bytes of all memtables; 0 without <see cref="NodeConfig.WriteMemoryBytes"/>. Any thread.</summary>
    public long UnflushedBytes => Loops.Sum(static loop => loop.WriteMemory.UnflushedBytes);

    /// <summary>The number of control turns so far, and the microseconds that their work took. Any thread.</summary>
    public (long Count, long Microseconds) ControlCost => (ControlTurns.Count, ControlTurns.Microseconds);

    internal MemberView View { get; private set; }

    internal IFileSystem Files { get; }

    internal ulong DirectoryId { get; }

    internal NodeConfig Config { get; }

    internal ulong Session { get; }

    /// <summary>The block cache of all replicas. Any thread.</summary>
    public BlockCache Cache { get; }

    internal ControlTurns ControlTurns { get; }

    internal MoveBudget Moves { get; }

    internal PeerProtocol Peers { get; }

    internal ReplicaReconciler Reconciler { get; }

    internal PlacementRunner? Runner { get; }

    internal MemberRecovery Recovery { get; }

    internal StandbyController Standby { get; }

    internal StartWait StartWait { get; }

    internal TakeoverWait TakeoverWait { get; }

    internal QuotaWatch Quotas { get; }

    /// <summary>The ticks of the system loop.</summary>
    internal long Now => SystemLoop.Now;

    internal long TicksWithSkips => SystemLoop.TicksWithSkips;

    internal long Milliseconds => SystemLoop.Milliseconds;

    internal bool IsStopping => View.IsStopping;

    /// <summary>All replicas, including tombstones, ordered by shard. Any thread may list them.</summary>
    internal IEnumerable<Replica> Replicas => _replicas.Values;

    /// <summary>Counts the changes of <see cref="Replicas"/>.</summary>
    internal long ReplicaChanges { get; private set; }

    /// <summary>True if the controllers have work for the next flush of the system loop.</summary>
    internal bool HasControllerWork =>
        (Reconciler.HasPendingChanges || _placementReconciler.HasPendingWork || ControlTurns.HasWork)
            && !ControlTurns.IsWaitingForPause;

    /// <inheritdoc cref="LoopAssignment.Of"/>
    public ShardLoop? LoopOf(ShardId shard) => _assignment.Of(shard);

    /// <summary>Finds the loops that must get a frame. Any thread.</summary>
    /// <param name="from">The peer that sent it.</param>
    /// <param name="frame">The frame.</param>
    /// <param name="lastLivenessPeriod">
    /// State that the caller keeps for each connection, initially -1: the last period in which the system loop got a
    /// frame.
    /// </param>
    /// <returns>One bit for each index of a loop.</returns>
    public uint LoopsFor(NodeId from, ReadOnlyMemory<byte> frame, ref long lastLivenessPeriod)
    {
        const uint SystemLoopOnly = 1;
        if (Loops.Length == 1 || frame.Length < PeerFrame.HeaderBytes) { return SystemLoopOnly; }
        if (!View.Admits(from, PeerFrame.ReadDirectoryId(frame.Span))) { return SystemLoopOnly; }

        // Every frame shows that the peer is alive, and the system loop gets at least two per heartbeat interval.
        long period = Now / Math.Max(1, Config.Raft.HeartbeatTicks / 2);
        uint loops = period != lastLivenessPeriod || frame.Length == PeerFrame.HeaderBytes ? SystemLoopOnly : 0;
        lastLivenessPeriod = period;
        for (frame = frame[PeerFrame.HeaderBytes..]; !frame.IsEmpty;)
        {
            if (!PeerFrame.TryNext(ref frame, out PeerItem item, out ReadOnlyMemory<byte> body)) { return loops | 1; }
            Replica? replica = PeerFrame.ShardOf(item, body.Span) is { } shard ? Peek(shard) : null;
            loops |= 1u << (replica?.Loop.Index ?? 0);
        }

        return loops;
    }

    /// <inheritdoc cref="ControlTurns.Request"/>
    public void RunInControlTurn(Action work) => ControlTurns.Request(work);

    /// <summary>Calls <see cref="ShardLoop.Disconnected"/> on every loop.</summary>
    public void Disconnected(NodeId peer)
    {
        foreach (ShardLoop loop in Loops) { loop.RunOnLoop(() => loop.Disconnected(peer)); }
    }

    /// <summary>
    /// Frees the buffers that the loops keep for the next request. The host calls it on an idle node.
    /// </summary>
    public void ReleaseBuffers()
    {
        foreach (ShardLoop loop in Loops) { loop.RunOnLoop(loop.ReleaseBuffers); }
    }

    /// <summary>Begins a graceful stop: refuses new requests and transfers every leadership.</summary>
    public void BeginStop()
    {
        Publish(View with { IsStopping = true });
        foreach (ShardLoop loop in Loops) { loop.RunOnLoop(static () => { }); } // A dormant loop would notice late.
    }

    /// <summary>What a <see cref="RecoveryPlan"/> must know of this member. It needs a control turn.</summary>
    public RecoveryReport GetRecoveryReport() =>
        RecoveryReport.Of(this, [.. _replicas.Values], [.. SystemLoop.Liveness.LivePeers.Keys]);

    /// <summary>Carries out an order of a <see cref="RecoveryPlan"/>. It needs a control turn.</summary>
    /// <returns>Null, or the reason why the order is refused.</returns>
    public string? Recover(RecoveryOrder order)
    {
        ArgumentNullException.ThrowIfNull(order);
        return Recovery.Execute(order);
    }

    /// <inheritdoc cref="MemberRecovery.MergeLostMembers"/>
    public void LearnDeclaredLost(NodeId by, ImmutableArray<NodeId> members) => Recovery.MergeLostMembers(by, members);

    /// <inheritdoc cref="MemberRecovery.StopAsLost"/>
    public void YieldToSurvivors(NodeId by, ImmutableArray<NodeId> members) => Recovery.StopAsLost(by, members);

    /// <summary>
    /// Records, for this run, the operator's confirmation that the standby region has not taken over.
    /// </summary>
    public void RuleOutTakeover() => TakeoverWait.RuleOutTakeover();

    /// <summary>Completes all requests and closes the files. No loop may run. The host closes the log.</summary>
    public void Dispose()
    {
        ControlTurns.AreDataLoopsPaused = true;
        foreach (ShardLoop loop in Loops) { loop.Close(); }
        View = View with { IsStopping = true };
        foreach (Replica replica in _replicas.Values) { replica.Close(); }
        _replicas = _replicas.Clear();
    }

    /// <summary>Makes a view the current one. The data loops see it from their next turn on.</summary>
    internal void Publish(MemberView view)
    {
        View = view;
        SystemLoop.UpdateView(view);
    }

    /// <summary>
    /// Publishes a changed map. This happens before replies are sent, so a client that created a keyspace finds it.
    /// </summary>
    internal void MapPublished(ShardMap map)
    {
        TakeoverWait.OnMapChanging(map);
        Publish(View with { Map = map });
    }

    /// <summary>The part of a tick that precedes the ticks of the replicas.</summary>
    internal void BeginTick(long unixMilliseconds)
    {
        Peers.Expire();
        Clock.Tick(unixMilliseconds, Milliseconds, canPoll: Level >= FeatureLevel.AgreedTime);
        PublishClock();
        StartWait.Tick();
    }

    /// <summary>Ticks the controllers.</summary>
    internal void EndTick()
    {
        if (Now % Config.Raft.HeartbeatTicks == 0) { Peers.SendKeepalives(); }
        Reconciler.Tick();
        _placementReconciler.Tick();
        _splits.Tick();
        _growth.Tick();
        _clusterMove.Tick();
        _stalls.Tick();
        _sites.Tick();
        Standby.Tick();
        TakeoverWait.Tick();
        Quotas.Tick();
        Runner?.Tick();
        if (Now % Config.Raft.ElectionTicks == 0) { Peers.GreetUnknownVoters(); }
    }

    /// <summary>Lets the controllers act on what has changed, at the start of a flush of the system loop.</summary>
    internal void RunControllers()
    {
        if (Reconciler.HasPendingChanges) { RunInControlTurn(Reconciler.Reconcile); }
        if (_placementReconciler.HasPendingWork) { RunInControlTurn(_placementReconciler.Reconcile); }
        ControlTurns.Advance();
        foreach ((ShardId shard, string damage) in _damageAtOpening)
        {
            SystemLoop.ReportDamage(shard, damage);
            Report(shard, "replica-set-aside", "reason=\"its files were damaged when the member started\"");
        }

        _damageAtOpening.Clear();
    }

    /// <summary>Notes that a replica has become the leader, or that its membership has changed.</summary>
    internal void MembersChanged(ShardId shard)
    {
        Peers.MembersChanged();
        _placementReconciler.MarkDirty(shard);
    }

    /// <inheritdoc cref="PeerLiveness.IsLive"/>
    internal bool IsLive(NodeId member) => SystemLoop.Liveness.IsLive(member);

    internal ByteWriter FrameTo(NodeId peer) => SystemLoop.FrameTo(peer, isUrgent: true);

    internal void Report(ShardId shard, string name, string detail) => SystemLoop.Report(shard, name, detail);

    internal void ReportAlarming(ShardId shard, string name, string detail) =>
        SystemLoop.ReportAlarming(shard, name, detail);
}
