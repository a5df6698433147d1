using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// What is wanted of the cluster's shards, as this node has applied it. A group's own log says who belongs to it now; whoever leads it works towards this map. Immutable: any thread.
/// </summary>
/// <param name="Keeper">The shard whose group keeps all of this.</param>
/// <param name="Keyspaces">All beside the first shard, each a shard.</param>
/// <param name="Placements">Where replicas are to be; null as long as all members of the cluster have one of each shard, under the number that they have in the keeper's group.</param>
/// <param name="Members">Who belongs to the cluster.</param>
/// <param name="AsOf">The keeper's entry by which all of this was so.</param>
public sealed record ShardMap(ShardId Keeper, KeyspaceList Keyspaces, PlacementTable? Placements, ImmutableArray<Placement> Members, LogIndex AsOf)
{
    /// <summary>Nothing is known yet.</summary>
    public static readonly ShardMap Empty = new(ShardId.First, KeyspaceList.Empty, null, [], LogIndex.Zero);

    /// <summary>Who is to hold the shard, or to give it up; default if it is not the map's business.</summary>
    public ImmutableArray<Placement> WantedOf(ShardId shard) =>
        shard == Keeper ? default
        : Placements is not null ? Placements.Find(shard)?.Wanted ?? default
        : shard == ShardId.First || shard == ShardId.Cluster || Keyspaces.Find(shard) is not null ? Members : default;

    /// <summary>True if the map alone says which replicas of the shard there are to be. A node creates none because somebody speaks to it.</summary>
    public bool Places(ShardId shard) => Placements is not null && (shard == ShardId.First || Keyspaces.Find(shard) is not null);

    /// <summary>The replica that a node is to create by itself; none if it has nothing to do with the shard.</summary>
    public ReplicaId ReplicaOn(NodeId node, ShardId shard)
    {
        ReplicaId first = Keyspaces.Find(shard)?.VotersOf(shard).FirstOrDefault(voter => voter.Node == node).Replica ?? ReplicaId.None;
        if (Placements is null) { return first; }
        ShardPlacements? placed = Placements.Find(shard);

        // One of the first voters counts from the start, also if it is to leave before its node has heard of it: the group may need its vote to let it go.
        return placed?.On(node)?.Replica ?? (placed?.PartOf(first) is not null && IsMember(node) ? first : ReplicaId.None);
    }

    /// <summary>The nodes that hold the shard, as far as the map has been told: first those that are to keep it.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="withStandbys">True to include the non-voting replicas of standby members.</param>
    public ImmutableArray<NodeId> HoldersOf(ShardId shard, bool withStandbys = false)
    {
        if ((withStandbys ? Placements?.Find(shard) : Placements?.FindServing(shard)) is not { } placed)
        {
            return Places(shard) ? []
                : [.. Members.Select(static member => member.Node).Where(node => withStandbys || !IsStandby(node))];
        }

        ImmutableArray<Placement> members = placed.Members.IsEmpty ? placed.Wanted : placed.Members;
        return
        [
            .. members.Where(static member => member.Part != ReplicaPart.None).OrderByDescending(static member => member.Part)
                .ThenBy(member => placed.PartOf(member.Replica) is null or ReplicaPart.None).Select(static member => member.Node),
        ];
    }

    /// <summary>True for a standby member.</summary>
    public bool IsStandby(NodeId node) => Placements?.IsStandby(node) == true;

    /// <summary>True if the node is to have a replica of the shard. Among the holders it is only once its group has told of that: when the replica is filled.</summary>
    public bool Wants(NodeId node, ShardId shard) => WantedOf(shard) is { IsDefault: false } wanted && wanted.Any(placement => placement.Node == node && placement.Part != ReplicaPart.None);

    /// <summary>True if a node may forget a replica and give back its files.</summary>
    /// <param name="node">The node.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="replica">The replica.</param>
    /// <param name="hasLeft">It was removed from its group, and its own log says so.</param>
    public bool IsDoneWith(NodeId node, ShardId shard, ReplicaId replica, bool hasLeft)
    {
        if (Keyspaces.IsDeleted(shard)) { return true; }
        if (!Places(shard)) { return false; }

        // A member that was removed without a drain may have the last copy of a file.
        if (Keyspaces.RoleOf(shard).KeepsFiles && !IsMember(node)) { return false; }

        // A member would create it anew as long as it is listed. Who has left the cluster creates nothing, and hears no more of the map.
        if (Placements!.Find(shard)?.PartOf(replica) is { } part) { return part == ReplicaPart.None && hasLeft && !IsMember(node); }

        // Who left the cluster right before the map began was never listed: its groups may need its vote to let it go.
        if (!hasLeft && !IsMember(node)) { return false; }
        return replica < Placements.Next || replica.Value == node.Value; // Older builds numbered replicas as their nodes; a later id may be listed by a newer map.
    }

    /// <summary>Shards of which something else is wanted than in an earlier map; null if that is not known: it may be all of them.</summary>
    public IEnumerable<ShardId>? ChangedSince(ShardMap earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        if (Keeper != earlier.Keeper || earlier.Members.Any(member => !IsMember(member.Node)) || Keyspaces.ChangedSince(earlier.Keyspaces) is not { } keyspaces) { return null; }
        if (Placements is null || earlier.Placements is null) { return Placements == earlier.Placements && Members == earlier.Members ? keyspaces : null; }
        return Placements.ChangedSince(earlier.Placements)?.Union(keyspaces);
    }

    private bool IsMember(NodeId node) => Members.Any(member => member.Node == node);
}
