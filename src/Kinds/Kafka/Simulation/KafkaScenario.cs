using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>Keyspaces of the kind kafka under the sweep's faults.</summary>
internal static class KafkaScenario
{
    /// <summary>Producers and consumers in one, transactions and offsets of groups in the other.</summary>
    public static SimPlan Plan(ulong seed) => Plan(seed, new Prng(seed ^ 0xCAFCA), keyspaces: 2, random =>
    [
        Sized(new KafkaProducerWorkload { Shard = new(2), Clients = 2 + random.Below(6), Keys = 1 + random.Below(3) }, random),
        Sized(new KafkaTransactionWorkload { Shard = new(3), Clients = 2 + random.Below(6), Keys = 1 + random.Below(3) }, random),
        Sized(new KafkaOffsetWorkload { Shard = new(3), Clients = 1 + random.Below(4), Keys = 2 }, random),
        .. seed % 2 == 0 ? [] : (SimWorkload[])[new KafkaSchemaWorkload { Clients = 4, Keys = 1, ThinkMillis = 200 }],
    ]);

    /// <summary>A consumer group whose members come and go; in half of the seeds they write too, exactly once.</summary>
    public static SimPlan Groups(ulong seed)
    {
        var random = new Prng(seed ^ 0x62095);
        SimPlan plan = Plan(seed, random, keyspaces: 1, static random =>
        [
            Sized((random.Chance(1, 2) ? new KafkaGroupWorkload() : (KafkaMemberWorkload)new KafkaPipelineWorkload()) with { Clients = 3 + random.Below(6), Keys = 1 + random.Below(4) }, random)
                with { ThinkMillis = 10 + random.Below(50) },
        ]);
        return plan with
        {
            Span = TimeSpan.FromSeconds(random.Between(12, 19)), // A silent member is put out after six.
            Faults = random.Chance(1, 2) ? plan.Faults : [.. plan.Faults.Take(2)], // Under many of them a group hardly gets to its work.
        };
    }

    /// <summary>The same with the consumer protocol: for all members, or mixed with the classic one.</summary>
    public static SimPlan GroupProtocols(ulong seed)
    {
        var random = new Prng(seed ^ 0x848);
        SimPlan plan = Groups(seed);
        KafkaMemberWorkload workload = (KafkaMemberWorkload)plan.Workloads[0] with
        {
            ConsumerProtocolPercent = random.Chance(1, 3) ? 100 : 30 + random.Below(40),
            Keys = 2 + random.Below(5),
        };
        return plan with { Workloads = [workload] };
    }

    /// <summary>Requests to the Kafka door that arrive long after their clients have given them up, asked again on another connection, and gone on.</summary>
    public static SimPlan LateRequests(ulong seed) => NarrowScenarios.Plan(
        seed, 0x1A7E,
        static _ => new() { Keyspaces = 1, KeyspaceKind = KafkaKind.Machine },
        static random =>
        [
            new LateRequests(),
            .. NarrowScenarios.Some(
                random,
                new Transfers { Interval = TimeSpan.FromSeconds(2) },
                new LeaderIsolation { Interval = TimeSpan.FromSeconds(2.5), For = TimeSpan.FromSeconds(1.5) }),
        ]) with
    {
        Workloads =
        [
            new KafkaOffsetWorkload { Clients = 8, Keys = 2, ThinkMillis = 15, Patience = TimeSpan.FromSeconds(0.4) },
            new KafkaTransactionWorkload { Clients = 4, Keys = 2, ThinkMillis = 30, Patience = TimeSpan.FromSeconds(0.4) },
        ],
        Span = TimeSpan.FromSeconds(20),
    };

    private static SimPlan Plan(ulong seed, Prng random, int keyspaces, Func<Prng, ImmutableArray<SimWorkload>> workloads)
    {
        SimPlan plan = SwarmScenario.Registers(seed);
        return plan with
        {
            Options = plan.Options with { Shards = 1, Keyspaces = keyspaces, KeyspaceKind = KafkaKind.Machine, Nodes = Math.Min(plan.Options.Nodes, 5) },
            Workloads = workloads(random),
            Faults = random.Chance(1, 2) ? [.. plan.Faults, new BrokenConnections { RequestPercent = random.Below(6), AnswerPercent = random.Below(10) }] : plan.Faults,
        };
    }

    private static KafkaWorkload Sized(KafkaWorkload workload, Prng random) =>
        workload with { ThinkMillis = 20 + random.Below(120), Patience = TimeSpan.FromMilliseconds(random.Between(500, 8_000)) };
}
