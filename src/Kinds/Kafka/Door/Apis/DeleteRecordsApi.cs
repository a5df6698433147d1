using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Deletes the first records of partitions.</summary>
internal static class DeleteRecordsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        var topics = new List<DeleteRecordsResponse.Topic>();
        foreach (DeleteRecordsRequest.Topic topic in call.Read<DeleteRecordsRequest>().Topics)
        {
            var partitions = new List<DeleteRecordsResponse.Partition>();
            foreach (DeleteRecordsRequest.Partition partition in topic.Partitions)
            {
                (StreamError error, long start) = (StreamError.UnknownTopicOrPartition, -1);
                call.Audit?.Begin(
                    [new("topic", topic.Name), new("partition", partition.Index), new("offset", partition.Offset)]);
                if (partition.Index >= 0)
                {
                    (error, ReadOnlyMemory<byte> reply) =
                        await ProposeAsync(call, topic.Name, partition.Index, partition.Offset).ConfigureAwait(false);
                    if (error == StreamError.None) { (error, start) = DeleteRecords.ReadReply(reply.Span); }
                }

                // Partitions have leaders, not controllers.
                if (error == StreamError.NotController) { error = StreamError.NotLeaderOrFollower; }
                call.Audit?.End(error);
                partitions.Add(new() { Index = partition.Index, LowWatermark = start, Error = error });
            }

            topics.Add(new() { Name = topic.Name, Partitions = partitions });
        }

        call.Reply(new DeleteRecordsResponse { Topics = topics });
    }

    // The first shard has the errors for a partition that does not exist or that the client may not change.
    private static async ValueTask<(StreamError Error, ReadOnlyMemory<byte> Reply)> ProposeAsync(
        KafkaCall call, string topic, int partition, long offset)
    {
        if (call.IsRefused) { return (StreamError.StorageError, default); }
        KafkaKeyspace keyspace = call.Session.Keyspace;
        ShardId? shard = null;
        if (keyspace.Sharded is { } sharded)
        {
            using IReadView? view =
                await keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
            if (view is not null && keyspace.Allows(view, AclOperation.Delete, AclResource.Topic, topic))
            {
                shard = PartitionSlots.ShardOf(sharded, view, topic, partition);
            }
        }

        if (shard is null) { return await Administration.ProposeAsync(call, Write).ConfigureAwait(false); }
        return await keyspace.Shards.SendAsync(shard.Value, Write, call.Session.Gone).ConfigureAwait(false) is { } reply
            ? (StreamError.None, reply)
            : (StreamError.RequestTimedOut, default);

        void Write(ByteWriter to) => DeleteRecords.Write(to, topic, partition, offset);
    }
}
