using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node.Logging;

namespace Quorate.Node.Peers;

/// <summary>
/// Sends a one-off request (a question) to a node's peer port, without being a peer of that node. A joining node uses
/// this class, because the joining node knows no node IDs yet, not even its own.
/// </summary>
/// <remarks>
/// TLS applies as on other peer connections. If the node requires certificates, the caller needs one from the peers'
/// certificate authority (CA).
/// </remarks>
public static class PeerInquiry
{
    /// <summary>Sends a question, and blocks until the answer arrives.</summary>
    /// <param name="streams">Creates the plaintext or TLS stream, in the same way as for peer links.</param>
    /// <param name="address">The node's peer address. The node ID in the address is ignored.</param>
    /// <param name="question">At most 512 bytes, which this class does not interpret.</param>
    /// <param name="timeout">The time limit for the whole exchange.</param>
    /// <exception cref="IOException">No answer arrived.</exception>
    /// <exception cref="SocketException">The connection could not be established.</exception>
    public static ReadOnlyMemory<byte> Query(PeerStreamFactory streams, PeerAddress address, ReadOnlyMemory<byte> question, TimeSpan timeout)
    {
        ArgumentNullException.ThrowIfNull(streams);
        ArgumentNullException.ThrowIfNull(address);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using var connection = new PeerConnection(socket, timeout);
        try
        {
            Platform.DisableLoopbackSynRetries(socket, address.Host);
            socket.Connect(address.Host, address.Port);
            connection.Open(streams(socket, address));
            return PeerHandshake.Query(connection.Stream, connection.Reader, question.Span);
        }
        catch (Exception e) when (connection.IsClosed && PeerErrors.IsConnectionError(e))
        {
            // The deadline closed the socket, and the blocked call reports that with an arbitrary error.
            throw new IOException($"no answer from {address.HostAndPort} in time", e);
        }
    }

    /// <summary>
    /// Answers questions on the peer port of a server whose node has not started yet. All other connections are
    /// refused.
    /// </summary>
    /// <param name="options">The addresses to listen on, and the <see cref="PeerOptions.QuestionHandler"/>.</param>
    /// <param name="log">Receives refusals and failures.</param>
    /// <returns>The listener. Disposing the listener closes the port.</returns>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static IDisposable Listen(PeerOptions options, INodeLog log)
    {
        ArgumentNullException.ThrowIfNull(options);
        var network = new PeerNetwork(PeerIdentity.New(default, NodeId.None), options, new NullReceiver(log), log);
        network.Start();
        return network;
    }

    private sealed class NullReceiver(INodeLog log) : IPeerReceiver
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
