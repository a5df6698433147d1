using System.Globalization;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using Xunit;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>2,000 consumers, each with its own connection, drain 2 GiB from a member that has 512 MiB.</summary>
[Trait("Category", "Long")]
public sealed class QueueBacklogTests
{
    private const int Consumers = 2000;
    private const int MemoryBytes = 512 << 20;
    private const string Queue = "backlog";

    private static readonly long BacklogBytes = long.Parse(
        Environment.GetEnvironmentVariable("QUEUE_BACKLOG_MIB") ?? "2048", CultureInfo.InvariantCulture) << 20;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(2048, 0)]
    [InlineData(2048, 100)]
    [InlineData(262_144, 0)]
    [InlineData(262_144, 2)]
    public async Task Consumers_drain_a_backlog_within_the_memory(int messageBytes, ushort prefetch)
    {
        int port = ServerProcess.FreePorts(1)[0];
        string directory = Directory.CreateTempSubdirectory("quorate-backlog-").FullName;
        using var cluster = new ClusterProcesses(1, "start", directory, "--amqp-listen", $"127.0.0.1:{port}");
        ServerProcess server = cluster.Servers[0];
        server.Launch = static start => LimitedServer.Limited(start, MemoryBytes / 4 * 3); // As in a container.
        cluster.StartAll();
        await cluster.LeaderOfAsync("amqp");
        var factory = new ConnectionFactory
        {
            HostName = "127.0.0.1",
            Port = port,
            AutomaticRecoveryEnabled = false,
            ContinuationTimeout = TimeSpan.FromMinutes(5), // The test's process is busy with the other consumers.
        };
        int[] deliveries = new int[BacklogBytes / messageBytes];
        await using IConnection control = await factory.CreateConnectionAsync(Stop);
        IChannel publisher = await control.CreateChannelAsync(cancellationToken: Stop);
        await FillAsync(publisher, deliveries.Length, messageBytes);

        int left = deliveries.Length;
        var ended = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var workers = new (IConnection Connection, AsyncEventingBasicConsumer Consumer)[Consumers];
        var connecting = new ParallelOptions { MaxDegreeOfParallelism = 50, CancellationToken = Stop };
        await Parallel.ForAsync(0, Consumers, connecting, async (i, stop) =>
        {
            IConnection connection = await factory.CreateConnectionAsync(stop);
            IChannel channel = await connection.CreateChannelAsync(cancellationToken: stop);
            channel.ChannelShutdownAsync += (_, reason) => Task.FromResult(ended.TrySetResult($"{reason}"));
            await channel.BasicQosAsync(0, prefetch, global: false, stop);
            workers[i] = (connection, new(channel));
            workers[i].Consumer.ReceivedAsync += async (_, message) =>
            {
                Interlocked.Increment(ref deliveries[BitConverter.ToInt32(message.Body.Span[(messageBytes - 4)..])]);
                await channel.BasicAckAsync(message.DeliveryTag, multiple: false, message.CancellationToken);
                if (Interlocked.Decrement(ref left) == 0) { ended.TrySetResult(null); }
            };
        });

        await Task.WhenAll(workers.Select(static worker =>
            worker.Consumer.Channel.BasicConsumeAsync(Queue, autoAck: false, worker.Consumer, Stop)));
        string? failure = await ended.Task.WaitAsync(TimeSpan.FromMinutes(30), Stop);
        Assert.True(failure is null, $"A consumer was closed: {failure}\n{server.Log}");
        await Task.WhenAll(workers.Select(static worker => worker.Connection.CloseAsync(Stop)));
        Assert.DoesNotContain(deliveries, static count => count != 1);
        Assert.Equal(0U, await publisher.MessageCountAsync(Queue, Stop));
        TestContext.Current.TestOutputHelper!.WriteLine($"The peak was {server.PeakResidentBytes >> 20} MiB.");
        Assert.InRange(server.PeakResidentBytes, 0, MemoryBytes);
    }

    // The bodies are random, so that no compression hides them. Each ends with its number.
    private static async Task FillAsync(IChannel channel, int count, int bytes)
    {
        await channel.QueueDeclareAsync(
            Queue, durable: true, exclusive: false, autoDelete: false, cancellationToken: Stop);
        byte[] body = new byte[bytes];
        for (int i = 0; i < count; i++)
        {
            Random.Shared.NextBytes(body);
            BitConverter.GetBytes(i).CopyTo(body, bytes - 4);
            await channel.BasicPublishAsync("", Queue, body, Stop);
        }

        Assert.Equal((uint)count, await channel.MessageCountAsync(Queue, Stop));
    }
}
