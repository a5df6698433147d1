using System.Buffers;
using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Quorate.Doors.Host;
using Quorate.Node.Logging;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Http;

/// <summary>
/// Where connections of clients that speak HTTP come in: HTTP/2 is our own, HTTP/1.1 is Kestrel's. Over TLS they have chosen by ALPN; in the clear their first bytes tell, which
/// Kestrel itself does not look at (dotnet/aspnetcore #56984).
/// </summary>
/// <remarks>
/// The connection is not copied: who serves it reads the same pipe, with nothing consumed. Bytes that no client of ours
/// would send first (a TLS hello, noise) close the connection and cost a log line, at most one per minute.
/// </remarks>
/// <param name="host">Has Kestrel.</param>
/// <param name="server">Serves the requests.</param>
/// <param name="limits">Of a connection of HTTP/2.</param>
/// <param name="log">Gets the lines.</param>
internal sealed class HttpEntry(DoorHost host, IHttp2Server server, ConnectionLimits limits, INodeLog log)
{
    private readonly LineLimiter _limiter = new(TimeSpan.FromMinutes(1));

    private enum Protocol
    {
        Undecided,
        Http1,
        Http2,
        Tls,
        Noise,
    }

    /// <summary>What clients may choose from over TLS.</summary>
    public static ImmutableArray<SslApplicationProtocol> TlsProtocols { get; } = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];

    /// <summary>Serves one connection.</summary>
    public async Task ServeAsync(ConnectionContext connection, DoorPort port)
    {
        // Ports for HTTP and pages alone take HTTP/1.1 in the clear: there is nothing to decide.
        Protocol protocol = port.IsTls ? Chosen(connection) : port.Role == PortRole.Clients ? await Decide(connection) : Protocol.Http1;
        switch (protocol)
        {
            case Protocol.Http1:
                await host.ServeHttp1Async(connection, server.ServeAsync);
                break;
            case Protocol.Http2:
                await new Http2Connection(connection, server, limits).RunAsync();
                break;
            case Protocol.Tls or Protocol.Noise:
                Report(connection, protocol);
                connection.Abort();
                break;
            default:
                // Closed, silent for too long, or the server stops: nothing to say.
                break;
        }
    }

    private static Protocol Chosen(ConnectionContext connection) =>
        connection.Features.Get<ITlsApplicationProtocolFeature>()?.ApplicationProtocol.Span.SequenceEqual("h2"u8) == true ? Protocol.Http2 : Protocol.Http1;

    private async ValueTask<Protocol> Decide(ConnectionContext connection)
    {
        PipeReader input = connection.Transport.Input;
        CancellationTokenSource? patience = null;
        try
        {
            while (true)
            {
                if (!input.TryRead(out ReadResult read))
                {
                    patience ??= Patience(connection);
                    read = await input.ReadAsync(patience.Token);
                }

                Protocol protocol = Classify(read.Buffer);
                bool decided = protocol != Protocol.Undecided || read.IsCompleted || read.IsCanceled;
                input.AdvanceTo(read.Buffer.Start, decided ? read.Buffer.Start : read.Buffer.End);
                if (decided) { return protocol; }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return Protocol.Undecided; // Out of patience, or reset by the client.
        }
        finally
        {
            patience?.Dispose();
        }
    }

    private CancellationTokenSource Patience(ConnectionContext connection)
    {
        CancellationToken stops =
            connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        CancellationTokenSource patience =
            host.Options.Time.Connections.CreateTimeout(host.Options.FirstBytesTimeout, stops);
        return patience;
    }

    private static Protocol Classify(in ReadOnlySequence<byte> bytes)
    {
        if (bytes.IsEmpty) { return Protocol.Undecided; }
        Span<byte> first = stackalloc byte[Http2.Http2.Preface.Length];
        int length = (int)Math.Min(first.Length, bytes.Length);
        bytes.Slice(0, length).CopyTo(first);
        int same = first[..length].CommonPrefixLength(Http2.Http2.Preface); // No HTTP/1.1 request can start with it.
        if (same == first.Length) { return Protocol.Http2; }
        if (same == length) { return Protocol.Undecided; }

        // A method's name starts with a capital letter in all that is spoken here; the HTTP/1.1 parser judges the rest.
        if (char.IsAsciiLetterUpper((char)first[0])) { return Protocol.Http1; }
        return first[0] == 0x16 ? Protocol.Tls : Protocol.Noise;
    }

    private void Report(ConnectionContext connection, Protocol protocol)
    {
        string name = protocol == Protocol.Tls ? "tls-on-cleartext-port" : "noise-on-client-port";
        if (!_limiter.MayWrite(name, out long suppressed)) { return; }
        log.Write(
            LogSeverity.Warning,
            name,
            new LogField("from", connection.RemoteEndPoint?.ToString() ?? "?"),
            new LogField("suppressed", suppressed));
    }
}
