using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Keeps a restarted full member from campaigning until it has evidence that the standby region (the non-voting members
/// for disaster recovery) has not taken over. It extends <see cref="StartWait"/> without a time limit. See Standby.md.
/// </summary>
internal sealed class TakeoverWait(NodeCore node)
{
    private bool _isRuledOut;
    private LogIndex _changedAt; // The entry that last changed the standby members; zero once that entry is flushed.

    /// <summary>True while a takeover cannot be ruled out. Any one standby member can take over alone.</summary>
    public bool IsPending => !_isRuledOut && !node.Map.IsStandby(node.Config.Node)
        && StandbysOf(node.Map).Any(member => !node.IsLive(member) && !node.LostMembers.Contains(member));

    // True if this member can tell others that no takeover has happened. A member whose map lists no standby members
    // has not waited for any standby member, so it cannot rule out a takeover.
    private bool CanRuleOutTakeover => !node.IsCampaignBlocked && !node.IsStopping
        && !node.Map.IsStandby(node.Config.Node)
        && StandbysOf(node.Map).Any();

    /// <summary>Ends the wait, because a running full member or the operator has ruled out a takeover.</summary>
    public void RuleOutTakeover() => _isRuledOut = true;

    /// <summary>
    /// Queries all members, including the members that have already replied, because old replies prove nothing.
    /// </summary>
    public void QueryMembers()
    {
        foreach (Placement member in node.Map.Members.Where(member => member.Node != node.Config.Node))
        {
            ByteWriter frame = node.FrameTo(member.Node);
            if (node.Map.IsStandby(member.Node)) { PeerFrame.AddGreeting(frame, wantsAnswer: true); }
            else { PeerFrame.AddTakeoverCheck(frame, isRequest: true); }
        }
    }

    /// <summary>Answers a waiting member, if this member can rule out a takeover.</summary>
    public void ReplyTo(NodeId member)
    {
        if (CanRuleOutTakeover) { PeerFrame.AddTakeoverCheck(node.FrameTo(member), isRequest: false); }
    }

    /// <summary>Records a change of the standby members in a map that is about to be published.</summary>
    public void OnMapChanging(ShardMap map)
    {
        if (ReferenceEquals(map.Placements?.Traits, node.Map.Placements?.Traits)) { return; }
        if (!StandbysOf(map).SequenceEqual(StandbysOf(node.Map))) { _changedAt = map.AsOf; }
    }

    /// <summary>
    /// Flushes the cluster group after a change of the standby members, because a restarting member must know the
    /// standby members before it replays the log.
    /// </summary>
    public void Tick()
    {
        if (_changedAt == LogIndex.Zero || node.Find(ShardId.Cluster) is not { IsHalted: false } mapReplica) { return; }
        if (mapReplica.Engine.Flushed.Index >= _changedAt) { _changedAt = LogIndex.Zero; }
        else { mapReplica.RequestFlush(); }
    }

    private static IEnumerable<NodeId> StandbysOf(ShardMap map) => map.Placements?.StandbyMembers ?? [];
}
