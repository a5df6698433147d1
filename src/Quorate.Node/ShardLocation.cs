using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>Tells a member that need not have a shard from one that has yet to get it.</summary>
public static class ShardLocation
{
    /// <summary>The shards of all keyspaces and of the cluster's metadata, wherever their replicas are.</summary>
    public static IEnumerable<ShardId> AllShards(this INodeClient node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Keyspaces.Shards.Union([ShardId.First, node.ClusterShard]);
    }

    /// <summary>The shard that a member must show to say that a keyspace of which it knows nothing does not exist. While it catches up, one that nobody has.</summary>
    public static ShardId ShardOfUnknown(this INodeClient node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.IsCatchingUp ? default : node.ClusterShard;
    }

    /// <summary>True if this member is a standby member, by its own map.</summary>
    public static bool IsStandby(this INodeClient node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.PlacementMap?.IsStandby(node.Node) == true;
    }

    /// <summary>Where the replicas of the standby region are, by this member's map.</summary>
    public static StandbyLayout StandbyRegion(this INodeClient node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return new(node.PlacementMap ?? PlacementTable.Empty, node.Keyspaces);
    }

    /// <summary>True if other members hold the shard and this one does not, as far as it knows.</summary>
    public static bool SeemsElsewhere(this INodeClient node, ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.HoldersOf(shard) is { Count: > 0 } holders && !holders.Contains(node.Node);
    }

    /// <summary>True if this member has links to a quorum of the members that hold the shard.</summary>
    public static bool ReachesQuorumOf(this INodeClient node, ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(node);
        IReadOnlyList<NodeId> holders = node.HoldersOf(shard);
        return 2 * holders.Count(node.IsConnectedTo) > holders.Count;
    }

    /// <summary>All shards, sites and volumes of the keyspace that a shard belongs to.</summary>
    public static IEnumerable<ShardId> ShardsOfKeyspace(this INodeClient node, ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Keyspaces.Find(shard)?.AllShards ?? [shard];
    }

    /// <summary>True if all members that held the shard have left the cluster.</summary>
    public static bool IsVacant(this INodeClient node, ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.StatusOf(node.ClusterShard) is { } cluster && node.HoldersOf(shard) is [_, ..] holders
            && !cluster.Members.Any(member => holders.Contains(member.Node));
    }

    /// <summary>True if it seems elsewhere, and the map that this member has now does not place it here.</summary>
    public static bool BelongsElsewhere(this INodeClient node, ShardId shard) =>
        node.SeemsElsewhere(shard) && !node.IsToHold(shard);

    /// <summary>
    /// True if this member is not to get it either, by a map that is as fresh as the level demands: one that catches up sees old maps first, a new member those in which it does not occur.
    /// </summary>
    /// <returns>Null if there is no such map to be had.</returns>
    public static async ValueTask<bool?> IsElsewhereAsync(this INodeClient node, ShardId shard, ReadLevel level, CancellationToken stop)
    {
        if (!node.BelongsElsewhere(shard)) { return false; }
        using IReadView? view = (await node.ReadAsync(node.ClusterShard, level, stop).ConfigureAwait(false)).View;
        return view is null ? null : node.BelongsElsewhere(shard);
    }
}
