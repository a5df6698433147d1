using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>A partition that a group assigns.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="TopicId">The topic's id; 0 for a change topic.</param>
/// <param name="Index">The partition's index in the topic.</param>
public readonly record struct GroupPartition(string Topic, uint TopicId, int Index)
{
    /// <summary>Returns the form in which heartbeats report it: without the name, if there is an id.</summary>
    public GroupPartition AsReported() => TopicId == 0 ? this : this with { Topic = "" };

    /// <summary>Sorts partitions by topic and index.</summary>
    public static ImmutableArray<GroupPartition> Sorted(IEnumerable<GroupPartition> partitions) =>
    [
        .. partitions.OrderBy(static each => each.Topic, StringComparer.Ordinal)
            .ThenBy(static each => (each.TopicId, each.Index)),
    ];

    /// <summary>Reads a list.</summary>
    public static ImmutableArray<GroupPartition> ReadList(ref ByteReader reader)
    {
        var partitions = ImmutableArray.CreateBuilder<GroupPartition>();
        (string topic, uint id) = ("", 0);
        for (int left = reader.ReadCount(reader.Remaining); left > 0 && !reader.Failed; left--)
        {
            if (reader.Bool()) { (topic, id) = (reader.Text(), reader.U32()); }
            partitions.Add(new(topic, id, reader.VarInt32()));
        }

        return partitions.ToImmutable();
    }

    /// <summary>Writes a list. An element names its topic only if the previous element has another one.</summary>
    public static void WriteList(ByteWriter to, ImmutableArray<GroupPartition> partitions)
    {
        to.VarUInt((ulong)partitions.Length);
        (string, uint) previous = ("", 0);
        foreach ((string topic, uint id, int index) in partitions)
        {
            bool isNewTopic = (topic, id) != previous;
            to.Bool(isNewTopic);
            if (isNewTopic)
            {
                to.Text(topic);
                to.U32(id);
            }

            to.VarInt(index);
            previous = (topic, id);
        }
    }
}
