using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Consumers;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Tells clients which nodes and topics there are. A partition's leader is that of its shard, but every replica serves it.</summary>
internal static class MetadataApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        MetadataRequest request = call.Read<MetadataRequest>();
        bool wantsAll = request.Topics is null || (call.Version == 0 && request.Topics.Count == 0);
        IReadOnlyList<MetadataRequest.Topic> asked = request.Topics ?? [];
        Guid[] ids = [.. asked.Where(IsById).Select(static topic => topic.Id).Distinct()];
        List<string>? names =
            wantsAll ? null : [.. asked.Where(static one => !IsById(one)).Select(static one => one.Name!).Distinct()];
        var notMade = new Dictionary<string, StreamError>();
        await BrokerList.EnsureNotEmptyAsync(call.Session).ConfigureAwait(false);
        using IReadView? view =
            await ReadAsync(call, names, ids, request.AllowsTopicCreation, notMade).ConfigureAwait(false);
        PartitionBrokers brokers = await PartitionBrokers.ReadAsync(view, call.Session).ConfigureAwait(false);
        var metadata = new TopicMetadata(call, view, brokers, request.IncludesTopicOperations);
        names ??= [.. metadata.AllNames()];
        call.Reply(new MetadataResponse
        {
            Brokers = brokers.All.All.Lazily(static one =>
                new MetadataResponse.Broker { Id = one.Number, Host = one.Place.Host, Port = one.Place.Port }),
            ClusterId = call.Session.Keyspace.ClusterId,
            ControllerId = brokers.All.Controller,
            Topics = LazyList.Of(names.Count + ids.Length, i => i < names.Count
                ? metadata.Describe(names[i], notMade.GetValueOrDefault(names[i], StreamError.UnknownTopicOrPartition))
                : metadata.Describe(ids[i - names.Count])),
            ClusterOperations = request.IncludesClusterOperations && view is not null
                ? AuthorizedOperations.OfCluster(call, view)
                : AuthorizedOperations.Omitted,
        });
    }

    private static bool IsById(MetadataRequest.Topic topic) => topic.Name is null || topic.Id != Guid.Empty;

    // A topic that this node does not know yet may be there; one that is not is made if the client wants it.
    private static async ValueTask<IReadView?> ReadAsync(
        KafkaCall call, List<string>? names, Guid[] ids, bool makes, Dictionary<string, StreamError> notMade)
    {
        (KafkaKeyspace keyspace, CancellationToken stop) = (call.Session.Keyspace, call.Session.Gone);
        IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, stop).ConfigureAwait(false);
        if (view is not null && names is not null && names.TrueForAll(name => IsVisible(call, view, name))
            && ids.All(id => keyspace.TopicIds.NameOf(view, id) is { } name && IsVisible(call, view, name)))
        {
            return view;
        }

        for (bool hasMade = false; ; hasMade = true)
        {
            view?.Dispose();
            view = await keyspace.ReadAsync(ReadLevel.Linearizable, stop).ConfigureAwait(false);
            if (view is null || names is null || !makes || hasMade || !BrokerSettings.IsTrue(view, BrokerSettings.MakesTopics)) { return view; }
            string[] missing = [.. names.Where(name => TopicNames.IsFree(name) && StreamQueries.FindTopic(view, name) is null)];
            if (missing.Length == 0) { return view; }
            foreach (string name in missing)
            {
                if (!call.May(view, AclResource.Topic, name)) { continue; }
                call.Audit?.Begin([new("topic", name)], "CreateTopics");
                ImmutableSortedDictionary<string, string> settings =
                    DeadLetterRecords.WithDefaults(name, ImmutableSortedDictionary<string, string>.Empty);
                Objection objection = await Administration.ChangeTopicAsync(
                    call, to => CreateTopic.Write(to, name, partitions: 0, settings)).ConfigureAwait(false);
                call.Audit?.End(objection.Error);

                // After any other failure the client asks again, as it does while Kafka creates a topic.
                notMade[name] = objection.Error is StreamError.TopicAuthorizationFailed or StreamError.PolicyViolation
                    ? objection.Error : StreamError.LeaderNotAvailable;
            }
        }
    }

    private static bool IsVisible(KafkaCall call, IReadView view, string name) =>
        call.Session.Keyspace.TopicIds.Of(view, name) != Guid.Empty && call.May(view, AclResource.Topic, name);
}
