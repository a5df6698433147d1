using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Keeps a classic member in its group, and reports whether it must rejoin.</summary>
internal static class HeartbeatApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        HeartbeatRequest request = call.Read<HeartbeatRequest>();
        string group = call.About(AclResource.Group, request.GroupId);
        var who = new MemberClaim(request.Generation, request.MemberId, request.InstanceId);
        call.Session.Keyspace.Connected()?.NoteMember(call.Session, who.Id);
        if (await IdleCalls
            .TryBeatAsync(call, group, who.Id, (view, member) => IdleRequests.IsSteady(view, member, who))
            .ConfigureAwait(false))
        {
            call.Reply(new HeartbeatResponse());
            return;
        }

        var command = new ByteWriter(128);
        Heartbeat.Write(command, group, who);
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await GroupRequests.ProposeAsync(call, group, command).ConfigureAwait(false);
        if (error == StreamError.None) { error = CreateTopic.ReadReply(reply.Span); }
        if (error == StreamError.None)
        {
            await IdleCalls.WatchAsync(call, group, who.Id, isConsumerProtocol: false).ConfigureAwait(false);
        }

        call.Reply(new HeartbeatResponse { Error = error });
    }
}
