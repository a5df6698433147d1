using System.IO.Pipelines;
using System.Text.Json;
using System.Text.RegularExpressions;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Limits;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Messages, invalidations and popped elements. The key "b" is in the first shard, "a" in the last.</summary>
public sealed class DeliveryTests
{
    private const string DropAll = ">2 $10 invalidate _";

    private readonly ShardListeners _listeners = new();
    private readonly SpreadNode _node;
    private readonly RedisKeyspace _door;

    public DeliveryTests()
    {
        _node = new(2, _listeners);
        _door = new(_node, _listeners, "cache", RedisKind.Machine.Id);
    }

    [Theory]
    [InlineData(2, FeatureLevel.Newest, true)]
    [InlineData(3, FeatureLevel.Newest, false)]
    [InlineData(3, FeatureLevel.FifthRelease - 1, true)]
    public async Task A_snapshot_disconnects_the_subscribers_that_it_deprives(ulong shard, int level, bool isCut)
    {
        _node.Level = level;
        var subscriber = new RespClient(_door);
        await subscriber.Do("SUBSCRIBE news");
        _ = new FakeNode(RedisKind.WithListeners(_ => _listeners.Of(new(shard)))); // It opens a machine.
        _door.Delivery.Deliver();
        Assert.Equal(isCut, subscriber.IsCut);
    }

    [Fact]
    public async Task A_replica_that_cannot_refresh_its_settings_reports_the_events_that_follow_their_choice()
    {
        var listeners = new ShardListeners();
        var node = new FakeNode(RedisKind.WithListeners(_ => listeners.Of(FakeNode.Shard)));
        var door = new RedisKeyspace(node, listeners, "cache", RedisKind.Machine.Id);
        (var subscriber, var client) = (new RespClient(door), new RespClient(door));
        await subscriber.Do("PSUBSCRIBE *");
        await client.Do("SET early x");

        node.LinearizableOutcome = RequestOutcome.NoLeader;
        await client.DoTogether("CONFIG SET notify-keyspace-events E$", "SET late x");
        node.LinearizableOutcome = RequestOutcome.Done;

        Assert.Contains("late", await subscriber.Do("PING"));
    }

    [Fact]
    public async Task The_messages_and_events_of_all_shards_have_the_order_of_their_commands()
    {
        (var subscriber, var client) = (new RespClient(_door), new RespClient(_door));
        await subscriber.Do("PSUBSCRIBE *");
        await client.Do("CONFIG SET notify-keyspace-events E$");
        await client.DoTogether(
            "SET {a}1 x", "PUBLISH c {c}2", "EVAL redis.call('publish','c','{c}3') 1 a", "MSET {a}4 x {b}5 x {a}6 x",
            "MULTI", "SET {a}7 x", "PUBLISH c {c}8", "SET {a}9 x", "EXEC");
        Assert.Equal("123456789", string.Concat((await subscriber.Do("PING")).Split('}')[1..].Select(one => one[0])));
    }

    [Theory]
    [InlineData("GET a", true)]
    [InlineData("MGET a b", true)]
    [InlineData("INCR a", true)]
    [InlineData("DBSIZE", true)]
    [InlineData("GET d", false)]
    public async Task A_command_waits_for_the_message_of_a_script_whose_write_it_sees(string command, bool waits)
    {
        _node[1].OtherLeader = new(9); // No leader relays the message here.
        var subscriber = new RespClient(_door);
        await subscriber.Do("SUBSCRIBE c");
        (var batch, var script) = (new CommandBatch(), new ByteWriter());
        batch.Add(RespClient.Words("EVAL redis.call('incr','a')redis.call('publish','c','first') 1 a"));
        batch.Write(script, database: 0, protocol: 2, isTransaction: false);
        await _node.ProposeAsync(new(3), script.WrittenMemory, TestContext.Current.CancellationToken);
        await new RespClient(_door).Do(command);
        Assert.Equal(waits, (await subscriber.Do("PING")).Contains("first", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(0, "PUBLISH c first")]
    [InlineData(0, "SET {b}first x")]
    [InlineData(1, "SET {a}first x")]
    [InlineData(1, "EVAL redis.call('publish','c','first') 1 a")]
    public async Task The_transaction_API_waits_for_the_messages_of_a_participant(int place, string command)
    {
        _node[1].OtherLeader = new(9);
        var subscriber = new RespClient(_door);
        await subscriber.DoTogether("CONFIG SET notify-keyspace-events E$", "PSUBSCRIBE *");
        (KeyspaceGroup group, var planner) = (_door.Sharded!.Groups[place], new RedisPartPlanner());
        (AttemptId attempt, CancellationToken stop) = (new(1, 1), TestContext.Current.CancellationToken);
        var part = new RedisPart(group.Slots.Last) { Steps = { new PartStep.Command(0, RespClient.Words(command)) } };
        TransactionReply vote = await _node.SendAsync(
            group.Shard, new TransactionCommand.Prepare(attempt, 1, ShardId.First, part.Encode()), stop);
        var committed = new CommittedPart(_door.Sharded, group.Shard, ShardId.First, vote.Results[0].Bytes);
        Assert.True(planner.NeedsCompletion(committed));
        using LockWait wait = _door.NewLockWait();
        Task<bool> completion = planner.CompleteAsync(committed, new(_node, planner, stop), wait).AsTask();
        Assert.False(completion.IsCompleted);
        await _node.SendAsync(group.Shard, new TransactionCommand.Settle([new(attempt, vote.PreparedIn)]), stop);
        Assert.True(await completion);
        Assert.Contains("first", await subscriber.Do("PING"));
    }

    [Theory]
    [InlineData("E$", """["SET","{a}2","x"]""")]
    [InlineData("E", """["EVAL","redis.call('publish','c','{a}2')",1,"a"]""")]
    public async Task A_request_of_the_transaction_API_with_one_slot_publishes_in_order(string events, string second)
    {
        var subscriber = new RespClient(_door);
        await subscriber.DoTogether($"CONFIG SET notify-keyspace-events {events}", "PSUBSCRIBE *");
        var operations = JsonElement.Parse($$"""[["PUBLISH","c","{c}1"],{{second}},["PUBLISH","c","{c}3"]]""");
        using IReadView view = _door.ShardClient.OpenNow(_door.Sharded!.Shard)!;
        var plans = new RedisPartPlanner().Plan(view, new(_door.Sharded, [], [.. operations.EnumerateArray()]));
        await _door.Driver.RunAsync(new(() => new(new TransactionPlan([.. plans.Select(static one => one.Part)]))));
        Assert.True(await _door.Messages.RelayAsync(new(3)));
        Assert.Equal("123", string.Concat((await subscriber.Do("PING")).Split('}')[1..].Select(one => one[0])));
    }

    [Fact]
    public async Task An_event_arrives_once_while_only_the_first_shard_has_the_choice_of_events()
    {
        var subscriber = new RespClient(_door);
        _node.Level = FeatureLevel.FifthRelease - 1;
        await subscriber.DoTogether("CONFIG SET notify-keyspace-events E$", "PSUBSCRIBE *");
        _node.Level = FeatureLevel.FifthRelease;
        Assert.NotNull(await new OutboxRelay(_door, new(2)).ConfigureAsync());
        await new RespClient(_door).DoTogether("MSET {a}1 x {b}2 x", "SET {a}3 x");
        Assert.Equal("123", string.Concat((await subscriber.Do("PING")).Split('}')[1..].Select(one => one[0])));
    }

    [Fact]
    public async Task The_events_of_a_bulk_write_precede_a_later_message()
    {
        var door = new RedisKeyspace(_node, _listeners, "cache", RedisKind.Machine.Id)
        {
            Budgets = new() { BulkWords = 3 },
        };
        (var subscriber, var client) = (new RespClient(door), new RespClient(door));
        await subscriber.DoTogether("CONFIG SET notify-keyspace-events Eg", "SET {a}first x", "PSUBSCRIBE *");
        await client.Do("DEL {a}first b");
        await client.Do("PUBLISH c second");
        Assert.Matches("first.*second", await subscriber.Do("PING"));
    }

    [Fact]
    public async Task An_expiry_waits_in_its_shard_until_the_first_shard_takes_it_once()
    {
        var subscriber = new RespClient(_door);
        await subscriber.DoTogether("CONFIG SET notify-keyspace-events Ex", "SET a 1 PX 10", "PSUBSCRIBE *");
        _node[0].Outcome = RequestOutcome.NoLeader;
        _node[1].Pass(100);
        await Eventually.TrueAsync(() => _node[0].Refusals > 0);
        _node[0].Outcome = RequestOutcome.Done;
        await Eventually.TrueAsync(() =>
        {
            _door.Messages.Tick();
            return _door.OutboxOf(new(3)).Trimmed == 1;
        });
        Assert.Equal(1, Regex.Count(await subscriber.Do("PING"), ":expired"));
    }

    [Fact]
    public async Task A_late_delivery_from_before_a_recovery_repeats_no_message()
    {
        var subscriber = new RespClient(_door);
        await subscriber.Do("SUBSCRIBE c");
        foreach (byte epoch in (byte[])[0, 1, 0, 1])
        {
            // The command delivers the first message of shard 3 in this epoch.
            byte[] command = [0x2E, 1, 3, epoch, 0, 5, 0, 1, (byte)'c', 1, (byte)('x' + epoch)];
            Assert.Equal([1], (await _node.ProposeAsync(new(2), command)).Reply.ToArray());
        }

        string replies = await subscriber.Do("PING");
        Assert.Equal((1, 1), (replies.Count('x'), replies.Count('y')));
    }

    [Fact]
    public void A_burst_of_messages_reaches_a_subscriber_with_one_write()
    {
        var pipe = new Pipe();
        using var client = new MemoryClient(_door, "client", static () => { });
        var output = new RespOutput(pipe.Writer, client);
        var session = new RedisSession(_door, output, "client", "door", default) { Kill = static () => { } };
        _door.Channels.Add(ChannelKind.Exact, "c", session);
        for (int i = 0; i < 100; i++) { _door.Channels.Write("c"u8, "text"u8, isSharded: false); }
        Assert.False(pipe.Reader.TryRead(out _));

        _door.Channels.Flush();
        Assert.True(pipe.Reader.TryRead(out System.IO.Pipelines.ReadResult read));
        Assert.Equal(100 * "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$4\r\ntext\r\n".Length, read.Buffer.Length);
    }

    [Fact]
    public async Task A_subscription_writes_only_to_the_first_shard()
    {
        await new RespClient(_door).DoTogether("SUBSCRIBE news", "PSUBSCRIBE n*", "PING", "UNSUBSCRIBE");
        _door.RenewLeases();
        Assert.Equal(0, _node[1].Proposals);
    }

    [Theory]
    [InlineData("FLUSHDB")]
    [InlineData("FLUSHALL")]
    public async Task A_flush_is_one_invalidation(string flush)
    {
        var client = new RespClient(_door);
        await client.DoTogether("HELLO 3", "CLIENT TRACKING on", "GET a");
        await new RespClient(_door).DoTogether(flush, "DBSIZE");
        Assert.Equal(DropAll, await client.DoTogether());
        Assert.Equal("+PONG", await client.Do("PING"));
    }

    [Fact]
    public async Task Keyspaces_share_the_memory_for_tracked_keys_equally()
    {
        var memory = new RequestMemory(1024 * 1024);
        RespClient[] clients = [Connect(), Connect()];
        foreach (RespClient client in clients)
        {
            await client.DoTogether("HELLO 3", "CLIENT TRACKING on");
            string replies = await client.DoTogether([.. Enumerable.Range(1000, 1000).Select(i => $"GET {{a}}{i}")]);
            Assert.Equal(1000, Regex.Count(replies, "invalidate") + client.Session.Keyspace.Tracking.Counts.Keys);
            Assert.InRange(memory.Taken, memory.Bytes / 5, memory.Bytes / 4);
        }

        Assert.All(clients, client => Assert.InRange(client.Session.Keyspace.Tracking.Counts.Keys, 320, 420));
        Array.ForEach(clients, client => client.Session.End());
        Assert.Equal(0, memory.Taken);

        RespClient Connect() => new(new(new SpreadNode(2), new(), "cache", RedisKind.Machine.Id) { Memory = memory });
    }

    [Theory]
    [InlineData("MSET a 1 b 1")]
    [InlineData("FLUSHALL")]
    public async Task A_write_across_shards_is_answered_only_after_it_has_invalidated_its_client(string write)
    {
        var client = new RespClient(_door);
        await client.DoTogether("MSET a 0 b 0", "HELLO 3", "CLIENT TRACKING on", "GET a", "GET b");
        var settles = new TaskCompletionSource();
        (FakeNode first, FakeNode last) = (_node[0], _node[1]);
        first.BeforeProposal = last.BeforeProposal = command =>
        {
            if (TransactionCommand.Decode(command.Span) is not TransactionCommand.Settle) { return; }
            first.Gate = last.Gate = settles.Task;
        };
        Task<string> replies = client.Do(write);
        await Eventually.TrueAsync(() => first.Waiting + last.Waiting > 0);
        Assert.False(replies.IsCompleted);
        settles.SetResult();
        Assert.Equal(write == "FLUSHALL" ? 1 : 2, Regex.Count(await replies, "invalidate"));
    }

    [Theory]
    [InlineData("SET a 1", ">2 $10 invalidate *1 $1 a")]
    [InlineData("FLUSHALL", DropAll)]
    public async Task A_write_to_a_remote_shard_invalidates_its_client_with_the_reply(string write, string message)
    {
        var cluster = new DoorCluster();
        cluster.Members[2].LacksSecondShard = true;
        RespClient client = cluster.Connect(2);
        await client.DoTogether("HELLO 3", "CLIENT TRACKING on BCAST");
        cluster.Pass(seconds: 2);
        Assert.StartsWith($"+OK {message}", await client.Do(write), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_prefix_covers_a_remote_shard_and_a_gap_drops_the_cache()
    {
        var cluster = new DoorCluster();
        cluster.Members[2].LacksSecondShard = true;
        RespClient client = cluster.Connect(2);
        await client.DoTogether("HELLO 3", "CLIENT TRACKING on BCAST");
        cluster.Pass(seconds: 2);
        cluster.Members[0].Listeners.Of(new(3)).Changed(0, "a"u8, EventKind.String, "set"u8);
        Assert.Equal(">2 $10 invalidate *1 $1 a", await client.DoTogether());
        cluster.Members[0].IsDead = true;
        cluster.Pass(seconds: 1);
        Assert.Equal(DropAll, await client.DoTogether());
    }

    [Fact]
    public async Task A_client_that_blocks_on_a_remote_shard_is_woken_and_does_not_poll()
    {
        var cluster = new DoorCluster();
        cluster.Members[2].LacksSecondShard = true;
        RespClient worker = cluster.Connect(2);
        Task<string> job = worker.Do("BRPOP a b 0");
        await Eventually.TrueAsync(() => cluster.Members[0].Door.ChangeSenders.HasAny);
        await cluster.Members[2].Door.Blocked.SettleAsync();
        await cluster.Connect(0).Do("LPUSH a job");
        cluster.Members[0].Listeners.Of(new(3)).Changed(0, "a"u8, EventKind.List, "lpush"u8);
        Assert.Equal("*2 $1 a $3 job", await job);
        Assert.InRange(cluster.Calls, 1, 20);
    }

    [Fact]
    public async Task A_consumer_learns_that_a_string_has_replaced_its_remote_stream()
    {
        var cluster = new DoorCluster();
        cluster.Members[2].LacksSecondShard = true;
        await cluster.Connect(0).DoTogether("XGROUP CREATE a g $ MKSTREAM", "XGROUP CREATE b g $ MKSTREAM");
        await Eventually.TrueAsync(cluster.Members[2].Door.RemoteChanges.TryFollow);
        RespClient consumer = cluster.Connect(2);
        Task<string> read = consumer.Do("XREADGROUP GROUP g c BLOCK 0 STREAMS a b > >");
        await Eventually.TrueAsync(() => consumer.Session.Blocking.IsWaiting);
        await cluster.Connect(0).Do("SET a text");
        await Eventually.TrueAsync(() =>
        {
            cluster.Shards.Clock.Pass(TimeSpan.FromSeconds(1));
            return read.IsCompleted;
        });
        Assert.StartsWith("-WRONGTYPE", await read, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_monitor_sees_scripts_across_slots_and_is_disconnected_after_a_gap()
    {
        var cluster = new DoorCluster();
        RespClient monitor = cluster.Connect(0);
        await monitor.Do("MONITOR");
        await cluster.Connect(0).Do("EVAL redis.call('mget','a','b') 2 a b");
        Assert.Contains("lua] \"mget\"", await monitor.DoTogether());
        await monitor.Session.Keyspace.Feeds.RequestCommandsAsync(monitor.Session, RespClient.Words("monitor"));
        Assert.False(monitor.IsCut);

        // The request expires at the second member while the first one stands still.
        for (int second = 0; second < 12; second++) { cluster.Members[1].Door.RenewLeases(); }
        cluster.Pass(seconds: 1);
        await Eventually.TrueAsync(() => monitor.IsCut);
    }

    [Fact]
    public async Task A_large_reply_is_paced_so_that_other_clients_wait_for_one_piece()
    {
        var time = new FakeTime();
        _node.Limit(bytes: 200_000);
        var throttle = new KeyspaceThrottle("cache", () => _node.Keyspaces, time);
        using var client = new MemoryClient(_door, "client", static () => { });
        var output = new RespOutput(PipeWriter.Create(Stream.Null), client) { Throttle = throttle };
        var reply = new ByteWriter();
        reply.Raw(new byte[4_000_000]);
        output.Take(reply);
        ValueTask sent = output.FlushAsync();
        Assert.InRange(throttle.Delay.TotalMilliseconds, 1, 100);
        _node.Limit();
        time.Advance(TimeSpan.FromSeconds(1));
        await sent;
        Assert.Equal(4_000_000, throttle.Usage.SentBytes);
    }
}
