using Quorate.Core;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>Deletes a group with its offsets, if nobody is in it. group. Reply: error u16, as <see cref="CreateTopic.ReadReply"/> reads it.</summary>
public static class DeleteGroup
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x25;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string group)
    {
        to.U8(Number);
        to.Text(group);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        Group? group = state.Groups.Find(state.Store, command.Text());
        StreamError error = group is null ? StreamError.GroupIdNotFound
            : OffsetLocks.Block(state.Store, group.Name, isWrite: true) ? OffsetLocks.Error
            : IsInUse(state, group) ? StreamError.NonEmptyGroup : StreamError.None;
        if (error == StreamError.None) { state.Groups.Remove(state.Store, group!); }
        reply.U16((ushort)error);
    }

    // The end of an open transaction would bring the group back, and consumers would not have waited for its offsets.
    private static bool IsInUse(StreamState state, Group group) =>
        group.Members.Any() || (state.Level >= FeatureLevel.KafkaValidation && OffsetBook.HasPending(state, group));
}
