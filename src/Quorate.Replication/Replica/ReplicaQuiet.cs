using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Spares a replica that is awake but has no work most of the cost of ticks and heartbeats. Raft and the shard's clock
/// still get every tick. See Sleep.md.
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

    /// <summary>All parts have had a tick, and none has work.</summary>
    public void BeginUnlessDue()
    {
        int interval = loop.Config.Raft.HeartbeatTicks;
        IsOn = !cleanup.IsDueWithin(interval) && !upkeep.IsDueWithin(interval) && !replica.Gate.AwaitsChunks;

        // Jobs and readers change these without a visit.
        replica.MeasureSize();
        loop.NoteStatus(replica);
    }

    /// <summary>Asks for a visit if a tick or a heartbeat has left something to do.</summary>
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
