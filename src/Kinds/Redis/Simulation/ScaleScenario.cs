using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// All of scale-out at once: 5 to 9 nodes in zones hold ten groups and more, which are moved and split while members join, are emptied, removed and lost, and nodes die between any two
/// steps. In half of the runs machines are gone for good; in the others keyspaces may have a single copy, and any member may be removed.
/// </summary>
internal static class ScaleScenario
{
    private const int Keyspaces = 3;

    public static SimPlan Plan(ulong seed)
    {
        var random = new Prng(seed ^ 0x5CA1E);
        int groups = 3 + random.Below(3);
        bool losesMachines = random.Chance(1, 2);
        bool hasLongOutage = random.Chance(1, 100);
        SimFault[] some =
        [
            new CrashInSteps { Percent = 2 + random.Below(10), Down = Millis(random.Chance(1, 2) ? 700 : 4_000) },
            new CrashNodes { Interval = Millis(5_000), Down = Millis(random.Chance(1, 2) ? 700 : 4_000) },
            new CrashInIo { Interval = Millis(2_000), WithinChanges = 1 + random.Below(40) },
            new ZoneOutages { Interval = Millis(8_000), Down = Millis(5_000) },
            new InterruptedSnapshots { Percent = 2 + random.Below(10) },
            new FullDisks { Interval = Millis(5_000), For = Millis(4_000) },
            new LeaderIsolation { Interval = Millis(4_000), For = Millis(1_200) },
            new Pauses { Interval = Millis(5_000), For = Millis(3_000) },
            new Transfers { Interval = Millis(1_500) },
            new LossyNetwork { DropPercent = random.Below(5), DuplicatePercent = 10, MaxDelay = Millis(400) },
            new BrokenConnections { RequestPercent = random.Below(4), AnswerPercent = random.Below(6) },
        ];
        SimFault[] faults =
        [
            new PlacementWishes { Interval = Millis(random.Between(500, 2_000)), WantsOne = !losesMachines },
            new MemberRequests { Interval = Millis(1_000), LosesMachines = losesMachines },
            new GroupSplits { Interval = Millis(random.Between(500, 2_000)) },
            .. some.Where(_ => random.Chance(2, 5)),
        ];
        return new()
        {
            Seed = seed,
            Options = new()
            {
                Nodes = 5 + random.Below(3),
                Spares = 2,
                Keyspaces = Keyspaces,
                KeyspaceKind = RedisKind.Machine,
                KeyspaceGroups = groups,
                ClusterGroup = true,
                PlacesCopies = true,
                Streams = random.Chance(1, 2),
                LogRetainBytes = 4_000,
                FlushEntries = 20 + random.Below(80),
                MaxJobMicros = random.Chance(1, 2) ? 20_000 : 200_000,
                Buggify = random.Chance(1, 4),
                Raft = new() { HeartbeatTicks = 5, ElectionTicks = 50, MaxAppendBytes = 4096, MaxInflightMessages = 1 + random.Below(8), MaxInflightBytes = 16 * 1024 },
            },
            Workloads =
            [
                new AppendWorkload { Shard = ShardId.First, Clients = 3, Keys = 2, ThinkMillis = hasLongOutage ? 600 : 120 },
                RedisScenario.AnyClients(random) with { Clients = 5 + random.Below(4) },
            ],
            Faults = hasLongOutage ? [new ClusterGroupOutage { At = Millis(random.Between(2_000, 8_000)), For = TimeSpan.FromMinutes(2) }, .. faults] : [.. faults],
            Span = TimeSpan.FromSeconds(hasLongOutage ? 135 : 15),
            HealWithin = TimeSpan.FromSeconds(60),
            FewestPerMinute = 1, // A group with one copy stands still while its node is away.
        };
    }

    private static TimeSpan Millis(long millis) => TimeSpan.FromMilliseconds(millis);
}
