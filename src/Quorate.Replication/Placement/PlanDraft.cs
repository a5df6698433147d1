using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The placement planner's working state: each member's free space and load, as if the steps so far were complete. A
/// member's load is the sum of the costs of its replicas; see <see cref="CostOf"/>.
/// </summary>
internal sealed class PlanDraft
{
    private readonly PlacementLimits _limits;
    private readonly KeyspaceList? _keyspaces;
    private readonly SortedDictionary<NodeId, NodeDraft> _nodes = [];
    private readonly Dictionary<ShardId, long> _sizes = [];
    private readonly Dictionary<ShardId, long> _writeRates = [];
    private readonly HashSet<ShardId> _plannedShards = [];
    private readonly HashSet<ShardId> _volumes = [];
    private readonly HashSet<(NodeId, ShardId)> _pinned;
    private readonly Dictionary<string, ZoneRules> _labelZones = new(StringComparer.Ordinal);
    private readonly ImmutableArray<PlacementStep>.Builder _steps = ImmutableArray.CreateBuilder<PlacementStep>();

    public PlanDraft(
        PlacementTable table, ImmutableArray<NodeFacts> nodes, PlacementLimits limits, KeyspaceList? keyspaces = null)
    {
        _limits = limits;
        _keyspaces = keyspaces;
        foreach (NodeFacts node in nodes) { _nodes.Add(node.Node, new(node)); }
        foreach (ReplicaLoad replica in nodes.SelectMany(static node => node.Load?.Shards ?? []))
        {
            _sizes[replica.Shard] = Math.Max(replica.Bytes, _sizes.GetValueOrDefault(replica.Shard));
            _writeRates[replica.Shard] = Math.Max(replica.WriteRate, _writeRates.GetValueOrDefault(replica.Shard));
            if (replica.Volume is not null) { _volumes.Add(replica.Shard); }
        }

        _pinned =
        [
            .. from node in nodes
               from replica in node.Load?.Shards ?? []
               where replica.IsPinned && node.IsReachable
               select (node.Node, replica.Shard),
        ];
        Shards = [.. table.All];
        foreach (ShardPlacements shard in Shards)
        {
            foreach (Placement placement in shard.Desired)
            {
                if (!_nodes.TryGetValue(placement.Node, out NodeDraft? node)) { continue; }
                if (placement.Role == ReplicaRole.None) { node.AddOutgoing(SizeOf(shard)); }
                else if (!shard.Members.IsEmpty && !shard.Members.Contains(placement))
                {
                    node.AddIncoming(SizeOf(shard));
                }

                if (shard.ReplicationFactor > 0 && placement.Role != ReplicaRole.None)
                {
                    node.AddCost(shard.Label, CostOf(shard));
                }
            }
        }

        Zones = ZoneRules.Of(nodes);
        Sites = new(keyspaces ?? KeyspaceList.Empty, table, _steps);
    }

    /// <summary>All shards in the placement map.</summary>
    public ImmutableArray<ShardPlacements> Shards { get; }

    /// <summary>The steps so far.</summary>
    public ImmutableArray<PlacementStep> Steps => _steps.ToImmutable();

    /// <summary>The rules for spreading replicas over zones.</summary>
    public ZoneRules Zones { get; }

    /// <summary>The placement rules for sites, the shards that are independent full copies of a keyspace.</summary>
    public SiteRules Sites { get; }

    /// <summary>All members, in order of id.</summary>
    public IEnumerable<NodeFacts> Nodes => _nodes.Values.Select(static node => node.Facts);

    /// <summary>True if the plan has reached its maximum number of steps.</summary>
    public bool IsFull => _steps.Count >= _limits.MaxSteps;

    /// <summary>
    /// The distinct member labels that the shards require, in order. The empty label stands for shards that require no
    /// label.
    /// </summary>
    public IEnumerable<string> Labels =>
        Shards.Select(static shard => shard.Label).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal);

    /// <summary>
    /// The zone rules for the members with a label. A shard that requires the label can use only the zones of those
    /// members.
    /// </summary>
    public ZoneRules ZonesOf(string label) =>
        label.Length == 0 ? Zones
        : _labelZones.TryGetValue(label, out ZoneRules? known) ? known
        : _labelZones[label] = ZoneRules.Of([.. Nodes.Where(node => node.HasLabel(label))]);

    /// <summary>
    /// True if the shard's keyspace is being split into more shards. Optional moves would only delay the splits.
    /// </summary>
    public bool IsGrowing(ShardPlacements shard) => _keyspaces?.Find(shard.Shard) is { TargetShardCount: > 0 };

    /// <summary>False if the shard requires a label that the member lacks.</summary>
    public bool HasLabel(NodeId node, ShardPlacements shard) =>
        shard.Label.Length == 0 || Find(node)?.HasLabel(shard.Label) == true;

    /// <summary>Returns the facts about a member; null if it has left the cluster.</summary>
    public NodeFacts? Find(NodeId node) => _nodes.GetValueOrDefault(node)?.Facts;

    /// <summary>
    /// True if the node is a member, and has not been unreachable for so long that it counts as lost.
    /// </summary>
    public bool IsAlive(NodeId node) => Find(node) is { IsLost: false };

    /// <summary>The size of the shard's largest replica.</summary>
    public long SizeOf(ShardPlacements shard) => _sizes.GetValueOrDefault(shard.Shard);

    /// <summary>
    /// True if a member has reported the shard as a volume, which keeps object data in files outside its log.
    /// </summary>
    public bool IsVolume(ShardPlacements shard) => _volumes.Contains(shard.Shard);

    /// <summary>True if an operator has chosen the member as the shard's leader.</summary>
    public bool IsPinned(NodeId node, ShardPlacements shard) => _pinned.Contains((node, shard.Shard));

    /// <summary>The members that should hold the shard.</summary>
    public static NodeId[] HostsOf(ShardPlacements shard) => [.. shard.Desired.Where(static placement => placement.Role != ReplicaRole.None).Select(static placement => placement.Node)];

    /// <summary>True if the shard's reported members are the desired ones, and this plan has no step for it.</summary>
    public bool IsSettled(ShardPlacements shard) => !_plannedShards.Contains(shard.Shard) && shard.Desired.SequenceEqual(shard.Members);

    /// <summary>
    /// True if a replica may be replaced: the group is settled (see <see cref="IsSettled"/>), or waits only for lost
    /// members.
    /// </summary>
    public bool IsRepairable(ShardPlacements shard)
    {
        if (_plannedShards.Contains(shard.Shard) || shard.Members.IsEmpty) { return false; }
        if (Sites.IsManagedSite(shard) && !shard.Members.Any(member => IsAlive(member.Node))) { return false; }

        // The only replica was moving to a member that has since left the cluster.
        if (shard.Desired.All(static placement => placement.Role == ReplicaRole.None)) { return true; }
        Placement[] joining = [.. shard.Desired.Where(placement => placement.Role != ReplicaRole.None && !shard.Members.Contains(placement))];
        return joining.Length > 0
            ? joining.All(placement => !IsAlive(placement.Node))
            : shard.Desired.All(placement => placement.Role != ReplicaRole.None || IsDrainingFiles(shard, placement));
    }

    /// <summary>Adds a step, unless the plan is full or the source has too many moves in progress.</summary>
    /// <returns>True if the step was added.</returns>
    public bool TryAdd(PlacementReason reason, ShardPlacements shard, NodeId to, NodeId from)
    {
        long size = SizeOf(shard);
        NodeDraft? source = _nodes.GetValueOrDefault(from);
        if (IsFull
            || (source is { Facts.IsLost: false } && !HasMoveCapacity(source.OutgoingMoves, source.BytesOut, size)))
        {
            return false;
        }

        _steps.Add(new(reason, shard.Shard, shard.DesiredAt, to, from, size));
        _plannedShards.Add(shard.Shard);
        long cost = shard.ReplicationFactor > 0 ? CostOf(shard) : 0;
        if (source is not null)
        {
            source.AddOutgoing(size);
            source.AddCost(shard.Label, -cost);
        }

        if (_nodes.TryGetValue(to, out NodeDraft? target))
        {
            target.AddIncoming(size);
            target.AddCost(shard.Label, cost);
        }

        return true;
    }

    /// <summary>
    /// Chooses the best member that may receive a replica now, or none. Members are ranked first by zone, then by load
    /// relative to their weight. A deterministic hash breaks ties.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="sourceMember">The member whose replica is removed, or none.</param>
    /// <param name="isRepair">True if the shard lacks a replica.</param>
    /// <param name="mayLackLabel">
    /// True to accept a member without the shard's label if no member with the label can host the replica. A member
    /// that is only busy with other transfers counts as able to host it.
    /// </param>
    public NodeId ChooseTarget(
        ShardPlacements shard, NodeId sourceMember, bool isRepair = false, bool mayLackLabel = false)
    {
        string label = shard.Label;
        int percent = isRepair ? RepairPercent(shard, label) : _limits.ReceivePercent;
        if (mayLackLabel && label.Length > 0
            && !_nodes.Values.Any(node => node.Facts.HasLabel(label) && CanHost(node, shard, percent)))
        {
            label = "";
            percent = isRepair ? RepairPercent(shard, label) : percent;
        }

        ZoneRules zones = ZonesOf(label);
        NodeId[] neighbors = Sites.SiblingHosts(shard);
        NodeId[] hosts = [.. HostsOf(shard).Where(host => host != sourceMember), .. neighbors];
        long cost = CostOf(shard);
        return _nodes.Values.Where(node => node.Facts.HasLabel(label) && CanReceive(node, shard, percent))
            .OrderBy(node => zones.Excess([.. hosts, node.Facts.Node], shard.ReplicationFactor + neighbors.Length))
            .ThenBy(node => LoadWith(node.Facts.Node, cost, shard.Label))
            .ThenByDescending(node => TieBreaker(shard.Shard, node.Facts.Node))
            .Select(static node => node.Facts.Node).FirstOrDefault(NodeId.None);
    }

    /// <summary>A member's load from a label's shards plus an added cost, relative to the member's weight.</summary>
    public Int128 LoadWith(NodeId node, long cost, string label) =>
        (Int128)(_nodes[node].CostOf(label) + cost) * 1000 / _nodes[node].Facts.Traits.Weight;

    /// <summary>True if the node may receive a replica of the shard now.</summary>
    public bool CanReceive(NodeId node, ShardPlacements shard) =>
        _nodes.TryGetValue(node, out NodeDraft? draft) && CanReceive(draft, shard, _limits.ReceivePercent);

    /// <summary>
    /// Returns each member's share of the shards that have a replication factor, and how far the member's load is above
    /// that share. Both are in the units of <see cref="CostOf"/>, and assume that each shard has its desired number of
    /// replicas.
    /// </summary>
    /// <param name="label">
    /// Only the shards that require this label count, and only the members that have the label get shares.
    /// </param>
    public SortedDictionary<NodeId, (long Above, long Share)> Shares(string label)
    {
        NodeDraft[] members = [.. RemainingMembers(label)];
        Int128 weights = members.Aggregate(Int128.Zero, static (sum, node) => sum + node.Facts.Traits.Weight);
        Int128 cost = Shards.Where(shard => shard.Label == label)
            .Aggregate(Int128.Zero, (sum, shard) => sum + ((Int128)shard.ReplicationFactor * CostOf(shard)));
        var shares = new SortedDictionary<NodeId, (long, long)>();
        foreach (NodeDraft node in members)
        {
            long share = (long)(cost * node.Facts.Traits.Weight / weights);
            shares.Add(node.Facts.Node, (node.CostOf(label) - share, share));
        }

        return shares;
    }

    /// <summary>The cost of one replica in bytes: its size, a fixed overhead, and its recent writes.</summary>
    public long CostOf(ShardPlacements shard) => SizeOf(shard) + _limits.ReplicaOverheadBytes + (_writeRates.GetValueOrDefault(shard.Shard) * _limits.WriteRateWeightSeconds);

    /// <summary>A node's disk usage in percent, including incoming replicas; 0 if it is unknown.</summary>
    public int DiskPercentOf(NodeId node) => _nodes[node].DiskPercentWith(0);

    /// <summary>
    /// A deterministic hash of a shard and a node, which breaks ties in the same way on every member.
    /// </summary>
    public static ulong TieBreaker(ShardId shard, NodeId node)
    {
        unchecked
        {
            ulong mixed = (shard.Value * 0x9E3779B97F4A7C15) + node.Value;
            mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
            mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
            return mixed ^ (mixed >> 31);
        }
    }

    private IEnumerable<NodeDraft> RemainingMembers(string label) => _nodes.Values.Where(
        node =>
            node.Facts is { IsVoter: true, IsLost: false, Mode: not MemberMode.Leaving } && node.Facts.HasLabel(label));

    // Volumes can fill disks beyond the usual limit for moves. The member that replaces such a disk must be able to
    // receive all of that disk's volumes, so a repair may use a higher limit.
    private int RepairPercent(ShardPlacements shard, string label) =>
        IsVolume(shard) && !RemainingMembers(label).Any(node =>
            shard.Desired.All(placement => placement.Node != node.Facts.Node)
            && node.DiskPercentWith(SizeOf(shard)) <= _limits.ReceivePercent)
            ? _limits.VolumeRepairPercent
            : _limits.ReceivePercent;

    private bool CanReceive(NodeDraft node, ShardPlacements shard, int percent) =>
        HasMoveCapacity(node.IncomingMoves, node.BytesIn, SizeOf(shard)) && CanHost(node, shard, percent);

    private bool CanHost(NodeDraft node, ShardPlacements shard, int percent) =>
        node.Facts is { IsVoter: true, IsReachable: true, IsLost: false, Mode: MemberMode.Full, Load: { } load } && load.Pressure <= _limits.MaxPressure &&
        shard.Desired.All(placement => placement.Node != node.Facts.Node) && Sites.AllowsHost(node.Facts.Node, shard) &&
        node.DiskPercentWith(SizeOf(shard)) <= percent;

    // True for a leaving replica of a volume that stays only until its files are copied. That may take long, and must
    // not delay the repair of another replica.
    private bool IsDrainingFiles(ShardPlacements shard, Placement leaving) =>
        IsVolume(shard) && shard.Members.Contains(leaving with { Role = ReplicaRole.Learner });

    private bool HasMoveCapacity(int moves, long bytes, long addedBytes) => moves == 0 || (moves < _limits.MaxConcurrentMoves && bytes + addedBytes <= _limits.MaxBytesInFlight);

    private sealed class NodeDraft(NodeFacts facts)
    {
        // A new replica of a volume reports its full size while it still fetches its files.
        private readonly Int128 _used = facts.Load is not { } reported ? 0 : Int128.Max(
            reported.TotalBytes - reported.FreeBytes,
            reported.Shards.Aggregate(
                Int128.Zero, static (sum, replica) => replica.Volume is null ? sum : sum + replica.Bytes));

        private readonly Dictionary<string, long> _costs = new(StringComparer.Ordinal); // Keyed by shard label.

        public NodeFacts Facts => facts;

        public int IncomingMoves { get; private set; }

        public long BytesIn { get; private set; }

        public int OutgoingMoves { get; private set; }

        public long BytesOut { get; private set; }

        public long CostOf(string label) => _costs.GetValueOrDefault(label);

        public void AddCost(string label, long cost) => _costs[label] = CostOf(label) + cost;

        public void AddIncoming(long bytes) => (IncomingMoves, BytesIn) = (IncomingMoves + 1, BytesIn + bytes);

        public void AddOutgoing(long bytes) => (OutgoingMoves, BytesOut) = (OutgoingMoves + 1, BytesOut + bytes);

        public int DiskPercentWith(long bytes) =>
            facts.Load is { TotalBytes: > 0 } load ? (int)((_used + BytesIn + bytes) * 100 / load.TotalBytes) : 0;
    }
}
