using Quorate.Core;
using Quorate.Kafka.Door.Messages;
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
        CreatePartitionsRequest request = call.Read<CreatePartitionsRequest>();
        bool isTrial = request.ValidatesOnly;
        call.Audit?.IsTrial = isTrial;
        var results = new List<CreatePartitionsResponse.Topic>();
        HashSet<string> repeated = Repeated.Among(request.Topics.Select(static topic => topic.Name));
        foreach (CreatePartitionsRequest.Topic topic in request.Topics.DistinctBy(static topic => topic.Name))
        {
            (string name, int count) = (topic.Name, topic.Count);
            call.Audit?.Begin([new("topic", name), new("partitions", count)]);
            List<IReadOnlyList<int>>? chosen = topic.Assignments?.Select(static each => each.Brokers).ToList();
            Objection objection = repeated.Contains(name) ? Repeated.Refusal
                : count < 1 ? Objection.Of(StreamError.InvalidPartitions)
                : isTrial || chosen is not null ? await TryAsync(call, name, count, chosen).ConfigureAwait(false)
                : default;
            if (objection.Error == StreamError.None && !isTrial)
            {
                objection = await Administration.ChangeTopicAsync(call, to => AddPartitions.Write(to, name, count))
                    .ConfigureAwait(false);
            }

            call.Audit?.End(objection.Error);
            results.Add(new() { Name = name, Error = objection.Error, ErrorMessage = objection.Reason });
        }

        call.Reply(new CreatePartitionsResponse { Topics = results });
    }

    private static async ValueTask<Objection> TryAsync(
        KafkaCall call, string name, int count, List<IReadOnlyList<int>>? assignments)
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
