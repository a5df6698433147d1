using System.Collections.Immutable;
using Quorate.Core;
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
        WireReader request = call.Request;
        List<string>? names = request.NullableList(static from => from.String())?.Distinct().ToList();
        if (call.Version == 0 && names is { Count: 0 }) { names = null; }
        bool makes = call.Version < 4 || request.Bool();
        bool wantsClusterOperations = call.Version >= 8 && request.Bool();
        bool wantsTopicOperations = call.Version >= 8 && request.Bool();
        var notMade = new Dictionary<string, StreamError>();
        using IReadView? view = await ReadAsync(call, names, makes, notMade, call.Session.Gone).ConfigureAwait(false);
        PartitionBrokers brokers = await PartitionBrokers.ReadAsync(view, call.Session).ConfigureAwait(false);
        Write(call, view, names, brokers, notMade, wantsTopicOperations);
        if (call.Version < 8) { return; }
        call.Answer.Int32(wantsClusterOperations && view is not null
            ? AuthorizedOperations.OfCluster(call, view) : AuthorizedOperations.Omitted);
    }

    // A topic that this node does not know yet may be there; one that is not is made if the client wants it.
    private static async ValueTask<IReadView?> ReadAsync(
        KafkaCall call, List<string>? names, bool makes, Dictionary<string, StreamError> notMade,
        CancellationToken stop)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, stop).ConfigureAwait(false);
        if (view is not null && names is not null && names.TrueForAll(name => PartitionsOf(view, keyspace, name) > 0 && call.May(view, AclResource.Topic, name))) { return view; }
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
                Objection objection = await Administration.ChangeTopicAsync(call, to => CreateTopic.Write(
                    to, name, partitions: 0, ImmutableSortedDictionary<string, string>.Empty)).ConfigureAwait(false);

                // After any other failure the client asks again, as it does while Kafka creates a topic.
                notMade[name] = objection.Error is StreamError.TopicAuthorizationFailed or StreamError.PolicyViolation
                    ? objection.Error : StreamError.LeaderNotAvailable;
            }
        }
    }

    // 0: there is no such topic.
    private static int PartitionsOf(IReadView view, KafkaKeyspace keyspace, string name) =>
        StreamQueries.FindTopic(view, name)?.Partitions.Length ?? (keyspace.Changes.Find(name) is null ? 0 : 1);

    private static void Write(
        KafkaCall call, IReadView? view, List<string>? names, PartitionBrokers shards,
        Dictionary<string, StreamError> notMade, bool wantsOperations)
    {
        WireWriter answer = call.Answer;
        if (call.Version >= 3) { answer.Int32(0); }
        answer.List(shards.All.All, (to, broker) =>
        {
            to.Int32(broker.Number);
            to.String(broker.Place.Host);
            to.Int32(broker.Place.Port);
            if (call.Version >= 1) { to.String(null); }
        });
        if (call.Version >= 2) { answer.String(call.Session.Keyspace.ClusterId); }
        if (call.Version >= 1) { answer.Int32(shards.All.Leader); }
        KafkaKeyspace keyspace = call.Session.Keyspace;
        bool IsRefused(string name) => view is not null && !call.May(view, AclResource.Topic, name);
        (string Name, int Partitions)[] topics = names is not null ? [.. names.Select(name => (name, view is null || IsRefused(name) ? 0 : PartitionsOf(view, keyspace, name)))]
            : view is null ? []
            : [.. StreamQueries.AllTopics(view).Select(static topic => (topic.Name, topic.Topic.Partitions.Length)).Concat(keyspace.Changes.All.Select(static name => (name, 1)))
                .Where(topic => !IsRefused(topic.Item1))];
        answer.List(topics, (to, topic) =>
        {
            call.WriteError(view is null ? StreamError.LeaderNotAvailable
                : IsRefused(topic.Name) ? StreamError.TopicAuthorizationFailed
                : topic.Partitions > 0 ? StreamError.None
                : notMade.TryGetValue(topic.Name, out StreamError failure) ? failure
                : TopicNames.IsLegal(topic.Name) ? StreamError.UnknownTopicOrPartition : StreamError.InvalidTopic);
            to.String(topic.Name);
            if (call.Version >= 1) { to.Bool(false); }
            to.Count(topic.Partitions);
            Topic? definition = topic.Partitions > 0 ? StreamQueries.FindTopic(view!, topic.Name) : null;
            for (int i = 0; i < topic.Partitions; i++)
            {
                BrokerList brokers = shards.Of(definition, i);
                to.Int16((short)(brokers.Leader < 0 ? StreamError.LeaderNotAvailable : StreamError.None));
                to.Int32(i);
                to.Int32(brokers.Leader);
                if (call.Version >= 7) { to.Int32(-1); }
                to.List(brokers.Replicas, static (each, number) => each.Int32(number));
                to.List(brokers.InSync, static (each, number) => each.Int32(number));
                if (call.Version >= 5) { to.List(brokers.Offline, static (each, number) => each.Int32(number)); }
            }

            if (call.Version < 8) { return; }
            to.Int32(wantsOperations && view is not null && !IsRefused(topic.Name)
                ? AuthorizedOperations.OfTopic(call, view, topic.Name) : AuthorizedOperations.Omitted);
        });
    }
}
