using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using Quorate.Node.Logging;

namespace Quorate.Doors.Traces;

/// <summary>Where traces go.</summary>
/// <param name="Url">Of OTLP/HTTP with its path; of OTLP/gRPC host and port count.</param>
/// <param name="IsGrpc">Which of the two is spoken.</param>
/// <param name="Headers">Sent along, as a service wants them that has users.</param>
public sealed record OtlpTarget(Uri Url, bool IsGrpc, IReadOnlyList<KeyValuePair<string, string>> Headers);

/// <summary>Sends traces to a collector. What it does not take is gone, and the log says so once a minute.</summary>
public sealed class OtlpExporter : IDisposable
{
    private const string GrpcPath = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
    private const int PrefixBytes = 5; // gRPC over HTTP/2, "Length-Prefixed-Message": not compressed, length.

    private readonly OtlpTarget _target;
    private readonly OtlpResource _sender;
    private readonly INodeLog _log;
    private readonly LineLimiter _limiter = new(TimeSpan.FromMinutes(1));
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false, ActivityHeadersPropagator = null })
    {
        Timeout = TimeSpan.FromSeconds(10), // OTLP exporters' default.
    };

    /// <summary>Creates it; it connects when there is something to send.</summary>
    /// <param name="target">Where to.</param>
    /// <param name="sender">This node.</param>
    /// <param name="log">For failures.</param>
    public OtlpExporter(OtlpTarget target, OtlpResource sender, INodeLog log) => (_target, _sender, _log) = (target, sender, log);

    /// <summary>Sends traces. Does not throw.</summary>
    public async Task SendAsync(IReadOnlyList<RequestTrace> traces)
    {
        ArgumentNullException.ThrowIfNull(traces);
        string? problem;
        try
        {
            problem = await SendAsync(OtlpMessage.Write(traces, _sender)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            problem = e.GetBaseException().Message;
        }

        if (problem is null || !_limiter.MayWrite("traces-lost", out long suppressed)) { return; }
        _log.Write(LogSeverity.Warning, "traces-lost", new("to", _target.Url.ToString()), new("reason", problem), new("suppressed", suppressed));
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    // Null: it was taken.
    private async Task<string?> SendAsync(byte[] message)
    {
        using HttpRequestMessage request = _target.IsGrpc ? OverGrpc(message) : OverHttp(message);
        foreach ((string name, string value) in _target.Headers) { request.Headers.TryAddWithoutValidation(name, value); }
        using HttpResponseMessage answer = await _http.SendAsync(request).ConfigureAwait(false); // Whole, so with its trailers.
        if (!answer.IsSuccessStatusCode) { return $"HTTP {(int)answer.StatusCode}"; }
        if (!_target.IsGrpc) { return null; }
        HttpHeaders trailers = answer.Headers.Contains("grpc-status") ? answer.Headers : answer.TrailingHeaders;
        string status = trailers.TryGetValues("grpc-status", out IEnumerable<string>? values) ? values.First() : "missing";
        return status == "0" ? null : $"gRPC status {status}";
    }

    private HttpRequestMessage OverHttp(byte[] message) => new(HttpMethod.Post, _target.Url) { Content = Content(message, "application/x-protobuf") };

    private HttpRequestMessage OverGrpc(byte[] message)
    {
        byte[] framed = new byte[PrefixBytes + message.Length];
        BinaryPrimitives.WriteInt32BigEndian(framed.AsSpan(1), message.Length);
        message.CopyTo(framed, PrefixBytes);
        var request = new HttpRequestMessage(HttpMethod.Post, new Uri(_target.Url, GrpcPath))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = Content(framed, "application/grpc"),
        };
        request.Headers.TryAddWithoutValidation("te", "trailers");
        return request;
    }

    private static ByteArrayContent Content(byte[] bytes, string type) => new(bytes) { Headers = { ContentType = new MediaTypeHeaderValue(type) } };
}
