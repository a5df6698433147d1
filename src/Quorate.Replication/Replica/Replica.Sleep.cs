using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>Sleep: while nothing is under way, the replica is not ticked; after a while it takes no memory either. Whatever marks it dirty wakes it. Sleep.md.</summary>
internal sealed partial class Replica
{
    private const int KeptBytes = 256; // Of each buffer.

    private long _asleepSince;
    private long _asleepAtAge;
    private long _lookedTick; // When it fell asleep, or last looked whether it must wake.
    private long _nextRest; // When there may be more to give back than what readers have taken.

    /// <summary>True while it is not ticked.</summary>
    public bool IsAsleep { get; private set; }

    /// <summary>True while it is in the node's list of those that are.</summary>
    public bool IsTicked { get; set; }

    /// <summary>True while it waits for its turn to be flushed.</summary>
    public bool IsToFlush { get; set; }

    /// <summary>True while it sleeps and is being flushed.</summary>
    public bool IsBeingFlushed =>
        IsAsleep && !_isDiscarded && !_jobs.IsPostponed && _flushAskedFor > _engine.Flushed.Index;

    /// <summary>True while it hears no leader.</summary>
    public bool HasNoLeader => !IsTombstoned && !HearsLeader;

    /// <summary>True of a newcomer that has not got the state yet, or whose state was damaged.</summary>
    public bool KnowsNoMembers => _raft.Membership.Voters.IsEmpty;

    /// <summary>The shard's clock as this replica estimates it, including the time that a leader has slept.</summary>
    public long ClockNow =>
        _clock.Estimate + (IsAsleep && LeaderClock is not null ? (Now - _asleepSince) * Config.TickMilliseconds : 0);

    /// <summary>Ticks go on.</summary>
    /// <param name="tellsLeader">False if it was the leader that woke it.</param>
    public void WakeUp(bool tellsLeader = true)
    {
        if (!IsAsleep) { return; }
        IsAsleep = false;
        _loop.Sleep.KeepAwake(this);
        if (IsTombstoned) { return; }
        _clock.Slept(Now - _asleepSince);
        foreach ((ReplicaId replica, NodeId place) in _places)
        {
            if (_loop.Hearing.Hears(place)) { _heardTick[replica] = Now; }
        }

        _raft.WakeUp(_loop.Hearing.Hears(PlaceOf(_raft.Leader)), tellsLeader);
        MarkDirty();
    }

    /// <summary>
    /// Wakes a follower whose leader's node is silent; and a leader that hears a member again, or no majority any more, or is to have the
    /// replicas compared. A member that has died wakes nobody.
    /// </summary>
    public void WakeIfDue()
    {
        if (!IsAsleep) { return; }
        RestIfDue();
        if (IsTombstoned) { return; }
        if (_upkeep.Tick()) { _jobs.Start(); }
        if (_reports.LastStatus is { HeldBytes: > 0 })
        {
            // Readers let go of files without a word.
            _jobs.Start();
            _loop.NoteStatus(this);
        }

        bool isDue = _raft.Role == Role.Leader
            ? IsMemberBack() || _check.IsDue || _cleanup.IsDue || !HearsMajority()
            : !_loop.Hearing.Hears(PlaceOf(_raft.Leader));
        _lookedTick = Now;
        if (!isDue) { return; }
        if (_raft.Role != Role.Leader) { Probes.WokenBySilence.Hit(); }
        WakeUp();
    }

    /// <summary>True if it has entries or memtables in memory, and is in service.</summary>
    public bool HasMemoryToRelease => !_isDiscarded && !IsTombstoned && _engine.UnflushedBytes + LogBytes > 0;

    /// <summary>False while a snapshot transfer needs the entries that a flush would release.</summary>
    public bool FlushShortensLog => _engine.Flushed.Index < _snapshots.LastToForget;

    /// <summary>Flushes early and drops its entry buffer, because the node is short of memory.</summary>
    public void ReleaseMemory()
    {
        if (!IsHalted) { RequestFlush(); }
        _queue.Rest(KeptBytes);
    }

    /// <summary>Its turn has come: all that it has applied goes to files.</summary>
    /// <returns>False if there is nothing to wait for.</returns>
    public bool FlushAsleep()
    {
        IsToFlush = false;
        if (!IsAsleep || IsTombstoned) { return false; }
        RequestFlush();
        return IsBeingFlushed;
    }

    /// <summary>
    /// The nodes that are to hear that this one lives while the group sleeps, or knows no leader. Of a learner that is its leader alone, so that a group with a hundred members costs
    /// some hundred signs of life, and not their square.
    /// </summary>
    public ImmutableArray<NodeId> Companions => !_raft.Membership.IsLearner(Id) ? Members : HearsLeader ? [PlaceOf(_raft.Leader)] : [.. NodesOfVoters];

    private bool IsMemberBack()
    {
        foreach (NodeId member in Members)
        {
            if (_loop.Hearing.IsBackSince(member, _lookedTick)) { return true; }
        }

        return false;
    }

    private bool HearsMajority()
    {
        int heard = 0;
        foreach (ReplicaId voter in _raft.Membership.Voters) { heard += HearsNodeOf(voter) ? 1 : 0; }
        return 2 * heard > _raft.Membership.Voters.Length;
    }

    private bool HearsNodeOf(ReplicaId replica) => _loop.Hearing.Hears(PlaceOf(replica));

    private void SleepIfIdle()
    {
        if (_jobs.IsPostponed) { return; }
        if (!IsTombstoned && !(_raft.IsSleepDue && IsIdle && _raft.TryFallAsleep(HearsNodeOf))) { return; }
        Sleep();
    }

    private void Sleep()
    {
        IsAsleep = true;
        _asleepSince = _lookedTick = Now;
        _asleepAtAge = _loop.Age;
        _nextRest = _loop.Age + Config.RestTicks;
        _loop.Sleep.Accompany(this);
        Probes.FellAsleep.Hit();
    }

    // Nobody has asked for a while. What it keeps in memory for the next request it can read again; what only memory and the log have goes to files, some time later.
    private void RestIfDue()
    {
        _jobs.Retry();
        long slept = _loop.Age - _asleepAtAge;
        if (slept < Config.RestTicks || (_loop.Age < _nextRest && _engine.IsResting)) { return; }
        bool isFlushed = _engine.Flushed.Index == _engine.Applied.Index;
        _nextRest = isFlushed && TryForgetLog() ? long.MaxValue : _loop.Age + Config.RestTicks;
        if (!isFlushed && slept >= Config.FlushAsleepTicks && !IsTombstoned) { _loop.Sleep.FlushInTurn(this); }
        _queue.Rest(KeptBytes);
        _applied.Rest(KeptBytes);
        _replies.Rest(KeptBytes);
        _applier.Rest(KeptBytes);
        _machine.Rest();
        if (_engine.Rest()) { _loop.Sleep.Rested++; }
    }

    // All members have what is in it. Unless one is away, or was a moment ago: what that lacks should not cost it a snapshot.
    private bool TryForgetLog()
    {
        if (IsTombstoned || _raft.LastIndex != _engine.Flushed.Index || IsMemberBack()) { return false; }
        foreach (NodeId member in _raft.Role == Role.Leader ? Members : NodesOfVoters) // Who learns speaks to its leader alone.
        {
            if (!_loop.Hearing.Hears(member)) { return false; }
        }

        long before = LogBytes;
        _log.DropAll();
        if (LogBytes == before) { return true; }
        Probes.SleptWithoutLog.Hit();
        _loop.NoteStatus(this);
        return true;
    }

    // Nothing here waits for a tick.
    private bool IsIdle =>
        _admission.IsIdle && _proposals.IsIdle && _queue.IsIdle && _reads.IsIdle && _snapshots.IsIdle &&
        _committed.Count + _handOvers.Count == 0 && !_replies.HasHeld && _machine.NextDeadline is null &&
        !_clock.WantsEntry && !_throttle.IsSlowed && _check.IsIdle && Damage is null && _mark is null &&
        !_jobs.IsPostponed;
}
