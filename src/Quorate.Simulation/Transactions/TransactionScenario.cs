using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Simulation;

/// <summary>
/// Transactions across keyspaces that have few replicas each, so that many drivers hold none of their shards. The
/// sweep's faults strike, and so do faults that aim at the steps of two-phase commit.
/// </summary>
internal static class TransactionScenario
{
    private static readonly ImmutableArray<string> Etcd = ["red", "green", "blue"];

    public static SimPlan Plan(ulong seed)
    {
        SimPlan sweep = SwarmScenario.Registers(seed);
        var random = new Prng(seed ^ 0x2FC0);
        ImmutableArray<string> etcd = [.. Etcd.Take(2 + random.Below(2))];
        TransactionWorkload[] workloads =
        [
            new ListTransactionWorkload { Keyspaces = etcd, Clients = 3 + random.Below(3), Keys = 2 + random.Below(6) },
            new BankWorkload { Keyspaces = etcd, Clients = 2 + random.Below(3), Keys = 3 + random.Below(6) },
            new LeasedKeyWorkload { Keyspaces = etcd, Clients = 1 + random.Below(2), Keys = 1 + random.Below(3) },
        ];
        int first = random.Below(2);
        SimFault[] aimed =
        [
            new CrashInTransactions { Interval = Millis(1_000, 4_000), Down = Millis(100, 3_000) },
            new PlacementChanges { Interval = Millis(300, 2_000) },
            new BrokenConnections { RequestPercent = random.Below(4), AnswerPercent = random.Below(12) },
        ];
        var messages = new TransactionMessages
        {
            PerMille = 5 + random.Below(50),
            RepeatPerMille = 10 + random.Below(60),
            Longest = TimeSpan.FromSeconds(random.Chance(1, 5) ? 14 : 4),
        };
        return sweep with
        {
            Options = sweep.Options with
            {
                Nodes = 3 + random.Below(3),
                Spares = 0,
                Shards = 1,
                ClusterGroup = true,
                Transactions = true,
                TickMilliseconds = 20,
                Raft = sweep.Options.Raft with { ElectionTicks = 40 },
                Layout = [.. etcd.Select(name => new SimKeyspace(name, Catalog.KeyValue) { Replicas = Replicas() })],
            },
            Workloads =
            [
                .. workloads.Where((_, i) => i == first || random.Chance(1, 3)).Select(workload => workload with
                {
                    ThinkMillis = 30 + random.Below(150),
                    Timeout = Millis(500, 6_000),
                }),
            ],
            Faults =
            [
                // With all of the sweep's faults, few transactions would find a quorum in each of their shards.
                .. sweep.Faults.Where(fault => fault is not MembershipChanges && random.Chance(1, 2)),
                .. aimed.Where(_ => random.Chance(1, 2)),
                .. random.Chance(4, 5) ? [messages] : ImmutableArray<SimFault>.Empty,
            ],
            Span = Millis(5_000, 10_000),
            EndsAsleep = true,
        };

        int Replicas() => new[] { 1, 2, 3, 3 }[random.Below(4)];

        TimeSpan Millis(long low, long high) => TimeSpan.FromMilliseconds(random.Between(low, high));
    }
}
