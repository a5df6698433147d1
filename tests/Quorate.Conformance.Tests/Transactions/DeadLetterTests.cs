using System.Diagnostics;
using System.Text.Json.Nodes;
using Quorate.Kafka.Door.Client;
using Xunit;
using static Quorate.Conformance.Tests.Transactions.HttpConsumer;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>What becomes a dead letter, how it is counted, and how it returns.</summary>
public sealed class DeadLetterTests(MessageServer server) : IClassFixture<MessageServer>, IDisposable
{
    private readonly PatientKafkaClient _kafka = new(server.KafkaPort);
    private readonly HttpClient _http = NewClient();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _kafka.Dispose();
        _http.Dispose();
    }

    [Theory]
    [InlineData("table", "dynamodb", "['put',{'TableName':'none','Item':{'id':{'S':'1'}}}]")]
    [InlineData("table", "dynamodb", "['get',{'TableName':'none','Key':{'id':{'S':'1'}}}]")]
    [InlineData("topic", "kafka", "['produce','none',null,'v']")]
    [InlineData("topic", "amqp", "['publishToTopic','none','v']")]
    [InlineData("queue", "amqp", "['publish','','none','v']")]
    [InlineData("queue", "amqp", "['publish','amq.direct','unbound','v']")]
    [InlineData("exchange", "amqp", "['publish','none','k','v']")]
    [InlineData("exchange", "amqp", "['publish','','k','v',{'vhost':'none'}]")]
    [InlineData(null, "redis", @"['EVAL','return {err=ARGV[1]}',0,'The table \u0027t\u0027 does not exist.']")]
    [InlineData(null, "kafka", "['produce','a?',null,'v']")]
    public async Task A_refusal_says_if_every_message_would_meet_it(string? missing, string keyspace, string operation)
    {
        Answered answer = await TransactionHttp.PostAsync(
            server.Endpoint, $"{{'parts':[{{'keyspace':'{keyspace}','then':[{operation}]}}]}}");
        Assert.Equal(("400 invalid", missing), (answer.Summary, (string?)answer.Json["error"]!["missing"]));
    }

    [Fact]
    public async Task A_rejected_message_counts_as_a_dead_letter_until_its_redrive()
    {
        await server.Cluster.LeaderOfAsync("amqp");
        MessageServer.Import(server.Cluster, "amqp", $"'queues':[{MessageServer.Queue("jobs")}]");
        var consumer = new HttpConsumer(server.Endpoint, "amqp", "'queue':'jobs'");
        await consumer.WriteAsync("['publish','','jobs','a',{'replyTo':'back','correlationId':'7'}]");
        await consumer.RejectAsync((await consumer.NextAsync("'visibilitySeconds':3600"))[0]);
        await consumer.WriteAsync("['publish','','jobs.dead-letters','no dead letter']");
        await ExpectAsync("quorate_queue_dead_letters", "jobs.dead-letters", 1);

        server.Cluster.Run("queue redrive jobs.dead-letters");
        await ExpectAsync("quorate_queue_dead_letters", "jobs.dead-letters", 0);
        JsonNode again = (await consumer.NextAsync())[0];
        Assert.Equal("a back 7", $"{again["value"]} {again["replyTo"]} {again["correlationId"]}");
    }

    [Fact]
    public async Task A_redrive_returns_records_once_and_only_to_the_group_that_gave_them_up()
    {
        await _kafka.CreateTopicAsync("sales", partitions: 2, [], Stop);
        HttpConsumer failing = OfTopic(server.Endpoint, "kafka", "sales");
        var other = new HttpConsumer(server.Endpoint, "kafka", "'topic':'sales','group':'audit','consumer':'one'");
        await failing.WriteAsync(
            "['produce','sales','k','a',{'partition':1,'headers':{'h':'1'}}]",
            "['produce','sales',null,'b',{'partition':1}]");
        JsonNode[] originals = await failing.NextAsync();
        foreach (JsonNode one in originals) { await failing.RejectAsync(one); }
        foreach (JsonNode one in await other.NextAsync()) { await other.AcknowledgeAsync(one); }
        await ExpectAsync("quorate_stream_dead_letters", "sales.dead-letters", 2);

        const string Redrive = "redrive sales.dead-letters";
        Assert.Contains("other consumer groups: audit", Stream(Redrive).Error, StringComparison.Ordinal);
        Assert.StartsWith("2 records", Stream($"{Redrive} --yes").Succeeded(), StringComparison.Ordinal);
        Assert.StartsWith("0 records", Stream($"{Redrive} --yes").Succeeded(), StringComparison.Ordinal);
        await ExpectAsync("quorate_stream_dead_letters", "sales.dead-letters", 0);
        JsonNode[] again = await failing.NextAsync();
        Assert.Equal(
            ["1 k a {\"h\":\"1\"}", "1  b {}"],
            again.Select(static one =>
                $"{one["partition"]} {one["key"]} {one["value"]} {one["headers"]!.ToJsonString()}"));
        Assert.Equal((long)originals[0]["timestamp"]!, (long)again[0]["timestamp"]!);

        // A record can fail and return a second time.
        await failing.RejectAsync(again[0]);
        await failing.AcknowledgeAsync(again[1]);
        Stream($"{Redrive} --yes").Succeeded();
        Assert.Equal(["a"], ValuesOf(await failing.NextAsync()));
        await failing.WriteAsync("['produce','sales',null,'c',{'partition':1}]");
        Assert.Equal(["c"], ValuesOf(await other.NextAsync()));
    }

    [Fact]
    public async Task A_redrive_stops_at_a_record_that_is_no_dead_letter_and_its_advice_works()
    {
        await _kafka.CreateTopicAsync("mail", partitions: 1, [], Stop);
        HttpConsumer consumer = OfTopic(server.Endpoint, "kafka", "mail");
        await consumer.WriteAsync("['produce','mail',null,'a']", "['produce','mail',null,'b']");
        JsonNode[] messages = await consumer.NextAsync();
        await consumer.RejectAsync(messages[0]);
        await consumer.WriteAsync("['produce','mail.dead-letters',null,'foreign']");
        await consumer.RejectAsync(messages[1]);

        Tool.Result stopped = Stream("redrive mail.dead-letters");
        Assert.Equal(3, stopped.ExitCode);
        Assert.Equal(["a"], ValuesOf(await consumer.NextAsync()));
        FollowAdvice(stopped);
        Stream("redrive mail.dead-letters").Succeeded();
        await Eventually.HoldsAsync(async () => Assert.Equal(["a", "b"], ValuesOf(await consumer.NextAsync())));
    }

    [Theory]
    [InlineData("large", "max.message.bytes=500")]
    [InlineData("old", "message.timestamp.before.max.ms=0")]
    public async Task A_redrive_stops_at_a_record_that_its_topic_would_refuse(string topic, string setting)
    {
        HttpConsumer consumer = await GiveUpAsync(topic, new string('v', 500));
        Stream($"update {topic} --config {setting}").Succeeded();
        Tool.Result stopped = Stream($"redrive {topic}.dead-letters");
        Assert.Equal((3, true), (stopped.ExitCode, stopped.Error.Contains($"too {topic}", StringComparison.Ordinal)));
        FollowAdvice(stopped);
        Stream($"redrive {topic}.dead-letters").Succeeded();
        Assert.Single(await consumer.NextAsync());
    }

    [Fact]
    public async Task A_redrive_waits_for_a_deleted_topic_and_names_every_effect_on_it()
    {
        await GiveUpAsync("prices", "a");
        Stream("delete prices --yes").Succeeded();
        const string Redrive = "redrive prices.dead-letters";
        Assert.Contains("quorate stream create prices", Stream(Redrive).Error, StringComparison.Ordinal);

        Stream("create prices --config cleanup.policy=compact").Succeeded();
        await OfTopic(server.Endpoint, "kafka", "prices").WriteAsync("['commit','cache','prices',0,0]");
        Assert.Matches("other consumer groups: cache.*is compacted", Stream(Redrive).Error);
        Assert.StartsWith("1 record", Stream($"{Redrive} --yes").Succeeded(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_interrupted_redrive_ends_its_transaction_first()
    {
        // These letters have the form of release 5.
        const string Letter = "['produce','many.dead-letters',null,'v',{'headers':{'dead-letter-reason':'r',"
            + "'dead-letter-group':'many','dead-letter-topic':'many','dead-letter-partition':'0',"
            + "'dead-letter-offset':'0'}}]";
        HttpConsumer consumer = await GiveUpAsync("many", "v");
        for (int i = 0; i < 5; i++) { await consumer.WriteAsync([.. Enumerable.Repeat(Letter, 100)]); }
        string[] arguments =
            ["stream", "redrive", "many.dead-letters", "--timeout", "60", "-e", $"127.0.0.1:{server.KafkaPort}"];
        using Process redrive = Process.Start(new ProcessStartInfo(ServerProcess.Binary, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        await consumer.NextAsync();
        Tool.Run("kill", [$"{redrive.Id}"]);
        await redrive.WaitForExitAsync(Stop);

        // The records, and one marker for each committed transaction
        Stream("redrive many.dead-letters").Succeeded();
        StreamPartition partition = new("many", 0);
        Assert.Equal(502 + 6, (await _kafka.OffsetsAsync([partition], TopicCalls.End, Stop))[partition]);
    }

    [Fact]
    public async Task A_topic_for_dead_letters_keeps_them_whichever_client_creates_it()
    {
        Stream("create made.dead-letters").Succeeded();
        Stream("create brief.dead-letters --config retention.ms=1000").Succeeded();
        await _kafka.TopicAsync("seen.dead-letters", makes: true, Stop);
        foreach ((string topic, string retention) in new[] { ("made", "-1"), ("seen", "-1"), ("brief", "1000") })
        {
            List<StreamSetting> settings = await _kafka.SettingsAsync($"{topic}.dead-letters", Stop);
            Assert.Contains(new("retention.ms", retention, IsDefault: false), settings);
        }
    }

    private async Task<HttpConsumer> GiveUpAsync(string topic, string value)
    {
        await _kafka.CreateTopicAsync(topic, partitions: 1, [], Stop);
        HttpConsumer consumer = OfTopic(server.Endpoint, "kafka", topic);
        await consumer.WriteAsync($"['produce','{topic}','k','{value}']");
        await consumer.RejectAsync(Assert.Single(await consumer.NextAsync()));
        return consumer;
    }

    private void FollowAdvice(Tool.Result refusal) =>
        Stream(refusal.Error.Split("'quorate stream ")[1].Split('\'')[0]).Succeeded();

    private Tool.Result Stream(string command) =>
        Tool.Quorate(["stream", .. command.Split(' '), "--timeout", "60", "-e", $"127.0.0.1:{server.KafkaPort}"]);

    private Task ExpectAsync(string metric, string name, int value) => Eventually.HoldsAsync(async () => Assert.Matches(
        $@"(?m)^{metric}\{{.*""{name}"".*\}} {value}$",
        await _http.GetStringAsync(new Uri(server.Endpoint, "metrics"), Stop)));
}
