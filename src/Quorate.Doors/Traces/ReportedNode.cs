using System.Net.Sockets;
using Quorate.Node.Peers;

namespace Quorate.Doors.Traces;

/// <summary>A node to ask.</summary>
/// <param name="Name">What it is called; its id in the state.</param>
/// <param name="Address">Where it listens for peers; null if that is not known.</param>
public sealed record ReportedNode(string Name, PeerAddress? Address)
{
    /// <summary>It is the one that asks.</summary>
    public bool IsSelf { get; init; }
}

/// <summary>Asks a node and blocks until it answers. The answer to an unknown question is empty.</summary>
/// <exception cref="IOException">No answer came.</exception>
/// <exception cref="SocketException">Nobody listens there.</exception>
public delegate ReadOnlyMemory<byte> ReportAsk(ReportedNode node, ReadOnlyMemory<byte> question);
