using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Simulation;
using static Quorate.Amqp.Simulation.SimFrames;

namespace Quorate.Amqp.Simulation;

/// <summary>
/// Each connection has a queue of its own, so its client knows the exact content. It takes messages, deletes or purges
/// the queue, declares it again, and only then settles them. Half of the queues are exclusive, and the others expire.
/// </summary>
internal sealed record QueueLifeWorkload : AmqpWorkload
{
    private const int ExpiresMillis = 12_000;

    private readonly List<string> _queues = [];

    public override string Name => "queue-lives";

    /// <summary>The rate of the fastest clock, in percent of simulated time.</summary>
    public int FastestPercent { get; init; } = 100;

    public override void Finish(SimCluster cluster)
    {
        foreach (string queue in _queues.TakeLast(8))
        {
            Door.Await($"the search for {queue}", (link, done) =>
            {
                link.OnError = code =>
                {
                    Demand(code == 404, $"a declare of {queue} gets {code} after its client has gone");
                    done();
                };
                link.Count(queue, _ => Demand(false, $"{queue} is still there after its client has gone"));
            });
        }

        KeepLease();
        Door.Settle();
    }

    // The clients check each answer when it arrives.
    public override void Check()
    {
    }

    protected override void Start(Prng random, long end)
    {
        for (int i = 0; i < Clients; i++)
        {
            Prng own = random.Split((ulong)i);
            KeepConnected(own, end, link => Live(link, own, end), closes: true);
        }
    }

    private void Live(SimAmqpLink link, Prng random, long end)
    {
        string queue = $"life-{_queues.Count}";
        _queues.Add(queue);
        bool isExclusive = random.Chance(1, 2);
        SimTable arguments = isExclusive ? NoArguments : new() { ["x-expires"] = ExpiresMillis };
        List<ulong> held = [];
        var ready = new Queue<string>();
        long usedAt = Cluster.Now;

        // A queue may expire while a fault delays its client. The client then starts over.
        bool MayHaveExpired() => !isExclusive && (Cluster.Now - usedAt) * FastestPercent >= ExpiresMillis * 100_000L;
        void Expect(bool fact, string failure)
        {
            if (!fact) { Fail(failure); }
        }

        void Fail(string failure)
        {
            Demand(MayHaveExpired(), $"{queue} {failure}");
            link.Die();
        }

        link.OnError = code => Fail($"causes the error {code}");
        link.OnReturn = () => Fail("is gone");
        link.OnDelivery = delivery =>
        {
            Expect(ready.TryDequeue(out string? body) && body == delivery.Body, $"delivers {delivery} for '{body}'");
            held.Add(delivery.Tag);
        };
        link.Ask(SimMethod.SelectConfirms, [Bits(false)], _ => Round());

        void Round()
        {
            if (Cluster.Now >= end || random.Chance(1, 8))
            {
                if (random.Chance(1, 2)) { link.Close(); }
                else { link.Die(); }
                return;
            }

            // These deliveries come from the queue that the last round deleted.
            ulong[] stale = [.. held];
            held.Clear();
            long startedAt = Cluster.Now;
            link.Declare(queue, arguments, isExclusive);
            for (int i = random.Below(3); i >= 0; i--) { Add(); }
            link.Get(queue, isAutoAck: false, isThere => Expect(isThere, "is empty"));
            foreach (ulong tag in stale)
            {
                if (random.Chance(1, 2)) { link.Ack(tag); }
                else { link.Nack(tag, requeues: true); }
            }

            if (random.Chance(1, 3))
            {
                link.Ask(SimMethod.Purge, [Ticket, queue, Bits(false)], answer => Emptied((int)answer.Number(4)));
            }

            link.Delete(queue, count =>
            {
                Emptied(count);
                usedAt = startedAt;
                Later(random, Round);
            });
        }

        void Add()
        {
            var message = new SimMessage($"{queue}-{History.Operations.Count}", random.Below(100)) { Key = queue };
            ready.Enqueue(message.Body);
            Publish(link, "", message, isAck => Demand(isAck, $"{message} is nacked"));
        }

        void Emptied(int count)
        {
            Expect(count == ready.Count, $"had {count} ready messages, not {ready.Count}");
            ready.Clear();
        }
    }

    // An idle connection must outlive its member's first lease period, while clocks jump and the leader fails.
    private void KeepLease() => Door.Await("an idle connection with an exclusive queue", (link, done) =>
    {
        link.Declare("kept", NoArguments, isExclusive: true);
        link.Count("kept", _ =>
        {
            ClockJumps.SetAllAhead(Cluster);
            if (Cluster.LeaderOf(Shard) is { } leader && leader != link.Server)
            {
                leader.Crash(SimCrash.LoseUnsynced);
                Cluster.After(500_000, leader.Start);
            }

            Cluster.After(SimAmqpDoor.LongerThanLeaseMicros, () => link.Count("kept", _ => link.Close(done)));
        });
    });

    private void Demand(bool fact, string failure) => Cluster.Demand(fact, SimCheck.Histories, failure);
}
