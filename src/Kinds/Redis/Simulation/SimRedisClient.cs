using System.Text;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// A client of the Redis door with one connection at a time, to any node. Bytes arrive in order, each way, and in pieces; the connection ends with the node, by the fault that breaks
/// connections, or when the client waits no longer.
/// </summary>
/// <param name="door">The keyspace's ports.</param>
/// <param name="random">Choices and delays.</param>
/// <param name="endpoint">Position of the only node that it uses; null: any.</param>
internal sealed class SimRedisClient(SimRedisDoor door, Prng random, int? endpoint = null)
{
    private readonly int _number = door.Cluster.ClientLinks.NextClient();
    private Link? _link;

    /// <summary>True if it has a connection that it has used already.</summary>
    public bool IsConnected => _link is { IsOver: false };

    /// <summary>Takes the text of each message. Default: the client does not subscribe.</summary>
    public Action<string>? Received { get; init; }

    /// <summary>Sends commands, together. One call at a time.</summary>
    /// <param name="commands">The words of each.</param>
    /// <param name="patienceMicros">How long it waits for the replies.</param>
    /// <param name="done">Takes the replies, in an event of its own: fewer than there are commands if the connection has ended; null if none was sent.</param>
    public void Send(IReadOnlyList<string[]> commands, long patienceMicros, Action<IReadOnlyList<object?>?> done)
    {
        if (!IsConnected)
        {
            int place = endpoint ?? random.Below(door.Servers.Length);
            if (!Reaches(place))
            {
                door.Cluster.After(Delay(), () => done(null));
                return;
            }

            _link = new Link(this, door.Servers[place]);
        }

        _link!.Send(commands, patienceMicros, done);
    }

    /// <summary>Closes its connection.</summary>
    public void Close()
    {
        if (IsConnected) { _link!.End(); }
    }

    private bool Reaches(int place) => door.Servers[place].Node.Core is not null && door.Cluster.ClientLinks.Reaches?.Invoke(_number, place) != false;

    private long Delay() => random.Between(door.Cluster.Options.MinDelayMicros, door.Cluster.Options.MaxDelayMicros);

    private sealed class Link
    {
        private readonly SimRedisClient _client;
        private readonly SimCluster _cluster;
        private readonly SimRedisServer _server;
        private readonly int _life;
        private readonly long _connection;
        private readonly List<byte> _came = [];
        private readonly List<object?> _replies = [];
        private SimSocket? _socket;
        private Action<IReadOnlyList<object?>?>? _done;
        private int _awaited;
        private int _calls;
        private long _lastThere;
        private long _lastHere;
        private bool _isCut;

        public Link(SimRedisClient client, SimRedisServer server)
        {
            _client = client;
            _cluster = client.Door.Cluster;
            _server = server;
            _life = server.Node.Lives;
            _connection = server.Node.Connect(() => Here(End));
            There(() =>
            {
                _socket = server.Accept(Answer, () => Here(End));
                if (_socket is null) { Here(End); }
            });
        }

        public bool IsOver { get; private set; }

        public void Send(IReadOnlyList<string[]> commands, long patienceMicros, Action<IReadOnlyList<object?>?> done)
        {
            _done = done;
            _awaited = commands.Count;
            _replies.Clear();
            int call = ++_calls;
            _cluster.After(patienceMicros, () =>
            {
                if (_calls == call && _done is not null) { End(); }
            });
            if (!_client.Reaches(_server.Node.Index)) { return; }
            if (_client.Random.Below(100) < _cluster.ClientLinks.LoseRequestPercent)
            {
                _cluster.Strike("K1", "request-lost", _server.Node.Index);
                Here(End);
                return;
            }

            var bytes = new StringBuilder();
            foreach (string[] words in commands)
            {
                bytes.Append('*').Append(words.Length).Append("\r\n");
                foreach (string word in words) { bytes.Append('$').Append(word.Length).Append("\r\n").Append(word).Append("\r\n"); }
            }

            byte[] all = Encoding.Latin1.GetBytes(bytes.ToString());
            int cut = _client.Random.Chance(1, 4) ? _client.Random.Below(all.Length) : 0;
            if (cut > 0) { There(() => _socket?.Receive(all[..cut])); }
            There(() => _socket?.Receive(all[cut..]));
        }

        // At the node, after what was sent before.
        private void There(Action action)
        {
            _lastThere = Math.Max(_lastThere, _cluster.Now + _client.Delay());
            _cluster.After(_lastThere - _cluster.Now, () =>
            {
                if (_server.Node.Lives == _life) { _server.Node.Do(_ => action()); }
            });
        }

        // At the client, after what was sent before: the node's death does not take it back.
        private void Here(Action action)
        {
            _lastHere = Math.Max(_lastHere, _cluster.Now + _client.Delay());
            _cluster.After(_lastHere - _cluster.Now, () =>
            {
                if (!IsOver) { action(); }
            });
        }

        private void Answer(byte[] bytes)
        {
            if (_isCut) { return; }
            _isCut = !_client.Reaches(_server.Node.Index);
            if (_isCut && _client.Received is not null) { Here(End); } // A subscriber has no timeout.
            if (!_isCut && _client.Random.Below(100) < _cluster.ClientLinks.LoseAnswerPercent)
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
            byte[] all = [.. _came];
            int at = 0;
            while (at < all.Length && SimReply.TryRead(all, ref at, out object? reply))
            {
                if (reply is object?[] and ["message" or "pmessage" or "smessage", .., string text])
                {
                    _client.Received!(text);
                }
                else { _replies.Add(reply); }
            }

            _came.RemoveRange(0, at);
            _cluster.Demand(_replies.Count <= _awaited, SimCheck.Answers, $"{_replies.Count} replies to {_awaited} commands");
            if (_replies.Count == _awaited && _done is not null) { Finish(); }
        }

        public void End()
        {
            IsOver = true;
            _server.Node.HangUp(_connection);
            There(() =>
            {
                _socket?.Close();
                _socket?.Dispose();
            });
            if (_done is not null) { Finish(); }
        }

        private void Finish()
        {
            Action<IReadOnlyList<object?>?> done = _done!;
            _done = null;
            _cluster.Trace(_server.Node.Index, "replies", (ulong)_replies.Count);
            done([.. _replies]);
        }
    }

    private SimRedisDoor Door => door;

    private Prng Random => random;
}
