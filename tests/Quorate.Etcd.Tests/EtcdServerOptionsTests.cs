using System.Net;
using Quorate.Admin;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.Node.Logging;
using Quorate.Rpc;
using Xunit;

namespace Quorate.Etcd.Tests;

/// <summary>A wrong setting is a sentence for the operator, all of them at once, before anything listens.</summary>
public class EtcdServerOptionsTests
{
    private static readonly RpcServerOptions Valid = new()
    {
        Node = new FakeNode(),
        Shard = FakeNode.Shard,
        Members = _ => null,
        Ports = [new DoorPort("http", new IPEndPoint(IPAddress.Loopback, 0))],
    };

    [Fact]
    public void Defaults_have_no_problems() => Assert.Empty(Valid.Problems());

    [Fact]
    public async Task All_problems_are_named_at_once()
    {
        RpcServerOptions wrong = Valid with
        {
            Shard = new ShardId(0),
            Ports = [],
            MaxRequestBytes = 0,
            MaxTxnOps = 0,
            MaxStreamsPerConnection = 0,
        };
        string[] keys = ["shard", "maxRequestBytes", "maxTxnOps", "ports", "maxStreamsPerConnection"];
        Assert.Equal(keys.Select(key => $"etcd.{key}"), wrong.Problems().Select(problem => problem.Split(' ')[0]));
        ArgumentException error = await Assert.ThrowsAsync<ArgumentException>(
            () => RpcServer.StartAsync(wrong, EtcdApi.With(AdminService.Describe()), NoLog.Instance));
        Assert.All(keys, key => Assert.Contains($"etcd.{key} ", error.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_address_in_use_is_an_io_exception()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        await Assert.ThrowsAsync<IOException>(() => RpcServer.StartAsync(
            Valid with { Ports = [new DoorPort("http", door.Address)] }, EtcdApi.With(AdminService.Describe()),
            NoLog.Instance));
    }
}
