using Quorate.Client;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

using var quorate = new QuorateClient(args[0]);
await using IConnection connection = await new ConnectionFactory { Uri = new(args[1]) }.CreateConnectionAsync();
await using IChannel channel = await connection.CreateChannelAsync();
await channel.QueueDeclareAsync("payments", durable: true, exclusive: false, autoDelete: false);
await channel.BasicPublishAsync(exchange: "", routingKey: "payments", "25"u8.ToArray());

var done = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
channel.CallbackExceptionAsync += (_, failure) => Task.FromResult(done.TrySetException(failure.Exception));
var consumer = new AsyncEventingBasicConsumer(channel);
consumer.ReceivedAsync += async (_, delivery) =>
{
    TransactionResult result = await quorate.RunTransactionAsync(transaction =>
    {
        transaction.Redis("redis").Execute("INCRBY", "revenue", delivery.Body.ToArray());
        transaction.Queues("amqp").Acknowledge((byte[])delivery.BasicProperties.Headers!["x-receipt"]!);
        return Task.CompletedTask;
    });
    if (result.Committed) { await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false); }
    else { await channel.BasicRejectAsync(delivery.DeliveryTag, requeue: true); }

    done.TrySetResult(result.Committed);
};
var arguments = new Dictionary<string, object?> { ["x-receipts"] = true };
await channel.BasicConsumeAsync("payments", autoAck: false, consumerTag: "", arguments, consumer);
Console.WriteLine($"committed: {await done.Task}");
await channel.CloseAsync();
