using Quorate.Replication;
using Xunit;

namespace Quorate.Tests.Redis;

public sealed class SentinelTests
{
    private const string GetAddress = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster";

    private readonly DoorCluster _cluster = new();

    public SentinelTests() => _cluster.Shards[0].OtherLeader = new(2);

    [Fact]
    public async Task Every_Sentinel_names_the_leader_and_the_other_Sentinels()
    {
        for (int member = 0; member < 3; member++)
        {
            Assert.Equal("*2 $5 host2 $4 6379", await Connect(member).Do(GetAddress));
        }

        DoorClient client = Connect(0);
        Assert.Matches(@"^\*2 .* cache .* host2 .* mymaster .* host2 ", await client.Do("SENTINEL MASTERS"));
        Assert.Matches(@"^\*2 .* host2 .* 26379 .* host3 .* 26379 ", await client.Do("SENTINEL SENTINELS cache"));
        Assert.Matches("redis_mode:sentinel .*status=ok,address=host2:6379", await client.Do("INFO"));
        Assert.Equal("*2 $8 sentinel *2 $5 cache $8 mymaster", await client.Do("ROLE"));
        Assert.Equal("*-1", await client.Do("SENTINEL GET-MASTER-ADDR-BY-NAME other"));
        Assert.Matches("^-ERR unknown command 'get'", await client.Do("GET k"));
    }

    [Fact]
    public async Task Subscribers_hear_of_a_new_leader_once_and_never_from_a_client()
    {
        DoorClient client = Connect(0);
        await client.DoTogether(GetAddress, "SUBSCRIBE +switch-master");
        Assert.Equal(":0", await _cluster.Connect(0).Do("PUBLISH +switch-master forged"));
        _cluster.Members[1].IsDead = true;
        client.Session.Sentinel.Tick();
        _cluster.Shards[0].OtherLeader = new(3);
        client.Session.Sentinel.Tick();
        client.Session.Sentinel.Tick();
        Assert.Equal(
            "*3 $7 message $14 +switch-master $27 cache host2 6379 host3 6379 "
            + "*3 $7 message $14 +switch-master $30 mymaster host2 6379 host3 6379 *2 $4 pong $0",
            await client.Do("PING"));
    }

    [Fact]
    public async Task Node_redis_hears_of_a_new_leader_while_the_old_one_is_still_connected()
    {
        DoorClient client = Connect(0);
        await client.DoTogether(GetAddress, "PSUBSCRIBE switch-master [-+]sdown +slave");
        _cluster.Shards[0].OtherLeader = new(3);
        client.Session.Sentinel.Tick();
        Assert.Matches("slave host2:6379 host2 6379 @ mymaster host3 6379", await client.Do("PING"));
    }

    [Fact]
    public async Task A_Sentinel_without_a_quorum_names_no_master()
    {
        DoorClient client = Connect(0);
        _cluster.Shards[0].LinearizableOutcome = RequestOutcome.NoLeader;
        Assert.Equal("*-1", await client.Do(GetAddress));
        Assert.Matches("s_down", await client.Do("SENTINEL MASTERS"));
        Assert.Matches("^-NOQUORUM", await client.Do("SENTINEL CKQUORUM cache"));
    }

    [Fact]
    public async Task Another_member_stands_in_for_a_leader_without_a_port()
    {
        _cluster.Members[1].HasDataPort = false;
        Assert.Equal("*2 $5 host1 $4 6379", await Connect(2).Do(GetAddress));
        Assert.Matches("^-ERR no reachable member", await Connect(2, "rediss+sentinel").Do(GetAddress));
    }

    [Fact]
    public async Task A_Sentinel_requires_the_password_of_its_keyspace()
    {
        await _cluster.Connect(0).Do("CONFIG SET requirepass secret");
        DoorClient client = Connect(0);
        Assert.Matches("^-NOAUTH", await client.Do(GetAddress));
        Assert.Equal("+OK *2 $5 host2 $4 6379", await client.DoTogether("AUTH secret", GetAddress));
    }

    [Fact]
    public async Task A_data_port_names_the_leader_but_does_not_pass_for_a_Sentinel()
    {
        DoorClient client = _cluster.Connect(0);
        Assert.Equal("*2 $5 host2 $4 6379", await client.Do(GetAddress));
        Assert.Matches("^-ERR unknown command", await client.Do("SENTINEL MASTERS"));
    }

    private DoorClient Connect(int member, string scheme = "redis+sentinel") =>
        new(_cluster.Members[member].Door, scheme: scheme);
}
