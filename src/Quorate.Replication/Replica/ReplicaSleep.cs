using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Decides when an idle replica sleeps (quiesces, in CockroachDB's terms) and wakes. A sleeping replica gets no ticks,
/// and releases its memory after a while; keepalives between nodes replace its heartbeats. Marking it dirty, which
/// requests processing by the event loop, wakes it. A peer is heard if its node has recently sent a message. See
/// Sleep.md.
/// </summary>
internal sealed class ReplicaSleep(
    ShardLoop loop, Replica replica, RaftCore raft, ReplicaClock clock, EngineJobs jobs, LogRetention log)
{
    // ShardLoop.Now and ShardLoop.Age (the same plus the ticks that a test has skipped) when the replica fell asleep.
    // Invariant: the shard's clock counts the ticks since then exactly once, when the replica wakes.
    private long _sinceTick;
    private long _sinceAge;

    // When the replica fell asleep, or last checked whether it must wake. A member that returns later wakes a leader.
    private long _checkedTick;

    // The ShardLoop.Age at which the replica next tries to release memory. Invariant: it is long.MaxValue only if
    // everything is flushed and the log was dropped during this sleep.
    private long _nextRestAge;

    /// <summary>True while the replica gets no ticks.</summary>
    public bool IsAsleep { get; private set; }

    /// <summary>True while the replica is in the list of those that <see cref="SleepWatch"/> ticks.</summary>
    public bool IsTicked { get; set; }

    /// <summary>True while the replica is in the queue of those that <see cref="SleepWatch"/> flushes.</summary>
    public bool AwaitsFlush { get; set; }

    /// <summary>True while the replica sleeps and is being flushed.</summary>
    public bool IsBeingFlushed => IsAsleep && replica.IsFlushing;

    /// <summary>The time for which a leader has slept, which the shard's clock has yet to count.</summary>
    public long UncountedMilliseconds =>
        IsAsleep && clock.OfLeader is not null ? (loop.Now - _sinceTick) * loop.Config.TickMilliseconds : 0;

    /// <summary>
    /// The nodes that get keepalives from this one while the group sleeps or has no leader. A learner sends them only
    /// to its leader, so their number grows linearly with the size of the group.
    /// </summary>
    public ImmutableArray<NodeId> KeepalivePeers
    {
        get
        {
            if (!raft.Membership.IsLearner(replica.Id)) { return replica.Members.Nodes; }
            if (replica.Peers.HearsLeader) { return [replica.PlaceOf(raft.Leader)]; }
            return [.. replica.Members.NodesOfVoters];
        }
    }

    /// <summary>Falls asleep at the end of a tick, if nothing needs another tick.</summary>
    public void BeginIfIdle()
    {
        if (jobs.IsPostponed) { return; }
        if (replica.IsTombstoned)
        {
            Begin();
            return;
        }

        if (!raft.IsSleepDue) { return; }
        if (!replica.IsIdle) { return; }
        if (!raft.TryFallAsleep(replica.Peers.HearsNodeOf)) { return; }
        replica.MarkDirty(); // The event loop then sends the sleep announcement.
        Begin();
    }

    /// <summary>Returns true if the message is the leader's announcement of sleep, and the replica follows.</summary>
    public bool TryFollowLeader(RaftMessage message)
    {
        if (message is not Heartbeat { ReadRound: Heartbeat.SleepRound } announcement) { return false; }
        if (replica.IsTombstoned) { return false; }
        if (!replica.IsIdle) { return false; }
        if (!raft.TryFollowIntoSleep(announcement)) { return false; }
        if (!IsAsleep) { Begin(); }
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
        clock.Slept(loop.Now - _sinceTick);
        replica.Peers.RestartTimeouts();
        raft.WakeUp(replica.Peers.HearsNodeOf(raft.Leader), notifiesLeader);
        replica.MarkDirty();
    }

    /// <summary>
    /// Wakes a follower whose leader's node is silent. Wakes a leader that hears an absent member again, has periodic
    /// work, or has lost its quorum. The death of a follower alone wakes no replica.
    /// </summary>
    public void WakeIfDue()
    {
        if (!IsAsleep) { return; }
        jobs.Retry();
        if (IsRestDue()) { Rest(); }
        if (replica.IsTombstoned) { return; }
        replica.MaintainFiles();
        bool isDue = raft.Role == Role.Leader
            ? IsMemberBack() || replica.IsPeriodicWorkDue || !replica.Peers.HearsQuorumOfNodes()
            : !replica.Peers.HearsNodeOf(raft.Leader);
        _checkedTick = loop.Now;
        if (!isDue) { return; }
        if (raft.Role != Role.Leader) { Probes.WokenBySilence.Hit(); }
        Wake();
    }

    /// <summary>Flushes all that the replica has applied. Returns false if there is no flush to wait for.</summary>
    public bool TryFlush()
    {
        AwaitsFlush = false;
        if (!IsAsleep) { return false; }
        if (replica.IsTombstoned) { return false; }
        replica.RequestFlush();
        return IsBeingFlushed;
    }

    private void Begin()
    {
        Invariant.Holds(!IsAsleep, $"{replica.Shard} has slept since tick {_sinceTick}");
        IsAsleep = true;
        _sinceTick = _checkedTick = loop.Now;
        _sinceAge = loop.Age;
        _nextRestAge = loop.Age + loop.Config.RestTicks;
        loop.Sleep.AddKeepalivePeers(replica);
        Probes.FellAsleep.Hit();
    }

    private bool IsMemberBack()
    {
        foreach (NodeId member in replica.Members.Nodes)
        {
            if (loop.Hearing.IsBackSince(member, _checkedTick)) { return true; }
        }

        return false;
    }

    private bool IsRestDue()
    {
        if (loop.Age - _sinceAge < loop.Config.RestTicks) { return false; }
        return loop.Age >= _nextRestAge || !replica.Engine.IsResting;
    }

    // Releases the memory whose contents can be read from disk again. Data that only memory and the log hold is flushed
    // some time later.
    private void Rest()
    {
        _nextRestAge = loop.Age + loop.Config.RestTicks;
        if (replica.Engine.Flushed.Index != replica.Applied) { QueueFlushIfDue(); }
        else if (CanDropLog()) { DropLog(); }
        replica.ReleaseBuffers();
        if (replica.Engine.Rest()) { loop.Sleep.Rested++; }
    }

    private void QueueFlushIfDue()
    {
        if (replica.IsTombstoned) { return; }
        if (loop.Age - _sinceAge >= loop.Config.FlushAsleepTicks) { loop.Sleep.FlushInTurn(replica); }
    }

    // A member that is unreachable or has just returned may lack entries, and would need a snapshot without the log.
    private bool CanDropLog()
    {
        if (replica.IsTombstoned) { return false; }
        if (raft.LastIndex != replica.Engine.Flushed.Index) { return false; }
        if (IsMemberBack()) { return false; }

        // Only the leader hears the learners.
        foreach (NodeId member in raft.Role == Role.Leader ? replica.Members.Nodes : replica.Members.NodesOfVoters)
        {
            if (!loop.Hearing.Hears(member)) { return false; }
        }

        return true;
    }

    private void DropLog()
    {
        _nextRestAge = long.MaxValue;
        long before = raft.LogBytes;
        log.DropAll();
        if (raft.LogBytes == before) { return; }
        Probes.SleptWithoutLog.Hit();
        loop.NoteStatus(replica);
    }
}
