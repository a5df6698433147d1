using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Keyspaces of the kind redis under the sweep's faults: registers in one, in the other up to three kinds of clients of the Redis door, each with keys and a model of its own.
/// </summary>
internal static class RedisScenario
{
    private const int Kinds = 6;
    private const int Transactions = 1;
    private const int MaxClockErrorMillis = 1000;

    public static SimPlan Plan(ulong seed)
    {
        SimPlan plan = SwarmScenario.Registers(seed);
        var random = new Prng(seed ^ 0x4ED15);
        int first = random.Below(Kinds);
        ImmutableArray<SimWorkload> clients = [.. Enumerable.Range(0, 1 + random.Below(3)).Select(i => Create((first + (i * 2)) % Kinds, random) with { Shard = new(3) })];
        if (clients.Any(static one => one is RedisLockWorkload or RedisExpiryWorkload))
        {
            plan = WithMostClocksRight(plan);
            int error = plan.Faults.Any(static fault => fault is ClockJumps) ? MaxClockErrorMillis : 0;
            clients = [.. clients.Select(one => (RedisWorkload)one with { ClockErrorMillis = error })];
        }

        return plan with
        {
            Options = plan.Options with { Shards = 1, Keyspaces = 2, KeyspaceKind = RedisKind.Machine, Nodes = Math.Min(plan.Options.Nodes, 5) },
            Workloads = [SimKinds.Of(RedisKind.Machine.Id).Workload(new(2), random), .. clients],
            Faults = random.Chance(1, 2) ? [.. plan.Faults, new BrokenConnections { RequestPercent = random.Below(6), AnswerPercent = random.Below(10) }] : plan.Faults,
        };
    }

    /// <summary>
    /// The same clients in a keyspace with several groups, now and then through a door with an old idea of who has which slots. With one seed in three the cluster places the groups, each
    /// on a few nodes: any node is asked for any key, while copies move.
    /// </summary>
    public static SimPlan Spread(ulong seed)
    {
        SimPlan plan = seed % 3 == 2 ? Placed(seed) : SpreadEverywhere(seed);
        if (seed % 4 == 2)
        {
            if (seed % 8 == 6 && !plan.Options.PlacesCopies) { plan = WithSnapshotsOfLiveNodes(plan); }
            return plan with
            {
                Options = plan.Options with { Transactions = true, DoorsAsk = true, OldMapPercent = 0 },
                Workloads = [.. plan.Workloads, new RedisMessageWorkload { Clients = 4, ThinkMillis = 150 }],
            };
        }

        return AcrossSlots(plan, seed);
    }

    // Under the other faults, a subscriber's connection rarely lasts until its node needs a snapshot.
    private static SimPlan WithSnapshotsOfLiveNodes(SimPlan plan) => plan with
    {
        Options = new()
        {
            Keyspaces = 1,
            KeyspaceKind = RedisKind.Machine,
            KeyspaceGroups = plan.Options.KeyspaceGroups,
            FlushEntries = 10,
            LogRetainBytes = 200,
        },
        Faults = [new Partitions { Interval = TimeSpan.FromSeconds(4), For = TimeSpan.FromSeconds(4) }],
    };

    // Keys expire by the date, which is known only while most voters' clocks are right. One of three may jump.
    private static SimPlan WithMostClocksRight(SimPlan plan)
    {
        bool mayJump = plan.Options.Nodes >= 3 && !plan.Faults.Any(static fault => fault is MembershipChanges);
        SimFault[] others = [.. plan.Faults.Where(static fault => fault is not (ClockJumps or ClockDrift))];
        return plan with
        {
            Faults = mayJump && others.Length < plan.Faults.Length
                ? [.. others, new ClockJumps { Interval = TimeSpan.FromSeconds(3), HitsOneNode = true }]
                : [.. others],
        };
    }

    // Adds clients whose keys have no hash tag, with the faults that aim at two-phase commit.
    private static SimPlan AcrossSlots(SimPlan plan, ulong seed)
    {
        (var random, bool isUpgrading) = (new Prng(seed ^ 0xC2055), seed % 16 == 11);
        var others = (RedisWorkload)plan.Workloads[0];
        SimFault[] aimed =
        [
            new CrashInTransactions { Interval = TimeSpan.FromSeconds(3), Down = TimeSpan.FromSeconds(1) },
            new TransactionMessages { PerMille = 5 + random.Below(30), RepeatPerMille = 10 + random.Below(40) },
        ];
        RedisWorkload lists = Create(Transactions, random) with { Keys = 2 + random.Below(5) };
        SimFault[] faults = [.. aimed.Where(_ => random.Chance(1, 2))];
        RedisWorkload[] added = isUpgrading ? [lists] : [Mixed(random), Companion(lists, random)];
        if (seed % 8 == 1) { added[1] = new RedisRenameWorkload { Clients = 3 }; }
        if (seed % 4 == 0) { added = [new RedisOrderWorkload { Clients = 4 + random.Below(4), ThinkMillis = 100 }]; }
        return plan with
        {
            Options = plan.Options with
            {
                Transactions = true,
                Level = isUpgrading ? FeatureLevel.Released.Last(IsBeforeEffects) : plan.Options.Level,
            },
            Workloads =
            [
                .. plan.Workloads.Where(workload => !Array.Exists(added, one => one.Name == workload.Name)),
                .. added.Select(workload => workload with { Shard = others.Shard }),
            ],
            Faults = [.. plan.Faults, .. faults, .. isUpgrading ? [new Upgrade()] : Array.Empty<SimFault>()],
        };

        static bool IsBeforeEffects(int level) => level < FeatureLevel.CrossSlotEffects;
    }

    private static RedisMixedWorkload Mixed(Prng random) =>
        new() { Clients = 4 + random.Below(5), Keys = 1 + random.Below(2), ThinkMillis = 10 + random.Below(60) };

    private static RedisWorkload Companion(RedisWorkload lists, Prng random) => random.Below(3) switch
    {
        0 => lists,
        1 => new RedisTwinWorkload { Clients = 4, Keys = 1 + random.Below(2) },
        _ => new RedisQueueWorkload { Clients = 4, Keys = 3, PopsFromTwo = true, IsReversed = random.Chance(1, 2) },
    };

    private static SimPlan Placed(ulong seed)
    {
        SimPlan plan = NarrowScenarios.Planner(seed);
        var random = new Prng(seed ^ 0x91ACED);
        int first = random.Below(Kinds);
        return plan with
        {
            Options = plan.Options with { Keyspaces = 1, KeyspaceKind = RedisKind.Machine, KeyspaceGroups = 2 + random.Below(3) },
            Workloads = [.. Enumerable.Range(0, 1 + random.Below(2)).Select(i => InOneSlot(Create((first + (i * 2)) % Kinds, random)) with { Clients = 5 + random.Below(4) })],
            FewestPerMinute = 1, // A group with one copy stands still while its node is away.
        };
    }

    /// <summary>A plain keyspace with any clients, a sharded one with transactions across slots, and a cache.</summary>
    public static ImmutableArray<SimShape> Shapes(Prng random)
    {
        var keyspace = new SimKeyspace("redis", RedisKind.Machine);

        // The copy leaves the draws of the other kinds as they are.
        RedisWorkload across =
            random.Clone().Split(1).Chance(1, 2) ? new RedisTransactionWorkload() : new RedisMixedWorkload { Keys = 1 };
        return
        [
            Shape(keyspace, AnyClients(random)),
            Shape(keyspace with { Name = "redis-sharded", Shards = 2, Replicas = 3 }, across),
            Shape(keyspace with { Name = "redis-cache", Replicas = 3, CacheBytes = 4096 }, new RedisCacheWorkload()),
        ];

        static SimShape Shape(SimKeyspace keyspace, RedisWorkload workload) => new(keyspace, shard => workload with
        {
            Shard = shard,
            Clients = 2,
            ThinkMillis = 300,
            Patience = TimeSpan.FromSeconds(2),

            // A clock may jump, and a tick of that scenario is longer than the slack of a deadline.
            ClockErrorMillis = MaxClockErrorMillis,
        })
        {
            NeedsRightClocks = workload is RedisLockWorkload or RedisExpiryWorkload,
        };
    }

    /// <summary>Clients of any kind, for a keyspace with several groups.</summary>
    public static RedisWorkload AnyClients(Prng random) => InOneSlot(Create(random.Below(Kinds), random));

    private static RedisWorkload InOneSlot(RedisWorkload workload) => workload is RedisTransactionWorkload lists ? lists with { Prefix = "{t}" } : workload;

    private static SimPlan SpreadEverywhere(ulong seed)
    {
        SimPlan plan = Plan(seed);
        var random = new Prng(seed ^ 0x510757);
        return plan with
        {
            Options = plan.Options with { Keyspaces = 1, KeyspaceGroups = 2 + random.Below(4), OldMapPercent = random.Chance(1, 2) ? 30 : 0 },
            Workloads =
            [
                .. plan.Workloads.OfType<RedisWorkload>().Select(static workload => InOneSlot(workload) with { Shard = new(2), Clients = workload.Clients + 3 }),
            ],
            FewestPerMinute = 1, // Nobody else has registers here.
        };
    }

    /// <summary>The same while an operator splits the groups, under whatever faults there are: between any two steps, with nodes that lag, with those that get snapshots instead of the log, and while copies move.</summary>
    public static SimPlan Splits(ulong seed)
    {
        SimPlan plan = Spread(seed);
        var random = new Prng(seed ^ 0x59117);
        return plan with
        {
            Options = plan.Options with { ClusterGroup = true, KeyspaceGroups = 2 + random.Below(2), OldMapPercent = 0, DoorsAsk = true }, // Maps grow old by themselves.
            Faults =
            [
                .. plan.Faults.Where(fault => fault is not MembershipChanges || random.Chance(1, 4)), // A group whose members change is not split.
                new GroupSplits { Interval = TimeSpan.FromMilliseconds(random.Between(200, 1_500)) },
                .. seed >= 1_000_000 && plan.Options.PlacesCopies ? [Automatic(random)] : Array.Empty<SimFault>(),
            ],
            Span = plan.Span + TimeSpan.FromSeconds(10),
        };
    }

    /// <summary>The same, but half of the later seeds begin with one shard.</summary>
    public static SimPlan SplitsOrConversion(ulong seed)
    {
        (SimPlan plan, var random) = (Splits(seed), new Prng(seed ^ 0xC0417));
        if (seed < ConversionPlans.FirstSeed || random.Chance(1, 2)) { return plan; }
        return plan with
        {
            Options = plan.Options with { KeyspaceGroups = 1 },
            Workloads =
            [
                .. plan.Workloads.Select(
                    static one => one is RedisOrderWorkload order ? order with { ScansFromStart = true } : one),
                new RedisGrowthWorkload { Clients = 4, ThinkMillis = 30 },
            ],
            Faults = [.. plan.Faults, new Conversions { Interval = TimeSpan.FromSeconds(random.Between(2, 8)) }],
        };
    }

    // Smaller seeds keep their runs.
    private static AutomaticSplits Automatic(Prng random) =>
        new() { Policy = new(Bytes: random.Chance(1, 3) ? 0 : random.Between(50, 500), BytesPerSecond: 50) };

    private static RedisWorkload Create(int kind, Prng random)
    {
        RedisWorkload workload = kind switch
        {
            0 => new RedisQueueWorkload(),
            Transactions => new RedisTransactionWorkload { ListSize = 20 + random.Below(40) },
            2 => new RedisLockWorkload(),
            3 => new RedisPipelineWorkload { ListSize = 40 + random.Below(100) },
            4 => new RedisExpiryWorkload(),
            _ => new RedisScoreWorkload { SetSize = 20 + random.Below(60) },
        };
        return workload with
        {
            Clients = 2 + random.Below(6),
            Keys = 1 + random.Below(4),
            ThinkMillis = 20 + random.Below(120),
            Patience = TimeSpan.FromMilliseconds(random.Between(500, 8_000)),
        };
    }
}
