using System.Collections.Concurrent;
using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using Xunit;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>The program on RabbitMQ.Client, which reconnects by itself. It runs in this process.</summary>
internal sealed class DotnetClientProgram : AmqpProgram
{
    private const string ReplyTo = "amq.rabbitmq.reply-to";

    private static readonly CreateChannelOptions Confirms =
        new(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true);

    private readonly ConcurrentQueue<string> _lines = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _run;

    public DotnetClientProgram(Settings settings)
        : base(settings) => _run = Task.Run(RunAsync);

    public override string Output => string.Join('\n', _lines);

    public override string Errors => $"{_run.Exception}";

    public override void Dispose() => _ended.TrySetResult();

    private async Task RunAsync()
    {
        await using IConnection connection =
            await new ConnectionFactory { Uri = new Uri(Given.Url) }.CreateConnectionAsync();
        await CheckAsync(connection);

        IChannel consuming = await connection.CreateChannelAsync();
        await consuming.QueueDeclareAsync(Given.Name, durable: true, exclusive: false, autoDelete: false);
        await consuming.BasicQosAsync(0, prefetchCount: 3, global: false);
        var consumer = new AsyncEventingBasicConsumer(consuming);
        consumer.ReceivedAsync += async (_, delivery) =>
        {
            await Eventually.TrueAsync(() => File.Exists(Given.Resume));
            _lines.Enqueue($"handled {Encoding.UTF8.GetString(delivery.Body.Span)}");
            await consuming.BasicAckAsync(delivery.DeliveryTag, multiple: false);
        };
        await consuming.BasicConsumeAsync(Given.Name, autoAck: false, consumer);

        IChannel publishing = await connection.CreateChannelAsync(Confirms);
        for (int job = 0; !File.Exists(Given.Stop) && !_ended.Task.IsCompleted; job++)
        {
            try
            {
                await publishing.BasicPublishAsync("", Given.Name, Encoding.UTF8.GetBytes($"{job}"))
                    .AsTask().WaitAsync(TimeSpan.FromSeconds(10));
                _lines.Enqueue($"confirmed {job}");
            }
            catch (Exception e) when (Given.Confirm && e is OperationInterruptedException or ObjectDisposedException)
            {
                // The outcome is unknown, and the client is reconnecting.
            }
            catch (TimeoutException)
            {
                // RabbitMQ.Client 7.2 can wait forever for a confirm if its connection breaks during the publish.
            }

            await RealTime.PassAsync(50);
        }

        await CheckAsync(connection);
        await _ended.Task;
    }

    // A returned message, and a request that is answered through direct reply-to.
    private async Task CheckAsync(IConnection connection)
    {
        await using IChannel channel = await connection.CreateChannelAsync(Confirms);
        PublishException returned = await Assert.ThrowsAnyAsync<PublishException>(
            async () => await channel.BasicPublishAsync("", "nowhere", mandatory: true, "lost"u8.ToArray()));
        Assert.True(returned.IsReturn);

        var reply = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, delivery) =>
        {
            reply.SetResult(Encoding.UTF8.GetString(delivery.Body.Span));
            return Task.CompletedTask;
        };
        await channel.BasicConsumeAsync(ReplyTo, autoAck: true, consumer);
        string requests = await channel.QueueDeclareAsync();
        var properties = new BasicProperties { ReplyTo = ReplyTo };
        await channel.BasicPublishAsync("", requests, mandatory: true, properties, "ping"u8.ToArray());
        BasicGetResult? request = await channel.BasicGetAsync(requests, autoAck: true);
        await channel.BasicPublishAsync("", request!.BasicProperties.ReplyTo!, "pong"u8.ToArray());
        Assert.Equal("pong", await reply.Task);
        await channel.QueueDeleteAsync(requests);
        _lines.Enqueue("checked");
    }
}
