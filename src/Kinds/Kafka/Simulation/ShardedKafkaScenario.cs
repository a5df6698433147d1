using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>A sharded Kafka keyspace whose shards are split, and in half of the seeds moved.</summary>
internal static class ShardedKafkaScenario
{
    /// <summary>A plain and a sharded keyspace. In a quarter of the runs, the sharded one has transactions.</summary>
    public static ImmutableArray<SimShape> Shapes(Prng random)
    {
        var keyspace = new SimKeyspace("kafka", KafkaKind.Machine);
        return
        [
            Shape(keyspace, new KafkaProducerWorkload()),
            Shape(
                keyspace with { Name = "kafka-sharded", Shards = 2, Replicas = 3 },
                random.Chance(1, 4) ? new KafkaTransactionWorkload() : new KafkaProducerWorkload()),
        ];

        static SimShape Shape(SimKeyspace keyspace, KafkaWorkload workload) => new(keyspace, shard => workload with
        {
            Shard = shard,
            Clients = 3,
            Keys = 3,
            ThinkMillis = 500,
            Patience = TimeSpan.FromSeconds(2),
        });
    }

    /// <summary>Returns the plan of a seed.</summary>
    public static SimPlan Plan(ulong seed)
    {
        SimPlan plan = Sharded(seed);
        return seed < ConversionPlans.FirstSeed || seed % 3 == 0 ? plan : plan with
        {
            Options = plan.Options with { KeyspaceGroups = 1 },
            Faults = plan.Faults.Add(new Conversions { Interval = TimeSpan.FromSeconds(3) }),
        };
    }

    private static SimPlan Sharded(ulong seed)
    {
        var random = new Prng(seed ^ 0x5CAFCA);
        SimPlan plan = seed % 2 == 0 ? NarrowScenarios.Planner(seed) : KafkaScenario.Plan(seed);
        bool hasGroup = random.Chance(1, 3);
        KafkaWorkload[] workloads = hasGroup
            ? [new KafkaPipelineWorkload()]
            : [new KafkaTransactionWorkload(), new KafkaProducerWorkload(), new KafkaOffsetWorkload()];
        return plan with
        {
            Options = plan.Options with
            {
                Keyspaces = 1,
                KeyspaceKind = KafkaKind.Machine,
                KeyspaceGroups = 2 + random.Below(3),
                ClusterGroup = true,
                DoorsAsk = true,
            },
            Workloads =
            [
                .. workloads.Select(workload => workload with
                {
                    Clients = 3 + random.Below(4),
                    Keys = 2 + random.Below(4),
                    ThinkMillis = 20 + random.Below(80),

                    // An impatient client goes on through another member while its first one is still at work.
                    Patience = TimeSpan.FromMilliseconds(random.Between(400, 3_000)),
                }),
            ],
            Faults =
            [
                .. plan.Faults.Where(fault => fault is not MembershipChanges || random.Chance(1, 4)),
                new GroupSplits { Interval = TimeSpan.FromMilliseconds(random.Between(1_000, 5_000)) },
            ],
            Span = TimeSpan.FromSeconds(random.Between(12, 19)),
            FewestPerMinute = 1, // A shard with one replica stands still while its node is away.
        };
    }
}
