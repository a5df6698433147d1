using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Makes each Raft group's membership match the desired placement in the <see cref="ShardMap"/>. The map is stored in
/// the map shard. A group's leader proposes the membership changes, and reports the result to the map. Placements.md
/// explains why this protocol needs no version of its own, and why a node may trust the map.
/// </summary>
internal sealed class PlacementReconciler(NodeCore node)
{
    // Limits the groups per read of the map, because after an upgrade every group must report its members.
    private const int MaxGroupsPerRound = 32;

    // Groups whose actual members may differ from the desired members, or from the members last reported to the map.
    private readonly SortedSet<ShardId> _dirty = [];

    // Groups with a membership report in progress, and the confirmed reports that have yet to be proposed.
    private readonly SortedSet<ShardId> _reporting = [];
    private readonly List<PlacementChange.Report> _reports = [];

    // The local leaders that wait for the read of the map, and their terms when that read began.
    private List<(Replica Replica, Term Term)> _pendingGroups = [];
    private ShardMap? _lastMap; // The map at the last comparison.
    private ShardId _readMapShard; // The shard that stored the map when the last read began.
    private bool _isReadingMap;
    private bool _isMapConfirmed;

    // The tick at which the map shard last had a reachable leader, or at which _timeoutTicks last expired.
    private long _lastContactTick;

    // If the map shard has no leader for this many ticks, this node may be partitioned, and transfers its leaderships.
    // The timeout grows each time, because the map shard itself may be down, and then a transfer does not help.
    private long _timeoutTicks;

    /// <summary>True if a read of the map has completed, or a membership report is ready to be proposed.</summary>
    public bool HasPendingWork => _isMapConfirmed || _reports.Count > 0;

    /// <summary>
    /// Once per heartbeat interval, compares the groups with the map, or transfers their leadership if this node's map
    /// may be stale.
    /// </summary>
    public void Tick()
    {
        if (node.Now % node.Config.Raft.HeartbeatTicks != 0 || node.IsStopping || node.FindAny(node.Map.MapShard) is not { } mapReplica) { return; }
        if (ReceivesMapUpdates(mapReplica) || _lastContactTick == 0)
        {
            (_lastContactTick, _timeoutTicks) = (node.Now, 5L * node.Config.Raft.ElectionTicks);
        }

        bool isPartitioned = node.Now - _lastContactTick > _timeoutTicks;
        if (isPartitioned) { (_lastContactTick, _timeoutTicks) = (node.Now, 4 * _timeoutTicks); }
        if (mapReplica.IsTombstoned) { node.RunWithLoopsPaused(LeaveAllGroups); }
        else if (isPartitioned) { node.RunWithLoopsPaused(TransferAllLeaderships); }
        else if (!_isReadingMap && (_dirty.Count > 0 || !ReferenceEquals(node.Map, _lastMap)))
        {
            node.RunWithLoopsPaused(Compare);
        }
    }

    /// <summary>Records that a group's members may have changed, or that this node has become its leader.</summary>
    public void MarkDirty(ShardId shard) => _dirty.Add(shard);

    /// <summary>
    /// Proposes the confirmed membership reports. If a linearizable read has confirmed the map, it also proposes the
    /// next membership changes. It must run in a control turn (while all data loops are paused).
    /// </summary>
    public void Reconcile()
    {
        Replica? mapReplica = node.Find(node.Map.MapShard); // Null if this member was removed meanwhile.
        foreach (PlacementChange.Report report in _reports)
        {
            if (mapReplica is null) { EndReport(report.Shard); }
            else { mapReplica.Propose(new HostRequest(_ => EndReport(report.Shard)) { Shard = mapReplica.Shard, Command = HostCommand.ReportMembers(report) }); }
        }

        _reports.Clear();

        // The map may have moved to the cluster group during the read, and this node's replica of it may be far behind.
        bool isMapCurrent = _isMapConfirmed && mapReplica?.Shard == _readMapShard;
        _isMapConfirmed = false;
        if (!isMapCurrent) { return; }
        foreach ((Replica replica, Term term) in _pendingGroups)
        {
            // A replica that was elected after the read began needs a new read, because the confirmed map may be older
            // than its term.
            if (node.Find(replica.Shard) != replica || replica.Role != Role.Leader || replica.Term != term) { continue; }

            // The cluster group may already have a newer map. It needs the frozen one only to gain its own members.
            if (IsFrozen(mapReplica!) && replica.Shard != ShardId.Cluster) { continue; }
            if (NextChange(replica) is { } change) { ApplyChange(replica, change); }
            else if (MayReport(replica)) { BeginReport(replica); }
        }
    }

    // Once the first shard has frozen its records, only the cluster group can change the map. A member that is removed
    // before that group sends it the records still reads its map from the first shard, and may even lead that shard.
    private bool ReceivesMapUpdates(Replica mapReplica) =>
        IsFrozen(mapReplica)
            ? node.Find(ShardId.Cluster) is { Peers.HasLeaderContact: true }
            : mapReplica.Peers.HasLeaderContact;

    private static bool IsFrozen(Replica mapReplica) =>
        mapReplica.Shard == ShardId.First && mapReplica.ClusterRecords.State != ClusterRecordsState.Kept;

    private void LeaveAllGroups()
    {
        foreach (Replica replica in LedGroups()) { LeaveGroup(replica); }
    }

    // This node is partitioned and may have been removed from the cluster. A leader on another node may have a newer
    // map that shows the removal. A site (an independent full copy of a keyspace) keeps its leader, because it must
    // serve during a network partition.
    private void TransferAllLeaderships()
    {
        foreach (Replica replica in LedGroups().Concat(UnlistedLedGroups()).Concat(LedMapShard()))
        {
            if (!node.Keyspaces.RoleOf(replica.Shard).IsRedundant)
            {
                TransferToNext(replica, replica.Membership.Voters);
            }
        }
    }

    // The voters are chosen round-robin, because two removed members would otherwise choose each other forever.
    private void TransferToNext(Replica replica, ImmutableArray<ReplicaId> voters)
    {
        ReplicaId next = voters.Where(id => id != replica.Id && replica.Peers.IsReachable(id))
            .OrderBy(id => (HasLeft(replica.NodeOf(id)), id < replica.Id, id.Value)).FirstOrDefault();
        replica.TransferToBestVoter(id => next.IsNone ? voters.Contains(id) : id == next);
    }

    private bool HasLeft(NodeId host) => node.Map.Members.All(member => member.Node != host);

    private void Compare()
    {
        if (_isReadingMap || _isMapConfirmed || node.Find(node.Map.MapShard) is not { } mapReplica) { return; }
        _pendingGroups = [.. FindDivergedGroups().Where(NeedsChangeOrReport).Take(MaxGroupsPerRound).Select(
            static leader => (leader, leader.Term))];
        if (_pendingGroups.Count > 0) { ConfirmMap(mapReplica); }
    }

    // Finds the groups that this node leads and whose members differ from the desired or reported members. Usually none
    // of the thousands of groups differs.
    private List<Replica> FindDivergedGroups()
    {
        ShardMap map = node.Map;
        if (!ReferenceEquals(map, _lastMap))
        {
            _dirty.UnionWith((_lastMap is null ? null : map.ChangedSince(_lastMap)) ?? LedGroups().Select(static replica => replica.Shard));
            _lastMap = map;
        }

        var diverged = new List<Replica>();
        _dirty.RemoveWhere(shard =>
        {
            if (node.Find(shard) is not { Role: Role.Leader } replica) { return true; }

            // After a restart, a replica may be open before the map lists its shard again.
            if (map.DesiredReplicasOf(shard) is not { IsDefault: false } desired) { return shard == map.MapShard; }
            if (GroupChange.MatchesDesired(replica.Members.Placements, desired) && IsReported(replica)) { return true; }
            diverged.Add(replica);
            return false;
        });
        return diverged;
    }

    private bool NeedsChangeOrReport(Replica replica) => NextChange(replica) is not null || MayReport(replica);

    private IEnumerable<Replica> LedGroups() =>
        node.Keyspaces.Shards.Prepend(ShardId.Cluster).Prepend(ShardId.First).Where(shard => shard != node.Map.MapShard)
            .Select(node.Find).OfType<Replica>().Where(replica => replica.Role == Role.Leader);

    // The leader of the map shard lacks updates of the map only if that shard has frozen its records.
    private IEnumerable<Replica> LedMapShard() =>
        node.Find(node.Map.MapShard) is { Role: Role.Leader } leader ? [leader] : [];

    // After a restart the map can lack a keyspace that has replicas on this node, until a leader confirms the map
    // shard's log.
    private IEnumerable<Replica> UnlistedLedGroups() => node.Shards
        .Where(shard => shard != ShardId.First && shard != ShardId.Cluster && node.Keyspaces.Find(shard) is null)
        .Where(shard => node.Config.Bootstrap.All(initial => initial.Shard != shard))
        .Select(node.Find).OfType<Replica>().Where(static replica => replica.Role == Role.Leader);

    // Two alternating leaders, one with a stale map, would add and remove the same replica forever. A linearizable read
    // of the map shard's group proves that this node's map is at least as new as the start of that read.
    private void ConfirmMap(Replica mapReplica)
    {
        (_isReadingMap, _readMapShard) = (true, mapReplica.Shard);
        mapReplica.Read(new CallbackRead(isDone =>
            (_isReadingMap, _isMapConfirmed) = (false, _isMapConfirmed || isDone))
        { Shard = mapReplica.Shard });
    }

    // A member that was reachable when the plan was made may have failed since, so the quorum is checked again.
    private GroupChange? NextChange(Replica replica) =>
        node.Map.DesiredReplicasOf(replica.Shard) is { IsDefault: false } desired
            && !replica.Splits.BlocksMembershipChanges
        && (GroupChange.Next(
            replica.Membership, desired, replica.Peers.IsCaughtUp, id => IsLost(id, replica.NodeOf(id), desired),
            replica.Members.IsLastChangeStable,
            replica.Volume is { } volume
                ? id => volume.CanRemoveLearner(id, node.VolumeHost.IsAlive)
                : null) ?? GroupChange.MakeRoom(replica.Membership, desired, replica.Id)) is { } change
        && replica.Peers.ReachesQuorumAfter(change.Steps) ? change : null;

    private bool IsLost(ReplicaId replica, NodeId host, ImmutableArray<Placement> desired) =>
        HasLeft(host)
        || desired.Any(other => other.Node == host && other.Replica != replica && other.Role != ReplicaRole.None);

    // True if the map has the current members, and lists no replica that has left.
    private bool IsReported(Replica replica) => node.Map.Placements?.Find(replica.Shard) is not { } mapped
        || (replica.Members.Placements.SequenceEqual(mapped.Members) && !ListsDepartedReplica(mapped, replica));

    // A replica that has left is reported at once, because its node may be waiting to host a replacement. Any other
    // change is reported when the group matches the map, or has made progress and is now blocked.
    private bool MayReport(Replica replica) =>
        !_reporting.Contains(replica.Shard) && replica.CanChangeMembers && !IsReported(replica) && node.Map.Placements?.Find(replica.Shard) is { } mapped
        && (ListsDepartedReplica(mapped, replica)
            || GroupChange.MatchesDesired(replica.Members.Placements, mapped.Desired)
            || HasNewVotersAndWaits(mapped, replica)
            || replica.Volume?.NeedsPlanner(mapped, node.VolumeHost.IsAlive) == true);

    // The group may wait forever for a new replica whose node is lost. The planner replaces that replica only after the
    // map shows that the other new replicas have joined.
    private static bool HasNewVotersAndWaits(ShardPlacements mapped, Replica replica) =>
        replica.Members.Placements.Any(member => member.Role == ReplicaRole.Voter && !mapped.Members.Contains(member))
        && mapped.Desired.Any(
            desired => desired.Role == ReplicaRole.Voter && !replica.Members.Placements.Contains(desired));

    private static bool ListsDepartedReplica(ShardPlacements mapped, Replica replica) =>
        mapped.Desired.Any(placement => placement.Role == ReplicaRole.None && !replica.Membership.Contains(placement.Replica));

    // Confirms leadership with a linearizable read before the members are reported. The report makes the map drop the
    // replicas that have left, and their nodes delete them, so no leader with an older map may add those replicas
    // again. Any later leader reads the map after this read.
    private void BeginReport(Replica replica)
    {
        if (node.Map.Placements?.Find(replica.Shard) is not { } mapped) { return; }
        ImmutableArray<Placement> members = replica.Members.Placements;
        _reporting.Add(replica.Shard);
        replica.Read(new CallbackRead(OnReadDone) { Shard = replica.Shard });

        // This runs on the replica's loop.
        void OnReadDone(bool isDone)
        {
            var report = new PlacementChange.Report(replica.Shard, mapped.DesiredAt, members, replica.Applied);
            bool isConfirmed = isDone && replica.CanChangeMembers && replica.Members.Placements == members;
            replica.Loop.RunOnSystemLoop(isConfirmed ? () => _reports.Add(report) : () => EndReport(replica.Shard));
        }
    }

    // Ends a report, whether it succeeded or not. The shard's group is then compared with the map again.
    private void EndReport(ShardId shard)
    {
        _reporting.Remove(shard);
        _dirty.Add(shard);
    }

    // This member was removed from the cluster, so its map is stale, and following that map would remove the members
    // that joined later. The member transfers leadership instead, and only adds or promotes the replicas that a
    // successor needs.
    private void LeaveGroup(Replica replica)
    {
        if (Successors(replica).Any())
        {
            TransferToNext(replica, [.. Successors(replica)]);
            return;
        }

        GroupChange? change = NextChange(replica);
        ImmutableArray<(MembershipStep, ReplicaId)> steps = [.. (change?.Steps ?? []).Where(step => step.Step == MembershipStep.AddVoter || !change!.Locations.IsEmpty)];
        if (steps.Length > 0) { Propose(replica, change! with { Steps = steps }); }
        // Another voter may have a newer map.
        else if (!IsSuccessorCatchingUp(replica)) { TransferToNext(replica, replica.Membership.Voters); }
    }

    // True while a future voter is catching up. Another leader would restart that learner's snapshot.
    private bool IsSuccessorCatchingUp(Replica replica) =>
        node.Map.DesiredReplicasOf(replica.Shard) is { IsDefault: false } desired && desired.Any(target =>
            target.Role == ReplicaRole.Voter && replica.Membership.Learners.Contains(target.Replica)
            && replica.Peers.IsReachable(target.Replica));

    private void ApplyChange(Replica replica, GroupChange change)
    {
        if (change.Steps.All(step => step.Replica != replica.Id)) { Propose(replica, change); }
        // A leader does not demote itself. It transfers leadership, and its successor proposes the demotion.
        else if (Successors(replica).Any()) { replica.TransferToBestVoter(Successors(replica).Contains); }
        else { Propose(replica, change with { Steps = [.. change.Steps.Where(step => step.Replica != replica.Id)] }); }
    }

    private IEnumerable<ReplicaId> Successors(Replica replica)
    {
        ImmutableArray<Placement> desired = node.Map.DesiredReplicasOf(replica.Shard);
        return desired.IsDefault ? []
            : desired.Where(placement => placement.Role == ReplicaRole.Voter && placement.Replica != replica.Id && replica.Membership.Voters.Contains(placement.Replica)).Select(static placement => placement.Replica);
    }

    private static void Propose(Replica replica, GroupChange change)
    {
        if (change.Steps.Length > 0)
        {
            replica.MemberChanges.Propose(new(change.Steps, JointTransition.Auto, default), change.Locations);
        }
    }

    private sealed class CallbackRead(Action<bool> onDone) : ReadRequest
    {
        public override void Complete(RequestOutcome outcome, IReadView? view)
        {
            view?.Dispose();
            onDone(outcome == RequestOutcome.Done);
        }
    }
}
