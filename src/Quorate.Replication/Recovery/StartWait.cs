using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Keeps a restarted member from campaigning while a forced recovery may have declared it lost. A survivor sends a lost
/// member only a notice that it was declared lost, so any other message proves that its sender has not declared this
/// member lost. See Recovery.md.
/// </summary>
internal sealed class StartWait(NodeCore node)
{
    private readonly SortedSet<NodeId> _awaitedMembers = [];

    private bool IsWaiting
    {
        get => node.IsCampaignBlocked;
        set => node.Publish(node.View with { IsCampaignBlocked = value });
    }

    /// <summary>
    /// Begins the wait. It must be called before the replicas open, because a sole voter campaigns as it opens.
    /// </summary>
    public void Begin() => IsWaiting = node.Config.StartWaitTicks > 0;

    /// <summary>
    /// Reads the members to wait for from the first shard and the cluster group, once their replicas are open.
    /// </summary>
    public void OnReplicasOpened()
    {
        if (!IsWaiting) { return; }
        foreach (ShardId shard in (ShardId[])[ShardId.First, ShardId.Cluster])
        {
            _awaitedMembers.UnionWith(
                node.Find(shard)?.Recovery.BuildReport().Places.Select(static place => place.Node) ?? []);
        }

        _awaitedMembers.ExceptWith([NodeId.None, node.Config.Node]);
        EndIfDue();
    }

    /// <summary>Records that a frame has arrived from a member.</summary>
    public void RecordContact(NodeId member)
    {
        if (IsWaiting) { _awaitedMembers.Remove(member); }
    }

    /// <summary>
    /// Ends the wait if possible, or else sends another greeting to the members that have not responded.
    /// </summary>
    public void Tick()
    {
        if (!IsWaiting) { return; }
        EndIfDue();
        if (!IsWaiting || node.Now % node.Config.Raft.HeartbeatTicks != 0) { return; }
        foreach (NodeId member in _awaitedMembers) { PeerFrame.AddGreeting(node.FrameTo(member), wantsAnswer: true); }
        if (node.TakeoverWait.IsPending) { node.TakeoverWait.QueryMembers(); }
    }

    private void EndIfDue()
    {
        _awaitedMembers.ExceptWith(node.LostMembers);

        // A leader has ended its own wait, so a restart into a running cluster takes one round trip.
        bool hasLeader = node.Find(node.Map.MapShard) is { Leader.IsNone: false };
        if (node.IsStopping || (_awaitedMembers.Count > 0 && !hasLeader && node.Now < node.Config.StartWaitTicks))
        {
            return;
        }

        bool mayBeTakenOver = !hasLeader && node.TakeoverWait.IsPending;
        bool isOverdue = mayBeTakenOver && node.Now >= node.Config.StartWaitTicks;
        if (mayBeTakenOver && isOverdue == node.View.AwaitsTakeoverCheck) { return; }
        node.Publish(node.View with { IsCampaignBlocked = mayBeTakenOver, AwaitsTakeoverCheck = isOverdue });
    }
}
