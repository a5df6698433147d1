using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Kafka.Door;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation.Tests.Starts;

/// <summary>
/// One life of a server on a simulated node. It runs the product's <see cref="ReadinessWaiter"/> and
/// <see cref="KeyspaceMaker"/>, and models the tasks that need sockets or settings: polling the feature levels,
/// publishing the member, and advertising its Kafka address.
/// </summary>
internal sealed class SimStartingMember(SimCluster cluster, SimNode node, Prng random)
    : IStartingMember, INodeClient, INodeLog
{
    /// <summary>The configured keyspace that an operator creates.</summary>
    public const string Sharded = "sharded";

    private const string Host = "localhost";

    /// <summary>The kinds whose keyspaces the members create.</summary>
    public static readonly ImmutableArray<MachineKind> Promised = [RedisKind.Machine, KafkaKind.Machine];

    /// <summary>The keyspaces that have a port on every member.</summary>
    public static readonly ImmutableArray<ConfiguredKeyspace> Configured =
        [.. Promised.Select(static kind => new ConfiguredKeyspace(kind.Name, kind.Level)), new(Sharded, null)];

    private readonly SimDoorNode _door = new(cluster, node, random.Split(1));
    private readonly int _life = node.Lives; // It is also the Kafka port, so that each life must advertise its own.
    private bool _pollsNow;

    /// <summary>The warnings that it has logged.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>What its health checks report.</summary>
    public string? NotReadyReason { get; private set; } = Readiness.CatchingUp;

    public ClusterId Cluster => _door.Cluster;

    public NodeId Node => node.Id;

    public KeyspaceList Keyspaces => Core.Keyspaces;

    public ShardId ClusterShard => Core.Map.MapShard;

    public int Level => Core.Level;

    public ImmutableArray<MemberLevel> MemberLevels { get; private set; } = [];

    public int LevelPolls { get; private set; }

    public bool IsDiskNearlyFull => false;

    public bool IsAnyPeerDown => cluster.Nodes.Any(peer => !IsConnectedTo(peer.Id));

    private NodeCore Core => node.Core!;

    /// <summary>Starts the server's tasks, and runs another one at the moment when the member is ready.</summary>
    public void Start(Func<Task> whenReady)
    {
        Run(PollLevelsAsync);
        Run(AdvertiseAsync);
        foreach (MachineKind kind in Promised)
        {
            Run(() => KeyspaceMaker.MakeAsync(this, [kind.Name], kind, _door, this, default));
        }

        Run(async () =>
        {
            await new ReadinessWaiter(this, this, _door, this).WaitAsync(isJoining: false, Configured, default);
            await whenReady();
        });
    }

    /// <summary>Runs a task on the node. An exception fails the simulation.</summary>
    public void Run(Func<Task> work)
    {
        _door.Begin(() => _ = GuardedAsync());

        async Task GuardedAsync()
        {
            try
            {
                await work();
            }
            catch (Exception failure)
            {
                _door.Fail(failure);
                _door.Begin(static () => { }); // The task may have resumed in a step of another node.
            }
        }
    }

    public void PollLevels() => _pollsNow = true;

    public async ValueTask<bool> PublishAsync(IReadView records, CancellationToken stop)
    {
        if (MemberQueries.Find(records, Node) is not null) { return true; }
        var founders = new KvCommand.MemberSeed([.. cluster.Nodes.Select(static founder =>
            new MemberRecord(founder.Id.Value, $"n{founder.Index}", [$"http://n{founder.Index}:1"], []))]);
        return await MemberCommands.ProposeAsync(this, founders, stop) is KvReply.Member;
    }

    public Task PromoteAsync(CancellationToken stop) => Task.CompletedTask;

    public bool IsAdvertised(int position, Keyspace keyspace, IReadView view) =>
        keyspace.Machine != KafkaKind.Machine.Id
        || new KafkaDoorKind().IsAdvertised(KafkaDoorKind.Scheme, view, Node, [(Host, _life)]);

    public void SetObjection(string? objection) => NotReadyReason = objection;

    public void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields) =>
        Warnings.Add($"{name}: {string.Join(", ", fields.ToArray().Select(static field => field.Value))}");

    public bool IsConnectedTo(NodeId member) =>
        member == Node || cluster.Network.IsConnected(node.Index, (int)member.Value - 1);

    public bool CanServe(ShardId shard) => Core.CanServe(shard);

    public IReadOnlyList<NodeId> NodesHosting(ShardId shard) => Core.Map.NodesHosting(shard);

    public bool IsAssigned(ShardId shard) => Core.Map.ShouldHost(Node, shard);

    public ValueTask<PlacementReport?> PlacementsAsync() => new(Core.GetPlacementReport());

    public ShardStatus? StatusOf(ShardId shard) => Core.StatusOf(shard);

    public ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        _door.ProposeAsync(shard, command, cancellationToken);

    // Unlike the doors of other scenarios, readiness relies on the cancellation of reads.
    public async ValueTask<ReadResult> ReadAsync(
        ShardId shard, ReadLevel level, CancellationToken cancellationToken = default)
    {
        var answer = new TaskCompletionSource<ReadResult>();
        using CancellationTokenRegistration cancels =
            cancellationToken.Register(() => answer.TrySetCanceled(cancellationToken));
        Run(async () =>
        {
            ReadResult read = await _door.ReadAsync(shard, level, CancellationToken.None);
            if (!answer.TrySetResult(read)) { read.View?.Dispose(); }
        });
        return await answer.Task;
    }

    public IDisposable Subscribe(ShardId shard, Action published) => _door.Subscribe(shard, published);

    public void Reclaim(ShardId shard) => _door.Reclaim(shard);

    public void ReportCorruption(ShardId shard, CorruptFileException damage) => _door.ReportCorruption(shard, damage);

    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) =>
        _door.TransferLeadershipAsync(shard, to);

    private async Task PollLevelsAsync()
    {
        while (true)
        {
            if (await CanReadAsync(ClusterShard))
            {
                SimNode[] others = [.. cluster.Nodes.Where(other => other != node)];
                await PauseAsync(others.Any(IsCutOff) ? 2_000 : random.Between(1, 300));
                MemberLevels = [.. others.Select(other =>
                    new MemberLevel(other.Id, "", other.Core is null || IsCutOff(other) ? null : FeatureLevel.Newest))];
                LevelPolls++;
                if (MemberLevels.All(static other => other.Level is not null))
                {
                    Core.Level = FeatureLevel.Newest;
                    return;
                }
            }

            for (int paused = 0; paused < 1_000 && !_pollsNow; paused += 20) { await PauseAsync(20); }
            _pollsNow = false;
        }

        bool IsCutOff(SimNode other) => cluster.Network.IsCut(node.Index, other.Index);
    }

    private async Task AdvertiseAsync()
    {
        var places = ImmutableSortedDictionary.Create<string, BrokerPlace>(StringComparer.Ordinal);
        var command = new ByteWriter();
        TellPlace.Write(command, Node, places.Add("", new(Host, _life)));
        while (Keyspaces.Find(KafkaKind.Machine.Name) is not { } keyspace
            || (await ProposeAsync(keyspace.Shard, command.WrittenMemory)).Outcome != RequestOutcome.Done)
        {
            await PauseAsync(200);
        }
    }

    private async Task<bool> CanReadAsync(ShardId shard)
    {
        using IReadView? view = (await ReadAsync(shard, ReadLevel.Linearizable)).View;
        return view is not null;
    }

    private async Task PauseAsync(long milliseconds)
    {
        var over = new TaskCompletionSource();
        using ITimer timer = _door.CreateTimer(
            _ => over.SetResult(), null, TimeSpan.FromMilliseconds(milliseconds), Timeout.InfiniteTimeSpan);
        await over.Task;
    }
}
