using System.IO.Pipelines;
using System.Text.RegularExpressions;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>A standalone port reaches the clients of all members. The key "a" lies in the second shard.</summary>
public sealed class ClusterWideClientTests
{
    private readonly DoorCluster _cluster = new();

    [Theory]
    [InlineData("CLIENT LIST", false, "1001 2001 3001")]
    [InlineData("CLIENT LIST ID 3001 7", false, "3001")]
    [InlineData("CLIENT LIST TYPE pubsub", false, "2001")]
    [InlineData("CLIENT LIST", true, "1001")]
    public async Task Client_list_covers_all_members_at_a_standalone_port(string line, bool isCluster, string ids)
    {
        await _cluster.Connect(1).Do("SUBSCRIBE news");
        _cluster.Connect(2);
        string list = await _cluster.Connect(0, isCluster).Do(line);
        Assert.Equal(ids, string.Join(' ', Regex.Matches(list, @"\bid=(\d+)").Select(static id => id.Groups[1].Value)));
    }

    [Theory]
    [InlineData("ID 2001", ":1", true, false)]
    [InlineData("ID 9", ":0", false, false)]
    [InlineData("USER app", ":1", false, true)]
    [InlineData("TYPE normal", ":2", true, true)]
    [InlineData("ADDR client LADDR door USER default", ":1", true, false)]
    [InlineData("MAXAGE 100000", ":0", false, false)]
    [InlineData("TYPE normal SKIPME no", ":3", true, true)]
    [InlineData("TYPE normal SKIPME maybe", "-ERR syntax error", false, false)]
    [InlineData("nowhere:1", "-ERR No such client", false, false)]
    public async Task Client_kill_filters_the_clients_of_all_members(string filter, string reply, bool one, bool other)
    {
        (RespClient admin, RespClient second, RespClient third) =
            (_cluster.Connect(0), _cluster.Connect(1), _cluster.Connect(2));
        await admin.Do("ACL SETUSER app on >p +@all");
        await third.Do("AUTH app p");
        Assert.Equal(reply, await admin.Do("CLIENT KILL " + filter));
        Assert.Equal((one, other), (second.IsCut, third.IsCut));
    }

    [Theory]
    [InlineData(false, "TIMEOUT", "*-1")]
    [InlineData(true, "TIMEOUT", "*-1")]
    [InlineData(true, "ERROR", "-UNBLOCKED client unblocked via CLIENT UNBLOCK")]
    public async Task Client_unblock_finds_a_client_wherever_it_waits(bool lacksShard, string reason, string reply)
    {
        _cluster.Members[2].LacksSecondShard = lacksShard;
        (RespClient admin, RespClient worker) = (_cluster.Connect(1), _cluster.Connect(2));
        await admin.Do("DEL a");
        Task<string> waiting = worker.Do("BLPOP a 0");
        Assert.Contains("blocked_clients:1 ", await admin.Do("INFO clients"));
        Assert.Equal(":1", await admin.Do($"CLIENT UNBLOCK {worker.Session.Id} {reason}"));
        Assert.Equal(reply, await waiting);
        Assert.Equal(":0", await admin.Do($"CLIENT UNBLOCK {worker.Session.Id}"));
    }

    [Theory]
    [InlineData("WRITE", "SET a 1", "+OK")]
    [InlineData("ALL", "PING", "+PONG")]
    public async Task Client_pause_holds_the_clients_of_all_members(string mode, string line, string reply)
    {
        await _cluster.Connect(0).Do($"CLIENT PAUSE 600000 {mode}");
        Task<string> paused = _cluster.Connect(1).Do(line);
        Assert.Equal(1, _cluster.Members[1].Door.Pause.Waiting);
        await _cluster.Connect(2).Do("CLIENT UNPAUSE");
        Assert.Equal(reply, await paused);
    }

    [Theory]
    [InlineData("CLIENT KILL TYPE normal", "-ERR a member did not answer")]
    [InlineData("CLIENT KILL ID 3001", "-ERR a member did not answer")]
    [InlineData("CLIENT KILL ID 2001", ":1")]
    [InlineData("CLIENT PAUSE 600000 WRITE", "-ERR a member did not answer")]
    [InlineData("CLIENT UNPAUSE", "-ERR a member did not answer")]
    public async Task A_command_that_may_have_missed_clients_fails(string line, string reply)
    {
        _cluster.Connect(1);
        _cluster.Connect(2);
        _cluster.Members[2].IsDead = true;
        Assert.StartsWith(reply, await _cluster.Connect(0).Do(line));
    }

    [Fact]
    public async Task Invalidations_are_redirected_to_a_client_of_another_member_until_it_is_gone()
    {
        (RespClient listener, RespClient reader) = (_cluster.Connect(0), _cluster.Connect(1));
        await listener.Do("SUBSCRIBE __redis__:invalidate");
        await reader.Do("HELLO 3");
        Assert.StartsWith("-ERR The client ID", await reader.Do("CLIENT TRACKING ON REDIRECT 1002"));
        Assert.Equal("+OK", await reader.Do("CLIENT TRACKING ON REDIRECT 1001"));
        reader.Session.Tracking.Invalidate(["a"]);
        Assert.Equal("*3 $7 message $20 __redis__:invalidate *1 $1 a", await listener.DoTogether());
        listener.Session.End();
        reader.Session.Tracking.Invalidate(["a"]);
        Assert.Equal(">2 $21 tracking-redir-broken :1001", await reader.DoTogether());
    }

    [Fact]
    public async Task A_client_whose_invalidation_is_lost_is_disconnected()
    {
        _cluster.Connect(0);
        var killed = new TaskCompletionSource();
        var output = new RespOutput(new Pipe().Writer, new(new(), DoorScheduler.Pool, "", static () => { }));
        var reader = new RedisSession(_cluster.Members[1].Door, output, "", "", default)
        {
            Kill = killed.SetResult,
        };
        reader.Keyspace.Sessions[reader.Id] = reader;
        reader.Keyspace.Access.Admit(reader);
        await reader.TakeAsync(RespClient.Words("CLIENT TRACKING ON REDIRECT 1001"));
        _cluster.Members[0].IsDead = true;
        reader.Tracking.Invalidate(["a"]);
        await killed.Task.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Monitor_shows_the_commands_of_other_members_for_as_long_as_it_runs()
    {
        RespClient monitor = _cluster.Connect(0);
        await monitor.Do("MONITOR");
        _cluster.Pass(seconds: 30);
        await _cluster.Connect(1).Do("SET a 1");
        Assert.EndsWith("[0 client] \"SET\" \"a\" \"1\"", await monitor.DoTogether());
        monitor.Session.End();
        _cluster.Pass(seconds: 30);
        Assert.False(_cluster.Members[1].Door.Monitors.HasAny);
    }

    [Fact]
    public async Task Statistics_are_added_up_and_reset_on_all_members()
    {
        RespClient admin = _cluster.Connect(0);
        await _cluster.Connect(1).DoTogether("INCR a", "LLEN a");
        await _cluster.Connect(2).DoTogether("INCR a", "LLEN a");
        string info = await admin.Do("INFO everything");
        Assert.Contains("connected_clients:3 ", info);
        Assert.Contains("cmdstat_incr:calls=2,", info);
        Assert.Contains("errorstat_WRONGTYPE:count=2 ", info);
        Assert.StartsWith("*2 $4 incr *4 $5 calls :2 ", await admin.Do("LATENCY HISTOGRAM incr"));
        await admin.Do("CONFIG RESETSTAT");
        Assert.DoesNotContain("cmdstat_incr", await admin.Do("INFO everything"));
        _cluster.Members[2].IsDead = true;
        Assert.Contains("connected_clients:2 ", await admin.Do("INFO clients"));
    }

    [Fact]
    public async Task The_slow_log_is_merged_and_its_settings_apply_at_once_on_all_members()
    {
        (RespClient admin, RespClient second, RespClient third) =
            (_cluster.Connect(0), _cluster.Connect(1), _cluster.Connect(2));
        await admin.Do("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 2");
        await third.Do("ECHO one");
        _cluster.Shards.Clock.Pass(TimeSpan.FromMilliseconds(1));
        await second.Do("ECHO two");
        _cluster.Shards.Clock.Pass(TimeSpan.FromMilliseconds(1));
        await third.Do("ECHO three");
        Assert.Matches(@"^\*2 .* three .* two ", await admin.Do("SLOWLOG GET"));
        await admin.Do("CONFIG SET slowlog-log-slower-than -1");
        Assert.Equal(":2 +OK :0", await admin.DoTogether("SLOWLOG LEN", "SLOWLOG RESET", "SLOWLOG LEN"));
    }

    [Fact]
    public async Task The_acl_log_and_the_latency_events_are_merged()
    {
        RespClient admin = _cluster.Connect(0);
        await admin.Do("CONFIG SET latency-monitor-threshold 100000");
        foreach (int member in new[] { 1, 2 })
        {
            await _cluster.Connect(member).Do("AUTH nobody wrong");
            var get = CommandTable.Find("get"u8)!;
            _cluster.Members[member].Door.Latency.Note(get, member * 100_000_000L);
        }

        Assert.StartsWith("*1 *14 $5 count :2 ", await admin.Do("ACL LOG"));
        Assert.Equal("+OK *0", await admin.DoTogether("ACL LOG RESET", "ACL LOG"));
        Assert.Matches(@"^\*1 \*4 \$12 fast-command .* :200000$", await admin.Do("LATENCY LATEST"));
        Assert.Equal(":1 *0", await admin.DoTogether("LATENCY RESET", "LATENCY LATEST"));
    }

    [Theory]
    [InlineData("CONFIG SET requirepass secret")]
    [InlineData("ACL SETUSER default -client")]
    public async Task A_member_that_is_behind_cannot_reach_other_clients_for_a_user_without_the_right(string change)
    {
        RespClient victim = _cluster.Connect(1);
        await _cluster.Members[2].Door.Configuration.RefreshAsync();
        _cluster.Members[2].IsDead = true; // It does not hear of the change, and its own calls still arrive.
        await _cluster.Connect(0).Do(change);
        await _cluster.Connect(2).Do($"CLIENT KILL ID {victim.Session.Id}");
        Assert.False(victim.IsCut);
    }

    [Theory]
    [InlineData("CONFIG SET requirepass secret")]
    [InlineData("ACL SETUSER default >secret")]
    public async Task A_silent_connection_from_before_a_password_stays_logged_in(string change)
    {
        RespClient[] silent = [_cluster.Connect(0), _cluster.Connect(1)];
        Assert.Equal("+OK", await _cluster.Connect(0).Do(change));
        foreach (RespClient client in silent) { Assert.Equal("+OK", await client.Do("SET a 1")); }
        Assert.StartsWith("-NOAUTH", await _cluster.Connect(1).Do("SET a 1"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_connection_keeps_its_id_when_another_member_takes_it_over()
    {
        var all = new SpreadNode(2);
        var other = new RedisKeyspace(all, new(), "cache", Kind) { ClientIdBase = 500 };
        var node = new PartNode(all, other) { SendsClientsOn = true };
        var before = new RespClient(new(node, new(), "cache", Kind));
        node.Away.Add(all.Keyspaces.Find("cache")!.Shard);
        Assert.True(before.Session.TryLeave());
        var after = new RespClient(other);
        await after.Session.GoOnAsync(before.Session.TellNext([])!.WrittenMemory);
        Assert.Equal(":1", await after.Do("CLIENT ID"));
        Assert.Equal([1], other.Sessions.Keys);
    }

    [Fact]
    public async Task A_connection_whose_user_is_gone_is_not_taken_over()
    {
        var all = new SpreadNode(2);
        var other = new RedisKeyspace(all, new(), "cache", Kind);
        var node = new PartNode(all, other) { SendsClientsOn = true };
        var before = new RespClient(new(node, new(), "cache", Kind));
        await before.Do("ACL SETUSER app on >secret +@all");
        Assert.Equal("OK", (await before.Do("AUTH app secret")).TrimStart('+'));
        node.Away.Add(all.Keyspaces.Find("cache")!.Shard);
        Assert.True(before.Session.TryLeave());
        ReadOnlyMemory<byte> known = before.Session.TellNext([])!.WrittenMemory;
        Assert.NotNull(await new RespClient(other).Session.GoOnAsync(known));

        await new RespClient(other).Do("ACL DELUSER app");
        Assert.Null(await new RespClient(other).Session.GoOnAsync(known));
    }

    private static int Kind => RedisKind.Machine.Id;
}
