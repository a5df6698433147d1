using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Polly;

namespace Shop.Common;

/// <summary>Reads a topic in a consumer group, and handles each event at least once.</summary>
internal abstract class EventConsumer<T>(IConfiguration configuration, string topic, string group, ILogger log)
    : BackgroundService
{
    private readonly ResiliencePipeline _retries = Retries.UntilStoreAnswers(log);

    /// <summary>Handles one event. It must be idempotent.</summary>
    protected abstract Task HandleAsync(T value);

    // The Kafka consumer blocks, so it gets its own thread.
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.Factory.StartNew(
        () => Consume(stoppingToken), stoppingToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private void Consume(CancellationToken stop)
    {
        using IConsumer<string, string> consumer = new ConsumerBuilder<string, string>(new ConsumerConfig
        {
            BootstrapServers = configuration.Connection("quorate-kafka"),
            GroupId = group,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoOffsetStore = false, // An offset is committed only after its event was handled.
            SessionTimeoutMs = 10_000,
            TopicMetadataRefreshIntervalMs = 3_000, // The publisher may create the topic after this service starts.
        }).SetLogHandler((_, line) => log.LogDebug("{Message}", line.Message)).Build();
        consumer.Subscribe(topic);
        while (true)
        {
            try
            {
                ConsumeResult<string, string> record = consumer.Consume(stop);
                ProcessAsync(record, stop).GetAwaiter().GetResult();
                consumer.StoreOffset(record);
            }
            catch (KafkaException e) when (!e.Error.IsFatal)
            {
                log.LogInformation("The consumer of {Topic} continues after an error: {Reason}", topic, e.Message);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                consumer.Close();
                return;
            }
        }
    }

    private async Task ProcessAsync(ConsumeResult<string, string> record, CancellationToken stop)
    {
        record.Message.Headers.TryGetLastBytes(EventPublisher.TraceHeader, out byte[]? header);
        string? parent = header is null ? null : Encoding.ASCII.GetString(header);
        using Activity? activity =
            EventPublisher.Activities.StartActivity($"process {topic}", ActivityKind.Consumer, parent);
        try
        {
            T value = Json.Read<T>(record.Message.Value ?? "");
            await _retries.ExecuteAsync(async _ => await HandleAsync(value), stop);
        }
        catch (JsonException e)
        {
            log.LogError(e, "The malformed event at {Position} is skipped.", record.TopicPartitionOffset);
        }
    }
}
