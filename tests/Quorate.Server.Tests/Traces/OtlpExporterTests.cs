using System.Diagnostics;
using Quorate.Core;
using Quorate.Doors.Traces;
using Quorate.Fixtures;
using Quorate.Node;
using Xunit;

namespace Quorate.Server.Tests.Traces;

public sealed class OtlpExporterTests
{
    private static readonly OtlpResource Sender = new("shop-db", "one", "1.2.3");

    private static RequestTrace Trace(string? error = null)
    {
        var parent = new ActivityContext(ActivityTraceId.CreateFromString("4bf92f3577b34da6a3ce929d0e0e4736"), ActivitySpanId.CreateFromString("00f067aa0ba902b7"), ActivityTraceFlags.Recorded);
        var times = new RequestTimes(new LogIndex(300), 0, 0, 0, 0, 0, 0);
        var request = new TracedRequest("etcdserverpb.KV/Put", new SlowRequest("etcd", "KV/Put", "secret"u8.ToArray(), default, error ?? "ok", "", "", times), 0, parent, new(1), [new("rpc.system.name", "grpc"), new("server.port", 2379)])
        {
            Error = error,
        };
        return new RequestTrace(request, parent.TraceId, "n2", [new("n1", request.Name, 1_000, 9_000), new("n1", "sync", 2_000, 3_000), new("n2", "sync", 4_000, 5_000)]);
    }

    // Goal: by both protocols a collector gets the client's trace, with a resource for each node, and no key.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_collector_gets_the_spans_of_all_nodes(bool isGrpc)
    {
        await using TraceSink sink = await TraceSink.StartAsync(isGrpc);
        var log = new LogLines();
        using var exporter = new OtlpExporter(new OtlpTarget(isGrpc ? sink.Url : new Uri(sink.Url, "v1/traces"), isGrpc, []), Sender, log);
        await exporter.SendAsync([Trace()]);
        Assert.Empty(log.All);

        OtlpSpan[] spans = [.. sink.Spans.OrderBy(static span => span.From)];
        Assert.Equal(["etcdserverpb.KV/Put one 2", "sync one 1", "sync n2 1"], spans.Select(static span => $"{span.Name} {span.Node} {span.Kind}"));
        Assert.All(spans, static span => Assert.Equal(("4bf92f3577b34da6a3ce929d0e0e4736", "shop-db"), (span.Trace, (string)span.Resource["service.name"])));
        Assert.Equal(["00f067aa0ba902b7", spans[0].Id, spans[0].Id], spans.Select(static span => span.Parent));
        Assert.Equal((1_000, 9_000, 0), (spans[0].From, spans[0].To, spans[0].Status));
        Assert.Equal(["quorate.log.index=300", "rpc.system.name=grpc", "server.port=2379"], spans[0].Attributes.Select(static one => $"{one.Key}={one.Value}"));
        Assert.True((bool)spans[2].Attributes["quorate.leader"]);
    }

    [Fact]
    public async Task A_failure_of_the_server_is_one()
    {
        await using TraceSink sink = await TraceSink.StartAsync();
        using var exporter = new OtlpExporter(new OtlpTarget(new Uri(sink.Url, "v1/traces"), IsGrpc: false, []), Sender, new LogLines());
        await exporter.SendAsync([Trace("UNAVAILABLE")]);
        OtlpSpan failed = sink.Spans.MinBy(static span => span.From)!;
        Assert.Equal((2, "UNAVAILABLE"), (failed.Status, (string)failed.Attributes["error.type"]));
    }

    // Goal: an operator with a wrong address learns it, once, and what it costs is traces.
    [Fact]
    public async Task What_is_not_taken_is_told_once()
    {
        await using TraceSink sink = await TraceSink.StartAsync();
        var log = new LogLines();
        using var exporter = new OtlpExporter(new OtlpTarget(new Uri(sink.Url, "elsewhere"), IsGrpc: false, []), Sender, log);
        await exporter.SendAsync([Trace()]);
        await exporter.SendAsync([Trace()]);
        Assert.Equal($"Warning traces-lost to={sink.Url}elsewhere reason=HTTP 404 suppressed=0", Assert.Single(log.All));
    }
}
