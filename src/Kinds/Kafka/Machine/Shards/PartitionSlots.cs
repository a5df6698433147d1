using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>
/// Assigns partitions to slots. In a sharded keyspace, a partition's number contains its slot: a set top bit, 14 bits
/// of the slot, and 17 bits that count the partitions of that slot. All other numbers lie in slot 0.
/// </summary>
public static class PartitionSlots
{
    /// <summary>The highest unsharded number that can be converted. It takes half of each slot's numbers.</summary>
    internal const uint MaxConvertible = MaxCount / 2 * ConvertedSlots;

    private const uint ConvertedSlots = SlotRange.Count / 2;
    private const uint IsSharded = 1u << 31;
    private const int SlotBits = 14;
    private const int CountBits = 17;
    private const uint MaxCount = (1u << CountBits) - 2; // The number behind the last one must have the same slot.
    private const uint GoldenRatio = 0x9E3779B9;

    /// <summary>Returns the slot of a partition, given its number (<see cref="Topic.Partitions"/>).</summary>
    public static int SlotOf(uint number) => number < IsSharded ? 0 : (int)((number - IsSharded) >> CountBits);

    /// <summary>Returns the number that a partition has once its keyspace is sharded.</summary>
    public static uint Slotted(uint number)
    {
        if (number >= IsSharded) { return number; }

        // Reversed numbers spread any run of partitions evenly. They are even, so an odd slot can stand in for 0.
        int slot = Reverse((int)(number % ConvertedSlots)) is > 0 and int even ? even : SlotRange.MinSplitSlot + 1;
        return IsSharded | ((uint)slot << CountBits) | ((number / ConvertedSlots) + 1);
    }

    /// <summary>Returns the number that a partition has in a shard, given one that it had before.</summary>
    public static uint Current(IStoreReader shard, uint number) =>
        number < IsSharded && !shard.TryGet(StreamRows.Partition(number), out _)
        && (shard.TryGet(StreamRows.Partition(Slotted(number)), out _) || ShardSlots.Read(shard) is not null)
            ? Slotted(number)
            : number;

    /// <summary>Returns the shard that holds a partition, given its number before or after a conversion.</summary>
    public static ShardId ShardOf(Keyspace keyspace, uint number) => keyspace.ShardOf(SlotOf(Slotted(number)));

    /// <summary>Returns the shard that holds a partition; null if the topic or the partition does not exist.</summary>
    /// <param name="keyspace">The keyspace, sharded or not.</param>
    /// <param name="firstShard">A view of its first shard.</param>
    /// <param name="topic">The topic's name.</param>
    /// <param name="partition">The partition's index in the topic.</param>
    public static ShardId? ShardOf(Keyspace keyspace, IStoreReader firstShard, string topic, int partition) =>
        StreamQueries.FindTopic(firstShard, topic) is { } found && (uint)partition < found.Partitions.Length
            ? ShardOf(keyspace, found.Partitions[partition])
            : null;

    /// <summary>Numbers the new partitions of a topic, in slots outside the first shard.</summary>
    /// <param name="state">The state of the first shard.</param>
    /// <param name="topic">The topic's id.</param>
    /// <param name="first">The index of the first new partition.</param>
    /// <param name="count">How many partitions are added.</param>
    internal static ImmutableArray<uint> NewNumbers(StreamState state, uint topic, int first, int count)
    {
        int lowest = state.Slots.Last + 1;
        int slots = SlotRange.Count - lowest;
        int start = (int)(unchecked(topic * GoldenRatio) >> (32 - SlotBits));
        ImmutableArray<uint>.Builder numbers = ImmutableArray.CreateBuilder<uint>(count);
        for (int index = first; index < first + count; index++)
        {
            // Reversed indexes spread any number of partitions evenly, also over shards that are split later.
            int offset = (start + Reverse(index)) % SlotRange.Count * slots / SlotRange.Count;
            uint used;
            for (int tried = 1; (used = CountOf(state, lowest + offset)) == MaxCount; tried++)
            {
                Invariant.Holds(tried < slots, $"a keyspace has used up its partition numbers");
                offset = (offset + 1) % slots;
            }

            var value = new ByteWriter(8);
            value.VarUInt(used + 1);
            state.Store.Put(StreamRows.SlotCount(lowest + offset), value.Written);
            numbers.Add(IsSharded | ((uint)(lowest + offset) << CountBits) | (used + 1));
        }

        return numbers.MoveToImmutable();
    }

    // The partitions from before a conversion have the lowest numbers of each slot.
    private static uint CountOf(StreamState state, int slot) =>
        state.Store.TryGet(StreamRows.SlotCount(slot), out ReadOnlySpan<byte> value)
            ? (uint)Math.Min(new ByteReader(value).VarUInt(), MaxCount)
            : state.Conversion.HasBegun ? (state.Head.LastPartition / ConvertedSlots) + 1 : 0;

    private static int Reverse(int index)
    {
        int reversed = 0;
        for (int bit = 0; bit < SlotBits; bit++) { reversed = (reversed << 1) | ((index >> bit) & 1); }
        return reversed;
    }
}
