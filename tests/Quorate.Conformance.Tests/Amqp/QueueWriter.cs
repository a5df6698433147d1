using System.Collections.Concurrent;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using Xunit;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>Publishes ascending numbers to its own queue through one port, across restarts.</summary>
internal sealed class QueueWriter(string keyspace, int port) : IPortWriter
{
    private const int PauseMilliseconds = 100;

    private readonly ConcurrentQueue<int> _confirmed = new();
    private readonly string _queue = $"written-{port}";

    public string Keyspace => keyspace;

    public int Acknowledged => _confirmed.Count;

    public async Task RunAsync(CancellationToken stop)
    {
        var confirms = new CreateChannelOptions(true, true);
        int number = 0;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await RealTime.PassAsync(PauseMilliseconds, stop);
                await using IConnection connection = await Factory(port).CreateConnectionAsync(stop);
                IChannel channel = await connection.CreateChannelAsync(confirms, stop);
                await channel.QueueDeclareAsync(
                    _queue, durable: true, exclusive: false, autoDelete: false, cancellationToken: stop);
                while (true)
                {
                    await channel.BasicPublishAsync("", _queue, BitConverter.GetBytes(++number), stop);
                    _confirmed.Enqueue(number);
                    await RealTime.PassAsync(PauseMilliseconds, stop);
                }
            }
            catch (Exception e) when (e is IOException or RabbitMQClientException or OperationCanceledException
                or ObjectDisposedException or System.Threading.Channels.ChannelClosedException)
            {
                // The member is down, and the outcome of the last message is unknown.
            }
        }
    }

    /// <summary>Demands every confirmed number once. The messages stay in the queue.</summary>
    public void DemandWrites(int memberPort)
    {
        int[] received = Task.Run(() => ReceiveAsync(memberPort)).GetAwaiter().GetResult();
        Assert.Equal(_confirmed, received.Where(_confirmed.ToHashSet().Contains).Order());
    }

    private static ConnectionFactory Factory(int port) =>
        new() { HostName = "127.0.0.1", Port = port, AutomaticRecoveryEnabled = false };

    private async Task<int[]> ReceiveAsync(int memberPort)
    {
        var received = new ConcurrentQueue<int>();
        await using IConnection connection = await Factory(memberPort).CreateConnectionAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, message) =>
        {
            received.Enqueue(BitConverter.ToInt32(message.Body.Span));
            return Task.CompletedTask;
        };
        await channel.BasicQosAsync(0, ushort.MaxValue, global: false);
        await channel.BasicConsumeAsync(_queue, autoAck: false, consumer);
        await Eventually.HoldsAsync(() => Assert.Empty(_confirmed.Except(received)));
        return [.. received];
    }
}
