using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Describes the Raft group of the first or only shard, which holds the metadata of the keyspace.</summary>
internal static class DescribeQuorumApi
{
    private const string MetadataTopic = "__cluster_metadata";

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        DescribeQuorumRequest request = call.Read<DescribeQuorumRequest>();
        KafkaKeyspace keyspace = call.Session.Keyspace;
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        ShardStatus? status = keyspace.Find() is { } shard ? keyspace.Node.StatusOf(shard) : null;
        StreamError error = status is null ? StreamError.RequestTimedOut : Administration.ClusterError(call, view);
        if (error != StreamError.None)
        {
            call.Reply(new DescribeQuorumResponse { Error = error });
            return;
        }

        Broker[] brokers =
            [.. StreamQueries.Brokers(view!).Where(broker => status!.Members.Any(one => one.Node == broker.Node))];
        DescribeQuorumResponse.Partition quorum = await DescribeAsync(keyspace, status!, brokers).ConfigureAwait(false);
        string listener = call.Session.Listener;
        string listenerName = listener.ToUpperInvariant(); // The Java client throws on a lowercase name.
        call.Reply(new DescribeQuorumResponse
        {
            Topics = request.Topics.Lazily(topic => new DescribeQuorumResponse.Topic
            {
                Name = topic.Name,
                Partitions = topic.Partitions.Lazily(one => topic.Name == MetadataTopic && one.Index == 0
                    ? quorum
                    : new() { Index = one.Index, Error = StreamError.UnknownTopicOrPartition }),
            }),
            Nodes = brokers.Lazily(broker => new DescribeQuorumResponse.Broker
            {
                Id = broker.Number,
                Listeners = broker.Places.TryGetValue(listener, out BrokerPlace place)
                    ? [new() { Name = listenerName, Host = place.Host, Port = (ushort)place.Port }]
                    : [],
            }),
        });
    }

    // Raft counts entries from 1, so its last index is what Kafka calls the log end offset.
    private static async ValueTask<DescribeQuorumResponse.Partition> DescribeAsync(
        KafkaKeyspace keyspace, ShardStatus status, Broker[] brokers)
    {
        long[] ends = await Task.WhenAll(brokers.Select(broker => LogEndQuery.AskAsync(keyspace, status, broker.Node)))
            .ConfigureAwait(false);
        ILookup<bool, DescribeQuorumResponse.Replica> byVote = brokers.Zip(ends).ToLookup(
            one => !status.Learners.Contains(one.First.Node),
            static one => new DescribeQuorumResponse.Replica { Id = one.First.Number, LogEndOffset = one.Second });
        return new()
        {
            LeaderId = brokers.FirstOrDefault(broker => broker.Node == status.LeaderNode)?.Number ?? -1,
            LeaderEpoch = int.CreateSaturating(status.Term.Value),
            HighWatermark = (long)status.Commit.Value,
            Voters = [.. byVote[true]],
            Observers = [.. byVote[false]],
        };
    }
}
