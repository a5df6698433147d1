using System.Collections.Concurrent;
using System.Diagnostics;
using Quorate.Doors.Host;
using Quorate.Doors.Traces;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Traces;

/// <summary>What doors tell of requests that are traced.</summary>
public sealed class TracedDoorsTests : IAsyncDisposable
{
    private readonly ConcurrentQueue<TracedRequest> _traced = [];
    private RequestTraces? _traces;

    public ValueTask DisposeAsync() => _traces?.DisposeAsync() ?? default;

    private RequestTraces Traces(int rate)
    {
        var node = new FakeNode { Time = FakeMemberClock.WithoutPauses(maxMilliseconds: 250) };
        _traces = new RequestTraces(node, static () => [new ReportedNode("n1", null) { IsSelf = true }], static (_, _) => default, rate, traces =>
        {
            foreach (RequestTrace one in traces) { _traced.Enqueue(one.Request); }
            return Task.CompletedTask;
        });
        _traces.Start();
        return _traces;
    }

    private static string Attributes(TracedRequest traced) => string.Join(' ', traced.Attributes.Where(static one => !one.Key.StartsWith("client.", StringComparison.Ordinal)).Select(static one => $"{one.Key}={one.Value}"));

    // Goal: one trace goes from a program through our client into the server, whose span names what OpenTelemetry does; a call that nobody records is none.
    [Fact]
    public async Task A_call_of_our_client_is_traced_by_the_server()
    {
        await using EtcdDoor door = await EtcdDoor.Open(host: new DoorHostOptions { Traces = Traces(rate: 0) });
        await door.Put("a", "1");
        using Activity program = new Activity("test").Start();
        program.ActivityTraceFlags = ActivityTraceFlags.Recorded;
        await door.Put("b", "2");
        program.Stop();
        Eventually.True(() => !_traced.IsEmpty, "the trace");

        TracedRequest traced = Assert.Single(_traced);
        Assert.Equal(program.TraceId, traced.Parent.TraceId);
        Assert.Equal(("etcdserverpb.KV/Put", "b"), (traced.Name, System.Text.Encoding.UTF8.GetString(traced.Request.Key)));
        Assert.Equal(
            $"rpc.system.name=grpc rpc.method=etcdserverpb.KV/Put rpc.response.status_code=OK server.address=127.0.0.1 server.port={door.Address.Port} quorate.keyspace=default", Attributes(traced));
    }

    [Fact]
    public async Task A_request_of_the_gateway_is_one_of_http()
    {
        await using EtcdDoor door = await EtcdDoor.Open(host: new DoorHostOptions { Traces = Traces(rate: 0) });
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Add("traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
        using HttpResponseMessage answer = await http.PostAsJsonAsync(new Uri($"http://{door.Address}/v3/kv/put"), new { key = "YQ==", value = "YQ==" });
        answer.EnsureSuccessStatusCode();
        Eventually.True(() => !_traced.IsEmpty, "the trace");

        TracedRequest traced = Assert.Single(_traced);
        Assert.Equal(("POST /v3/kv/put", "00f067aa0ba902b7"), (traced.Name, traced.Parent.SpanId.ToHexString()));
        Assert.Equal(
            $"http.request.method=POST http.route=/v3/kv/put url.path=/v3/kv/put url.scheme=http http.response.status_code=200 server.address=127.0.0.1 server.port={door.Address.Port} quorate.keyspace=default",
            Attributes(traced));
    }

    // Goal: Redis' clients have no place for what they trace, so their commands begin traces; what comes together is one.
    [Fact]
    public async Task Commands_of_redis_begin_traces()
    {
        var node = new FakeNode(RedisKind.Machine) { Times = new RequestTimes(default, 0, 0, 0, 0, 0, 0) };
        var keyspace = new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id) { SlowRequests = new SlowRequests { Traces = Traces(rate: 1_000_000) } };
        var client = new RespClient(keyspace);
        await client.Do("set a 1");
        await client.DoTogether("set a 2", "set b 3");
        Eventually.True(() => _traced.Count == 2, "two traces");
        Assert.Equal(
            [
                "db.system.name=redis db.operation.name=SET db.namespace=0 quorate.keyspace=cache",
                "db.system.name=redis db.operation.name=PIPELINE SET db.namespace=0 db.operation.batch.size=2 quorate.keyspace=cache",
            ],
            _traced.Select(Attributes));
    }

    // Goal: so do requests of Kafka's clients that are a matter of the log; each tells which topic or group it is about.
    [Fact]
    public async Task Requests_of_kafka_begin_traces()
    {
        using var door = new KafkaDoor(Traces(rate: 1_000_000));
        await door.Node.AddBrokerAsync(door.Node.Node, 9092); // Without one, Metadata reports a failure.
        KafkaWire client = door.Connect();
        await client.CallAsync(3, 1, static to => to.List(["orders"], static (each, name) => each.String(name))); // Makes the topic.
        await client.CallAsync(0, 7, static to =>
        {
            to.String(null);
            to.Int16(-1);
            to.Int32(1000);
            to.Count(1);
            to.String("orders");
            to.Count(1);
            to.Int32(0);
            to.Blob(StreamsHarness.Batch("a"));
        });
        await client.CallAsync(12, 0, static to =>
        {
            to.String("billing");
            to.Int32(1);
            to.String("nobody");
        });
        Eventually.True(() => _traced.Count == 3, "three traces");
        Assert.Equal(["Metadata", "Produce orders", "Heartbeat"], _traced.Select(static traced => traced.Name));
        Assert.Equal(
            [
                "messaging.system=kafka messaging.operation.name=Metadata messaging.client.id=test quorate.keyspace=cache",
                "messaging.system=kafka messaging.operation.name=Produce messaging.destination.name=orders messaging.client.id=test quorate.keyspace=cache",
                "messaging.system=kafka messaging.operation.name=Heartbeat messaging.consumer.group.name=billing messaging.client.id=test quorate.keyspace=cache",
            ],
            _traced.Select(Attributes));
        Assert.Equal([null, "ok", "UNKNOWN_MEMBER_ID"], _traced.Select(static traced => traced.Name == "Metadata" ? null : traced.Request.Status));
        Assert.DoesNotContain(door.Slow.Recent.After(0), static one => one.Item.Took < RequestTimes.SlowThreshold);
    }

    [Fact]
    public void The_polls_of_the_console_are_not_traced()
    {
        RequestTraces traces = Traces(rate: 1_000_000);
        foreach (string client in (string[])["127.0.0.1:0", "[::1]:0", "::1:0", "127.0.0.1:50"])
        {
            var request = new SlowRequest("kafka", "Metadata", [], default, "ok", client, "", null);
            traces.Add(new("Metadata", request, Stopwatch.GetTimestamp(), default, default, []));
        }

        Eventually.True(() => !_traced.IsEmpty, "the trace");
        Assert.Equal("127.0.0.1:50", Assert.Single(_traced).Request.Client);
    }

    // Goal: what nobody can serve is found on the page of slow requests, with the words that its client was told.
    [Fact]
    public async Task A_request_of_kafka_that_is_not_served_is_noted()
    {
        using var door = new KafkaDoor();
        await door.Node.AddBrokerAsync(door.Node.Node, 9092); // Without one, Metadata reports a failure.
        door.Node.Outcome = RequestOutcome.NoLeader;
        await door.Connect().CallAsync(12, 0, static to =>
        {
            to.String("billing");
            to.Int32(1);
            to.String("nobody");
        });
        Eventually.True(() => door.Slow.Recent.After(0).Count > 0, "the request to be noted");
        SlowRequest noted = Assert.Single(door.Slow.Recent.After(0)).Item;
        Assert.Equal(("kafka", "Heartbeat", "billing", "COORDINATOR_NOT_AVAILABLE"), (noted.Door, noted.Call, System.Text.Encoding.UTF8.GetString(noted.Key), noted.Status));
    }
}
