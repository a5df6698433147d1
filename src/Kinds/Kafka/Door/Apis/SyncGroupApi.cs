using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Gives a member its part, which the group's leader brings by the same request.</summary>
internal static class SyncGroupApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        string group = call.About(AclResource.Group, request.String());
        int generation = request.Int32();
        string id = request.String();
        var who = new MemberClaim(generation, id, call.Version >= 3 ? request.NullableString() : null);
        var command = new ByteWriter();
        SyncGroup.Write(command, group, who, request.List(static from => (from.String(), from.Bytes() ?? default)));

        (StreamError error, ReadOnlyMemory<byte> reply) =
            await GroupRequests.ProposeAsync(call, group, command).ConfigureAwait(false);
        SyncTicket ticket = error == StreamError.None ? SyncTicket.Read(reply.Span) : new(error, 0, 0);
        SyncAnswer? answer = ticket.Error != StreamError.None ? new(ticket.Error, [])
            : await GroupRequests.WaitAsync(call, group, view => GroupQueries.AnswerSync(view, group, ticket, who)).ConfigureAwait(false);
        if (call.Version >= 1) { call.Answer.Int32(0); }
        call.WriteError(answer?.Error ?? StreamError.CoordinatorNotAvailable);
        call.Answer.Blob(answer?.Part);
    }
}
