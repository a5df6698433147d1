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
                sqs: { queues: [{ name: jobs.fifo, messages: [{{string.Join(", ", Numbers)}}] }] }
                kafka:
                  topics:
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
