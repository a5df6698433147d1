using System.Net;
using Quorate.Client.Calls;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>What pages and status tell of a node with several doors.</summary>
public sealed class DoorTableTests
{
    private static readonly Rpc<HealthCheckRequest, HealthCheckResponse> HealthCheck = new("grpc.health.v1.Health", "Check", HealthCheckResponse.Parser);

    // Goal: requests of all doors are counted under one name, each once; and whoever asks another keyspace than the default learns of that one alone.
    [Fact]
    public async Task Metrics_tell_of_all_doors()
    {
        var get = new CallMeter("GET");
        get.End(CallOutcome.Ok, CallMeter.Begin());
        get.End(CallOutcome.Ok, CallMeter.Begin());
        get.End(CallOutcome.Refused, CallMeter.Begin());
        var other = new TestDoor([Port("cache"), Port("cache"), Port("secret")], static (_, _) => Task.CompletedTask)
        {
            Calls = [new KeyspaceCalls("cache", [get, new CallMeter("SET")]), new KeyspaceCalls("secret", [get])],
        };
        await using EtcdDoor door = await EtcdDoor.Open(beside: other);

        // Only the connection that asks is open. The client's pool may open several for the calls below.
        await door.GetWith("/metrics", "quorate_connections{door=\"etcd\",keyspace=\"\"} 1");
        await door.Call(Rpcs.KeyspaceCreate, new KeyspaceCreateRequest { Name = "cache" });
        await door.Put("a", "1");
        await door.ErrorOf(Rpcs.Put, EtcdDoor.NewPut("", "x"));

        string[] expected =
        [
            "quorate_connections{door=\"test\",keyspace=\"cache\"} 0",
            "quorate_connections_refused_total{door=\"test\",keyspace=\"cache\"} 0",
            "quorate_requests_total{door=\"etcd\",keyspace=\"default\",call=\"KV/Put\",outcome=\"ok\"} 1",
            "quorate_requests_total{door=\"etcd\",keyspace=\"default\",call=\"KV/Put\",outcome=\"refused\"} 1",
            "quorate_requests_total{door=\"test\",keyspace=\"cache\",call=\"GET\",outcome=\"ok\"} 2",
            "quorate_requests_total{door=\"test\",keyspace=\"cache\",call=\"GET\",outcome=\"refused\"} 1",
            "quorate_requests_total{door=\"test\",keyspace=\"secret\",call=\"GET\",outcome=\"ok\"} 2",
            "quorate_request_duration_seconds_count{door=\"test\",keyspace=\"cache\",call=\"GET\"} 3",
            "test_keyspace{name=\"all\"} 1",
        ];
        string page = await door.GetWith("/metrics", expected);
        Assert.All(expected, line => Assert.Contains($"\n{line}\n", page, StringComparison.Ordinal));
        Assert.DoesNotContain("call=\"SET\"", page, StringComparison.Ordinal);

        string own = await door.Get("/keyspaces/cache/metrics");
        Assert.Contains("\nquorate_requests_total{door=\"test\",keyspace=\"cache\",call=\"GET\",outcome=\"ok\"} 2\n", own, StringComparison.Ordinal);
        Assert.Contains("\ntest_keyspace{name=\"cache\"} 1\n", own, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", own, StringComparison.Ordinal);
        Assert.DoesNotContain("keyspace=\"default\"", own, StringComparison.Ordinal);
    }

    // Goal: a door that cannot serve makes the node not ready, wherever that is asked, and does not have it restarted.
    [Fact]
    public async Task Health_and_status_ask_all_doors()
    {
        string? objection = null;
        var other = new TestDoor([], static (_, _) => Task.CompletedTask) { Objection = _ => new(objection) };
        await using EtcdDoor door = await EtcdDoor.Open(beside: other);
        Task<HealthCheckResponse> Check(string service) => door.Call(HealthCheck, new HealthCheckRequest { Service = service });
        Assert.Equal("200 ok\n", await door.Get("/readyz/test"));
        Assert.Empty((await door.Call(Rpcs.Status, new StatusRequest())).Errors);

        objection = "no table is free";
        Assert.StartsWith("503 ", await door.Get("/readyz"), StringComparison.Ordinal);
        Assert.Equal("503 [-]test failed: no table is free\n", await door.Get("/readyz/test"));
        Assert.Equal("200 ok\n", await door.Get("/livez"));
        Assert.Equal(["test: no table is free"], (await door.Call(Rpcs.Status, new StatusRequest())).Errors);
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.NotServing, (await Check("readyz")).Status);
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, (await Check("")).Status);
    }

    private static DoorPort Port(string keyspace) => new("test", new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = keyspace };
}
