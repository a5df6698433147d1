using Quorate.Checking.Checkers;
using RabbitMQ.Client;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>An exchange with two queues, through RabbitMQ.Client.</summary>
/// <remarks>
/// Consumers compete for the first queue, which promises at-least-once delivery. The second is read only at the end,
/// and must hold each message once and in order.
/// </remarks>
internal sealed class AmqpLoad : Load<AmqpClient>
{
    private const string Exchange = "events";
    private const string Work = "work";
    private const string Archive = "archive";

    private readonly Recorder _work;
    private readonly Recorder _archive;

    public AmqpLoad(LoadScene scene)
        : base(scene, "AMQP") =>
        (_work, _archive) = (NewHistory("amqp-work", "delivery"), NewHistory("amqp-archive", "queue"));

    protected override IEnumerable<Step> Preparations => [DeclareAsync];

    protected override Step[] Probes =>
    [
        (client, random, stop) =>
            Task.WhenAll(Enumerable.Range(0, 1 + random.Next(2)).Select(_ => PublishAsync(client, stop))),
    ];

    protected override Step[] FurtherSteps => [ConsumeAsync];

    protected override IEnumerable<Step> FinalReads =>
    [
        (client, _, stop) => ReadRestAsync(client, _work, Work, stop),
        (client, _, stop) => ReadRestAsync(client, _archive, Archive, stop),
    ];

    protected override Task<AmqpClient> ConnectAsync(
        int index, int[] members, bool isPatient, CancellationToken stop) =>
        AmqpClient.ConnectAsync(Scene.Cluster, members, confirmsAcks: index == 1, stop);

    protected override async Task CloseAsync(AmqpClient client, bool hasCrashed) => await client.DisposeAsync();

    // The library recovers connections, but not a channel that the server has closed.
    protected override bool IsBroken(AmqpClient client) => client.Connection.IsOpen
        ? client.Consumer is { IsClosed: true } || client.Publisher.IsClosed
        : client.ConfirmsAcks;

    private static async Task DeclareAsync(AmqpClient client, Random random, CancellationToken stop)
    {
        foreach (string exchange in LoadScene.WithTwin(Exchange))
        {
            await client.Publisher.ExchangeDeclareAsync(exchange, "fanout", durable: true, cancellationToken: stop);
        }

        foreach (string queue in (string[])[Work, Archive])
        {
            await client.DeclareQueueAsync(queue, stop);
            await client.Publisher.QueueBindAsync(queue, Exchange, "", cancellationToken: stop);
        }
    }

    private async Task PublishAsync(AmqpClient client, CancellationToken stop)
    {
        string value = $"{Scene.NewValue()}";
        Call[] calls = [Begin(_work, new("send", Work, value)), Begin(_archive, new("push", Archive, value))];
        await SendAsync(() => client.PublishAsync(Scene.Routed(Exchange), "", value, stop), calls);
        foreach (Call call in calls) { call.Succeed(); }
    }

    private async Task ConsumeAsync(AmqpClient client, Random random, CancellationToken stop)
    {
        IChannel channel = client.Consumer ?? await SubscribeAsync(client, stop);
        List<Call> acks = [];
        while (client.Held.TryDequeue(out (ulong Tag, string Value) delivery))
        {
            if (random.Next(10) == 0)
            {
                await channel.BasicRejectAsync(delivery.Tag, requeue: true, stop);
                continue;
            }

            acks.Add(Begin(_work, new("ack", Work, delivery.Value)));
            await channel.BasicAckAsync(delivery.Tag, multiple: false, stop);
        }

        if (client.ConfirmsAcks) { await channel.TxCommitAsync(stop); }
        bool isConfirmed = client.ConfirmsAcks && !client.HasReconnected;
        foreach (Call ack in acks)
        {
            if (isConfirmed) { ack.Succeed(); } else { ack.Fail(HistoryEventType.Info, "Nothing confirms it."); }
        }
    }

    // A delivery can wait in a buffer for any time, so only the subscription is known to precede it.
    private async Task<IChannel> SubscribeAsync(AmqpClient client, CancellationToken stop)
    {
        long since = Scene.Journal.Clock.Micros;
        IChannel channel = await client.Connection.CreateChannelAsync(cancellationToken: stop);
        client.Consumer = channel;
        if (client.ConfirmsAcks) { await channel.TxSelectAsync(stop); }
        IAsyncBasicConsumer consumer = AmqpClient.NewConsumer(channel, (delivery, value) =>
        {
            Begin(_work, new("receive", Work) { Since = since }).Succeed(value, ("redelivered", delivery.Redelivered));
            client.Held.Enqueue((delivery.DeliveryTag, value));
        });
        await channel.BasicConsumeAsync(Work, autoAck: false, consumer, stop);
        return channel;
    }

    private async Task ReadRestAsync(AmqpClient client, Recorder history, string queue, CancellationToken stop)
    {
        Call call = Begin(history, new("rest", queue));
        call.Succeed(ListStep.Texts(await SendAsync(() => client.ReadAllAsync(queue, stop), call)));
    }
}
