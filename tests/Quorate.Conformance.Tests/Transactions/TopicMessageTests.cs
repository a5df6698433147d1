using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Xunit;
using static Quorate.Conformance.Tests.Transactions.HttpConsumer;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary><c>/v1/messages</c> for topics, on one member. Each group has the name of its topic.</summary>
public sealed class TopicMessageTests(MessageServer server) : IClassFixture<MessageServer>, IDisposable
{
    private readonly PatientKafkaClient _kafka = new(server.KafkaPort);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _kafka.Dispose();

    [Fact]
    public async Task Records_return_until_they_are_acknowledged_in_their_order()
    {
        HttpConsumer consumer = await CreateAsync("order", partitions: 1);
        await consumer.WriteAsync(
            "['produce','order',{'base64':'/w=='},'a',{'headers':{'h':'1'}}]", "['produce','order',null,null]",
            "['produce','order','k','c']");
        JsonNode[] messages = await consumer.NextAsync();
        Assert.Equal(["a", "", "c"], ValuesOf(messages));
        Assert.Equal(
            ("/w==", "1", null, null),
            ((string?)messages[0]["key"]!["base64"], (string?)messages[0]["headers"]!["h"], messages[1]["key"],
                messages[1]["value"]));

        Assert.Equal("409 condition-failed", await consumer.AcknowledgeAsync(messages[1]));
        Assert.Equal("200", await consumer.AcknowledgeAsync(messages[0]));
        Assert.Equal("409 condition-failed", await consumer.AcknowledgeAsync(messages[0]));
        Assert.Equal([1, 2], (await consumer.ReceiveAsync()).Select(static one => (int)one["offset"]!));
        Assert.Equal(("200", "200"), (await consumer.AcknowledgeAsync(messages[1]), await consumer.LeaveAsync()));
        Assert.Equal(["c"], ValuesOf(await consumer.NextAsync()));
    }

    [Fact]
    public async Task A_record_of_a_deleted_topic_is_stale_in_a_new_topic_of_the_same_name()
    {
        HttpConsumer consumer = await CreateAsync("again", partitions: 1);
        await ProduceAsync("again", ["old"]);
        JsonNode old = Assert.Single(await consumer.NextAsync());
        await _kafka.DeleteTopicAsync("again", Stop);
        await CreateAsync("again", partitions: 1);
        await ProduceAsync("again", ["new"]);
        JsonNode fresh = Assert.Single(await consumer.NextAsync());

        Assert.Equal("409 condition-failed", await consumer.AcknowledgeAsync(old));
        Assert.Equal("409 condition-failed", await consumer.RejectAsync(old));
        Assert.Equal(("new", "200"), ((string?)fresh["value"], await consumer.AcknowledgeAsync(fresh)));
    }

    [Fact]
    public async Task A_large_value_arrives_as_base64_because_escapes_could_multiply_its_size()
    {
        HttpConsumer consumer = await CreateAsync("zeros", partitions: 1);
        await ProduceAsync("zeros", [new string('\0', 300_000)]);
        JsonNode value = Assert.Single(await consumer.NextAsync())["value"]!;
        Assert.Equal(new byte[300_000], Convert.FromBase64String((string)value["base64"]!));
    }

    [Fact]
    public async Task Two_consumers_share_the_partitions_and_take_over_from_each_other()
    {
        HttpConsumer first = await CreateAsync("shared", partitions: 4);
        HttpConsumer second = OfTopic(server.Endpoint, "kafka", "shared", "two");
        await first.WriteAsync(
            Enumerable.Range(0, 4).Select(static number => $"['produce','shared',null,'v',{{'partition':{number}}}]"));
        await SharedAsync();
        Assert.Equal("200", await second.LeaveAsync());
        Assert.Equal(Enumerable.Range(0, 4), await PartitionsAsync(first));

        // A consumer that falls silent loses its partitions when its session ends, and can join again.
        await SharedAsync();
        await SetSessionAsync("shared", "6000");
        await second.ReceiveAsync();
        await Eventually.TrueAsync(
            async () =>
            {
                await RealTime.PassAsync(500, Stop);
                return (await PartitionsAsync(first)).Length == 4;
            },
            "the partitions of the silent consumer");
        await SharedAsync();

        Task SharedAsync() => Eventually.HoldsAsync(async () =>
        {
            (int[] ofSecond, int[] ofFirst) = (await PartitionsAsync(second), await PartitionsAsync(first));
            Assert.Equal((2, 2, 4), (ofFirst.Length, ofSecond.Length, ofFirst.Union(ofSecond).Count()));
        });

        static async Task<int[]> PartitionsAsync(HttpConsumer consumer) =>
            [.. (await consumer.ReceiveAsync()).Select(static one => (int)one["partition"]!).Order()];
    }

    [Fact]
    public async Task A_consumer_chooses_its_session_unless_the_group_has_a_setting()
    {
        await SetSessionAsync("patient", "1800000");
        HttpConsumer kept = await SuccessorAsync("patient");
        HttpConsumer replaced = await SuccessorAsync("restart");

        // The two polls end before the default session of 45 s.
        JsonNode[] messages = await replaced.ReceiveAsync("'waitMs':20000");
        Assert.Equal(["a"], ValuesOf(messages is [] ? await replaced.ReceiveAsync("'waitMs':20000") : messages));
        Assert.Empty(await kept.ReceiveAsync("'waitMs':500"));

        async Task<HttpConsumer> SuccessorAsync(string topic)
        {
            HttpConsumer killed = await CreateAsync(topic, partitions: 1);
            await ProduceAsync(topic, ["a"]);
            for (int i = 0; i < 3; i++) { await killed.NextAsync("'sessionMs':6000"); }
            return OfTopic(server.Endpoint, "kafka", topic, "restarted");
        }
    }

    [Fact]
    public async Task An_answer_is_bounded_and_every_partition_gets_its_turn()
    {
        HttpConsumer consumer = await CreateAsync("fair", partitions: 3);
        foreach (int partition in Enumerable.Range(0, 3))
        {
            await consumer.WriteAsync(Enumerable.Repeat($"['produce','fair',null,'v',{{'partition':{partition}}}]", 9));
        }

        Assert.Equal([2, 2, 2], (await consumer.NextAsync("'max':6")).CountBy(PartitionOf).Select(one => one.Value));
        JsonNode[] single = [await OneAsync(), await OneAsync(), await OneAsync()];
        Assert.Equal([0, 1, 2], single.Select(PartitionOf).Order());

        // The batch decompresses to 3 MB.
        HttpConsumer large = await CreateAsync("large", partitions: 1);
        await ProduceAsync("large", [.. Enumerable.Repeat(new string('v', 300_000), 10)], CompressionCodec.Zstd);
        Assert.Equal(4, (await large.NextAsync()).Length);

        async Task<JsonNode> OneAsync() => Assert.Single(await consumer.NextAsync("'max':1"));

        static int PartitionOf(JsonNode message) => (int)message["partition"]!;
    }

    [Fact]
    public async Task Only_committed_records_arrive_whatever_their_compression()
    {
        HttpConsumer consumer = await CreateAsync("mixed", partitions: 1);
        CompressionCodec[] codecs = Enum.GetValues<CompressionCodec>();
        InitProducerIdResponse producer = await _kafka.AskAsync(
            new InitProducerIdRequest { TransactionalId = "mixed", TransactionTimeoutMs = 600_000 }, 0,
            static response => Done(response.Error) ? response : null!, Stop);
        int sequence = 0;

        // The aborted records fill several fetches.
        await SendAsync([.. Enumerable.Repeat(new string('x', 300_000), 3)]);
        await EndAsync(commits: false);
        foreach (CompressionCodec codec in codecs) { await ProduceAsync("mixed", [$"{codec}", "next"], codec); }
        await SendAsync("committed");
        string[] expected = [.. codecs.SelectMany(static codec => new[] { $"{codec}", "next" })];
        Assert.Equal(expected, ValuesOf(await consumer.NextAsync()));

        await EndAsync(commits: true);
        JsonNode[] messages = await consumer.NextAsync();
        Assert.Equal([.. expected, "committed"], ValuesOf(messages));
        foreach (JsonNode message in messages) { Assert.Equal("200", await consumer.AcknowledgeAsync(message)); }

        // The last marker is no record that the group has missed.
        await DeleteAsync("mixed", before: -1);
        Assert.Empty(await consumer.ReceiveAsync());

        async Task SendAsync(params string[] values)
        {
            var request = new AddPartitionsToTxnRequest
            {
                TransactionalId = "mixed",
                ProducerId = producer.ProducerId,
                ProducerEpoch = producer.ProducerEpoch,
                Topics = [new() { Name = "mixed", Partitions = [0] }],
            };
            await _kafka.AskAsync(request, 0, static response => Done(response.Topics[0].Partitions[0].Error), Stop);
            foreach (string value in values)
            {
                var batch = new ByteWriter();
                RecordBatch.Write(
                    batch, [RecordOf(value)], producer.ProducerId, producer.ProducerEpoch, sequence++,
                    BatchAttributes.Transactional);
                await ProduceAsync("mixed", batch.WrittenMemory, transaction: "mixed");
            }
        }

        Task EndAsync(bool commits) => _kafka.AskAsync(
            new EndTxnRequest
            {
                TransactionalId = "mixed",
                ProducerId = producer.ProducerId,
                ProducerEpoch = producer.ProducerEpoch,
                Commits = commits,
            },
            0, static response => Done(response.Error), Stop);
    }

    [Fact]
    public async Task Records_that_were_deleted_before_the_group_applied_them_are_reported()
    {
        HttpConsumer consumer = await CreateAsync("lost", partitions: 1);
        Assert.Empty(await consumer.ReceiveAsync());
        await ProduceAsync("lost", ["a", "b", "c"]);
        await DeleteAsync("lost", before: 2);
        Answered answer = await consumer.TryReceiveAsync();
        Assert.Equal("404 offset-out-of-range", answer.Summary);
        Assert.Contains("offsets 0 to 1 of partition 0", answer.Text, StringComparison.Ordinal);

        // A new group has missed nothing, and the advice works.
        var fresh = new HttpConsumer(server.Endpoint, "kafka", "'topic':'lost','group':'new','consumer':'one'");
        Assert.Equal(["c"], ValuesOf(await fresh.NextAsync()));
        Assert.Equal("200", await consumer.LeaveAsync());
        Tool.Quorate(
            "stream", "reset-offsets", "lost", "--to-earliest", "--yes", "--timeout", "60", "--endpoints",
            $"kafka://127.0.0.1:{server.KafkaPort}").Succeeded();
        Assert.Equal(["c"], ValuesOf(await consumer.NextAsync()));
    }

    [Fact]
    public async Task A_rejected_record_moves_to_the_dead_letters_once()
    {
        HttpConsumer consumer = await CreateAsync("poison", partitions: 1);
        await consumer.WriteAsync(
            "['produce','poison','k',{'base64':'/w=='},{'headers':{'h':'1'}}]", "['produce','poison','k','good']");
        JsonNode[] messages = await consumer.NextAsync();
        Assert.Equal("409 condition-failed", await consumer.RejectAsync(messages[1]));
        Assert.Equal("poison.dead-letters", await consumer.RejectAsync(messages[0], new string('r', 9000)));
        Assert.Equal("409 condition-failed", await consumer.RejectAsync(messages[0]));
        Assert.Equal("200", await consumer.AcknowledgeAsync(messages[1]));

        JsonNode letter = Assert.Single(await OfTopic(server.Endpoint, "kafka", "poison.dead-letters").NextAsync());
        Assert.Equal(("k", "/w=="), ((string?)letter["key"], (string?)letter["value"]!["base64"]));
        Assert.Equal(
            $"{{'h':'1','dead-letter-timestamp':'{messages[0]["timestamp"]}',"
            + $"'dead-letter-reason':'{new string('r', 1024)}','dead-letter-group':'poison',"
            + "'dead-letter-topic':'poison','dead-letter-partition':'0','dead-letter-offset':'0'}",
            letter["headers"]!.ToJsonString().Replace('"', '\''));
    }

    [Fact]
    public async Task A_large_record_moves_to_the_dead_letters_and_one_beyond_any_batch_leaves_a_reference()
    {
        HttpConsumer consumer = await CreateAsync("huge", partitions: 1);
        foreach (int length in new[] { 16_000_000, 17_000_000 })
        {
            await ProduceAsync("huge", [new string('v', length)], CompressionCodec.Zstd);
            Assert.Equal("huge.dead-letters", await consumer.RejectAsync(Assert.Single(await consumer.NextAsync())));
        }

        HttpConsumer letters = OfTopic(server.Endpoint, "kafka", "huge.dead-letters");
        JsonNode whole = Assert.Single(await letters.NextAsync());
        Assert.Equal(16_000_000, Convert.FromBase64String((string)whole["value"]!["base64"]!).Length);
        Assert.Equal("200", await letters.AcknowledgeAsync(whole));
        JsonNode headers = Assert.Single(await letters.NextAsync())["headers"]!;
        Assert.Equal("17000000 1", $"{headers["dead-letter-omitted-bytes"]} {headers["dead-letter-offset"]}");
    }

    [Theory]
    [InlineData("400 invalid", "receive", "[]")]
    [InlineData("400 invalid", "receive", "{'topic':'t','group':'g','consumer':'c'}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'default','topic':'t','group':'g','consumer':'c'}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','queue':'t'}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','topic':'t','consumer':'c'}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','topic':'t','group':'g'}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','topic':'t?','group':'g','consumer':'c'}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','topic':'changes.default','group':'g','consumer':'c'}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','topic':'t','group':1,'consumer':'c'}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','topic':'t','group':'\\ud800','consumer':'c'}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','topic':'t','group':'g','consumer':'c','max':0}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','topic':'t','group':'g','consumer':'c','waitMs':1e9}")]
    [InlineData("400 invalid", "receive", "{'keyspace':'kafka','topic':'t','group':'g','consumer':'c','cursor':'-1'}")]
    [InlineData("200", "receive", "{'keyspace':'kafka','topic':'t','group':'g','consumer':'c','cursor':'99.65535'}")]
    [InlineData("200", "leave", "{'keyspace':'kafka','topic':'t','group':'unknown','consumer':'c'}")]
    [InlineData("404 topic-not-found", "receive", "{'keyspace':'kafka','topic':'none','group':'g','consumer':'c'}")]
    [InlineData("400 invalid", "reject", "{'keyspace':'kafka','receipt':'?'}")]
    [InlineData("400 invalid", "reject", "{'keyspace':'kafka','receipt':'AAAA'}")]
    [InlineData("400 invalid", "reject", "{'keyspace':'amqp','receipt':'AAAA'}")]
    public async Task Bad_input_is_refused(string expected, string route, string request)
    {
        await _kafka.TopicAsync("t", makes: true, Stop);
        Answered answer = await OfTopic(server.Endpoint, "", "").PostAsync($"messages/{route}", request);
        Assert.Equal(expected, OutcomeOf(answer));
    }

    private static bool Done(StreamError error)
    {
        KafkaClient.Demand(error, "the test's request");
        return true;
    }

    private static StreamRecord RecordOf(string value) => new(Key: null, Encoding.UTF8.GetBytes(value))
    {
        Time = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds(),
    };

    private async Task<HttpConsumer> CreateAsync(string topic, int partitions)
    {
        await _kafka.CreateTopicAsync(topic, partitions, [], Stop);
        return OfTopic(server.Endpoint, "kafka", topic);
    }

    private Task<bool> ProduceAsync(string topic, string[] values, CompressionCodec codec = default)
    {
        var plain = new ByteWriter();
        RecordBatch.Write(plain, [.. values.Select(RecordOf)]);
        Assert.True(BatchHeader.TryRead(plain.Written, out BatchHeader header));
        var attributes = (BatchAttributes)codec;
        byte[] packed = RecordCodec.Pack(attributes, plain.Written[BatchHeader.Bytes..]);
        byte[] batch = [.. plain.Written[..BatchHeader.Bytes], .. packed];
        BatchHeader.Write(batch, header with { Length = batch.Length, Attributes = attributes });
        return ProduceAsync(topic, batch, transaction: null);
    }

    private Task<bool> ProduceAsync(string topic, ReadOnlyMemory<byte> batch, string? transaction) => _kafka.AskAsync(
        new ProduceRequest
        {
            TransactionalId = transaction,
            Topics = [new() { Name = topic, Partitions = [new() { Records = batch }] }],
        },
        version: 7, static response => Done(response.Topics[0].Partitions[0].Error), Stop);

    private Task<bool> SetSessionAsync(string group, string milliseconds) => _kafka.AskAsync(
        new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    Type = (sbyte)SettingOwner.Group,
                    Name = group,
                    Configs = [new() { Name = "consumer.session.timeout.ms", Value = milliseconds }],
                },
            ],
        },
        version: 0, static response => Done(response.Results[0].Error), Stop);

    private Task<bool> DeleteAsync(string topic, long before) => _kafka.AskAsync(
        new DeleteRecordsRequest { Topics = [new() { Name = topic, Partitions = [new() { Offset = before }] }] },
        version: 0, static response => Done(response.Topics[0].Partitions[0].Error), Stop);
}
