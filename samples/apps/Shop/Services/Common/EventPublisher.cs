using System.Diagnostics;
using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Shop.Common;

/// <summary>Publishes events to Kafka topics, with the trace context in a header.</summary>
internal sealed class EventPublisher(IConfiguration configuration, ILogger<EventPublisher> log) : IDisposable
{
    public const string TraceHeader = "traceparent";

    public static readonly ActivitySource Activities = new("Shop.Events");

    private readonly IProducer<string, string> _producer = new ProducerBuilder<string, string>(new ProducerConfig
    {
        BootstrapServers = configuration.Connection("quorate-kafka"),
        EnableIdempotence = true,
        MessageTimeoutMs = 30_000,
    }).SetLogHandler((_, line) => log.LogDebug("{Message}", line.Message)).Build();

    public async Task CreateTopicAsync(string topic, int partitions)
    {
        using IAdminClient admin = new DependentAdminClientBuilder(_producer.Handle).Build();
        try
        {
            await admin.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = partitions }]);
        }
        catch (CreateTopicsException e) when (e.Results[0].Error.Code == ErrorCode.TopicAlreadyExists)
        {
            // Another instance has created it.
        }
    }

    /// <summary>Returns when a quorum has stored the event. Events with the same key keep their order.</summary>
    public async Task PublishAsync<T>(string topic, string key, T value, CancellationToken stop)
    {
        using Activity? activity = Activities.StartActivity($"send {topic}", ActivityKind.Producer);
        var message = new Message<string, string> { Key = key, Value = Json.Write(value), Headers = [] };
        if (activity?.Id is { } id) { message.Headers.Add(TraceHeader, Encoding.ASCII.GetBytes(id)); }
        await _producer.ProduceAsync(topic, message, stop);
    }

    public void Dispose() => _producer.Dispose();
}
