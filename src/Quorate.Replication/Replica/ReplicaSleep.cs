using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Decides when an idle replica sleeps (quiesces, in CockroachDB's terms) and wakes. A sleeping replica gets no ticks,
/// and releases its memory after a while; keepalives between nodes replace its heartbeats. A replica wakes when it is
/// marked dirty, which requests processing by the event loop. See Sleep.md.
/// </summary>
internal sealed class ReplicaSleep(
    ShardLoop loop, Replica replica, RaftCore raft, ReplicaClock clock, EngineJobs jobs, LogRetention log)
{
    // ShardLoop.Now and ShardLoop.TicksWithSkips (ShardLoop.Now plus the ticks that a test has skipped) when the
    // replica fell asleep. Invariant: the shard's clock counts the ticks since then exactly once, when the replica
    // wakes.
    private long _sleepStartTick;
    private long _sleepStartTickWithSkips;

    // The tick at which the replica fell asleep, or last checked whether it must wake. A sleeping leader wakes if a
    // member becomes reachable again after this tick.
    private long _checkedTick;

    // The ShardLoop.TicksWithSkips at which the replica next tries to release memory. Invariant: the value is
    // long.MaxValue only if everything is flushed and the log was dropped during this sleep.
    private long _nextReleaseTickWithSkips;

    /// <summary>True while the replica gets no ticks.</summary>
    public bool IsAsleep { get; private set; }

    /// <summary>True while the replica is in the list of replicas that <see cref="SleepScheduler"/> ticks.</summary>
    public bool IsInTickList { get; set; }

    /// <summary>True while the replica is in the queue of replicas that <see cref="SleepScheduler"/> flushes.</summary>
    public bool AwaitsFlush { get; set; }

    /// <summary>True while the replica sleeps and is being flushed.</summary>
    public bool IsBeingFlushed => IsAsleep && replica.IsFlushing;

    /// <summary>The time for which a leader has slept, which the shard's clock has yet to count.</summary>
    public long UncountedMilliseconds =>
        IsAsleep && clock.LeaderTime is not null ? (loop.Now - _sleepStartTick) * loop.Config.TickMilliseconds : 0;

    /// <summary>
    /// The nodes that get keepalives from this node while the group sleeps or has no leader. A learner that is in
    /// contact with its leader sends keepalives only to that leader, so the number of keepalives grows linearly with
    /// the size of the group.
    /// </summary>
    public ImmutableArray<NodeId> KeepalivePeers
    {
        get
        {
            if (!raft.Membership.IsLearner(replica.Id)) { return replica.Members.Nodes; }
            if (replica.Peers.HasLeaderContact) { return [replica.NodeOf(raft.Leader)]; }
            return [.. replica.Members.NodesOfVoters];
        }
    }

    /// <summary>Falls asleep at the end of a tick, if nothing needs another tick.</summary>
    public void SleepIfIdle()
    {
        if (jobs.IsPostponed) { return; }
        if (replica.IsTombstoned)
        {
            FallAsleep();
            return;
        }

        if (!raft.IsSleepDue) { return; }
        if (!replica.IsIdle) { return; }
        if (!raft.TrySleepAsLeader(replica.Peers.IsNodeReachable)) { return; }
        replica.MarkDirty(); // The event loop then sends the sleep announcement.
        FallAsleep();
    }

    /// <summary>
    /// Returns true if the message is the leader's sleep announcement, and this replica goes to sleep too.
    /// </summary>
    public bool TrySleepWithLeader(RaftMessage message)
    {
        if (message is not Heartbeat { ReadRound: Heartbeat.SleepRound } announcement) { return false; }
        if (replica.IsTombstoned) { return false; }
        if (!replica.IsIdle) { return false; }
        if (!raft.TrySleepAsFollower(announcement)) { return false; }
        if (!IsAsleep) { FallAsleep(); }
        return true;
    }

    /// <summary>Resumes the ticks, if the replica sleeps.</summary>
    /// <param name="notifiesLeader">False if the leader has woken the replica.</param>
    public void Wake(bool notifiesLeader = true)
    {
        if (!IsAsleep) { return; }
        IsAsleep = false;
        loop.Sleep.KeepAwake(replica);
        if (replica.IsTombstoned) { return; }
        clock.AddSleptTicks(loop.Now - _sleepStartTick);
        replica.Peers.RestartTimeouts();
        raft.WakeUp(replica.Peers.IsNodeReachable(raft.Leader), notifiesLeader);
        replica.MarkDirty();
    }

    /// <summary>
    /// Wakes a follower whose leader's node is unreachable. Wakes a leader if an unreachable member has become
    /// reachable again, periodic work is due, or the quorum is lost. The failure of a follower alone wakes no replica.
    /// </summary>
    public void WakeIfDue()
    {
        if (!IsAsleep) { return; }
        jobs.Retry();
        if (IsMemoryReleaseDue()) { ReleaseMemory(); }
        if (replica.IsTombstoned) { return; }
        replica.MaintainFiles();
        bool isDue = raft.Role == Role.Leader
            ? HasMemberReturned() || replica.IsPeriodicWorkDue || !replica.Peers.ReachesNodeQuorum()
            : !replica.Peers.IsNodeReachable(raft.Leader);
        _checkedTick = loop.Now;
        if (!isDue) { return; }
        if (raft.Role != Role.Leader) { Probes.WokenByLeaderTimeout.Hit(); }
        Wake();
    }

    /// <summary>
    /// Requests a flush of everything that the replica has applied. Returns false if there is no flush to wait for.
    /// </summary>
    public bool TryFlush()
    {
        AwaitsFlush = false;
        if (!IsAsleep) { return false; }
        if (replica.IsTombstoned) { return false; }
        replica.RequestFlush();
        return IsBeingFlushed;
    }

    private void FallAsleep()
    {
        Invariant.Holds(!IsAsleep, $"{replica.Shard} has slept since tick {_sleepStartTick}");
        IsAsleep = true;
        _sleepStartTick = _checkedTick = loop.Now;
        _sleepStartTickWithSkips = loop.TicksWithSkips;
        _nextReleaseTickWithSkips = loop.TicksWithSkips + loop.Config.IdleCloseTicks;
        loop.Sleep.AddKeepalivePeers(replica);
        Probes.FellAsleep.Hit();
    }

    private bool HasMemberReturned()
    {
        foreach (NodeId member in replica.Members.Nodes)
        {
            if (loop.Liveness.HasBecomeLiveSince(member, _checkedTick)) { return true; }
        }

        return false;
    }

    private bool IsMemoryReleaseDue()
    {
        if (loop.TicksWithSkips - _sleepStartTickWithSkips < loop.Config.IdleCloseTicks) { return false; }
        return loop.TicksWithSkips >= _nextReleaseTickWithSkips || !replica.Engine.IsIdle;
    }

    // Releases the memory whose contents can be read from disk again. Data that only memory and the log hold is flushed
    // some time later.
    private void ReleaseMemory()
    {
        _nextReleaseTickWithSkips = loop.TicksWithSkips + loop.Config.IdleCloseTicks;
        if (replica.Engine.Flushed.Index != replica.Applied) { QueueFlushIfDue(); }
        else if (CanDropLog()) { DropLog(); }
        replica.ReleaseBuffers();
        if (replica.Engine.ReleaseIdleResources()) { loop.Sleep.IdleCloseCount++; }
    }

    private void QueueFlushIfDue()
    {
        if (replica.IsTombstoned) { return; }
        if (loop.TicksWithSkips - _sleepStartTickWithSkips >= loop.Config.FlushAsleepTicks)
        {
            loop.Sleep.EnqueueFlush(replica);
        }
    }

    // A member that is unreachable or has just returned may lack entries, and would need a snapshot without the log.
    private bool CanDropLog()
    {
        if (replica.IsTombstoned) { return false; }
        if (raft.LastIndex != replica.Engine.Flushed.Index) { return false; }
        if (HasMemberReturned()) { return false; }

        // Only the leader receives keepalives from the learners.
        foreach (NodeId member in raft.Role == Role.Leader ? replica.Members.Nodes : replica.Members.NodesOfVoters)
        {
            if (!loop.Liveness.IsLive(member)) { return false; }
        }

        return true;
    }

    private void DropLog()
    {
        _nextReleaseTickWithSkips = long.MaxValue;
        long before = raft.LogBytes;
        log.DropAll();
        if (raft.LogBytes == before) { return; }
        Probes.SleptWithoutLog.Hit();
        loop.MarkStatusChanged(replica);
    }
}
