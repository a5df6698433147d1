using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Computes one <see cref="RecoveryPlan"/> from the reports of the members that survive a quorum loss. The metadata
/// shard stores the member list and the placement map: it is the cluster group, or the first shard until the records
/// have moved there. A takeover is a recovery in which only standby members (non-voters for disaster recovery) survive.
/// Recovery.md explains the steps.
/// </summary>
internal sealed class RecoveryPlanner
{
    private readonly RecoverySurvey[] _surveys;
    private readonly RecoveryRequest? _request;
    private readonly SortedSet<NodeId> _survivors;
    private readonly SortedDictionary<ShardId, SurvivingShard> _shards = [];
    private readonly SurvivingShard _keeper;
    private readonly bool _isTakeover;
    private readonly TakeoverRules? _region;
    private readonly SortedSet<NodeId> _members;
    private readonly SurvivingShard[] _lostSites;

    // The steps for the next orders: replicas that must stop waiting for lost peers to confirm their earlier votes and
    // entries, forced elections, and corrections of the map.
    private readonly List<(NodeId Member, ShardId Shard)> _waivers = [];
    private readonly List<(NodeId Member, ForcedElection Election)> _elections = [];
    private readonly List<PlacementChange.Reinstate> _reinstated = [];

    public RecoveryPlanner(RecoverySurvey[] surveys, RecoveryRequest? request)
    {
        _surveys = surveys;
        _request = request;
        _isTakeover = surveys.All(static survey => survey.Standby != StandbyState.None);
        _survivors = [.. surveys.Select(static survey => survey.Member)];
        RecoverySurvey newest = surveys.MaxBy(static survey => (survey.Keeper == ShardId.Cluster, survey.MapApplied))!;
        _region = _isTakeover && newest.Region is { } region ? new(surveys, region) : null;
        ILookup<ShardId, ReplicaSurvey> replicas =
            surveys.SelectMany(static survey => survey.Replicas).ToLookup(static replica => replica.Shard);
        ImmutableArray<ReplicaPlace> clusterGroupVoters =
            [.. surveys.SelectMany(static survey => survey.ClusterGroupVoters).Distinct()];
        List<MappedShard> map = [new(ShardId.First, "default"), .. newest.Map];
        if (!clusterGroupVoters.IsEmpty || newest.Keeper == ShardId.Cluster)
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
            if (isBegun && _shards[shard.Shard].Best is null) { _shards.Remove(shard.Shard); }
        }

        _keeper = _shards[newest.Keeper == ShardId.Cluster ? ShardId.Cluster : ShardId.First];
        _members = [.. _keeper.Nodes];
        foreach (SurvivingShard shard in _shards.Values) { shard.IsBeingCreated = IsBeingCreated(shard); }
        foreach (ShardId shard in surveys.SelectMany(RebuildableOn)) { _shards[shard].IsBeingCreated = true; }

        // A site is one of several full copies of a keyspace's data. A lost site must not start empty under its old id.
        // The keyspace continues on the other sites, and SiteRebuilds replaces the lost one.
        _lostSites =
        [
            .. _shards.Values.Where(static one => one.Mapped.IsRedundant).GroupBy(static site => site.Mapped.Keyspace)
                .Where(static sites => sites.Any(static site => site.Best is not null))
                .SelectMany(static sites => sites.Where(static site => site.Best is null && !site.IsBeingCreated)),
        ];
        foreach (SurvivingShard site in _lostSites) { _shards.Remove(site.Shard); }

        // True for a replica that the map has dropped. Its member will delete it as soon as it applies this map.
        bool IsDropped(MappedShard shard, ReplicaSurvey replica) =>
            !shard.Wanted.IsEmpty && shard.Wanted.All(wanted => wanted.Replica != replica.Id) &&
            (replica.Id < newest.NextReplica || replica.Id.Value == replica.Place.Node.Value);
    }

    private NodeId Leader =>
        _keeper.Live.Where(static replica => replica.Is(ReplicaStates.Leading)).MaxBy(static replica => replica.Term)
            ?.Place.Node ?? NodeId.None;

    public RecoveryPlan Plan()
    {
        SurvivingShard[] broken =
        [
            .. _shards.Values.Where(static shard => !shard.HasQuorum && !shard.IsBeingCreated)
                .OrderBy(static shard => shard.Shard != ShardId.Cluster),
        ];
        SortedSet<NodeId> recorded = [.. _surveys.SelectMany(static survey => survey.GivenUp)];
        SortedSet<NodeId> givenUp = [.. broken.SelectMany(static shard => shard.Nodes)];
        if (!AreConfirmedRemoved()) { givenUp.UnionWith(_members); }
        givenUp.ExceptWith(_survivors);
        var plan = new RecoveryPlan
        {
            Survivors = [.. _survivors],
            Shards = [.. broken.Select(static shard => shard.Describe())],
            LostSites = [.. _lostSites.Select(static site => site.Describe())],
            HealthyShards = _shards.Count - broken.Length,
            IsTakeover = _isTakeover,
            KeepsTransactions = _surveys.All(static survey => survey.Standby == StandbyState.Consistent),
        };
        bool isInterrupted = recorded.Overlaps(givenUp);
        if (_request is null && broken.Length == 0 && !isInterrupted) { return plan with { IsDone = true }; }

        givenUp.UnionWith(_request?.GivenUp ?? []);
        IEnumerable<NodeId> answering = _surveys.SelectMany(static survey => survey.Hears).Concat(_survivors);

        // The first plan is also refused if a survivor reaches any member that sent no report. Later plans are not,
        // because replacement members may be joining by then.
        IEnumerable<NodeId> leftOut = _request is null && !isInterrupted ? answering.Except(_survivors) : [];
        ImmutableArray<NodeId> alive = [.. givenUp.Intersect(answering).Union(leftOut).Except(recorded)];
        plan = plan with { GivenUp = [.. givenUp], StillAnswering = alive };
        if (Objection(plan, broken, recorded) is { } objection) { return plan with { Objection = objection }; }
        if (_region is not null) { plan = CheckAtomicity(plan, _region, recorded); }
        return _request is null ? plan
            : plan.Gap is null || _request.AllowsPartial ? Next(plan)
            : plan with { Objection = $"{plan.Gap}; to take over anyway, run quorate recover --allow-partial" };
    }

    // Checks that a takeover keeps transactions atomic. The check runs before the lost members are fenced. It runs
    // again before the first member drops its unapplied entries (seals), once no replica can apply more. It is skipped
    // in between, because members may be replaying their logs.
    private RecoveryPlan CheckAtomicity(RecoveryPlan plan, TakeoverRules region, SortedSet<NodeId> recorded)
    {
        NodeId[] added = [.. plan.GivenUp.Intersect(_members).Except(recorded)];
        bool isSealed = _surveys.Any(static survey => survey is { Standby: StandbyState.Sealed, Region: not null });
        if (added.Length == 0 && (isSealed || !region.IsAtRest)) { return plan with { KeepsTransactions = false }; }
        string? risk = added.Length > 0 && recorded.Overlaps(_members) && region.IsDivided
            ? $"{NamesOf(added)} was lost during the takeover"
            : _shards.Values.Select(shard => region.AtomicityRisk(shard) is { } why ? $"{NameOf(shard)} {why}" : null)
                .FirstOrDefault(static why => why is not null);
        string? gap = plan.Shards.FirstOrDefault(static shard => shard.IsLost) is { } lost
            ? $"no surviving standby member holds {NameOf(_shards[lost.Shard])}"
            : risk is null ? null : $"transactions could be half applied, because {risk}";
        return region.IsDivided
            ? plan with { KeepsTransactions = gap is null, Gap = gap }
            : plan with { KeepsTransactions = risk is null };
    }

    private static string NameOf(SurvivingShard shard) =>
        shard.Shard == ShardId.Cluster ? "the cluster's own shard" : $"{shard.Shard} of '{shard.Mapped.Keyspace}'";

    private static string NamesOf(IEnumerable<NodeId> members) => string.Join(", ", members);

    // True if the lost members have been removed, which is the last step. New members may join from then on, and
    // must not count as lost because they do not answer yet.
    private bool AreConfirmedRemoved() => _request is { GivenUp.IsEmpty: false } && _keeper.Live.Any(replica =>
        replica.Place.Node == Leader && !replica.Places.Any(place => _request.GivenUp.Contains(place.Node)));

    // If the first shard was restarted empty, it names the cluster group's initial voters again, with new replica ids.
    // A member has only one replica of that group, so any replica on the member counts.
    private static bool IsInClusterGroup(ReplicaSurvey replica, NodeId member) =>
        replica.Shard == ShardId.Cluster && replica.Place.Node == member;

    // True if a survivor has yet to create its initial replica. That replica will start with the group's initial
    // membership. If the group were forced without it, it could form a quorum of that membership with other late
    // replicas.
    private bool IsBeingCreated(SurvivingShard shard) => shard.Mapped.InitialVoters.Any(one => IsAwaited(shard, one));

    private bool IsAwaited(SurvivingShard shard, ReplicaPlace voter) =>
        _survivors.Contains(voter.Node) && _members.Contains(voter.Node) &&
        !shard.All.Any(replica => replica.Id == voter.Replica || IsInClusterGroup(replica, voter.Node)) &&
        (shard.Mapped.Wanted.IsEmpty || shard.Mapped.Wanted.Any(wanted => wanted.Replica == voter.Replica)) &&
        (!_shards.TryGetValue(shard.Mapped.Parent, out SurvivingShard? parent) ||
            (parent.Best is not null && IsOrWillBeOn(parent, voter.Node)));

    private bool IsOrWillBeOn(SurvivingShard shard, NodeId member) =>
        shard.Live.Any(replica => replica.Place.Node == member) ||
        shard.Mapped.InitialVoters.Any(voter => voter.Node == member && IsAwaited(shard, voter));

    // The child shards of splits for which no survivor has data, but whose rows this member still has in the parent.
    private IEnumerable<ShardId> RebuildableOn(RecoverySurvey survey) =>
        survey.Rebuildable.Where(shard => _isTakeover && _shards.GetValueOrDefault(shard) is { Best: null });

    private string? Objection(RecoveryPlan plan, SurvivingShard[] broken, SortedSet<NodeId> recorded)
    {
        if (!plan.StillAnswering.IsEmpty)
        {
            return $"{NamesOf(plan.StillAnswering)} would be given up, but a surviving member still reaches it; "
                + "let it take part, or stop it for good";
        }

        NodeId[] unconfirmed = [.. plan.GivenUp.Intersect(_members).Except(recorded).Except(_request?.GivenUp ?? [])];
        if (_request is not null && unconfirmed.Length > 0)
        {
            return $"{NamesOf(unconfirmed)} does not answer, and the confirmed plan did not give it up; plan again";
        }

        return broken.Select(ObjectionTo).FirstOrDefault(static objection => objection is not null);
    }

    private string? ObjectionTo(SurvivingShard shard)
    {
        if (shard.Best is { } best)
        {
            return best.Is(ReplicaStates.Halted)
                ? $"the best replica of {NameOf(shard)} is damaged; stop {best.Place.Node}, so that it is given up too"
                : shard == _keeper && !shard.Staying.Any()
                ? "the surviving members were being removed from the cluster; restore a backup"
                : null;
        }

        if (shard == _keeper || shard.Shard == ShardId.Cluster)
        {
            return "no surviving member holds the cluster's records of members and keyspaces; restore a backup";
        }

        bool canStartEmpty = !shard.Mapped.DependsOnSplit && EmptyHostOf(shard) != NodeId.None;
        return _request is { StartsEmpty: true } && !canStartEmpty
            ? $"{NameOf(shard)} cannot start empty, because it was split or no member can host it; delete the keyspace"
            : null;
    }

    private RecoveryPlan Next(RecoveryPlan plan)
    {
        RecoveryOrder[] fences =
        [
            .. _surveys.Where(survey => plan.GivenUp.Except(survey.GivenUp).Any())
                .Select(survey => new RecoveryOrder(survey.Member) { GiveUp = plan.GivenUp }),
        ];
        if (fences.Length > 0)
        {
            return plan with { Orders = [.. fences], Waiting = "the survivors record the given-up members" };
        }

        bool isAtRest = _region is { IsAtRest: true };
        RecoveryOrder[] seals =
        [
            .. _surveys.Where(survey => _isTakeover && survey.Standby != StandbyState.Sealed)
                .Select(survey => new RecoveryOrder(survey.Member)
                {
                    Seals = true,
                    QuiescentStateHash = isAtRest ? survey.Region!.QuiescentStateHash : 0,
                    Survivors = survey.Region is null ? [] : plan.Survivors,
                }),
        ];
        if (seals.Length > 0)
        {
            return plan with { Orders = [.. seals], Waiting = "the standby members drop incomplete transactions" };
        }

        if ((RecoverKeeper() ?? RecoverShards()) is { } waiting)
        {
            return plan with { Orders = Orders(), Waiting = waiting };
        }

        IEnumerable<NodeId> listed = _keeper.Staying.SelectMany(static replica => replica.Places)
            .Select(static place => place.Node);
        ImmutableArray<NodeId> expelled = [.. plan.GivenUp.Intersect(listed)];
        return expelled.IsEmpty
            ? plan with { IsDone = true }
            : plan with { Orders = [new(Leader) { Expel = expelled }], Waiting = "the given-up members are removed" };
    }

    // The map shard is recovered first. The plan for the other shards depends on the map, which is final only once
    // that shard has applied its whole log. Returns what the recovery waits for, or null.
    private string? RecoverKeeper()
    {
        SurvivingShard? cluster = _shards.GetValueOrDefault(ShardId.Cluster);
        bool isMoving = cluster is not null && (cluster != _keeper || cluster.IsBeingCreated);
        SurvivingShard[] groups = isMoving ? [_shards[ShardId.First], cluster!] : [_keeper];
        bool areReady = !isMoving && Leader != NodeId.None;
        foreach (SurvivingShard group in groups) { areReady &= IsRecovered(group); }
        return areReady ? null : "the cluster's records of members and keyspaces get a leader";
    }

    private string? RecoverShards()
    {
        int left = 0;
        foreach (SurvivingShard shard in _shards.Values.Where(shard => shard != _keeper))
        {
            bool isDone = shard.Best is null && !shard.IsBeingCreated
                ? _request is not { StartsEmpty: true } || StartEmpty(shard)
                : MatchesMap(shard) && IsRecovered(shard);
            if (!isDone) { left++; }
        }

        return left == 0 ? null : left == 1 ? "1 shard gets a quorum" : $"{left} shards get a quorum";
    }

    // Returns true if the shard has a quorum. Otherwise it orders the next step, if there is one.
    private bool IsRecovered(SurvivingShard shard)
    {
        if (shard.IsBeingCreated || shard.IsForcing || shard.Best is null) { return false; }
        if (!shard.HasQuorum) { Force(shard, shard.Electorate, shard.NewVoters); }
        return shard.HasQuorum;
    }

    // The first replica of the electorate campaigns.
    private void Force(
        SurvivingShard shard, ImmutableArray<ReplicaSurvey> electorate, ImmutableArray<ReplicaPlace> voters)
    {
        ReplicaSurvey[] waiting = [.. electorate.Where(static replica => replica.Is(ReplicaStates.AwaitingPromises))];
        _waivers.AddRange(waiting.Select(static replica => (replica.Place.Node, replica.Shard)));
        if (waiting.Length > 0) { return; }
        ImmutableArray<ReplicaPlace> places = [.. electorate.Select(static replica => replica.Place)];
        _elections.Add((places[0].Node, new(shard.Shard, shard.NextTerm, places, voters)));
    }

    // The map and the shard may each have lost entries that the other one reflects. Returns true if they agree.
    // Otherwise it orders a correction of the map.
    private bool MatchesMap(SurvivingShard shard)
    {
        ImmutableArray<Placement> wanted = shard.Mapped.Wanted;
        if (wanted.IsEmpty || shard.IsBeingCreated || shard.IsForcing) { return true; }
        IEnumerable<Placement> changes = RemovedYetWanted(shard);

        // A replacement on the node of a leaving replica cannot receive data until the leaving replica is gone.
        bool hasDestination = wanted.Any(one => one.Part == ReplicaPart.Voter && _survivors.Contains(one.Node) &&
            wanted.Count(other => other.Node == one.Node) == 1);
        if (!shard.HasQuorum || !hasDestination)
        {
            // A volume keeps files outside its log. A learner that was leaving it may have the last copies of some,
            // even ones that the most up-to-date log does not record.
            IEnumerable<ReplicaPlace> holders = shard.Mapped.KeepsFiles
                ? shard.Staying.Select(static replica => replica.Place)
                : [];
            changes = changes.Concat(shard.NewVoters.Union(holders)
                .Where(voter => wanted.Contains(new(voter.Replica, voter.Node, ReplicaPart.None)))
                .Select(static voter => new Placement(voter.Replica, voter.Node, ReplicaPart.Voter)));
        }

        return MatchesMap(shard, changes, isAhead: !shard.HasQuorum && shard.Mapped.MembersAt > shard.Best!.Last.Index);
    }

    private bool MatchesMap(SurvivingShard shard, IEnumerable<Placement> changes, bool isAhead)
    {
        ImmutableArray<Placement> replicas = [.. changes.Where(change => _members.Contains(change.Node))];
        if (replicas.IsEmpty && !isAhead) { return true; }
        _reinstated.Add(new(shard.Shard, shard.Mapped.WantedAt, replicas));
        return false;
    }

    private static IEnumerable<Placement> RemovedYetWanted(SurvivingShard shard) => shard.Mapped.Wanted
        .Where(wanted => wanted.Part != ReplicaPart.None &&
            shard.All.Any(replica => replica.Id == wanted.Replica && replica.Is(ReplicaStates.Removed)))
        .Select(static wanted => wanted with { Part = ReplicaPart.None });

    // Chooses a member that has an empty replica, or else one that has none and can get one from the map.
    private NodeId EmptyHostOf(SurvivingShard shard) =>
        shard.Live.FirstOrDefault(static replica => !replica.Is(ReplicaStates.Wiped))?.Place.Node ??
        _survivors.FirstOrDefault(survivor => _members.Contains(survivor) && !shard.Mapped.Wanted.IsEmpty &&
            shard.All.All(replica => replica.Place.Node != survivor));

    // Orders the next step of starting a lost shard empty. It always returns false: once the shard has a log, it is
    // recovered like any other.
    private bool StartEmpty(SurvivingShard shard)
    {
        if (shard.IsForcing) { return false; }
        NodeId host = EmptyHostOf(shard);
        ReplicaSurvey? empty = shard.Live.FirstOrDefault(replica => replica.Place.Node == host);
        bool isWanted = shard.Mapped.Wanted.IsEmpty || shard.Mapped.Wanted.Any(wanted =>
            wanted.Node == host && wanted.Part != ReplicaPart.None && (empty is null || wanted.Replica == empty.Id));
        IEnumerable<Placement> changes = RemovedYetWanted(shard);
        if (!isWanted) { changes = changes.Append(new(empty?.Id ?? ReplicaId.None, host, ReplicaPart.Voter)); }
        if (MatchesMap(shard, changes, isAhead: shard.Mapped.MembersAt > LogIndex.Zero) && empty is not null)
        {
            Force(shard, [empty], [empty.Place]);
        }

        return false;
    }

    private ImmutableArray<RecoveryOrder> Orders()
    {
        NodeId leader = Leader;
        IEnumerable<RecoveryOrder> orders = _survivors.Select(member => new RecoveryOrder(member)
        {
            Waive = [.. _waivers.Where(step => step.Member == member).Select(static step => step.Shard)],
            Elections = [.. _elections.Where(step => step.Member == member).Select(static step => step.Election)],
            Reinstate = member == leader ? [.. _reinstated] : [],
            Rebuild = [.. _surveys.Where(survey => survey.Member == member).SelectMany(RebuildableOn)],
        });
        return
        [
            .. orders.Where(static one =>
                one.Waive.Length + one.Elections.Length + one.Reinstate.Length + one.Rebuild.Length > 0),
        ];
    }
}
