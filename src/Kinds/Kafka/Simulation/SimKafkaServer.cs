using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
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
{
    private const int MostRequestBytes = 1024 * 1024;

    private SimDoorNode? _door;
    private KafkaKeyspace? _keyspace;
    private int _life;

    /// <summary>The node.</summary>
    public SimNode Node => node;

    /// <summary>Takes a connection in. Within <see cref="SimNode.Do"/> only.</summary>
    /// <param name="send">Takes the bytes of answers.</param>
    /// <param name="ended">Hears that the server has closed it.</param>
    /// <returns>Null if the node knows of no such keyspace yet: then nobody listens.</returns>
    public SimSocket? Accept(Action<byte[]> send, Action ended)
    {
        // Each life of the node is a process of its own, and knows nothing of the clients of the one before.
        if (_door is null || _life != node.Lives)
        {
            if (node.Core!.Keyspaces.Find(shard) is not { } keyspace) { return null; }
            _life = node.Lives;
            _door = new SimDoorNode(cluster, node, random.Split((ulong)_life));
            _keyspace = new KafkaKeyspace(_door, keyspace.Name, NoLog.Instance, _door);
        }

        var socket = new SimSocket(_door, send);
        SimDoorNode door = _door;
        KafkaKeyspace served = _keyspace!;
        door.Step(() => _ = ServeAsync(door, served, socket, ended));
        return socket;
    }

    // As the transport of a real node: whatever comes out of the door ends the connection. What it may be is a fault's doing; any other exception is a bug.
    private static async Task ServeAsync(SimDoorNode door, KafkaKeyspace keyspace, SimSocket socket, Action ended)
    {
        try
        {
            await KafkaConnection.ServeAsync(socket.Context, keyspace, "simulated", MostRequestBytes, known: default, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (e is not (DiskException or CorruptFileException)) { door.Fail(e); }
        }

        ended();
    }
}
