using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>The pending requests to transfer leadership to another member (Raft thesis, section 3.10).</summary>
internal sealed class HandOverQueue(ShardLoop loop, Replica replica, RaftCore raft)
{
    // Invariant: a request is completed exactly when it leaves this list. The replica stays awake while one is listed.
    private readonly List<HandOverRequest> _waiting = [];

    // The transfer that the placement planner has requested, and the tick of that request.
    private (ReplicaId To, long Tick)? _offer;

    /// <summary>True if no request waits and no planned transfer is pending.</summary>
    public bool IsIdle => _waiting.Count == 0 && _offer is null;

    /// <summary>True if this replica leads because an operator has chosen it.</summary>
    public bool IsPinned => raft.IsPinned;

    /// <summary>
    /// Schedules a transfer for the placement planner. It begins only if, within an election timeout, the target
    /// responds and has caught up.
    /// </summary>
    public void Offer(NodeId to)
    {
        _offer = (replica.Members.ReplicaOn(to), replica.Now);
        replica.MarkDirty();
    }

    /// <summary>Starts a transfer, and completes the request once its target leads or it times out.</summary>
    public void Add(HandOverRequest request)
    {
        ReplicaId target = replica.Members.ReplicaOn(request.To);
        bool canTransfer = replica.Role == Role.Leader && replica.Membership.IsVoter(target);
        if (!canTransfer || (target == replica.Id && !raft.Status.Transferee.IsNone))
        {
            request.Complete(isDone: false);
            return;
        }

        // Raft gives the target one election timeout. The second one lets this replica learn of the new leader.
        request.DeadlineTick = replica.Now + (2 * replica.Config.Raft.ElectionTicks);
        _waiting.Add(request);
        if (loop.Config.Placement?.BalancesLeadersAt(loop.Level) == true) { raft.PinLeadership(target); }
        else { raft.TransferLeadership(target); }
        replica.MarkDirty();
    }

    /// <summary>Completes the requests that have succeeded or timed out.</summary>
    public void Tick()
    {
        if (_offer is { } offer) { TickOffer(offer.To, offer.Tick); }
        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            if (replica.PlaceOf(replica.Leader) == _waiting[i].To) { CompleteAt(i, isDone: true); }
            else if (replica.Now >= _waiting[i].DeadlineTick) { CompleteAt(i, isDone: false); }
        }
    }

    /// <summary>Fails all requests.</summary>
    public void Close()
    {
        foreach (HandOverRequest request in _waiting) { request.Complete(isDone: false); }
        _waiting.Clear();
        _offer = null;
    }

    // Writes wait during a transfer, so it begins only once the target has responded after it was scheduled.
    private void TickOffer(ReplicaId to, long since)
    {
        if (!replica.HoldsLeadership || IsPinned || replica.Now - since > replica.Config.Raft.ElectionTicks)
        {
            _offer = null;
        }
        else if (replica.Peers.HasHeardAfter(to, since) && replica.Peers.IsCaughtUp(to) && !IsBusy())
        {
            _offer = null;
            loop.Report(replica.Shard, "leader-moves", $"to={replica.PlaceOf(to).Value:x}");
            replica.TransferLeadership(to);
        }
    }

    // True during another transfer, a split that freezes the membership, or a snapshot transfer, which a new leader
    // would have to restart.
    private bool IsBusy() => !raft.Status.Transferee.IsNone || replica.Splits.PinsMembers
        || raft.Status.Followers.Any(one => one.State == ProgressState.Snapshot && replica.Peers.Hears(one.Id));

    private void CompleteAt(int index, bool isDone)
    {
        HandOverRequest request = _waiting[index];
        _waiting.RemoveAt(index);
        request.Complete(isDone);
    }
}
