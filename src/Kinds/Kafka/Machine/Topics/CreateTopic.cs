using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Shards;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>Makes a topic. name | partitions varuint | settings, count varuint, each name and value. Reply: error u16.</summary>
public static class CreateTopic
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x12;

    /// <summary>Most partitions of a keyspace.</summary>
    public const int MostPartitions = 100_000;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="name">A free name; see <see cref="TopicNames"/>.</param>
    /// <param name="partitions">How many; 0: as many as <see cref="BrokerSettings.Partitions"/> says.</param>
    /// <param name="settings">Known ones, with values that they can have.</param>
    public static void Write(ByteWriter to, string name, int partitions, IReadOnlyDictionary<string, string> settings)
    {
        to.U8(Number);
        to.Text(name);
        to.VarUInt((ulong)partitions);
        Topic.WriteSettings(to, settings);
    }

    /// <summary>Reads the reply to this command, or to any other that answers an error alone.</summary>
    public static StreamError ReadReply(ReadOnlySpan<byte> reply) => (StreamError)new ByteReader(reply).U16();

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply) => reply.U16((ushort)Do(ref command, state));

    private static StreamError Do(ref ByteReader command, StreamState state)
    {
        string name = command.Text();
        int partitions = command.ReadCount(int.MaxValue);
        ImmutableSortedDictionary<string, string> settings = Topic.ReadSettings(ref command);
        if (!command.AtEnd) { return StreamError.InvalidRequest; }
        if (partitions == 0) { partitions = DefaultPartitions(state.Store); }
        StreamError objection = Objection(state.Store, name, partitions, state.Head.Partitions);
        if (objection != StreamError.None) { return objection; }
        if (state.IsFull) { return StreamError.StorageError; }
        uint id = ++state.Head.LastTopic;
        var topic = new Topic(id, AddPartitions.NewNumbers(state, id, first: 0, partitions), settings)
        {
            Name = name,
            Inherited = TopicDefaults.Read(state.Store),
        };
        state.Topics.Put(state.Store, topic);
        TopicLog.NoteTopic(state, name, topic);
        StreamReset.Continue(state, topic);
        return StreamError.None;
    }

    /// <summary>Returns the number of partitions of a topic that is created without one.</summary>
    public static int DefaultPartitions(IStoreReader store) =>
        int.TryParse(BrokerSettings.Of(store, BrokerSettings.Partitions), out int count) && count > 0 ? count : 1;

    /// <summary>Why a topic cannot be made, but for its settings; for those too who only want to know.</summary>
    public static StreamError Objection(IStoreReader store, string name, int partitions) => Objection(store, name, partitions, StreamHead.Read(store).Partitions);

    private static StreamError Objection(IStoreReader store, string name, int partitions, int there) =>
        !TopicNames.IsFree(name) ? StreamError.InvalidTopic
        : store.TryGet(StreamRows.Topic(name), out _) ? StreamError.TopicAlreadyExists
        : partitions > MostPartitions - there ? StreamError.PolicyViolation : StreamError.None;
}
