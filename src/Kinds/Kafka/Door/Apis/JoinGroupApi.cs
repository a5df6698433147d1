using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Adds a classic member to a group. The response waits until all members have joined or timed out.</summary>
internal static class JoinGroupApi
{
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(1);

    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        JoinGroupRequest request = call.Read<JoinGroupRequest>();
        string group = call.About(AclResource.Group, request.GroupId);
        var facts = new MemberFacts(
            request.MemberId, request.InstanceId, call.Session.ClientId, GroupRequests.HostOf(call.Session),
            request.SessionTimeoutMs, request.RebalanceTimeoutMs,
            [.. request.Protocols.Select(static protocol => new GroupProtocol(protocol.Name, protocol.Metadata))]);
        var command = new ByteWriter();
        JoinGroup.Write(command, group, needsId: call.Version >= 4, request.ProtocolType, facts);
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);
        JoinTicket ticket =
            error == StreamError.None ? JoinTicket.Read(reply.Span) : JoinTicket.Refused(error, facts.Id);
        call.Session.Keyspace.Connected()?.NoteMember(call.Session, ticket.Member);
        try
        {
            // From version 9, a static leader that returns is told that it leads, but must not assign (KIP-814).
            JoinTicket awaited = ticket with { IsLed = ticket.IsLed && call.Version < 9 };
            JoinAnswer? answer = ticket.Error != StreamError.None ? new(ticket.Error)
                : await GroupRequests.WaitAsync(call, group, view => GroupQueries.AnswerJoin(view, group, awaited))
                    .ConfigureAwait(false);
            Reply(call, request.ProtocolType, ticket, answer ?? new(StreamError.CoordinatorNotAvailable));
        }
        catch (OperationCanceledException) when (facts is { Id: "", Instance: null })
        {
            await LeaveAsync(call, group, ticket.Member).ConfigureAwait(false);
            throw;
        }
    }

    // The client has gone without learning its id, so the others need not wait for its session timeout.
    private static async ValueTask LeaveAsync(KafkaCall call, string group, string member)
    {
        using var limit = new CancellationTokenSource(Farewell, call.Session.Keyspace.Scheduler);
        var command = new ByteWriter();
        LeaveGroup.Write(command, group, [(member, null)]);
        await call.Session.Keyspace.ProposeAsync(command.WrittenMemory, limit.Token).ConfigureAwait(false);
    }

    private static void Reply(KafkaCall call, string type, in JoinTicket ticket, JoinAnswer answer) =>
        call.Reply(new JoinGroupResponse
        {
            Error = answer.Error,
            Generation = answer.Generation,
            ProtocolType = answer.Error == StreamError.None ? type : null,
            ProtocolName = answer.Error == StreamError.None || call.Version < 7 ? answer.Protocol : null,
            Leader = answer.Leader,
            SkipAssignment = ticket.IsLed && answer.Leader == ticket.Member,
            MemberId = ticket.Member,
            Members = answer.Members.Lazily(member => new JoinGroupResponse.Member
            {
                MemberId = member.Id,
                InstanceId = member.Instance,
                Metadata = member.MetadataFor(answer.Protocol),
            }),
        });
}
