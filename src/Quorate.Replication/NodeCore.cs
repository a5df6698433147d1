using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>
/// All replicas of a node as one deterministic state machine: messages, ticks, requests and results of jobs in; frames, log
/// batches, jobs and completions out, through <see cref="INodeHost"/>. One thread calls it. After any calls the host
/// calls <see cref="Flush"/>, which does the work that they queued.
/// </summary>
public sealed partial class NodeCore : IDisposable
{
    /// <summary>The directory of the log, within the data directory.</summary>
    public const string WalDirectory = "wal";

    private const long MaxIdleBytes = 10 * 1024 * 1024;

    private readonly INodeHost _host;
    private readonly Queue<(WalBatch Batch, AfterPersist After)> _inFlight = [];
    private readonly Stack<(WalBatch Batch, AfterPersist After)> _idle = [];
    private readonly List<Replica> _noted = []; // See TakeStatuses.
    private readonly Prng _random;
    private List<Replica> _dirty = [];
    private List<Replica> _dirtySpare = [];
    private ImmutableSortedDictionary<ShardId, Replica> _replicas = ImmutableSortedDictionary<ShardId, Replica>.Empty; // Other threads look shards up for local reads.
    private AfterPersist _after = new();
    private long _idleBytes;
    private ulong _streams;
    private bool _isStopping;
    private bool _isClosed;
    private AfterPersist? _lastInFlight;
    private readonly ulong _directory;
    private readonly PeerDirectories _peers;
    private readonly ReplicaReconciler _keeper;
    private readonly PlacementReconciler _follower;
    private readonly SplitReconciler _splits;
    private readonly ClusterMove _move;
    private readonly PlacementRunner? _runner;
    private readonly StallWatch _stalls;
    private readonly SiteWatch _sites;
    private readonly MemberRecovery _recovery;
    private readonly StartWait _startWait;

    private NodeCore(IFileSystem files, ulong directory, NodeConfig config, INodeHost host, ulong session, Prng random)
    {
        Files = files;
        _directory = directory;
        _peers = new(files);
        Config = config;
        _host = host;
        Session = session;
        _random = random;
        Cache = new(config.BlockCacheBytes);
        _keeper = new(this);
        _follower = new(this);
        _splits = new(this);
        _move = new(this, _keeper);
        _runner = config.Placement is { } placement ? new(this, placement) : null;
        _stalls = new(this, _runner);
        _sites = new(this, _runner);
        _recovery = new(this);
        _startWait = new(this);
        Cleanup = new(this);
        Clock = new(this, config.TickMilliseconds, config.Raft.ElectionTicks);
        FirstElections = new(this);
        Quotas = new(this, _runner);
        VolumeHost = new(this, _runner);
        WriteMemory = new(config);
    }

    /// <summary>The shards of this node, ordered by id.</summary>
    public ImmutableArray<ShardId> Shards => [.. _replicas.Keys];

    /// <summary>The keyspaces beside the first shard, as far as this node has applied them; a shard may be there a moment later. Any thread.</summary>
    public KeyspaceList Keyspaces => Map.Keyspaces;

    /// <summary>What is wanted of all shards, as far as this node has applied it. Any thread.</summary>
    public ShardMap Map { get; private set; } = ShardMap.Empty;

    /// <summary>
    /// While true, ordinary commands (<see cref="CommandUrgency"/>) are refused with <see cref="RequestOutcome.NoSpace"/>; the
    /// others and reads go on. When it becomes true, leaderships are handed over, once: the others may have room, and if they
    /// have not, leadership must not go round.
    /// </summary>
    public bool DiskNearlyFull
    {
        get => _diskNearlyFull;
        set
        {
            bool isNew = value && !_diskNearlyFull;
            _diskNearlyFull = value;
            HasRefusedForSpace &= value;
            if (isNew) { HandAllOver(); }
        }
    }

    private bool _diskNearlyFull;

    /// <summary>How much room the disk has left. The other members learn of a change at once.</summary>
    public SpaceLevel Space
    {
        get;
        set
        {
            field = value;
            _runner?.ReportLoadSoon();
        }
    }

    /// <summary>True if a command was refused since the disk became nearly full. Any thread.</summary>
    public bool HasRefusedForSpace { get; internal set; }

    /// <summary>True while an fsync of the log exceeds <see cref="NodeConfig.StallTicks"/>. Any thread.</summary>
    public bool DiskStalled => _stalls.IsStalled;

    /// <summary>The names of the keyspaces whose writes this node refuses for their quota. Any thread.</summary>
    public ImmutableArray<string> OverQuota => Quotas.Reached;

    internal FirstElections FirstElections { get; }

    internal QuotaWatch Quotas { get; }

    internal WriteMemory WriteMemory { get; }

    /// <summary>
    /// What all members can do, as the host has found out: entries that this node makes as a leader say so, and are applied by it. Only ever raised, and only when each
    /// member has told its own: see <see cref="FeatureLevel"/>.
    /// </summary>
    public int Level { get; set; }

    /// <summary>True once no leadership is left that could be handed over, and nothing waits to be persisted.</summary>
    public bool ReadyToStop => _inFlight.Count == 0 && _replicas.Values.All(replica => !replica.HoldsLeadership);

    internal IFileSystem Files { get; }

    internal FileCleanup Cleanup { get; }

    internal NodeConfig Config { get; }

    internal ulong Session { get; }

    internal BlockCache Cache { get; }

    internal long Now { get; private set; }

    internal WalBatch Batch { get; private set; } = new();

    /// <summary>Bytes of all replicas' logs in memory.</summary>
    internal long LogBytes => _replicas.Values.Sum(static replica => replica.LogBytes);

    internal bool IsStopping => _isStopping;

    /// <summary>Opens the data directory (created if empty): checks its identity, opens log and engines, replays.</summary>
    /// <param name="files">The data directory.</param>
    /// <param name="config">What the node is.</param>
    /// <param name="host">Its surroundings; not called before this returns.</param>
    /// <param name="session">Identifies this run of the node in the deduplication of retried commands; never used before by any node.</param>
    /// <param name="random">Election timeouts.</param>
    /// <param name="log">The opened log: the host writes the batches to it.</param>
    /// <exception cref="WrongDataDirectoryException">It belongs to another cluster or node, or to a format this build does not know. Nothing was changed.</exception>
    /// <exception cref="CorruptFileException">Something durable does not read back as written. Nothing was dropped.</exception>
    /// <exception cref="DiskException">The disk refused.</exception>
    public static NodeCore Open(
        IFileSystem files, NodeConfig config, INodeHost host, ulong session, Prng random, out WriteAheadLog log)
    {
        ulong directory = NodeIdentity.CheckOrCreate(files, config.Cluster, config.Node, random.Next());
        if (GivenUpBy(files) is { } survivor)
        {
            throw new WrongDataDirectoryException(
                $"{survivor} gave this member up when it recovered the cluster; add a new member with an empty data "
                + "directory in its place");
        }

        ReplicaStore.CheckHasLog(files, WalDirectory);
        files.CreateDirectory(WalDirectory);
        files.CreateDirectory(ReplicaStore.Root);
        files.SyncDirectory("");
        WalOptions options = config.Wal with { LogId = random.Next() };
        var node = new NodeCore(files, directory, config, host, session, random);
        WriteAheadLog? opened = null;
        try
        {
            // The shards that are there first: opening the log begins a segment, and a node that is damaged and started again and
            // again must not fill its disk with them. New shards after it: see CheckHasLog.
            node._startWait.Begin();
            opened = WriteAheadLog.Open(files, WalDirectory, options, node.OpenReplicas);
            node._startWait.Opened();
            node.CreateReplicas();
        }
        catch
        {
            node.Dispose();
            opened?.Dispose();
            throw;
        }

        log = opened;
        return node;
    }

    /// <summary>Looks whose data a directory holds, without opening it; null if it is new.</summary>
    /// <exception cref="WrongDataDirectoryException">It is of a format that this build does not know.</exception>
    /// <exception cref="CorruptFileException">It does not read back as written.</exception>
    public static DirectoryOwner? OwnerOf(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return NodeIdentity.Read(files) is (var cluster, var node) ? new(cluster, node, ReplicaStore.List(files).Any()) : null;
    }

    /// <summary>The member that reported that this directory's member was given up; null if none did.</summary>
    /// <exception cref="CorruptFileException">The record does not read back as written.</exception>
    public static NodeId? GivenUpBy(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return GivenUpFile.Read(files).By is { Value: > 0 } by ? by : null;
    }

    /// <summary>The <see cref="GivenUpMembers"/> of a data directory that is not open.</summary>
    /// <exception cref="CorruptFileException">The record does not read back as written.</exception>
    public static ImmutableSortedSet<NodeId> MembersGivenUp(IFileSystem files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return GivenUpFile.Read(files).Members;
    }

    /// <summary>Records durably that the member of a data directory that is not open was given up.</summary>
    /// <exception cref="DiskException">The disk refused.</exception>
    public static void RecordGivenUp(IFileSystem files, NodeId by)
    {
        ArgumentNullException.ThrowIfNull(files);
        (GivenUpFile.Read(files) with { By = by }).Write(files);
    }

    /// <summary>The members that this one has given up in a recovery. Any thread.</summary>
    public ImmutableSortedSet<NodeId> GivenUpMembers => _recovery.GivenUp;

    /// <summary>What a <see cref="RecoveryPlan"/> must know of this member. It needs no quorum.</summary>
    public RecoverySurvey Survey() =>
        RecoverySurvey.Of(this, [.. _replicas.Values], [.. _heard.Keys.Where(Hears)]);

    /// <summary>Carries out an order of a <see cref="RecoveryPlan"/>. The next survey shows the outcome.</summary>
    /// <returns>Null, or the reason why the order is refused.</returns>
    public string? Recover(RecoveryOrder order)
    {
        ArgumentNullException.ThrowIfNull(order);
        return _recovery.Execute(order);
    }

    /// <inheritdoc cref="MemberRecovery.LearnGivenUp"/>
    public void LearnGivenUp(NodeId by, ImmutableArray<NodeId> members) => _recovery.LearnGivenUp(by, members);

    /// <inheritdoc cref="StartWait.IsWaiting"/>
    public bool IsHeldBack => _startWait.IsWaiting;

    /// <summary>A tick has passed.</summary>
    /// <param name="unixMilliseconds">This member's wall clock, which is one vote of the <see cref="Clock"/>.</param>
    /// <param name="milliseconds">
    /// A clock that never goes back and counts all time, also that in which the process stood still and its ticks were skipped: by it reads know how old they are.
    /// </param>
    public void Tick(long unixMilliseconds, long milliseconds)
    {
        Now++;
        Milliseconds = milliseconds;
        Clock.Tick(unixMilliseconds, milliseconds, mayAsk: Level >= FeatureLevel.AgreedTime);
        _startWait.Tick();
        FirstElections.Tick();
        TickReplicas();
        _keeper.Tick();
        _follower.Tick();
        _splits.Tick();
        _move.Tick();
        _stalls.Tick(_inFlight.Count);
        _sites.Tick();
        Quotas.Tick();
        WriteMemory.Tick();
        Cleanup.Tick();
        _runner?.Tick();
        if (_isStopping && Now % Config.Raft.HeartbeatTicks == 0) { HandAllOver(); } // Who was asked before may have died.
        TickScrub();
        if (Now % Config.Raft.ElectionTicks == 0) { GreetStrangers(); }
        if (Now % (60L * Config.Raft.ElectionTicks) == 0) { SparePieces.Trim(); }
    }

    /// <summary>Nothing is asked of the node: lets go of what it keeps for the next request.</summary>
    public void Rest()
    {
        SparePieces.Trim(); // What nobody has needed for a while,
        SparePieces.Trim(); // and now all others.
    }

    private void HandAllOver()
    {
        foreach (Replica replica in _replicas.Values) { replica.TransferToBest(); }
    }

    /// <summary>Takes a command. Followers forward it; retries after a change of leader take effect at most once.</summary>
    public void Propose(ProposeRequest request)
    {
        Invariant.Holds(
            !HostCommand.Is(request.Command.Span) || RestoreStep.Is(request.Command.Span),
            $"a command for {request.Shard} is one of the host's");
        if (_isStopping) { request.Complete(RequestOutcome.Stopping, default); }
        else if (IsRefusedForLock(request)) { request.Reject(RequestOutcome.NoShard); }
        else if (FindReplica(request.Shard) is { } replica) { replica.Propose(request); }
        else if (request.Identity is not null || !TryGoOn(request)) { request.Reject(RequestOutcome.NoShard); }
    }

    /// <summary>Takes a read that this node cannot answer at once; see <see cref="ReadNear"/>.</summary>
    public void Read(ReadRequest request)
    {
        if (_isStopping) { request.Complete(RequestOutcome.Stopping, null); }
        else if (request.Level.Seen is { } seen && seen.IsAheadOf(Keyspaces)) { ReadMapFirst(request); }
        else if (AwaitsLock(request.Shard)) { request.Complete(RequestOutcome.NoShard, null); }
        else if (FindReplica(request.Shard) is { } replica && !(request.Level.Kind == ReadKind.Session && Keyspaces.IsDeleted(request.Shard))) { replica.Read(request); }
        else { request.Complete(RequestOutcome.NoShard, null); }
    }

    /// <summary>What this node has applied of a shard, or null if it has no such shard, or its replica has left and waits for the map. Any thread.</summary>
    /// <exception cref="ObjectDisposedException">The state was just replaced by a snapshot: call again.</exception>
    public IReadView? OpenLocalView(ShardId shard) => !AwaitsLock(shard)
        && _replicas.TryGetValue(shard, out Replica? replica) && !replica.IsBlank && !replica.IsHalted
        && !replica.IsBehindRestore && !(replica.IsTombstoned && Map.Places(shard))
            ? replica.Engine.OpenReadView()
            : null;

    /// <summary>Whether this node has a state of the shard to show: not while its replica waits for its first snapshot, or for one in place of damaged files. Any thread.</summary>
    public bool Shows(ShardId shard) => HasState(shard) && !AwaitsLock(shard);

    /// <summary>The copy of the cluster's users in this node's replica; null without one. Any thread.</summary>
    public AccessMark? AccessOf(ShardId shard) => HasState(shard) ? FindAny(shard)?.Access : null;

    // In a locked cluster, no client reaches a new, restored or recovered replica before it has applied the lock.
    private bool AwaitsLock(ShardId shard)
    {
        if (Keyspaces is not { IsLocked: true } list || FindAny(shard) is not { } replica) { return false; }
        return shard == ShardId.First
            ? !replica.Access.RequiresLogin
            : !replica.Access.IsLocked && list.Find(shard) is { } keyspace && list.Find(keyspace.Name)?.Shard == shard;
    }

    private bool IsRefusedForLock(ProposeRequest request) =>
        AwaitsLock(request.Shard) && !FindAny(request.Shard)!.ChangesAccess(request.Command.Span);

    private bool HasState(ShardId shard) =>
        _replicas.TryGetValue(shard, out Replica? replica)
        && replica is { IsBlank: false, IsHalted: false, IsTombstoned: false, IsBehindRestore: false }
        && !replica.Membership.Voters.IsEmpty && !IsGoing(replica);

    // It is placed elsewhere and has no vote any more: doors have others serve who asks now, and what it took before is answered before its group lets it go.
    private bool IsGoing(Replica replica) =>
        !replica.IsVoter && Map is { Placements: { } table } map && table.Find(replica.Shard)?.PartOf(replica.Id) == ReplicaPart.None && map.Members.Any(member => member.Node == Config.Node);

    /// <summary>The batch given to <see cref="INodeHost.Persist"/> is durable. Batches come back in order.</summary>
    public void Persisted(WalBatch batch)
    {
        (WalBatch expected, AfterPersist after) = _inFlight.Dequeue();
        Invariant.Holds(ReferenceEquals(batch, expected), $"a batch of {batch.Bytes} bytes came back out of order");
        _stalls.Persisted();
        Release(after);
        batch.Clear();
        if (_idleBytes + batch.Capacity > MaxIdleBytes) { return; } // A burst leaves many large batches behind.
        _idleBytes += batch.Capacity;
        _idle.Push((batch, after));
    }

    /// <summary>A job has run.</summary>
    /// <param name="job">The job.</param>
    /// <param name="failure">What <see cref="NodeJob.Run"/> threw, or null. What the node cannot survive is thrown again.</param>
    public void JobDone(NodeJob job, Exception? failure)
    {
        if (!_isClosed) { ((CoreJob)job).Finished(failure); }
    }

    /// <summary>Does what the calls since the last flush have queued: appends, messages, applying (a slice), replies.</summary>
    /// <returns>True if there is more to do: call again soon, though nothing new came in.</returns>
    public bool Flush()
    {
        _keeper.Look();
        _follower.Look();
        foreach ((ShardId shard, string damage) in _found) { ReportDamage(shard, damage); }
        _found.Clear();

        // What applying a slice brings about (a read's view, the next entries) goes out with the same batch and frames.
        List<Replica> dirty = TakeDirty();
        foreach (Replica replica in dirty) { replica.CollectReady(Batch, _after); }
        PersistBatch();
        foreach (Replica replica in dirty) { Apply(replica); }

        SendFrames();
        return _dirty.Count > 0 || _keeper.HasNews || _follower.HasNews;
    }

    /// <summary>Proposes a change of a shard's membership, if this node leads it.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="change">The change; its context is filled in here.</param>
    /// <param name="places">Where replicas that the change adds live.</param>
    public ProposeOutcome ChangeMembership(ShardId shard, MembershipChange change, ImmutableArray<ReplicaPlace> places) =>
        FindReplica(shard)?.ChangeMembership(change, places) ?? ProposeOutcome.NotLeader;

    /// <summary>Hands leadership of a shard to another replica, if this node leads it.</summary>
    public void TransferLeadership(ShardId shard, ReplicaId to) => FindReplica(shard)?.TransferLeadership(to);

    /// <summary>Starts to give back the disk space of what a shard's machine has forgotten, on this node, in the background.</summary>
    public void Reclaim(ShardId shard) => FindReplica(shard)?.Reclaim();

    /// <summary>Campaigns for a shard soon, unless somebody leads it by then: for whoever starts all of its members at once.</summary>
    public void GoFirst(ShardId shard) => FindReplica(shard)?.GoFirst();

    /// <summary>Puts a shard's clock forward, if this node leads it, so that leases end and no heartbeat is missed. For tests of what users build.</summary>
    /// <param name="shard">Which.</param>
    /// <param name="until">What the clock is to show at least, in milliseconds; <see cref="CommittedCommand.Clock"/>.</param>
    /// <param name="date">The Unix time in milliseconds that the shard's stamps must have reached too.</param>
    /// <returns>True once it does, and all that was due has been done; false: call it again.</returns>
    public bool PassTime(ShardId shard, long until, long date) => FindReplica(shard)?.PassTime(until, date) ?? false;

    /// <summary>What a shard's clock shows; null unless this node leads it.</summary>
    public long? ClockOf(ShardId shard) => FindReplica(shard)?.LeaderClock;

    /// <summary>As <see cref="TransferLeadership"/>, with an answer: false too if this node does not lead the shard, or the other is no voter.</summary>
    public void HandOver(HandOverRequest request)
    {
        if (FindReplica(request.Shard) is { } replica && !_isStopping) { replica.HandOver(request); }
        else { request.Complete(false); }
    }

    /// <summary>First step of a graceful stop: refuses new requests and hands every leadership over to the most advanced follower.</summary>
    public void BeginStop()
    {
        _isStopping = true;
        HandAllOver();
    }

    /// <summary>State of a shard, or null if this node has no such shard.</summary>
    public ShardStatus? StatusOf(ShardId shard) => FindReplica(shard)?.Status();

    /// <summary>States that may have changed since this was last called; null for a shard that is not here any more. With thousands of shards few have.</summary>
    public void TakeStatuses(ICollection<(ShardId Shard, ShardStatus? Status)> changed)
    {
        ArgumentNullException.ThrowIfNull(changed);
        foreach (Replica replica in _noted)
        {
            replica.IsNoted = false;
            changed.Add((replica.Shard, StatusOf(replica.Shard)));
        }

        _noted.Clear();
    }

    /// <summary>Something has changed that its status tells, or may have.</summary>
    internal void NoteStatus(Replica replica)
    {
        if (replica.IsNoted) { return; }
        replica.IsNoted = true;
        _noted.Add(replica);
    }

    /// <summary>What only some want to know of a shard; null if this node has no such shard.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="entries">How many of its last entries.</param>
    public ShardDetail? DetailOf(ShardId shard, int entries) => FindReplica(shard)?.Detail(entries);

    /// <summary>Hash of a shard's logical state and the index it is as of; for comparing replicas. Costly.</summary>
    public (LogIndex Applied, ulong Hash) HashOf(ShardId shard) => _replicas[shard].Hash();

    /// <summary>True while a replica has done a part of an entry: its state is then that of no entry.</summary>
    public bool IsUnfinished(ShardId shard) => _replicas[shard].IsUnfinished;

    /// <summary>Completes what still waits (unknown, or nothing happened) and closes files. The log is the host's to close.</summary>
    public void Dispose()
    {
        _isStopping = true;
        _isClosed = true;
        foreach (Replica replica in _replicas.Values) { replica.Close(); }
        _replicas = _replicas.Clear();
        _receivers.Clear();
    }

    internal void Run(NodeJob job) => _host.Run(job);

    internal IFiber NewFiber(Action work) => _host.NewFiber(work);

    /// <summary>The one long command of this node that may hold much memory; null if there is none.</summary>
    internal CommandSteps? LargeCommand { get; set; }

    internal bool ClaimLargeMemory() => _host.ClaimLargeMemory();

    internal void EndLargeCommand()
    {
        LargeCommand = null;
        _host.ReturnLargeMemory();
    }

    internal void Published(ShardId shard) => _host.Published(shard);

    internal void Progressed(ShardId shard, LogIndex last, LogIndex durable, LogIndex commit) => _host.Progressed(shard, last, durable, commit);

    internal void Applied(ShardId shard, LogIndex index) => _host.Applied(shard, index);

    /// <summary>The state of the shard that keeps the map has moved on. Before its commands are answered: who made a keyspace finds it.</summary>
    internal void MapPublished(ShardId keeper, KeyspaceList keyspaces, PlacementTable? placements, ImmutableArray<Placement> members, LogIndex applied)
    {
        bool isSame = keeper == Map.Keeper && ReferenceEquals(keyspaces, Map.Keyspaces) && ReferenceEquals(placements, Map.Placements) && members == Map.Members;
        if (!isSame) { Map = new(keeper, keyspaces, placements, members, applied); }
    }

    /// <summary>Runs the action once all that is in the batch now is durable.</summary>
    internal void AfterBatch(Action action) => _after.Actions.Add(action);

    internal bool Has(ShardId shard) => _replicas.ContainsKey(shard);

    internal Replica? Find(ShardId shard) => FindReplica(shard);

    /// <summary>The replica leads now, or knows others as members than before.</summary>
    internal void MembersChanged(Replica replica)
    {
        _mayHaveStrangers = true;
        _follower.Note(replica.Shard);
    }

    /// <summary>A tombstone too.</summary>
    internal Replica? FindAny(ShardId shard) => _replicas.GetValueOrDefault(shard);

    internal Prng SplitRandom(ulong use) => _random.Split(use);

    internal void ReportAlarming(ShardId shard, string name, string detail) => _host.Report(new(shard, name, detail) { IsAlarming = true });

    internal void Report(ShardId shard, string name, string detail) => _host.Report(new(shard, name, detail));

    internal void MarkDirty(Replica replica)
    {
        if (replica.IsDirty) { return; }
        replica.IsDirty = true;
        _dirty.Add(replica);
    }

    /// <summary>Memory of logs, for all replicas.</summary>
    internal SparePieces SparePieces { get; } = new();

    /// <summary>Takes a replica's output at once, for a step whose outcome the caller must know.</summary>
    internal void CollectNow(Replica replica) => replica.CollectReady(Batch, _after);

    /// <summary>An id for a new node: random, so that none ever comes again.</summary>
    internal NodeId FreshNode()
    {
        if (Config.FreshNode is { } fresh) { return fresh(); }
        ulong id = _random.Next();
        return new NodeId(id == 0 ? 1 : id);
    }

    /// <summary>An id for a stream of snapshot pieces that no other stream has, in this run or another.</summary>
    internal ulong NextStream() => unchecked(Session + (++_streams * 0x9E3779B97F4A7C15));

    internal void AddReplica(Replica replica)
    {
        _replicas = _replicas.Add(replica.Shard, replica);
        _receivers.Add(replica.Shard, replica);
        replica.AfterOpen(Batch);
        MembersChanged(replica);
        NoteStatus(replica);
        KeepAwake(replica);
        MarkDirty(replica);
        if (!IsHeldBack) { replica.AllowCampaigns(); } // The wait can end while a job creates the replica.
    }

    /// <summary>The shard is not here any more, as far as anybody can see.</summary>
    internal void RemoveReplica(ShardId shard)
    {
        Replica removed = _replicas[shard];
        _replicas = _replicas.Remove(shard);
        _receivers.Remove(shard);
        _awake.Remove(removed);
        NoteStatus(removed);
        removed.Discard();
        if (!Keyspaces.IsDeleted(shard)) { Published(shard); } // Whoever waits for news finds that there will be none.
    }

    private Replica? FindReplica(ShardId shard) =>
        _replicas.TryGetValue(shard, out Replica? replica) && !replica.IsTombstoned ? replica : null;

    private List<Replica> TakeDirty()
    {
        (_dirty, _dirtySpare) = (_dirtySpare, _dirty);
        _dirty.Clear();
        foreach (Replica replica in _dirtySpare)
        {
            replica.IsDirty = false;
            NoteStatus(replica);
        }

        return _dirtySpare;
    }

    // All that the replicas want durable goes into one batch and one sync. Messages that wait for durability wait for the batches
    // before them too; with nothing to write and nothing in flight they need not wait at all.
    private void PersistBatch()
    {
        if (Batch.IsEmpty)
        {
            if (_after.IsEmpty) { return; }
            if (_inFlight.Count == 0) { Release(_after); }
            else { _lastInFlight!.MoveFrom(_after); }
            return;
        }

        _inFlight.Enqueue((Batch, _after));
        _lastInFlight = _after;
        _host.Persist(Batch);
        (Batch, _after) = _idle.TryPop(out (WalBatch, AfterPersist) idle) ? idle : (new(), new());
        _idleBytes = _idle.Count == 0 ? 0 : _idleBytes - Batch.Capacity;
    }

    private static void Release(AfterPersist after)
    {
        foreach ((Replica replica, ulong token, ImmutableArray<RaftMessage> messages) in after.Items)
        {
            replica.Persisted(token, messages);
        }

        after.Items.Clear();
        foreach (Action action in after.Actions) { action(); }
        after.Actions.Clear();
    }

    /// <summary>What may be said once a batch is durable.</summary>
    internal sealed class AfterPersist
    {
        public List<(Replica Replica, ulong Token, ImmutableArray<RaftMessage> Messages)> Items { get; } = [];

        public List<Action> Actions { get; } = [];

        public bool IsEmpty => Items.Count == 0 && Actions.Count == 0;

        public void MoveFrom(AfterPersist other)
        {
            Items.AddRange(other.Items);
            other.Items.Clear();
            Actions.AddRange(other.Actions);
            other.Actions.Clear();
        }

        public void Add(Replica replica, ulong token, ImmutableArray<RaftMessage> messages) => Items.Add((replica, token, messages));
    }
}
