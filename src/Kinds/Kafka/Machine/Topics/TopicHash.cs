using System.Text;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>A set of the hashes by which clients choose the partition of a key. The numbers are stored.</summary>
[Flags]
public enum KeyHashes
{
    /// <summary>No hash.</summary>
    None = 0,

    /// <summary>The default of the Java client.</summary>
    Murmur2 = 1,

    /// <summary>The default of librdkafka.</summary>
    Crc32 = 2,

    /// <summary>Both hashes.</summary>
    Both = Murmur2 | Crc32,
}

/// <summary>What the first shard knows about the placement of a topic's keys. Row: seen u8 | is sampled bool.</summary>
/// <param name="Seen">The hashes that have placed keys.</param>
/// <param name="IsSampled">True if it includes the records from before the topic's first transaction.</param>
public readonly record struct TopicHash(KeyHashes Seen, bool IsSampled)
{
    /// <summary>The topic setting that overrides what was learned.</summary>
    public const string SettingName = "partitioner";

    /// <summary>First byte of the command that adds to it.</summary>
    internal const byte Number = 0x1B;

    /// <summary>Returns the hash that the topic's setting names, or else what was learned.</summary>
    public static TopicHash Of(IStoreReader store, Topic topic) => TopicSettings.Of(topic, "partitioner") switch
    {
        "murmur2" => new(KeyHashes.Murmur2, IsSampled: true),
        "crc32" => new(KeyHashes.Crc32, IsSampled: true),
        _ => Learned(store, topic),
    };

    /// <summary>Reads the reply to the command. Returns the topic's hash after it, or null if it was refused.</summary>
    public static TopicHash? ReadReply(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        return (StreamError)reader.U16() == StreamError.None && reader.Remaining > 0 ? Read(ref reader) : null;
    }

    /// <summary>
    /// Writes the command that adds this to what is known of a topic. It needs <see cref="FeatureLevel.KeyHashes"/>.
    /// Format: name | topic id varuint | the row | needs hash bool. Reply: error u16 | the row.
    /// </summary>
    /// <param name="to">Gets the command.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="needsHash">True if the sender is about to place keys. Without evidence, it gets murmur2.</param>
    public void WriteCommand(ByteWriter to, Topic topic, bool needsHash)
    {
        to.U8(Number);
        to.Text(topic.Name);
        to.VarUInt(topic.Id);
        Write(to);
        to.Bool(needsHash);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        Topic? topic = state.Topics.Find(state.Store, Encoding.UTF8.GetBytes(command.Text()));
        (ulong id, TopicHash added, bool needsHash) = (command.VarUInt(), Read(ref command), command.Bool());
        StreamError error = state.Level < FeatureLevel.KeyHashes ? StreamError.UnsupportedVersion
            : !command.AtEnd || state.IsPartitionShard ? StreamError.InvalidRequest
            : topic?.Id != id ? StreamError.UnknownTopicOrPartition
            : StreamError.None;
        reply.U16((ushort)error);
        if (error != StreamError.None) { return; }
        TopicHash known = Learned(state.Store, topic!);
        KeyHashes seen = known.Seen | added.Seen;
        if (needsHash && seen == KeyHashes.None) { seen = KeyHashes.Murmur2; }
        var row = new ByteWriter(2);
        new TopicHash(seen, known.IsSampled || added.IsSampled).Write(row);
        state.Store.Put(StreamRows.TopicHash(topic!.Name), row.Written);
        Of(state.Store, topic).Write(reply);
    }

    /// <summary>Forgets what was learned of a deleted topic.</summary>
    internal static void Remove(IStoreWriter store, string topic)
    {
        byte[] row = StreamRows.TopicHash(topic);
        if (store.TryGet(row, out _)) { store.Delete(row); }
    }

    private static TopicHash Learned(IStoreReader store, Topic topic)
    {
        if (!store.TryGet(StreamRows.TopicHash(topic.Name), out ReadOnlySpan<byte> row)) { return default; }
        var reader = new ByteReader(row);
        return Read(ref reader);
    }

    private static TopicHash Read(ref ByteReader reader) => new((KeyHashes)reader.U8() & KeyHashes.Both, reader.Bool());

    private void Write(ByteWriter to)
    {
        to.U8((byte)Seen);
        to.Bool(IsSampled);
    }
}
