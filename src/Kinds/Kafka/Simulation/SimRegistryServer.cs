using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Registry;
using Quorate.Node.Logging;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>The production schema registry on a simulated node.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The keyspace ends with the simulated node.")]
internal sealed class SimRegistryServer(SimCluster cluster, SimNode node, ShardId shard) : SimDoorServer(node, shard)
{
    private KafkaKeyspace? _keyspace;

    protected override SimDoorNode Open(Keyspace keyspace)
    {
        var door = new SimDoorNode(cluster, Node, cluster.StreamFor($"registry {Node.Index} {Node.Lives}"));
        _keyspace = new(door, keyspace.Name, NoLog.Instance, door);
        return door;
    }

    protected override Task ServeAsync(ConnectionContext connection) =>
        RegistryConnection.ServeAsync(connection, _keyspace!, [], known: default, CancellationToken.None);
}
