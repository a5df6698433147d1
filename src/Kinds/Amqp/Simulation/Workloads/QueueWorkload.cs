using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Simulation;
using static Quorate.Amqp.Simulation.SimFrames;

namespace Quorate.Amqp.Simulation;

/// <summary>Publishers send to one topic exchange with confirms, and consumers take from its queues.</summary>
/// <param name="Exchange">The name of the exchange and of the workload.</param>
/// <param name="Bound">The queues that are bound to the exchange.</param>
internal sealed record QueueWorkload(string Exchange, ImmutableArray<SimQueue> Bound) : AmqpWorkload
{
    private const int MaxUnconfirmed = 8;

    private MessageLedger? _ledger;
    private bool _isDeclared;
    private int _channels;

    public override string Name => Exchange;

    /// <summary>The rate of the fastest clock, in percent of simulated time.</summary>
    public int FastestPercent { get; init; } = 100;

    /// <summary>True if some messages have a delay, and some a TTL of their own.</summary>
    public bool HasTimers { get; init; }

    /// <summary>True if <see cref="SimPolicies"/> change meanwhile.</summary>
    public bool HasPolicies { get; init; }

    public MessageLedger Ledger => _ledger ??= new(Door, Bound, FastestPercent);

    private IEnumerable<SimQueue> Queues => Bound.SelectMany(static queue => queue.Chain());

    public override void Finish(SimCluster cluster)
    {
        if (!_isDeclared) { return; }
        bool hasItsPolicy = !HasPolicies || Door.Read(view => SimPolicies.AreApplied(this, view), otherwise: false);
        Ledger.Demand(hasItsPolicy, $"a queue of {Name} has the wrong policy");
        foreach (SimQueue queue in Queues) { Ledger.Leave(queue, Drain(queue)); }
        Door.Settle();
    }

    public override void Check() => Ledger.Check();

    protected override void Start(Prng random, long end)
    {
        if (Cluster.Now >= end) { return; }
        bool hasStarted = false;
        if (Door.TryConnect(Cluster.ClientLinks.NextClient(), random) is { } link)
        {
            Declare(link);
            link.Close(StartClients);
            link.OnEnd = Retry;
        }
        else
        {
            Retry();
        }

        void Retry()
        {
            if (!hasStarted) { Later(random, () => Start(random, end)); }
        }

        void StartClients()
        {
            hasStarted = _isDeclared = true;
            if (HasPolicies) { SimPolicies.Change(this, random.Split(2), end); }

            // The agreed time follows only a jump of most clocks, which the fault of single jumps rarely makes.
            if (HasTimers) { Cluster.After(random.Between(0, 3_000_000), () => ClockJumps.SetAllAhead(Cluster)); }
            for (int i = 0; i < Clients; i++)
            {
                Prng own = random.Split(0);
                KeepConnected(own, end, connected => StartPublisher(connected, own, end), closes: true);
                foreach (SimQueue queue in Queues) { StartConsumer(queue, random.Split(1), end); }
            }
        }
    }

    private void Declare(SimAmqpLink link)
    {
        (string type, SimTable arguments) =
            HasTimers ? ("x-delayed-message", new SimTable { ["x-delayed-type"] = "topic" }) : ("topic", NoArguments);
        link.Send(SimMethod.DeclareExchange, Ticket, Exchange, type, Bits(false, true, false, false, true), arguments);
        foreach (SimQueue queue in Queues) { link.Declare(queue.Name, queue.Arguments()); }
        foreach (SimQueue queue in Bound)
        {
            link.Send(SimMethod.Bind, Ticket, queue.Name, Exchange, queue.Pattern, Bits(true), NoArguments);
        }
    }

    private void StartConsumer(SimQueue queue, Prng random, long end)
    {
        if (queue.Reading == SimReading.Receipts) { new SimReceiver(this, queue, random, end).Start(); }
        else if (queue.Reading == SimReading.Prompt)
        {
            KeepConnected(random, end, link => AcknowledgeAll(queue, link), closes: false);
        }
        else if (queue.Reading == SimReading.InOrder)
        {
            KeepConnected(random, end, link => ConsumeInOrder(queue, link, random, end), closes: false);
        }
        else if (queue.Reading != SimReading.None)
        {
            KeepConnected(random, end, link => new SimConsumer(this, queue, link, random, end).Start(), closes: false);
        }
    }

    // With a prefetch limit of 1, no later delivery can hide one that the door has missed.
    private void AcknowledgeAll(SimQueue queue, SimAmqpLink link)
    {
        long askedAt = Cluster.Now;
        link.OnDelivery = delivery =>
        {
            Ledger.Deliver(queue, delivery, askedAt).MayBeAcknowledged |= link.IsOpen;
            link.Ack(delivery.Tag);
        };
        link.Ask(SimMethod.Qos, [0u, (ushort)1, Bits(false)]);
        link.Consume(queue.Name);
    }

    // It is slower than the publishers, so that later messages wait while those of a dead consumer return.
    private void ConsumeInOrder(SimQueue queue, SimAmqpLink link, Prng random, long end)
    {
        (long askedAt, var newest, var held) = (Cluster.Now, new Dictionary<int, int>(), new Queue<(ulong, SimCopy)>());
        link.MayTimeOut = () => Door.MayHaveMisjudgedOutage(askedAt);
        link.OnDelivery = delivery =>
        {
            SimCopy copy = Ledger.Deliver(queue, delivery, askedAt);
            Ledger.CheckOrder(copy, newest);
            held.Enqueue((delivery.Tag, copy));
            Cluster.After(Cluster.Now < end ? random.Between(300_000, 900_000) : 0, Act);
        };
        link.Ask(SimMethod.Qos, [0u, (ushort)(4 + random.Below(8)), Bits(false)]);
        link.Consume(queue.Name);

        void Act()
        {
            if (link.IsOpen && Cluster.Now < end && random.Chance(1, 5)) { link.Die(); }
            if (!link.IsOpen) { return; }
            (ulong tag, SimCopy copy) = held.Dequeue();
            copy.MayBeAcknowledged = true;
            link.Ack(tag);
        }
    }

    private void StartPublisher(SimAmqpLink link, Prng random, long end)
    {
        int channel = ++_channels;
        link.Ask(SimMethod.SelectConfirms, [Bits(false)], _ => Act());

        void Act()
        {
            if (!link.IsOpen) { return; }
            if (Cluster.Now >= end)
            {
                link.Close();
                return;
            }

            for (int i = random.Below(3); i >= 0 && link.Unconfirmed < MaxUnconfirmed; i--)
            {
                SimMessage message = NewMessage(channel, random);
                Ledger.Add(message);
                Publish(link, Exchange, message, isAck => Ledger.Confirm(message, isAck));
            }

            if (random.Chance(1, 60)) { link.Die(); }
            Later(random, () => Later(random, Act));
        }
    }

    private SimMessage NewMessage(int channel, Prng random) =>
        new($"{Name}-{Ledger.Count}", random.Below(random.Chance(1, 40) ? 6_000 : 100))
        {
            Key = random.Chance(1, 2) ? "red" : "green",
            Priority = random.Below(4),
            DelayMillis = HasTimers && random.Chance(1, 3) ? 1 + random.Below(2_000) : 0,
            TtlMillis = HasTimers && random.Chance(1, 3) ? random.Below(2_000) : null,
            SentAt = Cluster.Now,
            Channel = channel,
        };

    // Takes all messages of a queue, and acknowledges them.
    private List<SimCopy> Drain(SimQueue queue)
    {
        List<SimCopy> copies = [];
        long askedAt = Cluster.Now;
        Door.Await($"the final read of {queue.Name}", (link, done) => link.Count(queue.Name, count =>
        {
            link.OnDelivery = delivery =>
            {
                copies.Add(Ledger.Deliver(queue, delivery, askedAt));
                if (copies.Count < count) { return; }
                link.Ack(delivery.Tag, isMultiple: true);
                link.Close(done);
            };
            link.Consume(queue.Name);
            if (count == 0) { link.Close(done); }
        }));
        return copies;
    }
}
