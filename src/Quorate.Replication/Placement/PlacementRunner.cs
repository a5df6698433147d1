using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// A node's part in replica placement. It reports its load to the other members and its traits (zone, labels, weight)
/// to the placement map, and it transfers its leaderships during maintenance or a drain. While it leads the cluster
/// group, the Raft group that stores the map, it makes a plan every second and proposes the steps.
/// </summary>
internal sealed class PlacementRunner(NodeCore node, PlacementConfig config)
{
    private readonly SortedDictionary<NodeId, NodeLoad> _loads = [];
    private readonly SortedDictionary<NodeId, Dictionary<ShardId, StandbyCopy>> _copies = [];

    // The tick of the last contact with each member, or else the tick at which it became known.
    private readonly SortedDictionary<NodeId, long> _heard = [];

    // The NodeCore.Age until which each shard's leader is not moved again.
    private readonly SortedDictionary<ShardId, long> _resting = [];

    // The NodeCore.Age at which each shard's split was last requested.
    private readonly SortedDictionary<ShardId, long> _splitAsked = [];
    private readonly SplitSurveys _surveys = new(node, config);
    private readonly WriteRates _paces = new();
    private readonly ReportedWriteRates _reportedRates = new();

    // The inputs of the last empty plan.
    private (PlacementTable Table, ulong State) _quiet = (PlacementTable.Empty, 0);
    private long _reportedTick;
    private long _leadingSince;
    private long _nextTransfers; // The tick by which the reports show the outcome of the last transfers.

    // The number of proposed moves and splits that have not completed.
    private int _inFlight;
    private bool _isDescribing;
    private bool _isReportingEncryption;
    private bool _isOutage;
    private bool _isLeading;

    /// <summary>A copy of the set of shards whose leader is not moved yet, because it was moved recently.</summary>
    public IReadOnlySet<ShardId> Resting => _resting.Keys.ToHashSet();

    /// <summary>
    /// True if this node leads the cluster group, and knows which members are reachable. For the first election timeout
    /// after it becomes the leader, every member appears reachable, even one that has long been dead.
    /// </summary>
    public bool IsPlanning => _isLeading && node.Now - _leadingSince > node.Config.Raft.ElectionTicks;

    /// <summary>The automatic splits that this node has begun since it started.</summary>
    public (long BySize, long ByLoad) Splits { get; private set; }

    /// <summary>The limits at the cluster's feature level.</summary>
    public PlacementLimits Limits => config.Limits with { BalancesLeaders = BalancesLeaders };

    private bool BalancesLeaders => config.BalancesLeadersAt(node.Level);

    private int SecondTicks => Math.Max(1, 1000 / node.Config.TickMilliseconds);

    /// <summary>Sends the reports and makes the plans that are due.</summary>
    public void Tick()
    {
        node.Moves.Tick(config.MoveBytesPerSecond, SecondTicks);
        if (node.Level < FeatureLevel.Copies || node.IsStopping || node.Map.Placements is not { } table) { return; }
        if (node.Now % node.Config.Raft.HeartbeatTicks == 0) { NoteHeard(); }
        if (_reportedTick == 0 || node.Now - _reportedTick >= config.LoadTicks) { node.Control(ReportLoad); }
        if (config.Encrypts && !table.Encryption.Includes(node.Config.Node)) { ReportEncryption(); }
        if (node.Now % config.PlanTicks != 0) { return; }
        Replica? keeper = node.Find(node.Map.Keeper);
        bool isLeading = keeper is { Role: Role.Leader };
        if (isLeading && !_isLeading)
        {
            _heard.Clear(); // This node may have been partitioned itself, so earlier silence proves nothing.
            NoteHeard();
            _leadingSince = node.Now;
        }

        _isLeading = isLeading;
        Describe(table);
        HandOver(table);
        if (!isLeading) { return; }
        if (RegionSwitch.TryPropose(keeper!, table)) { return; }
        ShareVotes(keeper!, table, with: NodeId.None, without: NodeId.None);
        if (!IsPlanning) { return; }
        Plan(table, keeper!);
        Split(table);
    }

    /// <summary>Moves the votes of the cluster group to the members that <see cref="ClusterVotes"/> chooses.</summary>
    /// <param name="keeper">This node's replica, which leads the cluster group.</param>
    /// <param name="table">The map.</param>
    /// <param name="with">A member that must get a vote because it is to lead, or none.</param>
    /// <param name="without">A member that is to be removed, or none.</param>
    /// <returns>True if a membership change was proposed.</returns>
    public bool ShareVotes(Replica keeper, PlacementTable table, NodeId with, NodeId without)
    {
        if (keeper.Members.Placements.Length <= ClusterVotes.MaxVoters && keeper.Members.Standbys.IsEmpty) { return false; }
        if (node.Level < ClusterVotes.Level || !keeper.CanChangeMembers) { return false; }
        if (keeper.AppliedLevel < ClusterVotes.Level)
        {
            keeper.ProposeLevel(); // An older build must stop first, or it would treat these full members as learners.
            return false;
        }

        ImmutableArray<NodeFacts> facts = Facts(table);
        Dictionary<NodeId, NodeFacts> known = facts.ToDictionary(static member => member.Node);
        ImmutableArray<Placement> leaders =
        [
            .. keeper.Members.Placements.Where(
                member => member.Node == with || (member.Node == node.Config.Node && IsFit(member))),
        ];
        ImmutableArray<Placement> wanted =
            ClusterVotes.Wanted(keeper.Members.Placements, Stays, IsFit, ZoneRules.Of(facts), leaders);
        GroupChange? change =
            GroupChange.Next(keeper.Membership, wanted, keeper.Peers.IsCaughtUp, static _ => false, isSettled: true);

        // The leader keeps its vote until it has transferred leadership; see ShedLeaderships.
        ImmutableArray<(MembershipStep Step, ReplicaId Replica)> steps = [.. (change?.Steps ?? []).Where(step => step.Replica != keeper.Id)];
        return steps.Length > 0
            && keeper.MemberChanges.Propose(new(steps, JointTransition.Auto, default), []) == ProposeOutcome.Appended;

        // While there are too many voters, those that are not caught up lose their vote first, however short their
        // absence. Three of seven may just have failed, and the other four are then needed.
        bool Stays(ReplicaId replica) =>
            keeper.Membership.IsVoter(replica) && (keeper.Membership.Voters.Length <= ClusterVotes.MaxVoters
                || replica == keeper.Id || keeper.Peers.IsCaughtUp(replica));

        // A member without traits in the map has never been up.
        bool IsFit(Placement member) =>
            member.Node != without && table.Traits.ContainsKey(member.Node) && known.TryGetValue(member.Node, out NodeFacts? reported) && reported is { IsLost: false, Mode: MemberMode.Full } &&
            (keeper.Membership.IsVoter(member.Replica) ? reported.Silence < config.VoteAfter
            : reported is { IsHeard: true, Load: null or { Pressure: < PlacementPlan.Refuses } }
                && keeper.Peers.IsCaughtUp(member.Replica));
    }

    /// <summary>Records a member's load report.</summary>
    public void Heard(NodeId from, NodeLoad load)
    {
        _loads[from] = _reportedRates.Kept(load, node.Milliseconds);
        _heard[from] = node.Now;
        node.VolumeHost.Heard(from, load);
        node.Quotas.Heard(load);
    }

    /// <summary>Records a standby member's report of its replicas' progress.</summary>
    public void Heard(NodeId from, Dictionary<ShardId, StandbyCopy> copies) => _copies[from] = copies;

    /// <summary>True if there was contact with a member within the last three load report intervals.</summary>
    public bool HasHeardLately(NodeId member) =>
        node.Now - _heard.GetValueOrDefault(member, node.Now) <= 3L * config.LoadTicks;

    /// <summary>Reports this member's load in the next tick, because it has changed abruptly.</summary>
    public void ReportLoadSoon() => _reportedTick = 0;

    /// <summary>Reports this member's load with the next frames, unless the next tick is to do so.</summary>
    public void ReportLoadNow()
    {
        if (_reportedTick != 0 && !node.IsStopping) { node.Control(ReportLoad); }
    }

    /// <summary>True if a member's last load report says that it refuses writes.</summary>
    public bool RefusesWrites(NodeId member) =>
        _loads.GetValueOrDefault(member) is { Pressure: >= PlacementPlan.Refuses };

    /// <summary>The members that have last reported that they accept writes, and whose mode lets them lead.</summary>
    public NodeId[] WillingLeaders() => node.Map.Placements is not { } table ? [] :
    [
        .. Facts(table).Where(static member => member is { Mode: MemberMode.Full, Load.RefusesWrites: false })
            .Select(static member => member.Node),
    ];

    /// <summary>
    /// Returns what this node knows about all members. The cluster group's leader is in direct contact with all of
    /// them. The others rely on load reports, and so use a longer timeout.
    /// </summary>
    public ImmutableArray<NodeFacts> Facts(PlacementTable table)
    {
        Replica? keeper = node.FindAny(node.Map.Keeper);
        long timeoutTicks = keeper is { Role: Role.Leader } ? node.Config.Raft.ElectionTicks : 3L * config.LoadTicks;
        return
        [
            .. node.Map.Members.OrderBy(static member => member.Node).Select(member =>
            {
                MemberTraits traits = table.TraitsOf(member.Node);
                MemberMode mode = traits.ModeAt(keeper?.ClockNow ?? 0);
                long ticks = member.Node == node.Config.Node ? 0 : node.Now - _heard.GetValueOrDefault(member.Node, node.Now);
                long silence = ticks <= timeoutTicks ? 0 : ticks * node.Config.TickMilliseconds;
                return new NodeFacts(traits)
                {
                    Mode = mode,
                    IsVoter = member.Part == ReplicaPart.Voter,
                    Silence = silence,
                    // A leaving member that is unreachable cannot hand over its replicas, so it counts as lost at once.
                    IsLost = mode == MemberMode.Leaving ? silence > 0 : config.ReplaceAfter > 0 && mode != MemberMode.Maintenance && silence >= config.ReplaceAfter,
                    Load = _loads.GetValueOrDefault(member.Node),
                    Copies = _copies.GetValueOrDefault(member.Node) ?? [],
                };
            }),
        ];
    }

    private void NoteHeard()
    {
        foreach (Placement member in node.Map.Members)
        {
            if (node.Hears(member.Node)) { _heard[member.Node] = node.Now; }
            else { _heard.TryAdd(member.Node, node.Now); }
        }
    }

    private void ReportLoad()
    {
        _reportedTick = node.Now;
        Replica[] held = [.. node.Shards.Where(shard => shard != node.Map.Keeper).Select(node.Find).OfType<Replica>()];
        ShardStatus[] statuses = [.. held.Select(static replica => replica.Status())];
        foreach (Replica replica in held) { replica.ReportedContent = QuotaGate.ContentOf(replica); }
        _paces.Keep(held.Select(static replica => replica.Shard).ToHashSet());
        _reportedRates.Forget(node.Milliseconds);

        // An older release closes the connection on the optional parts.
        bool reportsAll = node.Level >= FeatureLevel.ManyKeyspaces;
        (long total, long free) = config.Space?.Invoke() ?? default;
        if (free < 0) { total = 0; } // The measurement failed, so the size is reported as unknown.
        bool refuses = node.DiskNearlyFull || node.DiskStalled;
        var load = new NodeLoad(
            Math.Max(0, total), Math.Clamp(free, 0, Math.Max(0, total)),
            refuses ? PlacementPlan.Refuses : statuses.Select(static status => status.WritePressure).DefaultIfEmpty().Max(),
            [.. held.Zip(statuses, Held)])
        {
            Sent = reportsAll ? [.. held.SelectMany(static replica => replica.Sent)] : [],
            Splits = node.Level >= FeatureLevel.AutomaticSplits ? _surveys.Update() : [],
        };
        Heard(node.Config.Node, load);
        node.Standby.ReportCopies();
        foreach (Placement member in node.Map.Members)
        {
            if (member.Node != node.Config.Node && member.Node != NodeId.None) { PeerFrame.AddLoad(node.FrameTo(member.Node), load); }
        }

        HeldShard Held(Replica replica, ShardStatus now) => new(now.Shard, now.DiskBytes, now.Role == Role.Leader)
        {
            WriteRate = reportsAll ? _paces.Of(replica.Shard, replica.AppliedBytes, node.Milliseconds) : 0,
            DeadBytes = node.Level >= FeatureLevel.DeadByteReports ? now.DeadBytes : 0,
            Volume = replica.Volume?.Size,
            IsPinned = BalancesLeaders && replica.HandOvers.IsPinned,
            IsUnready = BalancesLeaders && !IsReadyToLead(replica, now),
            Unheard = BalancesLeaders ? now.Members.Count(member => !HasHeardLately(member.Node)) : 0,
            RecentRate = BalancesLeaders ? _paces.RecentOf(replica.Shard) : 0,
        };
    }

    // A member that has just started may not have opened its ports, or may be about to crash again.
    private bool IsReadyToLead(Replica replica, ShardStatus now) => node.Now >= 2L * config.LoadTicks
        && replica.IsRebuilt && now.Commit.Value <= now.Applied.Value + ReplicaPeers.MaxMissingEntries;

    private void Describe(PlacementTable table)
    {
        NodeId self = node.Config.Node;
        long disk = config.Space?.Invoke().Total ?? 0;
        long weight = config.Weight > 0 ? config.Weight : disk > 0 ? Math.Max(1, disk >> 30) : table.TraitsOf(self).Weight;
        MemberLabels labels = node.Level >= FeatureLevel.Labels ? config.Labels : default;
        bool isReported = table.Traits.TryGetValue(self, out MemberTraits? known) && known.Zone == config.Zone &&
            known.Labels == labels &&
            // Some file systems report a size that fluctuates slightly.
            (config.Weight > 0 ? known.Weight == weight : 10 * Math.Abs(known.Weight - weight) <= known.Weight);
        if (isReported || _isDescribing || node.Map.Members.All(member => member.Node != self) || node.Find(node.Map.Keeper) is not { } keeper) { return; }
        _isDescribing = true;
        var described = new PlacementChange.Describe(self, config.Zone, weight) { Labels = labels };
        keeper.Propose(new HostRequest(_ => _isDescribing = false) { Shard = keeper.Shard, Command = HostCommand.Describe(described) });
    }

    private void ReportEncryption()
    {
        NodeId self = node.Config.Node;
        if (_isReportingEncryption || node.Level < FeatureLevel.RequiredEncryption
            || node.Map.Members.All(member => member.Node != self) || node.Find(node.Map.Keeper) is not { } keeper)
        {
            return;
        }

        _isReportingEncryption = true;
        keeper.Propose(new HostRequest(_ => _isReportingEncryption = false)
        {
            Shard = keeper.Shard,
            Command = HostCommand.Encrypts(self),
        });
    }

    // Transfers all leaderships while this member is in maintenance or is being drained.
    private void HandOver(PlacementTable table)
    {
        if (table.TraitsOf(node.Config.Node).Mode == MemberMode.Full) { return; }
        ImmutableArray<NodeFacts> facts = Facts(table);
        if (facts.All(member => member.Node != node.Config.Node || member.Mode == MemberMode.Full)) { return; }
        HashSet<NodeId> able = [.. facts.Where(static member => member is { IsHeard: true, Mode: MemberMode.Full }).Select(static member => member.Node)];
        node.Control(() =>
        {
            foreach (Replica replica in node.Replicas)
            {
                replica.TransferToBest(voter => able.Contains(replica.PlaceOf(voter)));
            }
        });
    }

    private void Plan(PlacementTable table, Replica keeper)
    {
        Invariant.Holds(_inFlight >= 0, $"{-_inFlight} steps were completed twice");
        ImmutableArray<NodeFacts> facts = Facts(table);
        ulong state = StateOf(facts);
        if (_inFlight > 0 || _quiet == (table, state) || facts.Any(static member => member is { IsHeard: true, Load: null })) { return; }
        foreach (ShardId rested in _resting.Where(shard => shard.Value <= node.Age).Select(static shard => shard.Key).ToArray()) { _resting.Remove(rested); }
        PlacementPlan plan = PlacementPlan.Make(table, facts, Limits, Resting, node.Keyspaces);
        if (plan.IsOutage && !_isOutage)
        {
            node.ReportAlarming(
                default, "outage",
                "reason=\"too many members are unreachable at once, so their replicas are not rebuilt elsewhere\"");
        }

        _isOutage = plan.IsOutage;
        foreach (PlacementStep step in plan.Steps) { ProposeMove(keeper, step); }
        ImmutableArray<PlacementStep> standby = new StandbyPlan(table, facts, node.Keyspaces).Make(config.Limits);
        foreach (PlacementStep step in standby) { ProposeMove(keeper, step, isStandby: true); }
        foreach (LeaderStep step in node.Now >= _nextTransfers ? plan.Leaders : [])
        {
            if (BalancesLeaders) { _nextTransfers = node.Now + config.LoadTicks + node.Config.Raft.ElectionTicks; }
            _resting[step.Shard] = node.Age + (BalancesLeaders ? config.RestTicks / 3 : config.RestTicks);
            AssumeTransferred(step);
            if (step.From == node.Config.Node) { LeadElsewhere(step.Shard, step.To); }
            else { PeerFrame.AddLeadElsewhere(node.FrameTo(step.From), step.Shard, step.To); }
        }

        _quiet = plan.Steps.IsEmpty && plan.Leaders.IsEmpty && _resting.Count == 0 ? (table, state) : (PlacementTable.Empty, 0);
    }

    // A shard has a cooldown after each split request, so that one that is rejected repeatedly does not block the
    // others.
    private void Split(PlacementTable table)
    {
        if (_inFlight > 0 || _loads.Values.All(static load => load.Splits.IsEmpty)) { return; }
        foreach ((ShardId shard, long asked) in _splitAsked.ToArray())
        {
            if (node.Age - asked >= config.RestTicks) { _splitAsked.Remove(shard); }
        }

        var report = new PlacementReport(table, Facts(table)) { Keyspaces = node.Keyspaces };
        if (SplitRules.Next(report, _splitAsked.Keys.ToHashSet()) is not { } split) { return; }
        _splitAsked[split.Shard] = node.Age;
        _inFlight++;
        node.ChangeMap(HostCommand.BeginSplit(new(split.Shard, split.Slot)), _ =>
        {
            _inFlight--;
            GroupSplit? begun = node.Keyspaces.Find(split.Shard)?.Splitting;
            if (begun?.Parent != split.Shard || begun.Child.Slots.First != split.Slot) { return; }
            bool isBySize = split.Reason == SplitReason.Size;
            Splits = isBySize ? (Splits.BySize + 1, Splits.ByLoad) : (Splits.BySize, Splits.ByLoad + 1);
            node.Report(
                split.Shard, "automatic-split",
                $"reason={(isBySize ? "size bytes" : "load bytes-per-second")}={split.Amount} "
                + $"child={begun.Child.Shard.Value} slot={split.Slot}");
        });
    }

    /// <summary>Transfers a shard's leadership at the planner's request.</summary>
    public void LeadElsewhere(ShardId shard, NodeId to) => node.SendTo(
        shard,
        replica =>
        {
            if (config.BalancesLeadersAt(replica.Loop.Level)) { replica.HandOvers.Offer(to); }
            else { replica.TransferToBest(voter => replica.PlaceOf(voter) == to && replica.Peers.IsCaughtUp(voter)); }
        });

    // Load reports are seconds apart. A transfer is assumed complete until the next report, or each plan would move
    // more leaders.
    private void AssumeTransferred(LeaderStep step)
    {
        foreach ((NodeId member, bool leads) in new[] { (step.From, false), (step.To, true) })
        {
            if (_loads.TryGetValue(member, out NodeLoad? load)) { _loads[member] = load with { Shards = [.. load.Shards.Select(held => held.Shard == step.Shard ? held with { IsLeader = leads } : held)] }; }
        }
    }

    private void ProposeMove(Replica keeper, PlacementStep step, bool isStandby = false)
    {
        _inFlight++;
        keeper.Propose(new HostRequest(outcome =>
        {
            _inFlight--;
            if (outcome == RequestOutcome.Done) { node.Report(step.Shard, "copy-moves", $"reason={step.Reason.ToString().ToLowerInvariant()} to={step.To.Value:x} from={step.From.Value:x} bytes={step.Bytes}"); }
        })
        {
            Shard = keeper.Shard,
            Command = HostCommand.Move(new(step.Shard, step.WantedAt, step.To, step.From), isStandby),
        });
    }

    // Hashes the inputs of a plan other than the map. The load matters only if the planner has a choice of members.
    private ulong StateOf(ImmutableArray<NodeFacts> facts)
    {
        ulong state = 1;
        foreach (NodeFacts member in facts)
        {
            ulong reported = (member.IsHeard ? 1UL : 0) | (member.IsLost ? 2UL : 0) | ((ulong)member.Mode << 2) | (member.Load is null ? 16UL : 0);
            state = unchecked((state * 31) + reported);
            if (!BalancesLeaders || member.Load is not { } load) { continue; }
            state = unchecked((state * 31) + (load.Pressure > config.Limits.MaxPressure ? 1UL : 0));
            foreach (HeldShard held in load.Shards)
            {
                state = unchecked((state * 67) + (held with { RecentRate = 0 }).State);
            }
        }

        // A member that lacks a shard that all members should hold gets it once its disk and its load allow that.
        int full = facts.Count(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving });
        bool hasChoice = node.Map.Placements!.IsChosen || node.Map.Placements.DistributesStandby
            || node.Map.Placements.Serving.All.Any(shard => shard.Wanted.Length < full);
        return hasChoice ? unchecked((state * 31) + (ulong)_reportedTick) : state;
    }
}
