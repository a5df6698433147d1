using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Quorate.Node.Logging;
using Quorate.Node.Tls;

namespace Quorate.Doors.Host;

/// <summary>
/// What makes of an encrypted connection one in the clear, for any door. Each handshake takes the certificates as they are then. What goes wrong costs the client its
/// connection and us a log line, at most one per minute and kind.
/// </summary>
internal sealed class TlsLayer
{
    private const byte HandshakeRecord = 0x16; // RFC 8446, 5.1.

    private readonly CertificateReloader _keeper;
    private readonly TimeSpan _timeout;
    private readonly Node.MemberClock _clock;
    private readonly INodeLog _log;
    private readonly LineLimiter _limiter = new(TimeSpan.FromMinutes(1));

    /// <param name="keeper">Certificates.</param>
    /// <param name="timeout">Time for the first byte, and then for the handshake.</param>
    /// <param name="clock">Measures that time.</param>
    /// <param name="log">Gets the lines.</param>
    public TlsLayer(CertificateReloader keeper, TimeSpan timeout, Node.MemberClock clock, INodeLog log)
    {
        _clock = clock;
        _keeper = keeper;
        _timeout = timeout;
        _log = log;
    }

    // What a Go server says to the same mistake.
    private static ReadOnlySpan<byte> NotTls =>
        "HTTP/1.0 400 Bad Request\r\nConnection: close\r\n\r\nClient sent an HTTP request to an HTTPS server.\n"u8;

    /// <summary>Adds the layer to a port. What is added after it works on what was decrypted.</summary>
    /// <param name="endpoint">Kestrel's side of the port.</param>
    /// <param name="port">The port.</param>
    /// <param name="protocols">What clients may choose from by ALPN.</param>
    public void AddTo(ListenOptions endpoint, DoorPort port, ImmutableArray<SslApplicationProtocol> protocols)
    {
        bool isHttp = protocols.Contains(SslApplicationProtocol.Http11);
        endpoint.Use(next => connection => ServeAsync(connection, port, isHttp, next));
        endpoint.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = _ => new(Accept(protocols)), HandshakeTimeout = _timeout });
        endpoint.Use(next => connection => Encrypted(connection, next));
    }

    private async Task ServeAsync(ConnectionContext connection, DoorPort port, bool isHttp, ConnectionDelegate next)
    {
        if (await FirstByte(connection) is not var (first, offersTls13)) { return; }
        if (first != HandshakeRecord)
        {
            Report(connection, new TlsRejection(
                "plaintext-on-tls-port",
                $"this port requires TLS ({port.Scheme}://), but the received data is not TLS"));
            if (isHttp && char.IsAsciiLetterUpper((char)first)) { await connection.Transport.Output.WriteAsync(NotTls.ToArray()); }
            return;
        }

        TlsHandshake handshake = TlsHandshake.Begin();
        handshake.OffersTls13 = offersTls13;
        try
        {
            await next(connection);
        }
        catch (NotSupportedException e) when (!handshake.IsDone)
        {
            // .NET's answer to a hello that cannot be read: it says that it has no certificate, since it asked nobody for one.
            handshake.Failed(new AuthenticationException("the TLS hello cannot be read", e), isWhole: true);
        }

        if (!handshake.IsDone) { Report(connection, handshake.Reason); }
    }

    // Null: nothing came.
    private async ValueTask<(byte Value, bool OffersTls13)?> FirstByte(ConnectionContext connection)
    {
        PipeReader input = connection.Transport.Input;
        CancellationToken stops =
            connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        using CancellationTokenSource patience = _clock.CreateTimeout(_timeout, stops);
        try
        {
            ReadResult read = await input.ReadAsync(patience.Token);
            (byte, bool)? first =
                read.Buffer.IsEmpty ? null : (read.Buffer.FirstSpan[0], TlsHello.OffersTls13(read.Buffer));
            input.AdvanceTo(read.Buffer.Start);
            return first;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return null; // Out of patience, or reset by the client.
        }
    }

    private SslServerAuthenticationOptions Accept(ImmutableArray<SslApplicationProtocol> protocols)
    {
        TlsHandshake? handshake = TlsHandshake.Current;
        SslServerAuthenticationOptions options =
            _keeper.ForServer(objection => handshake?.Refused(objection), chain => handshake?.Chain = chain);
        options.ApplicationProtocols = [.. protocols]; // Never null: Kestrel would offer HTTP.

        // With a list of suites, .NET resumes no session. The list only restricts TLS 1.2.
        SslProtocols newest = options.EnabledSslProtocols & SslProtocols.Tls13;
        if (handshake is { OffersTls13: true } && newest != 0 && options.AllowTlsResume && Platform.IsLinux)
        {
            (options.EnabledSslProtocols, options.CipherSuitesPolicy) = (newest, null);
        }

        return options;
    }

    private Task Encrypted(ConnectionContext connection, ConnectionDelegate next)
    {
        RemoteChain? chain = TlsHandshake.Current?.Chain;
        TlsHandshake.Current?.Done();
        bool isNewest = connection.Features.Get<ITlsHandshakeFeature>()?.Protocol == SslProtocols.Tls13;
        connection.Features.Set(new TlsVersion(isNewest ? "1.3" : "1.2"));
        if (_keeper.Options.UsesCommonNameAsUser
            && connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is { } certificate
            && CommonName.Of(certificate) is { } name)
        {
            connection.Features.Set(new CertificateUser(name));
        }

        return chain is null ? next(connection) : ServeUntilRevokedAsync(connection, chain, next);
    }

    private async Task ServeUntilRevokedAsync(ConnectionContext connection, RemoteChain chain, ConnectionDelegate next)
    {
        bool isClosed = false;
        _keeper.Track(chain, () => Volatile.Read(ref isClosed), connection.Abort);
        try
        {
            await next(connection);
        }
        finally
        {
            Volatile.Write(ref isClosed, true);
        }
    }

    private void Report(ConnectionContext connection, TlsRejection reason)
    {
        if (!_limiter.MayWrite(reason.Kind, out long suppressed)) { return; }
        _log.Write(
            LogSeverity.Warning, "client-refused", new("from", connection.RemoteEndPoint?.ToString() ?? "?"),
            new("kind", reason.Kind), new("reason", reason.Text), new("suppressed", suppressed));
    }
}
