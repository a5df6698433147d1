using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Amazon.Runtime;

namespace Quorate.Aws;

/// <summary>The result of a health check.</summary>
internal enum Health
{
    /// <summary>The member serves requests.</summary>
    Ready,

    /// <summary>The member answers with a server error, for example because it has no quorum.</summary>
    Unready,

    /// <summary>The connection fails. A member that is stopping may still finish its requests.</summary>
    Unreachable,

    /// <summary>The member does not answer in time, for example because it is paused.</summary>
    Silent,
}

/// <summary>The connections to one member, and its health. Requests reach it whatever host their URL names.</summary>
internal sealed class Member : IDisposable
{
    /// <summary>How long the result of a health check is used.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Uri _checkUrl;
    private readonly QuorateAwsOptions _options;
    private readonly X509ChainPolicy? _trust;
    private readonly HttpMessageInvoker _requests;
    private readonly HttpMessageInvoker _checks; // A check must not wait for a connection that a request holds.
    private readonly Lock _lock = new();
    private Task<(Health Health, long Time)>? _check;

    public Member(Uri url, Uri checkUrl, IClientConfig config, QuorateAwsOptions options, X509ChainPolicy? trust)
    {
        (Url, _checkUrl, _options, _trust) = (url, checkUrl, options, trust);
        _requests = Pool(config.MaxConnectionsPerServer, config.ConnectTimeout);
        _checks = Pool(maxConnections: null, config.ConnectTimeout);
    }

    public Uri Url { get; }

    /// <summary>HttpClient does not wrap the error of a socket that is reset right after it has connected.</summary>
    public static bool IsConnectionFailure(Exception error) => error is HttpRequestException or SocketException;

    public Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken stop) =>
        _requests.SendAsync(request, stop);

    /// <summary>Returns a recent result, or waits for a new one. Concurrent callers share one check.</summary>
    public async Task<Health> CheckAsync(CancellationToken stop)
    {
        Task<(Health Health, long Time)> check;
        lock (_lock)
        {
            if (_check is null || (_check.IsCompleted && !IsRecent(_check))) { _check = AskAsync(); }
            check = _check;
        }

        return (await check.WaitAsync(stop).ConfigureAwait(false)).Health;
    }

    /// <summary>Discards the last result, because a request has failed.</summary>
    public void Doubt()
    {
        lock (_lock)
        {
            if (_check is { IsCompleted: true }) { _check = null; }
        }
    }

    public void Dispose()
    {
        _requests.Dispose();
        _checks.Dispose();
    }

    private bool IsRecent(Task<(Health Health, long Time)> check) =>
        check.IsCompletedSuccessfully && _options.Time.GetElapsedTime(check.Result.Time) < CheckInterval;

    private async Task<(Health Health, long Time)> AskAsync()
    {
        using var timeout = new CancellationTokenSource(_options.MemberTimeout, _options.Time);
        using var request = new HttpRequestMessage(HttpMethod.Get, _checkUrl);
        Health health;
        try
        {
            using HttpResponseMessage response = await _checks.SendAsync(request, timeout.Token).ConfigureAwait(false);
            health = response.StatusCode < HttpStatusCode.InternalServerError ? Health.Ready : Health.Unready;
        }
        catch (Exception e) when (IsConnectionFailure(e))
        {
            health = Health.Unreachable;
        }
        catch (OperationCanceledException)
        {
            health = Health.Silent;
        }

        return (health, _options.Time.GetTimestamp());
    }

    private HttpMessageInvoker Pool(int? maxConnections, TimeSpan? connectTimeout) => new(new SocketsHttpHandler
    {
        ConnectCallback = (_, stop) => ConnectAsync(stop),
        ConnectTimeout = connectTimeout ?? Timeout.InfiniteTimeSpan,
        MaxConnectionsPerServer = maxConnections ?? int.MaxValue,
        AllowAutoRedirect = false,
        UseProxy = false,
    });

    // The handler would compare the certificate with the request's host, which is the first member's.
    private async ValueTask<Stream> ConnectAsync(CancellationToken stop)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        IDisposable owner = socket;
        try
        {
            // Without these probes, a request would wait for ever for a machine that has lost its power.
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 15);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 5);
            await socket.ConnectAsync(Url.IdnHost, Url.Port, stop).ConfigureAwait(false);
            var stream = new NetworkStream(socket, ownsSocket: true);
            if (Url.Scheme == "http") { return stream; }

            var tls = new SslStream(stream);
            owner = tls;
            await tls.AuthenticateAsClientAsync(
                new() { TargetHost = Url.IdnHost, CertificateChainPolicy = _trust?.Clone() }, stop)
                .ConfigureAwait(false);
            return tls;
        }
        catch
        {
            owner.Dispose();
            throw;
        }
    }
}
