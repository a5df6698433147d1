using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Compaction;

/// <summary>
/// A pass over a partition is done. topic | partition varuint | end varint | written varint | whether tombstones are left bool | whether old ones went bool. Reply: error u16.
/// </summary>
internal static class EndPass
{
    /// <summary>First byte of the command.</summary>
    public const byte Number = 0x19;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition's number.</param>
    /// <param name="end">How far it came.</param>
    /// <param name="written">Bytes that had been written to the partition up to there.</param>
    /// <param name="hasTombstones">Whether it has left any.</param>
    /// <param name="hasDropped">Whether it was to drop those that had waited long enough.</param>
    public static void Write(ByteWriter to, Topic topic, uint partition, long end, long written, bool hasTombstones, bool hasDropped)
    {
        to.U8(Number);
        to.Text(topic.Name);
        to.VarUInt(partition);
        to.VarInt(end);
        to.VarInt(written);
        to.Bool(hasTombstones);
        to.Bool(hasDropped);
    }

    /// <summary>Does it.</summary>
    public static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        Partition? partition = ReplaceBatches.Find(ref command, state);
        long end = command.VarInt();
        long written = command.VarInt();
        bool hasTombstones = command.Bool();
        bool hasDropped = command.Bool();
        bool isGood = partition is not null && command.AtEnd && end >= 0 && written >= 0;
        reply.U16((ushort)(isGood ? StreamError.None : StreamError.UnknownTopicOrPartition));
        if (!isGood) { return; }

        // Tombstones wait together: those that came since wait for the next time.
        CompactionState old = CompactionState.Read(state.Store, partition!.Number);
        bool waitAnew = hasDropped || old.TombstonesEnd == 0;
        new CompactionState(end, written, hasTombstones, waitAnew ? end : old.TombstonesEnd, waitAnew ? state.Clock : old.TombstonesSince).Write(state.Store, partition.Number);
    }
}
