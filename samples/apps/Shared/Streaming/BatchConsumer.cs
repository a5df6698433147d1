using Confluent.Kafka;

/// <summary>Polls a consumer on a thread of its own, and handles its records in batches.</summary>
internal abstract class BatchConsumer(KafkaCluster kafka, string group, ILogger log) : BackgroundService
{
    private const int MaxBatch = 50;

    /// <summary>Subscribes to topics, or assigns partitions.</summary>
    protected abstract void Open(IConsumer<string, string> consumer);

    protected abstract void Handle(
        IConsumer<string, string> consumer, List<ConsumeResult<string, string>> batch, CancellationToken stop);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.Factory.StartNew(
        () => Run(stoppingToken), stoppingToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private void Run(CancellationToken stop)
    {
        using IConsumer<string, string> consumer = kafka.CreateConsumer(group);
        Open(consumer);
        try
        {
            while (true) { Handle(consumer, Poll(consumer, stop), stop); }
        }
        finally
        {
            consumer.Close(); // The group need not wait for the session to expire.
        }
    }

    private List<ConsumeResult<string, string>> Poll(IConsumer<string, string> consumer, CancellationToken stop)
    {
        List<ConsumeResult<string, string>> batch = [];
        try
        {
            batch.Add(consumer.Consume(stop));
            while (batch.Count < MaxBatch && consumer.Consume(TimeSpan.Zero) is { } next) { batch.Add(next); }
        }
        catch (ConsumeException e) when (!e.Error.IsFatal)
        {
            log.LogWarning("A poll failed and will be repeated: {Reason}", e.Message);
        }

        return batch;
    }
}
