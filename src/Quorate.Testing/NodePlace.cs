using System.Net;
using System.Security.Cryptography;
using Quorate.Doors.Host;
using Quorate.Settings;

namespace Quorate.Testing;

/// <summary>A port that clients know.</summary>
/// <param name="Clients">Where they connect.</param>
/// <param name="Door">Where the node itself listens for them, behind <see cref="DoorGate"/>.</param>
internal sealed record DoorPlace(IPEndPoint Clients, IPEndPoint Door);

/// <summary>Where a node is reached. It is the same after a restart.</summary>
/// <param name="Peers">By the other nodes.</param>
/// <param name="Etcd">By clients of etcd, ours among them.</param>
/// <param name="Redis">By clients of Redis.</param>
/// <param name="Kafka">By clients of Kafka.</param>
/// <param name="S3">By clients of S3.</param>
/// <param name="DynamoDb">By clients of DynamoDB.</param>
/// <param name="Amqp">By clients of AMQP and SQS.</param>
/// <param name="Aws">By clients of all AWS services.</param>
/// <param name="Registry">By clients of the schema registry.</param>
/// <remarks>
/// Everything from 127.0.0.1 to 127.255.255.254 is this machine, and connections are made from 127.0.0.1. So each node has an address of its own, whose ports nobody takes while it is
/// down, and clusters in other tests and processes are never in the way. macOS has only 127.0.0.1, so there
/// the nodes have different ports, and this process does not give them to its next clusters.
/// </remarks>
internal sealed record NodePlace(
    IPEndPoint Peers, DoorPlace Etcd, DoorPlace Redis, DoorPlace Kafka, DoorPlace S3, DoorPlace DynamoDb,
    DoorPlace Amqp, DoorPlace Aws, DoorPlace Registry)
{
    // Below those that systems give out by themselves: a program that listens on all addresses is seldom here.
    private const int LeastPort = 10_000;
    private const int MostPort = 32_000;
    private const int PortsPerNode = 17;

    private static int _portsGiven = RandomNumberGenerator.GetInt32(MostPort - LeastPort);

    /// <summary>As a setting of the server.</summary>
    /// <param name="place">Where.</param>
    /// <param name="scheme">What is spoken there; null: etcd's protocol, or that between members.</param>
    public static ServerUrl Url(IPEndPoint place, UrlScheme? scheme = null)
    {
        scheme ??= UrlScheme.Http;
        return new($"{scheme.Clear}://{place}", place.Address.ToString(), place.Port) { Scheme = scheme };
    }

    /// <summary>Finds places for nodes.</summary>
    /// <exception cref="IOException">This machine has none.</exception>
    public static NodePlace[] Find(int nodes)
    {
        for (int attempt = 0; attempt < 20; attempt++)
        {
            NodePlace[] places = Platform.HasLoopbackRange ? OnOwnAddresses(nodes) : OnOwnPorts(nodes);
            if (places.SelectMany(static place => place.All()).All(MachineProbe.IsFree)) { return places; }
        }

        throw new IOException("no free ports were found on 127.0.0.0/8; a test cluster needs 17 ports per node");
    }

    private static NodePlace[] OnOwnAddresses(int nodes)
    {
        int port = RandomNumberGenerator.GetInt32(LeastPort, MostPort);
        byte high = (byte)RandomNumberGenerator.GetInt32(1, 255);
        byte low = (byte)RandomNumberGenerator.GetInt32(0, 255);
        return [.. Enumerable.Range(1, nodes).Select(node => At(new IPAddress([127, high, low, (byte)node]), port))];
    }

    private static NodePlace[] OnOwnPorts(int nodes)
    {
        int count = nodes * PortsPerNode;
        int first = LeastPort + ((Interlocked.Add(ref _portsGiven, count) - count) % (MostPort - LeastPort));
        return [.. Enumerable.Range(0, nodes).Select(node => At(IPAddress.Loopback, first + (node * PortsPerNode)))];
    }

    private static NodePlace At(IPAddress address, int port)
    {
        return new(new(address, port), Door(1), Door(3), Door(5), Door(7), Door(9), Door(11), Door(13), Door(15));

        DoorPlace Door(int offset) => new(new(address, port + offset), new(address, port + offset + 1));
    }

    private IPEndPoint[] All() =>
    [
        Peers,
        .. new[] { Etcd, Redis, Kafka, S3, DynamoDb, Amqp, Aws, Registry }
            .SelectMany(one => new[] { one.Clients, one.Door }),
    ];
}
