using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Quorate.Core;

namespace Quorate.Node.Peers;

/// <summary>Where a peer listens.</summary>
/// <param name="Node">The peer.</param>
/// <param name="Host">The host name or IP address.</param>
/// <param name="Port">The TCP port, from 1 to 65,535.</param>
/// <param name="IsTls">True if the peer uses TLS on this port.</param>
public sealed record PeerAddress(NodeId Node, string Host, int Port, bool IsTls = false)
{
    /// <summary>
    /// The peer's next address, which is dialed if this address fails; null if there is no further address.
    /// </summary>
    public PeerAddress? Next { get; init; }

    /// <summary>The address as <c>host:port</c>. An IPv6 address is enclosed in brackets.</summary>
    public string HostAndPort => Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";

    /// <summary>This address, followed by all addresses in the <see cref="Next"/> chain.</summary>
    public IEnumerable<PeerAddress> All
    {
        get
        {
            for (PeerAddress? address = this; address is not null; address = address.Next) { yield return address; }
        }
    }
}

/// <summary>
/// Creates the stream that carries frames. This is the only place where TLS is added; see <see cref="PeerTls"/>.
/// </summary>
/// <param name="socket">The connected socket, which the stream then owns.</param>
/// <param name="dialed">
/// The address that was dialed; null on the accepting side, which does not know the peer yet.
/// </param>
/// <exception cref="IOException">The stream could not be established. The caller must close the socket.</exception>
public delegate Stream PeerStreamFactory(Socket socket, PeerAddress? dialed);

/// <summary>The timeouts and limits of the links between nodes. They are read once, when the node starts.</summary>
public sealed record PeerOptions
{
    /// <summary>The address to listen on. Port 0 selects any free port, for tests.</summary>
    public required IPEndPoint Listen { get; init; }

    /// <summary>Further addresses to listen on. Default: none.</summary>
    public ImmutableArray<IPEndPoint> AdditionalListen { get; init; } = [];

    /// <summary>
    /// The maximum size of a frame. Default: 64 MiB, which is more than a node sends and still safe to allocate.
    /// </summary>
    public int MaxFrameBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// The maximum total size of the normal-priority (bulk) frames that are queued for one peer. Further frames are
    /// dropped. High-priority (system) frames have a separate queue of the same size. Default: 64 MiB.
    /// </summary>
    public int SendQueueBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// The maximum total size of one peer's frames that wait for the event loops. At this limit, the node stops reading
    /// from the peer's connection. Small frames may exceed the limit by a sixteenth, and a single frame of any size is
    /// accepted if no other frame is waiting. Default: 1/32 of the memory, from 64 MiB to 256 MiB.
    /// </summary>
    public int ReceiveQueueBytes { get; init; } = ServerMemory.PeerFrameBudget;

    /// <summary>
    /// The time limit for connecting and the handshake. Default: 2 s, which allows for two round trips and a lost
    /// packet.
    /// </summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>A connection that has sent nothing for this long sends a ping. Default: 500 ms.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// A connection is closed if nothing arrives, or nothing can be sent, for this long. Default: 3 s, which is six
    /// ping intervals.
    /// </summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The minimum backoff before a reconnect. The backoff doubles, with jitter. Default: 50 ms.</summary>
    public TimeSpan MinReconnectDelay { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The maximum backoff before a reconnect. Default: 1 s, which is one election timeout.</summary>
    public TimeSpan MaxReconnectDelay { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The maximum number of incoming connections that have not completed the handshake. Default: 32.
    /// </summary>
    public int MaxUnidentified { get; init; } = 32;

    /// <summary>
    /// The minimum time between two log lines of one kind about one peer. Connects and disconnects may be logged twelve
    /// times as often. Default: 1 minute.
    /// </summary>
    public TimeSpan LogInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Answers a question (a one-off request on the peer port) from a caller that need not be a peer
    /// (<see cref="PeerInquiry"/>). The handler must be thread-safe, and must return at most
    /// <see cref="MaxAnswerBytes"/> bytes. Default: null, which refuses questions.
    /// </summary>
    public Func<ReadOnlyMemory<byte>, byte[]>? QuestionHandler { get; init; }

    /// <summary>
    /// Answers the questions that only members may ask, and returns null for all other questions. The handler is not
    /// called for a caller whose TLS certificate matches no member's host. Default: null, which means that there are no
    /// such questions.
    /// </summary>
    public Func<ReadOnlyMemory<byte>, byte[]?>? MemberQuestionHandler { get; init; }

    /// <summary>The maximum size of an answer. The names and addresses of all members fit easily.</summary>
    public const int MaxAnswerBytes = 256 * 1024;

    /// <summary>Creates the stream for a socket. Default: plain TCP.</summary>
    public PeerStreamFactory Streams { get; init; } = static (socket, _) => new NetworkStream(socket, ownsSocket: true);

    /// <summary>Returns a message for the operator about each invalid option.</summary>
    public IEnumerable<string> Problems()
    {
        if (MaxFrameBytes is < 64 * 1024 or > 1024 * 1024 * 1024)
        {
            yield return $"peer.maxFrameBytes is {MaxFrameBytes}; it must be from 65536 to 1073741824.";
        }

        if (SendQueueBytes < MaxFrameBytes || SendQueueBytes > 1024 * 1024 * 1024)
        {
            yield return $"peer.sendQueueBytes is {SendQueueBytes}; it must be from peer.maxFrameBytes, {MaxFrameBytes}, to 1073741824.";
        }

        if (ReceiveQueueBytes < 64 * 1024)
        {
            yield return $"peer.receiveQueueBytes is {ReceiveQueueBytes}; the minimum is 65536.";
        }

        if (HandshakeTimeout <= TimeSpan.Zero || HandshakeTimeout > TimeSpan.FromMinutes(1))
        {
            yield return $"peer.handshakeTimeout is {HandshakeTimeout}; it must be above 0 and at most 1 minute.";
        }

        if (PingInterval <= TimeSpan.Zero || IdleTimeout < 2 * PingInterval || IdleTimeout > TimeSpan.FromHours(1))
        {
            yield return $"peer.idleTimeout is {IdleTimeout}; it must be at least twice peer.pingInterval, {PingInterval}, " +
                "and at most 1 hour, so that one late ping does not end a connection.";
        }

        if (MinReconnectDelay <= TimeSpan.Zero || MaxReconnectDelay < MinReconnectDelay ||
            MaxReconnectDelay > TimeSpan.FromHours(1))
        {
            yield return $"peer.minReconnectDelay is {MinReconnectDelay} and peer.maxReconnectDelay " +
                $"{MaxReconnectDelay}; 0 < min <= max <= 1 hour must hold.";
        }

        if (MaxUnidentified < 1) { yield return $"peer.maxUnidentified is {MaxUnidentified}; the minimum is 1."; }
    }
}
