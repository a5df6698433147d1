using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>
/// A client's connection to the door of one node. Bytes arrive in order. The connection ends with the node, by a fault,
/// or when the client gives up; what the client had sent may still arrive much later.
/// </summary>
internal abstract class SimClientLink
{
    private readonly Prng _random;
    private readonly int _client;
    private readonly int _life;
    private readonly long _connection;
    private SimSocket? _socket;
    private long _lastThere;
    private long _lastHere;
    private bool _isCut;

    protected SimClientLink(SimCluster cluster, int client, SimDoorServer server, Prng random)
    {
        (Cluster, _client, Node, _random) = (cluster, client, server.Node, random);
        _life = Node.Lives;
        _connection = Node.Connect(() => Here(End));
        There(() =>
        {
            _socket = server.Accept(Answer, () => Here(End));
            IsRefused = _socket is null;
            if (IsRefused) { Here(End); }
        });
    }

    /// <summary>True once the connection has ended.</summary>
    public bool IsOver { get; private set; }

    /// <summary>True if the node did not accept the connection, so that no request has reached the door.</summary>
    protected bool IsRefused { get; private set; }

    protected SimCluster Cluster { get; }

    protected SimNode Node { get; }

    /// <summary>How many of 1,000 transmissions are held back.</summary>
    protected virtual int HoldPerMille => Cluster.ClientLinks.HoldPerMille;

    private bool IsReached => Cluster.ClientLinks.Reaches?.Invoke(_client, Node.Index) != false;

    /// <summary>True if a client, given by its number, can connect to a node now.</summary>
    public static bool CanOpen(SimCluster cluster, int client, SimNode node) =>
        node is { Core: not null, HasLeft: false } && cluster.ClientLinks.Reaches?.Invoke(client, node.Index) != false;

    /// <summary>Sends bytes, which may be lost or delayed.</summary>
    /// <param name="bytes">A request or a part of one.</param>
    /// <param name="patienceMicros">The client's timeout. A longer delay counts as a fault.</param>
    /// <returns>False if the bytes are lost.</returns>
    protected bool Transmit(byte[] bytes, long patienceMicros)
    {
        if (!IsReached) { return false; }
        if (Node.HasLeft)
        {
            Here(End);
            return false;
        }

        if (_random.Below(100) < Cluster.ClientLinks.LoseRequestPercent)
        {
            Cluster.Strike("K1", "request-lost", Node.Index);
            Here(End);
            return false;
        }

        if (_random.Chance(HoldPerMille, 1000)) { Hold(patienceMicros); }
        There(() => _socket?.Receive(bytes));
        return true;
    }

    /// <summary>Delays the next bytes and all that follow them.</summary>
    protected void Pause(long micros) => _lastThere = Math.Max(_lastThere, Cluster.Now + micros);

    /// <summary>Fills the server's send buffer, so that its flushes wait, or empties it.</summary>
    protected void SetFull(bool isFull) => There(() => _socket?.SetFull(isFull));

    /// <summary>The server has written bytes, which may never reach the client. Only checks may use this.</summary>
    protected virtual void Written(byte[] bytes)
    {
    }

    /// <summary>Closes the connection at the client.</summary>
    protected void End()
    {
        if (IsOver) { return; }
        IsOver = true;
        Node.HangUp(_connection);
        There(() =>
        {
            _socket?.Close();
            _socket?.Dispose();
        });
        Ended();
    }

    /// <summary>Bytes of the server have reached the client.</summary>
    protected abstract void Take(byte[] bytes);

    /// <summary>No further response will arrive.</summary>
    protected abstract void Ended();

    private void Hold(long patienceMicros)
    {
        long micros = _random.Between(0, Cluster.ClientLinks.LongestHeldMicros);
        Pause(micros);
        if (micros > patienceMicros) { Cluster.Strike("K1", "request-late", Node.Index); }
    }

    private long Delay() => _random.Between(Cluster.Options.MinDelayMicros, Cluster.Options.MaxDelayMicros);

    // Runs at the node, after what was sent before.
    private void There(Action action)
    {
        _lastThere = Math.Max(_lastThere, Cluster.Now + Delay());
        Cluster.ClientLinks.LastArrival = Math.Max(Cluster.ClientLinks.LastArrival, _lastThere);
        Cluster.After(_lastThere - Cluster.Now, () =>
        {
            if (Node.Lives == _life) { Node.Do(_ => action()); }
        });
    }

    // Runs at the client, after what was sent before, even if the node has died since.
    private void Here(Action action)
    {
        _lastHere = Math.Max(_lastHere, Cluster.Now + Delay());
        Cluster.After(_lastHere - Cluster.Now, () =>
        {
            if (!IsOver) { action(); }
        });
    }

    private void Answer(byte[] bytes)
    {
        Written(bytes);
        if (_isCut) { return; }
        _isCut = !IsReached;
        if (!_isCut && _random.Below(100) < Cluster.ClientLinks.LoseAnswerPercent)
        {
            Cluster.Strike("K1", "answer-lost", Node.Index);
            _isCut = true;
            Here(End);
        }

        if (!_isCut) { Here(() => Take(bytes)); }
    }
}
