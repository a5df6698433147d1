using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>
/// Everything that could make one request of a connection overtake another: mixed sizes, throttling, refusals,
/// forwarding, changes of leader, and frames that arrive after their request has timed out.
/// </summary>
internal static class OrderScenario
{
    public static SimPlan Plan(ulong seed)
    {
        var random = new Prng(seed ^ 0x02DE2);
        SimFault[] all =
        [
            new Transfers { Interval = Millis(900) },
            new CrashLeader { Interval = Millis(3_000), Down = Millis(500) },
            new LeaderIsolation { Interval = Millis(2_500), For = Millis(2_000) },
            new Partitions { Interval = Millis(3_000), For = Millis(1_500) },
            new LossyNetwork { DropPercent = random.Below(5), DuplicatePercent = 10, MaxDelay = Millis(2_500) },
        ];
        return new()
        {
            Seed = seed,
            Options = new()
            {
                Nodes = random.Chance(1, 6) ? 1 : 3,
                Keyspaces = 1,
                KeyspaceKind = KafkaKind.Machine,
                Level = random.Chance(1, 5)
                    ? FeatureLevel.Released.Last(static level => level < FeatureLevel.OrderedForwarding)
                    : FeatureLevel.Newest,
                Streams = random.Chance(1, 2),
                Buggify = random.Chance(1, 3),
                RequestTicks = random.Chance(1, 2) ? 80 : 700,
                MaxEntryBytes = random.Chance(1, 2) ? 4_096 : 256 * 1024,
                MaxWaitingBytes = random.Chance(1, 3) ? 150_000 : 8_000_000,
                SlowedWriteBytes = random.Chance(1, 2) ? 20_000 : 1_000_000,
                SlowJobMicros = random.Chance(1, 2) ? 0 : 2_000_000,
                MaxJobMicros = random.Chance(1, 2) ? 20_000 : 400_000,
                LogRetainBytes = 512 * 1024,
                SnapshotChunkBytes = 64 * 1024,
                Wal = new() { SegmentBytes = 1024 * 1024, SpareSegments = 1, MaxSegmentsBehind = 3 },
                Engine = new() { MemTableBytes = 256 * 1024, FileBytes = 512 * 1024, Level1Bytes = 4 * 1024 * 1024 },
                Raft = new() { HeartbeatTicks = 5, ElectionTicks = 30 },
            },
            Workloads =
            [
                new KafkaOrderWorkload
                {
                    Clients = 3,
                    Keys = 1 + random.Below(2),
                    ThinkMillis = 60 + random.Below(100),
                    LargePercent = 2 + random.Below(12),
                    Patience = Millis(20_000), // The connection outlasts the timeouts of its requests.
                },
            ],
            Faults = [.. all.Where(_ => random.Chance(1, 2))],
            Span = TimeSpan.FromSeconds(8),
        };
    }

    private static TimeSpan Millis(long millis) => TimeSpan.FromMilliseconds(millis);
}
