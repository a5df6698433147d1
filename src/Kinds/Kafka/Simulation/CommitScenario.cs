using Quorate.Core;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Simulation;
using Quorate.StateMachines;

namespace Quorate.Kafka.Simulation;

/// <summary>Transactions across keyspaces share a topic and a consumer group with Kafka's own clients.</summary>
internal static class CommitScenario
{
    public static SimPlan Plan(ulong seed)
    {
        SimPlan sweep = SwarmScenario.Registers(seed);
        var random = new Prng(seed ^ 0x0FF5);
        var workload = new KafkaCommitWorkload
        {
            Keyspaces = ["topics", "effects"],
            Clients = 3 + random.Below(3),
            ThinkMillis = 30 + random.Below(60),
            Hash = random.Chance(2, 3) ? Partitioner.Crc32 : Partitioner.Murmur2,
        };
        SimFault[] aimed =
        [
            new CrashInTransactions { Interval = Millis(1_500, 4_000), Down = Millis(100, 2_000) },
            new BrokenConnections { RequestPercent = random.Below(3), AnswerPercent = random.Below(10) },
            new TransactionMessages { PerMille = 10, RepeatPerMille = 20, Longest = TimeSpan.FromSeconds(4) },
        ];
        IEnumerable<SimFault> swept = sweep.Faults.Where(one => one is not MembershipChanges && random.Chance(1, 4));
        return sweep with
        {
            Options = TransactionScenario.OptionsOf(sweep.Options, random) with
            {
                Level = FeatureLevel.Newest,
                Layout =
                [
                    new(workload.Topics, KafkaKind.Machine) { Replicas = 3, Shards = 3 },
                    new(workload.Effects, Catalog.KeyValue) { Replicas = 1 + random.Below(3) },
                ],
            },
            Workloads = [workload],
            Faults = [.. aimed.Where(_ => random.Chance(2, 3)).Concat(swept).DistinctBy(static fault => fault.Name)],
            Span = Millis(5_000, 9_000),
        };

        TimeSpan Millis(long low, long high) => TimeSpan.FromMilliseconds(random.Between(low, high));
    }
}
