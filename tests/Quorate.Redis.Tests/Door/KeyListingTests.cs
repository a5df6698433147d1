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
    [InlineData("DBSIZE")]
    [InlineData("KEYS *")]
    [InlineData("SCAN 0")]
    public async Task An_open_connection_is_told_once_of_a_new_master(string listing)
    {
        RespClient client = await ConnectAsync();
        _node[2].OtherLeader = Other;
        string right = await new RespClient(client.Session.Keyspace, isCluster: true).Do(listing);
        Assert.NotEqual(Outdated, right);
        Assert.Equal(Outdated, await client.Do(listing));
        Assert.Equal(right, await client.Do(listing));
    }

    [Fact]
    public async Task A_master_that_returns_is_new_but_one_that_gains_a_shard_is_not()
    {
        _node[2].OtherLeader = Other;
        RespClient client = await ConnectAsync();
        _node[2].OtherLeader = null;
        client.Session.Keyspace.Masters.Tick();
        _node[2].OtherLeader = Other;
        Assert.Equal(Outdated, await client.Do("DBSIZE"));
        _node[1].OtherLeader = Other;
        Assert.Equal(":0", await client.Do("DBSIZE"));

        // As a replica, this member would count the keys of its master a second time.
        _node[0].OtherLeader = Other;
        Assert.Equal(Outdated, await client.Do("DBSIZE"));
    }

    [Fact]
    public async Task A_scan_finishes_the_shards_that_it_began_with()
    {
        RespClient client = await ConnectAsync();
        string page = await client.Do("SCAN 0");
        _node[2].OtherLeader = Other;
        while (page.Split(' ')[2] is not "0" and var cursor) { page = await client.Do($"SCAN {cursor}"); }
        Assert.Equal("*2 $1 0 *1 $1 a", page);
    }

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
