using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.Simulation;

namespace Quorate.DynamoDb.Simulation;

/// <summary>An available keyspace under partitions, pauses and wrong clocks. Some runs lose a site's data.</summary>
internal static class SiteScenario
{
    public static SimPlan Plan(ulong seed)
    {
        var random = new Prng(seed ^ 0x517E5);
        SimFault? loss = (seed % 4) switch
        {
            0 => new LostSites(),
            1 => new RestoredDisks { Interval = Millis(2_000, 4_000), Age = Millis(500, 4_000) },
            _ => null,
        };

        bool isHealthy = seed % 8 == 2;

        // Among at most four nodes, only one gets old disks.
        bool hasRegions = loss is not RestoredDisks && random.Chance(isHealthy ? 2 : 1, 5);
        int sites = hasRegions || random.Chance(1, 6) ? 2 : 3 + (random.Below(4) / 3);
        SimFault[] others =
        [
            new CrashNodes { Interval = Millis(2_000, 5_000), Down = Millis(200, 3_000), Outcome = SimCrash.Mixed },
            new SlowDisks { Interval = Millis(2_000, 4_000), Stall = Millis(200, 2_000) },
            new BrokenConnections(),
        ];
        SimFault[] faults = isHealthy
            ? [new Transfers { Interval = Millis(300, 1_500) }]
            :
            [
                new Partitions { Interval = Millis(2_000, 6_000), For = Millis(1_000, 5_000) },
                new Pauses { Interval = Millis(2_000, 5_000), For = Millis(500, 6_000) },
                .. others.Where(_ => random.Chance(1, 3)).Append(loss).OfType<SimFault>(),
            ];
        var options = new SimOptions();
        bool hasWeakWrites;
        return new()
        {
            Seed = seed,
            Options = options with
            {
                Nodes = hasRegions ? 6 : Math.Max(sites, 3 + random.Below(2)),
                Zones = hasRegions ? sites : 1,
                ClusterGroup = true,
                PlacesCopies = true,
                Streams = random.Chance(3, 4),
                TickMilliseconds = 20,
                RequestTicks = 150,
                Raft = options.Raft with { HeartbeatTicks = 5, ElectionTicks = 30 },
                FlushEntries = 50 + random.Below(400),
                Layout =
                [
                    new("sites", DynamoDbKind.Machine)
                    {
                        Sites = sites,
                        HasRegions = hasRegions,
                        Replicas = hasRegions ? 3 : 1,
                        Quorums = new(Write: (sites / 2) + 1, Read: 1),
                    },
                ],
            },
            Workloads =
            [
                new SiteUpdateWorkload
                {
                    IsHealthy = isHealthy,
                    LosesSites = loss is not null,
                    HasWeakWrites = hasWeakWrites = !(isHealthy && hasRegions) && random.Chance(1, 3),
                    Clients = 4 + random.Below(4),
                    Keys = 2 + random.Below(4),
                    ThinkMillis = 30 + random.Below(100),
                },
                new SiteWorkload
                {
                    Sites = sites,
                    LosesSites = loss is not null,
                    HasCounters = random.Chance(2, 3),
                    Clients = 5 + random.Below(6),
                    Keys = 3 + random.Below(8),
                    ThinkMillis = 30 + random.Below(100),
                },
            ],
            Faults =
            [
                // A write with W = 1 loses to later ones if its only site stops before passing it on.
                new ClockJumps { Interval = Millis(700, 4_000), KeepsMembersRunning = isHealthy && hasWeakWrites },
                .. faults,
            ],
            Span = Millis(8_000, 12_000),
            HealWithin = TimeSpan.FromSeconds(60),
        };

        TimeSpan Millis(long low, long high) => TimeSpan.FromMilliseconds(random.Between(low, high));
    }
}
