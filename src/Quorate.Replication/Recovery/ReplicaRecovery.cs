using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Reports a replica's state for a recovery from quorum loss, and forces an election when the recovery orders one.
/// </summary>
internal sealed class ReplicaRecovery(Replica replica, RaftCore raft)
{
    // The index of the last forced membership change that was applied since the replica was opened, or zero. Invariant:
    // the replica reports the state Settling until it has applied a later entry.
    private LogIndex _forcedAt;

    private ReplicaLocation Self => new(replica.Id, replica.Config.Node);

    private bool IsSettling =>
        raft.UnappliedChanges().Any(static next => next.Change.Transition == JointTransition.Forced)
        || (_forcedAt > LogIndex.Zero && _forcedAt == replica.Applied);

    /// <summary>Records that the replica applies a forced membership change.</summary>
    public void RecordForcedChange(LogIndex index) => _forcedAt = index;

    /// <summary>Describes this replica for the recovery planner.</summary>
    public RecoveryReplica BuildReport()
    {
        SortedList<ReplicaId, NodeId> places = replica.Members.CopyReplicaNodes();
        List<Membership> memberships = [raft.Membership];
        foreach ((LogIndex index, MembershipChange change, Membership result) in raft.UnappliedChanges())
        {
            HostRecords.ReadChangeContext(change.Context, places);
            if (index <= raft.Commit) { memberships.Clear(); }
            memberships.Add(result);
        }

        IEnumerable<ReplicaId> members = memberships.SelectMany(static membership => membership.All).Distinct();
        bool holdsEntriesBack = replica.Gate.IsEnabled && raft.LastIndex > replica.Applied;
        bool hasState = !replica.IsBlank && !replica.IsTombstoned;
        return new(replica.Shard, Self, raft.Term, raft.Last, raft.Commit)
        {
            VoteFloor = raft.MaxAcknowledged,
            Memberships = [.. memberships],
            Places = [.. members.Select(member => new ReplicaLocation(member, places.GetValueOrDefault(member)))],
            LastStamp = holdsEntriesBack ? replica.CurrentEntry.Stamp : replica.LastStamp,
            Revision = hasState ? replica.Revision : 0,
            States = Flag(replica.IsTombstoned, ReplicaStates.Removed)
                | Flag(replica.IsHalted, ReplicaStates.Halted)
                | Flag(replica.IsBlank, ReplicaStates.Wiped)
                | Flag(raft.CanChangeMembership, ReplicaStates.Leading)
                | Flag(raft.AwaitsVoteFloor, ReplicaStates.AwaitingPromises)
                | Flag(raft.IsForcing, ReplicaStates.Forcing)
                | Flag(IsSettling, ReplicaStates.Settling)
                | Flag(raft.HasUncommittedForcedChange, ReplicaStates.Interrupted),
        };

        static ReplicaStates Flag(bool isSet, ReplicaStates state) => isSet ? state : ReplicaStates.None;
    }

    /// <inheritdoc cref="RaftCore.WaiveVoteFloor"/>
    public void WaiveVoteFloor()
    {
        replica.MarkDirty();
        raft.WaiveVoteFloor();
    }

    /// <summary>See <see cref="RaftCore.ForceMembership"/>.</summary>
    public bool ForceElection(ForcedElection election)
    {
        if (replica.IsHalted) { return false; }
        if (replica.IsBlank) { return false; }
        if (!election.Electorate.Contains(Self)) { return false; }
        replica.MarkDirty();
        var context = new ByteWriter();
        HostRecords.WriteChangeContext(context, election.Voters);
        AddEpochTo(context);
        ImmutableArray<ReplicaId> electorate = [.. election.Electorate.Select(static place => place.Replica)];
        ImmutableArray<ReplicaId> voters = [.. election.Voters.Select(static place => place.Replica)];
        if (!raft.ForceMembership(election.Term, electorate, voters, context.Detach())) { return false; }
        replica.Members.AddReplicaNodes(election.Electorate);
        return true;
    }

    // Makes a forced membership change begin an epoch. Such an entry has no timestamp or feature level, so its leader
    // decides both. The cluster group and volumes (blob shards) need no epoch, because clients hold no ids from them.
    private void AddEpochTo(ByteWriter forcedContext)
    {
        if (replica.Loop.Level < FeatureLevel.HistoryEpochs) { return; }
        if (replica.Shard == ShardId.Cluster || replica.Volume is not null) { return; }
        long now = Math.Max(replica.Loop.UnixMilliseconds, replica.LastStamp.UnixMilliseconds);
        EntryPayload.WriteCommand(forcedContext, new QueuedCommand(0, 0, LogIndex.Zero, HostCommand.BeginEpoch(now)));
    }
}
