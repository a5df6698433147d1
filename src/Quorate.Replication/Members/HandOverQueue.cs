using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>The requests that wait for another member to take over the leadership.</summary>
internal sealed class HandOverQueue(Replica replica)
{
    // Invariant: a request is completed exactly when it leaves this list. The replica stays awake while one is listed.
    private readonly List<HandOverRequest> _waiting = [];

    /// <summary>True if no request waits.</summary>
    public bool IsIdle => _waiting.Count == 0;

    /// <summary>Transfers the leadership, and completes the request once its target leads or its time is up.</summary>
    public void Add(HandOverRequest request)
    {
        ReplicaId target = replica.Members.ReplicaOn(request.To);
        bool canTransfer = replica.Role == Role.Leader && replica.Membership.IsVoter(target);
        if (!canTransfer)
        {
            request.Complete(isDone: false);
            return;
        }

        // Raft gives the target one election timeout. The second one is for the news to reach this replica.
        request.DeadlineTick = replica.Now + (2 * replica.Config.Raft.ElectionTicks);
        _waiting.Add(request);
        replica.TransferLeadership(target);
    }

    /// <summary>Completes the requests that have succeeded or timed out.</summary>
    public void Tick()
    {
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
    }

    private void CompleteAt(int index, bool isDone)
    {
        HandOverRequest request = _waiting[index];
        _waiting.RemoveAt(index);
        request.Complete(isDone);
    }
}
