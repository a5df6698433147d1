using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Reduces the cost of ticks and heartbeats for a replica that is awake but has no work (is quiet). Raft and the
/// shard's clock still get every tick, but its other components (parts) do not. A visit is the event loop's processing
/// of a replica that has pending work. See Sleep.md.
/// </summary>
internal sealed class ReplicaQuiet(
    ShardLoop loop, Replica replica, RaftCore raft, ReplicaClock clock, ReplicaReports reports, ReplicaCleanup cleanup,
    StoreUpkeep upkeep)
{
    /// <summary>True if no part of the replica needs a tick before the loop's next heartbeat interval.</summary>
    public bool IsOn { get; private set; }

    private bool HasNews =>
        clock.WantsEntry || reports.HasNews || replica.HasRecallToReport || !raft.SnapshotsWanted.IsEmpty;

    /// <summary>Gives the next tick to all parts. It does not wake the replica.</summary>
    public void End() => IsOn = false;

    /// <summary>Makes the replica quiet after a tick without work, unless periodic work is due soon.</summary>
    public void BeginUnlessDue()
    {
        int interval = loop.Config.Raft.HeartbeatTicks;
        IsOn = !cleanup.IsDueWithin(interval) && !upkeep.IsDueWithin(interval) && !replica.Gate.AwaitsChunks;

        // Jobs and readers change the size and the status without a visit.
        replica.MeasureSize();
        loop.NoteStatus(replica);
    }

    /// <summary>Requests a visit if a tick or a heartbeat has produced work.</summary>
    public void VisitIfNeeded()
    {
        if (HasNews) { replica.MarkDirty(); }
        else if (raft.HasReady) { loop.MarkDirty(replica); } // Messages alone give the parts no work.
    }

    /// <summary>For the simulator: names what the last tick has wrongly left undone, or returns null.</summary>
    public string? FindOverdue()
    {
        if (replica.IsTombstoned) { return null; }
        if (!replica.IsDirty && raft.HasReady) { return "the output of Raft"; }
        if (!IsOn) { return null; }
        return clock.WantsEntry ? "a timer"
            : replica.HasWork ? "a request or a job"
            : cleanup.IsDue ? "a cleanup"
            : upkeep.IsDueWithin(0) ? "a look for garbage"
            : null;
    }
}
