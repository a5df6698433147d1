using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.DynamoDb.Door;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.Simulation;

namespace Quorate.DynamoDb.Simulation;

/// <summary>The production DynamoDB door with its background tasks, on one simulated node.</summary>
internal sealed class SimTableServer : SimDoorServer
{
    private const long StartMicros = 50_000;
    private const long LongestMapLagMicros = 2_000_000;

    private readonly SimTableDoor _doors;
    private readonly Prng _random;
    private (int Life, TableService Service, string Keyspace)? _open;
    private int _connections;

    public SimTableServer(SimTableDoor doors, SimNode node, Prng random)
        : base(node, doors.Shard)
    {
        (_doors, _random) = (doors, random);
        doors.Cluster.After(0, KeepOpen);
    }

    /// <summary>True while the door has a connection to a client.</summary>
    public bool IsServing => IsOpen && _connections > 0;

    private bool IsOpen => _open?.Life == Node.Lives && Node.Core is not null;

    /// <summary>Keeps the door from seeing changes of the map for a time.</summary>
    public void HoldMap(long micros)
    {
        if (!IsOpen || TryOpen() is not { HeldMap: null } door) { return; }
        door.HeldMap = door.Keyspaces;
        _doors.Cluster.After(micros, () => door.HeldMap = null);
    }

    protected override SimDoorNode Open(Keyspace keyspace)
    {
        (SimDoorNode door, TableService service) = Node.Shared<Shared>().Running ??= Start();
        (_open, _connections) = ((Node.Lives, service, keyspace.Name), 0);
        return door;
    }

    private (SimDoorNode Door, TableService Service) Start()
    {
        SimCluster cluster = _doors.Cluster;
        Prng life = _random.Split((ulong)Node.Lives);
        var door = new SimDoorNode(cluster, Node, life.Split(0))
        {
            SeesLinks = true,
            SeesRecoveries = true,
            SeesPlacements = true,
            UnknownPercent = life.Below(4),
            DelayOf = command => DelayOf(command.Span, life),
        };
        var log = new SimDoorLog(cluster, Node, door);
        door.Supervisor = new(log, door);
        door.ShardCalls = new SimShardCalls(cluster, Node, door, _doors.Servers, life.Split(1));
        var service = new TableService(new() { Node = door, Ports = [], Scheduler = door });
        foreach ((string name, Func<Task> run) in service.Tasks(CancellationToken.None))
        {
            door.Begin(() => _ = door.Supervisor.RunAsync(name, run, CancellationToken.None));
        }

        return (door, service);
    }

    protected override async Task ServeAsync(ConnectionContext connection)
    {
        (_, TableService service, string keyspace) = _open!.Value;
        _connections++;
        try
        {
            await TableConnection.ServeAsync(connection, service.KeyspaceOf(keyspace), default, CancellationToken.None)
                .ConfigureAwait(false);
        }
        finally
        {
            _connections--;
        }
    }

    protected override ValueTask<ShardAnswer> AnswerAsync(
        ShardId target, ReadOnlyMemory<byte> question, CancellationToken stop) =>
        _open!.Value.Service.AnswerAsync(target, question, stop);

    // A background task may stall between its read and its command, so that writes and splits come in between.
    private long DelayOf(ReadOnlySpan<byte> command, Prng random) => TableCommand.Decode(command) switch
    {
        DeliverChanges when random.Chance(1, 4) => random.Between(0, _doors.LongestDeliveryMicros),
        ExpireItems when random.Chance(1, 4) => random.Between(0, 2_000_000),
        CopyCatalogue when random.Chance(1, 16) => random.Between(0, 1_000_000),
        _ => 0,
    };

    // The leader of a shard has work even if no client connects to it.
    private void KeepOpen()
    {
        if (!IsOpen) { Node.Do(_ => TryOpen()); }
        bool awaitsFirstSplit = Node.Core?.Keyspaces.Find(_doors.Shard) is { IsSharded: false, TargetShardCount: > 0 };
        if (awaitsFirstSplit && !_doors.Cluster.IsHealed && _random.Chance(1, 8))
        {
            HoldMap(_random.Between(0, LongestMapLagMicros));
        }

        _doors.Cluster.After(StartMicros, KeepOpen);
    }

    // As in a server, all keyspaces of a node share one service.
    private sealed class Shared
    {
        public (SimDoorNode Door, TableService Service)? Running { get; set; }
    }
}
