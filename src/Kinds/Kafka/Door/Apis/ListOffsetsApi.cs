using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Finds offsets by time, and where a partition begins and ends. Always linearizable: who starts at the end must not miss what was acknowledged before.</summary>
internal static class ListOffsetsApi
{
    private const long End = -1;
    private const long Beginning = -2;

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        request.Int32(); // A replica's number.
        bool isCommitted = call.Version >= 2 && request.Int8() == 1;
        List<(string Topic, List<(int Number, int Epoch, long Time)> Partitions)> topics =
            request.List(from => (call.About(AclResource.Topic, from.String()),
                from.List(part => (part.Int32(), call.Version >= 4 ? part.Int32() : -1, part.Int64()))));
        HashSet<(string, int)> repeated = Repeated.Among(
            topics.SelectMany(static asked => asked.Partitions.Select(partition => (asked.Topic, partition.Number))));
        IEnumerable<PartitionRead> reads = topics.SelectMany(
            static asked => asked.Partitions,
            static (asked, partition) => new PartitionRead(asked.Topic, partition.Number) { Time = partition.Time });
        using TopicViews? views =
            await TopicViews.OpenAsync(call.Session, reads, ReadLevel.Linearizable).ConfigureAwait(false);
        if (call.Version >= 2) { call.Answer.Int32(0); }
        call.Answer.List(topics, (to, asked) =>
        {
            to.String(asked.Topic);
            bool isRefused = views?.AreOpenTo(call, asked.Topic) == false;
            ITopicView? topic = isRefused ? null : views?.Find(asked.Topic);
            to.List(asked.Partitions, (each, partition) =>
            {
                bool isThere = topic is not null && partition.Number >= 0 && partition.Number < topic.Partitions;
                StreamError error = views is null ? StreamError.NotLeaderOrFollower
                    : isRefused ? StreamError.TopicAuthorizationFailed
                    : repeated.Contains((asked.Topic, partition.Number)) ? StreamError.InvalidRequest
                    : partition.Time < Beginning ? StreamError.UnsupportedVersion // Special values of later versions.
                    : !isThere ? StreamError.UnknownTopicOrPartition
                    : !topic!.Serves(partition.Number) ? StreamError.NotLeaderOrFollower
                    : partition.Epoch > 0 ? StreamError.UnknownLeaderEpoch : StreamError.None;
                (long time, long offset) = error == StreamError.None
                    ? Find(topic!, partition.Number, partition.Time, isCommitted) : (-1, -1);
                each.Int32(partition.Number);
                call.WriteError(error);
                each.Int64(time);
                each.Int64(offset);
                if (call.Version >= 4) { each.Int32(offset < 0 ? -1 : 0); }
            });
        });
    }

    private static (long Time, long Offset) Find(ITopicView topic, int partition, long time, bool isCommitted)
    {
        PartitionExtent extent = topic.ExtentOf(partition);
        long end = isCommitted ? extent.Stable : extent.Next;
        if (time is End or Beginning) { return (-1, time == End ? end : extent.Start); }
        (long Time, long Offset) found = topic.FindTime(partition, time);
        return found.Offset < end ? found : (-1, -1);
    }
}
