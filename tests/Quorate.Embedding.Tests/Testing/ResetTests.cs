using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Threading.Channels;
using Confluent.Kafka;
using Quorate.Client;
using Quorate.Testing;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Embedding.Tests.Testing;

/// <summary>Real clients continue through resets of three members. JSON is written with single quotes.</summary>
public sealed class ResetTests(ResetTests.Seeded seeded) : IClassFixture<ResetTests.Seeded>, IDisposable
{
    private readonly TestCluster _cluster = seeded.Cluster;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _http.Dispose();

    [Fact]
    public void The_guide_shows_the_example_that_runs() =>
        Documents.AreCompiled("../docs/testing.md", atLeast: 1, "StockTests.cs");

    [Fact]
    public async Task A_reset_needs_only_a_quorum()
    {
        await using TestCluster own = await TestCluster.StartAsync(cancellationToken: Stop);
        await own.ResetAsync(Stop);
        await own.Client.Kv.PutAsync("key", "value", cancellationToken: Stop);
        own.Isolate((await own.WaitForLeaderAsync(Stop) + 1) % 3);
        await own.ResetAsync(Stop);
        Assert.Null(await own.Client.Kv.GetAsync("key", cancellationToken: Stop));
    }

    [Fact]
    public async Task A_watch_sees_the_deletion_and_the_seed_and_a_lease_ends()
    {
        QuorateClient client = _cluster.Client;
        long lease = await client.Leases.CreateAsync(TimeSpan.FromHours(1), 0, Stop);
        PutResult put = await client.Kv.PutAsync("mode", "changed", cancellationToken: Stop);
        await using IAsyncEnumerator<WatchEvent> events = client
            .WatchAsync("mode", new() { StartRevision = put.Revision }, Stop).SelectMany(static one => one.Events)
            .GetAsyncEnumerator(Stop);
        Assert.Equal("changed", (await NextAsync()).Item.Value.ToString());

        await _cluster.ResetAsync(Stop);
        Assert.Equal(WatchEventKind.Delete, (await NextAsync()).Kind);
        Assert.Equal("seeded", (await NextAsync()).Item.Value.ToString());
        Assert.Null(await client.Leases.FindAsync(lease, Stop));

        async Task<WatchEvent> NextAsync()
        {
            Assert.True(await events.MoveNextAsync());
            return events.Current;
        }
    }

    [Fact]
    public async Task Redis_keeps_subscribers_blocked_pops_and_scripts()
    {
        string server = $"{_cluster.RedisServers.Split(',')[0]},allowAdmin=true,asyncTimeout=120000";
        await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(server);
        await using ConnectionMultiplexer worker = await ConnectionMultiplexer.ConnectAsync(server);
        IDatabase db = redis.GetDatabase();
        ChannelMessageQueue news = await redis.GetSubscriber().SubscribeAsync(RedisChannel.Literal("news"));
        Task<RedisResult> pop = worker.GetDatabase().ExecuteAsync("BLPOP", "jobs", 0);
        string script = $"{await db.ExecuteAsync("SCRIPT", "LOAD", "return redis.call('DBSIZE')")}";
        await db.StringSetAsync("key", 1);
        await redis.GetDatabase(3).StringSetAsync("key", 1);
        await db.ExecuteAsync("ACL", "SETUSER", "added");
        await db.ExecuteAsync("CONFIG", "SET", "maxmemory", "1");

        await _cluster.ResetAsync(Stop);
        Assert.Equal(0, (int)await db.ExecuteAsync("EVALSHA", script, 0));
        Assert.False(await redis.GetDatabase(3).KeyExistsAsync("key"));
        Assert.Equal(1, (await db.ExecuteAsync("ACL", "USERS")).Length);
        await db.ListLeftPushAsync("jobs", "new");
        await db.PublishAsync(RedisChannel.Literal("news"), "new");
        Assert.Equal(("new", "new"), ($"{(await pop)[1]}", $"{(await news.ReadAsync(Stop)).Message}"));
    }

    [Theory]
    [InlineData("seeded", GroupProtocol.Classic)]
    [InlineData("added", GroupProtocol.Classic)]
    [InlineData("also-added", GroupProtocol.Consumer)]
    public async Task A_consumer_group_gets_the_first_record_of_an_idempotent_producer(string topic, GroupProtocol kind)
    {
        string servers = _cluster.KafkaServers;
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = servers, EnableIdempotence = true }).Build();
        var config = new ConsumerConfig
        {
            BootstrapServers = servers,
            GroupId = topic,
            GroupProtocol = kind,
            AutoOffsetReset = AutoOffsetReset.Error,
            FetchWaitMaxMs = 20,
        };
        using IConsumer<Null, string> consumer = new ConsumerBuilder<Null, string>(config).Build();
        consumer.Commit([await SendAsync(topic, "old")]);
        await SendAsync("unread", "old");
        consumer.Subscribe(topic);
        Assert.Equal("old", consumer.Consume(Eventually.Deadline).Message.Value);

        await _cluster.ResetAsync(Stop);
        await SendAsync(topic, "first");
        Assert.Equal("first", consumer.Consume(Eventually.Deadline).Message.Value);
        Assert.Equal(0, (await SendAsync("unread", "first")).Offset.Value);

        // This time the consumer lags.
        consumer.Pause(consumer.Assignment);
        await SendAsync(topic, "deleted");
        await _cluster.ResetAsync(Stop);
        await SendAsync(topic, "second");
        consumer.Resume(consumer.Assignment);
        Assert.Equal("second", consumer.Consume(Eventually.Deadline).Message.Value);
        consumer.Close();

        async Task<TopicPartitionOffset> SendAsync(string to, string value) =>
            (await producer.ProduceAsync(to, new() { Value = value }, Stop)).TopicPartitionOffset;
    }

    [Fact]
    public async Task An_AMQP_consumer_keeps_its_route_and_gets_room_for_the_next_message()
    {
        await using IConnection connection =
            await new ConnectionFactory { Uri = _cluster.AmqpEndpoints[0] }.CreateConnectionAsync(Stop);
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true), Stop);
        await channel.ExchangeDeclareAsync("events", "fanout", cancellationToken: Stop);
        await channel.QueueDeclareAsync("mail", true, false, false, cancellationToken: Stop);
        await channel.QueueBindAsync("mail", "events", "", cancellationToken: Stop);
        await channel.BasicQosAsync(0, 1, global: false, Stop);
        var bodies = Channel.CreateUnbounded<byte>();
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += async (_, one) => await bodies.Writer.WriteAsync(one.Body.Span[0]);
        await channel.BasicConsumeAsync("mail", autoAck: false, consumer, Stop);
        await channel.BasicPublishAsync("events", "", new byte[] { 1 }, Stop);
        await channel.BasicPublishAsync("events", "", new byte[] { 2 }, Stop);
        Assert.Equal(1, await bodies.Reader.ReadAsync(Stop));

        await _cluster.ResetAsync(Stop);
        await channel.BasicPublishAsync("events", "", new byte[] { 3 }, Stop);
        Assert.Equal(3, await bodies.Reader.ReadAsync(Stop));
        await channel.BasicNackAsync(1, multiple: false, requeue: true, Stop);
        Assert.Equal(0u, await channel.MessageCountAsync("mail", Stop));
    }

    [Fact]
    public async Task A_long_poll_gets_a_message_whose_deduplication_id_was_used_before()
    {
        const string Message = "'MessageGroupId':'g','MessageDeduplicationId':'d','MessageBody'";
        await SqsAsync("SendMessage", $"{Message}:'old'");
        await SqsAsync("ReceiveMessage", "'VisibilityTimeout':600");
        await SqsAsync("SetQueueAttributes", "'Attributes':{'DelaySeconds':'900'}");
        Task<JsonNode> poll = SqsAsync("ReceiveMessage", "'WaitTimeSeconds':20");

        await _cluster.ResetAsync(Stop);
        await SqsAsync("SendMessage", $"{Message}:'new'");
        Assert.Equal("new", $"{(await poll)["Messages"]![0]!["Body"]}");

        Task<JsonNode> SqsAsync(string action, string fields) => CallAsync(
            $"AmazonSQS.{action}", $"{{'QueueUrl':'{_cluster.AwsEndpoints[0]}000000000000/jobs.fifo',{fields}}}");
    }

    [Fact]
    public async Task A_stream_iterator_continues_after_the_deleted_records()
    {
        const string Tables = "DynamoDB_20120810", Streams = "DynamoDBStreams_20120810";
        JsonNode table = await CallAsync($"{Tables}.DescribeTable", "{'TableName':'orders'}");
        string stream = $"'StreamArn':'{table["Table"]!["LatestStreamArn"]}'";
        JsonNode shards = (await CallAsync($"{Streams}.DescribeStream", $"{{{stream}}}"))["StreamDescription"]!;
        JsonNode iterator = await CallAsync(
            $"{Streams}.GetShardIterator",
            $"{{{stream},'ShardId':'{shards["Shards"]![0]!["ShardId"]}','ShardIteratorType':'LATEST'}}");
        await CallAsync($"{Tables}.PutItem", "{'TableName':'orders','Item':{'id':{'S':'old'}}}");

        await _cluster.ResetAsync(Stop);
        await CallAsync($"{Tables}.PutItem", "{'TableName':'orders','Item':{'id':{'S':'new'}}}");
        JsonArray records = (await CallAsync($"{Streams}.GetRecords", iterator.ToJsonString()))["Records"]!.AsArray();
        Assert.Equal(["new"], records.Select(static one => $"{one!["dynamodb"]!["Keys"]!["id"]!["S"]}"));
        Assert.Equal(2, (int)(await CallAsync($"{Tables}.Scan", "{'TableName':'orders'}"))["Count"]!);
    }

    [Fact]
    public async Task A_reset_undoes_the_changes_and_writes_no_other_data_again()
    {
        const string Tables = "DynamoDB_20120810";
        await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(
            $"{_cluster.RedisServers.Split(',')[0]},allowAdmin=true,asyncTimeout=120000");
        IDatabase db = redis.GetDatabase(2);
        var bucket = new Uri(_cluster.AwsEndpoints[0], "files/");
        await _cluster.ResetAsync(Stop);
        string before = await DescribeAsync();
        for (int round = 0; round < 3; round++)
        {
            await _cluster.Client.Kv.DeleteAsync("mode", cancellationToken: Stop);
            await db.StreamReadGroupAsync("jobs", "workers", "one");
            await db.HashSetAsync("user", [.. Enumerable.Range(0, 500).Select(static i => new HashEntry(i, i))]);
            await db.KeyExpireAsync("session", TimeSpan.FromSeconds(100));
            if (round > 0) { await db.ExecuteAsync(round == 1 ? "FLUSHDB" : "FLUSHALL"); }
            await CallAsync($"{Tables}.DeleteItem", "{'TableName':'orders','Key':{'id':{'S':'seeded'}}}");
            await CallAsync(
                $"{Tables}.TransactWriteItems",
                "{'ClientRequestToken':'same','TransactItems':[{'Put':{'TableName':'orders',"
                + $"'Item':{{'id':{{'S':'{round}'}}}}}}}}]}}");
            using var body = new ByteArrayContent(seeded.Large);
            (await _http.PutAsync(new Uri(bucket, "added"), body, Stop)).EnsureSuccessStatusCode().Dispose();
            string version = Regex.Match(before, "<VersionId>([^<]+)").Groups[1].Value;
            (await _http.DeleteAsync(new Uri(bucket, $"large?versionId={version}"), Stop)).EnsureSuccessStatusCode();

            await _cluster.ResetAsync(Stop);
            Assert.Equal(before, await DescribeAsync());
            Assert.Equal(seeded.Large, await _http.GetByteArrayAsync(new Uri(bucket, "large"), Stop));
            Assert.InRange((await db.KeyTimeToLiveAsync("session"))!.Value.TotalSeconds, 3000, 3600);
        }

        // Revisions and the ids of versions and entries would differ if the data were written again.
        async Task<string> DescribeAsync() => string.Join(
            '\n',
            (await _cluster.Client.Kv.GetAsync("untouched", cancellationToken: Stop))!.ModRevision,
            (await _cluster.Client.Kv.GetAsync("mode", cancellationToken: Stop))!.Value,
            (await db.StreamRangeAsync("jobs")).Single().Id,
            (await db.StreamGroupInfoAsync("jobs")).Single().PendingMessageCount,
            await db.HashLengthAsync("user"),
            await db.ExecuteAsync("DBSIZE"),
            await CallAsync($"{Tables}.Scan", "{'TableName':'orders','ConsistentRead':true}"),
            await _http.GetStringAsync(new Uri(bucket, "?versions"), Stop));
    }

    [Fact]
    public async Task A_seeded_table_that_a_test_has_deleted_returns_with_its_items()
    {
        await CallAsync("DynamoDB_20120810.DeleteTable", "{'TableName':'orders'}");
        await _cluster.ResetAsync(Stop);
        const string Scan = "{'TableName':'orders','ConsistentRead':true}";
        Assert.Equal(1, (int)(await CallAsync("DynamoDB_20120810.Scan", Scan))["Count"]!);
    }

    [Fact]
    public async Task A_consumer_without_a_group_gets_the_first_record_of_the_next_topic()
    {
        using IProducer<Null, string> producer =
            new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = _cluster.KafkaServers }).Build();
        using IConsumer<Null, string> consumer = new ConsumerBuilder<Null, string>(
            new ConsumerConfig { BootstrapServers = _cluster.KafkaServers, GroupId = "unused" }).Build();
        DeliveryResult<Null, string> old = await producer.ProduceAsync("assigned", new() { Value = "old" }, Stop);
        consumer.Assign(old.TopicPartitionOffset);
        Assert.Equal("old", consumer.Consume(Eventually.Deadline).Message.Value);

        await _cluster.ResetAsync(Stop);
        Assert.Equal(1, (await producer.ProduceAsync("assigned", new() { Value = "new" }, Stop)).Offset.Value);
    }

    [Fact]
    public async Task A_consumer_that_has_died_leaves_its_group_and_its_topic_goes()
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = _cluster.KafkaServers,
            GroupId = "dead",
            GroupInstanceId = "static", // Such a member does not leave its group when it ends.
            SessionTimeoutMs = 290_000,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        using IAdminClient admin =
            new AdminClientBuilder(new AdminClientConfig { BootstrapServers = _cluster.KafkaServers }).Build();
        using IProducer<Null, string> producer =
            new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = _cluster.KafkaServers }).Build();
        await producer.ProduceAsync("orphan", new() { Value = "old" }, Stop);
        using (IConsumer<Null, string> consumer = new ConsumerBuilder<Null, string>(config).Build())
        {
            consumer.Subscribe("orphan");
            Assert.NotNull(consumer.Consume(Eventually.Deadline));
        }

        await Eventually.TrueAsync(async () =>
        {
            await _cluster.ResetAsync(Stop);
            return admin.GetMetadata(Eventually.Deadline).Topics.TrueForAll(static one => one.Topic != "orphan");
        });
    }

    [Fact]
    public async Task A_seeded_queue_with_a_consumer_loses_the_binding_that_a_test_added()
    {
        await using IConnection connection =
            await new ConnectionFactory { Uri = _cluster.AmqpEndpoints[0] }.CreateConnectionAsync(Stop);
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true), Stop);
        var keys = Channel.CreateUnbounded<string>();
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += async (_, one) => await keys.Writer.WriteAsync(one.RoutingKey);
        await channel.BasicConsumeAsync("inbox", autoAck: true, consumer, Stop);
        await channel.QueueBindAsync("inbox", "amq.direct", "added", cancellationToken: Stop);

        await _cluster.ResetAsync(Stop);
        await channel.BasicPublishAsync("amq.direct", "added", new byte[1], Stop);
        await channel.BasicPublishAsync("amq.direct", "seeded", new byte[1], Stop);
        Assert.Equal("seeded", await keys.Reader.ReadAsync(Stop));
    }

    private async Task<JsonNode> CallAsync(string target, string json)
    {
        using var body = new StringContent(json.Replace('\'', '"'), Encoding.UTF8, "application/x-amz-json-1.0");
        body.Headers.Add("X-Amz-Target", target);
        using HttpResponseMessage response = await _http.PostAsync(_cluster.AwsEndpoints[0], body, Stop);
        return JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Stop))!;
    }

    public sealed class Seeded : IAsyncLifetime
    {
        private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("reset-");

        public byte[] Large { get; } = [.. Enumerable.Range(0, 300_000).Select(static i => (byte)(i % 251))];

        public TestCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            const string Seed = """
                etcd: { keys: { mode: seeded, untouched: seeded } }
                redis:
                  keys:
                    jobs: { stream: [{ kind: mail }], groups: [workers], database: 2 }
                    user: { hash: { name: Ada }, database: 2 }
                    session: { string: ada, ttl: 3600, database: 2 }
                s3: { buckets: [{ name: files, versioning: true, objects: files }] }
                amqp: { queues: [inbox], bindings: [{ exchange: amq.direct, queue: inbox, routingKey: seeded }] }
                kafka: { topics: [seeded] }
                sqs: { queues: [jobs.fifo] }
                dynamodb: { tables: [{ name: orders, partitionKey: id, stream: KEYS_ONLY, items: [{ id: seeded }] }] }
                """;
            string file = Path.Combine(_folder.FullName, "seed.yaml");
            await File.WriteAllTextAsync(file, Seed);
            await File.WriteAllBytesAsync(Path.Combine(_folder.CreateSubdirectory("files").FullName, "large"), Large);
            Cluster = await TestCluster.StartAsync(new()
            {
                Seed = file,
                Redis = true,
                Kafka = true,
                Amqp = true,
                Aws = true,
                ElectionTimeout = TimeSpan.FromSeconds(10),
            });
        }

        public ValueTask DisposeAsync()
        {
            _folder.Delete(recursive: true);
            return Cluster.DisposeAsync();
        }
    }
}
