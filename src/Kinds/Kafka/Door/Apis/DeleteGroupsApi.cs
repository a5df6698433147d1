using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Deletes groups without members, and their offsets.</summary>
internal static class DeleteGroupsApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        DeleteGroupsRequest request = call.Read<DeleteGroupsRequest>();
        var results = new List<DeleteGroupsResponse.Result>();
        foreach (string name in request.Groups.Distinct())
        {
            call.Audit?.Begin([new("group", name)]);
            var command = new ByteWriter();
            DeleteGroup.Write(command, name);
            (StreamError error, ReadOnlyMemory<byte> reply) =
                await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);
            if (error == StreamError.None) { error = CreateTopic.ReadReply(reply.Span); }
            call.Audit?.End(error);
            results.Add(new() { GroupId = name, Error = error });
        }

        call.Reply(new DeleteGroupsResponse { Results = results });
    }
}
