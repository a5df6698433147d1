using Confluent.Kafka;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>The producers and consumers of one application, each created at its first use. For one caller.</summary>
internal sealed class KafkaClient(FaultCluster cluster, int[] members, int index)
{
    public const int Partitions = 3;

    /// <summary>The timeout of the library's calls that block.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    // With the default of 45 s, a crashed consumer would stall its group for most of a round.
    private const int SessionTimeoutMilliseconds = 6000;
    private const int PollMilliseconds = 20;

    private IProducer<string, string>? _plain;
    private IProducer<string, string>? _idempotent;
    private IProducer<string, string>? _transactional;
    private IConsumer<string, string>? _member;
    private IConsumer<string, string>? _reader;

    /// <summary>Names this client in a history.</summary>
    public string Name { get; } = $"{index}-{Guid.NewGuid().ToString("N")[..8]}";

    /// <summary>The process number under which a history follows <see cref="Reader"/>, once it has one.</summary>
    public int? ReaderProcess { get; set; }

    /// <summary>A producer with default settings, which retries without idempotence.</summary>
    public IProducer<string, string> Plain => _plain ??= NewProducer(new());

    public IProducer<string, string> Idempotent => _idempotent ??= NewProducer(new() { EnableIdempotence = true });

    /// <summary>Runs a call that blocks on a thread of its own.</summary>
    public static Task BlockAsync(Action call) =>
        Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Passes on the records that a consumer has fetched so far.</summary>
    public static void Poll(IConsumer<string, string> consumer, Action<ConsumeResult<string, string>> receive)
    {
        while (consumer.Consume(0) is { } record) { receive(record); }
    }

    /// <summary>Polls until a consumer has received these records, or later ones of their partitions.</summary>
    public static async Task PollUntilAsync(
        IConsumer<string, string> consumer,
        IEnumerable<TopicPartitionOffset> ends,
        Action<ConsumeResult<string, string>> receive,
        CancellationToken stop)
    {
        for (List<TopicPartitionOffset> open = [.. ends]; open.Count > 0;)
        {
            await RealTime.PassAsync(PollMilliseconds, stop);
            Poll(consumer, record =>
            {
                receive(record);
                open.RemoveAll(end => end.TopicPartition == record.TopicPartition && end.Offset <= record.Offset);
            });
        }
    }

    /// <summary>Returns the transactional producer. A new one fences the last that had this client's index.</summary>
    public async Task<IProducer<string, string>> TransactionalAsync()
    {
        if (_transactional is not null) { return _transactional; }
        IProducer<string, string> producer = _transactional =
            NewProducer(new() { TransactionalId = $"client-{index}" });
        await BlockAsync(() => producer.InitTransactions(Timeout));
        return producer;
    }

    /// <summary>Abandons the transactional producer, together with its open transaction.</summary>
    public Task DropTransactionalAsync() =>
        Interlocked.Exchange(ref _transactional, null) is { } old ? BlockAsync(old.Dispose) : Task.CompletedTask;

    /// <summary>Returns this client's member of the consumer group, which commits its offsets automatically.</summary>
    public IConsumer<string, string> Member(string topic, Action onAssignment)
    {
        if (_member is not null) { return _member; }
        _member = NewConsumer(new() { GroupId = "group", SessionTimeoutMs = SessionTimeoutMilliseconds })
            .SetPartitionsAssignedHandler((_, _) => onAssignment()).Build();
        _member.Subscribe(topic);
        return _member;
    }

    /// <summary>Returns a consumer that began at the start of each partition.</summary>
    public IConsumer<string, string> Reader(string topic)
    {
        if (_reader is not null) { return _reader; }
        _reader = NewConsumer(new() { GroupId = "reader", EnableAutoCommit = false }).Build();
        _reader.Assign(Enumerable.Range(0, Partitions).Select(at => new TopicPartitionOffset(topic, at, 0)));
        return _reader;
    }

    /// <summary>Disposes of everything. Without a goodbye, the consumer neither commits nor leaves its group.</summary>
    public Task CloseAsync(bool saysGoodbye) => BlockAsync(() =>
    {
        using IDisposable? plain = _plain, idempotent = _idempotent, transactional = _transactional;
        using IDisposable? reader = _reader, member = _member;
        if (saysGoodbye) { _member?.Close(); }
    });

    private IProducer<string, string> NewProducer(ProducerConfig config) =>
        new ProducerBuilder<string, string>(Addressed(config)).SetLogHandler(static (_, _) => { }).Build();

    private ConsumerBuilder<string, string> NewConsumer(ConsumerConfig config)
    {
        config.AutoOffsetReset = AutoOffsetReset.Earliest;
        return new ConsumerBuilder<string, string>(Addressed(config)).SetLogHandler(static (_, _) => { });
    }

    private ClientConfig Addressed(ClientConfig config)
    {
        config.BootstrapServers =
            string.Join(',', members.Select(member => cluster.AddressOf(member, ServedProtocol.Kafka).Authority));
        if (cluster.Login is not { } login) { return config; }
        (config.SecurityProtocol, config.SslCaLocation) = (SecurityProtocol.SaslSsl, cluster.CaFile);
        (config.SaslMechanism, config.SaslUsername) = (SaslMechanism.Plain, login.User);
        config.SaslPassword = login.Password;
        return config;
    }
}
