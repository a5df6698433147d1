using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;
using Status = Quorate.FrontDoors.Etcd.Protos.HealthCheckResponse.Types.ServingStatus;

namespace Quorate.Etcd.Tests;

/// <summary>grpc.health.v1.Health, as Kubernetes' probes and gRPC's clients call it.</summary>
public class EtcdHealthTests
{
    private static readonly Rpc<HealthCheckRequest, HealthCheckResponse> Check = new("grpc.health.v1.Health", "Check", HealthCheckResponse.Parser);
    private static readonly Rpc<HealthListRequest, HealthListResponse> List = new("grpc.health.v1.Health", "List", HealthListResponse.Parser);
    private static readonly Rpc<HealthCheckRequest, HealthCheckResponse> Watch = new("grpc.health.v1.Health", "Watch", HealthCheckResponse.Parser);

    // Goal: a probe that names no service does not restart a member for want of a leader; "readyz" and "livez" are what the pages say, and other names are not known.
    [Theory]
    [InlineData(true, false, Status.Serving)]
    [InlineData(false, false, Status.NotServing)]
    [InlineData(true, true, Status.NotServing)]
    [Trait("Category", "Slow")]
    public async Task A_member_serves_when_it_is_ready(bool hasLeader, bool isLearner, Status expected)
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        (door.Node.HasLeader, door.Node.IsLearner) = (hasLeader, isLearner);
        Assert.StartsWith(expected == Status.Serving ? "200" : "503", await door.Get("/readyz"), StringComparison.Ordinal);
        Assert.Equal(expected, (await door.Call(Check, new HealthCheckRequest { Service = "readyz" })).Status);
        Assert.Equal(Status.Serving, (await door.Call(Check, new HealthCheckRequest())).Status);
        Assert.Equal(Status.Serving, (await door.Call(Check, new HealthCheckRequest { Service = "livez" })).Status);
        Assert.Equal("NotFound: unknown service", await door.ErrorOf(Check, new HealthCheckRequest { Service = "etcdserverpb.KV" }));
        HealthListResponse all = await door.Call(List, new HealthListRequest());
        Assert.Equal(
            [("", Status.Serving), ("livez", Status.Serving), ("readyz", expected)],
            all.Statuses.Select(static service => (service.Key, service.Value.Status)).OrderBy(static service => service.Key, StringComparer.Ordinal));
    }

    // Goal: a watch tells the status at once and each time it changes, and of an unknown service that it is unknown.
    [Fact]
    public async Task A_watch_tells_what_changes()
    {
        await using EtcdDoor door = await EtcdDoor.Open(static options => options with { ElectionTimeout = TimeSpan.FromMilliseconds(20) });
        await using RpcStream<HealthCheckRequest, HealthCheckResponse> stream = door.OpenStream(Watch);
        await stream.WriteAsync(new HealthCheckRequest { Service = "readyz" });
        foreach (Status expected in (Status[])[Status.Serving, Status.NotServing, Status.Serving])
        {
            door.Node.HasLeader = expected == Status.Serving;
            Assert.Equal(expected, (await stream.ReadAsync())!.Status);
        }

        await using RpcStream<HealthCheckRequest, HealthCheckResponse> unknown = door.OpenStream(Watch);
        await unknown.WriteAsync(new HealthCheckRequest { Service = "nobody" });
        Assert.Equal(Status.ServiceUnknown, (await unknown.ReadAsync())!.Status);
    }
}
