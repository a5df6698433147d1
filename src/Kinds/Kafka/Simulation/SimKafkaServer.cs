using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Kafka.Door;
using Quorate.Node.Logging;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>The Kafka door of a keyspace, on every node of a cluster.</summary>
internal sealed class SimKafkaDoor
{
    public SimKafkaDoor(SimCluster cluster, ShardId shard)
    {
        Cluster = cluster;
        Prng random = cluster.StreamFor($"kafka {shard}");
        Servers = [.. cluster.Nodes.Select(node => new SimKafkaServer(cluster, node, shard, random.Split((ulong)node.Index)))];
    }

    public SimCluster Cluster { get; }

    /// <summary>By position of the node.</summary>
    public ImmutableArray<SimKafkaServer> Servers { get; }
}

/// <summary>The product's Kafka door on a simulated node, from the bytes of a connection to those of its answers.</summary>
[SuppressMessage("Design", "CA1001", Justification = "What the keyspace subscribes to ends with the simulated node.")]
internal sealed class SimKafkaServer(SimCluster cluster, SimNode node, ShardId shard, Prng random)
    : SimDoorServer(node, shard)
{
    private const int MostRequestBytes = 1024 * 1024;

    private KafkaKeyspace? _keyspace;

    protected override SimDoorNode Open(Keyspace keyspace)
    {
        var door = new SimDoorNode(cluster, Node, random.Split((ulong)Node.Lives));
        _keyspace = new KafkaKeyspace(door, keyspace.Name, NoLog.Instance, door);
        return door;
    }

    protected override Task ServeAsync(ConnectionContext connection) => KafkaConnection.ServeAsync(
        connection, _keyspace!, "simulated", MostRequestBytes, known: default, CancellationToken.None);
}
