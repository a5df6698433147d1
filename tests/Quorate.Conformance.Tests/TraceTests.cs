using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Traces of a real cluster, as a collector gets them.</summary>
[Trait("Category", "Long")]
public sealed class TraceTests
{
    private const string Trace = "4bf92f3577b34da6a3ce929d0e0e473"; // Without its last digit.
    private const string Caller = "00f067aa0ba902b7";

    // Goal: with etcd's flags, the put of a client that traces is one trace, from its call through the server's door,
    // queue, log, disk and state, on the leader and on its follower.
    // Method: a trace leaves out a stage that took no time, and a sync that ends long after the reply. With two
    // members, the reply waits for both syncs, and the follower hears of the commit only after its own.
    [Fact]
    public async Task A_put_is_one_trace_on_all_nodes()
    {
        await using TraceSink sink = await TraceSink.StartAsync(isGrpc: true);
        using ClusterProcesses cluster = ClusterProcesses.StartSteady(
            2, "--enable-distributed-tracing", "--distributed-tracing-address", sink.Url.Authority);
        ServerProcess leader = await cluster.FindLeaderAsync();
        ServerProcess follower = cluster.Servers.Single(server => server != leader);
        using var http = new HttpClient();
        await PutAsync(follower, trace: null);

        OtlpSpan[] forwarded = await TraceAsync(follower, Trace + "1");
        Assert.Contains(forwarded, span => (span.Node, span.Name) == (follower.Name, "log"));
        Assert.Contains(forwarded, span => (span.Node, span.Name) == (follower.Name, "replicate"));
        await TraceAsync(leader, Trace + "2");
        Assert.All(sink.Spans, static span =>
            Assert.Equal((Trace, "etcd"), (span.Trace[..^1], (string)span.Resource["service.name"])));

        async Task PutAsync(ServerProcess asked, string? trace)
        {
            using var put = new HttpRequestMessage(HttpMethod.Post, new Uri(asked.Endpoint, "/v3/kv/put"));
            put.Content = JsonContent.Create(new { key = "Yg==", value = "Yg==" });
            if (trace is not null) { put.Headers.Add("traceparent", $"00-{trace}-{Caller}-01"); }
            using HttpResponseMessage answer = await http.SendAsync(put);
            answer.EnsureSuccessStatusCode();
        }

        async Task<OtlpSpan[]> TraceAsync(ServerProcess asked, string trace)
        {
            await PutAsync(asked, trace);
            OtlpSpan[] spans = [];
            await Eventually.HoldsAsync(() =>
            {
                spans = [.. sink.Spans.Where(span => span.Trace == trace)];
                Assert.All(cluster.Servers, server =>
                    Assert.Contains(spans, span => (span.Node, span.Name) == (server.Name, "sync")));
                Assert.Contains(spans, span =>
                    (span.Node, span.Name) == (leader.Name, "apply") && span.Attributes.ContainsKey("quorate.leader"));
            });
            OtlpSpan request = Assert.Single(spans, static span => span.Kind == 2);
            Assert.Equal(("POST /v3/kv/put", Caller, asked.Name), (request.Name, request.Parent, request.Node));
            Assert.All(spans.Except([request]), span => Assert.Equal(request.Id, span.Parent));
            return spans;
        }
    }
}
