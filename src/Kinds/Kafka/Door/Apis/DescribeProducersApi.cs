using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Who has numbered his batches in partitions lately, and whose transactions are open there.</summary>
internal static class DescribeProducersApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        IReadOnlyList<TopicPartitions> topics = call.Read<DescribeProducersRequest>().Topics;
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        IEnumerable<PartitionRead> reads = topics.SelectMany(
            static asked => asked.Partitions, static (asked, place) => new PartitionRead(asked.Name, place));
        using PartitionViews? shards = view is null ? null
            : await PartitionViews.OpenAsync(call.Session, view, reads, ReadLevel.Linearizable).ConfigureAwait(false);
        call.Reply(new DescribeProducersResponse { Topics = topics.Lazily(DescribeTopic) });

        DescribeProducersResponse.Topic DescribeTopic(TopicPartitions asked)
        {
            bool isRefused = view is not null && !call.May(view, AclResource.Topic, asked.Name);
            Topic? topic = view is null || isRefused ? null : StreamQueries.FindTopic(view, asked.Name);
            IReadOnlyList<DescribeProducersResponse.Partition> partitions = asked.Partitions.Lazily(index =>
            {
                bool isThere = topic is not null && index >= 0 && index < topic.Partitions.Length;
                IReadView? rows = isThere && shards is not null ? shards.LocalOf(topic!.Partitions[index]) : view;
                return new DescribeProducersResponse.Partition
                {
                    Index = index,
                    Error = rows is null ? StreamError.NotLeaderOrFollower
                        : isRefused ? StreamError.TopicAuthorizationFailed
                        : isThere ? StreamError.None : StreamError.UnknownTopicOrPartition,
                    Producers = isThere && rows is not null
                        ? TransactionQueries.ProducersOf(rows, topic!.Partitions[index]).Lazily(Describe)
                        : [],
                };
            });
            return new() { Name = asked.Name, Partitions = partitions };
        }
    }

    private static DescribeProducersResponse.Producer Describe(KnownProducer producer) => new()
    {
        Id = producer.Id,
        Epoch = producer.Epoch,
        LastSequence = producer.LastSequence,
        LastTimestamp = producer.LastTime,
        TransactionStartOffset = producer.FirstOpen ?? -1,
    };
}
