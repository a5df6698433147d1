using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The reason why a replica moves. The planner checks the reasons in this order.</summary>
public enum PlacementReason
{
    /// <summary>The shard has too few replicas, or has a replica on a lost member.</summary>
    Repair,

    /// <summary>A member is being drained.</summary>
    Leave,

    /// <summary>The shard has more replicas than its replication factor.</summary>
    Surplus,

    /// <summary>A replica is on a member without the label of its keyspace.</summary>
    Label,

    /// <summary>Too many replicas are in one zone.</summary>
    Zones,

    /// <summary>A disk is nearly full.</summary>
    FullDisk,

    /// <summary>One member holds more than its share of the load, and another member holds less.</summary>
    Balance,
}

/// <summary>Adds a replica, removes one, or does both to move it.</summary>
/// <param name="Reason">The reason for the step.</param>
/// <param name="Shard">The shard.</param>
/// <param name="DesiredAt">
/// The version of the shard's placement that was evaluated; see <see cref="PlacementChange.Move"/>.
/// </param>
/// <param name="To">The member that gets a replica, or none.</param>
/// <param name="From">The member that loses its replica, or none.</param>
/// <param name="Bytes">The size of the replica.</param>
public readonly record struct PlacementStep(PlacementReason Reason, ShardId Shard, LogIndex DesiredAt, NodeId To, NodeId From, long Bytes);

/// <summary>
/// Transfers a shard's leadership to another member that holds a replica of the shard. No data moves.
/// </summary>
/// <param name="Shard">The shard.</param>
/// <param name="From">The current leader.</param>
/// <param name="To">The new leader.</param>
public readonly record struct LeaderStep(ShardId Shard, NodeId From, NodeId To);
