using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Commands that change who belongs to the group. They come and are answered as all commands are; but the leader lets the machine
/// judge them, and those that it allows travel in the membership entry itself. So the group and what the machine stores of its
/// members change by one entry, on every replica.
/// </summary>
internal sealed partial class Replica
{
    private readonly SortedList<ReplicaId, long> _heardTick = [];
    private readonly List<HandOverRequest> _handOvers = [];
    private LogIndex _forcedAt; // The last forced change that it has applied since it was opened.

    /// <summary>Hands leadership to another member and answers once it leads, or has not taken over in time.</summary>
    public void HandOver(HandOverRequest request)
    {
        ReplicaId to = ReplicaOn(request.To);
        if (_raft.Role != Role.Leader || !_raft.Membership.IsVoter(to))
        {
            request.Complete(false);
            return;
        }

        // One election timeout is what Raft gives it; what follows is the time until we hear of it.
        request.DeadlineTick = Now + (2 * Config.Raft.ElectionTicks);
        _handOvers.Add(request);
        TransferLeadership(to);
    }

    private void TickHandOvers()
    {
        for (int i = _handOvers.Count - 1; i >= 0; i--)
        {
            HandOverRequest request = _handOvers[i];
            bool isDone = PlaceOf(_raft.Leader) == request.To;
            if (!isDone && Now < request.DeadlineTick) { continue; }
            _handOvers.RemoveAt(i);
            request.Complete(isDone);
        }
    }

    /// <summary>True if it leads, or has heard its leader within an election timeout. (Who may not campaign never forgets a leader.)</summary>
    public bool HearsLeader => _raft.Role == Role.Leader || IsHeard(_raft.Leader);

    /// <summary>True if it hears a majority of those that would vote after these steps: else the group would stand still.</summary>
    public bool HearsMajorityAfter(ImmutableArray<(MembershipStep Step, ReplicaId Replica)> steps)
    {
        ReplicaId[] voters =
        [
            .. _raft.Membership.Voters.Except(steps.Select(static step => step.Replica)),
            .. steps.Where(static step => step.Step == MembershipStep.AddVoter).Select(static step => step.Replica),
        ];
        return 2 * voters.Count(voter => voter == Id || IsHeard(voter)) > voters.Length;
    }

    /// <summary>True if the leader must judge the command, or hold it back, before it enters the log.</summary>
    public bool IsMemberCommand(ReadOnlyMemory<byte> command) => _cluster is not null &&
        (HostCommand.IsFreeze(command.Span) || HostCommand.IsPlacement(command.Span) ||
        _cluster.ChangesMembers(command.Span) || _cluster.BindsMembers(command.Span) ||
        (WaitsForMove && _cluster.IsAboutCluster(command.Span)));

    // One change at a time, each judged in the state that all before it have made.
    private void ProposeMembers()
    {
        int postponed = 0;
        while (_queue.PeekMemberCommand() is { } queued)
        {
            if (!_raft.CanChangeMembership || _queue.IsRefusalPending || WaitsForMove || NeedsRemoved) { return; }

            // A command that was applied before, or may have been, is none to decide about: as an ordinary one it finds its reply.
            bool isOver = _applied.Contains(queued.Session, queued.Sequence) ||
                _applied.IsTooOld(queued.FirstIndex, _raft.LastIndex.Next);
            bool isJudged = !isOver && _records.State == ClusterRecordsState.Kept && !HostCommand.Is(queued.Command.Span);
            if (isJudged && _cluster!.ChangesMembers(queued.Command.Span) && LeavesJudgementToFirstShard()) { return; }
            MemberVerdict? verdict = !isJudged ? null
                : _cluster!.JudgeMembers(queued.Command.Span, MemberFacts(), _loop.FreshNode(), _engine);
            if (verdict is not { Steps.IsEmpty: false })
            {
                _queue.RefuseMemberCommand(verdict is null ? queued : queued with { Command = verdict.Command });
                return;
            }

            if (verdict.Steps.Contains(new MemberStep(MemberStepKind.Remove, Config.Node)) && HoldsLeadership)
            {
                // Its successor removes it: the command is given back when leadership is lost, and goes there.
                Probes.LeaderHandsOn.Hit();
                (Follower ?? this).TransferToBest(); // Of the cluster's own group the leader goes where that of the first shard goes.
                return;
            }

            if (verdict.Steps is [{ Kind: MemberStepKind.Remove, Node: var leaving }] && IsHeirDue(leaving))
            {
                // The wait may be long, so the commands behind it go first.
                if (++postponed >= _queue.MemberCommandCount) { return; }
                _queue.PostponeMemberCommand();
                continue;
            }

            ProposeOutcome outcome = ProposeMembers(verdict, queued);
            if (outcome == ProposeOutcome.TooMuchUncommitted) { return; }
            if (outcome == ProposeOutcome.Appended)
            {
                _queue.RemoveMemberCommand();
                continue;
            }

            _queue.GiveBack();
        }
    }

    private ProposeOutcome ProposeMembers(MemberVerdict verdict, in QueuedCommand command)
    {
        var steps = ImmutableArray.CreateBuilder<(MembershipStep, ReplicaId)>();
        var places = ImmutableArray.CreateBuilder<ReplicaPlace>();
        foreach (MemberStep step in verdict.Steps)
        {
            ReplicaId replica = ReplicaOn(step.Node);
            if (replica.IsNone)
            {
                // A node is new in the cluster when it is added here, so its number is new among the replicas too.
                replica = new ReplicaId(step.Node.Value);
                places.Add(new ReplicaPlace(replica, step.Node));
            }

            steps.Add((step.Kind switch
            {
                MemberStepKind.AddVoter => MembershipStep.AddVoter,
                MemberStepKind.AddLearner => MembershipStep.AddLearner,
                MemberStepKind.Remove => MembershipStep.Remove,
                _ => throw Invariant.Unreachable(step.Kind),
            }, replica));
        }

        var context = new ByteWriter();
        HostRecords.WritePlaces(context, places.ToImmutable());
        EntryPayload.Add(context, command with { Command = verdict.Command });
        return ProposeChange(new(steps.ToImmutable(), JointTransition.Auto, context.Detach()), places.ToImmutable());
    }

    private ProposeOutcome ProposeChange(MembershipChange change, ImmutableArray<ReplicaPlace> places)
    {
        ProposeOutcome outcome = _raft.ProposeMembership(change, out _);

        // The leader sends to the new replica as soon as the change is applied; its place must be known by then.
        if (outcome == ProposeOutcome.Appended)
        {
            foreach (ReplicaPlace place in places) { _places[place.Replica] = place.Node; }
            MembersChanged();
        }

        return outcome;
    }

    private ImmutableArray<MemberFact> MemberFacts()
    {
        RaftStatus status = _raft.Status;
        var facts = new List<MemberFact>();
        foreach (ReplicaId replica in status.Membership.All)
        {
            bool isLeader = replica == Id;
            bool isHeard = isLeader || IsHeard(replica);
            LogIndex match = isLeader ? status.LastIndex : default;
            foreach (FollowerProgress follower in status.Followers)
            {
                if (follower.Id == replica) { match = follower.Match; }
            }

            // A group that wakes gives its replicas a whole new timeout, so the member itself must be heard too.
            bool isInSync = isHeard && HearsNodeOf(replica)
                && (UInt128)match.Value * 10 >= (UInt128)status.LastIndex.Value * 9
                && (Follower is not { } first || isLeader || !HoldsFirst(replica)
                    || first.IsInSync(first.ReplicaOn(PlaceOf(replica))));
            facts.Add(new(PlaceOf(replica), !IsFull(replica), isHeard, isInSync, isLeader));
        }

        return [.. facts.OrderBy(static fact => fact.Node)];
    }

    private bool IsHeard(ReplicaId replica) => IsAsleep ? HearsNodeOf(replica) : _heardTick.TryGetValue(replica, out long heard) && Now - heard <= Config.Raft.ElectionTicks;

    // Of this group, now. There may be one that leaves beside the one that has come.
    private ReplicaId ReplicaOn(NodeId node)
    {
        ReplicaId found = ReplicaId.None;
        foreach (ReplicaId replica in _raft.Membership.All)
        {
            if (PlaceOf(replica) == node && (found.IsNone || _raft.Membership.IsVoter(replica))) { found = replica; }
        }

        return found;
    }

    private void ApplyMembership(in LogEntry entry)
    {
        if (!MembershipCodec.TryDecode(entry.Payload.Span, out MembershipChange? change))
        {
            throw new InvariantException($"membership entry {entry.Index} of {entry.Payload.Length} bytes is malformed");
        }

        QueuedCommand? command = HostRecords.ReadPlaces(change.Context, _places);
        bool wasMember = _raft.Membership.Contains(Id);
        Membership before = _raft.Membership;
        _raft.Applied(entry.Index);
        NotePromoted(before);
        NoteStandbys(before, change.Transition);
        (_voters, _placements) = (default, default);
        (_changedAt, _changedTick) = ((_raft.Term, _raft.LastIndex), Now);
        Membership membership = _raft.Membership;
        _scratch.Clear();
        HostRecords.WriteMembership(_scratch, membership, _places);
        _engine.Put(HostRecords.MembershipKey, _scratch.Written);
        if (HostCommand.ReadEpoch(command.GetValueOrDefault().Command.Span) is { } now) { BeginEpoch(now); }
        else if (command is { } known) { _applier.ApplyWithMembership(entry, known); }

        if (change.Transition == JointTransition.Forced)
        {
            _forcedAt = entry.Index;
            if (KeepsMap) { _cluster!.ChangePlacements(new PlacementChange.SkipIds(), entry.Index, _engine); }
        }

        if (KeepsMap) { _cluster!.ChangePlacements(new PlacementChange.Cluster(Placements, Begins: false), entry.Index, _engine); }

        // An entry of the new group's: it carries to every disk that this one is committed. A group of two that became one
        // could otherwise need the one that has gone to learn it.
        _clock.WantsEntry = _raft.Role == Role.Leader;

        _engine.Publish(entry.Position);
        MembersChanged();
        _loop.Report(Shard, "membership-changed", $"index={entry.Index} voters={string.Join(',', membership.Voters)} others={string.Join(',', membership.All.Except(membership.Voters))}");

        // A forced change may take a replica back whose removal is in the log.
        _isRemoved |= wasMember && !membership.Contains(Id) &&
            !_raft.UnappliedChanges().Any(later => later.Result.Contains(Id));
    }

    /// <summary>What recovery must know of this replica.</summary>
    public ReplicaSurvey Survey()
    {
        var places = new SortedList<ReplicaId, NodeId>(_places);
        List<Membership> memberships = [_raft.Membership];
        foreach ((LogIndex index, MembershipChange change, Membership result) in _raft.UnappliedChanges())
        {
            HostRecords.ReadPlaces(change.Context, places);
            if (index <= _raft.Commit) { memberships.Clear(); }
            memberships.Add(result);
        }

        IEnumerable<ReplicaId> known = memberships.SelectMany(static membership => membership.All).Distinct();
        bool isSettling = _raft.UnappliedChanges().Any(static next => next.Change.Transition == JointTransition.Forced)
            || (_forcedAt > LogIndex.Zero && _forcedAt == Applied);
        return new(Shard, new(Id, Config.Node), _raft.Term, _raft.Last, _raft.Commit)
        {
            Promised = _raft.Promises,
            Memberships = [.. memberships],
            Places = [.. known.Select(replica => new ReplicaPlace(replica, places.GetValueOrDefault(replica)))],
            LastStamp = Gate.IsOn && _raft.LastIndex > Applied ? _applying.Stamp : _clock.LastStamp,
            Revision = IsBlank || IsTombstoned ? 0 : Revision,
            States = Flag(IsTombstoned, ReplicaStates.Removed) | Flag(IsHalted, ReplicaStates.Halted) |
                Flag(IsBlank, ReplicaStates.Wiped) | Flag(CanChangeMembers, ReplicaStates.Leading) |
                Flag(_raft.AwaitsPromises, ReplicaStates.AwaitingPromises) |
                Flag(_raft.IsForcing, ReplicaStates.Forcing) | Flag(isSettling, ReplicaStates.Settling) |
                Flag(_raft.HasUncommittedForce, ReplicaStates.Interrupted),
        };

        static ReplicaStates Flag(bool isSet, ReplicaStates state) => isSet ? state : ReplicaStates.None;
    }

    /// <inheritdoc cref="RaftCore.WaivePromises"/>
    public void WaivePromises()
    {
        MarkDirty();
        _raft.WaivePromises();
    }

    /// <summary>See <see cref="RaftCore.Force"/>.</summary>
    public bool Force(ForcedElection election)
    {
        if (IsHalted || IsBlank || !election.Electorate.Contains(new(Id, Config.Node))) { return false; }
        MarkDirty();
        var context = new ByteWriter();
        HostRecords.WritePlaces(context, election.Voters);
        AddEpochTo(context);
        ImmutableArray<ReplicaId> electorate = [.. election.Electorate.Select(static place => place.Replica)];
        ImmutableArray<ReplicaId> voters = [.. election.Voters.Select(static place => place.Replica)];
        if (!_raft.Force(election.Term, electorate, voters, context.Detach())) { return false; }
        foreach (ReplicaPlace place in election.Electorate) { _places[place.Replica] = place.Node; }
        MembersChanged();
        return true;
    }

    /// <summary>Removes a given-up member from the cluster, if this replica leads and can change the members.</summary>
    public void Expel(NodeId member)
    {
        bool isFree = _raft.CanChangeMembership && !_queue.IsRefusalPending && !IsHalted;
        if (!isFree || _records.State != ClusterRecordsState.Kept || ReplicaOn(member).IsNone) { return; }
        MarkDirty();

        // No node has session 0, and a member is removed once.
        ProposeMembers(_cluster!.Expel(member), new QueuedCommand(0, member.Value, _raft.Commit, default));
    }

    public ProposeOutcome ChangeMembership(MembershipChange change, ImmutableArray<ReplicaPlace> places)
    {
        if (IsTombstoned) { return ProposeOutcome.NotLeader; }
        if (_records.State == ClusterRecordsState.Frozen || _queue.IsRefusalInLog) { return ProposeOutcome.MembershipRefused; }
        var context = new ByteWriter();
        HostRecords.WritePlaces(context, places);
        ProposeOutcome outcome = ProposeChange(change with { Context = context.Detach() }, places);
        if (outcome == ProposeOutcome.Appended) { MarkDirty(); } // A flush may ask for it, and would do so for ever while it is refused.
        return outcome;
    }

    /// <summary>Its members and what they do, as of the last applied entry, in order of id. Who leaves a joint membership votes until it is left; who stands by counts as a voter.</summary>
    public ImmutableArray<Placement> Placements
    {
        get
        {
            if (_placements.IsDefault)
            {
                Membership now = _raft.Membership;
                _placements = [.. now.All.Select(replica => new Placement(replica, PlaceOf(replica), IsFull(replica) ? ReplicaPart.Voter : ReplicaPart.Learner))];
            }

            return _placements;
        }
    }

    /// <summary>True if it leads, and no change of its members is under way.</summary>
    public bool CanChangeMembers => _raft.CanChangeMembership;

    /// <summary>
    /// True if an entry is committed that was made after the last change of its members: a majority of those that vote now knows of the change, whatever happens to the others. And who
    /// has lost its vote by it has had the time to hear of it, too: it takes no more commands, and hears what becomes of the last ones.
    /// </summary>
    public bool IsMembershipSettled => _changedAt.Term != _raft.Term || (_engine.Applied.Index > _changedAt.Last && Now - _changedTick >= 2 * Config.Raft.HeartbeatTicks);

    /// <summary>As of the last applied entry; see <see cref="CommittedCommand.Voters"/>.</summary>
    public ImmutableArray<ReplicaPlace> Voters
    {
        get
        {
            if (_voters.IsDefault)
            {
                _voters =
                [
                    .. _raft.Membership.Voters.Select(replica => new ReplicaPlace(replica, PlaceOf(replica))).Where(place => place.Node != NodeId.None),
                ];
            }

            return _voters;
        }
    }

    /// <summary>True if this replica leads and the other one holds at least nine tenths of its log: etcd's measure for a learner that may vote.</summary>
    public bool IsInSync(ReplicaId other)
    {
        RaftStatus status = _raft.Status;
        foreach (FollowerProgress follower in status.Followers)
        {
            if (follower.Id == other) { return (UInt128)follower.Match.Value * 10 >= (UInt128)status.LastIndex.Value * 9; }
        }

        return false;
    }

    /// <summary>
    /// True if the other one is there, and lacks next to nothing: then the group is as strong with its vote in place of another one's. Of a long log, nine tenths are not enough.
    /// </summary>
    public bool IsCaughtUp(ReplicaId other)
    {
        RaftStatus status = _raft.Status;
        return IsInSync(other) && IsHeard(other) && status.Followers.Any(follower => follower.Id == other && status.LastIndex - follower.Match <= MostLacking);
    }
}
