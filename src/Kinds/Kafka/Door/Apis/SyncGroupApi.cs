using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Returns a classic member's assignment, which the group's leader sends with the same request.</summary>
internal static class SyncGroupApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        SyncGroupRequest request = call.Read<SyncGroupRequest>();
        string group = call.About(AclResource.Group, request.GroupId);
        var who = new MemberClaim(request.Generation, request.MemberId, request.InstanceId);
        var command = new ByteWriter();
        SyncGroup.Write(
            command, group, who, request.Assignments.Select(static each => (each.MemberId, each.Assignment)));
        if (call.Version >= 5 && await IsInconsistentAsync(call, request).ConfigureAwait(false))
        {
            call.Reply(new SyncGroupResponse { Error = StreamError.InconsistentGroupProtocol });
            return;
        }

        (StreamError error, ReadOnlyMemory<byte> reply) =
            await GroupRequests.ProposeAsync(call, group, command).ConfigureAwait(false);
        SyncTicket ticket = error == StreamError.None ? SyncTicket.Read(reply.Span) : new(error, 0, 0);
        SyncAnswer? answer = ticket.Error != StreamError.None ? new(ticket.Error, [])
            : await GroupRequests.WaitAsync(call, group, view => GroupQueries.AnswerSync(view, group, ticket, who))
                .ConfigureAwait(false);
        call.Reply(new SyncGroupResponse
        {
            Error = answer?.Error ?? StreamError.CoordinatorNotAvailable,
            ProtocolType = request.ProtocolType,
            ProtocolName = request.ProtocolName,
            Assignment = answer?.Part,
        });
    }

    // KIP-559: the request repeats the protocol that the join has chosen.
    private static async ValueTask<bool> IsInconsistentAsync(KafkaCall call, SyncGroupRequest request)
    {
        using IReadView? view =
            await call.Session.Keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false);
        return view is not null && call.May(view, AclResource.Group, request.GroupId)
            && GroupQueries.Find(view, request.GroupId) is { IsConsumerProtocol: false, IsOpen: false } group
            && group.Generation == request.Generation
            && ((request.ProtocolType ?? group.ProtocolType) != group.ProtocolType
                || (request.ProtocolName ?? group.Protocol) != group.Protocol);
    }
}
