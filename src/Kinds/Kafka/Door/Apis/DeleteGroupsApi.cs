using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Deletes groups that nobody is in, with their offsets.</summary>
internal static class DeleteGroupsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        var answers = new List<(string Name, StreamError Error)>();
        foreach (string name in call.Request.List(static from => from.String()).Distinct())
        {
            var command = new ByteWriter();
            DeleteGroup.Write(command, name);
            (StreamError error, ReadOnlyMemory<byte> reply) = await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);
            answers.Add((name, error == StreamError.None ? CreateTopic.ReadReply(reply.Span) : error));
        }

        call.Answer.Int32(0);
        call.Answer.List(answers, (to, answer) =>
        {
            to.String(answer.Name);
            call.WriteError(answer.Error);
        });
    }
}
