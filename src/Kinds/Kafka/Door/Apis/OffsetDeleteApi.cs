using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Forgets offsets of a group, for topics that it reads no more.</summary>
internal static class OffsetDeleteApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        string group = call.About(AclResource.Group, call.Request.String());
        List<(string Topic, List<int> Partitions)> topics = call.Request.List(static from => (from.String(), from.List(static part => part.Int32())));
        var command = new ByteWriter();
        DeleteOffsets.Write(command, group, topics.SelectMany(static topic => topic.Partitions.Select(part => (topic.Topic, part))));
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await GroupRequests.ProposeAsync(call, group, command).ConfigureAwait(false);

        var errors = new Queue<StreamError>(error == StreamError.None ? LeaveGroup.ReadReply(reply.Span) : [error]);
        error = errors.Dequeue();
        call.WriteError(error);
        call.Answer.Int32(0);
        call.Answer.List(error == StreamError.None ? topics : [], (to, topic) =>
        {
            to.String(topic.Topic);
            to.List(topic.Partitions, (_, part) =>
            {
                to.Int32(part);
                call.WriteError(errors.Dequeue());
            });
        });
    }
}
