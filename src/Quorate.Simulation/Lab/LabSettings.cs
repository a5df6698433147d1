using System.Collections.Immutable;
using Quorate.Checking.Live;
using Quorate.Raft;

namespace Quorate.Simulation.Lab;

/// <summary>What a run of the lab begins with. With its steps it is all that the run depends on.</summary>
public sealed record LabSettings
{
    /// <summary>Where all randomness comes from. Default: 1.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>Nodes. Default: 3.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>Links take 50 to 150 ms and all else waits accordingly, so that people can see messages. Default: false, as in a data centre.</summary>
    public bool HasSlowTimers { get; init; }

    /// <summary>Clients that take a lock in turns are there too. Default: false.</summary>
    public bool HasLocks { get; init; }

    /// <summary>Wrong ways of other systems that are put around the product. Default: none.</summary>
    public ImmutableArray<LabModel> Models { get; init; } = [];

    /// <summary>What the clients do at first.</summary>
    public LoadSettings Load { get; init; } = new();

    internal SimOptions ToOptions()
    {
        var options = new SimOptions
        {
            Nodes = Nodes,
            DisksForget = Models.Contains(LabModel.DisksThatOnlySay),
            LogRetainBytes = 64 * 1024,
            FlushEntries = 2_000,
        };
        return !HasSlowTimers ? options : options with
        {
            MinDelayMicros = 50_000,
            MaxDelayMicros = 150_000,
            Raft = new RaftOptions { HeartbeatTicks = 50, ElectionTicks = 300, MaxAppendBytes = 4096, MaxInflightMessages = 16, MaxInflightBytes = 16 * 1024 },
        };
    }

    /// <summary>Where the clients of the lock get it; null: there are none.</summary>
    internal ILockService? ToLocks(SimCluster cluster)
    {
        int seconds = HasSlowTimers ? 12 : 6;
        return Models.Contains(LabModel.ExpiryByWallClock) ? new WallClockLock(cluster, seconds) : HasLocks ? new LeaseLock(cluster, LabLocks.Clients, seconds) : null;
    }
}

/// <summary>Something that other systems do and this one does not. It is put around the product, never into it.</summary>
/// <param name="Name">In files and requests.</param>
/// <param name="Sentence">For people.</param>
public sealed record LabModel(string Name, string Sentence)
{
    /// <summary>See its sentence.</summary>
    public static readonly LabModel AnswersAtOnce = new(
        "answers-at-once", "The leader acknowledges a write at once and replicates it asynchronously.");

    /// <summary>See its sentence.</summary>
    public static readonly LabModel DisksThatOnlySay = new(
        "disks-that-only-say", "Disks ignore fsync and flush once per second, so a power loss discards recent writes.");

    /// <summary>See its sentence.</summary>
    public static readonly LabModel ExpiryByWallClock = new(
        "expiry-by-wall-clock", "Locks expire by the wall clock of the member that receives the request.");

    /// <summary>All there are.</summary>
    public static readonly ImmutableArray<LabModel> All = [AnswersAtOnce, DisksThatOnlySay, ExpiryByWallClock];
}
