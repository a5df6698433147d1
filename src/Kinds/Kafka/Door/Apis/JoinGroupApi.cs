using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Takes a client into a group. It is answered when all members have joined, or too much time has passed.</summary>
internal static class JoinGroupApi
{
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(1);

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        string group = call.About(AclResource.Group, request.String());
        int session = request.Int32();
        int rebalance = call.Version >= 1 ? request.Int32() : session;
        string id = request.String();
        string? instance = call.Version >= 5 ? request.NullableString() : null;
        string type = request.String();
        List<GroupProtocol> protocols = request.List(static from => new GroupProtocol(from.String(), from.Bytes() ?? default));
        var command = new ByteWriter();
        JoinGroup.Write(command, group, needsId: call.Version >= 4, type, new MemberFacts(id, instance, call.Session.ClientId, GroupRequests.HostOf(call.Session), session, rebalance, [.. protocols]));

        (StreamError error, ReadOnlyMemory<byte> reply) = await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);
        JoinTicket ticket = error == StreamError.None ? JoinTicket.Read(reply.Span) : new(error, id, 0, 0, 0, IsLed: false);
        JoinAnswer? answer = null;
        if (ticket.Error == StreamError.None)
        {
            try
            {
                answer = await GroupRequests.WaitAsync(call, group, view => GroupQueries.AnswerJoin(view, group, ticket)).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (id.Length == 0 && instance is null)
            {
                await LeaveAsync(call, group, ticket.Member).ConfigureAwait(false);
                throw;
            }
        }

        Write(call, ticket, answer);
    }

    // Nobody will ever say this id: the client is gone and has not heard it. The others need not wait until it was silent for long enough.
    private static async ValueTask LeaveAsync(KafkaCall call, string group, string member)
    {
        using var limit = new CancellationTokenSource(Farewell, call.Session.Keyspace.Scheduler);
        var command = new ByteWriter();
        LeaveGroup.Write(command, group, [(member, null)]);
        await call.Session.Keyspace.ProposeAsync(command.WrittenMemory, limit.Token).ConfigureAwait(false);
    }

    private static void Write(KafkaCall call, in JoinTicket ticket, JoinAnswer? joined)
    {
        WireWriter answer = call.Answer;
        if (call.Version >= 2) { answer.Int32(0); }
        call.WriteError(ticket.Error != StreamError.None ? ticket.Error : joined?.Error ?? StreamError.CoordinatorNotAvailable);
        answer.Int32(joined?.Generation ?? -1);
        answer.String(joined?.Protocol ?? "");
        answer.String(joined?.Leader ?? "");
        answer.String(ticket.Member);
        answer.List(joined?.Members ?? [], (to, member) =>
        {
            to.String(member.Id);
            if (call.Version >= 5) { to.String(member.Instance); }
            to.Blob(member.MetadataFor(joined!.Protocol).Span);
        });
    }
}
