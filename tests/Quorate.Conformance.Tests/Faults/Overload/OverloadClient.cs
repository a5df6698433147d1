using System.Text;
using Amazon.DynamoDBv2;
using Amazon.Runtime;
using Amazon.Runtime.Endpoints;
using Amazon.S3;
using Amazon.SQS;
using Confluent.Kafka;
using Quorate.Client;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>One application, which writes values through a client library with its default settings.</summary>
/// <param name="WriteAsync">Writes a value under a key, and waits for the acknowledgement.</param>
/// <param name="Close">Ends the application without waiting for its writes.</param>
internal sealed record OverloadClient(Func<string, CancellationToken, Task> WriteAsync, Action Close)
{
    /// <summary>The size of a value. S3 writes an object of this size to the log.</summary>
    public const int ValueBytes = 32_000;

    private const string Name = Marks.Name;

    private static readonly string Text = new('v', ValueBytes);
    private static readonly string HalfText = Text[..(ValueBytes / 2)];
    private static readonly byte[] Bytes = Encoding.ASCII.GetBytes(Text);
    private static readonly BasicAWSCredentials Credentials = new("any", "any");

    /// <summary>False if the library keeps a write until it is acknowledged, so that a retry adds nothing.</summary>
    public bool TimesOut { get; init; } = true;

    /// <summary>Connects to one member. The table, topic, queue and bucket are those of <see cref="Marks"/>.</summary>
    public static async Task<OverloadClient> ConnectAsync(FaultCluster cluster, ServedProtocol protocol, int member)
    {
        Uri address = cluster.AddressOf(member, protocol);
        string url = address.ToString();
        return protocol switch
        {
            ServedProtocol.Etcd => Etcd(new(url)),
            ServedProtocol.Transactions => Transactions(new(url)),
            ServedProtocol.Redis => Redis(new(address)),
            ServedProtocol.Kafka => Kafka(address),
            ServedProtocol.Amqp => Amqp(await AmqpClient.ConnectAsync(cluster, [member], false, default)),
            ServedProtocol.S3 => S3(new(Credentials, S3Config(url))),
            ServedProtocol.DynamoDb => DynamoDb(new(Credentials, new AmazonDynamoDBConfig { ServiceURL = url })),
            _ => Sqs(new(Credentials, new AmazonSQSConfig { ServiceURL = url }), $"{url}000000000000/{Name}"),
        };
    }

    private static OverloadClient Etcd(QuorateClient client) =>
        new((key, stop) => client.Kv.PutAsync(key, Bytes, cancellationToken: stop), client.Dispose);

    private static OverloadClient Transactions(QuorateClient client) => new(
        (key, stop) => client.TransactAsync(
            transaction =>
            {
                transaction.Redis("redis").Set(key, HalfText);
                transaction.Queues("amqp").Publish("", Name, HalfText);
                return Task.FromResult(true);
            },
            stop),
        client.Dispose);

    private static OverloadClient Redis(RedisPool pool) =>
        new((key, stop) => pool.SetAsync(key, Bytes, stop), pool.Dispose);

    private static OverloadClient Kafka(Uri address)
    {
        IProducer<string, byte[]> producer =
            new ProducerBuilder<string, byte[]>(new ProducerConfig { BootstrapServers = address.Authority })
                .SetLogHandler(static (_, _) => { }).Build();
        return new(
            (key, stop) => producer.ProduceAsync(Name, new() { Key = key, Value = Bytes }, stop), producer.Dispose)
        {
            TimesOut = false,
        };
    }

    private static OverloadClient Amqp(AmqpClient amqp) => new(
        (_, stop) => amqp.PublishAsync("", Name, Text, stop),
        () => Task.WaitAny(RabbitMQ.Client.IConnectionExtensions.AbortAsync(amqp.Connection)))
    {
        TimesOut = false,
    };

    private static AmazonS3Config S3Config(string url)
    {
        var config = new AmazonS3Config { ServiceURL = url, ForcePathStyle = true };
        config.EndpointProvider = new CachedEndpoint(config.EndpointProvider);
        return config;
    }

    private static OverloadClient S3(AmazonS3Client s3) => new(
        (key, stop) => s3.PutObjectAsync(
            new() { BucketName = Name, Key = key, InputStream = new MemoryStream(Bytes) }, stop),
        s3.Dispose);

    private static OverloadClient DynamoDb(AmazonDynamoDBClient tables) => new(
        (key, stop) => tables.PutItemAsync(Name, new() { ["k"] = new(key), ["v"] = new(Text) }, stop), tables.Dispose);

    private static OverloadClient Sqs(AmazonSQSClient sqs, string queue) =>
        new((_, stop) => sqs.SendMessageAsync(queue, Text, stop), sqs.Dispose);

    // The SDK evaluates its rules for endpoints twice for each request, with the same result for one bucket.
    private sealed class CachedEndpoint(IEndpointProvider rules) : IEndpointProvider
    {
        private Endpoint? _endpoint;

        public Endpoint ResolveEndpoint(EndpointParameters parameters) =>
            _endpoint ??= rules.ResolveEndpoint(parameters);
    }
}
