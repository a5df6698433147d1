using Quorate.Core;
using Quorate.Node.Peers;

namespace Quorate.Lab.Processes;

/// <summary>The links between the nodes of <c>dev</c>: a relay before the peer port of each, under whose port the others know it.</summary>
internal sealed class PeerLinks : IDisposable
{
    private readonly Way[,] _ways;
    private readonly Relay[] _relays;

    /// <summary>Listens from now on.</summary>
    /// <param name="ports">Of each node: where the others call it, and where it listens now.</param>
    /// <param name="indexOf">Which node has this id; -1: none.</param>
    public PeerLinks((int Known, Func<int> Own)[] ports, Func<NodeId, int> indexOf)
    {
        _ways = new Way[ports.Length, ports.Length];
        for (int i = 0; i < ports.Length; i++)
        {
            for (int j = 0; j < ports.Length; j++) { _ways[i, j] = new Way(); }
        }

        _relays = [.. ports.Select((port, called) => new Relay(port.Known, port.Own, start => LinkOf(start, called, indexOf)))];
    }

    /// <summary>What one node sends to another.</summary>
    public Way this[int from, int to] => _ways[from, to];

    /// <summary>Where the others call a node; for a port 0 the one that the system has chosen.</summary>
    public int PortOf(int node) => _relays[node].Port;

    /// <summary>Breaks the connection between two nodes. One of them has called, the other was called.</summary>
    public void Reset(int one, int other)
    {
        foreach ((int caller, int called) in new[] { (one, other), (other, one) })
        {
            _relays[called].Reset(Link(caller, called));
            _relays[called].Reset(Link(caller, called) with { IsSingle = false }); // Their connections for calls.
        }
    }

    /// <summary>All links are whole.</summary>
    public void Mend()
    {
        foreach (Way way in _ways) { way.Fault = null; }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Relay relay in _relays) { relay.Dispose(); }
    }

    private RelayedLink Link(int caller, int called) => new(_ways[caller, called], _ways[called, caller], IsSingle: true);

    // Who only asks something, as each does who starts, is no peer yet, and does not say who it is.
    private RelayedLink? LinkOf(ReadOnlySpan<byte> start, int called, Func<NodeId, int> indexOf) => PeerHandshake.PeekCaller(start) is not var (id, isForCalls)
        ? null
        : indexOf(id) is >= 0 and var caller && caller != called ? Link(caller, called) with { IsSingle = !isForCalls } : new(new Way(), new Way(), IsSingle: false);
}
