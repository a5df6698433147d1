using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Runs replica placement on one node. It reports the node's load to the other members and its traits (zone, labels,
/// weight) to the placement map, and it transfers the node's leaderships during maintenance or a drain. While the node
/// leads the cluster group (the Raft group that stores the map), it makes a plan every second and proposes the steps.
/// </summary>
internal sealed class PlacementRunner(NodeCore node, PlacementConfig config)
{
    private readonly SortedDictionary<NodeId, NodeLoad> _loads = [];
    private readonly SortedDictionary<NodeId, Dictionary<ShardId, StandbyReplicaStatus>> _standbyReports = [];

    // The tick of the last contact with each member, or else the tick at which this node learned of the member.
    private readonly SortedDictionary<NodeId, long> _lastContact = [];

    // For each shard, the time (in NodeCore.TicksWithSkips) until which its leadership is not transferred again.
    private readonly SortedDictionary<ShardId, long> _cooldownUntil = [];

    // For each shard, the time (in NodeCore.TicksWithSkips) at which its split was last requested.
    private readonly SortedDictionary<ShardId, long> _splitRequestedAt = [];
    private readonly SplitMonitor _splitMonitor = new(node, config);
    private readonly WriteRates _writeRates = new();
    private readonly ReportedWriteRates _reportedRates = new();

    // The inputs of the last empty plan.
    private (PlacementTable Table, ulong State) _emptyPlanInputs = (PlacementTable.Empty, 0);
    private long _reportedTick;
    private long _leadingSince;

    // The tick by which the load reports show the outcome of the last leadership transfers.
    private long _nextTransferTick;

    // The number of proposed moves and splits that have not completed.
    private int _pendingProposals;
    private bool _isReportingTraits;
    private bool _isReportingEncryption;
    private bool _isOutage;
    private bool _isLeading;

    /// <summary>
    /// A copy of the set of shards whose leadership was transferred recently, and is not transferred again yet.
    /// </summary>
    public IReadOnlySet<ShardId> CoolingDown => _cooldownUntil.Keys.ToHashSet();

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

    /// <summary>Sends the load report and makes a plan, if they are due.</summary>
    public void Tick()
    {
        node.Moves.Tick(config.MoveBytesPerSecond, SecondTicks);
        if (node.Level < FeatureLevel.Copies || node.IsStopping || node.Map.Placements is not { } table) { return; }
        if (node.Now % node.Config.Raft.HeartbeatTicks == 0) { RecordContacts(); }
        if (_reportedTick == 0 || node.Now - _reportedTick >= config.LoadReportTicks)
        {
            node.RunWithLoopsPaused(ReportLoad);
        }

        if (config.Encrypts && !table.Encryption.Includes(node.Config.Node)) { ReportEncryption(); }
        if (node.Now % config.PlanTicks != 0) { return; }
        Replica? mapReplica = node.Find(node.Map.MapShard);
        bool isLeading = mapReplica is { Role: Role.Leader };
        if (isLeading && !_isLeading)
        {
            _lastContact.Clear(); // This node may have been partitioned itself, so earlier silence proves nothing.
            RecordContacts();
            _leadingSince = node.Now;
        }

        _isLeading = isLeading;
        ReportTraits(table);
        ShedLeaderships(table);
        if (!isLeading) { return; }
        if (RegionSwitch.TryPropose(mapReplica!, table)) { return; }
        RebalanceVotes(mapReplica!, table, requiredVoter: NodeId.None, excludedMember: NodeId.None);
        if (!IsPlanning) { return; }
        Plan(table, mapReplica!);
        BeginNextSplit(table);
    }

    /// <summary>Moves the votes of the cluster group to the members that <see cref="ClusterVotes"/> chooses.</summary>
    /// <param name="mapReplica">This node's replica, which leads the cluster group.</param>
    /// <param name="table">The map.</param>
    /// <param name="requiredVoter">A member that must get a vote because it will become the leader, or none.</param>
    /// <param name="excludedMember">A member that is about to be removed, or none.</param>
    /// <returns>True if a membership change was proposed.</returns>
    public bool RebalanceVotes(Replica mapReplica, PlacementTable table, NodeId requiredVoter, NodeId excludedMember)
    {
        if (mapReplica.Members.Placements.Length <= ClusterVotes.MaxVoters && mapReplica.Members.Standbys.IsEmpty) { return false; }
        if (node.Level < ClusterVotes.Level || !mapReplica.CanChangeMembers) { return false; }
        if (mapReplica.AppliedLevel < ClusterVotes.Level)
        {
            // The feature level must be in the log first, so that an older build stops. That build would treat full
            // members without a vote as learners.
            mapReplica.ProposeLevel();
            return false;
        }

        ImmutableArray<NodeFacts> facts = Facts(table);
        Dictionary<NodeId, NodeFacts> known = facts.ToDictionary(static member => member.Node);
        ImmutableArray<Placement> leaders =
        [
            .. mapReplica.Members.Placements.Where(
                member => member.Node == requiredVoter || (member.Node == node.Config.Node && IsEligible(member))),
        ];
        ImmutableArray<Placement> desired =
            ClusterVotes.DesiredRoles(
                mapReplica.Members.Placements, KeepsVote, IsEligible, ZoneRules.Of(facts), leaders);
        GroupChange? change =
            GroupChange.Next(
                mapReplica.Membership, desired, mapReplica.Peers.IsCaughtUp, static _ => false, isStable: true);

        // The leader keeps its vote until it has transferred leadership; see ShedLeaderships.
        ImmutableArray<(MembershipStep Step, ReplicaId Replica)> steps = [.. (change?.Steps ?? []).Where(step => step.Replica != mapReplica.Id)];
        return steps.Length > 0
            && mapReplica.MemberChanges.Propose(
                new(steps, JointTransition.Auto, default), []) == ProposeOutcome.Appended;

        // While there are too many voters, the voters that are not caught up lose their vote first, however briefly
        // they have been behind. Three of seven voters may just have failed, and the quorum then needs all of the other
        // four.
        bool KeepsVote(ReplicaId replica) =>
            mapReplica.Membership.IsVoter(replica) && (mapReplica.Membership.Voters.Length <= ClusterVotes.MaxVoters
                || replica == mapReplica.Id || mapReplica.Peers.IsCaughtUp(replica));

        // A member without traits in the map has never run.
        bool IsEligible(Placement member) =>
            member.Node != excludedMember && table.Traits.ContainsKey(member.Node) && known.TryGetValue(member.Node, out NodeFacts? reported) && reported is { IsLost: false, Mode: MemberMode.Full } &&
            (mapReplica.Membership.IsVoter(member.Replica)
                ? reported.UnreachableMilliseconds < config.MoveVoteAfterMilliseconds
            : reported is { IsReachable: true, Load: null or { Pressure: < PlacementPlan.RefusalPressure } }
                && mapReplica.Peers.IsCaughtUp(member.Replica));
    }

    /// <summary>Records a member's load report.</summary>
    public void RecordReport(NodeId from, NodeLoad load)
    {
        _loads[from] = _reportedRates.WithRetainedRate(load, node.Milliseconds);
        _lastContact[from] = node.Now;
        node.VolumeHost.OnLoadReport(from, load);
        node.Quotas.OnLoadReport(load);
    }

    /// <summary>Records a standby member's report of its replicas' progress.</summary>
    public void RecordReport(NodeId from, Dictionary<ShardId, StandbyReplicaStatus> replicas) =>
        _standbyReports[from] = replicas;

    /// <summary>True if there was contact with a member within the last three load report intervals.</summary>
    public bool HasRecentContact(NodeId member) =>
        node.Now - _lastContact.GetValueOrDefault(member, node.Now) <= 3L * config.LoadReportTicks;

    /// <summary>Reports this member's load in the next tick, because the load has changed abruptly.</summary>
    public void ReportLoadSoon() => _reportedTick = 0;

    /// <summary>
    /// Reports this member's load without waiting for a tick, unless a report is already scheduled for the next tick.
    /// </summary>
    public void ReportLoadNow()
    {
        if (_reportedTick != 0 && !node.IsStopping) { node.RunWithLoopsPaused(ReportLoad); }
    }

    /// <summary>True if a member's last load report says that the member refuses writes.</summary>
    public bool RefusesWrites(NodeId member) =>
        _loads.GetValueOrDefault(member) is { Pressure: >= PlacementPlan.RefusalPressure };

    /// <summary>
    /// The members whose last load report says that they accept writes, and whose mode lets them lead.
    /// </summary>
    public NodeId[] EligibleLeaders() => node.Map.Placements is not { } table ? [] :
    [
        .. Facts(table).Where(static member => member is { Mode: MemberMode.Full, Load.RefusesWrites: false })
            .Select(static member => member.Node),
    ];

    /// <summary>
    /// Returns what this node knows about all members. The cluster group's leader is in direct contact with every
    /// member. The other nodes rely on load reports, and so use a longer timeout.
    /// </summary>
    public ImmutableArray<NodeFacts> Facts(PlacementTable table)
    {
        Replica? mapReplica = node.FindAny(node.Map.MapShard);
        long timeoutTicks =
            mapReplica is { Role: Role.Leader } ? node.Config.Raft.ElectionTicks : 3L * config.LoadReportTicks;
        return
        [
            .. node.Map.Members.OrderBy(static member => member.Node).Select(member =>
            {
                MemberTraits traits = table.TraitsOf(member.Node);
                MemberMode mode = traits.ModeAt(mapReplica?.ClockNow ?? 0);
                long ticks = member.Node == node.Config.Node ? 0 : node.Now - _lastContact.GetValueOrDefault(member.Node, node.Now);
                long silence = ticks <= timeoutTicks ? 0 : ticks * node.Config.TickMilliseconds;
                return new NodeFacts(traits)
                {
                    Mode = mode,
                    IsVoter = member.Role == ReplicaRole.Voter,
                    UnreachableMilliseconds = silence,
                    // A leaving member that is unreachable cannot hand over its replicas, so it counts as lost at once.
                    IsLost = mode == MemberMode.Leaving ? silence > 0 : config.ReplaceAfterMilliseconds > 0 && mode != MemberMode.Maintenance && silence >= config.ReplaceAfterMilliseconds,
                    Load = _loads.GetValueOrDefault(member.Node),
                    StandbyReplicas = _standbyReports.GetValueOrDefault(member.Node) ?? [],
                };
            }),
        ];
    }

    private void RecordContacts()
    {
        foreach (Placement member in node.Map.Members)
        {
            if (node.IsLive(member.Node)) { _lastContact[member.Node] = node.Now; }
            else { _lastContact.TryAdd(member.Node, node.Now); }
        }
    }

    private void ReportLoad()
    {
        _reportedTick = node.Now;
        Replica[] replicas =
            [.. node.Shards.Where(shard => shard != node.Map.MapShard).Select(node.Find).OfType<Replica>()];
        ShardStatus[] statuses = [.. replicas.Select(static replica => replica.Status())];
        foreach (Replica replica in replicas) { replica.ReportedContentSize = QuotaGate.ContentBytesOf(replica); }
        _writeRates.RetainOnly(replicas.Select(static replica => replica.Shard).ToHashSet());
        _reportedRates.RemoveExpired(node.Milliseconds);

        // An older release closes the connection if a load report contains the optional fields.
        bool reportsAll = node.Level >= FeatureLevel.ManyKeyspaces;
        (long total, long free) = config.DiskSpace?.Invoke() ?? default;
        if (free < 0) { total = 0; } // The measurement failed, so the size is reported as unknown.
        bool refuses = node.DiskNearlyFull || node.DiskStalled || node.HasStalledJob;
        var load = new NodeLoad(
            Math.Max(0, total), Math.Clamp(free, 0, Math.Max(0, total)),
            refuses ? PlacementPlan.RefusalPressure : statuses.Select(static status => status.WritePressure).DefaultIfEmpty().Max(),
            [.. replicas.Zip(statuses, LoadOf)])
        {
            OutgoingSnapshots = reportsAll ? [.. replicas.SelectMany(static replica => replica.OutgoingSnapshots)] : [],
            Splits = node.Level >= FeatureLevel.AutomaticSplits ? _splitMonitor.Update() : [],
        };
        RecordReport(node.Config.Node, load);
        node.Standby.ReportReplicas();
        foreach (Placement member in node.Map.Members)
        {
            if (member.Node != node.Config.Node && member.Node != NodeId.None) { PeerFrame.AddLoad(node.FrameTo(member.Node), load); }
        }

        ReplicaLoad LoadOf(Replica replica, ShardStatus status) =>
            new(status.Shard, status.DiskBytes, status.Role == Role.Leader)
            {
                WriteRate = reportsAll ? _writeRates.Update(replica.Shard, replica.AppliedBytes, node.Milliseconds) : 0,
                DeadBytes = node.Level >= FeatureLevel.DeadByteReports ? status.DeadBytes : 0,
                Volume = replica.Volume?.Size,
                IsPinned = BalancesLeaders && replica.LeadershipTransfers.IsPinned,
                IsUnreadyToLead = BalancesLeaders && !IsReadyToLead(replica, status),
                UnreachablePeers = BalancesLeaders ? status.Members.Count(member => !HasRecentContact(member.Node)) : 0,
                RecentRate = BalancesLeaders ? _writeRates.RecentRateOf(replica.Shard) : 0,
            };
    }

    // A member that has just started may not have opened its ports, or may be about to crash again.
    private bool IsReadyToLead(Replica replica, ShardStatus status) => node.Now >= 2L * config.LoadReportTicks
        && replica.IsRebuilt && status.Commit.Value <= status.Applied.Value + ReplicaPeers.MaxMissingEntries;

    private void ReportTraits(PlacementTable table)
    {
        NodeId self = node.Config.Node;
        long disk = config.DiskSpace?.Invoke().Total ?? 0;
        long weight = config.Weight > 0 ? config.Weight : disk > 0 ? Math.Max(1, disk >> 30) : table.TraitsOf(self).Weight;
        MemberLabels labels = node.Level >= FeatureLevel.Labels ? config.Labels : default;
        bool isReported = table.Traits.TryGetValue(self, out MemberTraits? known) && known.Zone == config.Zone &&
            known.Labels == labels &&
            // Some file systems report a size that fluctuates slightly.
            (config.Weight > 0 ? known.Weight == weight : 10 * Math.Abs(known.Weight - weight) <= known.Weight);
        if (isReported || _isReportingTraits || node.Map.Members.All(member => member.Node != self) || node.Find(node.Map.MapShard) is not { } mapReplica) { return; }
        _isReportingTraits = true;
        var change = new PlacementChange.Describe(self, config.Zone, weight) { Labels = labels };
        mapReplica.Propose(new HostRequest(_ => _isReportingTraits = false) { Shard = mapReplica.Shard, Command = HostCommand.DescribeMember(change) });
    }

    private void ReportEncryption()
    {
        NodeId self = node.Config.Node;
        if (_isReportingEncryption || node.Level < FeatureLevel.RequiredEncryption
            || node.Map.Members.All(member => member.Node != self)
            || node.Find(node.Map.MapShard) is not { } mapReplica)
        {
            return;
        }

        _isReportingEncryption = true;
        mapReplica.Propose(new HostRequest(_ => _isReportingEncryption = false)
        {
            Shard = mapReplica.Shard,
            Command = HostCommand.ReportEncryption(self),
        });
    }

    // Transfers all leaderships while this member is in maintenance or is being drained.
    private void ShedLeaderships(PlacementTable table)
    {
        if (table.TraitsOf(node.Config.Node).Mode == MemberMode.Full) { return; }
        ImmutableArray<NodeFacts> facts = Facts(table);
        if (facts.All(member => member.Node != node.Config.Node || member.Mode == MemberMode.Full)) { return; }
        HashSet<NodeId> eligible = [.. facts.Where(static member => member is { IsReachable: true, Mode: MemberMode.Full }).Select(static member => member.Node)];
        node.RunWithLoopsPaused(() =>
        {
            foreach (Replica replica in node.Replicas)
            {
                replica.TransferToBestVoter(voter => eligible.Contains(replica.NodeOf(voter)));
            }
        });
    }

    private void Plan(PlacementTable table, Replica mapReplica)
    {
        Invariant.Holds(_pendingProposals >= 0, $"{-_pendingProposals} steps were completed twice");
        ImmutableArray<NodeFacts> facts = Facts(table);
        ulong inputHash = HashInputs(facts);
        if (_pendingProposals > 0 || _emptyPlanInputs == (table, inputHash) || facts.Any(static member => member is { IsReachable: true, Load: null })) { return; }
        foreach (ShardId expired in _cooldownUntil.Where(shard => shard.Value <= node.TicksWithSkips).Select(static shard => shard.Key).ToArray()) { _cooldownUntil.Remove(expired); }
        PlacementPlan plan = PlacementPlan.Make(table, facts, Limits, CoolingDown, node.Keyspaces);
        if (plan.IsOutage && !_isOutage)
        {
            node.ReportAlarming(
                default, "outage",
                "reason=\"too many members are unreachable at once, so their replicas are not rebuilt elsewhere\"");
        }

        _isOutage = plan.IsOutage;
        foreach (PlacementStep step in plan.Steps) { ProposeMove(mapReplica, step); }
        ImmutableArray<PlacementStep> standby = new StandbyPlan(table, facts, node.Keyspaces).Make(config.Limits);
        foreach (PlacementStep step in standby) { ProposeMove(mapReplica, step, isStandby: true); }
        foreach (LeaderStep step in node.Now >= _nextTransferTick ? plan.Leaders : [])
        {
            if (BalancesLeaders)
            {
                _nextTransferTick = node.Now + config.LoadReportTicks + node.Config.Raft.ElectionTicks;
            }

            _cooldownUntil[step.Shard] =
                node.TicksWithSkips + (BalancesLeaders ? config.CooldownTicks / 3 : config.CooldownTicks);
            AssumeTransferred(step);
            if (step.From == node.Config.Node) { TransferLeadership(step.Shard, step.To); }
            else { PeerFrame.AddTransferRequest(node.FrameTo(step.From), step.Shard, step.To); }
        }

        _emptyPlanInputs = plan.Steps.IsEmpty && plan.Leaders.IsEmpty && _cooldownUntil.Count == 0 ? (table, inputHash) : (PlacementTable.Empty, 0);
    }

    // A shard has a cooldown after each split request, so that a split that is rejected repeatedly does not block the
    // splits of other shards.
    private void BeginNextSplit(PlacementTable table)
    {
        if (_pendingProposals > 0 || _loads.Values.All(static load => load.Splits.IsEmpty)) { return; }
        foreach ((ShardId shard, long requestedAt) in _splitRequestedAt.ToArray())
        {
            if (node.TicksWithSkips - requestedAt >= config.CooldownTicks) { _splitRequestedAt.Remove(shard); }
        }

        var report = new PlacementReport(table, Facts(table)) { Keyspaces = node.Keyspaces };
        if (SplitRules.Next(report, _splitRequestedAt.Keys.ToHashSet()) is not { } split) { return; }
        _splitRequestedAt[split.Shard] = node.TicksWithSkips;
        _pendingProposals++;
        node.ProposeMapChange(HostCommand.BeginSplit(new(split.Shard, split.Slot)), _ =>
        {
            _pendingProposals--;
            GroupSplit? begun = node.Keyspaces.Find(split.Shard)?.ActiveSplit;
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
    public void TransferLeadership(ShardId shard, NodeId to) => node.RunOnReplica(
        shard,
        replica =>
        {
            if (config.BalancesLeadersAt(replica.Loop.Level)) { replica.LeadershipTransfers.ScheduleTransfer(to); }
            else
            {
                replica.TransferToBestVoter(voter => replica.NodeOf(voter) == to && replica.Peers.IsCaughtUp(voter));
            }
        });

    // Load reports are seconds apart. A transfer is assumed complete until the next report, or each plan would move
    // more leaders.
    private void AssumeTransferred(LeaderStep step)
    {
        foreach ((NodeId member, bool leads) in new[] { (step.From, false), (step.To, true) })
        {
            if (_loads.TryGetValue(member, out NodeLoad? load)) { _loads[member] = load with { Shards = [.. load.Shards.Select(replica => replica.Shard == step.Shard ? replica with { IsLeader = leads } : replica)] }; }
        }
    }

    private void ProposeMove(Replica mapReplica, PlacementStep step, bool isStandby = false)
    {
        _pendingProposals++;
        mapReplica.Propose(new HostRequest(outcome =>
        {
            _pendingProposals--;
            if (outcome == RequestOutcome.Done) { node.Report(step.Shard, "copy-moves", $"reason={step.Reason.ToString().ToLowerInvariant()} to={step.To.Value:x} from={step.From.Value:x} bytes={step.Bytes}"); }
        })
        {
            Shard = mapReplica.Shard,
            Command = HostCommand.Move(new(step.Shard, step.DesiredAt, step.To, step.From), isStandby),
        });
    }

    // Hashes the inputs of a plan other than the map. The load matters only if the planner has a choice of members.
    private ulong HashInputs(ImmutableArray<NodeFacts> facts)
    {
        ulong hash = 1;
        foreach (NodeFacts member in facts)
        {
            ulong flags = (member.IsReachable ? 1UL : 0) | (member.IsLost ? 2UL : 0) | ((ulong)member.Mode << 2) | (member.Load is null ? 16UL : 0);
            hash = unchecked((hash * 31) + flags);
            if (!BalancesLeaders || member.Load is not { } load) { continue; }
            hash = unchecked((hash * 31) + (load.Pressure > config.Limits.MaxPressure ? 1UL : 0));
            foreach (ReplicaLoad replica in load.Shards)
            {
                hash = unchecked((hash * 67) + (replica with { RecentRate = 0 }).PackedState);
            }
        }

        // If all members should hold a shard and one member lacks it, that member gets a replica once its disk usage
        // and write pressure allow. The load therefore matters in that case too.
        int full = facts.Count(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving });
        bool hasChoice = node.Map.Placements!.UsesReplicationFactors || node.Map.Placements.DistributesStandby
            || node.Map.Placements.WithoutStandby.All.Any(shard => shard.Desired.Length < full);
        return hasChoice ? unchecked((hash * 31) + (ulong)_reportedTick) : hash;
    }
}
