using Confluent.Kafka;
using Streamiz.Kafka.Net;
using Streamiz.Kafka.Net.SerDes;

/// <summary>Runs the topology. Input offsets, state changes and results commit in one Kafka transaction.</summary>
internal sealed class StreamService(KafkaCluster kafka, ILoggerFactory logs) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var settings = new StreamConfig<StringSerDes, StringSerDes>
        {
            ApplicationId = Contract.Group,
            ClientId = kafka.ClientId,
            BootstrapServers = kafka.Servers,
            Logger = logs,
            Guarantee = ProcessingGuarantee.EXACTLY_ONCE,
            CommitIntervalMs = 250,
            AutoOffsetReset = AutoOffsetReset.Earliest,

            // These decide how soon the other instance takes over from one that was killed.
            SessionTimeoutMs = 6000,
            HeartbeatIntervalMs = 1000,
            TransactionTimeoutMs = 10_000,
            ReconnectBackoffMaxMs = 1000,

            // Streamiz keeps a partly polled batch across a rebalance, and would process its records twice.
            // The consumer still fetches whole batches from the cluster.
            MaxPollRecords = 1,
            InnerExceptionHandler = static e => Exit(e.ToString()),
        };
        using var stream = new KafkaStream(PostTopology.Build(), settings, new StreamClients(settings, kafka));
        stream.StateChanged += (_, state) =>
        {
            bool hasEnded = state == KafkaStream.State.ERROR || state == KafkaStream.State.NOT_RUNNING;
            if (hasEnded && !stoppingToken.IsCancellationRequested) { Exit($"The stream's state is {state}."); }
        };
        await stream.StartAsync();
        await Task.Delay(Timeout.Infinite, stoppingToken);
    }

    // An orderly stop would commit the work of a record that has failed halfway. The process exits instead, its
    // transaction is aborted, and its supervisor starts it again.
    private static ExceptionHandlerResponse Exit(string reason)
    {
        Console.Error.WriteLine($"The processor exits, and resumes at its last commit after a restart. {reason}");
        Environment.Exit(1);
        return ExceptionHandlerResponse.FAIL;
    }
}
