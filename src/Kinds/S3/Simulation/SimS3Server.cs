using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Transactions;
using Quorate.S3.Door;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Door.Notifications;
using Quorate.S3.Door.Upkeep;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>The production S3 door, chunk service and storage upkeep on one simulated node.</summary>
internal sealed class SimS3Server : SimDoorServer
{
    private const long StartMicros = 50_000;

    private readonly SimS3Door _doors;
    private readonly Prng _random;
    private S3Keyspace? _keyspace;
    private StorageUpkeep? _upkeep;
    private int _connections;

    public SimS3Server(SimS3Door doors, SimNode node, Prng random)
        : base(node, doors.Index)
    {
        (_doors, _random) = (doors, random);
        doors.Cluster.After(0, KeepOpen);
    }

    /// <summary>The connections of the newest chunk service.</summary>
    public SimChunkTransport? Transport { get; private set; }

    /// <summary>True while the door has a connection to a client.</summary>
    public bool IsServing => IsOpen && _connections > 0;

    private bool IsOpen => Transport is { IsAlive: true };

    public override bool NeedsReplica(string door, ShardId target, ReadOnlySpan<byte> question) =>
        _upkeep!.NeedsReplica(target, question);

    protected override SimDoorNode Open(Keyspace keyspace)
    {
        Prng life = _random.Split((ulong)Node.Lives);
        (SimDoorNode door, Transport, ChunkService chunks, _upkeep, IEventRelay? relay) =
            Node.Shared<Shared>().Services ??= Start(life);
        _connections = 0;
        _keyspace = new(door, keyspace.Name, chunks.BodiesOf, life.Next(), door)
        {
            Limits = _doors.Limits,
            Relay = relay,
        };
        return door;
    }

    private Services Start(Prng life)
    {
        SimCluster cluster = _doors.Cluster;
        var door = new SimDoorNode(cluster, Node, life.Split(0))
        {
            SeesLinks = true,
            SeesRecoveries = true,
            UnknownPercent = life.Below(4),
        };
        var log = new SimDoorLog(cluster, Node, door);
        door.Supervisor = new(log, door);
        door.ShardCalls = new SimShardCalls(cluster, Node, door, _doors.Servers, life.Split(1));
        var transport = new SimChunkTransport(_doors, Node, door, life.Split(2));
        var chunks = new ChunkService(new()
        {
            Node = door,
            Scheduler = door,
            Limits = _doors.Limits,
            Seed = life.Next(),
            Transport = transport,
            Disk = job => Node.RunOnDisk(life, () => door.Step(job)),
        });
        var upkeep = new StorageUpkeep(door, chunks, door, _doors.Limits, log);
        door.Begin(() => _ = RunAsync(
            door, () => upkeep.RunAsync(CancellationToken.None),
            () => door.Fail(new InvalidOperationException("The storage upkeep has ended."))));
        if (!_doors.HasRelay) { return new(door, transport, chunks, upkeep); }
        var relay = new NotificationRelay(door, door, SimTransactionServer.RelayOf(door), _doors.Limits, log);
        door.Begin(() => _ = RunAsync(
            door, () => relay.RunAsync(CancellationToken.None),
            () => door.Fail(new InvalidOperationException("The relay has ended."))));
        return new(door, transport, chunks, upkeep, relay.Targets);
    }

    protected override async Task ServeAsync(ConnectionContext connection)
    {
        _connections++;
        try
        {
            await S3Connection.ServeAsync(connection, _keyspace!, known: default, CancellationToken.None)
                .ConfigureAwait(false);
        }
        finally
        {
            _connections--;
        }
    }

    protected override ValueTask<ShardAnswer> AnswerAsync(
        ShardId target, ReadOnlyMemory<byte> question, CancellationToken stop) =>
        _upkeep!.AnswerAsync(target, question, stop);

    // A node stores and repairs chunks even if no client connects to it.
    private void KeepOpen()
    {
        if (!IsOpen) { Node.Do(_ => TryOpen()); }
        _doors.Cluster.After(StartMicros, KeepOpen);
    }

    private sealed record Services(
        SimDoorNode Door, SimChunkTransport Transport, ChunkService Chunks, StorageUpkeep Upkeep,
        IEventRelay? Relay = null);

    // As in a server, all keyspaces of a node share its services.
    private sealed class Shared
    {
        public Services? Services { get; set; }
    }
}
