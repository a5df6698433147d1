using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>The upkeep of several members in virtual time. They share one index and one ledger, without Raft.</summary>
internal sealed class UpkeepCluster : IDisposable
{
    public const int EpochSeconds = 20;

    private static readonly S3Limits Limits = new() { Epoch = TimeSpan.FromSeconds(EpochSeconds), MinCodedBytes = 1 };

    private readonly CancellationTokenSource _stop = new();
    private readonly Task[] _running;
    private ChunkMember[] _group;
    private ChunkMember[] _standbys;
    private Action? _published;
    private LogIndex _applied;

    public UpkeepCluster(ErasureScheme erasure = default, int standbys = 0, S3Limits? limits = null)
    {
        limits ??= Limits;
        int voters = Math.Max(3, erasure.Fragments);
        Chunks = new(voters + standbys, erasure, limits) { Standbys = standbys };
        (_group, _standbys) = (Chunks.Members, Chunks.Members[voters..]);
        Ledger.Voters = [.. Chunks.Members.Take(voters).Select(static member => member.Replica)];
        while (Ledger.Head.Epoch < ChunkCluster.Epoch) { Ledger.RaiseEpoch(); }
        Upkeeps = [.. Chunks.Members.Select(member =>
            new StorageUpkeep(new Member(this, member), member.Service, Chunks, limits))];
        _running = [.. Upkeeps.Select(upkeep => upkeep.RunAsync(_stop.Token))];
    }

    public ChunkCluster Chunks { get; }

    public StorageUpkeep[] Upkeeps { get; }

    public LedgerHarness Ledger { get; } = new();

    public IndexHarness Index { get; } = new();

    public INodeClient Node => NodeOf(0);

    public List<Func<IEnumerable<HealthProblem>>> HealthChecks { get; } = [];

    public int Level { get; set; } = FeatureLevel.Newest;

    public bool IsRestoring { get; set; }

    public bool HasLedgerState { get; set; } = true;

    public bool HasLedgerQuorum { get; set; } = true;

    /// <summary>True if the map has promoted the standby members, although the volume may not have yet.</summary>
    public bool IsMapPromoted { get; set; }

    /// <summary>What the members report as the lag of their logs.</summary>
    public TimeSpan? StandbyLag { get; set; }

    /// <summary>What reads of the index see unless they are linearizable. Null means the current state.</summary>
    public CheckedStore? StaleIndex { get; set; }

    /// <summary>The number of commands and linearizable reads, which would wake a shard.</summary>
    public int Wakes { get; private set; }

    public ChunkMember this[int member] => Chunks[member];

    public INodeClient NodeOf(int member) => new Member(this, Chunks[member]);

    /// <summary>Writes the files of a body, and goes on with the upload as far as the arguments say.</summary>
    public StoredBody Put(string? key, bool isAdded = true, int length = 9000)
    {
        BodyId id = Chunks.NewId() with { Slot = Index.Bucket.Slot, Epoch = BodyQueries.Epoch(Index.Store) };
        StoredBody body = Chunks.Run(
            this[0].Bodies.WriteAsync(id, length, ChunkCluster.SourceOf(ChunkCluster.Bytes(length)), default));
        (_, ChunkShape shape, Receipt[] receipts) = Chunks.Rows[IdOf(body)];
        if (isAdded) { Assert.Equal(LedgerStatus.Done, Ledger.Apply(LedgerCommands.Add(IdOf(body), shape, receipts))); }
        if (key is not null) { Commit(key, body); }
        return body;
    }

    public void Commit(string key, StoredBody body) => Index.Put(key, new(default, body, new('0', 32)));

    /// <summary>Gives the votes to the standby members. The others stand by in turn, or leave the group.</summary>
    public void Promote(bool isTakeover)
    {
        Ledger.Voters = [.. _standbys.Select(static member => member.Replica)];
        if (isTakeover) { _group = _standbys; }
        _standbys = [.. _group.Except(_standbys)];
        foreach (KeyspaceVolume volume in Chunks.Keyspace.Volumes)
        {
            Chunks.Placements[volume.Shard] = [.. _group.Select(one => new Placement(
                one.Replica, one.Node, _standbys.Contains(one) ? ReplicaRole.Learner : ReplicaRole.Voter))];
        }
    }

    public void Pass(double seconds)
    {
        Publish();
        Chunks.Pass(seconds);
        Assert.All(_running, static task => Assert.False(task.IsCompleted, $"{task.Exception}"));
    }

    /// <summary>The number of files of a body, and the copies or distinct fragments that the ledger records.</summary>
    public (int Files, int Held) StateOf(StoredBody body) => (
        Chunks.Members.Count(member => member.Disk.Exists(ChunkMember.PathOf(body))),
        LedgerQueries.Find(Ledger.Store, IdOf(body))?.Set.CountAmong(Ledger.Voters) ?? 0);

    public static ChunkId IdOf(StoredBody body) => new(body.Id, body.Chunks[0].Number);

    public IReadView ViewOfIndex() => new View(((CheckedStore)Index.Store).Clone());

    public void Dispose()
    {
        _stop.Cancel();
        Chunks.Dispose();
        _stop.Dispose();
    }

    private void Publish()
    {
        _applied = _applied.Next;
        _published?.Invoke();
    }

    private sealed class Member(UpkeepCluster cluster, ChunkMember member) : INodeClient, IShardCalls
    {
        public ClusterId Cluster => default;

        public NodeId Node => member.Node;

        public int Level => cluster.Level;

        public INodeVolumes Volumes => member;

        public KeyspaceList Keyspaces
        {
            get
            {
                Keyspace now = cluster.Chunks.Keyspace with { Restore = cluster.IsRestoring ? new(1, 1) : null };
                return field = field?.Find(now.Shard) == now ? field : new(new(1000), [now]);
            }
        }

        public IShardCalls? ShardCalls
        {
            get => this;
            set => throw new NotSupportedException();
        }

        public TimeSpan? StandbyLag => cluster.StandbyLag;

        public ImmutableSortedSet<NodeId> LostMembers =>
            [.. cluster.Chunks.Members.Except(cluster._group).Select(static one => one.Node)];

        public PlacementTable? PlacementMap => cluster._standbys.Length == 0 || cluster.IsMapPromoted
            ? null
            : PlacementTable.Empty.WithTraits(cluster._standbys
                .Select(static (one, i) =>
                    new MemberTraits(one.Node, "", Weight: 1) { Standby = StandbyRole.Standby, StandbyNumber = i + 1 })
                .ToImmutableSortedDictionary(static traits => traits.Node, static traits => traits));

        private ChunkMember Leader => cluster._group[0];

        public ValueTask<ProposeResult?> CallShardAsync(
            ShardRequest request, CancellationToken cancellationToken = default) => throw new NotSupportedException();

        public async ValueTask<ProposeResult> CallMemberAsync(
            NodeId member, ShardRequest request, CancellationToken stop)
        {
            ShardAnswer answer =
                await cluster.Upkeeps[(int)member.Value - 1].AnswerAsync(request.Shard, request.Body, stop);
            return new(answer.Outcome, answer.Reply);
        }

        public void AddHealthCheck(Func<IEnumerable<HealthProblem>> check) => cluster.HealthChecks.Add(check);

        public bool IsConnectedTo(NodeId other) => member.IsConnectedTo(other);

        public ValueTask<ProposeResult> ProposeAsync(
            ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
        {
            if (!Wake(shard)) { return new(new ProposeResult(RequestOutcome.NoLeader, default)); }
            cluster.Ledger.Clock = (long)cluster.Chunks.Now.TotalMilliseconds;
            cluster.Index.Clock = Math.Max(cluster.Index.Clock, cluster.Ledger.Clock);
            byte[] reply = shard == ChunkCluster.Index
                ? cluster.Index.Apply(command.ToArray())
                : [(byte)cluster.Ledger.Apply(command)];
            cluster.Publish();
            return new(new ProposeResult(RequestOutcome.Done, reply));
        }

        public ValueTask<ReadResult> ReadAsync(
            ShardId shard, ReadLevel level, CancellationToken cancellationToken = default)
        {
            bool isLocal = level.Kind == ReadKind.Local;
            IReadView? view = !isLocal && !Wake(shard) ? null
                : shard != ChunkCluster.Index ? (cluster.HasLedgerState ? new View(cluster.Ledger.Store.Clone()) : null)
                : isLocal && cluster.StaleIndex is { } stale ? new View(stale)
                : cluster.ViewOfIndex();
            return new(new ReadResult(view is null ? RequestOutcome.NoShard : RequestOutcome.Done, view));
        }

        public IDisposable Subscribe(ShardId shard, Action published)
        {
            cluster._published += published;
            return default(CancellationTokenRegistration);
        }

        public ShardStatus? StatusOf(ShardId shard) => new(
            shard, member.Replica, member == Leader ? Role.Leader : Role.Follower, default, Leader.Replica,
            Leader.Node, default, cluster._applied, default, cluster._standbys.Contains(member), 0,
            [.. cluster._group.Select(static one => new ReplicaLocation(one.Replica, one.Node))])
        {
            Learners = [.. cluster._standbys.Select(static one => one.Node)],
        };

        public void Reclaim(ShardId shard) => throw new NotSupportedException();

        public void ReportCorruption(ShardId shard, CorruptFileException damage) => throw new NotSupportedException();

        public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) => throw new NotSupportedException();

        private bool Wake(ShardId shard)
        {
            cluster.Wakes++;
            return !member.IsDown && (shard == ChunkCluster.Index || cluster.HasLedgerQuorum);
        }
    }

    private sealed class View(CheckedStore store) : IReadView
    {
        public LogIndex AppliedIndex => new(ulong.MaxValue);

        public IStoreReader Flushed => store;

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => store.TryGet(key, out value);

        public bool TryGetFirst(
            ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key,
            out ReadOnlySpan<byte> value) => store.TryGetFirst(prefix, from, out key, out value);

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => store.OpenCursor(lower, upper);

        public void Dispose()
        {
        }
    }
}
