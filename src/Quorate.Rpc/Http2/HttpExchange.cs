using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Quorate.Core;

namespace Quorate.Rpc.Http2;

/// <summary>One request that is not gRPC: makes of its stream what the gateway and the pages get from Kestrel, an <see cref="HttpContext"/>.</summary>
internal sealed class HttpExchange(IHttp2Server server, Http2Stream stream) : IHttp2Call, IHttpRequestLifetimeFeature, IHttpMinResponseDataRateFeature
{
    private readonly TaskCompletionSource _received = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // An interim answer: :status 100.
    private static ReadOnlySpan<byte> Continue => [0x08, 3, (byte)'1', (byte)'0', (byte)'0'];

    /// <inheritdoc/>
    public bool IsStreaming => true;

    /// <inheritdoc/>
    public CancellationToken RequestAborted { get; set; } = stream.Stop;

    /// <summary>Null: the client may take nothing for as long as it likes. Else it gets a minute for each piece of the answer, whatever the rate.</summary>
    public MinDataRate? MinDataRate
    {
        get => stream.MayStall ? null : new MinDataRate(1, TimeSpan.FromMinutes(1));
        set => stream.MayStall = value is null;
    }

    /// <summary>Tells the member that has sent a request on that nothing has happened: it asks another one.</summary>
    public static void Decline(HttpContext context) => ((HttpExchange)context.Features.GetRequiredFeature<IHttpRequestLifetimeFeature>()).Decline();

    /// <summary>Completes when the whole body of a request has arrived, even if it has not been read.</summary>
    public static Task WhenReceived(HttpContext context) =>
        ((HttpExchange)context.Features.GetRequiredFeature<IHttpRequestLifetimeFeature>())._received.Task;

    /// <summary>Completes <see cref="WhenReceived"/>.</summary>
    public void NoteReceived() => _received.TrySetResult();

    /// <inheritdoc/>
    public void Abort() => stream.Connection.Break(stream);

    /// <inheritdoc/>
    public bool MayBegin(Http2Stream stream, ReadOnlySpan<byte> prefix, out int length) => throw Invariant.Unreachable(stream.Path);

    /// <inheritdoc/>
    public void Start(Http2Stream stream, in ReadOnlySequence<byte> message, bool isWhole, bool othersWait)
    {
        stream.MayStall = false;
        ThreadPool.UnsafeQueueUserWorkItem(static exchange => _ = exchange.ServeAsync(), this, preferLocal: false);
    }

    private void Decline() => stream.Connection.TryDecline(stream);

    [SuppressMessage("Design", "CA1031", Justification = "Whatever goes wrong, the request must be ended and released.")]
    private async Task ServeAsync()
    {
        try
        {
            HttpRequestFeature request = Request();
            if (request.Headers.Expect == "100-continue") { stream.Connection.WriteHeaders(stream, Continue, isInterim: true); }
            var response = new HttpResponseFeature();
            var answer = new HttpAnswer(stream, response, hasBody: request.Method != HttpMethods.Head);
            var features = new FeatureCollection(stream.Connection.Features);
            features.Set<IHttpRequestFeature>(request);
            features.Set<IRequestBodyPipeFeature>(new HttpRequestBody(stream));
            features.Set<IHttpResponseFeature>(response);
            features.Set<IHttpResponseBodyFeature>(answer);
            features.Set<IHttpRequestLifetimeFeature>(this);
            features.Set<IHttpMinResponseDataRateFeature>(this);
            if (stream.Connection.IsOfMember && IPEndPoint.TryParse(stream.Client, out IPEndPoint? client))
            {
                features.Set<IHttpConnectionFeature>(
                    new HttpConnectionFeature { RemoteIpAddress = client.Address, RemotePort = client.Port });
            }

            await server.ServeAsync(new DefaultHttpContext(features)).ConfigureAwait(false);
            await answer.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception)
        {
            Abort(); // A part of the answer must not be taken for the whole.
        }
        finally
        {
            stream.Connection.Release(stream);
        }
    }

    private HttpRequestFeature Request()
    {
        string target = stream.Path!;
        int query = target.IndexOf('?', StringComparison.Ordinal);
        bool isEncrypted = stream.Connection.Features.Get<ITlsConnectionFeature>() is not null;
        var request = new HttpRequestFeature
        {
            Protocol = HttpProtocol.Http2,
            Scheme = isEncrypted ? "https" : "http", // Not what the client says: a proxy repeats what its own client said.
            Method = stream.Method!,
            RawTarget = target,
            Path = target == "*" ? "/" : query < 0 ? target : target[..query], // As it came: nothing that is served needs an escape.
            QueryString = query < 0 ? "" : target[query..],
        };
        foreach ((string name, string value) in stream.OtherHeaders()) { request.Headers.Append(name, value); }
        if (stream.Authority is { } authority) { request.Headers.Host = authority; }
        if (stream.ContentType is { } type) { request.Headers.ContentType = type; }
        if (stream.Authorization is { } authorization) { request.Headers.Authorization = authorization; }
        if (stream.Keyspace is { } keyspace) { request.Headers[KeyspaceChoice.Header] = keyspace; }
        if (stream.ReadLevel is { } level) { request.Headers[ReadWish.Header] = level; }
        if (stream.TraceParent is { } parent) { request.Headers.TraceParent = parent; }
        return request;
    }
}
