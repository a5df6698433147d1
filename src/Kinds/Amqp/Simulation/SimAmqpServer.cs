using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Quorate.Amqp.Door;
using Quorate.Amqp.Door.Server;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>The production door of message queues, on one simulated node.</summary>
[SuppressMessage("Design", "CA1001", Justification = "What the keyspace subscribes to ends with the simulated node.")]
internal sealed class SimAmqpServer(SimAmqpDoor doors, SimNode node, Prng random) : SimDoorServer(node, doors.Shard)
{
    private QueueKeyspace? _keyspace;

    protected override SimDoorNode Open(Keyspace keyspace)
    {
        SimCluster cluster = doors.Cluster;
        Prng life = random.Split((ulong)Node.Lives);
        var door = new SimDoorNode(cluster, Node, life.Split(0))
        {
            UnknownPercent = life.Below(6),
            DelayOf = command => doors.DrawDelay(command, life),
        };
        var log = new SimDoorLog(cluster, Node, door);
        door.Supervisor = new(log, door);
        door.ShardCalls = new SimShardCalls(cluster, Node, door, doors.Servers, life.Split(1));
        _keyspace = new(door, keyspace.Name, door) { Log = log };
        return door;
    }

    protected override Task ServeAsync(ConnectionContext connection) =>
        QueuePort.ServeAsync(connection, _keyspace!, known: default, CancellationToken.None);
}
