using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Commits the offsets of a group.</summary>
internal static class OffsetCommitApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        OffsetCommitRequest request = call.Read<OffsetCommitRequest>();
        string group = call.About(AclResource.Group, request.GroupId);
        var who = new MemberClaim(request.Generation, request.MemberId, request.InstanceId);
        IEnumerable<ToldOffset> offsets = request.Topics.SelectMany(static topic => topic.Partitions.Select(
            each => new ToldOffset(topic.Name, each.Index, each.Offset, each.LeaderEpoch, each.Metadata ?? "")));
        var errors = new Queue<StreamError>();
        StreamError failure = StreamError.None;
        foreach (ToldOffset[] part in offsets.Chunk(GroupRequests.MaxOffsetsPerCommand).DefaultIfEmpty([]))
        {
            var command = new ByteWriter();
            CommitOffsets.Write(command, group, who, request.RetentionMs, part);
            (failure, ReadOnlyMemory<byte> reply) =
                await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);
            if (failure != StreamError.None) { break; }
            LeaveGroup.ReadReply(reply.Span).ForEach(errors.Enqueue);
        }

        IEnumerable<TopicOutcome> topics = request.Topics.Select(
            topic => GroupRequests.Outcome(topic.Name, topic.Partitions.Select(static each => each.Index), Next));
        call.Reply(new OffsetCommitResponse { Topics = [.. topics] });

        StreamError Next() => !errors.TryDequeue(out StreamError error) ? failure
            : error == StreamError.StaleMemberEpoch && call.Version < 9 ? StreamError.IllegalGeneration : error;
    }
}
