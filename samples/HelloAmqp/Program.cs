using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

// Any login works until you enable authentication.
await using IConnection connection =
    await new ConnectionFactory().CreateConnectionAsync(AmqpTcpEndpoint.ParseMultiple(args[0]));
await using IChannel channel = await connection.CreateChannelAsync(
    new(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true));

await channel.QueueDeclareAsync("invoices", durable: true, exclusive: false, autoDelete: false);
await channel.BasicPublishAsync(exchange: "", routingKey: "invoices", Encoding.UTF8.GetBytes("order 17"));
Console.WriteLine("confirmed");

var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
var consumer = new AsyncEventingBasicConsumer(channel);
consumer.ReceivedAsync += async (_, delivery) =>
{
    Console.WriteLine($"received: {Encoding.UTF8.GetString(delivery.Body.Span)}");
    await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false);
    done.TrySetResult();
};
await channel.BasicConsumeAsync("invoices", autoAck: false, consumer);
await done.Task;
await channel.CloseAsync();
