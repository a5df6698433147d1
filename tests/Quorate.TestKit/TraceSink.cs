using System.Collections.Immutable;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;

namespace Quorate.TestKit;

/// <summary>A collector on loopback that keeps the spans that it is sent.</summary>
public sealed class TraceSink : IAsyncDisposable
{
    private const string GrpcPath = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

    private readonly WebApplication _app;
    private ImmutableList<OtlpSpan> _spans = [];

    private TraceSink(bool isGrpc)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = isGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1));
        _app = builder.Build();
        _app.Run(context => TakeAsync(context, isGrpc));
    }

    /// <summary>Where it listens: http://127.0.0.1:PORT.</summary>
    public Uri Url => new(_app.Urls.Single());

    /// <summary>All that have come; those of one message at once.</summary>
    public IReadOnlyCollection<OtlpSpan> Spans => _spans;

    /// <summary>Starts one for OTLP/gRPC, or for OTLP/HTTP.</summary>
    public static async Task<TraceSink> StartAsync(bool isGrpc = false)
    {
        var sink = new TraceSink(isGrpc);
        await sink._app.StartAsync();
        return sink;
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private async Task TakeAsync(HttpContext context, bool isGrpc)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        if (context.Request.Path != (isGrpc ? GrpcPath : "/v1/traces") || context.Request.ContentType != (isGrpc ? "application/grpc" : "application/x-protobuf"))
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        ImmutableArray<OtlpSpan> came = OtlpSpan.Read(isGrpc ? body.ToArray()[5..] : body.ToArray());
        ImmutableInterlocked.Update(ref _spans, spans => spans.AddRange(came));
        context.Response.ContentType = context.Request.ContentType;
        if (!isGrpc) { return; }
        await context.Response.Body.WriteAsync(new byte[5]); // An empty message.
        context.Response.AppendTrailer("grpc-status", "0");
    }
}
