using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// What a replica knows about the members of its group in addition to Raft's membership: the node of each member (the
/// member's place), and which members are full members without a vote. Such non-voting full members are called
/// standbys, and are unrelated to the standby region. They exist only in the cluster group, the Raft group of the
/// cluster's metadata. The nodes and the standbys are both kept in the shard's store. See Members.md.
/// </summary>
internal sealed class ReplicaMembers(ShardLoop loop, Replica replica, ByteWriter scratch)
{
    // Invariant: a leader knows the node of a new replica before applying the change that adds the replica, because the
    // leader then sends messages to that replica immediately. Removed replicas stay in the list.
    private readonly SortedList<ReplicaId, NodeId> _replicaNodes = [];

    // Invariant: each array is either default or describes the applied membership. Callers detect a change by comparing
    // the arrays by reference, so only a membership entry or a snapshot resets the arrays.
    private ImmutableArray<ReplicaLocation> _voters;
    private ImmutableArray<Placement> _placements;

    // Invariant: the loop is notified whenever this cache is reset.
    private ImmutableArray<NodeId> _nodes;

    // The term, the last log index and the tick at the time when the last membership entry was applied.
    private (Term Term, LogIndex LastIndex, long Tick) _lastChange;

    /// <summary>The node of each known replica, in order of id.</summary>
    public IReadOnlyDictionary<ReplicaId, NodeId> ReplicaNodes => _replicaNodes;

    /// <summary>
    /// The full members that have no vote because the number of voters is limited (<see cref="ClusterVotes"/>).
    /// Invariant: each of these members is a learner in Raft, and the set is empty except in the cluster group.
    /// </summary>
    public ImmutableSortedSet<ReplicaId> Standbys { get; private set; } = [];

    /// <summary>The known nodes that hold replicas of the shard.</summary>
    public ImmutableArray<NodeId> Nodes
    {
        get
        {
            if (_nodes.IsDefault) { _nodes = [.. NodesOf(Membership.All)]; }
            return _nodes;
        }
    }

    /// <summary>The nodes of the voters, including the outgoing voters of a joint membership.</summary>
    public IEnumerable<NodeId> NodesOfVoters => NodesOf(Membership.Voters.Concat(Membership.Outgoing));

    /// <summary>The voters as of the last applied entry; see <see cref="CommittedCommand.Voters"/>.</summary>
    public ImmutableArray<ReplicaLocation> Voters
    {
        get
        {
            if (_voters.IsDefault)
            {
                _voters =
                [
                    .. Membership.Voters.Select(voter => new ReplicaLocation(voter, NodeOfReplica(voter)))
                        .Where(static location => location.Node != NodeId.None),
                ];
            }

            return _voters;
        }
    }

    /// <summary>
    /// The members and their roles as of the last applied entry, in order of id. A non-voting full member (see
    /// <see cref="Standbys"/>) and an outgoing voter of a joint membership both count as voters.
    /// </summary>
    public ImmutableArray<Placement> Placements
    {
        get
        {
            if (_placements.IsDefault) { _placements = [.. Membership.All.Select(PlacementOf)]; }
            return _placements;
        }
    }

    /// <summary>
    /// True if an entry that was appended after the last membership change is committed, so a quorum of the new voters
    /// knows of the change. Two heartbeat intervals must also have passed, so that a demoted replica has had time to
    /// learn of its demotion and of the outcome of its last commands. Also true if the last change was applied in an
    /// earlier term.
    /// </summary>
    public bool IsLastChangeStable => _lastChange.Term != replica.Term
        || (replica.Applied > _lastChange.LastIndex
            && loop.Now - _lastChange.Tick >= 2 * loop.Config.Raft.HeartbeatTicks);

    private Membership Membership => replica.Membership;

    /// <summary>
    /// Returns the node of a current or former replica; <see cref="NodeId.None"/> if the node is unknown.
    /// </summary>
    public NodeId NodeOfReplica(ReplicaId member) => _replicaNodes.GetValueOrDefault(member);

    /// <summary>
    /// Returns the group's replica on a node, or <see cref="ReplicaId.None"/>. While a new replica replaces an old
    /// replica on the same node, the voter among them is returned.
    /// </summary>
    public ReplicaId ReplicaOn(NodeId node)
    {
        ReplicaId found = ReplicaId.None;
        foreach (ReplicaId member in Membership.All)
        {
            if (NodeOfReplica(member) != node) { continue; }
            if (found.IsNone) { found = member; }
            else if (Membership.IsVoter(member)) { found = member; }
        }

        return found;
    }

    /// <summary>True for a full member of the group: a voter, or a member of <see cref="Standbys"/>.</summary>
    public bool IsFullMember(ReplicaId member) => Membership.IsVoter(member) || Standbys.Contains(member);

    /// <summary>Reads the membership with which the Raft core starts.</summary>
    public Membership Open(ShardDescriptor descriptor)
    {
        if (replica.Engine.TryGet(HostRecords.MembershipKey, out ReadOnlySpan<byte> record))
        {
            return HostRecords.TryReadMembership(record, out Membership? stored, _replicaNodes) && stored is not null
                ? stored
                : throw new CorruptFileException(replica.Directory, 0, "the membership record is malformed");
        }

        foreach (ReplicaLocation location in descriptor.Voters) { _replicaNodes[location.Replica] = location.Node; }
        if (replica.IsBlank) { return Membership.Empty; } // The members may have changed since the shard was created.

        // The record is written immediately, so that every snapshot of this store contains the membership. The record
        // becomes visible with the first applied entry. Until the record is flushed, the descriptor supplies the same
        // membership.
        var created = Membership.Of(descriptor.Voters.Select(static location => location.Replica));
        WriteMembership(created);
        return created;
    }

    /// <summary>Reads the nodes of the members from a snapshot that was just installed.</summary>
    public void LoadSnapshot()
    {
        if (replica.Engine.TryGet(HostRecords.MembershipKey, out ReadOnlySpan<byte> record))
        {
            HostRecords.TryReadMembership(record, out _, _replicaNodes);
        }

        (_voters, _placements) = (default, default);
        NotifyChanged();
    }

    /// <summary>Reads <see cref="Standbys"/> from the store.</summary>
    public void LoadStandbys() => Standbys = HostRecords.ReadStandbys(replica.Engine);

    /// <summary>
    /// Records the node from which a replica's message arrived, unless the replica's node is already known.
    /// </summary>
    public void RecordSender(ReplicaId sender, NodeId node)
    {
        if (_replicaNodes.TryAdd(sender, node)) { NotifyChanged(); }
    }

    /// <summary>Records the nodes of the replicas in a change that this replica has proposed.</summary>
    public void AddReplicaNodes(ImmutableArray<ReplicaLocation> locations)
    {
        foreach (ReplicaLocation location in locations) { _replicaNodes[location.Replica] = location.Node; }
        NotifyChanged();
    }

    /// <summary>
    /// Records the nodes that a committed change names, and returns the change's embedded command, if any.
    /// </summary>
    public QueuedCommand? ReadContext(MembershipChange change) =>
        HostRecords.ReadChangeContext(change.Context, _replicaNodes);

    /// <summary>Returns a copy of <see cref="ReplicaNodes"/> that the caller may change.</summary>
    public SortedList<ReplicaId, NodeId> CopyReplicaNodes() => new(_replicaNodes);

    /// <summary>
    /// Stores the membership that Raft has just applied. The parameter is the log's current last index.
    /// </summary>
    public void StoreChange(LogIndex lastIndex)
    {
        (_voters, _placements) = (default, default);
        _lastChange = (replica.Term, lastIndex, loop.Now);
        WriteMembership(Membership);
    }

    /// <summary>Notifies the loop that the members, their nodes or their leader have changed.</summary>
    public void NotifyChanged()
    {
        _nodes = default;
        loop.MembersChanged(replica);
    }

    /// <summary>
    /// Updates <see cref="Standbys"/> after a membership change of the cluster group. No request demotes a full member
    /// to an ordinary learner, so a member that loses its vote stays in <see cref="Standbys"/> until it becomes a voter
    /// again or is removed.
    /// </summary>
    public void UpdateStandbys(Membership before, JointTransition transition, PlacementTable? table)
    {
        ImmutableSortedSet<ReplicaId> standbys =
            [.. Membership.Learners.Where(learner => Standbys.Contains(learner) || before.IsVoter(learner))];
        if (transition != JointTransition.Forced) { standbys = WithoutDemoted(standbys, table); }
        if (standbys.SetEquals(Standbys)) { return; }
        Standbys = standbys;
        if (standbys.IsEmpty)
        {
            replica.Engine.Delete(HostRecords.StandbysKey);
            return;
        }

        scratch.Clear();
        HostRecords.WriteStandbys(scratch, standbys);
        replica.Engine.Put(HostRecords.StandbysKey, scratch.Written);
    }

    // A planned switchover to the standby region is the exception: it turns full members into ordinary learners.
    private ImmutableSortedSet<ReplicaId> WithoutDemoted(ImmutableSortedSet<ReplicaId> standbys, PlacementTable? table)
    {
        if (table is null) { return standbys; }
        if (AwaitsPromotion(table)) { return standbys; }
        return standbys.Except(
            standbys.Where(member => table.TraitsOf(NodeOfReplica(member)).Standby == StandbyRole.Demoting));
    }

    // True until the joint membership change of a switchover is applied. When the group leaves that joint membership,
    // no member remains to be promoted.
    private bool AwaitsPromotion(PlacementTable table) => table.Traits.Values.Any(
        member => member.Standby == StandbyRole.Promoting && !Membership.IsVoter(ReplicaOn(member.Node)));

    private IEnumerable<NodeId> NodesOf(IEnumerable<ReplicaId> members) =>
        members.Select(NodeOfReplica).Where(static node => node != NodeId.None);

    private Placement PlacementOf(ReplicaId member) =>
        new(member, NodeOfReplica(member), IsFullMember(member) ? ReplicaRole.Voter : ReplicaRole.Learner);

    private void WriteMembership(Membership membership)
    {
        scratch.Clear();
        HostRecords.WriteMembership(scratch, membership, _replicaNodes);
        replica.Engine.Put(HostRecords.MembershipKey, scratch.Written);
    }
}
