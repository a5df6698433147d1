using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Members leave a group, so that the others need not wait until they were silent for long enough.</summary>
internal static class LeaveGroupApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        string group = call.About(AclResource.Group, request.String());
        bool isList = call.Version >= 3;
        List<(string Id, string? Instance)> members = isList ? request.List(static from => (from.String(), from.NullableString())) : [(request.String(), null)];
        var command = new ByteWriter();
        LeaveGroup.Write(command, group, members);
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await GroupRequests.ProposeAsync(call, group, command).ConfigureAwait(false);
        List<StreamError> left = error == StreamError.None ? LeaveGroup.ReadReply(reply.Span) : [];
        if (call.Version >= 1) { call.Answer.Int32(0); }
        call.WriteError(error != StreamError.None || isList ? error : left[0]);
        if (!isList) { return; }
        call.Answer.List([.. members.Zip(left)], (to, member) =>
        {
            to.String(member.First.Id);
            to.String(member.First.Instance);
            call.WriteError(member.Second);
        });
    }
}
