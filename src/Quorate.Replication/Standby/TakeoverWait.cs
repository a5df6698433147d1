using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Extends the <see cref="StartWait"/> of a full member, without a limit, until it has evidence that the standby region
/// has not taken over. See Standby.md.
/// </summary>
internal sealed class TakeoverWait(NodeCore node)
{
    private bool _isCleared;
    private LogIndex _changedAt; // The entry that last changed the standby members; zero once it is flushed.

    /// <summary>True while a takeover cannot be ruled out. Any one standby member can take over alone.</summary>
    public bool IsPending => !_isCleared && !node.Map.IsStandby(node.Config.Node)
        && StandbysOf(node.Map).Any(member => !node.Hears(member) && !node.GivenUpMembers.Contains(member));

    // A member whose map lacks the standby members has not waited for them.
    private bool MayClear => !node.IsHeldBack && !node.IsStopping && !node.Map.IsStandby(node.Config.Node)
        && StandbysOf(node.Map).Any();

    /// <summary>A full member that serves, or the operator, has ruled out a takeover.</summary>
    public void Clear() => _isCleared = true;

    /// <summary>Asks all members, including those that have answered, because old answers prove nothing.</summary>
    public void Ask()
    {
        foreach (Placement member in node.Map.Members.Where(member => member.Node != node.Config.Node))
        {
            ByteWriter frame = node.FrameTo(member.Node);
            if (node.Map.IsStandby(member.Node)) { PeerFrame.AddGreeting(frame, wantsAnswer: true); }
            else { PeerFrame.AddClearance(frame, isRequest: true); }
        }
    }

    /// <summary>Answers a member that waits, if this one can rule out a takeover.</summary>
    public void Answer(NodeId member)
    {
        if (MayClear) { PeerFrame.AddClearance(node.FrameTo(member), isRequest: false); }
    }

    /// <summary>The member is about to publish this map.</summary>
    public void MapChanges(ShardMap map)
    {
        if (ReferenceEquals(map.Placements?.Traits, node.Map.Placements?.Traits)) { return; }
        if (!StandbysOf(map).SequenceEqual(StandbysOf(node.Map))) { _changedAt = map.AsOf; }
    }

    /// <summary>Flushes a change of the standby members. A start must know them before it replays the log.</summary>
    public void Tick()
    {
        if (_changedAt == LogIndex.Zero || node.Find(ShardId.Cluster) is not { IsHalted: false } keeper) { return; }
        if (keeper.Engine.Flushed.Index >= _changedAt) { _changedAt = LogIndex.Zero; }
        else { keeper.RequestFlush(); }
    }

    private static IEnumerable<NodeId> StandbysOf(ShardMap map) => map.Placements?.StandbyMembers ?? [];
}
