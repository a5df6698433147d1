using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>
/// Holds replicas to what lets a node forget them: an id has one life, on one node, and nobody with a vote is removed from the group of a keyspace. Nor has such a group ever fewer
/// voters than were wanted of it at some time, but for those whose node has left the cluster.
/// </summary>
internal sealed class PlacementInvariant
{
    private readonly SimCluster _cluster;
    private readonly Dictionary<(ShardId, string Replica), int> _created = [];
    private readonly Dictionary<(ShardId, string Replica), NodeId> _placed = []; // A first voter votes though its node may never get to create it.
    private readonly Dictionary<(int Node, ShardId), (int Life, string[] Voters)> _groups = [];
    private readonly Dictionary<ShardId, int> _fewest = []; // Voters that were ever wanted.
    private readonly HashSet<NodeId> _left = [];
    private readonly HashSet<(ShardId, string Replica)> _inTheWay = []; // Of their successors on the same node.
    private readonly HashSet<(ShardId, string Voters)> _forced = [];
    private NodeId[] _members = []; // Of the cluster.
    private LogIndex _placedAt;

    public PlacementInvariant(SimCluster cluster, IEnumerable<ShardDescriptor> born)
    {
        _cluster = cluster;
        foreach (ShardDescriptor shard in born)
        {
            foreach ((ReplicaId replica, NodeId place) in shard.Voters) { _created.Add((shard.Shard, replica.ToString()), (int)place.Value - 1); }
        }
    }

    /// <summary>A replica of the cluster's own group has changed the map. Whoever is behind says nothing new.</summary>
    public void Placed(PlacementTable table, PlacementChange change, LogIndex at)
    {
        if (at < _placedAt) { return; } // One entry may have several changes.
        _placedAt = at;
        foreach (ShardPlacements shard in table.All)
        {
            _fewest[shard.Shard] = Math.Min(shard.Desired.Count(static placement => placement.Role == ReplicaRole.Voter), _fewest.GetValueOrDefault(shard.Shard, int.MaxValue));
            foreach (Placement wanted in shard.Desired) { _placed[(shard.Shard, wanted.Replica.ToString())] = wanted.Node; }
            foreach (Placement leaving in shard.Desired.Where(placement => placement.Role == ReplicaRole.None && shard.DesiredOn(placement.Node) is not null)) { _inTheWay.Add((shard.Shard, leaving.Replica.ToString())); }
        }

        if (change is not PlacementChange.Cluster cluster) { return; }
        NodeId[] members = [.. cluster.All.Select(static member => member.Node)];
        _left.UnionWith(_members.Except(members));
        _members = members;
    }

    /// <summary>A node tells of a change of its state.</summary>
    public void Heard(int node, NodeEvent change)
    {
        if (node < 0 || _cluster.Options.DisksForget || _cluster.Nodes[node] is { IsDamaged: true } or { IsForgetful: true }) { return; }
        if (_cluster.Nodes[node].IsGivenUp) { return; }
        switch (change.Name)
        {
            case "replica-created": Created(node, change); break;
            case "replica-left" when IsRebuilt(_cluster.Nodes[node], change):
                _created.Remove((change.Shard, Field(change, "replica")));
                break;
            case "shard-forced": _forced.Add((change.Shard, Field(change, "voters"))); break;
            case "snapshot-installed": _groups.Remove((node, change.Shard)); break; // It has passed over what was changed meanwhile.
            case "membership-changed" when _cluster.Nodes[node].Core is { } core && core.Keyspaces.Find(change.Shard) is not null: Changed(node, change); break;
            default: break;
        }
    }

    /// <summary>A quorum is lost for good. Its members may lose their votes, and the map its newest entries.</summary>
    public void QuorumLost()
    {
        _left.UnionWith(_cluster.Nodes.Where(static node => node.IsGivenUp).Select(static node => node.Id));
        _placedAt = LogIndex.Zero;
    }

    // A takeover replaces the empty replica of a split's new shard under the same id.
    private static bool IsRebuilt(SimNode node, NodeEvent change) =>
        node.Core is { LostMembers.IsEmpty: false } core && core.Reconciler.CanRebuild(change.Shard)
        && core.Map.ReplicaToCreateOn(node.Id, change.Shard).ToString() == Field(change, "replica");

    private void Created(int node, NodeEvent change)
    {
        string replica = Field(change, "replica");
        int known = _created.GetValueOrDefault((change.Shard, replica), -1);
        _cluster.Demand(known < 0, SimCheck.Protocol, $"{change.Shard}: member {node + 1} creates replica {replica}, which member {known + 1} had before");
        _created.Add((change.Shard, replica), node);
        _groups.Remove((node, change.Shard)); // A shard that starts empty has none of its earlier members.
    }

    private void Changed(int node, NodeEvent change)
    {
        string[] voters = Field(change, "voters").Split(',');
        string[] others = Field(change, "others").Split(',');
        int life = _cluster.Nodes[node].Lives;
        if (_groups.TryGetValue((node, change.Shard), out (int Life, string[] Voters) before) && before.Life == life)
        {
            string[] gone = [.. before.Voters.Except(voters)];
            _cluster.Demand(gone.All(others.Contains), SimCheck.Protocol, $"{change.Shard}: {string.Join(' ', gone.Except(others))} had a vote and is removed: {change.Detail}");
            bool isWeaker = voters.Length < before.Voters.Length && voters.Length < _fewest.GetValueOrDefault(change.Shard) && !gone.Any(replica => _left.Contains(PlaceOf(change.Shard, replica)) || _inTheWay.Contains((change.Shard, replica)));

            // A recovery whose surveys straddle its first forced change repeats it, although the group may have grown.
            isWeaker &= !_forced.Contains((change.Shard, Field(change, "voters")));
            _cluster.Demand(!isWeaker, SimCheck.Protocol, $"{change.Shard}: {before.Voters.Length} voters become {voters.Length}, and never were so few wanted: {change.Detail}");
        }

        _groups[(node, change.Shard)] = (life, voters);
    }

    private NodeId PlaceOf(ShardId shard, string replica) => _created.TryGetValue((shard, replica), out int node) ? SimNode.IdOf(node) : _placed.GetValueOrDefault((shard, replica));

    private static string Field(NodeEvent change, string name) =>
        change.Detail.Split(' ').First(part => part.StartsWith(name + "=", StringComparison.Ordinal))[(name.Length + 1)..];
}
