using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Quorate.Linked;

namespace Quorate.Client.Calls;

/// <summary>gRPC on <see cref="SocketsHttpHandler"/>: one connection per endpoint and server's stream limit, all calls multiplexed.</summary>
internal sealed class GrpcTransport : ITransport
{
    // Error codes of HTTP/2.
    private const long ProtocolError = 0x1;
    private const long Http11Required = 0xd;

    private const string UseEtcdPort =
        "use an address of --listen-client-urls, by default port 2379, with https:// if it uses TLS";

    private readonly HttpMessageInvoker _http;
    private readonly ConcurrentDictionary<Uri, bool> _speaksHttp = [];
    private readonly int _mostAnswerBytes;
    private readonly string? _keyspace;

    public GrpcTransport(QuorateClientOptions options)
    {
        (_mostAnswerBytes, _keyspace) = (options.MaxAnswerBytes, options.Keyspace);
        _http = new HttpMessageInvoker(new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = false, // A cluster's own address is never behind the user's web proxy.
            ActivityHeadersPropagator = null, // This client has activities of its own, one per call and not per attempt.
            ConnectTimeout = options.ConnectTimeout,
            ConnectCallback = Platform.RetriesRefusedConnections ? ConnectAsync : null,
            EnableMultipleHttp2Connections = true, // Watches hold a stream each; servers limit streams per connection.
            KeepAlivePingDelay = options.KeepAlivePingDelay,
            KeepAlivePingTimeout = options.KeepAlivePingTimeout,
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests, // etcd ends connections that ping without a stream.
            PooledConnectionIdleTimeout = TimeSpan.FromMinutes(5),
            InitialHttp2StreamWindowSize = 1024 * 1024,
            SslOptions = options.Ssl ?? options.Tls.ToSslOptions(),
        });
    }

    public async Task<TResponse> CallAsync<TRequest, TResponse>(
        Uri endpoint, Rpc<TRequest, TResponse> rpc, TRequest request, CallHeaders headers, CancellationToken cancellationToken)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        using MessageContent content = rpc.IsJson && request is BytesValue json
            ? new(json.Value.Memory)
            : new(request, staysOpen: false);
        using HttpRequestMessage message = NewMessage(endpoint, rpc.Path, content, headers, rpc.IsJson);
        try
        {
            bool isTransaction = rpc.IsJson && rpc.Path == TransactionRpc.Route.Path;
            if (isTransaction) { await CheckPortAsync(endpoint, cancellationToken).ConfigureAwait(false); }
            using HttpResponseMessage response = await _http.SendAsync(message, cancellationToken).ConfigureAwait(false);
            if (rpc.IsJson)
            {
                await response.Content.LoadIntoBufferAsync(_mostAnswerBytes, cancellationToken).ConfigureAwait(false);
                byte[] bytes = await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false);
                return (TResponse)(object)TransactionRpc.AnswerOf(
                    (int)response.StatusCode, bytes, isTransaction, response.Headers.RetryAfter?.Delta ?? default);
            }

            Stream body = await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
            await using (body.ConfigureAwait(false))
            {
                var reader = new MessageReader<TResponse>(response, body, rpc.Parser, _mostAnswerBytes);
                TResponse? answer = await reader.ReadAsync(cancellationToken).ConfigureAwait(false);
                if (answer is not null && await reader.ReadAsync(cancellationToken).ConfigureAwait(false) is null)
                {
                    headers.Read?.Served = response.TrailingHeaders.TryGetValues(Freshness.AnswerHeader, out IEnumerable<string>? served) ? served.First() : null;
                    return answer;
                }

                throw new RpcFailure(StatusCode.Internal, "the server did not answer with one message", wasSent: true);
            }
        }
        catch (OperationCanceledException e) when (cancellationToken.IsCancellationRequested)
        {
            throw new AttemptCanceledException(content.WasAskedFor, e);
        }
        catch (Exception e) when (IsOfConnection(e) || e is OperationCanceledException)
        {
            throw Broken(endpoint, e, content.WasAskedFor);
        }
    }

    public IResponses<TResponse> Open<TRequest, TResponse>(
        Uri endpoint, Rpc<TRequest, TResponse> rpc, TRequest? first, CallHeaders headers, CancellationToken cancellationToken)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        var content = new MessageContent(first, staysOpen: true);
        HttpRequestMessage message = NewMessage(endpoint, rpc.Path, content, headers);
        return new GrpcResponses<TResponse>(_http, message, content, rpc.Parser, _mostAnswerBytes, cancellationToken);
    }

    public void Dispose() => _http.Dispose();

    // HttpClient lets a SocketException through if a server closes the connection at the very moment at which it is made.
    internal static bool IsOfConnection(Exception e) => e is HttpRequestException or IOException or SocketException;

    // A connection that cannot be made in time shows as a cancellation that nobody asked for. A server that stops refuses what it has not begun, and the handler sends that again by
    // itself: if no connection can be made for it then, nothing has happened, though the message was asked for once.
    internal static RpcFailure Broken(Uri endpoint, Exception cause, bool wasAskedFor)
    {
        bool wasSent = wasAskedFor
            && cause is not HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError };
        Exception root = cause.GetBaseException();

        // HttpClient also reports an unanswered ping as a protocol error, and only the message tells them apart.
        bool isOtherProtocol = root is HttpProtocolException { ErrorCode: ProtocolError or Http11Required }
            && !root.Message.Contains("ping", StringComparison.Ordinal);

        // The ports of Kafka and of peers, and ports with TLS, close the connection, as a server that dies does.
        bool mayBeOtherPort = wasSent || root is HttpIOException or HttpRequestException
            || root is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown };
        string address = endpoint.GetLeftPart(UriPartial.Authority);
        string what = isOtherProtocol ? $"{address} does not speak gRPC: {UseEtcdPort}"
            : wasSent ? $"the connection to {endpoint} broke: {root.Message}"
            : $"{endpoint} cannot be reached: {root.Message}";
        string advice = mayBeOtherPort && !isOtherProtocol ? $" (if this persists, {UseEtcdPort})" : "";
        return new(StatusCode.Unavailable, what + advice, wasSent, cause) { IsOtherProtocol = isOtherProtocol };
    }

    private static async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            Platform.DisableLoopbackSynRetries(socket, context.DnsEndPoint.Host);
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // The port of another protocol may just close the connection, as a member does that dies after a commit. So an
    // endpoint gets its first transaction only when it has answered a harmless request, with any status.
    private async ValueTask CheckPortAsync(Uri endpoint, CancellationToken cancellationToken)
    {
        if (_speaksHttp.ContainsKey(endpoint)) { return; }
        using var probe = new HttpRequestMessage(HttpMethod.Get, new Uri(endpoint, "/version"))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        using HttpResponseMessage response = await _http.SendAsync(probe, cancellationToken).ConfigureAwait(false);
        await response.Content.CopyToAsync(Stream.Null, cancellationToken).ConfigureAwait(false);
        _speaksHttp[endpoint] = true;
    }

    private HttpRequestMessage NewMessage(
        Uri endpoint, string path, MessageContent content, CallHeaders headers, bool isJson = false)
    {
        var message = new HttpRequestMessage(HttpMethod.Post, new Uri(endpoint, path))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = content,
        };
        message.Headers.TryAddWithoutValidation("te", "trailers");
        if (headers.Token is { } token)
        {
            message.Headers.TryAddWithoutValidation(isJson ? "authorization" : "token", token);
        }

        if (_keyspace is not null && !isJson)
        {
            message.Headers.TryAddWithoutValidation(RpcClient.KeyspaceHeader, _keyspace);
        }

        // A server that traces goes on with this trace (W3C Trace Context). Of one that is not recorded it need not know.
        // A transaction passes every trace on to its messages, so that their consumers keep the sampling decision.
        if (Activity.Current is { IdFormat: ActivityIdFormat.W3C, Id: { } id } current && (current.Recorded || isJson))
        {
            message.Headers.TryAddWithoutValidation("traceparent", id);
        }

        if (headers.Read is { } read) { message.Headers.TryAddWithoutValidation(Freshness.Header, read.Wish); }
        if (headers.RequireLeader) { message.Headers.TryAddWithoutValidation("hasleader", "true"); }
        if (headers.Timeout is { } timeout)
        {
            // At most eight digits (gRPC over HTTP/2, "Timeout"): 27 hours in milliseconds.
            long milliseconds = Math.Clamp((long)timeout.TotalMilliseconds, 1, 99_999_999);
            message.Headers.TryAddWithoutValidation("grpc-timeout", milliseconds.ToString(CultureInfo.InvariantCulture) + "m");
        }

        return message;
    }
}
