using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Runs one member's share of a forced recovery from quorum loss. It executes the orders of a
/// <see cref="RecoveryPlan"/>, and maintains the fence: survivors exchange no regular traffic with the members that the
/// operator declared lost. See Recovery.md.
/// </summary>
internal sealed class MemberRecovery(NodeCore node)
{
    private readonly SortedDictionary<NodeId, long> _notifiedTick = [];

    private ImmutableSortedSet<NodeId> LostMembers => LostRecord.Members;

    private LostMembersFile LostRecord
    {
        get => node.View.LostMembers;
        set => node.Publish(node.View with { LostMembers = value });
    }

    /// <summary>
    /// If the peer was declared lost, sends it the list of lost members, at most once per heartbeat interval.
    /// </summary>
    public void NotifyIfLost(NodeId peer)
    {
        bool isRecent = _notifiedTick.TryGetValue(peer, out long tick) &&
            node.Now - tick < node.Config.Raft.HeartbeatTicks;
        if (isRecent || !LostMembers.Contains(peer)) { return; }
        _notifiedTick[peer] = node.Now;
        node.Peers.SendDeclaredLost(peer, [.. LostMembers]);
    }

    /// <summary>
    /// Merges another member's list of lost members. If this member is on the list, it records that and stops.
    /// Otherwise it fences the listed members too, which is how members that join later learn of the fence.
    /// </summary>
    /// <param name="reporter">The member that sent the list. The list is ignored if that member is fenced.</param>
    /// <param name="members">The lost members.</param>
    public void MergeLostMembers(NodeId reporter, ImmutableArray<NodeId> members)
    {
        if (node.View.IsFenced(reporter) || reporter == NodeId.None) { return; }
        if (!members.Contains(node.Config.Node))
        {
            _ = DeclareLost(members); // If the disk is full, this member learns the list again after its next start.
            return;
        }

        StopAsLost(reporter, members);
    }

    /// <summary>
    /// Records that this member was declared lost, notifies the other members that must stop, and begins to stop.
    /// </summary>
    /// <param name="reporter">
    /// A member of the part of the cluster that continues. This member may have declared the reporter lost in a
    /// separate recovery.
    /// </param>
    /// <param name="members">The members that must stop.</param>
    public void StopAsLost(NodeId reporter, ImmutableArray<NodeId> members)
    {
        if (LostRecord.ReportedBy != NodeId.None) { return; }
        LostRecord = LostRecord with { ReportedBy = reporter };
        _ = TryWrite(LostRecord);

        // The survivors may be unable to reach the other lost members, so this member notifies them.
        foreach (NodeId other in members.Where(other => other != node.Config.Node && other != reporter))
        {
            node.Peers.SendDeclaredLost(other, members);
        }

        node.BeginStop();
        node.ReportAlarming(
            default, NodeEvent.DeclaredLost,
            $"by={reporter.Value:x} reason=\"the cluster was recovered without this member, which "
            + "must not serve again\"");
    }

    /// <summary>See <see cref="NodeCore.Recover"/>.</summary>
    public string? Execute(RecoveryOrder order)
    {
        NodeId self = node.Config.Node;
        if (order.Member != self) { return $"the order is for {order.Member}, but this is {self}"; }
        if (node.IsStopping) { return $"{self} is stopping"; }
        if (order.DeclareLost.Contains(self)) { return $"{self} cannot give itself up"; }
        if (DeclareLost(order.DeclareLost) is { } error) { return error; }
        if (order.MustSeal) { node.Standby.Seal(order.QuiescentStateHash, order.Survivors); }
        foreach (ShardId shard in order.Rebuild) { node.Reconciler.Rebuild(shard); }
        foreach (ShardId shard in order.WaiveVoteFloors) { node.Find(shard)?.Recovery.WaiveVoteFloor(); }
        foreach (ForcedElection election in order.Elections)
        {
            if (node.Find(election.Shard)?.Recovery.ForceElection(election) != true) { continue; }
            string voters = string.Join(',', election.Voters.Select(static voter => voter.Replica));
            node.Report(election.Shard, "shard-forced", $"term={election.Term} voters={voters}");
        }

        if (node.Find(node.Map.MapShard) is not { } mapReplica) { return null; }
        foreach (PlacementChange.Reinstate change in order.Reinstate)
        {
            ReadOnlyMemory<byte> command = HostCommand.Reinstate(change);
            mapReplica.Propose(new HostRequest(static _ => { }) { Shard = mapReplica.Shard, Command = command });
        }

        foreach (NodeId member in order.RemoveMembers.Where(LostMembers.Contains))
        {
            mapReplica.MemberChanges.RemoveLostMember(member);
        }

        return null;
    }

    private string? DeclareLost(ImmutableArray<NodeId> members)
    {
        NodeId[] added = [.. members.Except(LostMembers)];
        if (added.Length == 0) { return null; }
        LostMembersFile next = LostRecord with { Members = LostMembers.Union(added) };
        if (TryWrite(next) is { } failure) { return $"{node.Config.Node} cannot write to its disk: {failure}"; }
        LostRecord = next;
        string names = string.Join(',', added.Select(static member => $"{member.Value:x}"));
        node.Report(default, "members-given-up", $"members={names}");
        foreach (NodeId member in added) { node.Disconnected(member); }
        return null;
    }

    private string? TryWrite(LostMembersFile file)
    {
        try
        {
            file.Write(node.Files);
            return null;
        }
        catch (DiskException error) when (FileJob.IsTransient(error))
        {
            return error.Message;
        }
    }
}
