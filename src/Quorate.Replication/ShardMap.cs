using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The desired state of the cluster's shards, as far as this node has applied it. A group's own log defines its current
/// membership, and the group's leader changes that membership to match this map. The map is immutable, so any thread
/// may read it.
/// </summary>
/// <param name="MapShard">
/// The shard whose Raft group stores the map: the cluster group, or the first shard before that group exists.
/// </param>
/// <param name="Keyspaces">All keyspaces except <c>default</c>.</param>
/// <param name="Placements">
/// The desired replicas. While it is null, every member has a replica of each shard, with the replica id that the
/// member has in the map shard's group.
/// </param>
/// <param name="Members">The members of the cluster.</param>
/// <param name="AsOf">The applied index of the map shard at which the map was read.</param>
public sealed record ShardMap(ShardId MapShard, KeyspaceList Keyspaces, PlacementTable? Placements, ImmutableArray<Placement> Members, LogIndex AsOf)
{
    /// <summary>The map of a node that has applied nothing.</summary>
    public static readonly ShardMap Empty = new(ShardId.First, KeyspaceList.Empty, null, [], LogIndex.Zero);

    /// <summary>True if a state of the first shard or the cluster group has the map, and no frozen copy.</summary>
    public static bool IsStoredIn(ShardId shard, IStoreReader state) =>
        ClusterRecordsLocation.Read(shard, state).State == ClusterRecordsState.Kept;

    /// <summary>The shard's desired and leaving replicas; default if the map does not control the shard.</summary>
    public ImmutableArray<Placement> DesiredReplicasOf(ShardId shard) =>
        shard == MapShard ? default
        : Placements is not null ? Placements.Find(shard)?.Desired ?? default
        : shard == ShardId.First || shard == ShardId.Cluster || Keyspaces.Find(shard) is not null ? Members : default;

    /// <summary>
    /// True if only the map decides which replicas the shard has. A peer's message then never creates a replica.
    /// </summary>
    public bool ControlsPlacementOf(ShardId shard) => Placements is not null && (shard == ShardId.First || Keyspaces.Find(shard) is not null);

    /// <summary>
    /// The id of the replica that a node must create on its own; none if the node should not hold the shard.
    /// </summary>
    public ReplicaId ReplicaToCreateOn(NodeId node, ShardId shard)
    {
        ReplicaId initialVoter = Keyspaces.Find(shard)?.VotersOf(shard).FirstOrDefault(voter => voter.Node == node).Replica ?? ReplicaId.None;
        if (Placements is null) { return initialVoter; }
        ShardPlacements? placements = Placements.Find(shard);

        // An initial voter is a member of the group from the start. Its node must create it even if the map already
        // marks it as leaving, because the group may need that replica's vote to remove the replica.
        return placements?.DesiredOn(node)?.Replica ?? (placements?.DesiredRoleOf(initialVoter) is not null && IsMember(node) ? initialVoter : ReplicaId.None);
    }

    /// <summary>
    /// The nodes that hold the shard, as last reported to the map. Voters come first. Within each role, the replicas
    /// that stay come before the replicas that are leaving.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="withStandbys">True to include the non-voting replicas of standby members.</param>
    public ImmutableArray<NodeId> NodesHosting(ShardId shard, bool withStandbys = false)
    {
        if ((withStandbys ? Placements?.Find(shard) : Placements?.FindWithoutStandby(shard)) is not { } placements)
        {
            return ControlsPlacementOf(shard) ? []
                : [.. Members.Select(static member => member.Node).Where(node => withStandbys || !IsStandby(node))];
        }

        ImmutableArray<Placement> members = placements.Members.IsEmpty ? placements.Desired : placements.Members;
        return
        [
            .. members.Where(static member => member.Role != ReplicaRole.None).OrderByDescending(static member => member.Role)
                .ThenBy(member => placements.DesiredRoleOf(member.Replica) is null or ReplicaRole.None).Select(static member => member.Node),
        ];
    }

    /// <summary>
    /// True for a standby member, which holds only non-voting replicas, for disaster recovery in another region.
    /// </summary>
    public bool IsStandby(NodeId node) => Placements?.IsStandby(node) == true;

    /// <summary>
    /// True if the node should have a replica of the shard. <see cref="NodesHosting"/> may not list the node until the
    /// replica has caught up and the leader has reported the new membership.
    /// </summary>
    public bool ShouldHost(NodeId node, ShardId shard) => DesiredReplicasOf(shard) is { IsDefault: false } desired && desired.Any(placement => placement.Node == node && placement.Role != ReplicaRole.None);

    /// <summary>True if a node may discard a replica and delete its files.</summary>
    /// <param name="node">The node.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="replica">The replica.</param>
    /// <param name="hasLeft">True if the replica's own log shows that it was removed from its group.</param>
    public bool MayDiscard(NodeId node, ShardId shard, ReplicaId replica, bool hasLeft)
    {
        if (Keyspaces.IsDeleted(shard)) { return true; }
        if (!ControlsPlacementOf(shard)) { return false; }

        // A member that was removed without a drain may have the last copy of a file.
        if (Keyspaces.RoleOf(shard).StoresFiles && !IsMember(node)) { return false; }

        // A member would recreate a replica that the map still lists. A node that has left the cluster creates nothing,
        // and gets no more updates of the map.
        if (Placements!.Find(shard)?.DesiredRoleOf(replica) is { } desiredRole) { return desiredRole == ReplicaRole.None && hasLeft && !IsMember(node); }

        // A node that left the cluster just before the placement table was created was never listed. Its groups may
        // need that node's vote to remove its replica.
        if (!hasLeft && !IsMember(node)) { return false; }

        // A newer map may list an id that this map has not assigned yet. Older builds gave a replica its node's id.
        return replica < Placements.Next || replica.Value == node.Value;
    }

    /// <summary>The shards whose desired state differs from an earlier map; null if any of them may differ.</summary>
    public IEnumerable<ShardId>? ChangedSince(ShardMap earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        if (MapShard != earlier.MapShard || earlier.Members.Any(member => !IsMember(member.Node)) || Keyspaces.ChangedSince(earlier.Keyspaces) is not { } keyspaces) { return null; }
        if (Placements is null || earlier.Placements is null) { return Placements == earlier.Placements && Members == earlier.Members ? keyspaces : null; }
        return Placements.ChangedSince(earlier.Placements)?.Union(keyspaces);
    }

    private bool IsMember(NodeId node) => Members.Any(member => member.Node == node);
}
