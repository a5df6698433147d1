using Quorate.Core;
using Quorate.Kafka.Door.Wire;

namespace Quorate.Kafka.Simulation;

/// <summary>A client of the Kafka door with one connection at a time, to any node.</summary>
/// <param name="door">The keyspace's ports.</param>
/// <param name="random">Choices and delays.</param>
/// <param name="patience">How long it waits for an answer at the most; the shortest is a tenth.</param>
internal sealed class SimKafkaClient(SimKafkaDoor door, Prng random, TimeSpan patience)
{
    private readonly int _number = door.Cluster.ClientLinks.NextClient();
    private SimKafkaLink? _link;

    /// <summary>Sends a request, on a new connection if the last one is over.</summary>
    /// <param name="key">Its kind.</param>
    /// <param name="version">Its form.</param>
    /// <param name="write">Writes what follows the header.</param>
    /// <param name="done">Takes the answer behind its header, in an event of its own; null: there will be none, and nobody knows whether it was done.</param>
    /// <param name="longerMillis">How much longer than usual the answer may take.</param>
    public void Ask(short key, short version, Action<WireWriter> write, Action<WireReader?> done, int longerMillis = 0)
    {
        if (_link is null or { IsOver: true }) { _link = SimKafkaLink.TryOpen(door, _number, random.Below(door.Servers.Length), random); }
        if (_link is null)
        {
            door.Cluster.After(random.Between(1_000, 50_000), () => done(null));
            return;
        }

        long most = (long)patience.TotalMicroseconds;
        _link.Send(key, version, write, random.Between(most / 10, most) + (longerMillis * 1_000L), done);
    }
}
