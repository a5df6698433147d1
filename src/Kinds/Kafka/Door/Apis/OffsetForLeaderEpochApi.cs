using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>
/// Tells where an epoch of leaders ended, by which consumers find out that what they have read was taken back. Nothing ever is, since nobody reads what a majority does not have:
/// so there is one epoch, 0, and it goes on.
/// </summary>
internal static class OffsetForLeaderEpochApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        if (call.Version >= 3) { request.Int32(); } // A replica's number.
        List<(string Topic, List<(int Number, int Known, int Epoch)> Partitions)> topics = request.List(from => (from.String(), from.List(
            part => (part.Int32(), call.Version >= 2 ? part.Int32() : -1, part.Int32()))));
        IEnumerable<PartitionRead> reads = topics.SelectMany(
            static asked => asked.Partitions, static (asked, each) => new PartitionRead(asked.Topic, each.Number));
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
                StreamError error = views is null ? StreamError.NotLeaderOrFollower
                    : isRefused ? StreamError.TopicAuthorizationFailed
                    : topic is null || partition.Number < 0 || partition.Number >= topic.Partitions ? StreamError.UnknownTopicOrPartition
                    : !topic.Serves(partition.Number) ? StreamError.NotLeaderOrFollower
                    : partition.Known > 0 ? StreamError.UnknownLeaderEpoch : StreamError.None;
                bool isKnown = error == StreamError.None && partition.Epoch == 0;
                call.WriteError(error);
                each.Int32(partition.Number);
                if (call.Version >= 1) { each.Int32(isKnown ? 0 : -1); }
                each.Int64(isKnown ? topic!.ExtentOf(partition.Number).Next : -1);
            });
        });
    }
}
