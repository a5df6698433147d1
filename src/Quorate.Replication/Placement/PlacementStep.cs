using Quorate.Core;

namespace Quorate.Replication;

/// <summary>Why a copy moves. In this order they are looked for.</summary>
public enum PlacementReason
{
    /// <summary>The shard has fewer copies than it is to have, or one on a member that is lost.</summary>
    Repair,

    /// <summary>A member leaves.</summary>
    Leave,

    /// <summary>The shard has more copies than it is to have.</summary>
    Surplus,

    /// <summary>A replica is on a member without the label of its keyspace.</summary>
    Label,

    /// <summary>Too many copies stand in one zone.</summary>
    Zones,

    /// <summary>A disk is nearly full.</summary>
    FullDisk,

    /// <summary>A member holds more than its share, and another one less.</summary>
    Balance,
}

/// <summary>One replica comes, one goes, or both.</summary>
/// <param name="Reason">Why.</param>
/// <param name="Shard">Of which shard.</param>
/// <param name="WantedAt">What was wanted of it when this was judged; see <see cref="PlacementChange.Move"/>.</param>
/// <param name="To">Who gets one, or none.</param>
/// <param name="From">Who gives up its own, or none.</param>
/// <param name="Bytes">How large it is.</param>
public readonly record struct PlacementStep(PlacementReason Reason, ShardId Shard, LogIndex WantedAt, NodeId To, NodeId From, long Bytes);

/// <summary>A shard's leadership goes to another member that holds it. No data moves.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="From">Who leads it.</param>
/// <param name="To">Who is to.</param>
public readonly record struct LeaderStep(ShardId Shard, NodeId From, NodeId To);
