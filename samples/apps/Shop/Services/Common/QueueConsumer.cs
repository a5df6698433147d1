using System.Diagnostics;
using System.Text;
using Polly;
using Quorate.Client;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace Shop.Common;

/// <summary>
/// Consumes a queue. The effects of a message and its acknowledgement commit in one transaction, so each message takes
/// effect once. A message that fails every time ends as a dead letter.
/// </summary>
internal abstract class QueueConsumer<T>(Queues queues, QuorateClient client, string queue, ILogger log)
    : BackgroundService
{
    private const ushort Prefetch = 8;

    private readonly ResiliencePipeline _retries = Retries.UntilStoreAnswers(log);

    /// <summary>Adds the effects of a message to the transaction. It must have no other effects.</summary>
    protected abstract void Handle(T message, QuorateTransaction transaction);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken) => await _retries.ExecuteAsync(
        async stop =>
        {
            await using IChannel channel = await queues.OpenChannelAsync();
            var consumer = new AsyncEventingBasicConsumer(channel);
            consumer.ReceivedAsync += (_, delivery) => ReceiveAsync(channel, delivery, stop);
            await channel.BasicQosAsync(prefetchSize: 0, Prefetch, global: false, stop);
            await channel.BasicConsumeAsync(
                queue, autoAck: false, consumerTag: "", new Dictionary<string, object?> { ["x-receipts"] = true },
                consumer, stop);
            await Task.Delay(Timeout.Infinite, stop);
        },
        stoppingToken);

    private static string? HeaderOf(BasicDeliverEventArgs delivery, string name) =>
        delivery.BasicProperties.Headers!.TryGetValue(name, out object? value) && value is byte[] text
            ? Encoding.UTF8.GetString(text)
            : null;

    private async Task ReceiveAsync(IChannel channel, BasicDeliverEventArgs delivery, CancellationToken stop)
    {
        using Activity? activity = EventPublisher.Activities.StartActivity(
            $"process {queue}", ActivityKind.Consumer, HeaderOf(delivery, EventPublisher.TraceHeader));
        try
        {
            T message = Json.Read<T>(Encoding.UTF8.GetString(delivery.Body.Span));
            string receipt = HeaderOf(delivery, "x-receipt")!;

            // A retry is safe. If an earlier try has committed, the receipt is stale and nothing changes.
            await _retries.ExecuteAsync(async token => await CommitAsync(message, receipt, token), stop);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            log.LogWarning("A message of {Queue} has failed, and is returned: {Reason}", queue, e.Message);
            await channel.BasicNackAsync(delivery.DeliveryTag, multiple: false, requeue: true, stop);
            return;
        }

        // The delivery has already ended. This only releases its tag in the channel.
        await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false, stop);
    }

    private Task<TransactionResult> CommitAsync(T message, string receipt, CancellationToken stop) =>
        client.RunTransactionAsync(
            transaction =>
            {
                transaction.Queues(Queues.Keyspace).Acknowledge(receipt);
                Handle(message, transaction);
                return Task.CompletedTask;
            },
            stop);
}
