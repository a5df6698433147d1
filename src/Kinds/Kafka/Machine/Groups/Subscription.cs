using System.Buffers.Binary;
using System.Text;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// What consumers say of themselves when they join: <c>version i16 | count i32 | topics, each length i16 and text | more</c>. Nothing else that members say is read here, and this
/// only to know which topics a group reads.
/// </summary>
internal static class Subscription
{
    /// <summary>The protocol type of groups whose members are consumers.</summary>
    public const string Consumers = "consumer";

    /// <summary>The topics that a group's members read; null if that is not known.</summary>
    public static SortedSet<string>? TopicsOf(Group group)
    {
        if (group.State.ProtocolType != Consumers) { return null; }
        var all = new SortedSet<string>(StringComparer.Ordinal);
        foreach (GroupMember member in group.Members)
        {
            IEnumerable<string>? topics = group.State.IsConsumerProtocol
                ? member.Subscription.Names.Concat(member.Subscription.Resolved)
                : Read(member.Facts.MetadataFor(group.State.Protocol).Span);
            if (topics is null) { return null; }
            all.UnionWith(topics);
        }

        return all;
    }

    /// <summary>Whether somebody who comes back wants the same as before. What else consumers say is of the moment: which partitions they had.</summary>
    public static bool IsSame(string type, ReadOnlySpan<byte> before, ReadOnlySpan<byte> now) =>
        type != Consumers || before.SequenceEqual(now) || (Read(before) is { } old && Read(now) is { } topics && old.SetEquals(topics));

    /// <summary>Returns the topics of a subscription; null if it is malformed.</summary>
    public static SortedSet<string>? Read(ReadOnlySpan<byte> metadata)
    {
        if (metadata.Length < 6) { return null; }
        var topics = new SortedSet<string>(StringComparer.Ordinal);
        ReadOnlySpan<byte> rest = metadata[6..];
        for (int left = BinaryPrimitives.ReadInt32BigEndian(metadata[2..]); left > 0; left--)
        {
            int length = rest.Length < 2 ? -1 : BinaryPrimitives.ReadInt16BigEndian(rest);
            if (length < 0 || length > rest.Length - 2) { return null; }
            topics.Add(Encoding.UTF8.GetString(rest.Slice(2, length)));
            rest = rest[(2 + length)..];
        }

        return topics;
    }
}
