using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Keeps how far a group has come.</summary>
internal static class OffsetCommitApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        string group = call.About(AclResource.Group, request.String());
        int generation = request.Int32();
        string id = request.String();
        string? instance = call.Version >= 7 ? request.NullableString() : null;
        long keptFor = call.Version <= 4 ? request.Int64() : -1;
        List<(string Topic, List<ToldOffset> Offsets)> topics = request.List(from =>
        {
            string topic = from.String();
            return (topic, from.List(part => new ToldOffset(topic, part.Int32(), part.Int64(), call.Version >= 6 ? part.Int32() : -1, part.NullableString() ?? "")));
        });
        var command = new ByteWriter();
        CommitOffsets.Write(command, group, new(generation, id, instance), keptFor, topics.SelectMany(static topic => topic.Offsets));
        (StreamError error, ReadOnlyMemory<byte> reply) = await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);

        if (call.Version >= 3) { call.Answer.Int32(0); }
        var errors = new Queue<StreamError>(error == StreamError.None ? LeaveGroup.ReadReply(reply.Span) : []);
        call.Answer.Count(topics.Count);
        foreach ((string topic, List<ToldOffset> offsets) in topics)
        {
            call.Answer.String(topic);
            call.Answer.Count(offsets.Count);
            foreach (ToldOffset offset in offsets)
            {
                call.Answer.Int32(offset.Partition);
                call.WriteError(errors.TryDequeue(out StreamError each) ? each : error);
            }
        }
    }
}
