using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Proposes the changes of a group's membership. The leader lets the state machine validate each membership command,
/// and embeds an accepted command in the Raft membership entry. One entry thus changes both the Raft membership and the
/// state machine's records of members and keyspaces, on every replica. The cluster group is the Raft group that stores
/// those records. The first shard (the shard of the default keyspace) follows the cluster group's membership. See
/// Members.md.
/// </summary>
internal sealed class MemberChanges(
    ShardLoop loop, Replica replica, RaftCore raft, IClusterMachine? cluster, LeaderQueue queue,
    AppliedCommands applied, FirstShardWatch firstShard)
{
    private ReplicaMembers Members => replica.Members;

    private ClusterRecordsState RecordsState => replica.ClusterRecords.State;

    // While the member and keyspace records move to the cluster group, commands that use those records wait briefly at
    // the leader.
    private bool AreRecordsMoving => RecordsState is ClusterRecordsState.Frozen or ClusterRecordsState.Awaited;

    /// <summary>
    /// True if the leader must validate the command, or delay it, before the command is appended to the log.
    /// </summary>
    public bool IsMemberCommand(ReadOnlyMemory<byte> command)
    {
        if (cluster is null) { return false; }
        ReadOnlySpan<byte> bytes = command.Span;
        return HostCommand.IsFreeze(bytes) || HostCommand.IsPlacementCommand(bytes) || cluster.ChangesMembers(bytes)
            || cluster.AffectsMemberChanges(bytes) || (AreRecordsMoving && cluster.IsClusterCommand(bytes));
    }

    /// <summary>
    /// Proposes the waiting commands one at a time, so that each command is validated after all earlier changes.
    /// </summary>
    public void ProposeQueued()
    {
        int postponed = 0;
        while (queue.PeekMembershipCommand() is { } queued)
        {
            if (!raft.CanChangeMembership) { return; }
            if (queue.IsRefusedChangePending) { return; }
            if (AreRecordsMoving) { return; }
            if (firstShard.AwaitsRemoval) { return; }
            if (!NeedsValidation(queued))
            {
                queue.RefuseMembershipCommand(queued);
                return;
            }

            if (DeferToFirstShard(queued)) { return; }
            MemberVerdict? verdict =
                cluster!.ValidateMemberChange(queued.Command.Span, GetMemberHealth(), loop.NewNodeId(), replica.Engine);
            if (verdict is not { Steps.IsEmpty: false })
            {
                queue.RefuseMembershipCommand(verdict is null ? queued : queued with { Command = verdict.Command });
                return;
            }

            if (RemovesLeader(verdict))
            {
                // When this replica loses the leadership, the command is returned to its sender, which resends it to
                // the new leader. The cluster group's leadership follows the first shard's leadership.
                Probes.TransferBeforeRemoval.Hit();
                (firstShard.FirstShardReplica ?? replica).TransferToBestVoter();
                return;
            }

            if (MustMoveVoteFirst(verdict))
            {
                // The wait may be long, so the later commands in the queue are proposed first.
                if (++postponed >= queue.MembershipCommandCount) { return; }
                queue.PostponeMembershipCommand();
                continue;
            }

            ProposeOutcome outcome = ProposeAccepted(verdict, queued);
            if (outcome == ProposeOutcome.TooMuchUncommitted) { return; }
            if (outcome == ProposeOutcome.Appended) { queue.RemoveMembershipCommand(); }
            else { queue.ReturnToSenders(); }
        }
    }

    /// <summary>
    /// Proposes a membership change that has no accompanying command. The entry records the nodes of the added
    /// replicas.
    /// </summary>
    public ProposeOutcome Propose(MembershipChange change, ImmutableArray<ReplicaLocation> locations)
    {
        if (replica.IsTombstoned) { return ProposeOutcome.NotLeader; }
        if (RecordsState == ClusterRecordsState.Frozen) { return ProposeOutcome.MembershipRefused; }
        if (queue.IsRefusedChangeInLog) { return ProposeOutcome.MembershipRefused; }
        var context = new ByteWriter();
        HostRecords.WriteChangeContext(context, locations);
        ProposeOutcome outcome = Append(change with { Context = context.Detach() }, locations);

        // The caller may be ShardLoop.Flush. The loop would flush forever if a rejected change marked the replica
        // dirty.
        if (outcome == ProposeOutcome.Appended) { replica.MarkDirty(); }
        return outcome;
    }

    /// <summary>
    /// Removes a member that a forced recovery declared lost, if this replica leads and can change the membership.
    /// </summary>
    public void RemoveLostMember(NodeId member)
    {
        if (!raft.CanChangeMembership) { return; }
        if (queue.IsRefusedChangePending) { return; }
        if (replica.IsHalted) { return; }
        if (RecordsState != ClusterRecordsState.Kept) { return; }
        if (Members.ReplicaOn(member).IsNone) { return; }
        replica.MarkDirty();

        // The command's identity is unique: no node has session 0, and a member is removed once.
        ProposeAccepted(cluster!.ForceRemove(member), new QueuedCommand(0, member.Value, raft.Commit, default));
    }

    // A command that may have been applied before needs no validation. It goes into an ordinary entry, and
    // deduplication then returns its earlier reply.
    private bool NeedsValidation(in QueuedCommand queued)
    {
        if (applied.Contains(queued.Session, queued.Sequence)) { return false; }
        if (applied.IsTooOld(queued.FirstIndex, raft.LastIndex.Next)) { return false; }
        return RecordsState == ClusterRecordsState.Kept && !HostCommand.IsHostCommand(queued.Command.Span);
    }

    private bool DeferToFirstShard(in QueuedCommand queued) =>
        cluster!.ChangesMembers(queued.Command.Span) && firstShard.DeferToFirstShardLeader();

    // A leader does not remove itself. It transfers its leadership first.
    private bool RemovesLeader(MemberVerdict verdict) =>
        verdict.Steps.Contains(new MemberStep(MemberStepKind.Remove, loop.Config.Node))
            && replica.CanTransferLeadership;

    // Before a voter is removed, its vote moves to a full member that has no vote. If no such member can take the vote
    // yet, a quorum of the other voters must be reachable. Returns true if the removal must wait.
    private bool MustMoveVoteFirst(MemberVerdict verdict)
    {
        if (verdict.Steps is not [{ Kind: MemberStepKind.Remove, Node: var node }]) { return false; }
        if (Members.Standbys.IsEmpty) { return false; }
        ReplicaId leaving = Members.ReplicaOn(node);
        if (!raft.Membership.Voters.Contains(leaving)) { return false; }
        ReplicaId[] others = [.. raft.Membership.Voters.Where(voter => voter != leaving)];
        if (loop.RebalanceVotes(replica, without: node)) { return true; }
        return !replica.Peers.ReachesQuorumOf(others);
    }

    private ProposeOutcome ProposeAccepted(MemberVerdict verdict, in QueuedCommand command)
    {
        var steps = ImmutableArray.CreateBuilder<(MembershipStep, ReplicaId)>();
        var locations = ImmutableArray.CreateBuilder<ReplicaLocation>();
        foreach (MemberStep step in verdict.Steps)
        {
            ReplicaId member = Members.ReplicaOn(step.Node);
            if (member.IsNone)
            {
                // The node is new to the cluster, so its node ID has never been used as a replica ID either.
                member = new ReplicaId(step.Node.Value);
                locations.Add(new ReplicaLocation(member, step.Node));
            }

            steps.Add((step.Kind switch
            {
                MemberStepKind.AddVoter => MembershipStep.AddVoter,
                MemberStepKind.AddLearner => MembershipStep.AddLearner,
                MemberStepKind.Remove => MembershipStep.Remove,
                _ => throw Invariant.Unreachable(step.Kind),
            }, member));
        }

        var context = new ByteWriter();
        HostRecords.WriteChangeContext(context, locations.ToImmutable());
        EntryPayload.WriteCommand(context, command with { Command = verdict.Command });
        return Append(new(steps.ToImmutable(), JointTransition.Auto, context.Detach()), locations.ToImmutable());
    }

    private ProposeOutcome Append(MembershipChange change, ImmutableArray<ReplicaLocation> locations)
    {
        ProposeOutcome outcome = raft.ProposeMembership(change, out _);
        if (outcome == ProposeOutcome.Appended) { Members.AddReplicaNodes(locations); }
        return outcome;
    }

    private ImmutableArray<MemberHealth> GetMemberHealth()
    {
        RaftStatus status = raft.Status;
        return [.. status.Membership.All.Select(member => HealthOf(member, status)).OrderBy(static fact => fact.Node)];
    }

    private MemberHealth HealthOf(ReplicaId member, RaftStatus status)
    {
        bool isLeader = member == replica.Id;
        bool isReachable = isLeader || replica.Peers.IsReachable(member);
        LogIndex match = isLeader ? status.LastIndex : default;
        foreach (FollowerProgress follower in status.Followers)
        {
            if (follower.Id == member) { match = follower.Match; }
        }

        // When a sleeping group wakes, it restarts the reachability timeouts of its replicas. The member's node must
        // therefore be reachable too.
        bool isInSync = isReachable && replica.Peers.IsNodeReachable(member)
            && ReplicaPeers.IsInSync(match, status.LastIndex)
            && firstShard.IsInSync(member);
        return new(Members.NodeOfReplica(member), !Members.IsFullMember(member), isReachable, isInSync, isLeader);
    }
}
