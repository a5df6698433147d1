using System.Collections.Immutable;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>One queue keyspace with two workloads, under the sweep's faults and some that aim at the door.</summary>
internal static class QueueScenario
{
    /// <summary>Every tenth run ends with a quorum loss, whose survivors hold every committed entry.</summary>
    public static SimPlan Plan(ulong seed) => seed % 10 == 0
        ? QuorumLossScenario.Plan(seed, static drawn => Plan(drawn, losesQuorum: true), mayLoseWrites: false)
        : seed % 8 == 7 ? ReceiptScenario.Plan(seed)
        : Plan(seed, losesQuorum: false);

    /// <summary>The keyspace for the scenario <c>everything</c>.</summary>
    public static ImmutableArray<SimShape> Shapes(Prng _) =>
    [
        new(
            new("queues", AmqpKind.Machine) { Replicas = 3 },
            static shard => WorkQueue() with { Shard = shard, Clients = 2, ThinkMillis = 250 }),
    ];

    /// <summary>Competing consumers of one queue.</summary>
    public static QueueWorkload WorkQueue() => new("queue-work", [new("work", SimReading.Acks)]);

    private static QueueWorkload FanOut(Prng random) => new(
        "queue-fan-out",
        [
            new("archive") { MaxPriority = random.Chance(1, 2) ? 2 : null },
            new("manual", SimReading.Acks) { HasOneActiveConsumer = random.Chance(1, 3) },
            new("automatic", SimReading.AutoAck) { Pattern = "red" },
            new("short") { Pattern = "green", MaxLength = 5, RefusesWhenFull = random.Chance(1, 2) },
        ]);

    private static QueueWorkload Failover(Prng random) => new(
        "queue-failover",
        [
            new("ordered", SimReading.InOrder)
            {
                HasOneActiveConsumer = true,
                DeliveryLimit = random.Chance(1, 2) ? 10_000 : null,
            },
        ]);

    private static QueueWorkload DeadLetters(Prng random)
    {
        var retried = new SimQueue("retried", SimReading.Acks)
        {
            Next = new("poison"),
            DeliveryLimit = random.Chance(1, 2) ? 1 : null,
            MaxLength = random.Chance(1, 2) ? 3 : null,
        };
        var waiting = new SimQueue("waiting")
        {
            Pattern = "red",
            Next = new("expired", SimReading.Acks),
            TtlMillis = 200 + random.Below(2_000),
        };
        return new("queue-dead-letters", [retried, waiting]) { HasTimers = true };
    }

    private static SimPlan Plan(ulong seed, bool losesQuorum)
    {
        SimPlan sweep = SwarmScenario.Registers(seed);
        var random = new Prng(seed ^ 0x9E0E5);

        // A member that is away for more than 10 s loses its lease. A shorter absence may end with a snapshot.
        (bool endsLeases, bool needsSnapshots) = (seed % 4 == 0, seed % 2 == 1);
        TimeSpan away = endsLeases ? Millis(22_000, 30_000) : Millis(2_500, 4_500);
        List<SimFault> aimed =
        [
            new ClockJumps { Interval = Millis(1_000, 4_000) },
            new BrokenConnections { RequestPercent = random.Below(2), AnswerPercent = 1 },
            new CrashLeader { Interval = Millis(2_000, 6_000), Down = Millis(300, 2_000) },
            new FullDisks { Interval = Millis(1_500, 4_000), For = Millis(1_000, 4_000) },
            new VolumeMoves { Interval = Millis(1_000, 4_000), MovesAllShards = true },
        ];
        aimed.RemoveAll(_ => random.Chance(2, 3));
        aimed.Add(new MemberOutages { Interval = Millis(500, 1_500), For = away });

        // Under many faults few requests succeed, so most runs have only a few of the sweep's.
        int of = random.Chance(1, 3) ? 1 : 6;
        IEnumerable<SimFault> swept = sweep.Faults.Where(one => one is not MembershipChanges && random.Chance(1, of));
        ImmutableArray<SimFault> faults = [.. aimed.Concat(swept).DistinctBy(static fault => fault.Name)];
        int fastest = LeaseWorkload.FastestOf(faults);
        QueueWorkload[] queues =
        [
            WorkQueue(), FanOut(random) with { HasPolicies = seed % 3 == 1 },
            DeadLetters(random) with { HasPolicies = seed % 3 == 1 },
            new("queue-transactions", [new("orders", SimReading.Transactions) { Next = new("invoices") }]),
            new("queue-receipts", [new("receipts", SimReading.Receipts)]),
        ];
        List<AmqpWorkload> workloads = [.. queues.Select(one => one with { FastestPercent = fastest })];
        workloads.Add(new QueueLifeWorkload { FastestPercent = fastest });
        while (workloads.Count > 2) { workloads.RemoveAt(random.Below(workloads.Count)); }
        if (seed % 4 == 1) { workloads[0] = Failover(random); }
        if (seed % 8 == 3)
        {
            // Only outages strike here, because a crash or a broken connection would free a consumer that is stuck.
            workloads[0] = new QueueWorkload("queue-prompt", [new("prompt", SimReading.Prompt)]);
            faults = faults.RemoveAll(static fault => fault is not MemberOutages);
        }

        return sweep with
        {
            Options = TransactionScenario.OptionsOf(sweep.Options, random) with
            {
                Layout = [new("queues", AmqpKind.Machine) { Replicas = losesQuorum ? 0 : 3 }],
                Transactions = false,
                LogRetainBytes = needsSnapshots ? 500 : sweep.Options.LogRetainBytes,
                FlushEntries = needsSnapshots ? 15 : sweep.Options.FlushEntries,
                MaxJobMicros = needsSnapshots ? 3_000 : sweep.Options.MaxJobMicros,
                SlowJobMicros = needsSnapshots ? 0 : sweep.Options.SlowJobMicros,

                // As in production, the queue of proposals must hold the largest batch. The sweep's may not.
                MaxWaitingBytes = 1_000_000,
            },
            Workloads =
            [
                .. workloads.Select(one => one with
                {
                    Clients = (one.Name == "queue-prompt" ? 4 : 2) + random.Below(2),
                    ThinkMillis = (endsLeases ? 150 : 60) + random.Below(100),
                }),
            ],
            Faults = faults,
            Span = endsLeases ? Millis(15_000, 19_000) : Millis(5_000, 9_000),
        };

        TimeSpan Millis(long low, long high) => TimeSpan.FromMilliseconds(random.Between(low, high));
    }
}
