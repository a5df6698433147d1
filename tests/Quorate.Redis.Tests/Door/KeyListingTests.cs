using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>A cluster client lists keys while leaders move. The key "a" lies in the last of three shards.</summary>
public sealed class KeyListingTests
{
    private const string Outdated = "-" + KeyListing.Outdated;

    private static readonly NodeId Other = new(0xB2);

    private readonly SpreadNode _node = new(3);

    [Theory]
    [InlineData("DBSIZE", ":0")]
    [InlineData("KEYS *", "*0")]
    [InlineData("SCAN 0", "*2")]
    public async Task Open_connections_and_known_hosts_are_told_once_of_a_new_master(string listing, string reply)
    {
        RespClient client = await ConnectAsync();
        _node[2].OtherLeader = Other;
        Assert.Equal(Outdated, await Reconnect(client).Do(listing));
        string right = await Reconnect(client).Do(listing);
        Assert.StartsWith(reply, right, StringComparison.Ordinal);
        Assert.Equal(Outdated, await client.Do(listing));
        Assert.Equal(right, await client.Do(listing));
    }

    [Fact]
    public async Task Each_host_is_told_by_itself_and_a_new_host_is_not_told()
    {
        MasterChanges masters = (await ConnectAsync()).Session.Keyspace.Masters;
        masters.Connect("[::1]:1");
        masters.Connect("[::2]:1");
        _node[2].OtherLeader = Other;
        string[] addresses = ["[::3]:2", "[::1]:2", "[::2]:2", "[::1]:3"];
        Assert.Equal([false, true, true, false], addresses.Select(one => masters.Connect(one).Refresh()).ToArray());
    }

    [Fact]
    public async Task Every_lost_shard_refuses_a_listing_but_a_gained_one_does_not()
    {
        _node[2].OtherLeader = Other;
        RespClient client = await ConnectAsync();
        _node[2].OtherLeader = null;
        client.Session.Keyspace.Masters.Tick();
        _node[2].OtherLeader = Other;
        Assert.Equal(Outdated, await client.Do("DBSIZE"));

        // The client knows this master, but may have asked it already.
        _node[1].OtherLeader = Other;
        Assert.Equal(Outdated, await client.Do("DBSIZE"));

        // As a replica, this member would count the keys of its master a second time.
        _node[0].OtherLeader = Other;
        Assert.Equal(Outdated, await client.Do("DBSIZE"));
        _node[2].OtherLeader = null;
        Assert.Equal(":1", await client.Do("DBSIZE"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_scan_finishes_the_shards_that_it_began_with(bool changesConnection)
    {
        RespClient client = await ConnectAsync();
        string page = await client.Do("SCAN 0");
        _node[2].OtherLeader = Other;
        if (changesConnection) { client = Reconnect(client); }
        while (page.Split(' ')[2] is not "0" and var cursor) { page = await client.Do($"SCAN {cursor}"); }
        Assert.Equal("*2 $1 0 *1 $1 a", page);
    }

    private static RespClient Reconnect(RespClient client) => new(client.Session.Keyspace, isCluster: true);

    private async Task<RespClient> ConnectAsync()
    {
        _node[0].Facts = [new(_node.Node, false, true, true, true), new(Other, false, true, true, false)];
        foreach (NodeId member in (NodeId[])[_node.Node, Other])
        {
            var place = new ByteWriter();
            ServingNodes.Write(place, member, $"host{member.Value}", 7000);
            await _node.ProposeAsync(new(2), place.ToArray(), TestContext.Current.CancellationToken);
        }

        var client = new RespClient(new RedisKeyspace(_node, new(), "cache", RedisKind.Machine.Id), isCluster: true);
        Assert.Equal("+OK", await client.Do("SET a 1"));
        return client;
    }
}
