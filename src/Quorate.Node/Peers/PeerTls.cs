using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Quorate.Node.Tls;

namespace Quorate.Node.Peers;

// The TLS handshake between two nodes failed. The kind is a label for counting failures and limiting log lines.
internal sealed class PeerTlsException(string kind, string text, Exception? inner = null) : IOException(text, inner)
{
    public string Kind { get; } = kind;
}

/// <summary>
/// TLS for peer connections, with blocking handshakes. The dialer checks that the listener's certificate is valid for
/// the host that it dialed, unless <see cref="TlsIdentity.SkipsServerVerification"/> is set. The listener authenticates
/// the dialer only if <see cref="TlsIdentity.RequiresClientCertificate"/> is set. The dialer's certificate must then
/// come from the peers' certificate authority (CA), and be valid for the host of the member that the dialer claims to
/// be. A certificate that the same CA issued for another host therefore cannot act as a peer.
/// </summary>
/// <remarks>
/// The socket is closed if the handshake does not finish within <see cref="PeerOptions.HandshakeTimeout"/>.
/// </remarks>
public static class PeerTls
{
    private const byte HandshakeRecord = 0x16; // RFC 8446, 5.1.

    /// <summary>Returns a node's stream factory.</summary>
    /// <param name="certificates">The node's certificates.</param>
    /// <param name="listensWithTls">
    /// True if the node accepts peers with TLS, because its own peer URL is https. Each peer's address decides whether
    /// it is dialed with TLS.
    /// </param>
    public static PeerStreamFactory Streams(
        CertificateReloader certificates, bool listensWithTls) => (socket, dialed) =>
        dialed is { IsTls: true } ? Dial(socket, dialed, certificates)
        : dialed is null && listensWithTls ? Accept(socket, certificates)
        : new NetworkStream(socket, ownsSocket: true);

    // Returns the reason why a dialer cannot be the member that it claims to be, or null. A dialer that was not
    // required to present a certificate is trusted, as on a plaintext link.
    internal static string? FindHostMismatch(Stream stream, PeerAddress member) =>
        stream is SslStream { RemoteCertificate: X509Certificate2 certificate } && !member.All.Any(address => TlsMaterial.MatchesHost(certificate, address.Host))
            ? $"the certificate '{certificate.Subject}' is for {TlsMaterial.HostsOf(certificate)}, not for "
                + $"{string.Join(" or ", member.All.Select(static a => a.Host))}, the address of {member.Node}"
            : null;

    // False if the caller's certificate is not valid for any member's host. An example is a client certificate from the
    // same certificate authority.
    internal static bool MayBeMember(Stream stream, IEnumerable<PeerAddress> members) =>
        stream is not SslStream { RemoteCertificate: not null }
        || members.Any(member => FindHostMismatch(stream, member) is null);

    private static SslStream Dial(Socket socket, PeerAddress peer, CertificateReloader certificates)
    {
        TlsRejection? rejection = null;
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        try
        {
            stream.AuthenticateAsClient(
                certificates.ForClient(peer.Host, o => rejection = o, RevocationTracker(socket, certificates)));
            return stream;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            stream.Dispose();
            throw WrapFailure(rejection, e, "the peer aborted the TLS handshake; check its log, and that it uses TLS");
        }
    }

    private static SslStream Accept(Socket socket, CertificateReloader certificates)
    {
        RefusePlaintext(socket);
        TlsRejection? rejection = null;
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        try
        {
            stream.AuthenticateAsServer(
                certificates.ForServer(o => rejection = o, RevocationTracker(socket, certificates)));
            return stream;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            stream.Dispose();
            throw WrapFailure(rejection, e, "the connecting peer aborted the TLS handshake; check its log");
        }
    }

    // Returns a callback that registers the connection, so that the socket is shut down if the peer's certificate is
    // revoked. The shutdown wakes the socket's owner, which then closes the socket.
    private static Action<RemoteChain> RevocationTracker(Socket socket, CertificateReloader certificates) =>
        chain => certificates.Track(chain, () => socket.SafeHandle.IsClosed, () =>
        {
            try
            {
                socket.Shutdown(SocketShutdown.Both);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The connection has just ended.
            }
        });

    // A node that connects without TLS gets a refusal in plaintext. Its operator would otherwise see only a broken
    // connection.
    private static void RefusePlaintext(Socket socket)
    {
        Span<byte> start = stackalloc byte[4];
        if (Peek(socket, start) == 0)
        {
            throw new PeerProtocolException("the connection was closed before any data arrived");
        }

        if (start[0] == HandshakeRecord) { return; }
        while (Peek(socket, start) is > 0 and < 4) { Thread.Sleep(1); } // The handshake's deadline ends this loop.
        if (!PeerHandshake.IsPlaintext(start))
        {
            throw new PeerTlsException("not-tls", "this port requires TLS, but the received data is not TLS");
        }

        string text = "this member's peer URL is https://, but the peer connected without TLS";
        using (var plain = new NetworkStream(socket, ownsSocket: false))
        {
            PeerHandshake.Refuse(plain, withMagic: true, PeerRefusal.TlsRequired, text);
        }

        // Unread bytes would make the kernel send a reset, which can overtake the refusal.
        socket.Shutdown(SocketShutdown.Send);
        Span<byte> rest = stackalloc byte[512];
        while (socket.Receive(rest) > 0)
        {
            // Discard the input until the dialer closes the connection.
        }

        throw new PeerRefusedException(PeerRefusal.TlsRequired, text);
    }

    private static int Peek(Socket socket, Span<byte> into) => socket.Receive(into, SocketFlags.Peek);

    // Wraps any exception from the TLS library, because remote input may close the connection but must never stop the
    // node.
    private static PeerTlsException WrapFailure(TlsRejection? rejection, Exception e, string fallbackMessage)
    {
        if (rejection is var (kind, text)) { return new PeerTlsException(kind, text, e); }
        Exception cause = e.GetBaseException();
        return cause is AuthenticationException || cause.Message.Contains("alert", StringComparison.Ordinal) || cause.Message.Contains("SSL", StringComparison.Ordinal)
            ? new PeerTlsException("tls-handshake", $"TLS: {cause.Message}", e)
            : new PeerTlsException("tls-handshake", fallbackMessage, e);
    }
}
