using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>A connection of RabbitMQ.Client with automatic recovery, and a channel with publisher confirms.</summary>
internal sealed class AmqpClient(IConnection connection, IChannel publisher) : IAsyncDisposable
{
    private readonly int _firstPort = connection.LocalPort;

    public IConnection Connection => connection;

    public IChannel Publisher => publisher;

    /// <summary>The channel of this client's consumer, once it has one.</summary>
    public IChannel? Consumer { get; set; }

    /// <summary>True if the consumer acknowledges in transactions, whose commit confirms that.</summary>
    public bool ConfirmsAcks { get; private init; }

    /// <summary>The deliveries that the consumer has neither acknowledged nor rejected.</summary>
    public ConcurrentQueue<(ulong Tag, string Value)> Held { get; } = [];

    /// <summary>True after a recovery. The library then drops the acknowledgements of earlier deliveries.</summary>
    public bool HasReconnected => connection.LocalPort != _firstPort;

    public static async Task<AmqpClient> ConnectAsync(
        FaultCluster cluster, int[] members, bool confirmsAcks, CancellationToken stop)
    {
        var factory = new ConnectionFactory();
        if (cluster.Login is { } login) { (factory.UserName, factory.Password) = (login.User, login.Password); }
        IEnumerable<AmqpTcpEndpoint> endpoints = members
            .Select(member => cluster.AddressOf(member, ServedProtocol.Amqp))
            .Select(address => new AmqpTcpEndpoint(address.Host, address.Port, TlsOf(cluster.CaFile, address.Host)));
        IConnection connection = await factory.CreateConnectionAsync([.. endpoints], stop);
        try
        {
            var confirms = new CreateChannelOptions(true, publisherConfirmationTrackingEnabled: true);
            return new(connection, await connection.CreateChannelAsync(confirms, stop)) { ConfirmsAcks = confirmsAcks };
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates a consumer that passes on each delivery with its text.</summary>
    public static AsyncEventingBasicConsumer NewConsumer(
        IChannel channel, Action<BasicDeliverEventArgs, string> receive)
    {
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, delivery) =>
        {
            receive(delivery, Encoding.UTF8.GetString(delivery.Body.Span));
            return Task.CompletedTask;
        };
        return consumer;
    }

    /// <summary>Publishes a message, and waits for its confirm.</summary>
    public async Task<bool> PublishAsync(string exchange, string routingKey, string text, CancellationToken stop)
    {
        await publisher.BasicPublishAsync(exchange, routingKey, Encoding.UTF8.GetBytes(text), stop);
        return true;
    }

    public Task DeclareQueueAsync(string queue, CancellationToken stop) =>
        publisher.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, cancellationToken: stop);

    /// <summary>Returns all messages of a queue in order, without removing them.</summary>
    /// <remarks>
    /// The server refuses an exclusive consumer until all others are gone and their messages have returned. A marker
    /// that is published then is behind all of them.
    /// </remarks>
    public async Task<List<string>> ReadAllAsync(string queue, CancellationToken stop)
    {
        const string Marker = "end-";
        string end = Marker + Guid.NewGuid();
        List<string> values = [];
        var isComplete = new TaskCompletionSource<List<string>>(TaskCreationOptions.RunContinuationsAsynchronously);
        IChannel channel = await connection.CreateChannelAsync(cancellationToken: stop);
        AsyncEventingBasicConsumer consumer = NewConsumer(channel, (_, text) =>
        {
            if (text == end) { isComplete.TrySetResult([.. values]); }
            else if (!text.StartsWith(Marker, StringComparison.Ordinal)) { values.Add(text); }
        });
        await channel.BasicConsumeAsync(
            queue, autoAck: false, "", noLocal: false, exclusive: true, null, consumer, stop);
        await PublishAsync("", queue, end, stop);
        List<string> all = await isComplete.Task.WaitAsync(stop);
        return HasReconnected ? throw new IOException("The connection broke during the read.") : all;
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();

    private static SslOption TlsOf(string? caFile, string host) => new(host, enabled: caFile is not null)
    {
        CertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            if ((errors & ~SslPolicyErrors.RemoteCertificateChainErrors) != SslPolicyErrors.None) { return false; }
            chain!.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            chain.ChainPolicy.CustomTrustStore.ImportFromPemFile(caFile!);
            return chain.Build((X509Certificate2)certificate!);
        },
    };
}
