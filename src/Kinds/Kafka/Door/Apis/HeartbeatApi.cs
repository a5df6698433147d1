using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Keeps a member in its group, and tells it whether it has to join anew.</summary>
internal static class HeartbeatApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        string group = call.About(AclResource.Group, request.String());
        int generation = request.Int32();
        string id = request.String();
        var command = new ByteWriter(128);
        Heartbeat.Write(command, group, new(generation, id, call.Version >= 3 ? request.NullableString() : null));
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await GroupRequests.ProposeAsync(call, group, command).ConfigureAwait(false);
        if (call.Version >= 1) { call.Answer.Int32(0); }
        call.WriteError(error == StreamError.None ? CreateTopic.ReadReply(reply.Span) : error);
    }
}
