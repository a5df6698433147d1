using Quorate.Core;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Tells how large partitions are. A node has one place for all: the keyspace's name stands for it, as paths are nobody's business.</summary>
internal static class DescribeLogDirsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        List<(string Topic, List<int> Partitions)>? asked = call.Request.NullableList(static from => (from.String(), from.List(static part => part.Int32())));
        KafkaKeyspace keyspace = call.Session.Keyspace;
        using IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false);
        StreamError error = view is null ? StreamError.StorageError : call.May(view, AclResource.Cluster, Acl.Cluster) ? StreamError.None : StreamError.ClusterAuthorizationFailed;
        List<(string Name, List<(int Number, long Bytes)> Partitions)> topics =
            error == StreamError.None ? await SizesAsync(call.Session, view!, asked).ConfigureAwait(false) : [];
        topics.RemoveAll(static topic => topic.Partitions.Count == 0);
        call.Answer.Int32(0);
        call.Answer.Count(1);
        call.WriteError(error);
        call.Answer.String(keyspace.Name);
        call.Answer.List(topics, static (to, topic) =>
        {
            to.String(topic.Name);
            to.List(topic.Partitions, static (each, partition) =>
            {
                each.Int32(partition.Number);
                each.Int64(partition.Bytes);
                each.Int64(0); // No copy lags behind itself.
                each.Bool(false);
            });
        });
    }

    // In a sharded keyspace, a broker reports the partitions of which it has a replica.
    private static async ValueTask<List<(string Name, List<(int Number, long Bytes)> Partitions)>> SizesAsync(
        KafkaSession session, IReadView view, List<(string Topic, List<int> Partitions)>? asked)
    {
        asked ??= StreamQueries.AllTopics(view)
            .ConvertAll(static each => (each.Name, Enumerable.Range(0, each.Topic.Partitions.Length).ToList()));
        IEnumerable<PartitionRead> reads = asked.SelectMany(
            static each => each.Partitions, static (each, place) => new PartitionRead(each.Topic, place));
        using PartitionViews? shards =
            await PartitionViews.OpenAsync(session, view, reads, ReadLevel.Local).ConfigureAwait(false);
        return asked.ConvertAll(
            each => (each.Topic, Sizes(StreamQueries.FindTopic(view, each.Topic), each.Partitions)));

        List<(int Number, long Bytes)> Sizes(Topic? topic, List<int> places) =>
        [
            .. from place in places
               where topic is not null && place >= 0 && place < topic.Partitions.Length
               let number = topic!.Partitions[place]
               let extent = shards is null ? StreamQueries.Extent(view, number) : shards.ExtentOf(number)
               where extent is not null
               select (place, extent.Value.Bytes),
        ];
    }
}
