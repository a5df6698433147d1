using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Quorate.Doors.Audit;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>
/// The bytes of the queries between members and of their answers, at released feature levels. Members of
/// two releases serve together, so these bytes must never change. The key a lies in the remote shard.
/// </summary>
public sealed class QueryBytesTests
{
    [Theory]
    [InlineData(25, "SET a 2", "once 0120A000FF7F00030353455401610132", "Done 002B4F4B0D0A")]
    [InlineData(25, "GET a", "repeatable 0120A000FF7F0002034745540161", "Done 0024310D0A310D0A")]
    [InlineData(25, "LPOP {a}none", "once 0120A000FF7F0002044C504F50077B617D6E6F6E65", "Done 00242D310D0A")]
    [InlineData(25, "MULTI|INCR a|EXEC", "once 0120A200FF7F000204494E43520161", "Done 002A310D0A3A320D0A")]
    [InlineData(
        10, "BLPOP {a}list 0",
        "once 02FFFFFFFFFFFFFFFF7F00020305424C504F50077B617D6C697374013020A000FF7F000305424C504F50077B617D6C6"
            + "973740130",
        "Done 002A320D0A24370D0A7B617D6C6973740D0A24310D0A780D0A")]
    [InlineData(
        25, "BLPOP {a}list 0",
        "once 060100000000000000FFFFFFFFFFFFFFFF7F00020305424C504F50077B617D6C697374013020A000FF7F000305424C5"
            + "04F50077B617D6C6973740130",
        "Done 002A320D0A24370D0A7B617D6C6973740D0A24310D0A780D0A")]
    [InlineData(25, "WATCH a", "repeatable 0300020557415443480161FF7F", "Done 0001")]
    [InlineData(
        25, "XREAD BLOCK 0 STREAMS {a}s {a}s $ 0",
        "repeatable 04000805585245414405424C4F434B01300753545245414D53047B617D73047B617D7301240130FF7F",
        "Done 0805585245414405424C4F434B01300753545245414D53047B617D73047B617D7303312D310130",
        "once 060100000000000000FFFFFFFFFFFFFFFF7F00020805585245414405424C4F434B01300753545245414D53047B617D7"
            + "3047B617D7303312D31013020A000FF7F000805585245414405424C4F434B01300753545245414D53047B617D73047B617D7"
            + "303312D310130",
        "Done 002A310D0A2A320D0A24340D0A7B617D730D0A2A310D0A2A320D0A24330D0A312D310D0A2A320D0A24310D0A660D0A2"
            + "4310D0A760D0A")]
    [InlineData(
        25, "INFO keyspace",
        "repeatable 05",
        "Done 040000000000000000000000000000000000000000000000000000000000000000")]
    [InlineData(
        17, "LCS a b",
        "repeatable 07FF7F808001000161",
        "Done 00013BEC96F187FE95E80D00C0010A002678E7B6D10111FC0000")]
    [InlineData(
        25, "MGET a b",
        "repeatable 08FF7F808010802001000161",
        "Done 00014B22E4D52C4E9F8357231452A22411493C0F0210100004000100000200000300000400000500000600000700000"
            + "800000900000A00000B00000C00000D00000E00000F00000000008040FF7F0E023C876B000000007BF4DCD024610F023C876"
            + "B000000007BF4DCD0246100010E023C876B000000007BF4DCD0246103010131",
        "repeatable 0901000300FF7F0100016102000000",
        "Done 00")]
    public async Task Queries_to_a_shard_keep_their_bytes(int level, string pipeline, params string[] expected)
    {
        var all = new SpreadNode(2);
        all[0].Started = all[1].Started = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000);
        RedisKeyspace holder = KeyspaceOn(all);
        await new RespClient(holder)
            .DoTogether("SET b 1", "SET a 1", "RPUSH {a}list x", "XADD {a}s 1-1 f v", "SADD {a}set m");
        all.Level = level;
        var node = new PartNode(all, holder) { Away = { new(3) }, Level = level };

        // A client waits at the other member only if its first attempt has found nothing.
        bool blocks = pipeline.StartsWith("BLPOP", StringComparison.Ordinal) || pipeline.Contains("BLOCK");
        node.BeforeAsk = request => (blocks ? (QueryCode?)request.Body.Span[0] : null) switch
        {
            QueryCode.Run => new RespClient(holder).DoTogether("RENAME {a}list {a}list2", "RENAME {a}s {a}s2"),
            QueryCode.Wait or QueryCode.WaitAsClient =>
                new RespClient(holder).DoTogether("RENAME {a}list2 {a}list", "RENAME {a}s2 {a}s"),
            _ => Task.CompletedTask,
        };

        await new RespClient(KeyspaceOn(node)).DoTogether(pipeline.Split('|'));

        node.Answered.RemoveAll(call => blocks && call.Request.Body.Span[0] == (byte)QueryCode.Run);
        string[] sent = [.. node.Answered.Where(static call => call.Request.Door == "redis").SelectMany(Describe)];
        Assert.Equal(expected, sent);
    }

    [Fact]
    public async Task An_audited_script_keeps_its_bytes()
    {
        var all = new SpreadNode(2);
        var node = new PartNode(all, KeyspaceOn(all)) { Away = { new(3) } };
        await using var audit = new AuditLog(static (_, _) => { }, member: 1, NoLog.Instance, new SteppedScheduler());
        var door = new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id) { Audit = audit };
        var client = new RespClient(door);

        await client.Do("EVAL return(1) 1 a");

        string[] sent = [.. node.Answered.Where(static call => call.Request.Door == "redis").SelectMany(Describe)];
        Assert.Equal(
            [
                "once 2906636C69656E7420B08081808080808080808001FF7F0004044556414C0972657475726E28312901310161",
                "Done 003A310D0A",
            ],
            sent);
    }

    [Fact]
    public async Task The_query_for_a_page_keeps_its_bytes()
    {
        var all = new SpreadNode(2);
        var node = new PartNode(all, KeyspaceOn(all)) { Away = { new(3) } };
        RedisKeyspace door = KeyspaceOn(node);
        door.Staging = new(PieceBytes: 1);
        await new RespClient(door).Do("XADD a 1-1 f v");
        await new RespClient(door).Do("RENAME a b");
        Assert.Equal(
            [
                "repeatable 14818080808080C0C33C01FFFF0F023C87723C8700000000000101",
                "Done 00011D023C87723C870000000000017800000000000000010000000000000001050201660176",
            ],
            Describe(node.Answered.Single(static call => call.Request.Body.Span[0] == (byte)QueryCode.Page)));
    }

    [Fact]
    public async Task Queries_to_a_member_keep_their_bytes()
    {
        var calls = new ConcurrentQueue<(ShardRequest Request, ProposeResult Answer)>();
        var cluster = new DoorCluster { Answered = (request, answer) => calls.Enqueue((request, answer)) };
        cluster.Level = 25;
        (cluster.Members[0].LacksSecondShard, cluster.Members[2].IsDead) = (true, true);
        RedisKeyspace door = cluster.Members[0].Door;
        cluster.Connect(1);

        await cluster.Connect(0).DoTogether(
            "CLIENT TRACKING on REDIRECT 2001", "CLIENT TRACKING off", "CLIENT KILL ID 2001", "CONFIG SET timeout 9");
        await new RespClient(door, scheme: "redis+sentinel").Do("SENTINEL SENTINELS cache");
        await cluster.Connect(0).Do("SUBSCRIBE news");
        var feed = new TaskCompletionSource<(ShardRequest, ProposeResult)>();
        cluster.Answered = (request, answer) => feed.TrySetResult((request, answer));
        door.Feeds.Invalidate(new(2), clientId: 7, ["a"]);
        calls.Enqueue(await feed.Task.WaitAsync(TestContext.Current.CancellationToken));

        // SUBSCRIBE also proposes a command, which starts with the byte 1.
        string[] sent = [.. calls.Where(static call => call.Request.Body.Span[0] != 1).SelectMany(Describe)];
        Assert.Equal(
            [
                "once 410100000000000000A21F0764656661756C7400010506434C49454E5408545241434B494E47026F6E0852454449524"
                    + "543540432303031", "Done 01",
                "once 400100000000000000D20F0764656661756C7400010406434C49454E54044B494C4C0249440432303031", "Done 01",
                "once 42", "Done ",
                "once 4572656469732B73656E74696E656C", "Done 05686F737432EB3105686F7374328BCE01",
                "once 430100000000000000", "Done ",
                "once 43010000000000000003", "Done ",
                "once 44030E020161", "Done 0E",
            ],
            sent);
    }

    [Fact]
    public async Task The_request_to_publish_an_address_keeps_its_bytes()
    {
        var calls = new List<(ShardRequest, ProposeResult)>();
        var cluster = new DoorCluster { Answered = (request, answer) => calls.Add((request, answer)) };
        await cluster.Connect(0, isCluster: true).Do("CLUSTER SLOTS");
        Assert.Equal(["once 47", "Done ", "once 47", "Done "], calls.SelectMany(Describe));
    }

    [Fact]
    public async Task The_question_about_a_fetch_of_the_slot_map_keeps_its_bytes()
    {
        var calls = new List<(ShardRequest, ProposeResult)>();
        var cluster = new DoorCluster { Answered = (request, answer) => calls.Add((request, answer)) };
        cluster.Members[1].Door.MapFetches.Note("a:1");
        cluster.Shards.Clock.Pass(TimeSpan.FromSeconds(1));
        Assert.True(await cluster.Members[0].Door.MapFetches.HasFetchedAsync("a:2", since: 0));
        Assert.Equal(["once 4861", "Done E803000000000000", "once 4861", "Done "], calls.SelectMany(Describe));
        Assert.False(await cluster.Members[0].Door.MapFetches.HasFetchedAsync("b:1", since: 0));
    }

    [Fact]
    public async Task Queries_for_messages_and_changes_keep_their_bytes()
    {
        var calls = new List<(ShardRequest, ProposeResult)>();
        var cluster = new DoorCluster { Answered = (request, answer) => calls.Add((request, answer)) };
        await cluster.Connect(1).Do("SPUBLISH a x");
        cluster.Members[0].LacksSecondShard = true;
        await cluster.Connect(0).Do("CLIENT TRACKING on BCAST");
        await cluster.Members[0].Door.Messages.TryCompleteAsync(new(3));
        Assert.Equal(
            [
                "once 4601000000000000000103", "Done 00",
                "repeatable 200000", "Done 0700000100000000010B2E010300000501016101788040",
            ],
            calls.SelectMany(Describe));
    }

    [Fact]
    public async Task A_forwarded_turn_keeps_its_bytes()
    {
        var calls = new ConcurrentQueue<(ShardRequest Request, ProposeResult Answer)>();
        var cluster = new DoorCluster(new SteppedScheduler()) { Answered = (sent, got) => calls.Enqueue((sent, got)) };
        cluster.Shards[0].OtherLeader = cluster.Members[0].Node;
        cluster.Members[1].Door.BusyKeys.Add([MurmurHash.Compute("a"u8)]);

        await cluster.Connect(1).Do("MSET a 1 b 2");

        Assert.Equal(
            [
                "once 0DC510C70F6DAFF2B314452A085697F8920103052B4F4B0D0A00030000000000", "Done 01",
                "once 0C0200000000000000C510C70F6DAFF2B3000002000764656661756C7400010005044D5345540161013101620132",
                "Done 0000",
            ],
            calls.SelectMany(Describe));
    }

    [Theory]
    [InlineData("")]
    [InlineData("0A")] // No query has this code.
    [InlineData("02FF")]
    [InlineData("0300020557")]
    [InlineData("0901")]
    [InlineData("4001")]
    public async Task An_unknown_or_truncated_query_is_declined(string request)
    {
        ProposeResult answer = await KeyspaceOn(new SpreadNode(2))
            .AnswerAsync(new(3), Convert.FromHexString(request), TestContext.Current.CancellationToken);
        Assert.Equal(RequestOutcome.NoShard, answer.Outcome);
    }

    [Fact]
    public void Every_query_has_its_bytes_in_this_file()
    {
        string source = Source();
        Assert.All(RedisQueries.Table.Codes, code => Assert.Matches($"\"(once|repeatable) {code:X2}", source));
    }

    private static string Source([CallerFilePath] string path = "") => File.ReadAllText(path);

    private static string[] Describe((ShardRequest Request, ProposeResult Answer) call) =>
    [
        $"{(call.Request.IsRetryable ? "repeatable" : "once")} {Convert.ToHexString(call.Request.Body.Span)}",
        $"{call.Answer.Outcome} {Convert.ToHexString(call.Answer.Reply.Span)}",
    ];

    private static RedisKeyspace KeyspaceOn(INodeClient node) =>
        new(node, new ShardListeners(), "cache", RedisKind.Machine.Id);
}
