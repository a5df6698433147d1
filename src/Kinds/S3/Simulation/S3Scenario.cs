using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.S3.Machine;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>The plans of the scenarios that run an S3 keyspace.</summary>
internal static class S3Scenario
{
    /// <summary>The sweep's sizes and faults, on at most five nodes.</summary>
    public static SimPlan Objects(ulong seed)
    {
        var random = new Prng(seed ^ 0x0B1EC75);
        SimPlan plan = SwarmScenario.Registers(seed);
        int nodes = Math.Min(plan.Options.Nodes, 5);
        return plan with
        {
            Options = WithKeyspace(plan.Options) with { Shards = 1, Spares = 0, Nodes = nodes },
            Workloads = Workloads(random),
            Faults =
            [
                // These changes remove members without a drain, which the administration API refuses.
                .. plan.Faults.Where(static fault => fault is not MembershipChanges),
                .. Some(random, new DirectoryErrors(), new BrokenConnections(), new LateRequests { PerMille = 50 }),
            ],
            Span = TimeSpan.FromSeconds(random.Between(5, 10)),
        };
    }

    /// <summary>Replicated volumes. A quarter of the runs has three fixed members, one with a bad disk.</summary>
    public static SimPlan Volumes(ulong seed)
    {
        var random = new Prng(seed ^ 0x701BE5);
        if (random.Chance(3, 4)) { return Moving(seed, random, new() { Nodes = 4 + random.Below(2) }); }
        SimFault damage = random.Below(3) switch
        {
            0 => new LostDisks { Interval = Millis(3_000) },
            1 => new BitRot { Interval = Millis(700) },
            _ => new LostFiles { Interval = Millis(1_500) },
        };
        return Plan(seed, random, new(), [damage]);
    }

    /// <summary>Coded volumes, on a cluster that has one member more than the code needs.</summary>
    public static SimPlan Erasure(ulong seed)
    {
        var random = new Prng(seed ^ 0xE2A5E);
        ErasureScheme code = random.Below(4) switch { 0 => new(4, 2), 1 => new(3, 2), _ => new(2, 1) };
        int nodes = code.Fragments + 1;
        return Moving(seed, random, new() { Nodes = nodes, Zones = random.Chance(1, 2) ? 1 : nodes, Erasure = code });
    }

    /// <summary>A quorum loss in a plan of the other scenarios, without their faults that destroy data.</summary>
    public static SimPlan Recovery(ulong seed) => QuorumLossScenario.Plan(seed, static drawn =>
    {
        SimPlan plan = (drawn % 4) switch { 0 => Erasure(drawn), 1 => Volumes(drawn), _ => Objects(drawn) };
        return plan with
        {
            Faults = plan.Faults.RemoveAll(static one => one is ChunkRot or DamageFault or LostDisks or MemberRequests),
        };
    });

    /// <summary>A bucket reports its objects to a keyspace with logs, which is sharded in half of the runs.</summary>
    public static SimPlan Notifications(ulong seed)
    {
        SimPlan sweep = SwarmScenario.Registers(seed);
        var random = new Prng(seed ^ 0xE7E275);
        var source = new SimKeyspace("s3", S3Kind.Machine)
        {
            Replicas = 3,
            Erasure = random.Chance(1, 4) ? new(2, 1) : default,
        };
        SimKeyspace target = TransactionScenario.KeyspaceOf<ISimEvents>() with
        {
            Replicas = random.Chance(1, 4) ? 1 : 3,
            Shards = random.Chance(1, 2) ? 1 : 3,
        };
        var workload = new S3NotificationWorkload
        {
            Source = source.Name,
            Target = target.Name,
            Clients = 2 + random.Below(3),
            HasMissingTarget = random.Chance(1, 3),
        };
        return sweep with
        {
            Options = TransactionScenario.OptionsOf(sweep.Options, random) with
            {
                Layout = [source, target],
                MaxWaitingBytes = 1_000_000, // The sweep's smallest queue would never admit a batch of events.
            },
            Workloads = [workload],
            Faults =
            [
                .. sweep.Faults.Where(fault => fault is not MembershipChanges && random.Chance(1, 2)),
                new CrashInTransactions { Interval = Millis(random.Between(1_000, 3_000)), Down = Millis(1_000) },
                .. Some(random, new TransactionMessages { PerMille = 30, RepeatPerMille = 30 }),
                .. target.Shards > 1 ? Some(random, new GroupSplits { Interval = Millis(2_000) }) : [],
            ],
            Span = Millis(random.Between(4_000, 8_000)),

            // The relay keeps asking for a destination that is missing.
            EndsAsleep = !workload.HasMissingTarget,
        };
    }

    /// <summary>A replicated and an erasure-coded keyspace, each with any workload.</summary>
    public static ImmutableArray<SimShape> Shapes(Prng random)
    {
        var keyspace = new SimKeyspace("s3", S3Kind.Machine) { Replicas = 3 };
        return
        [
            .. new[] { keyspace, keyspace with { Name = "s3-coded", Erasure = new(2, 1) } }.Zip(
                Workloads(random).Cast<S3Workload>(),
                static (one, workload) => new SimShape(
                    one, shard => workload with { Shard = shard, Clients = 2, ThinkMillis = 300 })),
        ];
    }

    // Undetected corruption together with a lost machine can exceed the redundancy, so a run has one of the two.
    private static SimPlan Moving(ulong seed, Prng random, SimOptions options) => Plan(
        seed, random, options with { Spares = 1, PlacesCopies = true },
        [
            random.Chance(1, 2)
                ? new MemberRequests { Interval = Millis(500), LosesMachines = true, RemovesLeaders = false }
                : new ChunkRot { Interval = Millis(random.Between(100, 600)) },
            new VolumeMoves { Interval = Millis(random.Between(400, 2_000)) },
            .. NarrowScenarios.Some(random, new PlacementWishes { WantsOne = false }),
            .. Some(random, new CrashInSteps { Down = Millis(700) }, new FullDisks { Interval = Millis(3_000) }),
        ]);

    private static SimPlan Plan(ulong seed, Prng random, SimOptions options, SimFault[] faults) => new()
    {
        Seed = seed,
        Options = WithKeyspace(options) with
        {
            Streams = random.Chance(1, 2),
            TickMilliseconds = 20,
            RequestTicks = 150,
            Raft = options.Raft with { HeartbeatTicks = 5, ElectionTicks = 30 },
            LogRetainBytes = 4_000,
            FlushEntries = 20 + random.Below(80),
            Buggify = random.Chance(1, 4),
            ScrubBytesPerSecond = faults.Any(static fault => fault is ChunkRot) ? 16 * 1024 : 0,
        },
        Workloads = Workloads(random),
        Faults =
        [
            .. faults,
            .. Some(
                random,
                new CrashNodes { Interval = Millis(2_500), Down = Millis(1_500), Outcome = SimCrash.Mixed },
                new CrashInIo { Interval = Millis(2_000), WithinChanges = 1 + random.Below(40) },
                new Partitions { Interval = Millis(3_000), For = Millis(2_000) },
                new Pauses { Interval = Millis(3_000), For = Millis(3_000) },
                new SlowDisks { Interval = Millis(2_000), Stall = Millis(2_000) },
                new BrokenConnections()),
        ],
        Span = TimeSpan.FromSeconds(7),
        HealWithin = TimeSpan.FromSeconds(60),
    };

    private static SimOptions WithKeyspace(SimOptions options) =>
        options with { Keyspaces = 1, KeyspaceKind = S3Kind.Machine, ClusterGroup = true };

    // Two of the four workloads, each with its own bucket.
    private static ImmutableArray<SimWorkload> Workloads(Prng random)
    {
        List<S3Workload> all =
            [new S3RegisterWorkload(), new S3CopyWorkload(), new S3UploadWorkload(), new S3ListingWorkload()];
        while (all.Count > 2) { all.RemoveAt(random.Below(all.Count)); }
        return
        [
            .. all.Select(workload => workload with
            {
                Clients = 2 + random.Below(3),
                Keys = 1 + random.Below(3),
                ThinkMillis = 80 + random.Below(200),
                IsVersioned = random.Chance(1, workload is S3ListingWorkload ? 2 : 5),
            }),
        ];
    }

    private static SimFault[] Some(Prng random, params SimFault[] faults) =>
        [.. faults.Where(_ => random.Chance(1, 3))];

    private static TimeSpan Millis(long millis) => TimeSpan.FromMilliseconds(millis);
}
