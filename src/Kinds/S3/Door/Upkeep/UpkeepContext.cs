using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine;

namespace Quorate.S3.Door.Upkeep;

/// <summary>What the keepers and collectors of a member share. Thread-safe.</summary>
internal sealed class UpkeepContext(
    INodeClient node, ChunkService chunks, DoorScheduler scheduler, S3Limits limits, INodeLog log)
{
    /// <summary>How often idle workers look for work. Looking reads only memory.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);

    private readonly long _started = scheduler.GetTimestamp();

    public INodeClient Node => node;

    public ChunkService Chunks => chunks;

    public DoorScheduler Scheduler => scheduler;

    public S3Limits Limits => limits;

    public INodeLog Log => log;

    public ShardClient Shards { get; } = S3Queries.ClientOf(node);

    public VolumeClient Volumes { get; } = new(node);

    /// <summary>Asks the other members.</summary>
    public ReplicaClient Replicas { get; } = new(node);

    public IndexClient Index { get; } = new(node);

    public UpkeepCounters Counters { get; } = new();

    /// <summary>Limits the repairs of all volumes together.</summary>
    public RateLimit RepairRate { get; } = new();

    /// <summary>The monotonic time since the start.</summary>
    public TimeSpan Now => scheduler.GetElapsedTime(_started);

    /// <summary>For each index, how many members were given up before its last <see cref="LedgerRecovery"/>.</summary>
    public ConcurrentDictionary<ShardId, int> Reconciled { get; } = [];

    /// <summary>The indexes in whose volumes this member has seen lost chunks since its start.</summary>
    public ConcurrentDictionary<ShardId, bool> HadLostChunks { get; } = [];

    /// <summary>True if a recovery may have left indexes and ledgers at different moments.</summary>
    public static bool WasRecovered(INodeClient node) =>
        !node.LostMembers.IsEmpty && node.Level >= FeatureLevel.VolumeRecovery;

    /// <summary>True if a <see cref="LedgerRecovery"/> is due for an index, as far as this member knows.</summary>
    public bool NeedsReconciling(ShardId index) => WasRecovered(node)
        && Reconciled.GetValueOrDefault(index) < node.LostMembers.Count
        && node.Keyspaces.Find(index) is { IsRestoring: false };

    /// <summary>Shortens a period to a quarter of an epoch, which matters only where epochs are tiny.</summary>
    public TimeSpan WithinEpoch(TimeSpan period) => period < limits.Epoch / 4 ? period : limits.Epoch / 4;

    /// <summary>Opens a view of this member's replica, which the caller disposes of; null without a state.</summary>
    public IReadView? ReadLocal(ShardId shard) => Shards.OpenNow(shard);

    /// <summary>Waits, and continues on a thread that may do long work.</summary>
    public async Task PauseAsync(TimeSpan time, CancellationToken stop)
    {
        var signal = new Signal(scheduler);
        using (scheduler.CreateTimer(_ => signal.Tell(), state: null, time, Timeout.InfiniteTimeSpan))
        using (stop.Register(signal.Tell))
        {
            await signal.Task.ConfigureAwait(false);
        }

        stop.ThrowIfCancellationRequested();
    }

    /// <summary>Does one piece of work for a shard. Its failure does not end the work for other shards.</summary>
    public async Task GuardAsync(string task, ShardId shard, Func<Task> work, CancellationToken stop)
    {
        try
        {
            await work().ConfigureAwait(false);
            return;
        }
        catch (CorruptFileException damage)
        {
            node.ReportCorruption(shard, damage);
        }
        catch (DiskException) when (!scheduler.HasThreads)
        {
            // A simulation has no supervisor.
        }
        catch (Exception failure) when (scheduler.HasThreads && !stop.IsCancellationRequested)
        {
            node.Supervisor.Report(task, failure, shard.ToString());
        }

        await PauseAsync(Tick, stop).ConfigureAwait(false);
    }
}
