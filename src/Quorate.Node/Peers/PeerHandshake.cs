using System.Security.Cryptography;
using System.Text;
using Quorate.Core;

namespace Quorate.Node.Peers;

// Why a node refuses another's connection. The numbers are sent; they never change.
internal enum PeerRefusal : byte
{
    Version = 1,
    WrongCluster = 2,
    WrongNode = 3,
    Self = 4,
    UnknownNode = 5,
    WrongDirection = 6,
    DuplicateNode = 7,

    // The only one that is sent in the clear by a node that speaks TLS.
    TlsRequired = 8,

    // The caller's certificate is valid, but not the one of the member it says it is.
    Certificate = 9,
}

// The other side told us why it will not talk to us.
internal sealed class PeerRefusedException(PeerRefusal reason, string detail) : IOException(detail)
{
    public PeerRefusal Reason { get; } = reason;
}

// What a connection carries. The numbers are sent; they never change.
internal enum PeerPurpose : byte
{
    Link = 0,
    Calls = 1,
    Bulk = 2,
}

// Who has called, and for what.
internal readonly record struct PeerCaller(PeerIdentity Identity, PeerPurpose Purpose);

// Who is at each end of a connection. An incarnation is one run of a process: it tells a restart, or a second process that
// was given the same id, from a second connection of the same process.
internal readonly record struct PeerIdentity(ClusterId Cluster, NodeId Node, ulong Incarnation)
{
    public static PeerIdentity New(ClusterId cluster, NodeId node) => new(cluster, node, PeerHandshake.NewNonce());
}

/*
 * Dialer: "QRPL", Hello(version, cluster, from, to, incarnation, nonce).
 * Acceptor: "QRPL", then Welcome(the same fields, and the dialer's nonce again) or Refusal(reason, text).
 * Dialer: Confirm(the acceptor's nonce again). Only then does the acceptor take frames, so that a recorded session, or what
 * is left of an old connection, cannot be played to it. None of this is authentication: that is mutual TLS's task (PeerTls).
 *
 * A connection for calls begins with a Question instead, ForCalls and the same fields, and the welcome is its Answer: a release that
 * does not know such connections answers with nothing, as to any question that it does not know.
 */
internal static class PeerHandshake
{
    public const int MaxPayload = 512;
    private const ushort Version = 1;
    private const byte ForCalls = 0x43; // The kind of the question. The purpose follows it.
    private const int PurposeBytes = 2;
    private static readonly byte[] Magic = "QRPL"u8.ToArray();

    // Whether what a connection starts with is this protocol, unencrypted.
    public static bool IsPlain(ReadOnlySpan<byte> start) => start.SequenceEqual(Magic);

    public static ulong NewNonce()
    {
        Span<byte> bytes = stackalloc byte[8];
        RandomNumberGenerator.Fill(bytes);
        return BitConverter.ToUInt64(bytes) | 1; // 0 is nobody's.
    }

    // Dialer's side. Returns the incarnation of the node that answered; 0 if it serves no calls.
    public static ulong Dial(
        Stream stream, LinkFrameReader reader, PeerIdentity self, NodeId peer, PeerPurpose purpose = PeerPurpose.Link)
    {
        bool isForCalls = purpose != PeerPurpose.Link;
        ulong nonce = NewNonce();
        Send(stream, withMagic: true, isForCalls ? LinkFrameKind.Question : LinkFrameKind.Hello, WriteHello(self, peer, nonce, purpose));

        ExpectMagic(reader);
        ReadOnlyMemory<byte> answer = Expect(reader, isForCalls ? LinkFrameKind.Answer : LinkFrameKind.Welcome);
        if (isForCalls && PurposeOf(answer.Span) != purpose) { return 0; }
        var bytes = new ByteReader(answer.Span[(isForCalls ? PurposeBytes : 0)..]);
        Hello welcome = ReadHello(ref bytes);
        ulong echo = bytes.U64();
        if (!bytes.AtEnd || echo != nonce) { throw new PeerProtocolException("the welcome does not answer our hello"); }
        if (welcome.Version != Version || welcome.Cluster != self.Cluster || welcome.From != peer || welcome.To != self.Node)
        {
            throw new PeerProtocolException(
                $"expected {peer} of {self.Cluster}, but {welcome.From} of {welcome.Cluster} answered");
        }

        var confirm = new ByteWriter(16);
        confirm.U64(welcome.Nonce);
        Send(stream, withMagic: false, LinkFrameKind.Confirm, confirm);
        return welcome.Incarnation;
    }

    // Dialer's side of a question: no links come of it.
    public static ReadOnlyMemory<byte> Ask(Stream stream, LinkFrameReader reader, ReadOnlySpan<byte> question)
    {
        var bytes = new ByteWriter(MaxPayload);
        bytes.Raw(question);
        Send(stream, withMagic: true, LinkFrameKind.Question, bytes);
        ExpectMagic(reader);
        return Expect(reader, LinkFrameKind.Answer, PeerOptions.MostAnswerBytes);
    }

    // Acceptor's side. Refusals are sent and thrown. Returns who called; null: it was a question, and is answered.
    public static PeerCaller? Accept(
        Stream stream, LinkFrameReader reader, PeerIdentity self, Func<NodeId, bool> isPeer,
        Func<ReadOnlyMemory<byte>, byte[]>? answer, Func<PeerPurpose, bool> takes)
    {
        ExpectMagic(reader);
        (LinkFrameKind kind, ReadOnlyMemory<byte> frame) = Read(reader, MaxPayload);
        PeerPurpose purpose = kind == LinkFrameKind.Question ? PurposeOf(frame.Span) : PeerPurpose.Link;
        bool isForCalls = purpose != PeerPurpose.Link && takes(purpose);
        if (kind == LinkFrameKind.Question && !isForCalls && answer is not null)
        {
            var answered = new ByteWriter();
            answered.Raw(answer(frame));
            Send(stream, withMagic: true, LinkFrameKind.Answer, answered);
            return null;
        }

        if (kind != LinkFrameKind.Hello && !isForCalls)
        {
            throw new PeerProtocolException($"expected a {LinkFrameKind.Hello} frame, but received {kind}");
        }

        var bytes = new ByteReader(frame.Span[(isForCalls ? PurposeBytes : 0)..]);
        Hello hello = ReadHello(ref bytes);
        if (!bytes.AtEnd) { throw new PeerProtocolException("the hello has a wrong length"); }

        if (Objection(hello, self, isPeer, isForCalls) is var (reason, text))
        {
            Refuse(stream, withMagic: true, reason, text);
            throw new PeerRefusedException(reason, text);
        }

        ulong nonce = NewNonce();
        ByteWriter welcome = WriteHello(self, hello.From, nonce, purpose);
        welcome.U64(hello.Nonce);
        Send(stream, withMagic: true, isForCalls ? LinkFrameKind.Answer : LinkFrameKind.Welcome, welcome);

        ReadOnlyMemory<byte> confirm = Expect(reader, LinkFrameKind.Confirm);
        var echo = new ByteReader(confirm.Span);
        if (echo.U64() != nonce || !echo.AtEnd)
        {
            throw new PeerProtocolException("the confirmation does not answer our welcome: a replayed session?");
        }

        return new PeerCaller(new PeerIdentity(hello.Cluster, hello.From, hello.Incarnation), purpose);
    }

    public static void Refuse(Stream stream, bool withMagic, PeerRefusal reason, string text)
    {
        var refusal = new ByteWriter();
        refusal.U8((byte)reason);
        refusal.Text(text);
        Send(stream, withMagic, LinkFrameKind.Refusal, refusal);
    }

    public static PeerRefusedException ReadRefusal(ReadOnlySpan<byte> payload)
    {
        var bytes = new ByteReader(payload);
        var reason = (PeerRefusal)bytes.U8();
        string text = bytes.Text();
        return new PeerRefusedException(reason, text.Length > 200 ? text[..200] : text);
    }

    // Who calls, by the first bytes of a connection, and for what: null until they are enough, none if it is nobody who says that he is a peer.
    public static (NodeId Node, bool IsForCalls)? CallerOf(ReadOnlySpan<byte> start)
    {
        const int HelloBytes = 42;
        int frame = Magic.Length + LinkFrame.HeaderBytes;
        if (!IsStartOf(start, Magic)) { return (NodeId.None, false); }
        if (start.Length < frame) { return null; }
        bool isForCalls = LinkFrame.IsOf(start[Magic.Length..], LinkFrameKind.Question);
        if (!isForCalls && !LinkFrame.IsOf(start[Magic.Length..], LinkFrameKind.Hello)) { return (NodeId.None, false); }
        if (isForCalls)
        {
            if (!IsStartOf(start[frame..], [ForCalls])) { return (NodeId.None, false); }
            frame += PurposeBytes;
        }

        if (start.Length < frame + HelloBytes) { return null; }
        var bytes = new ByteReader(start.Slice(frame, HelloBytes));
        return (ReadHello(ref bytes).From, isForCalls);
    }

    private static bool IsStartOf(ReadOnlySpan<byte> start, ReadOnlySpan<byte> whole) => start.CommonPrefixLength(whole) == Math.Min(start.Length, whole.Length);

    private static PeerPurpose PurposeOf(ReadOnlySpan<byte> frame) =>
        frame is [ForCalls, byte purpose, ..] ? (PeerPurpose)purpose : PeerPurpose.Link;

    private static (PeerRefusal Reason, string Text)? Objection(Hello hello, PeerIdentity self, Func<NodeId, bool> isPeer, bool isForCalls)
    {
        if (hello.Version != Version) { return (PeerRefusal.Version, $"peer protocol {hello.Version}; here it is {Version}"); }
        if (hello.Cluster != self.Cluster) { return (PeerRefusal.WrongCluster, $"{hello.Cluster}; this is {self.Cluster}"); }
        if (hello.From == self.Node)
        {
            return (PeerRefusal.Self, hello.Incarnation == self.Incarnation
                ? "the member connected to itself"
                : $"another process runs as {self.Node}");
        }

        if (hello.To != self.Node)
        {
            return (PeerRefusal.WrongNode, $"the peer expected {hello.To}; this is {self.Node}");
        }

        if (!isPeer(hello.From)) { return (PeerRefusal.UnknownNode, $"{hello.From} is not among the peers of {self.Node}"); }
        return hello.From.CompareTo(self.Node) > 0 && !isForCalls
            ? (PeerRefusal.WrongDirection, $"{self.Node} must connect to {hello.From}, not the other way round")
            : null;
    }

    private static void ExpectMagic(LinkFrameReader reader)
    {
        Span<byte> magic = stackalloc byte[4];
        reader.ReadRaw(magic);
        if (!magic.SequenceEqual(Magic)) { throw new PeerProtocolException(Guess(magic)); }
    }

    private static string Guess(ReadOnlySpan<byte> start)
    {
        if (start[0] == 0x16 && start[1] == 3)
        {
            return "received a TLS handshake, but this peer port does not use TLS";
        }

        string text = Encoding.ASCII.GetString(start);
        return text is "GET " or "POST" or "PUT " or "HEAD" or "OPTI" or "DELE" or "PRI " or "HTTP"
            ? "received an HTTP request, but this port serves the peer protocol"
            : $"the peer protocol starts with QRPL, but received 0x{Convert.ToHexStringLower(start)}";
    }

    private static ReadOnlyMemory<byte> Expect(LinkFrameReader reader, LinkFrameKind expected, int mostBytes = MaxPayload)
    {
        (LinkFrameKind kind, ReadOnlyMemory<byte> payload) = Read(reader, mostBytes);
        return kind == expected
            ? payload
            : throw new PeerProtocolException($"expected a {expected} frame, but received {kind}");
    }

    private static (LinkFrameKind Kind, ReadOnlyMemory<byte> Payload) Read(LinkFrameReader reader, int mostBytes)
    {
        if (!reader.TryRead(mostBytes, out LinkFrameKind kind, out ReadOnlyMemory<byte> payload))
        {
            throw new PeerProtocolException("the connection ended during the handshake");
        }

        return kind == LinkFrameKind.Refusal ? throw ReadRefusal(payload.Span) : (kind, payload);
    }

    private static ByteWriter WriteHello(PeerIdentity self, NodeId to, ulong nonce, PeerPurpose purpose)
    {
        var hello = new ByteWriter(64);
        if (purpose != PeerPurpose.Link) { hello.Raw([ForCalls, (byte)purpose]); }
        hello.U16(Version);
        hello.U64(self.Cluster.Value);
        hello.U64(self.Node.Value);
        hello.U64(to.Value);
        hello.U64(self.Incarnation);
        hello.U64(nonce);
        return hello;
    }

    private static Hello ReadHello(ref ByteReader bytes) => new(
        bytes.U16(), new ClusterId(bytes.U64()), new NodeId(bytes.U64()), new NodeId(bytes.U64()), bytes.U64(), bytes.U64());

    private static void Send(Stream stream, bool withMagic, LinkFrameKind kind, ByteWriter payload)
    {
        var frame = new ByteWriter();
        LinkFrame.Append(frame, kind, payload.Written);
        LinkFrame.Seal(frame);
        byte[] bytes = withMagic ? [.. Magic, .. frame.Written] : frame.ToArray();
        stream.Write(bytes);
        stream.Flush();
    }

    private readonly record struct Hello(
        ushort Version, ClusterId Cluster, NodeId From, NodeId To, ulong Incarnation, ulong Nonce);
}
