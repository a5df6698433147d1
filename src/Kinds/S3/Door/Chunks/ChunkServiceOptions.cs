using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine;

namespace Quorate.S3.Door.Chunks;

/// <summary>What a <see cref="ChunkService"/> works with.</summary>
internal sealed record ChunkServiceOptions
{
    /// <summary>The node.</summary>
    public required INodeClient Node { get; init; }

    /// <summary>The memory budget of all doors. Default: a budget of its own.</summary>
    public RequestMemory Memory { get; init; } = new();

    /// <summary>The threads and the clock. Default: those of a server.</summary>
    public DoorScheduler Scheduler { get => field ??= DoorScheduler.Of(Node); init; }

    /// <summary>The sizes of chunks and volumes. Default: those of a server.</summary>
    public S3Limits Limits { get; init; } = S3Limits.Default;

    /// <summary>Seeds the choice among equally good volumes.</summary>
    public ulong Seed { get; init; }

    /// <summary>Connects to other members. Default: connections on the node's peer port.</summary>
    public IChunkTransport? Transport { get; init; }

    /// <summary>Runs a disk job later. Default: dedicated threads, or the scheduler if it has no threads.</summary>
    public Action<Action>? Disk { get; init; }

    /// <summary>The ledgers of the volumes. Default: the shards that the node reaches.</summary>
    public IChunkLedger? Ledger { get; init; }

    /// <summary>What the node knows about volumes.</summary>
    public INodeVolumes Volumes => Node.Volumes;

    /// <summary>Lets a task finish in the background. If it throws, the node logs that.</summary>
    public void Detach(Task task) => _ = ObserveAsync(task);

    private async Task ObserveAsync(Task task)
    {
        try { await task.ConfigureAwait(false); }
        catch (Exception e) { Node.Supervisor.Report("s3-chunks", e); }
    }
}
