namespace Quorate.Simulation;

internal static partial class NarrowScenarios
{
    /// <summary>Replicas that leave nodes and come back, with power cuts between any two steps, and an operator who changes the members meanwhile.</summary>
    public static SimPlan Placements(ulong seed)
    {
        SimPlan plan = Plan(
            seed, 0x97ACE,
            static random => new()
            {
                Nodes = 3 + random.Below(3),
                Spares = 3,
                Keyspaces = 2,
                ClusterGroup = true,
                LogRetainBytes = 4_000,
                FlushEntries = 20 + random.Below(80),
                MaxJobMicros = random.Chance(1, 2) ? 20_000 : 200_000,
                Buggify = random.Chance(1, 3),
            },
            static random =>
            [
                new PlacementChanges { Interval = Millis(random.Between(150, 600)) },
                .. Some(
                    random,
                    new MemberRequests { Interval = Millis(1_000) },
                    new CrashNodes { Interval = Millis(2_500), Down = Millis(700) },
                    new CrashInIo { Interval = Millis(700), WithinChanges = 1 + random.Below(40) },
                    new LeaderIsolation { Interval = Millis(2_500), For = Millis(1_200) },
                    new Transfers { Interval = Millis(1_500) },
                    new LossyNetwork { DropPercent = random.Below(5), DuplicatePercent = 10, MaxDelay = Millis(400) }),
            ]);
        return plan with
        {
            Workloads =
            [
                new RegisterWorkload { Shard = new(2), Clients = 4, Keys = 2, ThinkMillis = 40, PaddingBytes = 100 },
                new RegisterWorkload { Shard = new(3), Clients = 2, Keys = 2, ThinkMillis = 80, PaddingBytes = 200 },
            ],
        };
    }

    /// <summary>As <see cref="Planner"/>, and in half of the seeds keyspaces are tied to labels and untied.</summary>
    public static SimPlan PlannerWithLabels(ulong seed)
    {
        SimPlan plan = Planner(seed);
        return plan with { Options = plan.Options with { HasLabels = seed % 4 >= 2 } };
    }

    /// <summary>
    /// A cluster that places copies by itself, in zones, with fewer copies than nodes: members come, leave, are emptied, get lost and return, and nodes die between any two steps of a move.
    /// </summary>
    public static SimPlan Planner(ulong seed)
    {
        SimPlan plan = Plan(
            seed, 0x914A,
            static random => new()
            {
                Nodes = 5 + random.Below(3),
                Spares = 2,
                Keyspaces = 5,
                ClusterGroup = true,
                PlacesCopies = true,
                LogRetainBytes = 4_000,
                FlushEntries = 20 + random.Below(80),
                MaxJobMicros = random.Chance(1, 2) ? 20_000 : 200_000,
                Buggify = random.Chance(1, 4),
            },
            static random =>
            [
                new PlacementWishes { Interval = Millis(random.Between(300, 1_500)) },
                .. Some(
                    random,
                    new MemberRequests { Interval = Millis(1_500) },
                    new CrashNodes { Interval = Millis(3_000), Down = Millis(random.Chance(1, 2) ? 700 : 4_000) },
                    new CrashInIo { Interval = Millis(1_000), WithinChanges = 1 + random.Below(40) },
                    new LeaderIsolation { Interval = Millis(3_000), For = Millis(1_200) },
                    new Transfers { Interval = Millis(1_500) },
                    new LossyNetwork { DropPercent = random.Below(5), DuplicatePercent = 10, MaxDelay = Millis(400) }),
            ]);
        return plan with
        {
            Workloads =
            [
                new RegisterWorkload { Shard = new(2), Clients = 4, Keys = 2, ThinkMillis = 40, PaddingBytes = 100 },
                new RegisterWorkload { Shard = new(4), Clients = 2, Keys = 2, ThinkMillis = 80, PaddingBytes = 200 },
            ],
            Span = TimeSpan.FromSeconds(12),
        };
    }
}
