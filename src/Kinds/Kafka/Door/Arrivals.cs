using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Node;

namespace Quorate.Kafka.Door;

/// <summary>Tells consumers on this node that a partition has more.</summary>
/// <param name="node">The node.</param>
/// <param name="scheduler">Where they go on.</param>
/// <param name="nextOf">The offset that the next record of a partition gets.</param>
internal sealed class Arrivals(INodeClient node, DoorScheduler scheduler, Func<IReadView, uint, long> nextOf)
    : Waiters<uint, long>(node, scheduler, nextOf, static (next, offset) => next > offset)
{
    /// <summary>What somebody waits for.</summary>
    /// <param name="Hub">Who tells; null if another member has the partition.</param>
    /// <param name="Shard">Where the partition is.</param>
    /// <param name="Partition">Its number there.</param>
    /// <param name="Offset">A record there or behind it is news.</param>
    internal readonly record struct Place(Arrivals? Hub, ShardId Shard, uint Partition, long Offset);
}
