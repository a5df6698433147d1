using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Deletes topics.</summary>
internal static class DeleteTopicsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        DeleteTopicsRequest request = call.Read<DeleteTopicsRequest>();
        List<(string? Name, Guid Id)> topics = [.. request.Topics.Select(static topic => (topic.Name, topic.Id))];
        foreach (string name in request.Names) { topics.Add((name, Guid.Empty)); }
        HashSet<(string?, Guid)> repeated = Repeated.Among(topics);
        var results = new List<DeleteTopicsResponse.Topic>();
        foreach ((string? name, Guid id) in topics.Distinct())
        {
            var result = new DeleteTopicsResponse.Topic { Name = name, Id = id };
            call.Audit?.Begin([name is null ? new("id", $"{id}") : new("topic", name)]);
            (result.Error, result.ErrorMessage) = repeated.Contains((name, id)) ? Repeated.Refusal
                : name is null == (id == Guid.Empty) ? new(StreamError.InvalidRequest, "Give either a name or an id.")
                : name is null ? await DeleteByIdAsync(call, result).ConfigureAwait(false)
                : await DeleteAsync(call, name, number: 0).ConfigureAwait(false);
            call.Audit?.End(result.Error);
            results.Add(result);
        }

        call.Reply(new DeleteTopicsResponse { Topics = results });
    }

    private static async ValueTask<Objection> DeleteByIdAsync(KafkaCall call, DeleteTopicsResponse.Topic topic)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        if (keyspace.Node.Level < FeatureLevel.Kafka4)
        {
            return new(StreamError.UnsupportedVersion, "Delete topics by name until all members are upgraded.");
        }

        using (IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false))
        {
            if (view is null) { return Objection.Of(StreamError.NotController); }
            string? name = keyspace.TopicIds.NameOf(view, topic.Id);
            if (name is null) { return Objection.Of(StreamError.UnknownTopicId); }
            if (!call.May(view, AclResource.Topic, name)) { return Objection.Of(StreamError.TopicAuthorizationFailed); }
            topic.Name = name;
            call.Audit?.Begin([new("topic", name)]);
        }

        uint number = keyspace.TopicIds.NumberOf(topic.Id);
        Objection outcome = await DeleteAsync(call, topic.Name, number).ConfigureAwait(false);
        bool isGone = outcome.Error == StreamError.UnknownTopicOrPartition;
        return isGone ? Objection.Of(StreamError.UnknownTopicId) : outcome;
    }

    private static ValueTask<Objection> DeleteAsync(KafkaCall call, string name, uint number) =>
        name.StartsWith(TopicNames.Changes, StringComparison.Ordinal)
            ? new(new Objection(StreamError.InvalidTopic, "Use 'quorate keyspace update NAME --changes off'."))
            : Administration.ChangeTopicAsync(call, to => DeleteTopic.Write(to, name, number));
}
