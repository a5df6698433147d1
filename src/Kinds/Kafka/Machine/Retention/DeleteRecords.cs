using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Retention;

/// <summary>Deletes the records of a partition before an offset. topic | partition varuint | offset varint. Reply: error u16 | start of the partition varint.</summary>
public static class DeleteRecords
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x17;

    /// <summary>As an offset: all that is there.</summary>
    public const long All = -1;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition's place in it, from 0.</param>
    /// <param name="offset">The first record that stays; <see cref="All"/>: none does.</param>
    public static void Write(ByteWriter to, string topic, int partition, long offset)
    {
        to.U8(Number);
        to.Text(topic);
        to.VarUInt((ulong)partition);
        to.VarInt(offset);
    }

    /// <summary>Reads the reply.</summary>
    public static (StreamError Error, long Start) ReadReply(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        return ((StreamError)reader.U16(), reader.VarInt());
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        Topic? topic = state.Topics.Find(state.Store, Encoding.UTF8.GetBytes(command.Text()));
        int place = command.ReadCount(int.MaxValue);
        long offset = command.VarInt();
        uint? number = topic is not null && place < topic.Partitions.Length ? topic.Partitions[place] : null;
        bool isElsewhere = number is null ? state.IsPartitionShard : !state.Holds(number.Value) || state.Sync.IsStale;
        Partition? partition = number is null || isElsewhere ? null : state.Partitions.Of(state.Store, number.Value);
        PartitionExtent visible =
            partition is null ? default : Reservation.Visible(state.Store, partition.Number, partition.Extent);
        long limit = state.Level >= FeatureLevel.HeldRecords ? visible.Next : visible.Next + visible.Held;
        StreamError error = isElsewhere ? StreamError.NotLeaderOrFollower
            : partition is null ? StreamError.UnknownTopicOrPartition
            : !topic!.Rules.Deletes ? StreamError.PolicyViolation // As in Kafka: who only compacts promises each key's last record.
            : offset < All || offset > limit ? StreamError.OffsetOutOfRange : StreamError.None;
        if (error == StreamError.None)
        {
            Trimmer.Cut(state, partition!, offset == All ? visible.Next : offset);
            Trimmer.Trim(state, topic!, partition!);
        }

        reply.U16((ushort)error);
        reply.VarInt(error == StreamError.None ? partition!.Extent.Start : -1);
    }
}
