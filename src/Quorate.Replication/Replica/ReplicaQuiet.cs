using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Reduces the cost of ticks and heartbeats for a quiet replica, which is awake but has no work. Raft and the shard's
/// clock still get every tick, but the other components get only one tick per heartbeat interval. The event loop
/// processes the replica only when it is marked dirty. See Sleep.md.
/// </summary>
internal sealed class ReplicaQuiet(
    ShardLoop loop, Replica replica, RaftCore raft, ReplicaClock clock, ReplicaReports reports, ReplicaCleanup cleanup,
    StoreMaintenance upkeep)
{
    /// <summary>True if no component of the replica needs a tick before the loop's next heartbeat interval.</summary>
    public bool IsQuiet { get; private set; }

    private bool HasPendingOutput =>
        clock.WantsEntry || reports.HasUnreportedChanges || reports.HasRecallToReport
            || !raft.ReplicasNeedingSnapshot.IsEmpty;

    /// <summary>Ends the quiet state, so that all components get the next tick. It does not wake the replica.</summary>
    public void End() => IsQuiet = false;

    /// <summary>Makes the replica quiet after a tick without work, unless periodic work is due soon.</summary>
    public void BeginUnlessDue()
    {
        int interval = loop.Config.Raft.HeartbeatTicks;
        IsQuiet = !cleanup.IsDueWithin(interval) && !upkeep.IsDueWithin(interval) && !replica.Gate.AwaitsChunks;

        // Jobs and readers change the size and the status without marking the replica dirty.
        replica.MeasureSize();
        loop.MarkStatusChanged(replica);
    }

    /// <summary>Marks the replica dirty if a tick or a heartbeat has produced work.</summary>
    public void MarkDirtyIfNeeded()
    {
        if (HasPendingOutput) { replica.MarkDirty(); }
        else if (raft.HasReady) { loop.MarkDirty(replica); } // Sending messages does not end the quiet state.
    }

    /// <summary>
    /// For the simulator: describes the work that the last tick should have scheduled but did not. Returns null if no
    /// work was missed.
    /// </summary>
    public string? FindMissedWork()
    {
        if (replica.IsTombstoned) { return null; }
        if (!replica.IsDirty && raft.HasReady) { return "the output of Raft"; }
        if (!IsQuiet) { return null; }
        return clock.WantsEntry ? "a timer"
            : replica.HasWork ? "a request or a job"
            : cleanup.IsDue ? "a cleanup"
            : upkeep.IsDueWithin(0) ? "a look for garbage"
            : null;
    }
}
