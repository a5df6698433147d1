using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>
/// Queries about the placement map, which assigns the shards' replicas to members. The queries distinguish a member to
/// which a shard is not assigned from a member that is assigned the shard but has no replica yet.
/// </summary>
public static class ShardLocation
{
    /// <summary>The shards of all keyspaces and of the cluster's metadata, wherever their replicas are.</summary>
    public static IEnumerable<ShardId> AllShards(this INodeClient node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Keyspaces.Shards.Union([ShardId.First, node.ClusterShard]);
    }

    /// <summary>
    /// Returns the metadata shard, which a member must be able to read before it reports that a keyspace does not
    /// exist. While the member catches up after a restart, its list of keyspaces may be incomplete. This method then
    /// returns an invalid shard ID, so that the read fails.
    /// </summary>
    public static ShardId ShardForUnknownKeyspace(this INodeClient node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.IsCatchingUp ? default : node.ClusterShard;
    }

    /// <summary>
    /// True if this member belongs to the standby (disaster recovery) region, according to its own placement map.
    /// </summary>
    public static bool IsStandby(this INodeClient node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.PlacementMap?.IsStandby(node.Node) == true;
    }

    /// <summary>Where the replicas of the standby region are, according to this member's placement map.</summary>
    public static StandbyLayout StandbyRegion(this INodeClient node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return new(node.PlacementMap ?? PlacementTable.Empty, node.Keyspaces);
    }

    /// <summary>
    /// True if, according to this member's local state, other members host the shard and this member does not.
    /// </summary>
    public static bool IsHostedRemotely(this INodeClient node, ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.NodesHosting(shard) is { Count: > 0 } hosts && !hosts.Contains(node.Node);
    }

    /// <summary>True if this member has links to a quorum of the members that host the shard.</summary>
    public static bool ReachesQuorumOf(this INodeClient node, ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(node);
        IReadOnlyList<NodeId> hosts = node.NodesHosting(shard);
        return 2 * hosts.Count(node.IsConnectedTo) > hosts.Count;
    }

    /// <summary>All Raft groups of the keyspace to which a shard belongs.</summary>
    public static IEnumerable<ShardId> ShardsOfKeyspace(this INodeClient node, ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Keyspaces.Find(shard)?.AllShards ?? [shard];
    }

    /// <summary>True if all members that hosted the shard have left the cluster.</summary>
    public static bool HasLostAllHosts(this INodeClient node, ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.StatusOf(node.ClusterShard) is { } cluster && node.NodesHosting(shard) is [_, ..] hosts
            && !cluster.Members.Any(member => hosts.Contains(member.Node));
    }

    /// <summary>
    /// True if <see cref="IsHostedRemotely"/> holds, and this member's current placement map does not assign the shard
    /// to this member.
    /// </summary>
    public static bool IsPlacedRemotely(this INodeClient node, ShardId shard) =>
        node.IsHostedRemotely(shard) && !node.IsAssigned(shard);

    /// <summary>
    /// Checks <see cref="IsPlacedRemotely"/> against a placement map at the given consistency level. A member that is
    /// catching up sees old maps first, and a new member sees maps that do not list it.
    /// </summary>
    /// <returns>Null if the map cannot be read at that level.</returns>
    public static async ValueTask<bool?> ConfirmPlacedRemotelyAsync(this INodeClient node, ShardId shard, ReadLevel level, CancellationToken stop)
    {
        if (!node.IsPlacedRemotely(shard)) { return false; }
        using IReadView? view = (await node.ReadAsync(node.ClusterShard, level, stop).ConfigureAwait(false)).View;
        return view is null ? null : node.IsPlacedRemotely(shard);
    }

    /// <summary>
    /// Reads the records of members and keyspaces linearizably. If the result has a view, then
    /// <see cref="INodeClient.Keyspaces"/> includes every change that was committed before the call.
    /// </summary>
    public static async ValueTask<ReadResult> ReadClusterAsync(this INodeClient node, CancellationToken stop = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        ShardId shard = node.ClusterShard;
        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        if (shard == ShardId.Cluster || read.View is null || ShardMap.IsStoredIn(shard, read.View)) { return read; }

        // The first shard's frozen copy is current only until the cluster group has adopted the records.
        read.View.Dispose();
        read = await node.ReadAsync(ShardId.Cluster, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        if (read.View is null || ShardMap.IsStoredIn(ShardId.Cluster, read.View)) { return read; }
        read.View.Dispose();
        return await node.ReadAsync(shard, ReadLevel.Local, stop).ConfigureAwait(false);
    }
}
