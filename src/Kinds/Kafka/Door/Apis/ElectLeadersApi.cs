using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>
/// Answers requests for an election. Raft elects leaders and the cluster balances them, so the current leader counts as
/// the preferred one, and no request can help a partition that has none.
/// </summary>
internal static class ElectLeadersApi
{
    private const sbyte Preferred = 0;
    private const sbyte Unclean = 1;

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        ElectLeadersRequest request = call.Read<ElectLeadersRequest>();
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        StreamError error = request.Type is Preferred or Unclean
            ? Administration.ClusterError(call, view, StreamError.NotController)
            : StreamError.InvalidRequest;
        NamedTopics? topics = error == StreamError.None ? new(view!, call.Session.Keyspace) : null;
        PartitionBrokers brokers = await PartitionBrokers.ReadAsync(view, call.Session).ConfigureAwait(false);
        call.Reply(new ElectLeadersResponse
        {
            Error = error,
            Topics = (request.Topics ?? topics?.All().ConvertAll(Leaderless) ?? []).Lazily(one => new ExplainedOutcome
            {
                Name = one.Name,
                Partitions = one.Partitions.Lazily(index => Elect(one.Name, index).For(index)),
            }),
        });

        // Kafka leaves out the partitions that need no election, unless the request names them.
        TopicPartitions Leaderless(TopicPartitions topic) => new()
        {
            Name = topic.Name,
            Partitions = [.. topic.Partitions.Where(index => !HasLeader(topic.Name, index))],
        };

        bool HasLeader(string topic, int index) => brokers.Of(topics!.Find(topic), index) is { Leader: >= 0 } own
            && (ReferenceEquals(own, brokers.All) || 2 * own.Offline.Length < own.Replicas.Length);

        Objection Elect(string topic, int index) =>
            topics is null ? Objection.Of(error)
            : !topics.Has(topic, index) ? new(StreamError.UnknownTopicOrPartition, null)
            : HasLeader(topic, index) ? new(StreamError.ElectionNotNeeded, "The cluster balances its leaders itself.")
            : request.Type == Preferred ? new(StreamError.PreferredLeaderNotAvailable, "The shard has no quorum.")
            : new(StreamError.EligibleLeadersNotAvailable, "The shard has no quorum, and no election is unclean.");
    }
}
