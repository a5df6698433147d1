using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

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

        RespClient client = Connect(0);
        Assert.Matches(@"^\*2 .* cache .* host2 .* mymaster .* host2 ", await client.Do("SENTINEL MASTERS"));
        Assert.Matches(@"^\*2 .* host2 .* 26379 .* host3 .* 26379 ", await client.Do("SENTINEL SENTINELS cache"));
        Assert.Matches("redis_mode:sentinel .*status=ok,address=host2:6379", await client.Do("INFO"));
        Assert.Equal("*2 $8 sentinel *2 $5 cache $8 mymaster", await client.Do("ROLE"));
        Assert.Equal("*-1", await client.Do("SENTINEL GET-MASTER-ADDR-BY-NAME other"));
        Assert.Matches("^-ERR unknown command 'get'", await client.Do("GET k"));
    }

    [Fact]
    public async Task The_followers_are_listed_as_replicas_and_confirm_it()
    {
        RespClient client = Connect(0);
        Assert.Matches(
            @"^\*2 .* host3:6379 .* flags \$5 slave .* master-host \$5 host2 .* host1:6379 .* flags \$5 slave ",
            await client.Do("SENTINEL REPLICAS mymaster"));
        Assert.Matches(@"num-slaves \$1 2 ", await client.Do("SENTINEL MASTER mymaster"));
        Assert.Equal("*5 $5 slave $5 host2 :6379 $9 connected :0", await _cluster.Connect(0).Do("ROLE"));
        Assert.Equal("*3 $6 master :0 *0", await _cluster.Connect(1).Do("ROLE"));
        _cluster.Members[2].IsDead = true;
        Assert.Matches("host3:6379 .* s_down,slave.* host1:6379", await client.Do("SENTINEL SLAVES mymaster"));
    }

    [Theory]
    [InlineData(0, "SE.Redis", "role:master")]
    [InlineData(0, "ioredis(app)", "role:slave")]
    [InlineData(1, "ioredis", "role:master")]
    public async Task INFO_reports_a_replica_only_to_ioredis(int member, string library, string role) => Assert.Matches(
        role, await _cluster.Connect(member).DoTogether($"CLIENT SETINFO LIB-NAME {library}", "INFO replication"));

    [Fact]
    public async Task Subscribers_hear_once_that_a_replica_has_failed_or_returned()
    {
        RespClient client = Connect(0);
        await client.DoTogether(GetAddress, "SUBSCRIBE +sdown +slave");
        foreach (string expected in (string[])["+sdown", "+slave"])
        {
            _cluster.Members[2].IsDead = expected == "+sdown";
            client.Session.Sentinel.Tick();
            client.Session.Sentinel.Tick();
            Assert.Equal(
                $"*3 $7 message $6 {expected} $46 slave host3:6379 host3 6379 @ cache host2 6379 "
                + $"*3 $7 message $6 {expected} $49 slave host3:6379 host3 6379 @ mymaster host2 6379 *2 $4 pong $0",
                await client.Do("PING"));
        }
    }

    [Fact]
    public async Task Subscribers_hear_of_a_new_leader_once_and_never_from_a_client()
    {
        RespClient client = Connect(0);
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
    public async Task A_Sentinel_that_nobody_has_asked_reports_a_failover_right_after_the_subscription()
    {
        RespClient client = Connect(0);
        await client.Do("SUBSCRIBE +switch-master");
        _cluster.Members[1].IsDead = true;
        _cluster.Shards[0].OtherLeader = new(3);
        client.Session.Sentinel.Tick();
        Assert.Contains("mymaster host2 6379 host3 6379", await client.Do("PING"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Node_redis_hears_of_a_new_leader_while_the_old_one_is_still_connected()
    {
        RespClient client = Connect(0);
        await client.DoTogether(GetAddress, "PSUBSCRIBE switch-master [-+]sdown +slave");
        _cluster.Shards[0].OtherLeader = new(3);
        client.Session.Sentinel.Tick();
        Assert.Matches("slave host2:6379 host2 6379 @ mymaster host3 6379", await client.Do("PING"));
    }

    [Fact]
    public async Task A_Sentinel_without_a_quorum_names_no_master()
    {
        RespClient client = Connect(0);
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
        RespClient client = Connect(0);
        Assert.Matches("^-NOAUTH", await client.Do(GetAddress));
        Assert.Equal("+OK *2 $5 host2 $4 6379", await client.DoTogether("AUTH secret", GetAddress));
    }

    [Fact]
    public async Task A_data_port_names_the_leader_but_does_not_pass_for_a_Sentinel()
    {
        RespClient client = _cluster.Connect(0);
        Assert.Equal("*2 $5 host2 $4 6379", await client.Do(GetAddress));
        Assert.Matches("^-ERR unknown command", await client.Do("SENTINEL MASTERS"));
    }

    private RespClient Connect(int member, string scheme = "redis+sentinel") =>
        new(_cluster.Members[member].Door, scheme: scheme);
}
