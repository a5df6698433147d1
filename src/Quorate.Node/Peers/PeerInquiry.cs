using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node.Logging;

namespace Quorate.Node.Peers;

/// <summary>Asks a node something over its peer port, without being its peer: a node that joins knows nobody's id yet, its own neither.</summary>
/// <remarks>TLS as on links: where certificates are demanded, one of the peers' authority is needed to ask.</remarks>
public static class PeerInquiry
{
    /// <summary>Asks, and waits for the answer. Blocks.</summary>
    /// <param name="streams">As for links.</param>
    /// <param name="address">Where the node listens for peers; its id is not looked at.</param>
    /// <param name="question">At most 512 bytes; opaque here.</param>
    /// <param name="timeout">For all of it.</param>
    /// <exception cref="IOException">No answer came.</exception>
    /// <exception cref="SocketException">Nobody listens there.</exception>
    public static ReadOnlyMemory<byte> Ask(PeerStreamFactory streams, PeerAddress address, ReadOnlyMemory<byte> question, TimeSpan timeout)
    {
        ArgumentNullException.ThrowIfNull(streams);
        ArgumentNullException.ThrowIfNull(address);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using var connection = new PeerConnection(socket, timeout);
        try
        {
            Platform.FailFast(socket, address.Host);
            socket.Connect(address.Host, address.Port);
            connection.Open(streams(socket, address));
            return PeerHandshake.Ask(connection.Stream, connection.Reader, question.Span);
        }
        catch (Exception e) when (connection.IsClosed && PeerErrors.IsConnectionError(e))
        {
            // The deadline closed the socket, and the blocked call reports that with an arbitrary error.
            throw new IOException($"no answer from {address.HostAndPort} in time", e);
        }
    }

    /// <summary>Answers questions on the peer port of a server that has no node yet. It refuses all links.</summary>
    /// <param name="options">Where to listen, and <see cref="PeerOptions.Answer"/>.</param>
    /// <param name="log">Receives refusals and failures.</param>
    /// <returns>Disposing it closes the port.</returns>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static IDisposable Listen(PeerOptions options, INodeLog log)
    {
        ArgumentNullException.ThrowIfNull(options);
        var network = new PeerNetwork(PeerIdentity.New(default, NodeId.None), options, new NoLinks(log), log);
        network.Start();
        return network;
    }

    private sealed class NoLinks(INodeLog log) : IPeerReceiver
    {
        public void Received(PeerLink link, PeerConnection connection, ReadOnlyMemory<byte> frame) =>
            link.Release(frame.Length);

        public void Disconnected(NodeId peer)
        {
        }

        public void Failed(Exception bug) =>
            log.Write(LogSeverity.Error, "peer-accept-failed", new LogField("reason", bug.ToString()));
    }
}
