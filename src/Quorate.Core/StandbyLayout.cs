namespace Quorate.Core;

/// <summary>Which standby members hold a shard, and how many should. See Standby.md in Replication.</summary>
/// <param name="table">The map, with the replicas of the standby members.</param>
/// <param name="keyspaces">The keyspaces.</param>
public sealed class StandbyLayout(PlacementTable table, KeyspaceList keyspaces)
{
    /// <summary>The standby members, in order of id.</summary>
    public IReadOnlyList<NodeId> Members { get; } = [.. table.StandbyMembers];

    /// <summary>
    /// The standby members that should hold a shard. If <see cref="PlacementTable.SpreadsStandby"/> is set, the newest
    /// is last.
    /// </summary>
    public IReadOnlyList<NodeId> HoldersOf(ShardId shard) => !table.SpreadsStandby || shard == ShardId.Cluster
        ? Members
        : [.. (table.Find(shard)?.Wanted ?? []).Where(one => one.Part != ReplicaPart.None && table.IsStandby(one.Node))
            .Select(static one => one.Node)];

    /// <summary>The shard's replication factor in the standby region.</summary>
    public int FactorOf(ShardId shard)
    {
        Keyspace? keyspace = keyspaces.Find(shard);

        // Each member needs the index to decide which files of its volumes it may delete.
        bool isIndex = keyspace is { Volumes.IsEmpty: false } && keyspace.Shard == shard;
        int copies = table.SpreadsStandby && !isIndex ? table.Find(shard)?.Copies ?? 0 : 0;

        // Sites may share a standby member, so each has the redundancy of all.
        return copies == 0 ? Members.Count : Math.Min(Members.Count, copies * Math.Max(1, keyspace?.Sites.Length ?? 0));
    }

    /// <summary>The number of replicas that the region relies on now.</summary>
    public int ReplicasOf(ShardId shard) => Math.Clamp(HoldersOf(shard).Count, 1, Math.Max(1, FactorOf(shard)));

    /// <summary>The minimum number of replicas that overlaps every quorum of survivors.</summary>
    public int WitnessesOf(ShardId shard) => (ReplicasOf(shard) + 1) / 2;

    /// <summary>True if the member holds the shard, and is not the target of a move that is still under way.</summary>
    public bool ReliesOn(NodeId member, ShardId shard) => HoldersOf(shard).Take(FactorOf(shard)).Contains(member);
}
