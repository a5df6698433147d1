using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// Membership changes (Raft paper, section 6; Ongaro's Raft thesis, chapter 4). As in etcd, and unlike in the paper, a
/// change takes effect when it is applied, not when it is appended. Membership.md explains why that is safe.
/// </summary>
public sealed partial class RaftCore
{
    // On the leader: an upper bound on the index of the last membership change in the log. Invariant: the leader
    // appends another change only when _applied >= _pendingMembership, except for a forced change.
    private LogIndex _pendingMembership;
    private ForcedChange? _forced; // Set from ForceMembership until its entry is applied or the attempt fails.

    /// <summary>
    /// True from <see cref="ForceMembership"/> until its change is applied or the attempt has failed.
    /// </summary>
    public bool IsForcing => _forced is not null;

    /// <summary>True if the log holds a forced change that is not known to be committed.</summary>
    public bool HasUncommittedForcedChange => HasForcedChangeAfter(_commit);

    /// <summary>
    /// Replaces the voters of a group that has permanently lost its quorum. This replica campaigns, then commits its
    /// whole log and the change. The election and the commit both need all surviving replicas (the electorate) instead
    /// of a quorum. See Membership.md.
    /// </summary>
    /// <param name="term">The term of the election, which must be higher than that of any surviving replica.</param>
    /// <param name="electorate">This replica and every other surviving replica that has a log.</param>
    /// <param name="voters">The new voters, a subset of the electorate.</param>
    /// <param name="context">See <see cref="MembershipChange.Context"/>.</param>
    /// <returns>False if this replica has already reached that term, or cannot campaign yet.</returns>
    public bool ForceMembership(
        Term term, ImmutableArray<ReplicaId> electorate, ImmutableArray<ReplicaId> voters, ReadOnlyMemory<byte> context)
    {
        bool isValid = electorate.Contains(_id) && !voters.IsEmpty && voters.All(electorate.Contains);
        Invariant.Holds(isValid, $"{_id} forces {voters.Length} voters among {electorate.Length} replicas");
        if (term <= _term || IsRecalling || _log.Durable < _log.Compacted.Index) { return false; }
        var change = new MembershipChange(
            [.. voters.Select(static voter => (MembershipStep.AddVoter, voter))], JointTransition.Forced, context);
        Reset(term);
        _role = Role.Candidate;
        _vote = _id;
        _forced = new(electorate, MembershipCodec.Encode(change));
        foreach (ReplicaId to in electorate.Remove(_id))
        {
            SendAfterPersist(new RequestVote(HeaderTo(to), _log.Last, IsPreVote: false, IsTransfer: true));
        }

        return true;
    }

    /// <summary>
    /// Drops all entries that are not applied, even committed entries. Only a learner whose voters are permanently lost
    /// may do this, before a forced change. The caller must truncate the log on disk.
    /// </summary>
    /// <returns>The last applied entry, or null if that entry has been compacted.</returns>
    public LogEntry? DropUnapplied()
    {
        Invariant.Holds(_role == Role.Follower && !HasReady, $"{_id} drops entries while it is busy");
        _log.TruncateAfter(_applied);
        _pendingWrites.TruncateAfter(_applied);
        _commit = _maxSeenCommit = _applying = _applied;
        _savedHardState = CurrentHardState;
        return _applied > _log.Compacted.Index ? _log.At(_applied) : null;
    }

    /// <summary>The changes in the log that are not applied yet, each with the resulting membership.</summary>
    public IEnumerable<(LogIndex Index, MembershipChange Change, Membership Result)> UnappliedChanges()
    {
        Membership membership = _membership;
        for (LogIndex index = LogIndex.Max(_applied.Next, _log.FirstIndex); index <= _log.LastIndex; index = index.Next)
        {
            LogEntry entry = _log.At(index);
            if (entry.Kind == EntryKind.Membership &&
                MembershipCodec.TryDecode(entry.Payload.Span, out MembershipChange? change) &&
                MembershipRules.Apply(membership, change, out membership) is null)
            {
                yield return (index, change, membership);
            }
        }
    }

    private bool HasForcedChangeAfter(LogIndex after)
    {
        for (LogIndex index = LogIndex.Max(after.Next, _log.FirstIndex); index <= _log.LastIndex; index = index.Next)
        {
            if (MembershipCodec.IsForced(_log.At(index))) { return true; }
        }

        return false;
    }

    // Returns the highest value that a quorum has reached. A forced change needs the whole electorate instead.
    private ulong QuorumValue(Func<ReplicaId, ulong> valueOf) =>
        _forced is { } forced ? forced.Electorate.Min(valueOf) : Quorum.QuorumValue(_membership, valueOf);

    /// <summary>Proposes a membership change. Only the leader accepts proposals.</summary>
    /// <param name="change">The change. The caller must not modify its context afterwards.</param>
    /// <param name="position">The index and term of the new entry, if it was appended.</param>
    public ProposeOutcome ProposeMembership(MembershipChange change, out LogPosition position)
    {
        position = default;
        byte[] payload = MembershipCodec.Encode(change);
        ProposeOutcome outcome = CheckProposal(payload.Length);
        if (outcome != ProposeOutcome.Appended) { return outcome; }
        if (change.Transition == JointTransition.Forced) { return ProposeOutcome.MembershipRefused; }
        if (!IsMembershipChangeSafe || MembershipRules.Apply(_membership, change, out _) is not null)
        {
            return ProposeOutcome.MembershipRefused;
        }

        position = AppendMembership(payload);
        return ProposeOutcome.Appended;
    }

    /// <summary>
    /// True if no change is pending and the leader has committed an entry of its own term. Without the second
    /// condition, two leaders could commit changes with quorums that do not overlap (Ongaro's correction to
    /// single-server changes, raft-dev, July 2015).
    /// </summary>
    private bool IsMembershipChangeSafe => _applied >= _pendingMembership && HasCommittedInTerm;

    /// <summary>
    /// True if this replica is the leader, has committed an entry in its term, has no change pending, and is not in
    /// joint consensus.
    /// </summary>
    public bool CanChangeMembership => _role == Role.Leader && IsMembershipChangeSafe && !_membership.IsJoint;

    private LogPosition AppendMembership(byte[] payload)
    {
        Invariant.Holds(
            IsForcing || (_applied >= _pendingMembership && HasCommittedInTerm),
            $"a change in term {_term} with applied {_applied}, pending {_pendingMembership}, commit {CommitPosition}");
        LogPosition position = AppendAsLeader(EntryKind.Membership, payload);
        _pendingMembership = position.Index;
        return position;
    }

    /// <summary>True if a membership change is committed but not yet applied on this replica.</summary>
    private bool HasUnappliedMembership
    {
        get
        {
            for (LogIndex index = LogIndex.Max(_applied.Next, _log.FirstIndex); index <= _commit; index = index.Next)
            {
                if (_log.At(index).Kind == EntryKind.Membership) { return true; }
            }

            return false;
        }
    }

    /// <summary>
    /// Reports that the state machine has applied all entries up to an index. Membership changes among them take effect
    /// before this call returns.
    /// </summary>
    /// <param name="index">
    /// At most the last index returned in <see cref="Ready.Committed"/>. An index that is already applied is ignored.
    /// </param>
    public void Applied(LogIndex index)
    {
        Invariant.Holds(index <= _applying, $"applied {index}, given out up to {_applying}");
        while (_applied < index)
        {
            _applied = _applied.Next;
            ref readonly LogEntry entry = ref _log.At(_applied);
            if (entry.Kind == EntryKind.Membership) { ApplyMembership(entry); }
        }

        LeaveJointIfDue();
    }

    private void ApplyMembership(in LogEntry entry)
    {
        Invariant.Holds(MembershipCodec.TryDecode(entry.Payload.Span, out MembershipChange? change), $"entry {entry} is no membership change");
        string? problem = MembershipRules.Apply(_membership, change, out Membership next);
        Invariant.Holds(problem is null, $"entry {entry} was proposed, but {problem}");
        _membership = next;
        if (change.Transition == JointTransition.Forced && entry.Term == _term) { _forced = null; }
        if (_role == Role.Leader) { UpdateLeaderForMembership(); }
    }

    /// <summary>
    /// Builds a vote rejection that carries this replica's commit position, without changing any state. This rejection
    /// is used when the voter or the candidate has been removed from the group.
    /// </summary>
    /// <remarks>
    /// The last remaining voter of a group may restart before it learns that the other voter's removal is committed.
    /// The remaining voter then asks the removed replica for a vote, and needs only the removed replica's commit
    /// position to proceed.
    /// </remarks>
    public RequestVoteReply RejectVoteAfterRemoval(RequestVote request)
    {
        if (!_membership.Contains(_id)) { Probes.RemovedVoterAsked.Hit(); }

        // A candidate ignores rejections from earlier terms. A pre-vote request carries the candidate's term plus one.
        Term candidateTerm = request.IsPreVote && request.Term > Term.Zero ? new(request.Term.Value - 1) : request.Term;
        MessageHeader header = HeaderTo(request.From) with { Term = candidateTerm > _term ? candidateTerm : _term };
        return new(header, request.IsPreVote, false, CommitPosition);
    }

    private void UpdateLeaderForMembership()
    {
        if (!_membership.IsVoter(_id) && !IsForcing)
        {
            Probes.LeaderRemoved.Hit();
            BroadcastHeartbeat(); // Tell the remaining replicas that the change is committed.
            BecomeFollower(_term, ReplicaId.None);
            return;
        }

        // A new peer starts as active, so that the next quorum check does not fail before the peer has had time to
        // respond.
        RebuildPeers(active: true);
        if (!_membership.IsVoter(_transferee)) { _transferee = ReplicaId.None; }

        // The quorum of the new membership may already have acknowledged more entries than the quorum of the old
        // membership.
        AdvanceCommit();
        ConfirmReads();
    }

    /// <summary>
    /// Rebuilds the peer list from the membership, and keeps the progress of existing peers. A removed replica stays in
    /// the list for one to two election timeouts, so that it learns of its removal. A removed replica that is receiving
    /// a snapshot is dropped immediately.
    /// </summary>
    private void RebuildPeers(bool active)
    {
        var peers = new List<Progress>();
        foreach (ReplicaId id in _membership.All.Union(_forced?.Electorate ?? []))
        {
            Progress peer = Peer(id) ?? NewPeer(id, active);
            peer.RemovalAge = 0;
            peers.Add(peer);
        }

        foreach (Progress oldPeer in _peers)
        {
            if (peers.Contains(oldPeer) || oldPeer.Id == _id || oldPeer.State == ProgressState.Snapshot) { continue; }
            oldPeer.RemovalAge = Math.Max(1, oldPeer.RemovalAge);
            peers.Add(oldPeer);
        }

        _peers = [.. peers.OrderBy(peer => peer.Id)];
    }

    /// <summary>
    /// Stops replicating to removed replicas after one to two election timeouts. A replica that missed its removal
    /// receives the commit position when it asks for votes.
    /// </summary>
    private void DropRemovedPeers()
    {
        foreach (Progress peer in _peers)
        {
            if (peer.RemovalAge > 0) { peer.RemovalAge++; }
        }

        if (_peers.Any(static peer => peer.RemovalAge > 2))
        {
            _peers = _peers.RemoveAll(static peer => peer.RemovalAge > 2);
        }
    }

    private Progress NewPeer(ReplicaId id, bool active)
    {
        var peer = new Progress(id, _log.LastIndex.Next, _options) { IsActive = active };
        if (id == _id)
        {
            peer.Accept(_log.Durable, countsForQuorum: true);
            peer.BecomeReplicate();
        }

        return peer;
    }

    /// <summary>
    /// Proposes to leave joint consensus, once the leader has applied a joint membership with auto-leave.
    /// </summary>
    private void LeaveJointIfDue()
    {
        if (_role == Role.Leader && _membership is { IsJoint: true, AutoLeave: true } && _transferee.IsNone && IsMembershipChangeSafe)
        {
            Probes.JointLeft.Hit();
            AppendMembership(MembershipCodec.Encode(MembershipChange.Leave));
        }
    }

    private sealed record ForcedChange(ImmutableArray<ReplicaId> Electorate, byte[] Payload);
}
