using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Deletes offsets of a group, for topics that it no longer reads.</summary>
internal static class OffsetDeleteApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        OffsetDeleteRequest request = call.Read<OffsetDeleteRequest>();
        string group = call.About(AclResource.Group, request.GroupId);
        IEnumerable<(string, int)> partitions =
            request.Topics.SelectMany(static topic => topic.Partitions.Select(index => (topic.Name, index)));
        var errors = new Queue<StreamError>();
        StreamError failure = StreamError.None;
        foreach ((string, int)[] part in partitions.Chunk(GroupRequests.MaxOffsetsPerCommand).DefaultIfEmpty([]))
        {
            var command = new ByteWriter();
            DeleteOffsets.Write(command, group, part);
            (StreamError error, ReadOnlyMemory<byte> reply) =
                await GroupRequests.ProposeAsync(call, group, command).ConfigureAwait(false);
            List<StreamError> codes = error == StreamError.None ? LeaveGroup.ReadReply(reply.Span) : [error];
            failure = codes[0];
            if (failure != StreamError.None) { break; }
            codes[1..].ForEach(errors.Enqueue);
        }

        bool hasFailed = errors.Count == 0 && failure != StreamError.None;
        call.Reply(hasFailed ? new() { Error = failure } : new OffsetDeleteResponse
        {
            Topics = [.. request.Topics.Select(topic => GroupRequests.Outcome(topic.Name, topic.Partitions, Next))],
        });

        StreamError Next() => errors.TryDequeue(out StreamError error) ? error : failure;
    }
}
