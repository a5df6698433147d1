using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Limits;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;
using Quorate.Rpc.Metrics;
using Quorate.Rpc.Routing;

namespace Quorate.Rpc;

/// <summary>The JSON face of the RPCs: POST of a request's message as JSON, in the shape of etcd's grpc-gateway.</summary>
internal sealed class JsonGateway
{
    private const int BodyCopies = 3; // The text, the parsed message, and the command for the log.

    private readonly RpcService _service;
    private readonly int _maxBodyBytes;
    private readonly DoorMeters _meters;
    private readonly CallRouter? _router;

    /// <param name="service">Serves the RPCs.</param>
    /// <param name="maxMessageBytes">Largest message, as over gRPC.</param>
    /// <param name="meters">Counts the requests, and takes those that are slow or traced.</param>
    /// <param name="router">Has other members serve what this one does not show; null: nobody does.</param>
    public JsonGateway(RpcService service, int maxMessageBytes, DoorMeters meters, CallRouter? router = null)
    {
        _service = service;
        _meters = meters;
        _router = router;

        // Base64 makes four bytes of three; names and quotes fit in the overhead that the limit holds already.
        _maxBodyBytes = checked(maxMessageBytes / 3 * 4);
    }

    /// <summary>Serves one request, whatever is wrong with it.</summary>
    public async Task ServeAsync(HttpContext context)
    {
        (UnaryRpc? rpc, StreamRpc? streamRpc) = RpcOf(context.Request);
        if (rpc is null && streamRpc is null)
        {
            Refuse(context, new RpcError(GrpcStatus.NotFound, "Not Found"));
            return;
        }

        if (context.Request.Method != HttpMethods.Post)
        {
            context.Response.Headers.Allow = HttpMethods.Post;
            Refuse(context, new RpcError(GrpcStatus.Unimplemented, "Method Not Allowed"), StatusCodes.Status405MethodNotAllowed);
            return;
        }

        string path = rpc?.Path ?? streamRpc!.Path;
        if (_router is not null && await _router.TryServeAsync(context, _service, path, Refuse)) { return; }
        if (context.Features.Get<SoughtKeyspace>() is not null)
        {
            Refuse(context, RpcErrors.KeyspaceNotHere);
            return;
        }

        if (_service.ObjectionTo(path) is { } objection)
        {
            Refuse(context, objection);
            return;
        }

        var call = new RpcCall(
            context.Request.Headers["Grpc-Metadata-hasleader"] == "true", context.RequestAborted,
            Token: TokenHeader.Of(context.Request.Headers, TokenHeader.Json))
        {
            From = context.Connection.RemoteIpAddress?.ToString(),
            IsFromPage = context.Request.Headers.Origin.Count > 0,
            Reads = ReadWish.Of(
                context.Request.Headers.TryGetValue(ReadWish.Header, out var wish) ? wish.ToString() : null, context.Features.Get<DoorPort>()?.ReadLevel,
                served => context.Response.Headers[ReadWish.AnswerHeader] = served),
        };
        await (rpc is not null ? ServeUnary(context, rpc, call) : ServeStream(context, streamRpc!, call));
    }

    /// <summary>What a request asks for; two nulls if that is nothing here.</summary>
    public (UnaryRpc? Unary, StreamRpc? Stream) RpcOf(HttpRequest request)
    {
        string path = request.Path.Value ?? "";
        const string Beta = "/v3beta/";
        if (path.StartsWith(Beta, StringComparison.Ordinal)) { path = "/v3/" + path[Beta.Length..]; }
        RpcTable rpcs = _service.Rpcs;
        return (rpcs.ByJsonPath.GetValueOrDefault(path), rpcs.StreamsByJsonPath.GetValueOrDefault(path));
    }

    private async Task ServeUnary(HttpContext context, UnaryRpc rpc, RpcCall call)
    {
        long begun = Stopwatch.GetTimestamp();
        var subject = new MessageSubject(null);
        KeyspaceThrottle? throttle = _service.ThrottleOf(rpc.Path);
        RpcResult result;
        try
        {
            if (throttle?.Admit(bytes: 0) is { MustWait: true } turn
                && !await throttle.TryHoldAsync(turn, bytes: 0, TimeSpan.MaxValue, call.Stop))
            {
                Refuse(context, RpcErrors.TooManyRequests);
                Record(context, rpc, begun, RpcErrors.TooManyRequests, subject);
                return;
            }

            using var memory = new MemoryClient(
                _service.Served.Member.Memory, _service.Served.Member.Scheduler,
                $"{context.Connection.RemoteIpAddress}",
                context.Abort)
            {
                Keyspace = _service.Keyspace,
                Input = context.Features.Get<InputWindow.Turn>(),
            };
            StreamRead read = await ReadMessage(context.Request, rpc, memory.Requests, throttle, call.Stop);
            memory.Requests.NoteProgress();
            subject = new MessageSubject(read.Request);
            result = read.Request is null ? read.Error! : await _service.Serve(rpc, read.Request, call with { Subject = subject });
        }
        catch (OperationCanceledException)
        {
            result = RpcErrors.Canceled;
        }
        catch (Exception e) when (BrokenConnection.IsCauseOf(e))
        {
            context.Abort(); // The connection broke within the request: nobody reads an answer.
            return;
        }
        catch (Exception e)
        {
            result = _service.Failed(rpc.Path, e);
        }

        if (result.Error is { } error) { Refuse(context, error); }
        else
        {
            context.Response.ContentType = "application/json";
            if (result.Parts is { } parts) { await WriteParts(context, rpc, parts, call); }
            else { JsonMessages.Write(context.Response.BodyWriter, result.Response!); }
            throttle?.Count(sent: result.Parts?.Size ?? context.Response.BodyWriter.UnflushedBytes);
        }

        Record(context, rpc, begun, result.Error, subject);
    }

    private void Record(HttpContext context, UnaryRpc rpc, long begun, RpcError? error, MessageSubject subject)
    {
        RpcMeter twin = _meters.Of(rpc.Path);
        CallOutcome outcome = RpcMeter.OutcomeOf(error?.Status ?? GrpcStatus.OK);
        if (_meters.OfRoute(rpc.JsonPath!, twin.Writes, twin.Waits).Record(outcome, begun) is not null
            && _meters.Slow.TryEnter())
        {
            _meters.Slow.Recent.Add(Trace(context, rpc, begun, parent: default, error, subject).Request);
        }

        if (_meters.Slow.Traces is { } traces
            && traces.Wants(context.Request.Headers.TraceParent, subject.Times, out ActivityContext parent))
        {
            traces.Add(Trace(context, rpc, begun, parent, error, subject));
        }
    }

    // To OpenTelemetry it is a request of HTTP (semantic conventions 1.45, "HTTP server").
    private TracedRequest Trace(HttpContext context, UnaryRpc rpc, long begun, ActivityContext parent, RpcError? error, MessageSubject subject)
    {
        (string server, string client) = (EndOf(context.Connection.LocalIpAddress, context.Connection.LocalPort), EndOf(context.Connection.RemoteIpAddress, context.Connection.RemotePort));
        int status = context.Response.StatusCode;
        (string call, string path) = (rpc.Path[(rpc.Path.LastIndexOf('.') + 1)..], rpc.JsonPath!);
        byte[] key = _service.Served.MayReportKeys ? SlowRequests.Cut(subject.Key.Span) : [];
        var request = new SlowRequest("etcd", call, key, Stopwatch.GetElapsedTime(begun), error?.Message ?? "ok", client, "", subject.Times);
        return new($"POST {path}", request, begun, parent, _service.Shard,
        [
            new("http.request.method", "POST"), new("http.route", path), new("url.path", path), new("url.scheme", context.Request.Scheme), new("http.response.status_code", status),
            .. TraceNames.Common(server, client, _service.Keyspace),
        ])
        { Error = status >= StatusCodes.Status500InternalServerError ? $"{status}" : null };
    }

    private static string EndOf(IPAddress? address, int port) => address is null ? "" : new IPEndPoint(address, port).ToString();

    private async Task WriteParts(HttpContext context, UnaryRpc rpc, RpcParts parts, RpcCall call)
    {
        try
        {
            // Kestrel takes no memory that was lent before the headers went out.
            await context.Response.StartAsync(call.Stop);
            await JsonMessages.WriteAsync(context.Response.BodyWriter, parts, call.Stop);
        }
        catch (Exception e)
        {
            bool isExpected = e is OperationCanceledException or TimeoutException or AnswerCutException || BrokenConnection.IsCauseOf(e);
            if (!isExpected) { _service.Failed(rpc.Path, e); }
            context.Abort();
        }
    }

    private async Task ServeStream(HttpContext context, StreamRpc rpc, RpcCall call)
    {
        // A watcher may say nothing for days, and be told nothing.
        if (context.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } requests) { requests.MinDataRate = null; }
        if (context.Features.Get<IHttpMinResponseDataRateFeature>() is { } responses) { responses.MinDataRate = null; }
        var stream = new JsonStream(context, rpc, _maxBodyBytes) { Throttle = _service.ThrottleOf(rpc.Path) };
        try
        {
            RpcError? error = await _service.Serve(rpc, stream, call);
            if (error is not null) { stream.WriteError(error); }
        }
        catch (Exception e) when (BrokenConnection.IsCauseOf(e))
        {
            context.Abort();
        }
        finally
        {
            await stream.CloseAsync();
        }
    }

    private async ValueTask<StreamRead> ReadMessage(
        HttpRequest request, UnaryRpc rpc, MemoryShare memory, KeyspaceThrottle? throttle, CancellationToken stop)
    {
        RpcError tooLarge = RpcErrors.MessageTooLarge((uint)Math.Min(request.ContentLength ?? 0, uint.MaxValue), _maxBodyBytes);
        if (request.ContentLength > _maxBodyBytes) { return new(null, tooLarge); }
        PipeReader body = request.BodyReader;
        long progress = 0;
        while (true)
        {
            ReadResult read = await body.ReadAsync(stop);
            if (read.Buffer.Length > _maxBodyBytes)
            {
                body.AdvanceTo(read.Buffer.End);
                return new(null, tooLarge);
            }

            if (read.Buffer.Length - progress > RequestMemory.SmallBytes)
            {
                progress = read.Buffer.Length; // The stall timeout restarts only after so many bytes.
                await memory.GrowAsync(BodyCopies * (request.ContentLength ?? _maxBodyBytes), stop);
                memory.NoteWaitForClient();
            }

            if (read.IsCompleted)
            {
                throttle?.Count(received: read.Buffer.Length);
                StreamRead message = Parse(read.Buffer, rpc.RequestType);
                body.AdvanceTo(read.Buffer.End);
                return message;
            }

            body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    /// <summary>Reads one request. An empty one is an empty message (grpc-gateway).</summary>
    public static StreamRead Parse(ReadOnlySequence<byte> json, MessageDescriptor type)
    {
        try
        {
            return new(IsBlank(json) ? type.Parser.ParseFrom(ByteString.Empty) : JsonRequests.Read(json, type), null);
        }
        catch (JsonException e)
        {
            return new(null, new RpcError(GrpcStatus.InvalidArgument, e.Message));
        }
    }

    private static bool IsBlank(ReadOnlySequence<byte> json)
    {
        foreach (ReadOnlyMemory<byte> piece in json)
        {
            if (piece.Span.ContainsAnyExcept(" \t\r\n"u8)) { return false; }
        }

        return true;
    }

    /// <summary>Answers a request with an error.</summary>
    /// <remarks>All three fields: gateway v1 (etcd to 3.5) has "error" and "message", v2 has only the latter; clients read either.</remarks>
    public static void Refuse(HttpContext context, RpcError error) => Refuse(context, error, HttpStatus(error.Status));

    private static void Refuse(HttpContext context, RpcError error, int status)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json";
        using var json = new Utf8JsonWriter((IBufferWriter<byte>)context.Response.BodyWriter, JsonMessages.Options);
        json.WriteStartObject();
        json.WriteString("error", error.Message);
        json.WriteNumber("code", (int)error.Status);
        json.WriteString("message", error.Message);
        json.WriteEndObject();
    }

    /// <summary>The HTTP status that grpc-gateway makes of a gRPC status.</summary>
    public static int HttpStatus(GrpcStatus status) => status switch
    {
        GrpcStatus.OK => StatusCodes.Status200OK,
        GrpcStatus.Canceled => 499,
        GrpcStatus.InvalidArgument or GrpcStatus.FailedPrecondition or GrpcStatus.OutOfRange =>
            StatusCodes.Status400BadRequest,
        GrpcStatus.Unauthenticated => StatusCodes.Status401Unauthorized,
        GrpcStatus.PermissionDenied => StatusCodes.Status403Forbidden,
        GrpcStatus.NotFound => StatusCodes.Status404NotFound,
        GrpcStatus.AlreadyExists or GrpcStatus.Aborted => StatusCodes.Status409Conflict,
        GrpcStatus.ResourceExhausted => StatusCodes.Status429TooManyRequests,
        GrpcStatus.Unimplemented => StatusCodes.Status501NotImplemented,
        GrpcStatus.Unavailable => StatusCodes.Status503ServiceUnavailable,
        GrpcStatus.DeadlineExceeded => StatusCodes.Status504GatewayTimeout,
        _ => StatusCodes.Status500InternalServerError,
    };
}
