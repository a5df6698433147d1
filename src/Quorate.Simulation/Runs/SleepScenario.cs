using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>
/// Groups with so few clients that each sleeps most of the time, and soon has all it knows in files that are closed. What wakes a group (a request, a lost leader, a member that is back, a snapshot that
/// another one needs, a copy that moves) comes to it in that state, and while it gets there, with power cuts at any moment. In the end all of them sleep again.
/// </summary>
internal static class SleepScenario
{
    private const int Groups = 6;

    public static SimPlan Plan(ulong seed)
    {
        var random = new Prng(seed ^ 0x51EE9);
        bool haveCopiesThatMove = random.Chance(1, 2);
        SimFault[] all =
        [
            new CrashLeader { Interval = Millis(3_000), Down = Millis(1_500) },
            new CrashNodes { Interval = Millis(3_000), Down = Millis(1_500) },
            new CrashInIo { Interval = Millis(2_000), WithinChanges = 1 + random.Below(30) },
            new LeaderIsolation { Interval = Millis(3_000), For = Millis(2_000) },
            new Partitions { Interval = Millis(3_000), For = Millis(2_000) },
            new Pauses { Interval = Millis(4_000), For = Millis(2_000) },
            new Transfers { Interval = Millis(1_500) },
            new Resets { Interval = Millis(1_500) },
            new LossyNetwork { DropPercent = 5, DuplicatePercent = 10, MaxDelay = Millis(400) },
        ];
        var options = new SimOptions
        {
            Nodes = random.Chance(2, 3) ? 3 : 5,
            Shards = haveCopiesThatMove ? 1 : Groups,
            Keyspaces = haveCopiesThatMove ? Groups : 0,
            ClusterGroup = haveCopiesThatMove,
            Streams = random.Chance(1, 2),
            FlushEntries = 20,
            LogRetainBytes = 2_000,
            RestTicks = random.Between(1, 60),
            FlushAsleepTicks = random.Between(20, 120),
            Raft = new() { HeartbeatTicks = 5, ElectionTicks = 50, MaxAppendBytes = 4096, MaxInflightMessages = 4, MaxInflightBytes = 16 * 1024 },
        };
        return new()
        {
            Seed = seed,
            Options = options,
            Workloads = haveCopiesThatMove
                ? [.. Enumerable.Range(2, Groups).Select(shard => ClientOf(new((ulong)shard), seed))]
                : [new RegisterWorkload { Clients = 4, Keys = Groups, ThinkMillis = 1_500, PaddingBytes = 100 }],
            Faults =
            [
                .. all.Where(_ => random.Chance(1, 2)),
                .. haveCopiesThatMove ? [new PlacementChanges { Interval = Millis(1_000) }] : ImmutableArray<SimFault>.Empty,
            ],
            Span = TimeSpan.FromSeconds(20),
            HealWithin = TimeSpan.FromSeconds(100),
            EndsAsleep = true,
        };
    }

    // With one stream, all clients ask the same node at the same few moments, and the faults can fail every request.
    // The recorded seeds and those of planted bugs are smaller, and keep their runs.
    private static RegisterWorkload ClientOf(ShardId shard, ulong seed) => new()
    {
        Shard = shard,
        Clients = 1,
        Keys = 2,
        ThinkMillis = 2_000,
        PaddingBytes = 100,
        StreamName = seed >= 1_000_000 ? $"register of {shard}" : null,
    };

    private static TimeSpan Millis(long millis) => TimeSpan.FromMilliseconds(millis);
}
