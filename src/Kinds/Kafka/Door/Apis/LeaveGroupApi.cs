using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Removes members from a group, so that the others need not wait for their session timeouts.</summary>
internal static class LeaveGroupApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        LeaveGroupRequest request = call.Read<LeaveGroupRequest>();
        string group = call.About(AclResource.Group, request.GroupId);
        bool isList = call.Version >= 3;
        IReadOnlyList<LeaveGroupRequest.Member> members =
            isList ? request.Members : [new() { MemberId = request.MemberId }];
        var command = new ByteWriter();
        LeaveGroup.Write(command, group, members.Select(static member => (member.MemberId, member.InstanceId)));
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await GroupRequests.ProposeAsync(call, group, command).ConfigureAwait(false);
        List<StreamError> errors = error == StreamError.None ? LeaveGroup.ReadReply(reply.Span) : [];
        call.Reply(new LeaveGroupResponse
        {
            Error = error != StreamError.None || isList ? error : errors[0],
            Members = [.. members.Zip(errors, Outcome)],
        });
    }

    private static LeaveGroupResponse.Member Outcome(LeaveGroupRequest.Member member, StreamError error) =>
        new() { MemberId = member.MemberId, InstanceId = member.InstanceId, Error = error };
}
