using System.Diagnostics;
using Quorate.Client;
using RabbitMQ.Client;

namespace Shop.Common;

/// <summary>The AMQP connection of a process, and the queues of the order steps.</summary>
internal sealed class Queues(IConfiguration configuration) : IAsyncDisposable
{
    public const string Keyspace = "amqp";

    private const string DeadLetters = "orders.dead";

    // A message that has been returned this often becomes a dead letter when it fails again.
    private const int DeliveryLimit = 9;

    private IConnection? _connection;

    /// <summary>Adds a message to a transaction, with the trace context in a header.</summary>
    public static void Publish<T>(QuorateTransaction transaction, string queue, T message)
    {
        var headers = new Dictionary<string, object>();
        if (Activity.Current?.Id is { } trace) { headers[EventPublisher.TraceHeader] = trace; }
        transaction.Queues(Keyspace).Publish(
            exchange: "", queue, Json.Write(message), new() { Mandatory = true, Headers = headers });
    }

    /// <summary>Connects to any member, and declares the queues. The client reconnects by itself afterwards.</summary>
    public async Task CreateAsync()
    {
        // The URL has the login and one member. Aspire lists all members in a second setting.
        var factory = new ConnectionFactory
        {
            Uri = new(configuration.Connection("quorate-amqp")),
            NetworkRecoveryInterval = TimeSpan.FromSeconds(1),
        };
        _connection ??= await factory.CreateConnectionAsync(
            configuration["QUORATE_AMQP_HOSTS"] is { } all ? AmqpTcpEndpoint.ParseMultiple(all) : [factory.Endpoint]);

        var arguments = new Dictionary<string, object?>
        {
            ["x-queue-type"] = "quorum",
            ["x-delivery-limit"] = DeliveryLimit,
            ["x-dead-letter-exchange"] = "",
            ["x-dead-letter-routing-key"] = DeadLetters,
        };
        await using IChannel channel = await OpenChannelAsync();
        await channel.QueueDeclareAsync(DeadLetters, durable: true, exclusive: false, autoDelete: false);
        foreach (string queue in new[] { Parcel.PackQueue, Parcel.DispatchQueue })
        {
            await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, arguments);
        }
    }

    public Task<IChannel> OpenChannelAsync() => _connection!.CreateChannelAsync();

    public async Task<uint> CountDeadLettersAsync()
    {
        await using IChannel channel = await OpenChannelAsync();
        return await channel.MessageCountAsync(DeadLetters);
    }

    public ValueTask DisposeAsync() => _connection?.DisposeAsync() ?? default;
}
