using System.Buffers.Binary;
using System.Text;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// Reads and writes what classic consumers exchange through JoinGroup and SyncGroup, in Kafka's classic encoding.
/// A subscription is <c>version | topics | user data | owned partitions (from version 1)</c>, and an assignment is
/// <c>version | partitions | user data</c>.
/// </summary>
public static class ClassicPayloads
{
    /// <summary>Returns the partitions that a subscription claims to own.</summary>
    public static List<(string Topic, int Index)> ReadOwned(ReadOnlySpan<byte> subscription)
    {
        var reader = new ByteReader(subscription);
        if (Int16(ref reader) < 1) { return []; }
        for (int left = Int32(ref reader); left > 0 && !reader.Failed; left--) { reader.Raw(Int16(ref reader)); }
        reader.Raw(Math.Max(0, Int32(ref reader)));
        return ReadPartitions(ref reader) ?? [];
    }

    /// <summary>Returns the partitions of an assignment; null if it is malformed.</summary>
    public static List<(string Topic, int Index)>? ReadAssignment(ReadOnlySpan<byte> assignment, out bool hasUserData)
    {
        var reader = new ByteReader(assignment);
        Int16(ref reader);
        List<(string, int)>? partitions = assignment.IsEmpty ? [] : ReadPartitions(ref reader);
        hasUserData = Int32(ref reader) > 0;
        return partitions;
    }

    /// <summary>Encodes a subscription in version 0.</summary>
    public static byte[] WriteSubscription(IEnumerable<string> topics) => Write(topics.ToArray(), Text);

    /// <summary>Encodes an assignment in version 0.</summary>
    public static byte[] WriteAssignment(IEnumerable<GroupPartition> partitions) =>
        Write(partitions.GroupBy(static partition => partition.Topic).ToArray(), static (to, topic) =>
        {
            Text(to, topic.Key);
            Int32(to, topic.Count());
            foreach (GroupPartition partition in topic) { Int32(to, partition.Index); }
        });

    private static byte[] Write<T>(T[] topics, Action<ByteWriter, T> write)
    {
        var to = new ByteWriter();
        to.U16(0);
        Int32(to, topics.Length);
        foreach (T topic in topics) { write(to, topic); }
        Int32(to, -1);
        return to.ToArray();
    }

    private static List<(string Topic, int Index)>? ReadPartitions(ref ByteReader reader)
    {
        var partitions = new List<(string, int)>();
        for (int topics = Int32(ref reader); topics > 0 && !reader.Failed; topics--)
        {
            string topic = Encoding.UTF8.GetString(reader.Raw(Int16(ref reader)));
            int count = Int32(ref reader);
            if (count > Topics.CreateTopic.MostPartitions - partitions.Count) { return null; }
            for (; count > 0 && !reader.Failed; count--) { partitions.Add((topic, Int32(ref reader))); }
        }

        return reader.Failed ? null : partitions;
    }

    private static short Int16(ref ByteReader from) => unchecked((short)BinaryPrimitives.ReverseEndianness(from.U16()));

    private static int Int32(ref ByteReader from) => unchecked((int)BinaryPrimitives.ReverseEndianness(from.U32()));

    private static void Int32(ByteWriter to, int value) => BinaryPrimitives.WriteInt32BigEndian(to.Reserve(4), value);

    private static void Text(ByteWriter to, string topic)
    {
        byte[] name = Encoding.UTF8.GetBytes(topic);
        BinaryPrimitives.WriteInt16BigEndian(to.Reserve(2), short.CreateSaturating(name.Length));
        to.Raw(name);
    }
}
