using static Quorate.Conformance.Tests.Amqp.Differential.Request;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>Episodes that exceed Quorate's budgets. DESIGN.md lists them.</summary>
internal sealed class LargeEpisodes(Comparison both, Choices choose, string prefix, bool isQuorum)
    : Episode(both, choose, prefix, isQuorum)
{
    private const int Mebibyte = 1024 * 1024;

    public Action[] All => [Handover, MassRejection, MassExpiry, Removal, LargeBodies, FanOut];

    private int Many => 9100 + Choose.Below(500);

    /// <summary>Leaves a worker with many unacknowledged messages.</summary>
    public void BeforeKill()
    {
        (string queue, int held) = (Queue("q"), Many);
        Fill(queue, held + 100);
        Both.Run(Worker, 1, Qos(held), Consume(queue, "c"));
        Both.Run(Worker, 1, Ack((ulong)(1 + Choose.Below(50))));
    }

    /// <summary>Consumes at once, while Quorate still returns those messages.</summary>
    public void AfterKill()
    {
        Both.WaitForRabbitMq(() => Both.Ready($"{Prefix}.q") > 100);
        Empty($"{Prefix}.q");
    }

    private void Handover()
    {
        foreach ((int index, int held) in new[] { Many, 1 + Choose.Below(300) }.Index())
        {
            string queue = Queue($"q{index}", new() { ["x-single-active-consumer"] = true });
            Fill(queue, held + 100);
            Both.Run(Worker, 1, Qos(held), Consume(queue, queue));
            Both.Run(Standby, 1 + index, Qos(held + 50), Consume(queue, queue));
        }

        if (Choose.OneIn(3)) { Both.Run(Worker, 1, CloseChannel); }
        else { Both.End(Worker, crashes: true); }
        Both.Run(Standby, 1, Ack());
    }

    private void MassRejection()
    {
        (string dead, string queue, int held) = (Queue("dead"), Queue("q", dead: "dead"), Many);
        Fill(queue, held);
        Both.Run(Worker, 1, Qos(held), Consume(queue, "c"));
        Both.Run(Worker, 1, Cancel("c"));
        Both.Run(Worker, 1, Nack(requeues: false));
        Empty(dead);
    }

    private void MassExpiry()
    {
        (string dead, int count) = (Queue("dead"), 2100 + Choose.Below(500));
        string queue = Queue("q", new() { ["x-message-ttl"] = Choose.Of(0, 1, 100) }, "dead");
        Both.Send(Publisher, 1, Messages(queue, count));
        Both.Compare(() => Both.Ready(dead) == count);
        Empty(dead);
    }

    private void Removal()
    {
        (string queue, int held) = (Queue("q"), Many);
        Fill(queue, held + 100);
        Both.Run(Worker, 1, Qos(held), Consume(queue, "c"));
        Both.Run(Worker, 1, Cancel("c"));
        Request[] removal = Choose.OneIn(2)
            ? [Purge(queue)]
            : [Delete(queue, noWait: true), Declare(queue, new() { ["x-queue-type"] = Type })];

        // The removal comes before Quorate has returned all messages.
        Both.Send(Worker, 1, IsQuorum ? Nack(requeues: true) : CloseChannel);
        Both.Run(Worker, 1, [.. removal, .. Messages(queue, 100)]);
        Empty(queue);
    }

    private void LargeBodies()
    {
        (string dead, string queue) = (Queue("dead"), Queue("q", dead: "dead"));
        Fill(queue, 1, () => Choose.Plain((16 * Mebibyte) + 1));
        Fill(queue, 1, () => Choose.Plain(16 * Mebibyte));
        Fill(queue, 6, () => Choose.Plain(Choose.Of(8, Mebibyte + Choose.Below(Mebibyte))));
        Both.Run(Worker, 1, Consume(queue, "c"));
        Both.Run(Worker, 1, Nack(requeues: false));
        Empty(dead);
    }

    // These are classic queues, because each quorum queue would write its own copies.
    private void FanOut()
    {
        string[] queues =
            [.. Enumerable.Range(0, 70).Select(i => Queue($"q{i}", new() { ["x-queue-type"] = "classic" }))];
        Both.Run(Publisher, 1, [DeclareExchange(Prefix, "fanout"), .. queues.Select(queue => Bind(queue, Prefix))]);
        IEnumerable<Request> publishes = Enumerable.Range(0, 2500 + Choose.Below(100))
            .Select(_ => Publish(Prefix, "", MessageWith(Content.DeliveryMode, (byte)1)));
        Both.Run(Publisher, 1, [Confirm, .. publishes]);
        foreach (string queue in queues) { Both.Send(Worker, 1, Get(queue, isAutoAck: false)); }
        Empty(Choose.Of(queues));
    }
}
