using System.Collections.Immutable;
using System.Net.Sockets;
using Quorate.Core;

namespace Quorate.Node.Peers;

/// <summary>
/// Peer connections, separate from the links that carry Raft messages, on which a node forwards requests for shards
/// that it does not hold. The forwarding node dials. The callers define the protocol on them.
/// </summary>
public interface ICallConnections
{
    /// <summary>The other members that this node knows, starting with the connected ones.</summary>
    ImmutableArray<NodeId> Peers { get; }

    /// <summary>The handler for incoming connections. While it is null, the handshake declines them.</summary>
    Action<CallConnection>? AcceptHandler { set; }

    /// <summary>
    /// Connects to a member. It blocks for at most one handshake timeout for each of the member's addresses.
    /// </summary>
    /// <returns>Null if the member is unreachable or serves no such connections, as in older releases.</returns>
    CallConnection? Connect(NodeId peer);
}

/// <summary>
/// A connection for forwarded requests, after its handshake. Its recipient must close it. The accepting side sends
/// first.
/// </summary>
/// <param name="Peer">The member at the other end.</param>
/// <param name="Socket">The connected socket.</param>
/// <param name="Stream">The TLS or plaintext stream, which owns the socket.</param>
public sealed record CallConnection(NodeId Peer, Socket Socket, Stream Stream)
{
    /// <summary>True if there is no TLS, so the socket may be used directly.</summary>
    public bool IsPlaintext => Stream is NetworkStream;
}
