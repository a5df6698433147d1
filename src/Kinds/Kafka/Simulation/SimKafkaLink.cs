using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Wire;
using Quorate.Simulation;
using Quorate.Simulation.Etcd;

namespace Quorate.Kafka.Simulation;

/// <summary>
/// A client's connection to the Kafka door of one node. Requests arrive in order, and may be many before the first answer. It ends with the node, by the fault that breaks
/// connections, or when the client has waited too long for an answer; what it had sent before may arrive all the same, much later.
/// </summary>
internal sealed class SimKafkaLink
{
    private readonly SimCluster _cluster;
    private readonly SimKafkaServer _server;
    private readonly Prng _random;
    private readonly int _client;
    private readonly int _life;
    private readonly long _connection;
    private readonly Queue<(int Correlation, bool IsFlexible, Action<WireReader?> Done)> _awaited = [];
    private readonly List<byte> _came = [];
    private SimSocket? _socket;
    private int _requests;
    private long _lastThere;
    private long _lastHere;
    private bool _isCut;

    private SimKafkaLink(SimKafkaDoor door, int client, SimKafkaServer server, Prng random)
    {
        (_cluster, _client, _server, _random) = (door.Cluster, client, server, random);
        _life = server.Node.Lives;
        _connection = server.Node.Connect(() => Here(End));
        There(() =>
        {
            _socket = server.Accept(Answer, () => Here(End));
            if (_socket is null) { Here(End); }
        });
    }

    /// <summary>True once it is of no more use.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Connects to a node; null if that cannot be reached.</summary>
    /// <param name="door">The keyspace's ports.</param>
    /// <param name="client">The client's number; see <see cref="SimClientLinks"/>.</param>
    /// <param name="place">The node's position.</param>
    /// <param name="random">Choices and delays.</param>
    public static SimKafkaLink? TryOpen(SimKafkaDoor door, int client, int place, Prng random) =>
        door.Servers[place].Node.Core is not null && door.Cluster.ClientLinks.Reaches?.Invoke(client, place) != false ? new(door, client, door.Servers[place], random) : null;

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
        request.String("simulated");
        request.IsFlexible = version >= api.Flexible;
        request.Tags();
        write(request);
        request.End();
        byte[] bytes = request.Bytes.ToArray();

        if (done is not null) { Await(correlation, request.IsFlexible, patienceMicros, done); }
        if (!IsReached) { return; }
        if (_random.Below(100) < _cluster.ClientLinks.LoseRequestPercent)
        {
            _cluster.Strike("K1", "request-lost", _server.Node.Index);
            Here(End);
            return;
        }

        if (_random.Chance(_cluster.ClientLinks.HoldPerMille, 1000)) { Hold(patienceMicros); }
        There(() => _socket?.Receive(bytes));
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
        _cluster.After(patienceMicros, () =>
        {
            if (!isAnswered) { End(); }
        });
    }

    // And all behind it.
    private void Hold(long patienceMicros)
    {
        long micros = _random.Between(0, _cluster.ClientLinks.LongestHeldMicros);
        _lastThere = Math.Max(_lastThere, _cluster.Now + micros);
        if (micros > patienceMicros) { _cluster.Strike("K1", "request-late", _server.Node.Index); }
    }

    private bool IsReached => _cluster.ClientLinks.Reaches?.Invoke(_client, _server.Node.Index) != false;

    private long Delay() => _random.Between(_cluster.Options.MinDelayMicros, _cluster.Options.MaxDelayMicros);

    // At the node, after what was sent before.
    private void There(Action action)
    {
        _lastThere = Math.Max(_lastThere, _cluster.Now + Delay());
        _cluster.After(_lastThere - _cluster.Now, () =>
        {
            if (_server.Node.Lives == _life) { _server.Node.Do(_ => action()); }
        });
    }

    // At the client, after what was sent before: the node's death does not take it back.
    private void Here(Action action)
    {
        _lastHere = Math.Max(_lastHere, _cluster.Now + Delay());
        _cluster.After(_lastHere - _cluster.Now, () =>
        {
            if (!IsOver) { action(); }
        });
    }

    private void Answer(byte[] bytes)
    {
        if (_isCut) { return; }
        _isCut = !IsReached;
        if (!_isCut && _random.Below(100) < _cluster.ClientLinks.LoseAnswerPercent)
        {
            _cluster.Strike("K1", "answer-lost", _server.Node.Index);
            _isCut = true;
            Here(End);
        }

        if (!_isCut) { Here(() => Take(bytes)); }
    }

    private void Take(byte[] bytes)
    {
        _came.AddRange(bytes);
        while (!IsOver && _came.Count >= 4)
        {
            byte[] all = [.. _came];
            int length = BinaryPrimitives.ReadInt32BigEndian(all);
            if (all.Length < 4 + length) { return; }
            _came.RemoveRange(0, 4 + length);
            _cluster.Demand(_awaited.Count > 0, SimCheck.Answers, "an answer came to no request");
            (int correlation, bool isFlexible, Action<WireReader?> done) = _awaited.Dequeue();
            var answer = new WireReader(all.AsMemory(4, length)) { IsFlexible = isFlexible };
            int answered = answer.Int32();
            _cluster.Demand(answered == correlation, SimCheck.Answers, $"answer {answered} came to request {correlation}");
            answer.Tags();
            _cluster.Trace(_server.Node.Index, "kafka-answer", (ulong)length);
            done(answer);
        }
    }

    private void End()
    {
        if (IsOver) { return; }
        IsOver = true;
        _server.Node.HangUp(_connection);
        There(() =>
        {
            _socket?.Close();
            _socket?.Dispose();
        });
        while (_awaited.TryDequeue(out (int, bool, Action<WireReader?> Done) awaited)) { awaited.Done(null); }
    }
}
