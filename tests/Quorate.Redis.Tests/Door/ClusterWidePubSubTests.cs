using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>A standalone port counts the subscribers of all members. The key "a" lies in the second shard.</summary>
public sealed class ClusterWidePubSubTests
{
    private readonly DoorCluster _cluster = new();

    [Theory]
    [InlineData("PUBLISH news x", ":4")]
    [InlineData("PUBLISH other x", ":0")]
    [InlineData("SPUBLISH a x", ":2")]
    [InlineData("PUBSUB NUMSUB news none", "*4 $4 news :2 $4 none :0")]
    [InlineData("PUBSUB NUMPAT", ":1")]
    [InlineData("PUBSUB CHANNELS", "*2 $4 news $5 sport")]
    [InlineData("PUBSUB CHANNELS s*", "*1 $5 sport")]
    [InlineData("PUBSUB SHARDCHANNELS", "*1 $1 a")]
    [InlineData("PUBSUB SHARDNUMSUB a", "*2 $1 a :2")]
    [InlineData("EVAL return(redis.call('publish','news','x')) 1 a", ":4")]
    [InlineData("EVAL return(redis.call('pubsub','numsub','news')) 1 a", "*2 $4 news :2")]
    [InlineData("MULTI;INCR a;PUBLISH news x;PUBSUB NUMPAT;EXEC", "+OK +QUEUED +QUEUED +QUEUED *3 :1 :4 :1")]
    public async Task Subscribers_of_all_members_are_counted(string commands, string reply)
    {
        await _cluster.Connect(0).DoTogether("SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE a");
        await _cluster.Connect(1).DoTogether("SUBSCRIBE news sport", "PSUBSCRIBE n*", "SSUBSCRIBE a");
        RespClient client = _cluster.Connect(2);
        Assert.Equal(reply, await client.DoTogether(commands.Split(';')));
        Assert.Contains("pubsub_channels:2 pubsub_patterns:1 pubsubshard_channels:1", await client.Do("INFO stats"));
    }

    [Fact]
    public async Task A_subscription_is_confirmed_only_once_it_is_counted()
    {
        var commit = new TaskCompletionSource();
        _cluster.Shards[0].Gate = commit.Task;
        RespClient subscriber = _cluster.Connect(0);
        Task<string> confirmation = subscriber.Do("SUBSCRIBE news");
        subscriber.Session.Output.Begin();
        Assert.NotEqual(0, subscriber.Session.Output.Waiting);
        commit.SetResult();
        Assert.Equal("*3 $9 subscribe $4 news :1", await confirmation);
        Assert.Equal(":1", await _cluster.Connect(1).Do("PUBLISH news x"));
    }

    [Fact]
    public async Task A_subscription_that_ends_at_once_is_not_written()
    {
        RespClient client = _cluster.Connect(0);
        await client.Do("SUBSCRIBE kept");
        int before = _cluster.Shards[0].Proposals;
        await client.DoTogether("SUBSCRIBE brief", "UNSUBSCRIBE brief");
        Assert.Equal(before, _cluster.Shards[0].Proposals);
        await client.DoTogether("SUBSCRIBE again", "UNSUBSCRIBE again", "SUBSCRIBE again");
        Assert.Equal("*4 $5 brief :0 $5 again :1", await _cluster.Connect(1).Do("PUBSUB NUMSUB brief again"));
    }

    [Fact]
    public async Task Subscriptions_of_one_pipeline_share_a_write_and_the_next_command_sees_them()
    {
        RespClient client = _cluster.Connect(0);
        await client.Do("HELLO 3");
        string replies = await client.DoTogether("SUBSCRIBE x", "SUBSCRIBE y", "SUBSCRIBE z", "PUBSUB NUMSUB z");
        Assert.EndsWith("*2 $1 z :1", replies);
        Assert.Equal(1, _cluster.Shards[0].Proposals);
    }

    [Fact]
    public async Task More_subscriptions_than_one_write_holds_are_all_counted()
    {
        string[] names = [.. Enumerable.Range(0, 100).Select(static i => new string('c', 1000) + i)];
        await _cluster.Connect(0).Do("PSUBSCRIBE " + string.Join(' ', names));
        Assert.Equal(":100", await _cluster.Connect(1).Do("PUBSUB NUMPAT"));
    }

    [Theory]
    [InlineData("UNSUBSCRIBE")]
    [InlineData("RESET")]
    [InlineData("killed")]
    [InlineData("disconnected")]
    public async Task A_subscription_that_has_ended_is_not_counted(string end)
    {
        (RespClient subscriber, RespClient other) = (_cluster.Connect(0), _cluster.Connect(1));
        await subscriber.Do("SUBSCRIBE news");
        if (end == "killed") { Assert.Equal(":1", await other.Do("CLIENT KILL TYPE pubsub")); }
        else if (end == "disconnected") { subscriber.Session.End(); }
        else { await subscriber.Do(end); }
        Assert.Equal(":0", await other.Do("PUBLISH news x"));
    }

    [Fact]
    public async Task Subscribers_of_a_silent_member_expire_and_count_again_when_it_returns()
    {
        await _cluster.Connect(0).Do("SUBSCRIBE news");
        await _cluster.Connect(1).Do("SUBSCRIBE news");
        RespClient client = _cluster.Connect(2);
        string[] counts = ["PUBLISH news x", "EVAL return(redis.call('publish','news','x')) 1 a"];
        _cluster.Members[0].IsDead = true;
        _cluster.Pass(seconds: 20);
        Assert.Equal(":1 :1", await client.DoTogether(counts));
        _cluster.Members[0].IsDead = false;
        _cluster.Pass(seconds: 1);
        Assert.Equal(":2 :2", await client.DoTogether(counts));
    }

    [Fact]
    public async Task A_change_that_could_not_be_written_is_written_later()
    {
        RespClient subscriber = _cluster.Connect(0);
        await subscriber.Do("SUBSCRIBE news");
        _cluster.Shards[0].Outcome = RequestOutcome.Unknown;
        await subscriber.Do("UNSUBSCRIBE");
        _cluster.Shards[0].Outcome = RequestOutcome.Done;
        _cluster.Pass(seconds: 1);
        Assert.Equal(":0", await _cluster.Connect(1).Do("PUBLISH news x"));
    }

    [Fact]
    public async Task During_an_upgrade_one_holder_sends_the_messages_of_a_shard_and_its_loss_disconnects()
    {
        _cluster.Level = FeatureLevel.FifthRelease - 1;
        _cluster.Members[2].LacksSecondShard = true;
        RespClient subscriber = _cluster.Connect(2);
        await subscriber.Do("SSUBSCRIBE a");
        ShardId second = _cluster.Shards.Keyspaces.Find("cache")!.Groups[1].Shard;
        _cluster.Members[1].Listeners.Of(second).Published("a"u8, "1"u8, isSharded: true);
        _cluster.Members[0].Listeners.Of(second).Published("a"u8, "2"u8, isSharded: true);
        Assert.Equal("*3 $8 smessage $1 a $1 2", await subscriber.DoTogether());

        _cluster.Members[0].IsDead = true;
        _cluster.Pass(seconds: 1);
        _cluster.Members[2].Door.Delivery.Deliver();
        Assert.True(subscriber.IsCut);
        subscriber = _cluster.Connect(2);
        await subscriber.Do("SSUBSCRIBE a");
        _cluster.Members[1].Listeners.Of(second).Published("a"u8, "3"u8, isSharded: true);
        Assert.Equal("*3 $8 smessage $1 a $1 3", await subscriber.DoTogether());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_snapshot_disconnects_the_subscribers_that_have_had_a_message_before_the_upgrade(bool isRemote)
    {
        _cluster.Level = FeatureLevel.FifthRelease - 1;
        _cluster.Members[2].LacksSecondShard = isRemote;
        RespClient subscriber = _cluster.Connect(2);
        await subscriber.Do("SSUBSCRIBE a");
        ShardId second = _cluster.Shards.Keyspaces.Find("cache")!.Groups[1].Shard;
        _cluster.Members[isRemote ? 0 : 2].Listeners.Of(second).Published("a"u8, "1"u8, isSharded: true);
        Assert.Equal("*3 $8 smessage $1 a $1 1", await subscriber.DoTogether());

        _cluster.Level = FeatureLevel.FifthRelease;
        _cluster.Members[2].Door.Delivery.Missed(second);
        RespClient later = _cluster.Connect(2);
        await later.Do("SSUBSCRIBE a");
        _cluster.Members[2].Door.Delivery.Missed(second);
        _cluster.Members[2].Door.Delivery.Deliver();
        Assert.Equal((true, false), (subscriber.IsCut, later.IsCut));
    }

    [Fact]
    public async Task A_cluster_port_counts_the_subscribers_of_its_member()
    {
        await _cluster.Connect(0, isCluster: true).Do("SUBSCRIBE news");
        await _cluster.Connect(1, isCluster: true).Do("SUBSCRIBE news");
        string[] counts = ["PUBLISH news x", "PUBSUB NUMSUB news"];
        Assert.Equal(":1 *2 $4 news :1", await _cluster.Connect(0, isCluster: true).DoTogether(counts));
        Assert.Equal(":2 *2 $4 news :2", await _cluster.Connect(0).DoTogether(counts));
    }

    [Theory]
    [InlineData("EVAL return(redis.call('publish','news','x')) 1 a")]
    [InlineData("MULTI;SET a 1;PUBLISH news x;EXEC")]
    [InlineData("SET a 1;MULTI;SET a 1;PUBLISH news x;EXEC")]
    public async Task Scripts_and_transactions_at_a_cluster_port_count_the_subscribers_of_all_members(string commands)
    {
        await _cluster.Connect(0).DoTogether("SUBSCRIBE news", "PSUBSCRIBE n*");
        RespClient client = _cluster.Connect(2, isCluster: true);
        Task<string> first = client.DoTogether(commands.Split(';'));
        await Eventually.TrueAsync(() =>
        {
            _cluster.Members[0].Door.RenewLeases();
            return first.IsCompleted;
        });
        Assert.EndsWith(":2", await first);
        await _cluster.Connect(1).Do("SUBSCRIBE news");
        Assert.EndsWith(":3", await client.DoTogether(commands.Split(';')));
    }

    [Fact]
    public async Task A_script_of_the_transaction_API_counts_the_subscribers_of_all_members()
    {
        await _cluster.Connect(0).Do("SUBSCRIBE news");
        (RedisKeyspace door, var planner) = (_cluster.Members[1].Door, new RedisPartPlanner());
        Assert.Equal(
            TransactionStatus.Unavailable,
            (await Assert.ThrowsAsync<PartRefusedException>(PlanAsync)).Status);
        await _cluster.Members[0].Door.Subscriptions.RegisterAsync();
        var outcome = await door.Driver.RunAsync(new(() => new(PlanAsync())));
        Assert.Equal("1", planner.ResultsOf(outcome.Results[0].Bytes).Single()!.ToString());

        async Task<TransactionPlan> PlanAsync()
        {
            var script = JsonElement.Parse("""["EVAL","return redis.call('publish','news','x')",1,"a"]""");
            Keyspace keyspace = door.Node.Keyspaces.Find("cache")!;
            using IReadView view = door.ShardClient.OpenNow(keyspace.Shard)!;
            var shards = new PlannerShards(door.Node, planner, TestContext.Current.CancellationToken);
            return new([(await planner.PlanAsync(view, new(keyspace, [], [script]), shards))[0].Part]);
        }
    }

    [Fact]
    public async Task Nothing_new_is_sent_beside_an_earlier_release_and_subscribers_count_after_the_upgrade()
    {
        _cluster.Level = FeatureLevel.ClusterWideRedisClients - 1;
        await _cluster.Connect(0).Do("SUBSCRIBE news");
        await _cluster.Connect(1).Do("SUBSCRIBE news");
        _cluster.Pass(seconds: 1);
        RespClient client = _cluster.Connect(0);
        await client.Do("CLIENT LIST");
        Assert.Equal((0, 0), (_cluster.Shards[0].Proposals, _cluster.Calls));
        Assert.Equal(":1", await client.Do("PUBLISH news x"));
        _cluster.Level = FeatureLevel.ClusterWideRedisClients;
        _cluster.Pass(seconds: 1);
        Assert.Equal(":2", await client.Do("PUBLISH news x"));
    }
}
