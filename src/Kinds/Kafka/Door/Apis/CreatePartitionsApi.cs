using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Gives topics more partitions.</summary>
internal static class CreatePartitionsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        List<(string Name, int Count, List<List<int>>? Assignments)> topics = request.List(static from =>
            (from.String(), from.Int32(),
                from.NullableList(static part => part.List(static broker => broker.Int32()))));
        request.Int32(); // The client's patience.
        bool isTrial = request.Bool();
        var answers = new List<(string Name, Objection Objection)>();
        HashSet<string> repeated = Repeated.Among(topics.Select(static topic => topic.Name));
        foreach ((string name, int count, List<List<int>>? chosen) in topics.DistinctBy(static topic => topic.Name))
        {
            Objection objection = repeated.Contains(name) ? Repeated.Refusal
                : count < 1 ? Objection.Of(StreamError.InvalidPartitions)
                : isTrial || chosen is not null ? await TryAsync(call, name, count, chosen).ConfigureAwait(false)
                : default;
            if (objection.Error == StreamError.None && !isTrial)
            {
                objection = await Administration.ChangeTopicAsync(call, to => AddPartitions.Write(to, name, count))
                    .ConfigureAwait(false);
            }

            answers.Add((name, objection));
        }

        call.Answer.Int32(0);
        call.Answer.List(answers, (to, answer) =>
        {
            to.String(answer.Name);
            answer.Objection.Write(call, to);
        });
    }

    private static async ValueTask<Objection> TryAsync(
        KafkaCall call, string name, int count, List<List<int>>? assignments)
    {
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        Objection objection = Objection.Of(view is null ? StreamError.NotController
            : !call.May(view, AclResource.Topic, name) ? StreamError.TopicAuthorizationFailed
            : AddPartitions.Objection(view, name, count));
        if (objection.Error != StreamError.None || assignments is null) { return objection; }
        int added = count - StreamQueries.FindTopic(view!, name)!.Partitions.Length;
        return assignments.Count == added ? await ReplicaAssignments.CheckAsync(call, assignments).ConfigureAwait(false)
            : ReplicaAssignments.Invalid($"The request adds {added} partitions, but assigns {assignments.Count}.");
    }
}
