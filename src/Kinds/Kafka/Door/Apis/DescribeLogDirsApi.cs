using Quorate.Core;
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
        List<(string Name, List<(int Number, long Bytes)> Partitions)> topics = view is null || error != StreamError.None ? []
            : asked is null ? [.. StreamQueries.AllTopics(view).Select(topic => (topic.Name, Sizes(view, topic.Topic, Enumerable.Range(0, topic.Topic.Partitions.Length))))]
            : [.. asked.Select(topic => (topic.Topic, StreamQueries.FindTopic(view, topic.Topic) is { } found ? Sizes(view, found, topic.Partitions) : []))];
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

    private static List<(int Number, long Bytes)> Sizes(IStoreReader view, Topic topic, IEnumerable<int> partitions) =>
        [.. partitions.Where(number => number >= 0 && number < topic.Partitions.Length).Select(number => (number, StreamQueries.Extent(view, topic.Partitions[number]).Bytes))];
}
