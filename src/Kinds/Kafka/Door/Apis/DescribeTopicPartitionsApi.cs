using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Describes topics in pages, ordered by name and partition (KIP-966).</summary>
internal static class DescribeTopicPartitionsApi
{
    private const int MaxPartitions = 2000; // Kafka's default of max.request.partition.size.limit.

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        DescribeTopicPartitionsRequest request = call.Read<DescribeTopicPartitionsRequest>();
        string[] names = [.. request.Topics.Select(static topic => topic.Name).Distinct()];
        var response = new DescribeTopicPartitionsResponse();
        if (request.Cursor is { } cursor
            && (cursor.Partition < 0 || (names is not [] && !names.Contains(cursor.Topic))))
        {
            response.Topics = names.Lazily(static name =>
                new DescribeTopicPartitionsResponse.Topic { Name = name, Error = StreamError.InvalidRequest });
            call.Reply(response);
            return;
        }

        using IReadView? view =
            await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        PartitionBrokers brokers = await PartitionBrokers.ReadAsync(view, call.Session).ConfigureAwait(false);
        var metadata = new TopicMetadata(call, view, brokers, includesOperations: true);
        var topics = new List<DescribeTopicPartitionsResponse.Topic>();
        TopicCursor start = request.Cursor ?? new();
        int room = Math.Clamp(request.MaxPartitions, 1, MaxPartitions);
        foreach (string name in (names is [] ? metadata.AllNames() : names).Order(StringComparer.Ordinal))
        {
            if (string.CompareOrdinal(name, start.Topic) < 0) { continue; }
            MetadataResponse.Topic topic = metadata.Describe(name);
            int first = name == start.Topic ? start.Partition : 0;
            int count = Math.Clamp(topic.Partitions.Count - first, 0, room);
            if (room > 0) { topics.Add(Slice(topic, first, count)); }
            if (room == 0 || first + count < topic.Partitions.Count)
            {
                response.NextCursor = new() { Topic = name, Partition = first + count };
                break;
            }

            room -= count;
        }

        response.Topics = topics;
        call.Reply(response);
    }

    private static DescribeTopicPartitionsResponse.Topic Slice(MetadataResponse.Topic topic, int first, int count) =>
        new()
        {
            Error = topic.Error,
            Name = topic.Name,
            Id = topic.Id,
            Partitions = LazyList.Of(count, index => Convert(topic.Partitions[first + index])),
            Operations = topic.Operations,
        };

    private static DescribeTopicPartitionsResponse.Partition Convert(MetadataResponse.Partition partition) => new()
    {
        Error = partition.Error,
        Index = partition.Index,
        Leader = partition.Leader,
        LeaderEpoch = partition.LeaderEpoch,
        Replicas = partition.Replicas,
        InSync = partition.InSync,
        Offline = partition.Offline,
    };
}
