using Quorate.Core;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Simulation;

/// <summary>A client of the Kafka door with one connection at a time, to any node.</summary>
/// <param name="door">The keyspace's ports.</param>
/// <param name="random">Choices and delays.</param>
/// <param name="patience">How long it waits for an answer at the most; the shortest is a tenth.</param>
internal sealed class SimKafkaClient(SimKafkaDoor door, Prng random, TimeSpan patience)
{
    private static readonly (string, int) AnyNode = ("", -1);

    private readonly int _number = door.Cluster.ClientLinks.NextClient();
    private readonly Dictionary<(string Topic, int Place), SimKafkaLink?> _links = [];

    /// <summary>Sends a request, on a new connection if the last one is over.</summary>
    /// <param name="key">Its kind.</param>
    /// <param name="version">Its form.</param>
    /// <param name="write">Writes what follows the header.</param>
    /// <param name="done">Takes the answer behind its header, in an event of its own; null: there will be none, and nobody knows whether it was done.</param>
    /// <param name="longerMillis">How much longer than usual the answer may take.</param>
    public void Ask(
        short key, short version, Action<WireWriter> write, Action<WireReader?> done, int longerMillis = 0) =>
        Ask(AnyNode, key, version, write, done, longerMillis);

    /// <summary>Sends a request about a partition. In a sharded keyspace, each has its own connection.</summary>
    public void Ask(
        (string Topic, int Place) partition,
        short key,
        short version,
        Action<WireWriter> write,
        Action<WireReader?> done,
        int longerMillis = 0)
    {
        if (!door.IsSharded) { partition = AnyNode; }
        SimKafkaLink? link = _links.GetValueOrDefault(partition);
        if (link is null or { IsOver: true })
        {
            _links[partition] = link = SimKafkaLink.TryOpen(door, _number, random.Below(door.Servers.Length), random);
        }

        if (link is null)
        {
            door.Cluster.After(random.Between(1_000, 50_000), () => done(null));
            return;
        }

        // Some clients are like the dashboard, for which a member reaches the shards that it lacks.
        if (door.IsSharded && _number % 3 == 0) { link.ClientId = Listings.CommandLineClientId; }
        long most = (long)patience.TotalMicroseconds;
        link.Send(key, version, write, random.Between(most / 10, most) + (longerMillis * 1_000L), done);
    }

    /// <summary>Takes the error of a partition. If its member lacks the shard, the client tries another.</summary>
    public void Hear((string Topic, int Place) partition, StreamError error)
    {
        if (error == StreamError.NotLeaderOrFollower) { _links.Remove(partition); }
    }
}
