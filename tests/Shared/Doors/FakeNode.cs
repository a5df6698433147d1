using System.Collections.Concurrent;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Node.Peers;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Fixtures;

/// <summary>A node of one: a real machine, by default etcd's, on a store in memory, with outcomes to order.</summary>
internal sealed class FakeNode : INodeClient
{
    public static readonly ShardId Shard = new(1);

    private readonly Lock _gate = new();
    private readonly MachineKind _kind;
    private readonly IStateMachine _machine;
    private readonly CheckedStore _store;
    private CheckedStore _flushed;
    private readonly ConcurrentDictionary<Action, int> _published = [];
    private int _refusals;
    private LogIndex _applied;
    private int _waiting;
    private int _lookups;
    private Action? _looked;

    public FakeNode(MachineKind? kind = null, SlotRange slots = default)
    {
        _kind = kind ?? Catalog.KeyValue;
        _machine = _kind.Create(shared: new() { Catalog = TestKinds.Catalog });
        _machine.SetInitialSlots(slots);
        _store = new CheckedStore(_machine);
        _machine.Open(_store);
        _flushed = _store.Clone();
    }

    public ClusterId Cluster { get; init; } = new(0xC1);

    public NodeId Node { get; init; } = new(0xA1);

    public MemberClock Time { get; init; } = MemberClock.Real;

    /// <summary>The volume of its keyspace. Default: null, it has none.</summary>
    public FakeVolumes? Storage { get; set; }

    public INodeVolumes Volumes => Storage ?? throw new NotSupportedException("This node has no volume.");

    /// <summary>The voters that its machine sees in commands.</summary>
    public ImmutableArray<ReplicaLocation> Voters { get; init; } = [];

    /// <summary>What writes and reads come to; Done does them.</summary>
    public RequestOutcome Outcome { get; set; } = RequestOutcome.Done;

    /// <summary>The number of proposals that have failed with <see cref="Outcome"/>.</summary>
    public int Refusals => Volatile.Read(ref _refusals);

    /// <summary>Writes are applied, but their outcome is reported as unknown.</summary>
    public bool LosesOutcomes { get; set; }

    /// <summary>Gets the commands that are applied. Default: null, they are not kept.</summary>
    public ConcurrentQueue<byte[]>? Commands { get; init; }

    /// <summary>Linearizable reads come to this, whatever <see cref="Outcome"/> says.</summary>
    public RequestOutcome LinearizableOutcome { get; set; } = RequestOutcome.Done;

    /// <summary>The same for reads of this node's own state.</summary>
    public RequestOutcome LocalOutcome { get; set; } = RequestOutcome.Done;

    /// <summary>It has no replica of the shard, and does nothing.</summary>
    public bool IsAbsent { get; set; }

    /// <summary>The ways to other members.</summary>
    public ICallConnections? CallConnections { get; init; }

    /// <inheritdoc/>
    public IShardCalls? ShardCalls { get; set; }

    public Supervisor Supervisor { get; init; } = Supervisor.None;

    /// <summary>Sees each command before anything happens, and may throw.</summary>
    public Action<ReadOnlyMemory<byte>>? BeforeProposal { get; set; }

    /// <summary>Is called before each linearizable read takes its view.</summary>
    public Action? BeforeLinearizableRead { get; set; }

    /// <summary>True if a read with a cancelled token fails, as it does when it has to wait for a quorum.</summary>
    public bool CancelsReads { get; set; }

    public bool IsCatchingUp { get; set; }

    public bool HasLeader { get; set; } = true;

    /// <summary>Another node that leads.</summary>
    public NodeId? OtherLeader { get; set; }

    public bool IsLearner { get; set; }

    /// <summary>The members that this node has no connection to.</summary>
    public ImmutableArray<NodeId> Disconnected { get; set; } = [];

    public ImmutableSortedSet<NodeId> LostMembers { get; set; } = [];

    public bool IsConnectedTo(NodeId member) => !Disconnected.Contains(member);

    /// <summary>Writes wait for it before anything happens, or for the caller to give up.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    public long DiskBytes { get; set; } = 4096;

    public int Proposals { get; private set; }

    /// <summary>Told with each write: where its time went.</summary>
    public RequestTimes? Times { get; init; }

    /// <summary>The shard's clock, in milliseconds.</summary>
    public long Clock { get; set; }

    public bool RequiresEncryption { get; set; }

    /// <summary>The date at which the shard's clock was 0.</summary>
    public DateTimeOffset Started { get; set; } = DateTimeOffset.UtcNow;

    public DateTimeOffset AgreedTime => Started.AddMilliseconds(Clock);

    /// <summary>True to stamp entries with the agreed time. The entries of a Redis machine always have it.</summary>
    public bool StampsTime { get; set; }

    private HybridTime Stamp => HybridTime.FromUnixMilliseconds(
        StampsTime || _kind.Name == "redis" ? AgreedTime.ToUnixTimeMilliseconds() : 1);

    /// <summary>Writes that wait for the gate.</summary>
    public int Waiting => _waiting;

    public int OpenViews { get; private set; }

    /// <summary>The keys that were looked up in its views.</summary>
    public int Lookups => Volatile.Read(ref _lookups);

    /// <summary>If set, its views throw this for a lookup or a scan.</summary>
    public IOException? ReadFailure { get; set; }

    /// <summary>What the last read asked for.</summary>
    public ReadLevel LastLevel { get; private set; }

    /// <summary>If set, collects the levels of all reads. A whole server also reads in the background.</summary>
    public System.Collections.Concurrent.ConcurrentQueue<ReadLevel>? Levels { get; set; }

    /// <summary>What reads are given. Default: null, what they ask for.</summary>
    public ServedLevel? Served { get; set; }

    /// <summary>Values of all records of the store.</summary>
    public IReadOnlyList<byte[]> Records
    {
        get { lock (_gate) { return [.. _store.Records.Select(static record => record.Value)]; } }
    }

    /// <summary>The keys of all records of the store.</summary>
    public IReadOnlyList<byte[]> RowKeys
    {
        get { lock (_gate) { return [.. _store.Records.Select(static record => record.Key)]; } }
    }

    /// <summary>Called before each read is served.</summary>
    public Action? BeforeRead { get; set; }

    /// <summary>What doors have told of damage.</summary>
    public ConcurrentQueue<CorruptFileException> Damages { get; } = [];

    /// <summary>Who holds shards, and who is to.</summary>
    public ShardMap Map { get; set; } = ShardMap.Empty;

    /// <summary>Replaces the holders that <see cref="Map"/> has.</summary>
    public IReadOnlyList<NodeId>? Holders { get; set; }

    public IReadOnlyList<NodeId> NodesHosting(ShardId shard) => Holders ?? Map.NodesHosting(shard);

    public PlacementTable? PlacementMap { get; set; }

    public bool IsAssigned(ShardId shard) => Map.ShouldHost(Node, shard);

    /// <summary>Tells where copies are, each time that is asked. Default: nothing is placed.</summary>
    public Func<PlacementReport>? Placements { get; set; }

    public ValueTask<PlacementReport?> PlacementsAsync() => new(Placements?.Invoke());

    public void ReportCorruption(ShardId shard, CorruptFileException damage) => Damages.Enqueue(damage);

    public async ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        if (LedgerOf(shard) is { } ledger) { return await ledger.ProposeAsync(Shard, command, cancellationToken); }
        BeforeProposal?.Invoke(command);
        if (shard != Shard || IsAbsent) { return new ProposeResult(RequestOutcome.NoShard, default); }
        Interlocked.Increment(ref _waiting);
        try
        {
            await Gate.WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException)
        {
            return new ProposeResult(RequestOutcome.Unknown, default);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }

        if (Outcome is not RequestOutcome.Done and var refusal)
        {
            Interlocked.Increment(ref _refusals);
            return new ProposeResult(refusal, default);
        }

        var reply = new ByteWriter();
        lock (_gate)
        {
            Proposals++;
            _applied = _applied.Next;
            command = Judged(command);
            Commands?.Enqueue(command.ToArray());
            _machine.Apply(
                new CommittedCommand(_applied, Stamp, command.Span, Clock, Voters),
                _store, reply);
            _machine.FlushBufferedWrites(_store);
        }

        foreach (Action published in _published.Keys) { published(); }
        if (LosesOutcomes) { return new ProposeResult(RequestOutcome.Unknown, default); }
        return new ProposeResult(RequestOutcome.Done, reply.ToArray()) { Times = Times };
    }

    public ValueTask<ReadResult> ReadAsync(
        ShardId shard, ReadLevel level, CancellationToken cancellationToken = default)
    {
        if (LedgerOf(shard) is { } ledger) { return ledger.ReadAsync(Shard, level, cancellationToken); }
        if (CancelsReads) { cancellationToken.ThrowIfCancellationRequested(); }
        LastLevel = level;
        Levels?.Enqueue(level);
        if (level == ReadLevel.Linearizable) { BeforeLinearizableRead?.Invoke(); }
        RequestOutcome outcome = level == ReadLevel.Linearizable && Outcome == RequestOutcome.Done
            ? LinearizableOutcome
            : level == ReadLevel.Local ? LocalOutcome : Outcome;
        BeforeRead?.Invoke();
        if (shard != Shard || IsAbsent) { outcome = RequestOutcome.NoShard; }
        if (outcome != RequestOutcome.Done) { return new(new ReadResult(outcome, null)); }
        lock (_gate)
        {
            OpenViews++;
            return new(new ReadResult(RequestOutcome.Done, new View(this, _store.Clone(), _flushed, _applied), Clock) { Served = Served ?? new(level.Kind, 0) });
        }
    }

    /// <summary>Changes something when somebody has looked at the shard's state so often: for who waits for it, a thread of the test might come too late.</summary>
    public void AfterLooks(int count, Action change)
    {
        int looks = 0;
        _looked = () =>
        {
            if (Interlocked.Increment(ref looks) == count) { change(); }
        };
    }

    /// <summary>Time passes for the shard, and what comes due is done.</summary>
    public void Pass(long milliseconds)
    {
        lock (_gate)
        {
            Clock += milliseconds;
            _machine.OnEntryTime(Clock, Stamp, FeatureLevel.Newest, _store);
            while (_machine.NextDeadline <= Clock)
            {
                _applied = _applied.Next;
                _machine.ApplyTimer(_applied, Clock, FeatureLevel.Newest, _store);
                _machine.FlushBufferedWrites(_store);
            }
        }

        foreach (Action published in _published.Keys) { published(); }
    }

    /// <summary>Applies an entry of the host, such as a step of a split.</summary>
    public void ApplyAsHost(Action<IStateMachine, CommittedCommand, IStoreWriter> apply)
    {
        lock (_gate)
        {
            _applied = _applied.Next;
            apply(_machine, new(_applied, Stamp, [], Clock, Voters), _store);
            _machine.FlushBufferedWrites(_store);
        }

        foreach (Action published in _published.Keys) { published(); }
    }

    /// <summary>Drops what is compacted, as a compaction of all files does.</summary>
    public void CompactAll()
    {
        lock (_gate)
        {
            _store.CompactAll();
            _flushed = _store.Clone();
        }
    }

    /// <summary>Writes records past the machine, as a restore does.</summary>
    public void Fill(Action<IStoreWriter> write)
    {
        lock (_gate) { write(_store); }
    }

    /// <summary>Does what the host does with the machine in an entry of its own.</summary>
    public void ApplyAsHost(Action<IStateMachine, IStoreWriter> apply)
    {
        lock (_gate)
        {
            _applied = _applied.Next;
            apply(_machine, _store);
            _machine.FlushBufferedWrites(_store);
        }
    }

    public IDisposable Subscribe(ShardId shard, Action published)
    {
        if (LedgerOf(shard) is { } ledger) { return ledger.Subscribe(Shard, published); }
        _published.TryAdd(published, 0);
        return new Subscription(() => _published.TryRemove(published, out _));
    }

    /// <summary>True to leave its keyspace out of <see cref="Keyspaces"/>.</summary>
    public bool IsDeleted { get; set; }

    /// <summary>Replaces <see cref="Keyspaces"/>, for shards that another fake holds.</summary>
    public KeyspaceList? OtherKeyspaces { get; set; }

    public KeyspaceList Keyspaces => OtherKeyspaces ?? OwnKeyspaces;

    private KeyspaceList OwnKeyspaces => _kind == Catalog.KeyValue ? _machine.Keyspaces : new(
        new ShardId(Storage is null ? 2UL : 3),
        IsDeleted ? [] :
        [new("cache", Shard, _kind.Id, [], QuotaBytes: 0) { Volumes = Storage is null ? [] : [Storage.Volume] }]);

    public int Level { get; set; } = FeatureLevel.Newest;

    public ImmutableArray<MemberLevel> MemberLevels { get; set; } = [];

    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to)
    {
        HandedTo = to;
        return new(true);
    }

    /// <summary>To whom leadership was handed over.</summary>
    public NodeId HandedTo { get; private set; }

    /// <summary>The members, judged by as on a leader; changed by what it allows.</summary>
    public ImmutableArray<MemberHealth> Facts { get; set; }

    /// <summary>How often space was asked back.</summary>
    public int Reclaims { get; private set; }

    public void Reclaim(ShardId shard) => Reclaims++;

    public bool CanServe(ShardId shard)
    {
        _looked?.Invoke();
        return (shard == Shard && !IsAbsent) || LedgerOf(shard) is not null;
    }

    public ShardStatus? StatusOf(ShardId shard)
    {
        _looked?.Invoke();
        if (LedgerOf(shard) is { } ledger) { return ledger.Status with { Shard = shard }; }
        return shard != Shard || IsAbsent ? null : Status;
    }

    private ShardStatus Status => new(
        Shard, new ReplicaId(1), HasLeader ? Role.Leader : Role.Candidate, new Term(7),
        HasLeader ? new ReplicaId(1) : ReplicaId.None, HasLeader ? OtherLeader ?? Node : NodeId.None,
        Commit: _applied, Applied: _applied, LastIndex: _applied, IsLearner, DiskBytes,
        Members: [.. MembersNow.Select(member => new ReplicaLocation(new ReplicaId(member.Node == Node ? 1 : member.Node.Value), member.Node))])
    {
        Operations = _machine.Operations,
        Revision = _machine.Revision,
        Learners = [.. MembersNow.Where(member => member.IsLearner).Select(member => member.Node)],
    };

    private ImmutableArray<MemberHealth> MembersNow =>
        Facts.IsDefault ? [new MemberHealth(Node, IsLearner: false, IsReachable: true, IsInSync: true, IsLeader: true)] : Facts;

    private FakeNode? LedgerOf(ShardId shard) => shard == FakeVolumes.Shard ? Storage?.Ledger : null;

    // What a leader does with a command that changes members.
    private ReadOnlyMemory<byte> Judged(ReadOnlyMemory<byte> command)
    {
        if (!_machine.ChangesMembers(command.Span)) { return command; }
        MemberVerdict verdict = _machine.ValidateMemberChange(command.Span, MembersNow, new NodeId(0xF000 + _applied.Value), _store)!;
        foreach (MemberStep step in verdict.Steps)
        {
            Facts = MembersNow.RemoveAll(member => member.Node == step.Node);
            bool isLearner = step.Kind == MemberStepKind.AddLearner;
            if (step.Kind != MemberStepKind.Remove) { Facts = Facts.Add(new MemberHealth(step.Node, isLearner, IsReachable: true, IsInSync: true, IsLeader: false)); }
        }

        return verdict.Command;
    }

    private sealed class Subscription(Action end) : IDisposable
    {
        public void Dispose() => end();
    }

    private sealed class View(FakeNode node, CheckedStore store, CheckedStore flushed, LogIndex applied) : IReadView
    {
        public IStoreReader Flushed => flushed;

        public LogIndex AppliedIndex => applied;

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            Interlocked.Increment(ref node._lookups);
            if (node.ReadFailure is { } failure) { throw failure; }
            return store.TryGet(key, out value);
        }

        public bool TryGetFirst(
            ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
            store.TryGetFirst(prefix, from, out key, out value);

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
            node.ReadFailure is { } failure ? throw failure : store.OpenCursor(lower, upper);

        public void Dispose()
        {
            store.ReleaseCopies(); // A waiting request may still refer to the view, and a real one then holds nothing.
            lock (node._gate) { node.OpenViews--; }
        }
    }
}
