using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Simulation;

/// <summary>
/// One cluster has a keyspace of every kind and shape, each with its own clients. Meanwhile transactions span the
/// keyspaces, an operator takes backups, and shards split and move.
/// </summary>
internal static class EverythingScenario
{
    public static SimPlan Plan(ulong seed)
    {
        var random = new Prng(seed ^ 0xE7E21);
        ImmutableArray<SimShape> shapes = [.. SimKinds.All.SelectMany(kind => kind.Shapes(random))];
        ImmutableArray<SimKeyspace> layout = [.. shapes.Select(static shape => shape.Keyspace)];

        // Conflicts between transfers would take most of the run's time, so the bank has many accounts.
        var bank = new BankWorkload
        {
            Keyspaces = [.. layout.Where(HasAccounts).Select(static keyspace => keyspace.Name)],
            Events = layout.First(static one => one.Shards == 1 && PartsOf(one) is ISimEvents).Name,
            Clients = 2,
            Keys = 12,
            ThinkMillis = 200,
            Timeout = Millis(2_000),
        };

        // A backup needs every shard, so each run has few faults, and they are short.
        SimFault[] faults =
        [
            new CrashNodes { Interval = Millis(2_000), Down = Millis(1_000), Outcome = SimCrash.Mixed },
            new CrashInIo { Interval = Millis(2_500), WithinChanges = 1 + random.Below(100) },
            new CrashInSteps { Percent = 3, Down = Millis(700) },
            new CrashInTransactions { Interval = Millis(2_000), Down = Millis(700) },
            new Partitions { Interval = Millis(2_000), For = Millis(1_500) },
            new Pauses { Interval = Millis(1_500), For = Millis(2_500) },
            new DiskErrors { Interval = Millis(2_500) },
            new FullDisks { Interval = Millis(2_000), For = Millis(2_000) },
            new SlowDisks { Interval = Millis(1_500), Stall = Millis(1_500) },
            new ClockJumps { Interval = Millis(1_500), HitsOneNode = shapes.Any(static one => one.NeedsRightClocks) },
            new TransactionMessages { PerMille = 10, RepeatPerMille = 10, Longest = Millis(1_500) },
            new BrokenConnections { RequestPercent = 2, AnswerPercent = 4 },
        ];
        var options = new SimOptions();
        return new()
        {
            Seed = seed,
            Options = options with
            {
                Nodes = random.Chance(1, 5) ? 5 : 4,
                Zones = layout.Max(static one => one.HasRegions ? one.Sites : 1),
                Layout = layout,
                ClusterGroup = true,
                PlacesCopies = true,
                Transactions = true,
                Streams = random.Chance(3, 4),
                Buggify = random.Chance(1, 4),
                TickMilliseconds = 40,
                RequestTicks = 75,
                Raft = options.Raft with { HeartbeatTicks = 4, ElectionTicks = 16 },
                LogRetainBytes = 4_000,
                FlushEntries = 50 + random.Below(400),
            },
            Workloads =
            [
                new EtcdWorkload { Clients = 2, ThinkMillis = 400, Patience = Millis(2_000) },
                .. WorkloadsOf(shapes),
                bank,
                new BackupWorkload { Bank = bank, Clients = 1 },
            ],
            Faults =
            [
                new GroupSplits { Interval = Millis(1_800) },
                new VolumeMoves { Interval = Millis(1_500), MovesAllShards = true },
                .. faults.OrderBy(_ => random.Next()).Take(2 + random.Below(3)),
            ],
            Span = TimeSpan.FromSeconds(5),
            HealWithin = TimeSpan.FromSeconds(90),
            NeedsEveryWorkload = true,
        };
    }

    // Shards are numbered in the order of their creation, and the sites of a keyspace follow its first shard.
    private static IEnumerable<SimWorkload> WorkloadsOf(ImmutableArray<SimShape> shapes)
    {
        ulong next = ShardId.First.Value + 1;
        foreach (SimShape shape in shapes)
        {
            yield return shape.Workload(new(next));
            next += (ulong)(shape.Keyspace.Shards + shape.Keyspace.Sites);
        }
    }

    private static bool HasAccounts(SimKeyspace keyspace) =>
        keyspace.Kind.Id == Catalog.KeyValue.Id || (keyspace.CacheBytes == 0 && PartsOf(keyspace) is ISimValues);

    private static ISimParts? PartsOf(SimKeyspace keyspace) => SimKinds.Of(keyspace.Kind.Id).Parts;

    private static TimeSpan Millis(long millis) => TimeSpan.FromMilliseconds(millis);
}
