using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// One member's part in a forced recovery from quorum loss. It executes the orders of a <see cref="RecoveryPlan"/>, and
/// maintains the fence: survivors exchange no regular traffic with the members that the operator declared lost. See
/// Recovery.md.
/// </summary>
internal sealed class MemberRecovery(NodeCore node)
{
    private readonly SortedDictionary<NodeId, long> _notifiedTick = [];

    private ImmutableSortedSet<NodeId> GivenUp => Record.Members;

    private GivenUpFile Record
    {
        get => node.View.GivenUp;
        set => node.Publish(node.View with { GivenUp = value });
    }

    /// <summary>If the peer was declared lost, notifies it of that, at most once per heartbeat interval.</summary>
    public void Notify(NodeId peer)
    {
        bool isRecent = _notifiedTick.TryGetValue(peer, out long tick) &&
            node.Now - tick < node.Config.Raft.HeartbeatTicks;
        if (isRecent || !GivenUp.Contains(peer)) { return; }
        _notifiedTick[peer] = node.Now;
        node.Peers.SendGivenUp(peer, [.. GivenUp]);
    }

    /// <summary>
    /// Merges another member's list of lost members. If this member is on the list, it records that and stops.
    /// Otherwise it fences them too, which is how members that join later learn of the fence.
    /// </summary>
    /// <param name="by">The member that sent the list. The list is ignored if that member is fenced.</param>
    /// <param name="members">The lost members.</param>
    public void LearnGivenUp(NodeId by, ImmutableArray<NodeId> members)
    {
        if (node.View.Fences(by) || by == NodeId.None) { return; }
        if (!members.Contains(node.Config.Node))
        {
            _ = GiveUp(members); // If the disk is full, this member learns the list again after its next start.
            return;
        }

        Yield(by, members);
    }

    /// <summary>
    /// Records that this member was declared lost, notifies the other members that must stop, and begins to stop.
    /// </summary>
    /// <param name="by">
    /// A member of the part of the cluster that continues. This member may have declared it lost in a separate
    /// recovery.
    /// </param>
    /// <param name="members">The members that must stop.</param>
    public void Yield(NodeId by, ImmutableArray<NodeId> members)
    {
        if (Record.By != NodeId.None) { return; }
        Record = Record with { By = by };
        _ = TryWrite(Record);

        // The survivors may not reach the other lost members.
        foreach (NodeId other in members.Where(other => other != node.Config.Node && other != by))
        {
            node.Peers.SendGivenUp(other, members);
        }

        node.BeginStop();
        node.ReportAlarming(
            default, NodeEvent.GivenUp,
            $"by={by.Value:x} reason=\"the cluster was recovered without this member, which must not serve again\"");
    }

    /// <summary>See <see cref="NodeCore.Recover"/>.</summary>
    public string? Execute(RecoveryOrder order)
    {
        NodeId self = node.Config.Node;
        if (order.Member != self) { return $"the order is for {order.Member}, but this is {self}"; }
        if (node.IsStopping) { return $"{self} is stopping"; }
        if (order.GiveUp.Contains(self)) { return $"{self} cannot give itself up"; }
        if (GiveUp(order.GiveUp) is { } refusal) { return refusal; }
        if (order.Seals) { node.Standby.Seal(order.QuiescentStateHash, order.Survivors); }
        foreach (ShardId shard in order.Rebuild) { node.Reconciler.Rebuild(shard); }
        foreach (ShardId shard in order.Waive) { node.Find(shard)?.Recovery.WaivePromises(); }
        foreach (ForcedElection election in order.Elections)
        {
            if (node.Find(election.Shard)?.Recovery.Force(election) != true) { continue; }
            string voters = string.Join(',', election.Voters.Select(static voter => voter.Replica));
            node.Report(election.Shard, "shard-forced", $"term={election.Term} voters={voters}");
        }

        if (node.Find(node.Map.Keeper) is not { } keeper) { return null; }
        foreach (PlacementChange.Reinstate change in order.Reinstate)
        {
            ReadOnlyMemory<byte> command = HostCommand.Reinstate(change);
            keeper.Propose(new HostRequest(static _ => { }) { Shard = keeper.Shard, Command = command });
        }

        foreach (NodeId member in order.Expel.Where(GivenUp.Contains)) { keeper.MemberChanges.Expel(member); }
        return null;
    }

    private string? GiveUp(ImmutableArray<NodeId> members)
    {
        NodeId[] added = [.. members.Except(GivenUp)];
        if (added.Length == 0) { return null; }
        GivenUpFile next = Record with { Members = GivenUp.Union(added) };
        if (TryWrite(next) is { } failure) { return $"{node.Config.Node} cannot write to its disk: {failure}"; }
        Record = next;
        string names = string.Join(',', added.Select(static member => $"{member.Value:x}"));
        node.Report(default, "members-given-up", $"members={names}");
        foreach (NodeId member in added) { node.Disconnected(member); }
        return null;
    }

    private string? TryWrite(GivenUpFile file)
    {
        try
        {
            file.Write(node.Files);
            return null;
        }
        catch (DiskException refusal) when (FileJob.IsSurvivable(refusal))
        {
            return refusal.Message;
        }
    }
}
