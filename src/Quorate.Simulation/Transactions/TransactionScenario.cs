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
    private const ulong FirstSeedWithKeys = 1_500_000_000; // Lower seeds keep their recorded runs.

    private static readonly ImmutableArray<string> Etcd = ["red", "green"];

    /// <summary>Every tenth run ends with a quorum loss, whose survivors hold every committed entry.</summary>
    public static SimPlan Plan(ulong seed) => seed % 10 == 0
        ? QuorumLossScenario.Plan(seed, static drawn => Plan(drawn, losesQuorum: true), mayLoseWrites: false)
        : Plan(seed, losesQuorum: false);

    private static SimPlan Plan(ulong seed, bool losesQuorum)
    {
        SimPlan sweep = SwarmScenario.Registers(seed);
        var random = new Prng(seed ^ 0x2FC0);

        // Half of the runs have a sharded keyspace. It coordinates only transactions that use no other keyspace.
        SimKeyspace? values = random.Chance(1, 2) ? KeyspaceOf<ISimValues>() with { Shards = 2 } : null;
        ImmutableArray<string> etcd = [.. Etcd.Take(values is null ? 2 : random.Below(3))];
        SimKeyspace? events = random.Chance(1, 3) ? KeyspaceOf<ISimEvents>() with { Replicas = Replicas() } : null;
        if (events is not null && random.Chance(2, 3)) { events = events with { Shards = 3 }; }
        string? scratch = !losesQuorum && random.Chance(1, 5) ? KeyspaceDeleted.Keyspace : null;
        ImmutableArray<string> all = values is null ? etcd : [values.Name, .. etcd];
        TransactionWorkload[] workloads =
        [
            new BankWorkload
            {
                Keyspaces = all,
                Keys = 3 + random.Below(8),
                Events = events?.Name,
                Scratch = scratch,
                UsesKeys = seed >= FirstSeedWithKeys,
                JoinsOperations = seed >= FirstSeedWithKeys,
            },
            new ListTransactionWorkload { Keyspaces = all, Keys = 2 + random.Below(8) },
            new LeasedKeyWorkload { Keyspaces = etcd, Keys = 1 + random.Below(3) },
        ];
        int first = events is null && scratch is null && random.Chance(3, 4) ? 1 : 0;
        SimFault?[] aimed =
        [
            Maybe(1, 2, new CrashInTransactions { Interval = Millis(1_000, 4_000), Down = Millis(100, 3_000) }),
            Maybe(1, 3, new PlacementChanges { Interval = Millis(300, 2_000) }),
            Maybe(1, 2, new BrokenConnections { RequestPercent = random.Below(4), AnswerPercent = random.Below(15) }),
            Maybe(1, 6, new QuotaReached()),
            Maybe(4, 5, new TransactionMessages
            {
                PerMille = 2 + random.Below(30),
                RepeatPerMille = 2 + random.Below(30),
                Longest = TimeSpan.FromSeconds(random.Chance(1, 5) ? 14 : 4),
                HasOutage = random.Chance(1, 8),
            }),
            values is null && events is not { Shards: > 1 }
                ? null
                : Maybe(2, 3, new GroupSplits { Interval = Millis(800, 2_500) }),
            scratch is null ? null : new KeyspaceDeleted(),
        ];
        IEnumerable<SimKeyspace?> layout = etcd.Append(scratch).OfType<string>()
            .Select(name => new SimKeyspace(name, Catalog.KeyValue) { Replicas = Replicas() });
        return sweep with
        {
            Options = OptionsOf(sweep.Options, random) with
            {
                Layout = [.. layout.Append(values).Append(events).OfType<SimKeyspace>()],
            },
            Workloads =
            [
                .. workloads.Where((one, i) => i == first || (!one.Keyspaces.IsEmpty && random.Chance(1, 3)))
                    .Select(workload => workload with
                    {
                        Clients = workload is LeasedKeyWorkload ? 2 : 2 + random.Below(3),
                        ThinkMillis = 30 + random.Below(120),
                        Timeout = Millis(500, 6_000),
                    }),
            ],
            Faults =
            [
                // With all of the sweep's faults, few transactions would find a quorum in each of their shards.
                .. sweep.Faults.Where(fault => fault is not MembershipChanges && random.Chance(1, 2)),
                .. aimed.OfType<SimFault>(),
            ],
            Span = Millis(4_000, 9_000),
            EndsAsleep = true,
        };

        int Replicas() => losesQuorum ? 0 : new[] { 1, 2, 3, 3 }[random.Below(4)];

        TimeSpan Millis(long low, long high) => TimeSpan.FromMilliseconds(random.Between(low, high));

        SimFault? Maybe(int times, int of, SimFault fault) => random.Chance(times, of) ? fault : null;
    }

    // A transaction takes a dozen hops, so the links and disks of most runs are faster than the sweep's.
    internal static SimOptions OptionsOf(SimOptions sweep, Prng random)
    {
        int speed = random.Chance(1, 5) ? 1 : 5;
        return sweep with
        {
            Nodes = new[] { 3, 3, 4, 4, 5 }[random.Below(5)],
            Spares = 0,
            Shards = 1,
            ClusterGroup = true,
            DoorsAsk = true,
            Transactions = true,
            TickMilliseconds = 20,
            Raft = sweep.Raft with { ElectionTicks = 40 },
            MaxDelayMicros = Math.Max(200, sweep.MaxDelayMicros / speed),
            MaxSyncMicros = Math.Max(200, sweep.MaxSyncMicros / speed),
        };
    }

    internal static SimKeyspace KeyspaceOf<TParts>()
    {
        MachineKind kind = SimKinds.All.First(static known => known.Parts is TParts).Kind;
        return new(kind.Name, kind);
    }
}
