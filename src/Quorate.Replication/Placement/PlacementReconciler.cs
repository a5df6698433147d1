using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Makes each Raft group's membership match the desired placement in the <see cref="ShardMap"/>. The map is stored in
/// the map shard. A group's leader proposes the membership changes, and reports the result to the
/// map. Placements.md explains why this needs no version of its own, and why a node may trust the map.
/// </summary>
internal sealed class PlacementReconciler(NodeCore node)
{
    private const int MaxAtOnce = 32; // After an upgrade all groups have something to report.

    // Groups whose members may differ from the desired or reported ones.
    private readonly SortedSet<ShardId> _noted = [];

    // Groups with a membership report in progress, and the confirmed reports that have yet to be proposed.
    private readonly SortedSet<ShardId> _reporting = [];
    private readonly List<PlacementChange.Report> _reports = [];

    // The local leaders that wait for the read of the map, and their terms when that read began.
    private List<(Replica Replica, Term Term)> _asked = [];
    private ShardMap? _seen; // The map at the last comparison.
    private bool _isAsking;
    private bool _mayAct;

    // When the map shard last had a reachable leader, or the timeout below last expired.
    private long _heardTick;

    // If the map shard has no leader for this many ticks, this node may be partitioned, and transfers its
    // leaderships. The timeout grows each time, because that shard itself may be down, and then a transfer does not
    // help.
    private long _timeoutTicks;

    /// <summary>True if a read of the map has completed, or a report is ready to be proposed.</summary>
    public bool HasNews => _mayAct || _reports.Count > 0;

    /// <summary>
    /// Once per heartbeat interval, compares the groups with the map, or transfers their leadership if this node's map
    /// may be stale.
    /// </summary>
    public void Tick()
    {
        if (node.Now % node.Config.Raft.HeartbeatTicks != 0 || node.IsStopping || node.FindAny(node.Map.Keeper) is not { } keeper) { return; }
        if (keeper.Peers.HearsLeader || _heardTick == 0)
        {
            (_heardTick, _timeoutTicks) = (node.Now, 5L * node.Config.Raft.ElectionTicks);
        }

        bool isCutOff = node.Now - _heardTick > _timeoutTicks;
        if (isCutOff) { (_heardTick, _timeoutTicks) = (node.Now, 4 * _timeoutTicks); }
        if (keeper.IsTombstoned) { node.Control(LeaveAll); }
        else if (isCutOff) { node.Control(HandAllOver); }
        else if (!_isAsking && (_noted.Count > 0 || !ReferenceEquals(node.Map, _seen))) { node.Control(Compare); }
    }

    /// <summary>Records that a group's members may have changed, or that this node has become its leader.</summary>
    public void Note(ShardId shard) => _noted.Add(shard);

    /// <summary>
    /// Proposes the confirmed reports, and the next changes if a linearizable read has confirmed the map. It needs a
    /// control turn (all data loops paused).
    /// </summary>
    public void Reconcile()
    {
        Replica? keeper = node.Find(node.Map.Keeper); // Null if this member was removed meanwhile.
        foreach (PlacementChange.Report report in _reports)
        {
            if (keeper is null) { EndReport(report.Shard); }
            else { keeper.Propose(new HostRequest(_ => EndReport(report.Shard)) { Shard = keeper.Shard, Command = HostCommand.ReportMembers(report) }); }
        }

        _reports.Clear();
        bool isHeard = _mayAct && keeper is not null;
        _mayAct = false;
        if (!isHeard) { return; }
        foreach ((Replica replica, Term term) in _asked)
        {
            // A replica that was elected since needs a new read, because the confirmed map may be older than its term.
            if (node.Find(replica.Shard) != replica || replica.Role != Role.Leader || replica.Term != term) { continue; }
            if (NextOf(replica) is { } change) { Follow(replica, change); }
            else if (MayReport(replica)) { Confirm(replica); }
        }
    }

    private void LeaveAll()
    {
        foreach (Replica replica in Led()) { Leave(replica); }
    }

    // This node is partitioned and may have been removed, which another leader may know. A site (an independent full
    // copy of a keyspace) keeps its leader, because it must serve during a network partition.
    private void HandAllOver()
    {
        foreach (Replica replica in Led().Concat(LedButUnlisted()))
        {
            if (!node.Keyspaces.RoleOf(replica.Shard).IsRedundant) { HandToNext(replica, replica.Membership.Voters); }
        }
    }

    // The voters are chosen round-robin, because two removed members would otherwise choose each other forever.
    private void HandToNext(Replica replica, ImmutableArray<ReplicaId> voters)
    {
        ReplicaId next = voters.Where(id => id != replica.Id && replica.Peers.Hears(id))
            .OrderBy(id => (HasLeft(replica.PlaceOf(id)), id < replica.Id, id.Value)).FirstOrDefault();
        replica.TransferToBest(id => next.IsNone ? voters.Contains(id) : id == next);
    }

    private bool HasLeft(NodeId place) => node.Map.Members.All(member => member.Node != place);

    private void Compare()
    {
        if (_isAsking || _mayAct || node.Find(node.Map.Keeper) is not { } keeper) { return; }
        _asked = [.. Differing().Where(NeedsChangeOrReport).Take(MaxAtOnce).Select(static one => (one, one.Term))];
        if (_asked.Count > 0) { Ask(keeper); }
    }

    // Finds the groups that this node leads and whose members differ from the desired or reported ones. There are
    // usually none among thousands.
    private List<Replica> Differing()
    {
        ShardMap map = node.Map;
        if (!ReferenceEquals(map, _seen))
        {
            _noted.UnionWith((_seen is null ? null : map.ChangedSince(_seen)) ?? Led().Select(static replica => replica.Shard));
            _seen = map;
        }

        var differing = new List<Replica>();
        _noted.RemoveWhere(shard =>
        {
            if (node.Find(shard) is not { Role: Role.Leader } replica) { return true; }

            // After a restart, a replica may be open before the map lists its shard again.
            if (map.WantedOf(shard) is not { IsDefault: false } wanted) { return shard == map.Keeper; }
            if (GroupChange.IsDone(replica.Members.Placements, wanted) && IsReported(replica)) { return true; }
            differing.Add(replica);
            return false;
        });
        return differing;
    }

    private bool NeedsChangeOrReport(Replica replica) => NextOf(replica) is not null || MayReport(replica);

    private IEnumerable<Replica> Led() =>
        node.Keyspaces.Shards.Prepend(ShardId.Cluster).Prepend(ShardId.First).Where(shard => shard != node.Map.Keeper)
            .Select(node.Find).OfType<Replica>().Where(replica => replica.Role == Role.Leader);

    // After a restart the map can lack a keyspace whose replicas are here, until a leader confirms the map shard's
    // log.
    private IEnumerable<Replica> LedButUnlisted() => node.Shards
        .Where(shard => shard != ShardId.First && shard != ShardId.Cluster && node.Keyspaces.Find(shard) is null)
        .Where(shard => node.Config.Bootstrap.All(born => born.Shard != shard))
        .Select(node.Find).OfType<Replica>().Where(static replica => replica.Role == Role.Leader);

    // Two alternating leaders, one with a stale map, would add and remove the same replica forever. A linearizable read
    // of the map shard's group proves that this node's map is at least as new as the start of that read.
    private void Ask(Replica keeper)
    {
        _isAsking = true;
        keeper.Read(new Barrier(isDone => (_isAsking, _mayAct) = (false, _mayAct || isDone)) { Shard = keeper.Shard });
    }

    // A member that was reachable when the plan was made may have failed since, so the quorum is checked again.
    private GroupChange? NextOf(Replica replica) =>
        node.Map.WantedOf(replica.Shard) is { IsDefault: false } wanted && !replica.Splits.PinsMembers
        && GroupChange.Next(
            replica.Membership, wanted, replica.Peers.IsCaughtUp, id => IsLost(id, replica.PlaceOf(id), wanted),
            replica.Members.IsSettled,
            replica.Volume is { } volume ? id => volume.CanSpare(id, node.VolumeHost.IsAlive) : null) is { } change
        && replica.Peers.HearsQuorumAfter(change.Steps) ? change : null;

    private bool IsLost(ReplicaId replica, NodeId place, ImmutableArray<Placement> wanted) =>
        HasLeft(place)
        || wanted.Any(other => other.Node == place && other.Replica != replica && other.Part != ReplicaPart.None);

    // True if the map has the current members, and lists no replica that has left.
    private bool IsReported(Replica replica) => node.Map.Placements?.Find(replica.Shard) is not { } known
        || (replica.Members.Placements.SequenceEqual(known.Members) && !ListsDepartedReplica(known, replica));

    // A replica that has left is reported at once, because its node may be waiting to host a replacement. Anything else
    // is reported when the group matches the map, or has made progress and is now blocked.
    private bool MayReport(Replica replica) =>
        !_reporting.Contains(replica.Shard) && replica.CanChangeMembers && !IsReported(replica) && node.Map.Placements?.Find(replica.Shard) is { } known
        && (ListsDepartedReplica(known, replica) || GroupChange.IsDone(replica.Members.Placements, known.Wanted)
            || HasNewVotersAndWaits(known, replica)
            || replica.Volume?.NeedsPlanner(known, node.VolumeHost.IsAlive) == true);

    // The group may wait forever for a new replica whose node is lost. The planner replaces that replica only after the
    // map shows that the other new ones have joined.
    private static bool HasNewVotersAndWaits(ShardPlacements known, Replica replica) =>
        replica.Members.Placements.Any(member => member.Part == ReplicaPart.Voter && !known.Members.Contains(member))
        && known.Wanted.Any(wanted => wanted.Part == ReplicaPart.Voter && !replica.Members.Placements.Contains(wanted));

    private static bool ListsDepartedReplica(ShardPlacements known, Replica replica) =>
        known.Wanted.Any(placement => placement.Part == ReplicaPart.None && !replica.Membership.Contains(placement.Replica));

    // Confirms leadership with a linearizable read before the members are reported. The report makes the map drop the
    // replicas that have left, and their nodes delete them, so no leader with an older map may add them again. Any
    // later leader reads the map after this read.
    private void Confirm(Replica replica)
    {
        if (node.Map.Placements?.Find(replica.Shard) is not { } known) { return; }
        ImmutableArray<Placement> members = replica.Members.Placements;
        _reporting.Add(replica.Shard);
        replica.Read(new Barrier(Answered) { Shard = replica.Shard });

        // This runs on the replica's loop.
        void Answered(bool isDone)
        {
            var report = new PlacementChange.Report(replica.Shard, known.WantedAt, members, replica.Applied);
            bool isConfirmed = isDone && replica.CanChangeMembers && replica.Members.Placements == members;
            replica.Loop.Note(isConfirmed ? () => _reports.Add(report) : () => EndReport(replica.Shard));
        }
    }

    // Ends a report, whether it succeeded or not. The shard is compared again.
    private void EndReport(ShardId shard)
    {
        _reporting.Remove(shard);
        _noted.Add(shard);
    }

    // This member was removed from the cluster, so its map is stale, and following it would remove the members that
    // joined later. It transfers leadership instead, and only adds or promotes the replicas that a successor needs.
    private void Leave(Replica replica)
    {
        if (Successors(replica).Any())
        {
            HandToNext(replica, [.. Successors(replica)]);
            return;
        }

        GroupChange? change = NextOf(replica);
        ImmutableArray<(MembershipStep, ReplicaId)> steps = [.. (change?.Steps ?? []).Where(step => step.Step == MembershipStep.AddVoter || !change!.Places.IsEmpty)];
        if (steps.Length > 0) { Propose(replica, change! with { Steps = steps }); }
        // Another voter may have a newer map.
        else if (!FillsSuccessor(replica)) { HandToNext(replica, replica.Membership.Voters); }
    }

    // True while a future voter is catching up. Another leader would restart that learner's snapshot.
    private bool FillsSuccessor(Replica replica) =>
        node.Map.WantedOf(replica.Shard) is { IsDefault: false } wanted && wanted.Any(one =>
            one.Part == ReplicaPart.Voter && replica.Membership.Learners.Contains(one.Replica)
            && replica.Peers.Hears(one.Replica));

    private void Follow(Replica replica, GroupChange change)
    {
        if (change.Steps.All(step => step.Replica != replica.Id)) { Propose(replica, change); }
        // A leader leaves its own demotion to its successor.
        else if (Successors(replica).Any()) { replica.TransferToBest(Successors(replica).Contains); }
        else { Propose(replica, change with { Steps = [.. change.Steps.Where(step => step.Replica != replica.Id)] }); }
    }

    private IEnumerable<ReplicaId> Successors(Replica replica)
    {
        ImmutableArray<Placement> wanted = node.Map.WantedOf(replica.Shard);
        return wanted.IsDefault ? []
            : wanted.Where(placement => placement.Part == ReplicaPart.Voter && placement.Replica != replica.Id && replica.Membership.Voters.Contains(placement.Replica)).Select(static placement => placement.Replica);
    }

    private static void Propose(Replica replica, GroupChange change)
    {
        if (change.Steps.Length > 0)
        {
            replica.MemberChanges.Propose(new(change.Steps, JointTransition.Auto, default), change.Places);
        }
    }

    private sealed class Barrier(Action<bool> answered) : ReadRequest
    {
        public override void Complete(RequestOutcome outcome, IReadView? view)
        {
            view?.Dispose();
            answered(outcome == RequestOutcome.Done);
        }
    }
}
