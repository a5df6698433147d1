using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Tests.Door;

/// <summary>The Redis doors of three members. They share the real machines of a keyspace with several shards.</summary>
internal sealed class DoorCluster
{
    public DoorCluster(DoorScheduler? scheduler = null, int shards = 2)
    {
        Shards = new(shards);
        Members = [new(this, 1, scheduler), new(this, 2, scheduler), new(this, 3, scheduler)];
    }

    public SpreadNode Shards { get; }

    public IReadOnlyList<Member> Members { get; }

    public int Level { get; set; } = FeatureLevel.Newest;

    /// <summary>How many calls the members have made to each other.</summary>
    public int Calls { get; private set; }

    /// <summary>Sees each call that a member has answered.</summary>
    public Action<ShardRequest, ProposeResult>? Answered { get; set; }

    /// <summary>Replaces the answer to a call that has begun, as a broken connection does.</summary>
    public Func<ShardRequest, Task<ProposeResult>, Task<ProposeResult>>? Carry { get; set; }

    public RespClient Connect(int member, bool isCluster = false) => new(Members[member].Door, isCluster);

    /// <summary>Sets the mode of one member. The others become full members.</summary>
    public void SetMode(Member member, MemberMode mode) => Shards.PlacementMap = PlacementTable.Empty.WithTraits(
        PlacementTable.Empty.Traits.Add(
            member.Node, new(member.Node, "", 1) { Mode = mode, MaintenanceEnd = long.MaxValue }));

    /// <summary>Lets time pass. The members that are alive renew their leases every second.</summary>
    public void Pass(int seconds)
    {
        for (int second = 0; second < seconds; second++)
        {
            foreach (Member member in Members.Where(static member => !member.IsDead)) { member.Door.RenewLeases(); }
            Shards[0].Pass(1000);
            Shards[1].Pass(1000);
        }
    }

    internal sealed class Member : INodeClient, IShardCalls
    {
        private readonly DoorCluster _cluster;

        public Member(DoorCluster cluster, int number, DoorScheduler? scheduler)
        {
            (_cluster, Node) = (cluster, new((ulong)number));
            Door = new(this, Listeners, "cache", RedisKind.Machine.Id, scheduler)
            {
                ClientIdBase = 1000 * number,
                AddressOf = scheme => scheme switch
                {
                    "redis" when HasDataPort => ($"host{number}", 6379),
                    "redis+sentinel" => ($"host{number}", 26379),
                    _ => null,
                },
            };
        }

        public RedisKeyspace Door { get; }

        /// <summary>What the member's replicas report. The shared machines report nothing by themselves.</summary>
        public ShardListeners Listeners { get; } = new();

        public bool IsDead { get; set; }

        public bool HasDataPort { get; set; } = true;

        /// <summary>True if it has no replica of the second shard.</summary>
        public bool LacksSecondShard { get; set; }

        public NodeId Node { get; }

        public ClusterId Cluster => All.Cluster;

        public MemberClock Time => All.Time;

        public KeyspaceList Keyspaces => All.Keyspaces;

        public int Level => _cluster.Level;

        public PlacementTable? PlacementMap => All.PlacementMap;

        public IShardCalls? ShardCalls
        {
            get => this;
            set { }
        }

        private SpreadNode All => _cluster.Shards;

        public async ValueTask<ProposeResult?> CallShardAsync(
            ShardRequest request, CancellationToken cancellationToken) =>
            await CallMemberAsync(NodesHosting(request.Shard)[0], request, cancellationToken);

        public async ValueTask<ProposeResult> CallMemberAsync(
            NodeId member, ShardRequest request, CancellationToken stop)
        {
            _cluster.Calls++;
            Member? other = _cluster.Members.SingleOrDefault(one => one.Node == member);
            if (other is not { IsDead: false }) { return new(RequestOutcome.NoShard, default); }
            Task<ProposeResult> call = other.Door.AnswerAsync(request.Shard, request.Body, stop).AsTask();
            ProposeResult answer = await (_cluster.Carry?.Invoke(request, call) ?? call);
            _cluster.Answered?.Invoke(request, answer);
            return answer;
        }

        public bool IsConnectedTo(NodeId member) => !_cluster.Members.Any(one => one.Node == member && one.IsDead);

        public bool CanServe(ShardId shard) => !LacksSecondShard || shard == Keyspaces.Find("cache")!.Shard;

        public IReadOnlyList<NodeId> NodesHosting(ShardId shard) =>
            [.. _cluster.Members.Where(member => member.CanServe(shard)).Select(static member => member.Node)];

        public ShardStatus? StatusOf(ShardId shard) => All.StatusOf(shard)! with
        {
            Members = [.. NodesHosting(shard).Select(static node => new ReplicaLocation(new(node.Value), node))],
        };

        public ValueTask<ProposeResult> ProposeAsync(
            ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
            All.ProposeAsync(shard, command, cancellationToken);

        public ValueTask<ReadResult> ReadAsync(ShardId shard, ReadLevel level, CancellationToken cancellationToken) =>
            All.ReadAsync(shard, level, cancellationToken);

        public IDisposable Subscribe(ShardId shard, Action published) => All.Subscribe(shard, published);

        public void Reclaim(ShardId shard) => All.Reclaim(shard);

        public void ReportCorruption(ShardId shard, CorruptFileException damage) => All.ReportCorruption(shard, damage);

        public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) =>
            All.TransferLeadershipAsync(shard, to);
    }
}
