using Confluent.Kafka;
using Confluent.Kafka.Admin;

/// <summary>A service's clients of Quorate's Kafka API.</summary>
internal sealed class KafkaCluster : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    private readonly ILogger _log;
    private readonly IProducer<string, string> _producer;

    public KafkaCluster(IConfiguration configuration, ILogger<KafkaCluster> log)
    {
        _log = log;
        Servers = configuration.GetConnectionString("quorate-kafka")
            ?? throw new InvalidOperationException("Set ConnectionStrings:quorate-kafka to HOST:PORT,HOST:PORT.");
        ClientId = configuration["Instance"] ?? Environment.MachineName;
        var settings = new ProducerConfig(Settings())
        {
            EnableIdempotence = true, // The producer's retries store each record once, and in order.
            Partitioner = Partitioner.Murmur2Random, // Java clients choose the same partition for a key.
        };
        _producer = new ProducerBuilder<string, string>(settings).SetLogHandler(Log).Build();
    }

    public string Servers { get; }

    public string ClientId { get; }

    /// <summary>Sends a record. The task completes when the record is on the disks of a quorum.</summary>
    public Task SendAsync(string topic, Message<string, string> message) => _producer.ProduceAsync(topic, message);

    /// <summary>Creates a consumer that commits only the offsets that its caller has stored.</summary>
    public IConsumer<string, string> CreateConsumer(string group)
    {
        var settings = new ConsumerConfig(Settings())
        {
            GroupId = group,
            IsolationLevel = IsolationLevel.ReadCommitted,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoOffsetStore = false,
            AutoCommitIntervalMs = 500,
            SessionTimeoutMs = 6000,
            HeartbeatIntervalMs = 1000,
        };
        return new ConsumerBuilder<string, string>(settings).SetLogHandler(Log).Build();
    }

    /// <summary>Creates the topics that do not exist yet. It waits while the cluster is unavailable.</summary>
    public Task CreateTopicsAsync(params TopicSpecification[] topics) => RetryAsync(async admin =>
    {
        try
        {
            await admin.CreateTopicsAsync(topics, new CreateTopicsOptions { RequestTimeout = Timeout });
        }
        catch (CreateTopicsException e) when (e.Results.All(static result =>
            result.Error.Code is ErrorCode.NoError or ErrorCode.TopicAlreadyExists))
        {
            // Another process has created them.
        }
    });

    /// <summary>Waits until the transactions that are now open in these partitions have ended.</summary>
    public Task WaitForTransactionsAsync(TopicPartition[] partitions) => RetryAsync(async admin =>
    {
        Dictionary<TopicPartition, long> written = await EndsAsync(admin, partitions, IsolationLevel.ReadUncommitted);
        while ((await EndsAsync(admin, partitions, IsolationLevel.ReadCommitted))
            .Any(end => end.Value < written[end.Key]))
        {
            await Task.Delay(RetryPause);
        }
    });

    /// <summary>Reports which member of a group reads which partitions of a topic, and the group's lag.</summary>
    public async Task<IResult> DescribeGroupAsync(string group, string topic, int partitions)
    {
        using IAdminClient admin = CreateAdmin();
        try
        {
            TopicPartition[] all = [.. Enumerable.Range(0, partitions).Select(i => new TopicPartition(topic, i))];
            var groups = await admin.DescribeConsumerGroupsAsync([group], new() { RequestTimeout = Timeout });
            var offsets =
                await admin.ListConsumerGroupOffsetsAsync([new(group, [.. all])], new() { RequestTimeout = Timeout });
            Dictionary<TopicPartition, long> ends = await EndsAsync(admin, all, IsolationLevel.ReadCommitted);
            return Results.Ok(new
            {
                Lag = offsets[0].Partitions.Sum(one => ends[one.TopicPartition] - Math.Max(0, one.Offset.Value)),
                Members = groups.ConsumerGroupDescriptions[0].Members.Select(member => new
                {
                    member.ClientId,
                    Partitions = (member.Assignment.TopicPartitions ?? [])
                        .Where(one => one.Topic == topic)
                        .Select(static one => one.Partition.Value),
                }),
            });
        }
        catch (KafkaException e)
        {
            return Results.Problem(e.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
        }
    }

    public void Dispose() => _producer.Dispose();

    // A long-lived admin client of librdkafka 2.16 can keep looking for a leader or coordinator that has died.
    private IAdminClient CreateAdmin() => new AdminClientBuilder(Settings()).SetLogHandler(Log).Build();

    private ClientConfig Settings() =>
        new() { BootstrapServers = Servers, ClientId = ClientId, ReconnectBackoffMaxMs = 1000 };

    private static async Task<Dictionary<TopicPartition, long>> EndsAsync(
        IAdminClient admin, TopicPartition[] partitions, IsolationLevel level)
    {
        ListOffsetsResult ends = await admin.ListOffsetsAsync(
            partitions.Select(static one =>
                new TopicPartitionOffsetSpec { TopicPartition = one, OffsetSpec = OffsetSpec.Latest() }),
            new ListOffsetsOptions { IsolationLevel = level, RequestTimeout = Timeout });
        return ends.ResultInfos
            .Select(static info => info.TopicPartitionOffsetError)
            .ToDictionary(static end => end.TopicPartition, static end => end.Offset.Value);
    }

    private async Task RetryAsync(Func<IAdminClient, Task> request)
    {
        while (true)
        {
            try
            {
                using IAdminClient admin = CreateAdmin();
                await request(admin);
                return;
            }
            catch (KafkaException e) when (!e.Error.IsFatal)
            {
                _log.LogWarning("A Kafka request failed and will be repeated: {Reason}", e.Message);
                await Task.Delay(RetryPause);
            }
        }
    }

    private void Log(IClient client, LogMessage message) => _log.LogWarning("Kafka: {Message}", message.Message);
}
