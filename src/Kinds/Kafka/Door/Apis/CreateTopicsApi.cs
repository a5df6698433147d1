using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Consumers;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using WantedTopic = Quorate.Kafka.Door.Messages.CreateTopicsRequest.Topic;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Makes topics. Each has as many copies as its keyspace, so where clients want copies to be does not matter.</summary>
internal static class CreateTopicsApi
{
    private const int Unsaid = -1; // A number that the server is to choose.

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        CreateTopicsRequest request = call.Read<CreateTopicsRequest>();
        var outcomes = new List<(WantedTopic Topic, Objection Objection)>();
        HashSet<string> repeated = Repeated.Among(request.Topics.Select(static topic => topic.Name));
        call.Audit?.IsTrial = request.ValidatesOnly;
        foreach (WantedTopic topic in request.Topics.DistinctBy(static topic => topic.Name))
        {
            Objection objection = repeated.Contains(topic.Name) ? Repeated.Refusal
                : ObjectionTo(topic, Administration.CopiesOf(call.Session.Keyspace));
            bool isValid = objection.Error == StreamError.None;
            call.Audit?.Begin(
            [
                new("topic", topic.Name),
                .. topic.Configs.Select(config => CallAudit.SettingOf(config.Name, config.Value, isValid)),
            ]);
            if (objection.Error == StreamError.None)
            {
                objection = SettingRequests.ObjectionToLevel(
                    call.Session.Keyspace, topic.Configs.Select(static config => config.Name));
            }

            if (objection.Error == StreamError.None && topic.Assignments.Count > 0)
            {
                objection = await CheckAssignmentsAsync(call, topic).ConfigureAwait(false);
            }

            if (objection.Error == StreamError.None)
            {
                objection = request.ValidatesOnly ? await TryAsync(call, topic).ConfigureAwait(false)
                    : await MakeAsync(call, topic).ConfigureAwait(false);
            }

            call.Audit?.End(objection.Error);
            outcomes.Add((topic, objection));
        }

        bool hasDetails = call.Version >= 5 && outcomes.Exists(static one => one.Objection.Error == StreamError.None);
        using IReadView? view = hasDetails ? await Administration.ReadAsync(call).ConfigureAwait(false) : null;
        call.Reply(new CreateTopicsResponse
        {
            Topics = outcomes.Lazily(one => one.Objection.Error == StreamError.None ? Describe(call, view, one.Topic)
                : new() { Name = one.Topic.Name, Error = one.Objection.Error, ErrorMessage = one.Objection.Reason }),
        });
    }

    // Describes a topic that was created, or that would have been (KIP-525).
    private static CreateTopicsResponse.Topic Describe(KafkaCall call, IReadView? view, WantedTopic topic)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        if (view is null) { return new() { Name = topic.Name, ConfigError = StreamError.RequestTimedOut }; }
        Guid id = keyspace.TopicIds.Of(view, topic.Name);
        if (!keyspace.Allows(view, AclOperation.DescribeConfigs, AclResource.Topic, topic.Name))
        {
            return new() { Name = topic.Name, Id = id, ConfigError = StreamError.TopicAuthorizationFailed };
        }

        var values = new SettingValues(TopicSettings.All, SettingsOf(topic), TopicDefaults.Read(view));
        return new()
        {
            Name = topic.Name,
            Id = id,
            Partitions = PartitionsOf(topic) is > 0 and int count ? count : CreateTopic.DefaultPartitions(view),
            ReplicationFactor = (short)Administration.CopiesOf(keyspace),
            Configs =
            [
                .. from setting in values.All.Values
                   let origin = values.OriginsOf(setting).First()
                   select new CreateTopicsResponse.Config
                   {
                       Name = setting.Name,
                       Value = origin.Value,
                       Source = origin.Source,
                   },
            ],
        };
    }

    // 0 lets the server choose.
    private static int PartitionsOf(WantedTopic topic) => Math.Max(topic.Assignments.Count, topic.Partitions);

    private static ImmutableSortedDictionary<string, string> SettingsOf(WantedTopic topic) =>
        DeadLetterRecords.WithDefaults(topic.Name, topic.Configs
            .ToImmutableSortedDictionary(static one => one.Name, static one => one.Value!, StringComparer.Ordinal));

    private static ValueTask<Objection> MakeAsync(KafkaCall call, WantedTopic topic) => Administration.ChangeTopicAsync(
        call, to => CreateTopic.Write(to, topic.Name, PartitionsOf(topic), SettingsOf(topic)));

    private static async ValueTask<Objection> TryAsync(KafkaCall call, WantedTopic topic)
    {
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        return Objection.Of(view is null ? StreamError.NotController
            : !call.May(view, AclResource.Topic, topic.Name) ? StreamError.TopicAuthorizationFailed
            : CreateTopic.Objection(view, topic.Name, PartitionsOf(topic)));
    }

    private static ValueTask<Objection> CheckAssignmentsAsync(KafkaCall call, WantedTopic topic)
    {
        if (topic.Partitions != Unsaid || topic.ReplicationFactor != Unsaid)
        {
            return new(new Objection(StreamError.InvalidRequest,
                "With a replica assignment, the number of partitions and the replication factor must be -1."));
        }

        IEnumerable<int> numbers = topic.Assignments.Select(static each => each.Partition).Order();
        return numbers.SequenceEqual(Enumerable.Range(0, topic.Assignments.Count))
            ? ReplicaAssignments.CheckAsync(call, [.. topic.Assignments.Select(static each => each.Brokers)])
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
        if (topic.ReplicationFactor is 0 or < Unsaid || topic.ReplicationFactor > members)
        {
            return new(
                StreamError.InvalidReplicationFactor,
                $"Every topic has {members} replicas. The replication factor must be -1, or from 1 to {members}.");
        }

        foreach (ConfigValue config in topic.Configs)
        {
            string? reason = SettingRequests.ObjectionTo(TopicSettings.All, config.Name, config.Value);
            if (reason is not null) { return new(StreamError.InvalidConfig, reason); }
        }

        return Repeated.Among(topic.Configs.Select(static config => config.Name)).Count == 0 ? default
            : new(StreamError.InvalidConfig, "A setting is named twice.");
    }
}
