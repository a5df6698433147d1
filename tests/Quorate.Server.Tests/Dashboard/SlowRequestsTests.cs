using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Client.Calls;
using Quorate.Doors.Host;
using Quorate.Doors.Traces;
using Quorate.Fixtures;
using Quorate.Node.Logging;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

public sealed class SlowRequestsTests
{
    // Goal: the hot path and the general one tell the same of what they refuse.
    [Fact]
    public async Task What_the_etcd_door_refuses_is_listed_with_its_key()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        await door.Put("quick", "1");
        door.Node.Outcome = RequestOutcome.NoLeader;
        await door.ErrorOf(Rpcs.Put, EtcdDoor.NewPut("hot", "1"));
        await door.ErrorOf(Rpcs.Put, EtcdDoor.NewPut(new string('k', 100), new string('v', 5000))); // Too long for the hot path.
        SlowRequest[] slow = [];
        await Eventually.TrueAsync(() => (slow = [.. door.Slow.Recent.After(0).Select(static one => one.Item).Where(static one => one.Status != "ok")]).Length == 2); // Noted behind the answer.
        Assert.Equal(["hot", new string('k', 64)], slow.Select(static one => Encoding.ASCII.GetString(one.Key)));
        Assert.All(slow, static one => Assert.Equal(("etcd", "KV/Put", "etcdserver: no leader", ""), (one.Door, one.Call, one.Status, one.User)));
        Assert.All(slow, static one => Assert.StartsWith("127.0.0.1:", one.Client, StringComparison.Ordinal));
    }

    [Fact]
    public async Task What_the_Redis_door_refuses_is_listed_too()
    {
        var node = new FakeNode(RedisKind.Machine);
        var port = new DoorPort("redis", new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = "cache" };
        await using DoorHost host = await DoorHost.StartAsync(
            new DoorHostOptions(), owner => [new RedisServer(new RedisServerOptions { Node = node, Listeners = new ShardListeners(), Ports = [port], Slow = owner.Slow })], NoLog.Instance);
        node.Outcome = RequestOutcome.NoLeader;
        using var client = new TcpClient();
        await client.ConnectAsync(host.Addresses[0], TestContext.Current.CancellationToken);
        await client.GetStream().WriteAsync("SET some:key 1\r\n"u8.ToArray(), TestContext.Current.CancellationToken);
        string? answer = await new StreamReader(client.GetStream()).ReadLineAsync(TestContext.Current.CancellationToken);
        Eventually.True(() => host.Slow.Recent.After(0).Count > 0, "the request to be noted");
        SlowRequest slow = Assert.Single(host.Slow.Recent.After(0)).Item;
        Assert.Equal(("redis", "set", "some:key", answer), (slow.Door, slow.Call, Encoding.ASCII.GetString(slow.Key), "-" + slow.Status));
    }

    // Goal: thousands that are refused in a second cost little, and leave something of what came before.
    [Fact]
    public void A_flood_is_cut()
    {
        var slow = new SlowRequests();
        int entered = Enumerable.Range(0, 100_000).Count(_ => slow.TryEnter());
        Assert.InRange(entered, 1, 5000);
    }
}
