using Quorate.Core;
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
        List<(string Topic, List<int> Places)> topics = call.Request.List(static from =>
        {
            (string, List<int>) topic = (from.String(), from.List(static each => each.Int32()));
            from.Tags();
            return topic;
        });
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        IEnumerable<PartitionRead> reads = topics.SelectMany(
            static asked => asked.Places, static (asked, place) => new PartitionRead(asked.Topic, place));
        using PartitionViews? shards = view is null ? null
            : await PartitionViews.OpenAsync(call.Session, view, reads, ReadLevel.Linearizable).ConfigureAwait(false);
        call.Answer.Int32(0);
        call.Answer.List(topics, (to, asked) =>
        {
            to.String(asked.Topic);
            bool isRefused = view is not null && !call.May(view, AclResource.Topic, asked.Topic);
            Topic? topic = view is null || isRefused ? null : StreamQueries.FindTopic(view, asked.Topic);
            to.List(asked.Places, (each, place) =>
            {
                bool isThere = topic is not null && place >= 0 && place < topic.Partitions.Length;
                IReadView? rows = isThere && shards is not null ? shards.LocalOf(topic!.Partitions[place]) : view;
                each.Int32(place);
                call.WriteError(rows is null ? StreamError.NotLeaderOrFollower : isRefused ? StreamError.TopicAuthorizationFailed : isThere ? StreamError.None : StreamError.UnknownTopicOrPartition);
                each.String(null);
                each.List(
                    isThere && rows is not null ? TransactionQueries.ProducersOf(rows, topic!.Partitions[place]) : [],
                    Write);
                each.Tags();
            });
            to.Tags();
        });
        call.Answer.Tags();
    }

    private static void Write(WireWriter to, KnownProducer producer)
    {
        to.Int64(producer.Id);
        to.Int32(producer.Epoch);
        to.Int32(producer.LastSequence);
        to.Int64(producer.LastTime);
        to.Int32(0); // The coordinator's epoch.
        to.Int64(producer.FirstOpen ?? -1);
        to.Tags();
    }
}
