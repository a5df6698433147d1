namespace Quorate.Core;

/// <summary>
/// The placement of replicas in the standby region, which consists of learners that can take over from the voting
/// members. See Standby.md in Quorate.Replication.
/// </summary>
/// <param name="table">The placement map, including the replicas on standby members.</param>
/// <param name="keyspaces">The keyspaces.</param>
public sealed class StandbyLayout(PlacementTable table, KeyspaceList keyspaces)
{
    /// <summary>The standby members, in order of id.</summary>
    public IReadOnlyList<NodeId> Members { get; } = [.. table.StandbyMembers];

    /// <summary>
    /// The standby members that are assigned a replica of a shard. If <see cref="PlacementTable.DistributesStandby"/>
    /// is set, the most recently assigned member is last.
    /// </summary>
    public IReadOnlyList<NodeId> AssignedMembersOf(
        ShardId shard) => !table.DistributesStandby || shard == ShardId.Cluster
        ? Members
        : [.. (table.Find(shard)?.Desired ?? []).Where(
            replica => replica.Role != ReplicaRole.None && table.IsStandby(replica.Node))
            .Select(static replica => replica.Node)];

    /// <summary>The shard's replication factor in the standby region.</summary>
    public int ReplicationFactorOf(ShardId shard)
    {
        Keyspace? keyspace = keyspaces.Find(shard);

        // The first shard of a keyspace with volumes stores the index of the volumes' files. Every standby member needs
        // that index to decide which files it may delete.
        bool isIndex = keyspace is { Volumes.IsEmpty: false } && keyspace.Shard == shard;
        int factor = table.DistributesStandby && !isIndex ? table.Find(shard)?.ReplicationFactor ?? 0 : 0;

        // Several sites (full copies of a keyspace) may share a standby member, so the number of sites adds no
        // redundancy in the standby region. Each site therefore gets as many standby replicas as all sites together
        // have on the voting members.
        return factor == 0 ? Members.Count : Math.Min(Members.Count, factor * Math.Max(1, keyspace?.Sites.Length ?? 0));
    }

    /// <summary>
    /// The number of assigned standby replicas, at least 1. The extra replica of a move in progress does not count.
    /// </summary>
    public int ReplicaCountOf(ShardId shard) =>
        Math.Clamp(AssignedMembersOf(shard).Count, 1, Math.Max(1, ReplicationFactorOf(shard)));

    /// <summary>
    /// The smallest number of standby replicas that intersects every majority of the shard's standby replicas. Data
    /// that is stored on this many replicas thus survives a failover to any majority.
    /// </summary>
    public int OverlapQuorumOf(ShardId shard) => (ReplicaCountOf(shard) + 1) / 2;

    /// <summary>
    /// True if the member is assigned a replica of the shard, and is not the target of a move in progress.
    /// </summary>
    public bool HasStableAssignment(NodeId member, ShardId shard) =>
        AssignedMembersOf(shard).Take(ReplicationFactorOf(shard)).Contains(member);
}
