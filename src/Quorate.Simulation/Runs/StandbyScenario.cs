using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Simulation;

/// <summary>
/// A cluster with a standby region. Two of three runs lose the first region under load, and no transfer of the bank may
/// be half applied afterwards, and no object may lack a chunk. In the others the regions switch roles, which must lose
/// nothing.
/// </summary>
internal static class StandbyScenario
{
    private const ulong FirstSpreadSeed = 100_000_000;

    public static SimPlan Plan(ulong seed) => seed >= FirstSpreadSeed ? Spread(Choose(seed)) : Choose(seed);

    // The region gets up to two more members, its replicas move, and a member may be lost with the first region.
    private static SimPlan Spread(SimPlan plan)
    {
        var random = new Prng(plan.Seed ^ 0x5B4EAD);
        int standbys = plan.Options.Spares + random.Below(3);
        return plan with
        {
            Options = plan.Options with { Spares = standbys, DistributesStandby = true },
            Faults = plan.Faults is [QuorumLoss loss]
                ? [loss with
                {
                    Before = loss.Before.Add(new StandbyMoves()),
                    NotBefore = TimeSpan.FromSeconds(4),
                    MayLoseStandby = standbys > 2 && loss is { Bank: not null, OldRegion: null },
                }]
                : plan.Faults.Add(new StandbyMoves()),
        };
    }

    private static SimPlan Choose(ulong seed) =>
        seed % 12 == 0 ? OfAllKinds(seed)
        : seed % 3 == 0 ? WithSwitches(seed)
        : seed % 7 is 1 or 4 or 6 ? WithLossOfChunks(seed)
        : WithLoss(seed);

    private static SimPlan OfAllKinds(ulong seed)
    {
        SimPlan plan = EverythingScenario.Plan(seed);
        return plan with
        {
            Options = plan.Options with { Spares = plan.Options.Nodes, HasStandby = true },
            Faults = [.. plan.Faults.Where(static fault => fault is not VolumeMoves), new RegionSwitches()],
        };
    }

    private static SimPlan WithSwitches(ulong seed)
    {
        SimPlan plan = Bank(seed, standbys: 3);
        return plan with
        {
            Workloads =
            [
                .. plan.Workloads,
                new ListTransactionWorkload { Keyspaces = ((BankWorkload)plan.Workloads[0]).Keyspaces, Clients = 2 },
            ],
            Faults = [.. plan.Faults, new RegionSwitches()],
            EndsAsleep = true,
        };
    }

    private static SimPlan WithLoss(ulong seed)
    {
        SimPlan plan = Bank(seed, standbys: 1 + (int)(seed / 3 % 3));
        var bank = (BankWorkload)plan.Workloads[0];
        OldRegion? old = seed % 5 == 4 ? (OldRegion)(seed / 45 % 3) : null;
        return plan with
        {
            Options = plan.Options with { StartWaitTicks = QuorumLossScenario.StartWaitTicks(plan.Options) },
            Faults = [new QuorumLoss { Before = plan.Faults, LosesWrites = true, Bank = bank, OldRegion = old }],
            Span = TimeSpan.FromSeconds(12),
            LosesWrites = true,
        };
    }

    // The region has enough members for each erasure code, and sometimes more than a volume keeps after the takeover.
    private static SimPlan WithLossOfChunks(ulong seed)
    {
        var random = new Prng(seed ^ 0xC4A2C5);
        int standbys = 1 + random.Below(4);
        SimShape[] shapes =
        [
            .. SimKinds.All.Where(static kind => kind.Kind.Volumes is not null).SelectMany(kind => kind.Shapes(random))
                .Where(shape => shape.Keyspace.Erasure.Data <= standbys),
        ];
        SimPlan plan = Bank(seed, standbys);
        ImmutableArray<SimFault> faults =
            plan.Faults.RemoveAll(static fault => fault is CrashInTransactions or TransactionMessages or GroupSplits);
        return plan with
        {
            Options = plan.Options with
            {
                Layout = [.. shapes.Select(static shape => shape.Keyspace)],
                Transactions = false,
                StartWaitTicks = QuorumLossScenario.StartWaitTicks(plan.Options),
            },
            Workloads =
            [
                .. shapes.Select(static (shape, i) =>
                    shape.Workload(new(ShardId.First.Value + 1 + (ulong)i)) with { Clients = 4 }),
            ],
            Faults = [new QuorumLoss { Before = faults, LosesWrites = true, NotBefore = TimeSpan.FromSeconds(4) }],
            Span = TimeSpan.FromSeconds(12),
            LosesWrites = true,
        };
    }

    private static SimPlan Bank(ulong seed, int standbys)
    {
        var random = new Prng(seed ^ 0x57A9DB);
        ImmutableArray<SimKeyspace> layout =
        [
            new("red", Catalog.KeyValue) { Replicas = 1 + random.Below(3) },
            new("green", Catalog.KeyValue) { Replicas = random.Chance(1, 2) ? 0 : 3 },
            TransactionScenario.KeyspaceOf<ISimValues>() with { Shards = 2 },
        ];
        SimFault[] faults =
        [
            new CrashNodes { Interval = Millis(2_000), Down = Millis(1_000), Outcome = SimCrash.Mixed },
            new CrashInIo { Interval = Millis(2_500), WithinChanges = 1 + random.Below(100) },
            new CrashInTransactions { Interval = Millis(2_000), Down = Millis(700) },
            new Partitions { Interval = Millis(2_000), For = Millis(1_500) },
            new Pauses { Interval = Millis(1_500), For = Millis(1_500) },
            new DiskErrors { Interval = Millis(2_500) },
            new SlowDisks { Interval = Millis(1_500), Stall = Millis(1_500) },
            new SlowLinks(),
            new TransactionMessages { PerMille = 10, RepeatPerMille = 10, Longest = Millis(1_500) },
            new GroupSplits { Interval = Millis(1_500) },
        ];
        var options = new SimOptions();
        return new()
        {
            Seed = seed,
            Options = options with
            {
                Spares = standbys,
                HasStandby = true,
                Layout = layout,
                ClusterGroup = true,
                PlacesCopies = true,
                Transactions = true,
                Streams = random.Chance(3, 4),
                Buggify = random.Chance(1, 4),
                TickMilliseconds = 20,
                Raft = options.Raft with { HeartbeatTicks = 5, ElectionTicks = 30 },
                LogRetainBytes = random.Chance(1, 3) ? 4_000 : 64_000,
            },
            Workloads =
            [
                new BankWorkload
                {
                    Keyspaces = [.. layout.Select(static keyspace => keyspace.Name)],
                    Clients = 4,
                    Keys = 12,
                    ThinkMillis = 60,
                    Timeout = Millis(2_000),
                },
            ],
            Faults = [.. faults.OrderBy(_ => random.Next()).Take(1 + random.Below(3))],
            Span = TimeSpan.FromSeconds(6),
            HealWithin = TimeSpan.FromSeconds(90),
        };
    }

    private static TimeSpan Millis(long millis) => TimeSpan.FromMilliseconds(millis);
}
