using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;

namespace Quorate.Kafka.Door.Topics;

/// <summary>The records that wait behind the reservation of a transaction across keyspaces.</summary>
/// <param name="Offsets">The number of offsets from the reservation to the end of the partition.</param>
/// <param name="Holder">The transaction's attempt, as <c>quorate transaction list</c> shows it.</param>
internal sealed record PartitionHold(long Offsets, string Holder)
{
    /// <summary>Returns the hold of a partition, given its number and extent; null if no record waits.</summary>
    public static PartitionHold? Read(IStoreReader view, uint number, PartitionExtent extent) =>
        extent.Held > 0 ? new(extent.Held, $"{Reservation.HolderOf(view, number)}") : null;
}
