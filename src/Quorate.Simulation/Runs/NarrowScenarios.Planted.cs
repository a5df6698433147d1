using Quorate.Checking.Disk;

namespace Quorate.Simulation;

/// <summary>Weak spots that the other scenarios do not touch.</summary>
internal static partial class NarrowScenarios
{
    /// <summary>All of etcd's KV service on few keys, with flushes and compactions all the time, and little that goes wrong.</summary>
    public static SimPlan Store(ulong seed) => Plan(
        seed, 0x5702E,
        static random => new()
        {
            FlushEntries = 10 + random.Below(30),
            LogRetainBytes = 2_000,
            Engine = new() { MemTableBytes = 16 * 1024, BlockBytes = 512, FileBytes = 4 * 1024, Level0Files = 2, Level1Bytes = 8 * 1024, ManifestBytes = 4096 },
        },
        static random => Some(
            random,
            new Transfers { Interval = Millis(1_500) },
            new CrashNodes { Interval = Millis(2_500), Down = Millis(1_500) })) with
    {
        Workloads = [new EtcdWorkload { Clients = 5, Keys = 4, ThinkMillis = 15, PaddingBytes = 60 }],
    };

    /// <summary>Power cuts of nodes that campaign, on disks whose syncs are slow.</summary>
    public static SimPlan Candidates(ulong seed) => Plan(
        seed, 0xCA4D,
        static random => new() { MaxSyncMicros = random.Between(10_000, 30_000) },
        static _ =>
        [
            new CrashCandidates { KillPercent = 0, Down = Millis(100) },
            new CrashLeader { Interval = Millis(1_000), Down = Millis(300), KillPercent = 0 },
        ]);

    /// <summary>A disk that refuses a sync, a write or a read every second, on one to three nodes; now and then the power goes too.</summary>
    public static SimPlan Refusals(ulong seed) => Plan(
        seed, 0x2EF5,
        static random => new()
        {
            Nodes = 1 + random.Below(3),
            FlushEntries = 20 + random.Below(40),
            LogRetainBytes = 2_000,
            MaxSyncMicros = random.Between(1_000, 10_000),
            Wal = new() { SegmentBytes = 16 * 1024, SpareSegments = 1, MaxSegmentsBehind = 2 },
        },
        static random =>
        [
            new DiskErrors { Interval = Millis(800) },
            .. Some(random, new CrashNodes { Interval = Millis(1_500), Down = Millis(300), KillPercent = 50, Outcome = SimCrash.LoseUnsynced }),
        ]);
}
