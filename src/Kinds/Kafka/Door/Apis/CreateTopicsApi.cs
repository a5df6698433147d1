using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Makes topics. Each has as many copies as its keyspace, so where clients want copies to be does not matter.</summary>
internal static class CreateTopicsApi
{
    private const int Unsaid = -1; // A number that the server is to choose.

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        List<WantedTopic> topics = request.List(static from =>
        {
            string name = from.String();
            int partitions = from.Int32();
            short copies = from.Int16();
            List<(int, List<int>)> assignments =
                from.List(static part => (part.Int32(), part.List(static broker => broker.Int32())));
            List<(string, string?)> settings =
                from.List(static setting => (setting.String(), setting.NullableString()));
            return new WantedTopic(name, partitions, copies, settings) { Assignments = assignments };
        });
        request.Int32(); // The client's patience.
        bool isTrial = call.Version >= 1 && request.Bool();
        var answers = new List<(string Name, Objection Objection)>();
        HashSet<string> repeated = Repeated.Among(topics.Select(static topic => topic.Name));
        foreach (WantedTopic topic in topics.DistinctBy(static topic => topic.Name))
        {
            Objection objection = repeated.Contains(topic.Name) ? Repeated.Refusal
                : ObjectionTo(topic, Administration.CopiesOf(call.Session.Keyspace));
            if (objection.Error == StreamError.None && topic.Assignments.Count > 0)
            {
                objection = await CheckAssignmentsAsync(call, topic).ConfigureAwait(false);
            }

            if (objection.Error == StreamError.None) { objection = isTrial ? await TryAsync(call, topic).ConfigureAwait(false) : await MakeAsync(call, topic).ConfigureAwait(false); }
            answers.Add((topic.Name, objection));
        }

        if (call.Version >= 2) { call.Answer.Int32(0); }
        call.Answer.List(answers, (to, answer) =>
        {
            to.String(answer.Name);
            call.WriteError(answer.Objection.Error);
            if (call.Version >= 1) { to.String(answer.Objection.Reason); }
        });
    }

    private static ValueTask<Objection> MakeAsync(KafkaCall call, WantedTopic topic) => Administration.ChangeTopicAsync(call, to => CreateTopic.Write(
        to, topic.Name, topic.KnownPartitions, topic.Settings.ToImmutableSortedDictionary(static setting => setting.Name, static setting => setting.Value!, StringComparer.Ordinal)));

    private static async ValueTask<Objection> TryAsync(KafkaCall call, WantedTopic topic)
    {
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        return Objection.Of(view is null ? StreamError.NotController : !call.May(view, AclResource.Topic, topic.Name) ? StreamError.TopicAuthorizationFailed : CreateTopic.Objection(view, topic.Name, topic.KnownPartitions));
    }

    private static ValueTask<Objection> CheckAssignmentsAsync(KafkaCall call, WantedTopic topic)
    {
        if (topic.Partitions != Unsaid || topic.Copies != Unsaid)
        {
            return new(new Objection(StreamError.InvalidRequest,
                "With a replica assignment, the number of partitions and the replication factor must be -1."));
        }

        IEnumerable<int> numbers = topic.Assignments.Select(static each => each.Partition).Order();
        return numbers.SequenceEqual(Enumerable.Range(0, topic.Assignments.Count))
            ? ReplicaAssignments.CheckAsync(call, topic.Assignments.ConvertAll(static each => each.Brokers))
            : new(ReplicaAssignments.Invalid("Partitions must be numbered consecutively from 0."));
    }

    private static Objection ObjectionTo(WantedTopic topic, int members)
    {
        if (topic.Name.StartsWith(TopicNames.Changes, StringComparison.Ordinal))
        {
            return new(
                StreamError.InvalidTopic,
                $"Topic names that begin with '{TopicNames.Changes}' are reserved. Create such a topic with 'quorate "
                + "keyspace update NAME --changes on'.");
        }

        if (topic.Partitions is 0 or < Unsaid) { return Objection.Of(StreamError.InvalidPartitions); }
        if (topic.Copies is 0 or < Unsaid || topic.Copies > members)
        {
            return new(
                StreamError.InvalidReplicationFactor,
                $"Every topic has {members} replicas. The replication factor must be -1, or from 1 to {members}.");
        }

        foreach ((string name, string? value) in topic.Settings)
        {
            if (SettingRequests.ObjectionTo(TopicSettings.All, name, value) is { } reason) { return new(StreamError.InvalidConfig, reason); }
        }

        return topic.Settings.DistinctBy(static setting => setting.Name).Count() == topic.Settings.Count ? default : new(StreamError.InvalidConfig, "A setting is named twice.");
    }

    private sealed record WantedTopic(string Name, int Partitions, short Copies, List<(string Name, string? Value)> Settings)
    {
        /// <summary>The brokers that the client chose for each partition; empty if it chose none.</summary>
        public required List<(int Partition, List<int> Brokers)> Assignments { get; init; }

        /// <summary>0 if the server is to choose.</summary>
        public int KnownPartitions => Math.Max(Assignments.Count, Partitions);
    }
}
