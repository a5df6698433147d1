using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Computes one <see cref="RecoveryPlan"/> from the reports of the members that survive a quorum loss. The map shard
/// stores the member list and the placement map. It is the cluster group, or the first shard until those records have
/// moved to the cluster group. A takeover is a recovery in which only standby members (non-voters for disaster
/// recovery) survive. Recovery.md explains the steps.
/// </summary>
internal sealed class RecoveryPlanner
{
    private readonly RecoveryReport[] _reports;
    private readonly RecoveryRequest? _request;
    private readonly SortedSet<NodeId> _survivors;
    private readonly SortedDictionary<ShardId, SurvivingShard> _shards = [];
    private readonly SurvivingShard _mapShard;
    private readonly bool _isTakeover;
    private readonly TakeoverRules? _region;
    private readonly SortedSet<NodeId> _members;
    private readonly SurvivingShard[] _lostSites;

    // The steps for the next orders: replicas that must stop waiting for lost peers to confirm their earlier votes and
    // entries, forced elections, and corrections of the map.
    private readonly List<(NodeId Member, ShardId Shard)> _waivers = [];
    private readonly List<(NodeId Member, ForcedElection Election)> _elections = [];
    private readonly List<PlacementChange.Reinstate> _reinstated = [];

    public RecoveryPlanner(RecoveryReport[] reports, RecoveryRequest? request)
    {
        _reports = reports;
        _request = request;
        _isTakeover = reports.All(static report => report.Standby != StandbyState.None);
        _survivors = [.. reports.Select(static report => report.Member)];
        RecoveryReport newest =
            reports.MaxBy(static report => (report.MapShard == ShardId.Cluster, report.MapApplied))!;
        _region = _isTakeover && newest.Region is { } region ? new(reports, region) : null;
        ILookup<ShardId, RecoveryReplica> replicas =
            reports.SelectMany(static report => report.Replicas).ToLookup(static replica => replica.Shard);
        ImmutableArray<ReplicaLocation> clusterGroupVoters =
            [.. reports.SelectMany(static report => report.ClusterGroupVoters).Distinct()];
        List<MappedShard> map = [new(ShardId.First, "default"), .. newest.Map];
        if (!clusterGroupVoters.IsEmpty || newest.MapShard == ShardId.Cluster)
        {
            map.Add(new(ShardId.Cluster, "") { InitialVoters = clusterGroupVoters });
        }

        foreach (MappedShard shard in map)
        {
            _shards[shard.Shard] = new(shard, replicas[shard.Shard].Where(replica => !IsDropped(shard, replica)))
            {
                IsTakeover = _isTakeover,
            };
        }

        // A takeover ignores the child of a split that has only begun, if no survivor has its data. The parent still
        // owns those slots, and will reject the split because its voters change.
        foreach (MappedShard shard in _isTakeover ? map : [])
        {
            // A child shard has DependsOnSplit and initial voters together only while its split is at the stage Begun.
            bool isBegun = shard.Parent != default && shard.DependsOnSplit && !shard.InitialVoters.IsEmpty;
            if (isBegun && _shards[shard.Shard].MostUpToDate is null) { _shards.Remove(shard.Shard); }
        }

        _mapShard = _shards[newest.MapShard == ShardId.Cluster ? ShardId.Cluster : ShardId.First];
        _members = [.. _mapShard.Nodes];
        foreach (SurvivingShard shard in _shards.Values) { shard.IsBeingCreated = IsBeingCreated(shard); }
        foreach (ShardId shard in reports.SelectMany(RebuildableOn)) { _shards[shard].IsBeingCreated = true; }

        // A site is one of several full copies of a keyspace's data. A lost site must not start empty under its old id.
        // The keyspace continues on the other sites, and SiteRebuilds replaces the lost site.
        _lostSites =
        [
            .. _shards.Values.Where(static one => one.Mapped.IsRedundant).GroupBy(static site => site.Mapped.Keyspace)
                .Where(static sites => sites.Any(static site => site.MostUpToDate is not null))
                .SelectMany(
                    static sites => sites.Where(static site => site.MostUpToDate is null && !site.IsBeingCreated)),
        ];
        foreach (SurvivingShard site in _lostSites) { _shards.Remove(site.Shard); }

        // True for a replica that the map has dropped. The member that holds the replica deletes it as soon as that
        // member applies this map.
        bool IsDropped(MappedShard shard, RecoveryReplica replica) =>
            !shard.Desired.IsEmpty && shard.Desired.All(desired => desired.Replica != replica.Id) &&
            (replica.Id < newest.NextReplica || replica.Id.Value == replica.Place.Node.Value);
    }

    private NodeId Leader =>
        _mapShard.Live.Where(static replica => replica.Is(ReplicaStates.Leading)).MaxBy(static replica => replica.Term)
            ?.Place.Node ?? NodeId.None;

    public RecoveryPlan Plan()
    {
        SurvivingShard[] shardsWithoutQuorum =
        [
            .. _shards.Values.Where(static shard => !shard.HasQuorum && !shard.IsBeingCreated)
                .OrderBy(static shard => shard.Shard != ShardId.Cluster),
        ];
        SortedSet<NodeId> recorded = [.. _reports.SelectMany(static report => report.DeclaredLost)];
        SortedSet<NodeId> declaredLost = [.. shardsWithoutQuorum.SelectMany(static shard => shard.Nodes)];
        if (!AreLostMembersRemoved()) { declaredLost.UnionWith(_members); }
        declaredLost.ExceptWith(_survivors);
        var plan = new RecoveryPlan
        {
            Survivors = [.. _survivors],
            Shards = [.. shardsWithoutQuorum.Select(static shard => shard.Describe())],
            LostSites = [.. _lostSites.Select(static site => site.Describe())],
            HealthyShards = _shards.Count - shardsWithoutQuorum.Length,
            IsTakeover = _isTakeover,
            KeepsTransactions = _reports.All(static report => report.Standby == StandbyState.Consistent),
        };
        bool isInterrupted = recorded.Overlaps(declaredLost);
        if (_request is null && shardsWithoutQuorum.Length == 0 && !isInterrupted)
        {
            return plan with { IsDone = true };
        }

        declaredLost.UnionWith(_request?.DeclaredLost ?? []);
        IEnumerable<NodeId> reachable = _reports.SelectMany(static report => report.ReachablePeers).Concat(_survivors);

        // The first plan is also refused if a survivor reaches any member that sent no report. Later plans are not
        // refused for that reason, because replacement members may be joining by then.
        IEnumerable<NodeId> unreportedPeers = _request is null && !isInterrupted ? reachable.Except(_survivors) : [];
        ImmutableArray<NodeId> alive = [.. declaredLost.Intersect(reachable).Union(unreportedPeers).Except(recorded)];
        plan = plan with { DeclaredLost = [.. declaredLost], StillReachable = alive };
        if (FindRefusalReason(plan, shardsWithoutQuorum, recorded) is { } reason)
        {
            return plan with { RefusalReason = reason };
        }

        if (_region is not null) { plan = CheckAtomicity(plan, _region, recorded); }
        return _request is null ? plan
            : plan.TakeoverRisk is null || _request.AllowsPartial ? WithNextOrders(plan)
            : plan with
            {
                RefusalReason = $"{plan.TakeoverRisk}; to take over anyway, run quorate recover --allow-partial",
            };
    }

    // Checks that a takeover keeps transactions atomic. The check runs before the lost members are fenced. It runs
    // again once no replica can apply more entries, before the first member seals its replicas (drops their unapplied
    // entries). The check is skipped between those two points, because members may be replaying their logs.
    private RecoveryPlan CheckAtomicity(RecoveryPlan plan, TakeoverRules region, SortedSet<NodeId> recorded)
    {
        NodeId[] added = [.. plan.DeclaredLost.Intersect(_members).Except(recorded)];
        bool isSealed = _reports.Any(static report => report is { Standby: StandbyState.Sealed, Region: not null });
        if (added.Length == 0 && (isSealed || !region.IsQuiescent)) { return plan with { KeepsTransactions = false }; }
        string? risk = added.Length > 0 && recorded.Overlaps(_members) && region.HasPartialMembers
            ? $"{NamesOf(added)} was lost during the takeover"
            : _shards.Values.Select(
                shard => region.AtomicityRisk(shard) is { } reason ? $"{NameOf(shard)} {reason}" : null)
                .FirstOrDefault(static reason => reason is not null);
        string? problem = plan.Shards.FirstOrDefault(static shard => shard.IsLost) is { } lost
            ? $"no surviving standby member holds {NameOf(_shards[lost.Shard])}"
            : risk is null ? null : $"transactions could be half applied, because {risk}";
        return region.HasPartialMembers
            ? plan with { KeepsTransactions = problem is null, TakeoverRisk = problem }
            : plan with { KeepsTransactions = risk is null };
    }

    private static string NameOf(SurvivingShard shard) =>
        shard.Shard == ShardId.Cluster ? "the cluster's own shard" : $"{shard.Shard} of '{shard.Mapped.Keyspace}'";

    private static string NamesOf(IEnumerable<NodeId> members) => string.Join(", ", members);

    // True if the lost members have been removed, which is the last step. New members may join from then on, and must
    // not count as lost just because they do not respond yet.
    private bool AreLostMembersRemoved() => _request is { DeclaredLost.IsEmpty: false } && _mapShard.Live.Any(replica =>
        replica.Place.Node == Leader && !replica.Places.Any(place => _request.DeclaredLost.Contains(place.Node)));

    // If the first shard was restarted empty, it names the cluster group's initial voters again, with new replica ids.
    // A member has only one replica of that group, so any replica on the member counts.
    private static bool IsInClusterGroup(RecoveryReplica replica, NodeId member) =>
        replica.Shard == ShardId.Cluster && replica.Place.Node == member;

    // True if a survivor has yet to create its initial replica. That replica will start with the group's initial
    // membership. If a new membership were forced without that replica, the replica could form a quorum of the initial
    // membership with other replicas that are created late.
    private bool IsBeingCreated(SurvivingShard shard) =>
        shard.Mapped.InitialVoters.Any(voter => AwaitsCreation(shard, voter));

    private bool AwaitsCreation(SurvivingShard shard, ReplicaLocation voter) =>
        _survivors.Contains(voter.Node) && _members.Contains(voter.Node) &&
        !shard.All.Any(replica => replica.Id == voter.Replica || IsInClusterGroup(replica, voter.Node)) &&
        (shard.Mapped.Desired.IsEmpty || shard.Mapped.Desired.Any(desired => desired.Replica == voter.Replica)) &&
        (!_shards.TryGetValue(shard.Mapped.Parent, out SurvivingShard? parent) ||
            (parent.MostUpToDate is not null && IsOrWillBeOn(parent, voter.Node)));

    private bool IsOrWillBeOn(SurvivingShard shard, NodeId member) =>
        shard.Live.Any(replica => replica.Place.Node == member) ||
        shard.Mapped.InitialVoters.Any(voter => voter.Node == member && AwaitsCreation(shard, voter));

    // The child shards of splits for which no survivor has data, but whose rows the reporting member still has in its
    // replica of the parent.
    private IEnumerable<ShardId> RebuildableOn(RecoveryReport report) =>
        report.Rebuildable.Where(shard => _isTakeover && _shards.GetValueOrDefault(shard) is { MostUpToDate: null });

    private string? FindRefusalReason(
        RecoveryPlan plan, SurvivingShard[] shardsWithoutQuorum, SortedSet<NodeId> recorded)
    {
        if (!plan.StillReachable.IsEmpty)
        {
            return $"{NamesOf(plan.StillReachable)} would be given up, but a surviving member still reaches it; "
                + "let it take part, or stop it for good";
        }

        NodeId[] unconfirmed =
            [.. plan.DeclaredLost.Intersect(_members).Except(recorded).Except(_request?.DeclaredLost ?? [])];
        if (_request is not null && unconfirmed.Length > 0)
        {
            return $"{NamesOf(unconfirmed)} does not answer, and the confirmed plan did not give it up; plan again";
        }

        return shardsWithoutQuorum.Select(RefusalReasonFor).FirstOrDefault(static reason => reason is not null);
    }

    private string? RefusalReasonFor(SurvivingShard shard)
    {
        if (shard.MostUpToDate is { } best)
        {
            return best.Is(ReplicaStates.Halted)
                ? $"the best replica of {NameOf(shard)} is damaged; stop {best.Place.Node}, so that it is given up too"
                : shard == _mapShard && !shard.FinalMembers.Any()
                ? "the surviving members were being removed from the cluster; restore a backup"
                : null;
        }

        if (shard == _mapShard || shard.Shard == ShardId.Cluster)
        {
            return "no surviving member holds the cluster's records of members and keyspaces; restore a backup";
        }

        bool canStartEmpty = !shard.Mapped.DependsOnSplit && EmptyHostOf(shard) != NodeId.None;
        return _request is { StartsEmpty: true } && !canStartEmpty
            ? $"{NameOf(shard)} cannot start empty, because it was split or no member can host it; delete the keyspace"
            : null;
    }

    private RecoveryPlan WithNextOrders(RecoveryPlan plan)
    {
        RecoveryOrder[] fences =
        [
            .. _reports.Where(report => plan.DeclaredLost.Except(report.DeclaredLost).Any())
                .Select(report => new RecoveryOrder(report.Member) { DeclareLost = plan.DeclaredLost }),
        ];
        if (fences.Length > 0)
        {
            return plan with { Orders = [.. fences], WaitingFor = "the survivors record the given-up members" };
        }

        bool isQuiescent = _region is { IsQuiescent: true };
        RecoveryOrder[] seals =
        [
            .. _reports.Where(report => _isTakeover && report.Standby != StandbyState.Sealed)
                .Select(report => new RecoveryOrder(report.Member)
                {
                    MustSeal = true,
                    QuiescentStateHash = isQuiescent ? report.Region!.QuiescentStateHash : 0,
                    Survivors = report.Region is null ? [] : plan.Survivors,
                }),
        ];
        if (seals.Length > 0)
        {
            return plan with { Orders = [.. seals], WaitingFor = "the standby members drop incomplete transactions" };
        }

        if ((RecoverMapShard() ?? RecoverShards()) is { } waiting)
        {
            return plan with { Orders = Orders(), WaitingFor = waiting };
        }

        IEnumerable<NodeId> listed = _mapShard.FinalMembers.SelectMany(static replica => replica.Places)
            .Select(static place => place.Node);
        ImmutableArray<NodeId> toRemove = [.. plan.DeclaredLost.Intersect(listed)];
        return toRemove.IsEmpty
            ? plan with { IsDone = true }
            : plan with
            {
                Orders = [new(Leader) { RemoveMembers = toRemove }],
                WaitingFor = "the given-up members are removed",
            };
    }

    // The map shard is recovered first. The plan for the other shards depends on the map, which is final only once the
    // map shard has applied its whole log. Returns what the recovery waits for, or null.
    private string? RecoverMapShard()
    {
        SurvivingShard? cluster = _shards.GetValueOrDefault(ShardId.Cluster);
        bool isMoving = cluster is not null && (cluster != _mapShard || cluster.IsBeingCreated);
        SurvivingShard[] groups = isMoving ? [_shards[ShardId.First], cluster!] : [_mapShard];
        bool areReady = !isMoving && Leader != NodeId.None;
        foreach (SurvivingShard group in groups) { areReady &= EnsureQuorum(group); }
        return areReady ? null : "the cluster's records of members and keyspaces get a leader";
    }

    private string? RecoverShards()
    {
        int remaining = 0;
        foreach (SurvivingShard shard in _shards.Values.Where(shard => shard != _mapShard))
        {
            bool isDone = shard.MostUpToDate is null && !shard.IsBeingCreated
                ? _request is not { StartsEmpty: true } || StartEmpty(shard)
                : ReconcileMap(shard) && EnsureQuorum(shard);
            if (!isDone) { remaining++; }
        }

        return remaining == 0 ? null : remaining == 1 ? "1 shard gets a quorum" : $"{remaining} shards get a quorum";
    }

    // Returns true if the shard has a quorum. Otherwise it orders the next step, if a step is possible now.
    private bool EnsureQuorum(SurvivingShard shard)
    {
        if (shard.IsBeingCreated || shard.IsForcing || shard.MostUpToDate is null) { return false; }
        if (!shard.HasQuorum) { ForceElection(shard, shard.Electorate, shard.NewVoters); }
        return shard.HasQuorum;
    }

    // The first replica of the electorate campaigns.
    private void ForceElection(
        SurvivingShard shard, ImmutableArray<RecoveryReplica> electorate, ImmutableArray<ReplicaLocation> voters)
    {
        RecoveryReplica[] waiting = [.. electorate.Where(static replica => replica.Is(ReplicaStates.AwaitingPromises))];
        _waivers.AddRange(waiting.Select(static replica => (replica.Place.Node, replica.Shard)));
        if (waiting.Length > 0) { return; }
        ImmutableArray<ReplicaLocation> places = [.. electorate.Select(static replica => replica.Place)];
        _elections.Add((places[0].Node, new(shard.Shard, shard.NextTerm, places, voters)));
    }

    // The map and the shard may each have lost entries whose effects the other still has. Returns true if the map and
    // the shard agree. Otherwise this method orders a correction of the map.
    private bool ReconcileMap(SurvivingShard shard)
    {
        ImmutableArray<Placement> desired = shard.Mapped.Desired;
        if (desired.IsEmpty || shard.IsBeingCreated || shard.IsForcing) { return true; }
        IEnumerable<Placement> changes = RemovedButStillMapped(shard).Concat(RemovedButStillInVolume(shard));

        // A replacement on the node of a leaving replica cannot receive data until the leaving replica is gone.
        bool hasDestination = desired.Any(
            replica => replica.Role == ReplicaRole.Voter && _survivors.Contains(replica.Node) &&
            desired.Count(other => other.Node == replica.Node) == 1);
        if (!shard.HasQuorum || !hasDestination)
        {
            // A volume keeps files outside its log. A learner that was leaving the volume may have the last copies of
            // some files, even of files that the most up-to-date log does not record.
            IEnumerable<ReplicaLocation> holders = shard.Mapped.KeepsFiles
                ? shard.FinalMembers.Select(static replica => replica.Place)
                : [];
            changes = changes.Concat(shard.NewVoters.Union(holders)
                .Where(voter => desired.Contains(new(voter.Replica, voter.Node, ReplicaRole.None)))
                .Select(static voter => new Placement(voter.Replica, voter.Node, ReplicaRole.Voter)));
        }

        return ReconcileMap(
            shard, changes, isAhead: !shard.HasQuorum && shard.Mapped.MembersAt > shard.MostUpToDate!.Last.Index);
    }

    private bool ReconcileMap(SurvivingShard shard, IEnumerable<Placement> changes, bool isAhead)
    {
        ImmutableArray<Placement> replicas = [.. changes.Where(change => _members.Contains(change.Node))];
        if (replicas.IsEmpty && !isAhead) { return true; }
        _reinstated.Add(new(shard.Shard, shard.Mapped.DesiredAt, replicas));
        return false;
    }

    private static IEnumerable<Placement> RemovedButStillMapped(SurvivingShard shard) => shard.Mapped.Desired
        .Where(desired => desired.Role != ReplicaRole.None &&
            shard.All.Any(replica => replica.Id == desired.Replica && replica.Is(ReplicaStates.Removed)))
        .Select(static desired => desired with { Role = ReplicaRole.None });

    // The best log may lack the removal of a replica that was leaving. That replica supplies no files any more, so the
    // volume would wait for them forever. The leader stops waiting once the map has dropped the replica.
    private IEnumerable<Placement> RemovedButStillInVolume(SurvivingShard shard) =>
        _request is { Level: >= FeatureLevel.DroppedRemovals } && shard.Mapped.KeepsFiles
            ? shard.Mapped.Desired.Where(desired => desired.Role == ReplicaRole.None
                && shard.MostUpToDate!.Memberships[^1].Contains(desired.Replica)
                && shard.All.Any(replica => replica.Id == desired.Replica && replica.Is(ReplicaStates.Removed)))
            : [];

    // Chooses a member that has an empty replica, or else a member that has no replica and to which the map can assign
    // a replica.
    private NodeId EmptyHostOf(SurvivingShard shard) =>
        shard.Live.FirstOrDefault(static replica => !replica.Is(ReplicaStates.Wiped))?.Place.Node ??
        _survivors.FirstOrDefault(survivor => _members.Contains(survivor) && !shard.Mapped.Desired.IsEmpty &&
            shard.All.All(replica => replica.Place.Node != survivor));

    // Orders the next step of starting a lost shard empty. This method always returns false: once the shard has a log,
    // it is recovered like any other shard.
    private bool StartEmpty(SurvivingShard shard)
    {
        if (shard.IsForcing) { return false; }
        NodeId host = EmptyHostOf(shard);
        RecoveryReplica? empty = shard.Live.FirstOrDefault(replica => replica.Place.Node == host);
        bool isWanted = shard.Mapped.Desired.IsEmpty || shard.Mapped.Desired.Any(desired =>
            desired.Node == host && desired.Role != ReplicaRole.None && (empty is null || desired.Replica == empty.Id));
        IEnumerable<Placement> changes = RemovedButStillMapped(shard);
        if (!isWanted) { changes = changes.Append(new(empty?.Id ?? ReplicaId.None, host, ReplicaRole.Voter)); }
        if (ReconcileMap(shard, changes, isAhead: shard.Mapped.MembersAt > LogIndex.Zero) && empty is not null)
        {
            ForceElection(shard, [empty], [empty.Place]);
        }

        return false;
    }

    private ImmutableArray<RecoveryOrder> Orders()
    {
        NodeId leader = Leader;
        IEnumerable<RecoveryOrder> orders = _survivors.Select(member => new RecoveryOrder(member)
        {
            WaiveVoteFloors = [.. _waivers.Where(step => step.Member == member).Select(static step => step.Shard)],
            Elections = [.. _elections.Where(step => step.Member == member).Select(static step => step.Election)],
            Reinstate = member == leader ? [.. _reinstated] : [],
            Rebuild = [.. _reports.Where(report => report.Member == member).SelectMany(RebuildableOn)],
        });
        return
        [
            .. orders.Where(static order =>
                order.WaiveVoteFloors.Length + order.Elections.Length + order.Reinstate.Length + order.Rebuild.Length
                    > 0),
        ];
    }
}
