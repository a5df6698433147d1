using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Shards;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>Gives a topic more partitions. name | how many it has then varuint. Reply: error u16.</summary>
public static class AddPartitions
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x16;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string name, int partitions)
    {
        to.U8(Number);
        to.Text(name);
        to.VarUInt((ulong)partitions);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        Topic? topic = state.Topics.Find(state.Store, Encoding.UTF8.GetBytes(command.Text()));
        int partitions = command.ReadCount(int.MaxValue);
        StreamError error = Objection(topic, partitions, state.Head.Partitions);
        if (error == StreamError.None && state.IsFull) { error = StreamError.StorageError; }
        reply.U16((ushort)error);
        if (error != StreamError.None) { return; }
        ImmutableArray<uint> added =
            NewNumbers(state, topic!.Id, topic.Partitions.Length, partitions - topic.Partitions.Length);
        topic = topic with { Partitions = topic.Partitions.AddRange(added) };
        state.Topics.Put(state.Store, topic);
        TopicLog.NoteTopic(state, topic.Name, topic);
    }

    /// <summary>Why a topic cannot have so many, for those who only want to know.</summary>
    public static StreamError Objection(IStoreReader store, string name, int partitions) => Objection(StreamQueries.FindTopic(store, name), partitions, StreamHead.Read(store).Partitions);

    private static StreamError Objection(Topic? topic, int partitions, int there) =>
        topic is null ? StreamError.UnknownTopicOrPartition
        : partitions <= topic.Partitions.Length ? StreamError.InvalidPartitions
        : partitions - topic.Partitions.Length > CreateTopic.MostPartitions - there ? StreamError.PolicyViolation : StreamError.None;

    /// <summary>Numbers for new partitions.</summary>
    internal static ImmutableArray<uint> NewNumbers(StreamState state, uint topic, int first, int count)
    {
        state.IsHeadChanged = true;
        state.Head.Partitions += count;
        if (state.IsFirstOfSeveral) { return PartitionSlots.NewNumbers(state, topic, first, count); }
        var numbers = ImmutableArray.CreateBuilder<uint>(count);
        while (numbers.Count < count) { numbers.Add(++state.Head.LastPartition); }
        return state.Conversion.HasBegun ? [.. numbers.Select(PartitionSlots.Slotted)] : numbers.MoveToImmutable();
    }
}
