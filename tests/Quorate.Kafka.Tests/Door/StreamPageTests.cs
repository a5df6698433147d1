using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Dashboard;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>What the Streams page reads and changes through the door.</summary>
public sealed class StreamPageTests : IAsyncLifetime
{
    private const int Gzip = 1;

    private readonly KafkaDoor _door = new(clock: FakeMemberClock.WithoutPauses(maxMilliseconds: 500));
    private readonly DoorClient _client;

    public StreamPageTests() => _client = _door.ConnectDashboard();

    public async ValueTask InitializeAsync()
    {
        Assert.True(await _client.TryLoginAsync(null, default));
        await AskAsync(
            StreamActions.CreateTopicAsync,
            """{"topic":"orders","partitions":3,"settings":[{"name":"retention.ms","value":"-1"}]}""");
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        _door.Dispose();
        return default;
    }

    [Fact]
    public async Task The_overview_has_topics_groups_and_what_is_open()
    {
        await AppendAsync(0, 1, 2, 3);
        await AppendAsync(1, 4);
        await ResetAsync("""{"group":"billing","topic":"orders","partition":0,"position":"offset","offset":1}""");
        JsonNode page = await AskAsync(StreamOverview.ReadAsync, """{"topic":"orders","group":"billing"}""");
        Assert.StartsWith(
            """[{"name":"orders","partitions":3,"records":4,"appended":4,"bytes":""", page["topics"]!.ToJsonString(),
            StringComparison.Ordinal);
        Assert.Equal(
            """[{"name":"billing","state":"Empty","members":0,"lag":2,"topics":"orders"}]""",
            page["groups"]!.ToJsonString());
        Assert.Equal([3, 1, 0], page["topic"]!["partitions"]!.AsArray().Select(static one => (int)one!["next"]!));
        Assert.Equal("""{"retention.ms":"-1"}""", page["topic"]!["settings"]!.ToJsonString());
        Assert.Equal("delete", (string)page["topic"]!["defaults"]!["cleanup.policy"]!);
        Assert.Equal(
            """[{"topic":"orders","partition":0,"offset":1,"end":3,"lag":2}]""",
            page["group"]!["places"]!.ToJsonString());
        Assert.Equal(0, (int)page["group"]!["generation"]!);
        Assert.Empty((await AskAsync(StreamOverview.ReadAsync, """{"find":"other"}"""))["topics"]!.AsArray());
    }

    [Fact]
    public async Task Records_with_a_schema_id_are_decoded()
    {
        using HttpClient registry = _door.ConnectRegistry();
        await registry.AskAsync("PUT /mode", "{'mode':'IMPORT'}");
        await registry.RegisterAsync("a%2Fb", "{'type':'enum','name':'State','symbols':['NEW','PAID']}", "'id':1");
        await registry.RegisterAsync(
            "orders-value", "{'type':'record','name':'Order','fields':[{'name':'state','type':'State'}]}",
            "'id':2,'references':[{'name':'State','subject':'a/b','version':1}]");
        byte[] key = [0, 0, 0, 0, 1, 0];
        byte[][] values = [[0, 0, 0, 0, 2, 2], [0, 0, 0, 0, 2, 8], [0, 0, 0, 0, 3, 2]];
        await AppendAsync(0, StreamsHarness.Batch(codec: 0, [.. values.Select(value => new StreamRecord(key, value))]));
        JsonNode found =
            (await AskAsync(MessageSearch.ReadAsync, """{"topic":"orders","position":"earliest"}"""))["messages"]!;
        Assert.Equal(Convert.ToBase64String("\"NEW\""u8), (string?)found[0]!["keyDecoded64"]);
        Assert.Equal(Convert.ToBase64String("""{"state":"PAID"}"""u8), (string?)found[0]!["valueDecoded64"]);
        Assert.Equal(
            [("Avro schema 2", false), ("Avro schema 2", true), (null, false)],
            found.AsArray().Select(static one => ((string?)one!["valueSchema"], one["valueProblem"] is not null)));
        JsonNode filtered = await AskAsync(MessageSearch.ReadAsync, """{"topic":"orders","filter":"paid"}""");
        Assert.Equal(0, (int)Assert.Single(filtered["messages"]!.AsArray())!["offset"]!);
        Assert.True((bool)filtered["hasUndecoded"]!);
    }

    [Theory]
    [InlineData(""" "position":"latest" """, "9 8 7 6 5 4 3 2 1")]
    [InlineData(""" "position":"earliest" """, "1 2 3 4 5 6 7 8 9")]
    [InlineData(""" "position":"time","time":5 """, "5 6 7 8 9")]
    [InlineData(""" "position":"time","time":10 """, "")]
    [InlineData(""" "position":"offset","offset":"2" """, "5 8 9")]
    [InlineData(""" "partition":1 """, "8 6 3")]
    [InlineData(""" "filter":"ODD" """, "9 7 5 3 1")]
    [InlineData(""" "filter":"odd","position":"earliest" """, "1 3 5 7 9")]
    public async Task Pages_have_each_message_once_in_the_order_of_time(string search, string expected)
    {
        await AppendAsync(0, 1, 2, 5);
        await AppendAsync(1, 3, 6, 8);
        await AppendAsync(2, 4, 7);
        await AppendAsync(0, 9);
        foreach (int limit in (int[])[1, 2, 50])
        {
            List<JsonNode> pages = await ReadAllAsync($"{search},\"limit\":{limit}");
            Assert.Equal(expected, string.Join(' ', pages.SelectMany(MessagesOf).Select(static one => one["time"])));
            Assert.All(pages, page => Assert.InRange(MessagesOf(page).Count(), 0, limit));
        }
    }

    [Theory]
    [InlineData(1, "", "3 4 5 6 7 8")]
    [InlineData(2, "", "3 4 5 6 7 8")]
    [InlineData(50, "odd", "3 5 7")]
    public async Task A_tail_has_each_new_message_once_and_follows_all_partitions(
        int limit, string filter, string expected)
    {
        string search = $"\"limit\":{limit},\"filter\":\"{filter}\"";
        List<JsonNode> pages = await FollowAsync(search, last: null);
        await AppendAsync(0, 3, 6, 7);
        await AppendAsync(2, 4, 5, 8);
        pages = await FollowAsync(search, pages[^1]);
        Assert.Equal(expected, string.Join(' ', pages.SelectMany(MessagesOf).Select(static one => one["time"])));
        Assert.Empty((await FollowAsync(search, pages[^1])).SelectMany(MessagesOf));
    }

    [Fact]
    public async Task A_tail_stays_near_the_end_and_counts_what_it_skips()
    {
        await AppendAsync(0, [.. Enumerable.Range(0, 100)]);
        await AppendAsync(1, 200);
        List<JsonNode> pages = await FollowAsync("\"limit\":100", last: null);
        Assert.Equal((TailRanges.FirstMessages, 0), CountsOf(pages));
        await AppendAsync(0, [.. Enumerable.Range(1000, 2000)]);
        await AppendAsync(1, 300);
        JsonNode before = pages[^1];
        pages = await FollowAsync("\"limit\":100", before);
        Assert.Equal((TailRanges.MaxBacklog, 2001 - TailRanges.MaxBacklog), CountsOf(pages));
        Assert.Contains(pages.SelectMany(MessagesOf), static one => (int)one["partition"]! == 1);
        Assert.Equal((1000, 0), CountsOf(await FollowAsync("\"limit\":100,\"filter\":\"odd\"", before)));

        // The offsets of a deleted topic are beyond the end of its successor.
        await AskAsync(StreamActions.DeleteTopicAsync, """{"topic":"orders"}""");
        await AskAsync(StreamActions.CreateTopicAsync, """{"topic":"orders"}""");
        await AppendAsync(0, 1);
        Assert.Equal((1, 0), CountsOf(await FollowAsync("\"limit\":100", pages[^1])));

        static (int Shown, int Passed) CountsOf(List<JsonNode> all) =>
            (all.SelectMany(MessagesOf).Count(), all.Sum(static page => (int)page["passed"]!));
    }

    [Fact]
    public async Task A_tail_waits_at_an_open_transaction()
    {
        InitProducerIdResponse producer = await _client.AskAsync(
            new InitProducerIdRequest { TransactionalId = "t", TransactionTimeoutMs = 900_000 }, 1,
            static response => response, default);
        (long id, short epoch) = (producer.ProducerId, producer.ProducerEpoch);
        var add = new AddPartitionsToTxnRequest
        {
            TransactionalId = "t",
            ProducerId = id,
            ProducerEpoch = epoch,
            Topics = [new() { Name = "orders", Partitions = [0] }],
        };
        await _client.AskAsync(add, 1, static response => response, default);
        var batch = new ByteWriter();
        RecordBatch.Write(batch, [new(null, null) { Time = 1 }], id, epoch, 0, BatchAttributes.Transactional);
        await AppendAsync(0, batch.ToArray());
        await AppendAsync(0, 2);
        JsonNode open = Assert.Single(await FollowAsync("\"limit\":100", last: null));
        Assert.Empty(MessagesOf(open));
        Assert.Equal("0", (string?)open["hidden"]!["from"]);
        await _client.AskAsync(
            new EndTxnRequest { TransactionalId = "t", ProducerId = id, ProducerEpoch = epoch, Commits = true }, 1,
            static response => response, default);
        Assert.Equal(2, (await FollowAsync("\"limit\":100", open)).SelectMany(MessagesOf).Count());
    }

    [Fact]
    public async Task A_topic_lists_its_groups_with_their_lag_in_that_topic()
    {
        await AskAsync(StreamActions.CreateTopicAsync, """{"topic":"other"}""");
        await AskAsync(StreamActions.ProduceAsync, """{"topic":"other"}""");
        await AppendAsync(0, 1, 2, 3);
        await AppendAsync(1, 4);
        await ResetAsync("""{"group":"billing","topic":"orders","position":"earliest"}""");
        await ResetAsync("""{"group":"billing","topic":"other","position":"earliest"}""");
        await ResetAsync("""{"group":"audit","topic":"orders","partition":1,"position":"earliest"}""");
        await ResetAsync("""{"group":"orders","topic":"other","position":"earliest"}""");
        JsonNode page =
            await AskAsync(StreamOverview.ReadAsync, """{"topic":"orders","find":"orders","consumers":true}""");
        Assert.Equal(
            [("billing", 3, 4), ("audit", 1, 1)],
            page["topic"]!["consumers"]!.AsArray()
                .Select(static one => ((string)one!["name"]!, (int)one["committed"]!, (int)one["lag"]!)));
    }

    // Each batch decompresses to 3 MiB, so the 24 of them exceed what one request scans.
    [Theory]
    [InlineData("latest", 0)]
    [InlineData("earliest", 23)]
    [Trait("Category", "Slow")]
    public async Task A_long_search_stops_and_can_be_continued(string position, int offset)
    {
        byte[] large = new byte[3 * 1024 * 1024];
        byte[] hay = StreamsHarness.Batch(Gzip, new StreamRecord(null, large));
        byte[] needle = StreamsHarness.Batch(Gzip, new StreamRecord("needle"u8.ToArray(), large));
        for (int i = 0; i < 24; i++) { await AppendAsync(0, i == offset ? needle : hay); }
        List<JsonNode> pages = await ReadAllAsync($"\"position\":\"{position}\",\"filter\":\"needle\"");
        Assert.Empty(MessagesOf(pages[0]));
        Assert.Equal(24, pages.Sum(static page => (int)page["scanned"]!));
        JsonNode found = Assert.Single(pages.SelectMany(MessagesOf));
        Assert.Equal((offset, large.Length), ((int)found["offset"]!, (int)found["valueBytes"]!));
        Assert.Equal(1024 * 1024 / 50, Convert.FromBase64String((string)found["value64"]!).Length);
    }

    [Fact]
    public async Task A_batch_that_decompresses_to_too_much_is_skipped_and_counted()
    {
        await AppendAsync(0, 1);
        await AppendAsync(0, StreamsHarness.Batch(Gzip, new StreamRecord(null, new byte[PartitionScan.MaxBatchBytes])));
        List<JsonNode> pages = await ReadAllAsync("\"position\":\"latest\"");
        Assert.Equal(0, (int)Assert.Single(pages.SelectMany(MessagesOf))["offset"]!);
        Assert.Equal(1, pages.Sum(static page => (int)page["skipped"]!));
    }

    [Fact]
    public async Task A_produced_message_keeps_its_bytes_and_its_nulls()
    {
        JsonNode done = await AskAsync(
            StreamActions.ProduceAsync,
            """{"topic":"orders","key64":"/wA=","headers":[{"name":"a","value64":""},{"name":"a"}]}""");
        Assert.Equal(KeyPartitions.Of(new byte[] { 0xff, 0 }, 3, Partitioner.Murmur2), (int)done["partition"]!);
        JsonObject message = Assert.Single(MessagesOf((await ReadAllAsync("\"limit\":1"))[0])).AsObject();
        Assert.Equal(("/wA=", false), ((string)message["key64"]!, message.ContainsKey("value64")));
        Assert.Equal(
            """[{"name64":"YQ==","nameBytes":1,"value64":"","valueBytes":0},{"name64":"YQ==","nameBytes":1}]""",
            message["headers"]!.ToJsonString());
    }

    [Theory]
    [InlineData(""" "position":"earliest" """, "0 0 0")]
    [InlineData(""" "position":"latest" """, "3 1 0")]
    [InlineData(""" "topic":"orders","position":"offset","offset":2 """, "2 1 0")]
    [InlineData(""" "position":"time","time":15 """, "1 1 0")]
    public async Task Offsets_are_reset_within_each_partition(string position, string expected)
    {
        await AppendAsync(0, 10, 20, 30);
        await AppendAsync(1, 10);
        await ResetAsync("""{"group":"billing","topic":"orders","position":"offset","offset":1}""");
        await ResetAsync($$"""{"group":"billing",{{position}}}""");
        Dictionary<StreamPartition, long> committed = await _client.CommittedAsync("billing", null, default);
        Assert.Equal(expected, string.Join(' ', committed.OrderBy(one => one.Key.Number).Select(one => one.Value)));
    }

    [Fact]
    public async Task A_preview_changes_nothing_and_a_reset_logs_the_previous_offsets()
    {
        const string Latest = """{"group":"billing","topic":"orders","position":"latest"}""";
        await AppendAsync(0, 1, 2, 3);
        await ResetAsync("""{"group":"billing","topic":"orders","partition":0,"position":"offset","offset":1}""");
        JsonArray changes = (await AskAsync(StreamActions.PreviewResetAsync, Latest))["changes"]!.AsArray();
        Assert.Equal(3, changes.Count);
        Assert.Equal("""{"topic":"orders","partition":0,"previous":"1","offset":"3"}""", changes[0]!.ToJsonString());
        Assert.Null(changes[1]!["previous"]);
        Assert.EndsWith(
            "in 3 partitions. Previous offsets: orders/0=1, orders/1=none, orders/2=none.",
            (await ServeAsync(StreamActions.ResetOffsetsAsync, Latest)).Outcome, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reset_logs_at_most_100_previous_offsets()
    {
        await AskAsync(StreamActions.CreateTopicAsync, """{"topic":"wide","partitions":102}""");
        DashboardAnswer answer = await ServeAsync(
            StreamActions.ResetOffsetsAsync, """{"group":"billing","topic":"wide","position":"latest"}""");
        Assert.EndsWith("wide/99=none and 2 more.", answer.Outcome, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"group":"billing","topic":"orders"}""", "'position' is missing")]
    [InlineData("""{"group":"billing","position":"offset","offset":1}""", "'topic' is missing")]
    [InlineData("""{"group":"billing","position":"offset","offset":-1}""", "'offset' must be an integer")]
    [InlineData("""{"group":7,"position":"latest"}""", "'group' must be a string")]
    [InlineData("""{"group":"billing","position":"latest"}""", "has no committed offsets")]
    [InlineData("""{"group":"billing","position":"latest","topic":"orders","partition":3}""", "no partition 3")]
    public async Task A_wrong_reset_is_explained(string question, string expected) => Assert.Contains(
        expected, (await Assert.ThrowsAsync<StreamException>(() => ResetAsync(question))).Message,
        StringComparison.Ordinal);

    [Fact]
    public async Task Only_an_administrator_sees_who_the_members_of_a_group_are()
    {
        var join = new ConsumerGroupHeartbeatRequest
        {
            GroupId = "g",
            MemberId = "m",
            RebalanceTimeoutMs = 60_000,
            TopicNames = ["orders"],
        };
        KafkaApi api = KafkaApi.Find(join.ApiKey)!;
        KafkaWire wire = _door.Connect();
        await wire.CallAsync(api.Key, api.Most, to => to.Message(join, api.Most), api.Most >= api.Flexible);
        Assert.StartsWith(
            """[{"id":"#1","client":"(hidden)","host":"(hidden)",""", await MembersAsync(isAdministrator: false),
            StringComparison.Ordinal);
        Assert.StartsWith("""[{"id":"m",""", await MembersAsync(isAdministrator: true), StringComparison.Ordinal);

        async Task<string> MembersAsync(bool isAdministrator)
        {
            JsonNode page = await AskAsync(
                call => StreamOverview.ReadAsync(call with { IsAdministrator = isAdministrator }), """{"group":"g"}""");
            return page["group"]!["members"]!.ToJsonString();
        }
    }

    [Fact]
    public async Task Users_and_ACLs_apply_as_for_a_Kafka_client()
    {
        await AskAsync(StreamActions.CreateTopicAsync, """{"topic":"salaries"}""");
        await AppendAsync(0, 1);
        await ResetAsync("""{"group":"billing","topic":"orders","position":"earliest"}""");
        await _door.Node.AllowAsync(new Acl(
            AclResource.Topic, AclPattern.Literal, "orders", "User:alice", "10.0.0.2", AclOperation.Read,
            AclPermission.Allow));
        await _door.Node.AddUsersAsync();
        using DoorClient nobody = _door.ConnectDashboard("10.0.0.2");
        using DoorClient alice = _door.ConnectDashboard("10.0.0.2");
        Assert.False(await nobody.TryLoginAsync(null, default));
        Assert.True(await alice.TryLoginAsync(new DashboardLogin("alice", "alice"), default));
        Assert.True(await _client.TryLoginAsync(new DashboardLogin("alice", "alice"), default));

        const string Orders = """{"topic":"orders","group":"billing","position":"earliest","consumers":true}""";
        Assert.Empty((await AskAsync(StreamOverview.ReadAsync, Orders))["topics"]!.AsArray()); // From another host.
        JsonNode page = await AskAsync(StreamOverview.ReadAsync, Orders, alice);
        Assert.Equal("""[{"name":"orders","partitions":3,"records":1,"appended":1}]""", page["topics"]!.ToJsonString());
        Assert.Null(page["topic"]!["settings"]);
        Assert.Empty(page["topic"]!["consumers"]!.AsArray());
        Assert.Single(MessagesOf(await AskAsync(MessageSearch.ReadAsync, Orders, alice)));
        await RefusedAsync(MessageSearch.ReadAsync, """{"topic":"salaries"}""");
        await RefusedAsync(MessageSearch.ReadAsync, """{"topic":"salaries","follow":true}""");
        await RefusedAsync(StreamActions.ProduceAsync, Orders);
        await RefusedAsync(StreamActions.CreateTopicAsync, """{"topic":"mine"}""");
        await RefusedAsync(StreamActions.DeleteTopicAsync, Orders);
        await RefusedAsync(StreamActions.PreviewResetAsync, Orders);
        await RefusedAsync(StreamActions.ResetOffsetsAsync, Orders);

        async Task RefusedAsync(Func<StreamCall, Task<DashboardAnswer>> serve, string question) => Assert.True(
            AccessBook.IsRefusal(
                (await Assert.ThrowsAsync<StreamException>(() => AskAsync(serve, question, alice))).Error));
    }

    private static IEnumerable<JsonNode> MessagesOf(JsonNode page) => page["messages"]!.AsArray()!;

    private async Task<List<JsonNode>> ReadAllAsync(string search)
    {
        List<JsonNode> pages = [];
        string after = "null";
        do
        {
            Assert.InRange(pages.Count, 0, 50);
            string question = $$"""{"topic":"orders",{{search}},"after":{{after}}}""";
            pages.Add(await AskAsync(MessageSearch.ReadAsync, question));
            after = pages[^1]["next"]?.ToJsonString() ?? "";
        }
        while (after.Length > 0);
        return pages;
    }

    // Reads a tail until it is at the end.
    private async Task<List<JsonNode>> FollowAsync(string search, JsonNode? last)
    {
        List<JsonNode> pages = [];
        do
        {
            Assert.InRange(pages.Count, 0, 50);
            string after = last?["next"]!.ToJsonString() ?? "null";
            pages.Add(last = await AskAsync(
                MessageSearch.ReadAsync, $$"""{"topic":"orders","follow":true,{{search}},"after":{{after}}}"""));
        }
        while ((int)last["behind"]! > 0);
        return pages;
    }

    private Task<JsonNode> ResetAsync(string question) => AskAsync(StreamActions.ResetOffsetsAsync, question);

    private async Task<JsonNode> AskAsync(
        Func<StreamCall, Task<DashboardAnswer>> serve, string question, DoorClient? client = null) =>
        JsonNode.Parse((await ServeAsync(serve, question, client)).Body.Span)!;

    private async Task<DashboardAnswer> ServeAsync(
        Func<StreamCall, Task<DashboardAnswer>> serve, string question, DoorClient? client = null)
    {
        using var body = JsonDocument.Parse(question);
        var memory = new RequestMemory();
        var call = new StreamCall(client ?? _client, new(body.RootElement), "cache", _door.Node, memory, default)
        {
            ConnectToRegistry = () => _door.ConnectRegistry(),
        };
        DashboardAnswer answer = await serve(call);
        Assert.Equal(0, memory.Taken); // A search releases all that it has counted.
        return answer;
    }

    // One batch, with a record for each timestamp.
    private Task AppendAsync(int partition, params int[] times) => AppendAsync(partition, StreamsHarness.Batch(
        codec: 0,
        [.. times.Select(static time =>
            new StreamRecord(null, Encoding.UTF8.GetBytes(time % 2 == 0 ? "even" : "odd")) { Time = time })]));

    private async Task AppendAsync(int partition, byte[] batch)
    {
        var command = new ByteWriter();
        Produce.Begin(command);
        Produce.Add(command, "orders"u8, partition, batch);
        await _door.Node.ProposeAsync(FakeNode.Shard, command.WrittenMemory);
    }
}
