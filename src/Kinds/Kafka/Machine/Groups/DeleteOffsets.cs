using Quorate.Core;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// Deletes offsets of a group, but for topics that its members read. group | each, until the end: topic | partition varint. Reply: error of the group u16, then one for each.
/// </summary>
public static class DeleteOffsets
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x26;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string group, IEnumerable<(string Topic, int Partition)> places)
    {
        to.U8(Number);
        to.Text(group);
        foreach ((string topic, int partition) in places)
        {
            to.Text(topic);
            to.VarInt(partition);
        }
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        Group? group = state.Groups.Find(state.Store, command.Text());
        SortedSet<string>? read = group is null ? null : Subscription.TopicsOf(group);
        StreamError error = group is null ? StreamError.GroupIdNotFound : group.Members.Any() && read is null ? StreamError.NonEmptyGroup : StreamError.None;
        reply.U16((ushort)error);
        if (error != StreamError.None) { return; }
        while (command.Remaining > 0)
        {
            string topic = command.Text();
            int partition = command.VarInt32();
            StreamError refusal = state.Access.Judge(AclOperation.Read, AclResource.Topic, topic);
            if (refusal != StreamError.None && state.Level >= FeatureLevel.KafkaValidation)
            {
                reply.U16((ushort)refusal);
                continue;
            }

            bool isRead = group!.Members.Any() && read!.Contains(topic);
            reply.U16((ushort)(isRead ? StreamError.GroupSubscribedToTopic : OffsetBook.Delete(state, group, topic, partition)));
        }
    }
}
