using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Wire;
using Quorate.Simulation;
using Quorate.Simulation.Etcd;

namespace Quorate.Kafka.Simulation;

/// <summary>A client's connection to the Kafka door of one node, with many requests in flight.</summary>
internal sealed class SimKafkaLink(SimKafkaDoor door, int client, SimKafkaServer server, Prng random)
    : SimClientLink(door.Cluster, client, server, random)
{
    private readonly Queue<(int Correlation, bool IsFlexible, Action<WireReader?> Done)> _awaited = [];
    private readonly List<byte> _came = [];
    private int _requests;

    /// <summary>What the client calls itself.</summary>
    public string ClientId { get; set; } = "simulated";

    /// <summary>Connects to a node; null if that cannot be reached.</summary>
    /// <param name="door">The keyspace's ports.</param>
    /// <param name="client">The client's number; see <see cref="SimClientLinks"/>.</param>
    /// <param name="place">The node's position.</param>
    /// <param name="random">Choices and delays.</param>
    public static SimKafkaLink? TryOpen(SimKafkaDoor door, int client, int place, Prng random) =>
        CanOpen(door.Cluster, client, door.Servers[place].Node) ? new(door, client, door.Servers[place], random) : null;

    /// <summary>Sends a request.</summary>
    /// <param name="key">Its kind.</param>
    /// <param name="version">Its form.</param>
    /// <param name="write">Writes what follows the header.</param>
    /// <param name="patienceMicros">After that time without an answer the connection is given up.</param>
    /// <param name="done">Takes the answer behind its header, in an event of its own; null: there will be none.</param>
    /// <remarks>A request that gets no answer, a Produce with acks=0, has no <paramref name="done"/>.</remarks>
    public void Send(short key, short version, Action<WireWriter> write, long patienceMicros, Action<WireReader?>? done)
    {
        KafkaApi api = KafkaApi.Find(key)!;
        int correlation = ++_requests;
        var request = new WireWriter();
        request.Begin();
        request.Int16(key);
        request.Int16(version);
        request.Int32(correlation);
        request.String(ClientId);
        request.IsFlexible = version >= api.Flexible;
        request.Tags();
        write(request);
        request.End();
        byte[] bytes = request.Bytes.ToArray();

        if (done is not null) { Await(correlation, request.IsFlexible, patienceMicros, done); }
        Transmit(bytes, patienceMicros);
    }

    private void Await(int correlation, bool isFlexible, long patienceMicros, Action<WireReader?> done)
    {
        bool isAnswered = false;
        _awaited.Enqueue((correlation, isFlexible, answer =>
        {
            isAnswered = true;
            done(answer);
        }
        ));
        Cluster.After(patienceMicros, () =>
        {
            if (!isAnswered) { End(); }
        });
    }

    protected override void Take(byte[] bytes)
    {
        _came.AddRange(bytes);
        while (!IsOver && _came.Count >= 4)
        {
            byte[] all = [.. _came];
            int length = BinaryPrimitives.ReadInt32BigEndian(all);
            if (all.Length < 4 + length) { return; }
            _came.RemoveRange(0, 4 + length);
            Cluster.Demand(_awaited.Count > 0, SimCheck.Answers, "an answer came to no request");
            (int correlation, bool isFlexible, Action<WireReader?> done) = _awaited.Dequeue();
            var answer = new WireReader(all.AsMemory(4, length)) { IsFlexible = isFlexible };
            int answered = answer.Int32();
            Cluster.Demand(
                answered == correlation, SimCheck.Answers, $"answer {answered} came to request {correlation}");
            answer.Tags();
            Cluster.Trace(Node.Index, "kafka-answer", (ulong)length);
            done(answer);
        }
    }

    protected override void Ended()
    {
        while (_awaited.TryDequeue(out (int, bool, Action<WireReader?> Done) awaited)) { awaited.Done(null); }
    }
}
