using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>The pending requests to transfer leadership to another member (Raft thesis, section 3.10).</summary>
internal sealed class LeaderTransferQueue(ShardLoop loop, Replica replica, RaftCore raft)
{
    // Invariant: a request is completed exactly when it is removed from this list. The replica stays awake while the
    // list is not empty.
    private readonly List<LeadershipTransferRequest> _waiting = [];

    // The transfer that the placement planner has requested, and the tick of that request.
    private (ReplicaId To, long Tick)? _plannedTransfer;

    /// <summary>True if no request waits and no planned transfer is pending.</summary>
    public bool IsIdle => _waiting.Count == 0 && _plannedTransfer is null;

    /// <summary>True if this replica is the leader because an operator has chosen it.</summary>
    public bool IsPinned => raft.IsPinned;

    /// <summary>
    /// Schedules a transfer for the placement planner. The transfer begins only if, within an election timeout, the
    /// target responds and has caught up.
    /// </summary>
    public void ScheduleTransfer(NodeId to)
    {
        _plannedTransfer = (replica.Members.ReplicaOn(to), replica.Now);
        replica.MarkDirty();
    }

    /// <summary>
    /// Starts a transfer, and completes the request when the target has become the leader or the request times out.
    /// </summary>
    public void Add(LeadershipTransferRequest request)
    {
        ReplicaId target = replica.Members.ReplicaOn(request.To);
        bool canTransfer = replica.Role == Role.Leader && replica.Membership.IsVoter(target);
        if (!canTransfer || (target == replica.Id && !raft.Status.Transferee.IsNone))
        {
            request.Complete(isDone: false);
            return;
        }

        // Raft gives the target one election timeout. A second election timeout lets this replica learn of the new
        // leader.
        request.DeadlineTick = replica.Now + (2 * replica.Config.Raft.ElectionTicks);
        _waiting.Add(request);
        if (loop.Config.Placement?.BalancesLeadersAt(loop.Level) == true) { raft.PinLeadership(target); }
        else { raft.TransferLeadership(target); }
        replica.MarkDirty();
    }

    /// <summary>Completes the requests that have succeeded or timed out.</summary>
    public void Tick()
    {
        if (_plannedTransfer is { } planned) { TickPlannedTransfer(planned.To, planned.Tick); }
        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            if (replica.NodeOf(replica.Leader) == _waiting[i].To) { CompleteAt(i, isDone: true); }
            else if (replica.Now >= _waiting[i].DeadlineTick) { CompleteAt(i, isDone: false); }
        }
    }

    /// <summary>Fails all requests.</summary>
    public void Close()
    {
        foreach (LeadershipTransferRequest request in _waiting) { request.Complete(isDone: false); }
        _waiting.Clear();
        _plannedTransfer = null;
    }

    // Writes are blocked during a transfer, so the transfer begins only once the target has sent a message after the
    // transfer was scheduled.
    private void TickPlannedTransfer(ReplicaId to, long since)
    {
        if (!replica.CanTransferLeadership || IsPinned || replica.Now - since > replica.Config.Raft.ElectionTicks)
        {
            _plannedTransfer = null;
        }
        else if (replica.Peers.HasContactAfter(to, since) && replica.Peers.IsCaughtUp(to) && !IsTransferBlocked())
        {
            _plannedTransfer = null;
            loop.Report(replica.Shard, "leader-moves", $"to={replica.NodeOf(to).Value:x}");
            replica.TransferLeadership(to);
        }
    }

    // True during another transfer, a split that freezes the membership, or a snapshot transfer, which a new leader
    // would have to restart.
    private bool IsTransferBlocked() => !raft.Status.Transferee.IsNone || replica.Splits.BlocksMembershipChanges
        || raft.Status.Followers.Any(
            follower => follower.State == ProgressState.Snapshot && replica.Peers.IsReachable(follower.Id));

    private void CompleteAt(int index, bool isDone)
    {
        LeadershipTransferRequest request = _waiting[index];
        _waiting.RemoveAt(index);
        request.Complete(isDone);
    }
}
