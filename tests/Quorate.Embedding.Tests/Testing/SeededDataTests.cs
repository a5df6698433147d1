using System.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Quorate.Testing;
using RabbitMQ.Client;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Embedding.Tests.Testing;

/// <summary>What resets do to shards, change topics and messages. JSON is written with single quotes.</summary>
public sealed class SeededDataTests(SeededDataTests.Seeded seeded) : IClassFixture<SeededDataTests.Seeded>, IDisposable
{
    private const int Count = 25;

    private readonly TestCluster _cluster = seeded.Cluster;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static IEnumerable<string> Numbers => Enumerable.Range(0, Count).Select(static i => $"{i}");

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task A_sharded_table_and_its_index_roll_back_without_being_created_again()
    {
        await _cluster.ResetAsync(Stop);
        string stream = await StreamAsync();
        for (int round = 0; round < 2; round++)
        {
            await TablesAsync("CreateTable", """
                {'TableName':'added','BillingMode':'PAY_PER_REQUEST',
                'KeySchema':[{'AttributeName':'id','KeyType':'HASH'}],
                'AttributeDefinitions':[{'AttributeName':'id','AttributeType':'S'}]}
                """);
            for (int i = 0; i < 8; i++)
            {
                await TablesAsync("DeleteItem", $"{{'TableName':'orders','Key':{{'id':{{'S':'{i}'}}}}}}");
                await PutAsync($"{Count - 1 - i}");
                await PutAsync($"new{i}");
            }

            await ResetAndCompareAsync();
            Assert.Equal(stream, await StreamAsync());
        }

        await TablesAsync("UpdateTable", "{'TableName':'orders','DeletionProtectionEnabled':true}");
        await PutAsync("new");
        await ResetAndCompareAsync();
        Assert.NotEqual(stream, await StreamAsync());
        Assert.DoesNotContain("=", Read("changes.redis", partition: 0, 2)); // Redis was not flushed.

        Task PutAsync(string id) =>
            TablesAsync("PutItem", $"{{'TableName':'orders','Item':{{'id':{{'S':'{id}'}},'tag':{{'S':'x{id}'}}}}}}");

        async Task<string> StreamAsync() =>
            $"{(await TablesAsync("DescribeTable", "{'TableName':'orders'}"))["Table"]!["LatestStreamArn"]}";

        async Task ResetAndCompareAsync()
        {
            await _cluster.ResetAsync(Stop);
            foreach (string index in (string[])[",'IndexName':'by-tag'", ""])
            {
                Assert.Equal(Numbers.Order(), (await ScanAsync(index)).Order());
            }

            Assert.Single((await TablesAsync("ListTables", "{}"))["TableNames"]!.AsArray());
        }

        async Task<List<string>> ScanAsync(string index)
        {
            (List<string> tags, string start) = ([], "");
            while (true)
            {
                JsonNode page = await TablesAsync("Scan", $"{{'TableName':'orders'{index}{start}}}");
                tags.AddRange(page["Items"]!.AsArray().Select(static one => $"{one!["tag"]!["S"]}"));
                if (page["LastEvaluatedKey"] is not { } last) { return tags; }
                start = $",'ExclusiveStartKey':{last}";
            }
        }
    }

    [Fact]
    public async Task A_change_topic_gets_only_the_keys_that_a_reset_restores()
    {
        await using ConnectionMultiplexer redis =
            await ConnectionMultiplexer.ConnectAsync($"{_cluster.RedisServers},asyncTimeout=120000");
        IDatabase db = redis.GetDatabase();
        await db.StringIncrementAsync("stock");
        await db.StringSetAsync("added", "new");
        await _cluster.ResetAsync(Stop);
        await _cluster.ResetAsync(Stop);
        await db.StringSetAsync("last", "new");
        Assert.Equal(
            ["stock=8", "added=new", "stock=7", "added=", "last=new"], Read("changes.redis", partition: 0, 7).Skip(2));
    }

    [Fact]
    public async Task Each_test_gets_the_messages_and_records_of_the_seed_once()
    {
        await using IConnection connection =
            await new ConnectionFactory { Uri = _cluster.AmqpEndpoints[0] }.CreateConnectionAsync(Stop);
        await using IChannel channel = await connection.CreateChannelAsync(cancellationToken: Stop);
        string queue = $"'QueueUrl':'{_cluster.AwsEndpoints[0]}000000000000/jobs.fifo'";
        for (int round = 0; round < 2; round++)
        {
            await _cluster.ResetAsync(Stop);
            Assert.Equal((uint)Count, await channel.MessageCountAsync("mail", Stop));
            Assert.Equal("0"u8.ToArray(), (await channel.BasicGetAsync("mail", autoAck: true, Stop))!.Body.ToArray());
            JsonNode counts = await CallAsync("AmazonSQS.GetQueueAttributes", $"{{{queue},'AttributeNames':['All']}}");
            Assert.Equal($"{Count}", $"{counts["Attributes"]!["ApproximateNumberOfMessages"]}");
            JsonNode first = await CallAsync("AmazonSQS.ReceiveMessage", $"{{{queue},'MaxNumberOfMessages':10}}");
            Assert.Equal(Numbers.Take(10), first["Messages"]!.AsArray().Select(static one => $"{one!["Body"]}"));
            Assert.Equal(["=plain", """a={"total":7}"""], Read("sales", partition: 0, 2));
            Assert.Equal(["b="], Read("sales", partition: 1, 1));
        }
    }

    [Fact]
    public async Task A_reset_does_not_send_an_untouched_queue_again()
    {
        // One counter numbers the messages of all queues, and a cluster's first reset sends them all again. The purge
        // gives this queue the latest numbers after that.
        await _cluster.ResetAsync(Stop);
        await JobsAsync("PurgeQueue");
        for (int i = 0; i < 2; i++) { await _cluster.ResetAsync(Stop); }
        decimal before = await FirstNumberAsync();
        for (int i = 0; i < 6; i++) { await _cluster.ResetAsync(Stop); }
        await JobsAsync("PurgeQueue");
        await _cluster.ResetAsync(Stop);
        Assert.InRange(await FirstNumberAsync() - before, Count, 6 * Count);

        async Task<decimal> FirstNumberAsync() =>
            decimal.Parse($"{(await ReceiveAsync(1))[0]!["Attributes"]!["SequenceNumber"]}", provider: null);
    }

    [Theory]
    [InlineData("nothing")]
    [InlineData("return")]
    [InlineData("hold")]
    [InlineData("add")]
    [InlineData("refill")]
    [InlineData("alter")]
    public async Task A_queue_that_resets_have_kept_shows_nothing_of_an_earlier_test(string change)
    {
        for (int i = 0; i < 3; i++) { await _cluster.ResetAsync(Stop); }
        if (change is "return" or "hold") { await ReceiveAsync(1, timeout: change == "hold" ? 600 : 0); }
        if (change == "alter") { await JobsAsync("SetQueueAttributes", ",'Attributes':{'DelaySeconds':'900'}"); }
        if (change == "refill") { await JobsAsync("PurgeQueue"); }
        for (int i = 0; i < change switch { "add" => 1, "refill" => Count, _ => 0 }; i++)
        {
            await JobsAsync("SendMessage", $",'MessageBody':'x','MessageGroupId':'g','MessageDeduplicationId':'{i}'");
        }

        await _cluster.ResetAsync(Stop);
        List<string> seen = [];
        while (await ReceiveAsync(10) is { Count: > 0 } messages)
        {
            foreach (JsonNode? one in messages)
            {
                seen.Add($"{one!["Body"]} {one["Attributes"]!["ApproximateReceiveCount"]}");
                await JobsAsync("DeleteMessage", $",'ReceiptHandle':'{one["ReceiptHandle"]}'");
            }
        }

        Assert.Equal(Numbers.Select(static one => $"{one} 1"), seen);
    }

    [Fact]
    public async Task A_partition_keeps_its_records_until_a_test_writes_to_it_or_a_connected_consumer_has_read_it()
    {
        var partition = new TopicPartition("quiet", 0);
        var config = new ConsumerConfig { BootstrapServers = _cluster.KafkaServers, GroupId = "g" };
        using IConsumer<string, string> consumer = new ConsumerBuilder<string, string>(config).Build();
        var writing = new ProducerConfig { BootstrapServers = _cluster.KafkaServers };
        using IProducer<string, string> producer = new ProducerBuilder<string, string>(writing).Build();
        long start = await ResetAsync();
        long expiring = consumer.QueryWatermarkOffsets(new("brief", 0), Eventually.Deadline).High;
        Assert.Equal(start, await ResetAsync());
        Assert.Equal(expiring + 1, consumer.QueryWatermarkOffsets(new("brief", 0), Eventually.Deadline).High.Value);

        await producer.ProduceAsync(partition, new() { Value = "added" }, Stop);
        Assert.Equal(start + 2, await ResetAsync());
        Assert.Equal(start + 2, await ResetAsync());

        consumer.Assign(new TopicPartitionOffset(partition, start + 2));
        Assert.Equal("only", consumer.Consume(Eventually.Deadline).Message.Value);
        Assert.Equal(start + 3, await ResetAsync());
        Assert.Equal("only", consumer.Consume(Eventually.Deadline).Message.Value);

        async Task<long> ResetAsync()
        {
            await _cluster.ResetAsync(Stop);
            WatermarkOffsets offsets = consumer.QueryWatermarkOffsets(partition, Eventually.Deadline);
            Assert.Equal(offsets.Low + 1, offsets.High);
            return offsets.Low;
        }
    }

    [Theory]
    [InlineData("SetSubscriptionAttributes&AttributeName=RawMessageDelivery&AttributeValue=true")]
    [InlineData("SetTopicAttributes&AttributeName=DisplayName&AttributeValue=changed")]
    [InlineData("Unsubscribe")]
    [InlineData("DeleteTopic")]
    public async Task A_seeded_subscription_returns_with_its_ARN(string change)
    {
        const string Topic = "TopicArn=arn:aws:sns:us-east-1:000000000000:news";
        string subscription = $"SubscriptionArn={await FindAsync("ListSubscriptions", "SubscriptionArn")}";
        string before = await DescribeAsync();
        await FindAsync($"{change}&{Topic}&{subscription}", "RequestId");
        await _cluster.ResetAsync(Stop);
        Assert.Equal(before, await DescribeAsync());

        async Task<string> DescribeAsync() => await FindAsync($"GetTopicAttributes&{Topic}", "Attributes")
            + await FindAsync($"GetSubscriptionAttributes&{subscription}", "Attributes");

        async Task<string> FindAsync(string action, string element)
        {
            using var form = new StringContent(
                $"Version=2010-03-31&Action={action}", Encoding.UTF8, "application/x-www-form-urlencoded");
            using HttpResponseMessage response = await _http.PostAsync(_cluster.AwsEndpoints[0], form, Stop);
            string xml = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Stop);
            return xml.Split([$"<{element}>", $"</{element}>"], StringSplitOptions.None)[1];
        }
    }

    private Task<JsonNode> JobsAsync(string action, string more = "") =>
        CallAsync($"AmazonSQS.{action}", $"{{'QueueUrl':'{_cluster.AwsEndpoints[0]}000000000000/jobs.fifo'{more}}}");

    private async Task<JsonArray> ReceiveAsync(int count, int timeout = 600)
    {
        string more = $",'MaxNumberOfMessages':{count},'VisibilityTimeout':{timeout},'AttributeNames':['All']";
        return (await JobsAsync("ReceiveMessage", more))["Messages"]?.AsArray() ?? [];
    }

    // Reads all records of a partition, which must be so many.
    private List<string> Read(string topic, int partition, int count)
    {
        var config =
            new ConsumerConfig { BootstrapServers = _cluster.KafkaServers, GroupId = "g", EnablePartitionEof = true };
        using IConsumer<string, string> consumer = new ConsumerBuilder<string, string>(config).Build();
        consumer.Assign(new TopicPartitionOffset(topic, partition, Offset.Beginning));
        List<string> records = [];
        while (consumer.Consume(Eventually.Deadline) is { } one && (!one.IsPartitionEOF || records.Count < count))
        {
            if (!one.IsPartitionEOF) { records.Add($"{one.Message.Key}={one.Message.Value}"); }
        }

        return records;
    }

    private Task<JsonNode> TablesAsync(string action, string json) => CallAsync($"DynamoDB_20120810.{action}", json);

    private async Task<JsonNode> CallAsync(string target, string json)
    {
        using var body = new StringContent(json.Replace('\'', '"'), Encoding.UTF8, "application/x-amz-json-1.0");
        body.Headers.Add("X-Amz-Target", target);
        using HttpResponseMessage response = await _http.PostAsync(_cluster.AwsEndpoints[0], body, Stop);
        return JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Stop))!;
    }

    public sealed class Seeded : IAsyncLifetime
    {
        private readonly string _file = Path.GetTempFileName();

        public TestCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            // Neither the request that sends these nor a full reply fits into the buffer of a seed's connection.
            string longest = string.Join(", ", Enumerable.Repeat(new string('x', 100), 1000));
            await File.WriteAllTextAsync(_file, $$"""
                keyspaces: [{ name: dynamodb, kind: dynamodb, shards: 3 }, { name: redis, kind: redis, changes: true }]
                dynamodb:
                  tables:
                    - name: orders
                      partitionKey: id
                      globalIndexes: [{ name: by-tag, partitionKey: tag }]
                      stream: KEYS_ONLY
                      items: [{{string.Join(", ", Numbers.Select(static i => $"{{ id: '{i}', tag: '{i}' }}"))}}]
                redis: { keys: { stock: 7, untouched: 1 } }
                amqp: { queues: [{ name: mail, messages: [{{string.Join(", ", Numbers)}}] }] }
                sqs:
                  queues:
                    - { name: jobs.fifo, messages: [{{string.Join(", ", Numbers)}}] }
                    - { name: longest, messages: [{{longest}}] }
                    - inbox
                sns: { topics: [news], subscriptions: [{ topic: news, queue: inbox }] }
                kafka:
                  topics:
                    - { name: quiet, records: [only] }
                    - { name: brief, records: [only], configs: { retention.ms: 600000 } }
                    - name: sales
                      partitions: 2
                      records: [plain, { key: a, value: { total: 7 } }, { key: b, partition: 1 }]
                """);
            Cluster = await TestCluster.StartAsync(
                new() { Nodes = 1, Seed = _file, Redis = true, Kafka = true, Amqp = true, Aws = true });
        }

        public ValueTask DisposeAsync()
        {
            File.Delete(_file);
            return Cluster.DisposeAsync();
        }
    }
}
